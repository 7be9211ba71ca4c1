"""Runs the real control socket in a thread, in front of a fake daemon, and provides users with authorisations."""

import asyncio
import threading
from contextlib import contextmanager
from types import SimpleNamespace

from sundog.config.model import Rules
from sundog.core.ledger import formats
from sundog.core.messages import request_codec
from sundog.daemon._clients import caller_rights
from sundog.daemon._clients.zone_parts import PartTimes
from sundog.daemon.control_server import ControlServer
from sundog.errors import NotPermitted
from sundog.journal.audit_journal import AuditedJournal
from unit.coordinator import group, status

USER_AUTHORISATIONS = {
    "root": ["solaris.*"],
    "ann": ["solaris.smf.manage.sundog/web"],
    "reader": ["solaris.sundog.read"],
    "operator": ["solaris.smf.manage.sundog"],
    "guest": ["solaris.mail.mailq"],
    "sundogui": [],
}
UIDS = {name: 7000 + number for number, name in enumerate(USER_AUTHORISATIONS)}


def install_users(monkeypatch):
    """Install the test users, and return their authorisations by name. A test may change them at any time."""
    held = dict(USER_AUTHORISATIONS)
    names = {uid: name for name, uid in UIDS.items()}
    monkeypatch.setattr(
        caller_rights, "look_up_account", lambda who: (names.get(who, who), held.get(names.get(who, who), []))
    )
    monkeypatch.setattr(caller_rights, "CACHE_TTL_S", 0)
    return held


async def no_node_falls_silent(call, digest, wait_s, here):
    await call.await_while_connected(asyncio.sleep(wait_s))
    return {"ok": True, "silent": [], "digest": digest}


class FakeDaemon:
    def __init__(self, folder, name):
        (folder / f"{name}.var").mkdir(exist_ok=True)
        self.path = str(folder / name)
        self.journal = AuditedJournal(str(folder / f"{name}.var" / "journal"), lambda text: None)
        self.host_services = SimpleNamespace(catch_up=lambda: asyncio.sleep(0))
        self.group_runner = SimpleNamespace(pass_on_commands=lambda group: asyncio.sleep(0))
        serving = {**group(), "service": {"state": "serving", "resource": ""}}
        self.now = {**status(web=serving, payroll=serving), "node": name, "arbiter": {}}
        self.cluster = SimpleNamespace(
            groups={
                one: SimpleNamespace(resources=(), rules=Rules(), pool_group="", pool_users=())
                for one in self.now["groups"]
            }
        )
        self.node = SimpleNamespace(
            leader=None, ledger=SimpleNamespace(maintenance={}, groups={}, format=formats.NEWEST)
        )
        self.rollout = SimpleNamespace(read_part_times=lambda: asyncio.sleep(0, PartTimes({}, 0)))
        self.cluster_rights = SimpleNamespace(withhold_revoked=lambda user, held: asyncio.sleep(0, held))
        self.requests = []
        self.loop = asyncio.new_event_loop()

    def log(self, code, severity, text, group="", node="", fields={}):  # noqa: B006 (never changed)
        self.journal.add(code, severity, text, group, fields=fields)

    def status(self, brief=False):
        return self.now

    async def request(self, request):
        group = request_codec.subject_of(request).get("group", "")
        if group not in ("", *self.now["groups"]):
            raise NotPermitted(f"there is no group {group}", "sundog status lists the groups")
        self.requests.append((request_codec.name_of(request), group))
        return {"ok": True, "text": "accepted"}

    async def query_verdicts(self, query):
        return (await self.request(query))["verdicts"]

    async def check_strays_before(self, request, group):
        return ""

    async def links(self):
        """Simulate a bug in a handler."""
        raise NotImplementedError

    def becomes(self, **changes):
        self.now = {**self.now, **changes}
        self.loop.call_soon_threadsafe(self.control.notify_watchers)

    def said(self):
        return [entry["text"] for entry in self.journal.last(100)]

    def start(self):
        async def begin():
            self.control = ControlServer(self.loop, self.path, self, self.journal)
            self.control._handlers["silent-nodes"] = no_node_falls_silent
            await self.control.open()

        asyncio.run_coroutine_threadsafe(begin(), self.loop).result(30)

    def stop(self):
        asyncio.run_coroutine_threadsafe(self.control.close(), self.loop).result(30)


@contextmanager
def coordinator(folder, name="n1"):
    """Run a fake daemon. Fail if an error occurred that would have ended a real one."""
    shop = FakeDaemon(folder, name)
    defects = []
    shop.loop.set_exception_handler(lambda loop, context: defects.append(context))
    thread = threading.Thread(target=shop.loop.run_forever, daemon=True)
    thread.start()
    try:
        shop.start()
        yield shop
        assert defects == []
    finally:
        shop.stop()
        shop.loop.call_soon_threadsafe(shop.loop.stop)
        thread.join(30)
        shop.loop.close()
        shop.journal.close()
