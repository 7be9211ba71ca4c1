"""The control socket and the coordinator's connection to failfast, over real sockets."""

import asyncio
import json
import socket
import stat
from collections.abc import Callable
from contextlib import suppress
from types import SimpleNamespace
from typing import Any

from sundog.core.messages import request_codec
from sundog.daemon._clients.log_follower_buffer import MAX_BUFFERED, LogBacklog
from sundog.daemon.control_server import ControlServer
from sundog.daemon.protection.failfast_deadline import DeadlineKeeper
from sundog.errors import NotPermitted
from sundog.failfast.server import FailfastState
from sundog.journal.writer import JournalWriter
from unit.components import ignore


class RecordingDaemon:
    """A fake daemon that records its calls."""

    def __init__(self) -> None:
        self.outcomes: list[Any] = []
        self.known: list[Any] = []
        self.said: list[Any] = []
        self.cluster = SimpleNamespace(groups={})
        self.node = SimpleNamespace(ledger=SimpleNamespace(groups={}))
        self.group_runner = SimpleNamespace(pass_on_commands=lambda group: asyncio.sleep(0))
        self.again = True
        self.state = "offline"
        self.looks = 0  # the number of status calls; every age in the status grows by a second with each

    def log(self, *what: Any, fields: Any = None) -> None:
        self.said.append(what)

    async def permit(self, group: str, resource: str) -> dict[str, Any]:
        raise NotPermitted(f"group {group} belongs to n2", "sundog explain web")

    def record_outcome(self, *what: Any) -> bool:
        self.outcomes.append(what)
        return self.again

    def record_identities(self, group: str, known: dict[str, str]) -> None:
        self.known.append((group, known))

    async def check_strays_before(self, request, group):
        return ""

    async def record_devices(self, group, fmri):
        pass

    def status(self, brief: bool = False) -> dict[str, Any]:
        self.looks += 1
        age_s = float(self.looks)
        web = {"state": self.state, "since_s": age_s, "watch": {"db": {"for_s": age_s}}}
        return {
            "nodes": {"n1": {"state": "up", "since_s": age_s}},
            "groups": {"web": web},
            "arbiter": {"reached": True, "targets": {"10.0.0.1": {"answers": True, "answered_s": age_s}}},
            "lease_s": age_s,
        }

    async def explain(self, group: str) -> dict[str, Any]:
        return {"group": group, "length": int(group)}

    async def request(self, request: Any) -> dict[str, Any]:
        return {"ok": True, "text": f"{request_codec.name_of(request)} {request.group} {getattr(request, 'node', '')}"}


class Call:
    """One client's connection."""

    def __init__(self, path: str) -> None:
        self.path = path

    async def __aenter__(self) -> "Call":
        self.reader, self.writer = await asyncio.open_unix_connection(self.path)
        return self

    async def __aexit__(self, *error: Any) -> None:
        self.writer.close()

    async def line(self) -> Any:
        return json.loads(await asyncio.wait_for(self.reader.readline(), 5))

    async def ask(self, request: Any) -> Any:
        self.writer.write((request if isinstance(request, bytes) else json.dumps(request).encode()) + b"\n")
        return await self.line()


def serve(tmp_path, scene: Callable[[Call, RecordingDaemon, ControlServer, JournalWriter], Any]) -> list[Any]:
    """Run the scene. Return the errors that reached the loop's exception handler, which would end the daemon."""
    defects: list[Any] = []

    async def run() -> None:
        asyncio.get_running_loop().set_exception_handler(lambda loop, context: defects.append(context["exception"]))
        desk = RecordingDaemon()
        journal = JournalWriter(str(tmp_path / "journal"), lambda text: None)
        control = ControlServer(asyncio.get_running_loop(), str(tmp_path / "control"), desk, journal)
        await control.open()
        try:
            async with Call(str(tmp_path / "control")) as call:
                await scene(call, desk, control, journal)
        finally:
            await control.close()
            journal.close()

    asyncio.run(asyncio.wait_for(run(), 10))
    return defects


def test_every_user_may_connect(tmp_path):
    async def scene(call: Call, desk: RecordingDaemon, control: ControlServer, journal: JournalWriter) -> None:
        assert stat.S_IMODE((tmp_path / "control").stat().st_mode) == 0o666

    serve(tmp_path, scene)


def test_a_refusal_comes_with_its_remedy(tmp_path):
    async def scene(call: Call, desk: RecordingDaemon, control: ControlServer, journal: JournalWriter) -> None:
        said = await call.ask({"op": "permit", "fmri": "x", "group": "web", "resource": "ip"})
        assert said == {
            "ok": False,
            "error": "group web belongs to n2",
            "remedy": "sundog explain web",
            "code": "not-permitted",
        }

    serve(tmp_path, scene)


def test_method_outcome_is_forwarded_with_its_error_and_remedy(tmp_path):
    async def scene(call: Call, desk: RecordingDaemon, control: ControlServer, journal: JournalWriter) -> None:
        said = await call.ask(
            {
                "op": "outcome",
                "fmri": "f",
                "group": "web",
                "resource": "ip",
                "method": "stop",
                "ok": False,
                "error": "busy",
                "remedy": "fuser",
            }
        )
        assert said == {"ok": True}
        await call.ask(
            {
                "op": "outcome",
                "fmri": "f",
                "group": "web",
                "resource": "ip",
                "method": "start",
                "ok": False,
                "error": "no permit",
                "refused": True,
            }
        )
        assert desk.outcomes == [
            ("f", "web", "stop", False, "busy; fuser", False),
            ("f", "web", "start", False, "no permit", True),
        ]

    serve(tmp_path, scene)


def test_outcome_carries_resource_identities_and_its_reply_can_forbid_a_retry(tmp_path):
    async def scene(call: Call, desk: RecordingDaemon, control: ControlServer, journal: JournalWriter) -> None:
        told = {"op": "outcome", "fmri": "f", "group": "web", "method": "start", "ok": True}
        assert await call.ask({**told, "known": {"pool tank": "17"}}) == {"ok": True}
        assert desk.known == [("web", {"pool tank": "17"})]
        assert (await call.ask({**told, "known": {"pool tank": 17}}))["ok"] is False
        desk.again = False
        assert await call.ask(told) == {"ok": True, "again": False}

    serve(tmp_path, scene)


def test_invalid_requests_are_refused_and_the_connection_stays_open(tmp_path):
    async def scene(call: Call, desk: RecordingDaemon, control: ControlServer, journal: JournalWriter) -> None:
        for nonsense in (
            b"hello",
            b"[]",
            b"{}",
            b'{"op": 5}',
            b'{"op": "reboot"}',
            b'{"op": "outcome"}',
            b"[" * 50_000,
            b'{"op": "log", "lines": "all"}',
            b'{"op": "apply", "source": "x", "files": [1]}',
            b"\xff",
            b'{"op": "request", "request": "suspend", "group": "web"}',
            b'{"op": "apply", "source": "x", "files": {"x": "\\ud800"}}',
        ):
            assert (await call.ask(nonsense))["ok"] is False
        assert (await call.ask({"op": "request", "request": "online", "group": "web"}))["text"] == "online web "

    serve(tmp_path, scene)


def test_oversized_line_is_refused_even_if_the_client_does_not_wait(tmp_path, monkeypatch) -> None:
    monkeypatch.setattr("sundog.daemon.control_server.MAX_LINE_BYTES", 1000)

    async def scene(call: Call, desk: RecordingDaemon, control: ControlServer, journal: JournalWriter) -> None:
        with socket.socket(socket.AF_UNIX) as hasty:
            hasty.connect(call.path)
            hasty.sendall(b"x" * 2000)
        assert await call.ask(b"x" * 2000) == {
            "ok": False,
            "error": "the line is longer than 1000 bytes",
            "remedy": "",
            "code": "bad-request",
        }
        assert await call.reader.read() == b""

    assert serve(tmp_path, scene) == []


def test_bug_in_an_operation_is_not_reported_as_a_client_error(tmp_path) -> None:
    async def scene(call: Call, desk: RecordingDaemon, control: ControlServer, journal: JournalWriter) -> None:
        desk.request = lambda request: int(request.group)
        call.writer.write(b'{"op": "request", "request": "clear", "group": "web"}\n')
        assert await call.reader.read() == b""

    assert [type(defect) for defect in serve(tmp_path, scene)] == [ValueError]


def test_bug_in_a_read_only_operation_returns_an_error_and_the_daemon_survives(tmp_path) -> None:
    async def scene(call: Call, desk: RecordingDaemon, control: ControlServer, journal: JournalWriter) -> None:
        answer = await call.ask({"op": "explain", "group": "web"})
        assert (answer["ok"], answer["code"]) == (False, "internal-error")
        assert "has failed: ValueError" in answer["error"]
        assert [said[0] for said in desk.said] == ["REQUEST-FAILED"]
        assert (await call.ask({"op": "status"}))["ok"]

    assert serve(tmp_path, scene) == []


def test_a_watcher_gets_a_line_at_every_change_and_none_for_the_passing_of_time(tmp_path):
    async def scene(call: Call, desk: RecordingDaemon, control: ControlServer, journal: JournalWriter) -> None:
        first = await call.ask({"op": "watch"})
        assert first["status"]["groups"]["web"]["state"] == "offline"
        control.notify_watchers()
        while desk.looks < 2:
            await asyncio.sleep(0.01)
        desk.state = "starting"
        control.notify_watchers()
        assert (await call.line())["status"]["groups"]["web"]["state"] == "starting"

    serve(tmp_path, scene)


def test_change_after_a_quiet_period_is_sent_sooner_than_the_next():
    async def scene():
        due = []
        control = ControlServer(
            SimpleNamespace(time=lambda: 0, call_at=lambda at, wake: due.append(at)), "", RecordingDaemon(), None
        )
        control._watchers.append(asyncio.Event())
        control.notify_watchers()
        control._wake_watchers()
        control.notify_watchers()
        return due

    assert asyncio.run(scene()) == [0.01, 0.05]


def test_disconnected_watcher_is_removed_at_once(tmp_path):
    async def scene(call: Call, desk: RecordingDaemon, control: ControlServer, journal: JournalWriter) -> None:
        async with Call(str(tmp_path / "control")) as other:
            await other.ask({"op": "watch"})
            assert len(control._watchers) == 1
        while control._watchers:
            await asyncio.sleep(0)

    serve(tmp_path, scene)


def test_log_can_be_read_and_followed(tmp_path):
    async def scene(call: Call, desk: RecordingDaemon, control: ControlServer, journal: JournalWriter) -> None:
        journal.add("A", "info", "one")
        journal.add("A", "info", "two")
        assert (await call.ask({"op": "log", "lines": 1}))["entry"]["text"] == "two"
        assert await call.line() == {"ok": True}
        assert (await call.ask({"op": "log", "lines": 1, "follow": True}))["entry"]["text"] == "two"
        journal.add("A", "info", "three")
        assert (await call.line())["entry"]["text"] == "three"

    serve(tmp_path, scene)


class Failfast:
    """A failfast socket that replies only when the test calls `reply`."""

    def __init__(self, tmp_path: Any) -> None:
        self.sock = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.sock.setblocking(False)
        self.sock.bind(str(tmp_path / "failfast"))
        self.deadline = FailfastState(str(tmp_path / "kept"))

    async def next(self) -> Any:
        while True:
            try:
                return self.sock.recvfrom(256)
            except BlockingIOError:
                await asyncio.sleep(0)

    async def reply(self) -> None:
        datagram, sender = await self.next()
        self.sock.sendto(self.deadline.handle_request(datagram), sender)


def run_keeper_scene(tmp_path, scene: Callable[[DeadlineKeeper, Failfast, list[str]], Any]) -> None:
    async def run() -> None:
        told: list[str] = []
        failfast = Failfast(tmp_path)
        keeper = DeadlineKeeper(
            asyncio.get_running_loop(),
            str(tmp_path / "own"),
            str(tmp_path / "failfast"),
            100,
            lambda code, severity, text: told.append(code),
            lambda: told.append("RESET"),
            on_other_reply=ignore,
        )
        try:
            await scene(keeper, failfast, told)
        finally:
            keeper.close()
            failfast.sock.close()

    asyncio.run(asyncio.wait_for(run(), 10))


def test_only_the_acknowledgement_of_the_current_deadline_counts(tmp_path):
    async def scene(keeper: DeadlineKeeper, failfast: Failfast, told: list[str]) -> None:
        keeper.set(10.0)
        keeper.set(20.0)
        await failfast.reply()
        assert not await keeper.wait_for_acknowledgement(0.02)
        await failfast.reply()
        assert await keeper.wait_for_acknowledgement(1.0)
        assert failfast.deadline.at == 20.0

    run_keeper_scene(tmp_path, scene)


def test_unresponsive_failfast_is_logged_once_and_retried(tmp_path, monkeypatch):
    monkeypatch.setattr("sundog.daemon.protection.failfast_deadline.SILENT_AFTER_S", 0.2)

    async def scene(keeper: DeadlineKeeper, failfast: Failfast, told: list[str]) -> None:
        keeper.set(10.0)
        assert (await failfast.next())[0] == b"arm r101 10.000000"
        assert (await failfast.next())[0] == b"arm r101 10.000000"
        assert (await failfast.next())[0] == b"arm r101 10.000000"
        assert told == ["FAILFAST-SILENT"]
        await failfast.reply()
        assert await keeper.wait_for_acknowledgement(1.0)
        assert told == ["FAILFAST-SILENT", "FAILFAST-BACK"]

    run_keeper_scene(tmp_path, scene)


def test_a_restart_of_failfast_is_not_logged(tmp_path):
    async def scene(keeper: DeadlineKeeper, failfast: Failfast, told: list[str]) -> None:
        path = keeper.peer
        keeper.peer = f"{path}.gone"
        keeper.set(10.0)
        keeper.peer = path
        await failfast.reply()
        assert await keeper.wait_for_acknowledgement(1.0)
        assert told == []

    run_keeper_scene(tmp_path, scene)


def test_unawaited_acknowledgement_is_read_with_the_next_deadline(tmp_path, monkeypatch):
    monkeypatch.setattr("sundog.daemon.protection.failfast_deadline.SILENT_AFTER_S", 0.0)

    async def scene(keeper: DeadlineKeeper, failfast: Failfast, told: list[str]) -> None:
        for beat in range(8):
            keeper.set(10.0 + beat)
            assert not keeper.loop.remove_reader(keeper._sock.fileno()), "the answer would wake the daemon"
            await failfast.reply()
            assert not keeper.acknowledged
            await asyncio.sleep(0.05)  # in total, longer than failfast may be silent
        assert told == []
        assert await keeper.wait_for_acknowledgement(0.0)

    run_keeper_scene(tmp_path, scene)


def test_the_daemon_itself_resets_a_host_whose_deadline_has_passed(tmp_path):
    async def scene(keeper: DeadlineKeeper, failfast: Failfast, told: list[str]) -> None:
        keeper.set(10.0)
        assert not keeper.expire_if_passed(9.9)
        assert told == []
        assert keeper.expire_if_passed(10.0)
        assert told == ["RESET"]

    run_keeper_scene(tmp_path, scene)


def test_slow_journal_follower_learns_how_many_entries_were_dropped(tmp_path):
    async def scene(call: Call, desk: RecordingDaemon, control: ControlServer, journal: JournalWriter) -> None:
        backlog = LogBacklog()
        for number in range(MAX_BUFFERED + 7):
            backlog.add({"text": str(number)})
        assert [(await backlog.next())["text"] for _ in range(2)] == ["0", "1"]
        backlog.add({"text": "later"})
        told = [(await backlog.next())["text"] for _ in range(MAX_BUFFERED)]
        assert (told[-3], told[-1]) == (str(MAX_BUFFERED - 1), "later")
        assert told[-2].startswith("7 entries were skipped because they were not read in time")

    serve(tmp_path, scene)


def test_followers_are_limited_and_other_requests_still_work(tmp_path, monkeypatch):
    monkeypatch.setattr("sundog.daemon.control_server.MAX_FOLLOWERS", 2)

    async def scene(call: Call, desk: RecordingDaemon, control: ControlServer, journal: JournalWriter) -> None:
        async with Call(call.path) as one, Call(call.path) as two, Call(call.path) as three:
            assert (await one.ask({"op": "watch"}))["ok"]
            journal.add("X", "notice", "text")
            assert (await two.ask({"op": "log", "follow": True}))["entry"]["code"] == "X"
            for request in ({"op": "watch"}, {"op": "log", "follow": True}):
                assert "2 clients already follow" in (await three.ask(request))["error"]
            assert (await three.ask({"op": "status"}))["ok"]
        while control._followers:
            await asyncio.sleep(0.01)
        assert (await call.ask({"op": "watch"}))["ok"]

    serve(tmp_path, scene)


def test_clients_leave_descriptors_for_everything_else(tmp_path, monkeypatch):
    monkeypatch.setattr("sundog.daemon.control_server.max_connections", lambda: 2)

    async def scene(call: Call, desk: RecordingDaemon, control: ControlServer, journal: JournalWriter) -> None:
        assert (await call.ask({"op": "status"}))["ok"]
        async with Call(call.path) as two:
            assert (await two.ask({"op": "status"}))["ok"]
            async with Call(call.path) as three:
                with suppress(ConnectionError):
                    assert await three.reader.read() == b""
        assert [entry["code"] for entry in journal.last(9)] == ["CLIENTS-FULL"]
        while control._connected > 1:
            await asyncio.sleep(0.01)
        async with Call(call.path) as two:
            assert (await two.ask({"op": "status"}))["ok"]

    serve(tmp_path, scene)


def test_requesting_user_and_notes_are_journalled(tmp_path):
    async def scene(call: Call, desk: RecordingDaemon, control: ControlServer, journal: JournalWriter) -> None:
        await call.ask({"op": "request", "request": "move", "group": "web", "node": "n2", "by": "ann as root"})
        await call.ask({"op": "request", "request": "clear", "group": "web"})
        assert (
            await call.ask({"op": "note", "text": "backup\n\x1b[2J begins", "severity": "warning", "by": "ann"})
        ) == {"ok": True, "text": "ann: backup begins"}
        assert desk.said == [
            ("ASKED", "notice", "ann as root asks: move web n2", "web"),
            ("ASKED", "notice", "a program asks: clear web", "web"),
            ("NOTE", "warning", "ann: backup begins", ""),
        ]
        assert (await call.ask({"op": "note", "text": " "}))["error"] == "there is no text to write"
        assert not (await call.ask({"op": "note", "text": "x", "severity": "bad"}))["ok"]

    assert serve(tmp_path, scene) == []


def test_a_configuration_that_waits_for_a_node_to_leave_is_one_request_in_the_journal(tmp_path, monkeypatch):
    async def apply(daemon, source, *more):
        return {"ok": True, "text": source, "version": 2, **({"leaving": {"n3": "web"}} if source == "less" else {})}

    monkeypatch.setattr("sundog.daemon.operations.configuration._apply", apply)
    monkeypatch.setattr("sundog.daemon.operations.configuration.prepare_files", lambda *_: asyncio.sleep(0, {}))
    monkeypatch.setattr(RecordingDaemon, "rollout", None, raising=False)

    async def scene(call: Call, desk: RecordingDaemon, control: ControlServer, journal: JournalWriter) -> None:
        for source in ("less", "less", "less", "more", "more"):
            await call.ask({"op": "apply", "source": source, "files": {}, "by": "ann"})
        assert desk.said == [("ASKED", "notice", "ann asks: apply a configuration", "")] * 3

    assert serve(tmp_path, scene) == []
