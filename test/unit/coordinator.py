"""A fake coordinator: a real control socket in front of a one-group cluster that a test controls."""

import json
import socketserver
import threading
from collections.abc import Callable
from typing import Any

from sundog.message_codec import restore

Entry = dict[str, Any]


def aborted_stop(detail: str) -> Entry:
    """Return the fields of a group whose stop was aborted."""
    return {"why": f"its stop was given up: {detail}", "cause": {"code": "stop-aborted", "detail": detail}}


def group(**changes: Any) -> Entry:
    return {
        "state": "online",
        "owner": "n1",
        "epoch": 4,
        "wanted": "online",
        "why": "chosen: first in order",
        "cause": {"code": "first-start"},
        "serving": True,
        "resources": {"data": "online", "ip": "online"},
        "failures": [],
        **changes,
    }


def status(**groups: Entry) -> Entry:
    node = {"state": "up", "boot_id": "b", "links": {"private": "up", "public": "up"}, "since_s": 190.0}
    return {
        "cluster": "shop",
        "node": "n2",
        "leader": "n1",
        "version": 12,
        "config_version": 3,
        "lease_s": 1.55,
        "health": "ok",
        "problems": [],
        "nodes": {
            "n1": node,
            "n2": {**node, "links": {"private": "up", "public": "down"}},
            "n3": {**node, "state": "down", "links": {}},
        },
        "groups": groups or {"web": group()},
        "counters": {"frames": 10, "dropped": {"key": 0, "stale": 0, "garbage": 0}},
    }


class Coordinator(socketserver.ThreadingUnixStreamServer):
    """Replies as docs/reference/control.md specifies. A test sets `on_request` to handle requests."""

    daemon_threads = True

    def __init__(self, path: str) -> None:
        super().__init__(path, RequestHandler)
        self.path = path
        self.status = status()
        self.explained: Entry = {
            "group": "web",
            "owner": "n1",
            "state": "online",
            "why": "",
            "seen_by": "n1",
            "candidates": [{"node": "n1", "verdict": "chosen"}],
        }
        self.quorum: Entry = {}
        self.by = ""
        self.entries: list[Entry] = []
        self.answers: dict[str, Entry] = {}  # replies by operation, which override the default ones
        self.asked: list[Entry] = []
        self.on_request: Callable[[Entry], Entry | None] = lambda request: None
        self.changed = threading.Condition()
        self.changes: list[Entry] = []
        self.gone = False

    def becomes(self, **changes: Any) -> None:
        """Change the status of group web, and notify the clients that watch the status."""
        with self.changed:
            self.status = status(web={**self.status["groups"]["web"], **changes})
            self.changes.append(self.status)
            self.changed.notify_all()

    def writes(self, text: str) -> None:
        """Add a journal entry, and notify the clients that follow the log."""
        with self.changed:
            self.entries.append(
                {
                    "time": "2026-01-01T00:00:00Z",
                    "code": "TAKEOVER",
                    "severity": "notice",
                    "group": "web",
                    "node": "n2",
                    "text": text,
                }
            )
            self.changed.notify_all()

    def close(self) -> None:
        with self.changed:
            self.gone = True
            self.changed.notify_all()
        self.shutdown()
        self.server_close()


class RequestHandler(socketserver.StreamRequestHandler):
    server: Coordinator

    def say(self, answer: Any) -> None:
        self.wfile.write(json.dumps(answer).encode() + b"\n")

    def handle(self) -> None:
        line = self.rfile.readline()
        if not line:
            return
        request = restore(json.loads(line))
        self.server.by = request.pop("by", "")
        self.server.asked.append(request)
        try:
            if request["op"] in self.server.answers:
                self.say({"ok": True, **self.server.answers[request["op"]]})
            else:
                getattr(self, "on_" + request["op"].replace("-", "_"))(request)
        except ConnectionError:
            # The client has closed the connection.
            return

    def on_status(self, request: Entry) -> None:
        self.say({"ok": True, "status": self.server.status})

    def on_rights(self, request: Entry) -> None:
        self.say({"ok": True, "rights": {"read": True, "manage": True, "configure": True, "groups": []}})

    def on_explain(self, request: Entry) -> None:
        self.say({"ok": True, "explain": self.server.explained})

    def on_method_logs(self, request: Entry) -> None:
        """Refuse the request, unless a test has put a reply into `answers`."""
        self.say({"ok": False, "code": "unsupported", "error": f"{request['op']} is not offered"})

    on_drain_status = on_method_logs

    def on_quorum(self, request: Entry) -> None:
        self.say({"ok": True, "quorum": self.server.quorum})

    def on_fence(self, request: Entry) -> None:
        self.say(self.server.on_request(request) or {"ok": True, "text": f"{request['node']} is being fenced"})

    def on_fence_test(self, request: Entry) -> None:
        levels = self.server.status.get("fence", {})
        self.say({"ok": True, "fence": {request["node"]: levels[request["node"]]} if request["node"] else levels})

    def on_request(self, request: Entry) -> None:
        self.say(self.server.on_request(request) or {"ok": True, "text": f"{request['request']} accepted"})

    def on_note(self, request: Entry) -> None:
        self.server.writes(request["text"])
        self.say({"ok": True, "text": f"{self.server.by}: {request['text']}"})

    def on_maintain(self, request: Entry) -> None:
        self.on_request(request)

    def on_diff(self, request: Entry) -> None:
        """Reply that at most nodes are removed. The real reply is tested in daemon/config_changes."""
        status = self.server.status
        removed = [name for name in status["nodes"] if name not in request.get("source", name)]
        diff = {"refusal": None, "interrupts": False, "hosts": {}, "groups": [], "nodes_removed": removed}
        self.say({"ok": True, "diff": {"version": status["config_version"], **diff}})

    def on_apply(self, request: Entry) -> None:
        self.say({"ok": True, "text": "configuration 4 is in effect", "version": 4})

    def on_journal(self, request: Entry) -> None:
        """Reply with the last entries, without filters. unit/control/test_history.py tests real coordinators."""
        node = self.server.status["node"]
        entries = [{"host": node, **entry} for entry in self.server.entries[-request["lines"] :]]
        self.say({"ok": True, "entries": entries, "hosts": [node], "missing": {}, "cursors": {}})

    def on_log(self, request: Entry) -> None:
        sent = max(len(self.server.entries) - request["lines"], 0)
        with self.server.changed:
            while not self.server.gone:
                for entry in self.server.entries[sent:]:
                    self.say({"entry": entry})
                sent = len(self.server.entries)
                if not request["follow"]:
                    break
                self.server.changed.wait()
        self.say({"ok": True})

    def on_watch(self, request: Entry) -> None:
        with self.server.changed:
            sent = len(self.server.changes)
            self.say({"ok": True, "status": self.server.status})
        while True:
            with self.server.changed:
                while not self.server.gone and len(self.server.changes) == sent:
                    self.server.changed.wait()
                if self.server.gone:
                    return
                new = self.server.changes[sent:]
                sent = len(self.server.changes)
            for change in new:
                self.say({"ok": True, "status": change})
