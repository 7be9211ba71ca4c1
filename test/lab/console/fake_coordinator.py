"""A fake control socket, for clusters that the lab cannot provide: very large ones, or ones with invalid names."""

import json
import socketserver
import threading
from contextlib import contextmanager, suppress

from sundog.message_codec import attach, restore

LINKS = ("private", "public")


def healthy_status(name, hosts, groups):
    """Return the status of a healthy cluster whose groups are spread evenly."""
    return {
        "cluster": name,
        "node": hosts[0],
        "leader": hosts[0],
        "version": 1,
        "config_version": 1,
        "waits": "",
        "votes": {"present": len(hosts), "total": len(hosts), "needed": len(hosts) // 2 + 1, "missing": []},
        "health": "ok",
        "problems": [],
        "maintenance": [],
        "arbiter": {},
        "host": {},
        "fence": {},
        "nodes": {host: {"state": "up", "links": dict.fromkeys(LINKS, "up")} for host in hosts},
        "groups": {
            group: {
                "state": "online",
                "wanted": "online",
                "owner": hosts[index % len(hosts)],
                "epoch": 1,
                "serving": True,
                "cause": {"code": "first-start"},
                "why": "first start",
                "since": "2026-01-01T00:00:00Z",
                "failures": [],
                "watch": {},
                "monitors": {},
                "resources": dict.fromkeys(("data", "zone", "ip"), "online"),
            }
            for index, group in enumerate(groups)
        },
    }


class FakeCoordinator(socketserver.ThreadingUnixStreamServer):
    """A fake coordinator. `asked` records every request. If `status` is None, it closes every connection."""

    daemon_threads = True
    request_queue_size = 64

    def __init__(self, path, status):
        super().__init__(str(path), Client)
        self.status = status
        self.entries = []
        self.asked = []
        self.rights = {}
        self.answers = {}  # further replies, by operation
        self.news = threading.Condition()

    def show(self, status):
        with self.news:
            self.status = status
            self.news.notify_all()

    def answer(self, request, status):
        if request["op"] in self.answers:
            return {"ok": True, **self.answers[request["op"]]}
        hosts = status["nodes"]
        make = {
            "rights": lambda: {
                "rights": self.rights.get(request.get("as_user"))
                or {"read": True, "manage": True, "configure": True, "groups": []}
            },
            "status": lambda: {"status": status},
            "watch": lambda: {"status": status},
            "links": lambda: {
                "links": {
                    "links": [
                        {"from": one, "to": other, "link": link, "state": "up"}
                        for one in hosts
                        for other in hosts.keys() - {one}
                        for link in LINKS
                    ]
                }
            },
            "quorum": lambda: {
                "quorum": {
                    "majority": [len(hosts) // 2 + 1],
                    "holders": {host: {"kind": "node", "state": "answers", "answers": True} for host in hosts},
                }
            },
            "incidents": lambda: {"incidents": []},
            "journal": lambda: {"entries": self.entries[-request["lines"] :]},
            "note": dict,
            "request": dict,
        }.get(request["op"])
        return {"ok": True, **make()} if make else {"ok": False, "error": f"unknown op {request['op']!r}"}


class Client(socketserver.StreamRequestHandler):
    def handle(self):
        with suppress(OSError, ValueError):
            server = self.server
            request = restore(restore(json.loads(self.rfile.readline())))
            server.asked.append(request)
            while status := server.status:
                self.wfile.write(json.dumps(attach(server.answer(request, status))).encode() + b"\n")
                if request["op"] != "watch":
                    return
                with server.news:
                    server.news.wait_for(lambda: server.status is not status)


@contextmanager
def fake_coordinator_at(path, status):
    with FakeCoordinator(path, status) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield server
        finally:
            server.show(None)
            server.shutdown()
