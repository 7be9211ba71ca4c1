"""The nfs, smb, process, services and command monitors, against scripted servers and commands."""

import shlex
from typing import Any

import pytest

from sundog.kinds import MONITORS, Condition, State
from sundog.method_args import build_params
from sundog.monitor import ask
from sundog.monitor.parts import connection, zone_shell
from sundog.system.run import CommandResult
from unit.fake_servers import Handler, fake_server, sends_forever, sends_lines

GOOD = Condition.ONLINE
BAD = Condition.FAILED
UNKNOWN = Condition.UNKNOWN


def look(type_name: str, zone: str = "", within_s: float = 10.0, **params: str) -> State:
    return ask(type_name, build_params(MONITORS.module(type_name).Params, params), within_s, zone=zone)


def rpc(*words: int) -> Handler:
    """Return a handler that replies to an RPC call with its XID and these words."""

    def act(line: Any) -> None:
        mark = line.recv(1000)[4:8]
        reply = mark + b"".join(word.to_bytes(4, "big") for word in words)
        line.sendall((0x80000000 | len(reply)).to_bytes(4, "big") + reply)

    return act


@pytest.mark.parametrize(
    ("act", "condition", "said"),
    [
        (rpc(1, 0, 0, 0, 0), GOOD, "nfsd answers"),
        (rpc(1, 0, 0, 0, 1), BAD, "nfsd is not served"),
        (rpc(1, 0, 0, 0, 5), BAD, "system error"),
        (rpc(1, 0, 0, 0, 3), UNKNOWN, "does not understand the call"),
        (rpc(1, 0, 0, 0, 4), UNKNOWN, "does not understand the call"),
        (rpc(1, 1, 0, 3, 3), UNKNOWN, "does not support RPC version 2"),
        (rpc(0), UNKNOWN, "the server does not speak RPC"),
        (sends_lines(b"SSH-2.0-x\r\n"), UNKNOWN, "the server does not speak RPC: it sent 'SSH-2.0-x'"),
        (sends_forever, UNKNOWN, "the server does not speak RPC"),
    ],
)
def test_nfs_null_call_reply_determines_the_result(act: Handler, condition: Condition, said: str) -> None:
    with fake_server(act) as port:
        found = look("nfs", port=str(port))
    assert found.condition is condition and said in found.detail, found


@pytest.mark.parametrize(("lowest", "highest", "said"), [(2, 3, "versions 2 to 3, not 4"), (3, 3, "version 3, not 4")])
def test_a_server_of_another_nfs_version_has_not_failed(lowest: int, highest: int, said: str) -> None:
    with fake_server(rpc(1, 0, 0, 0, 2, lowest, highest)) as port:
        found = look("nfs", port=str(port))
    assert found.condition is UNKNOWN and said in found.detail and "'version'" in found.warning, found


NEGOTIATE_RESPONSE = b"\0\0\0\x80\xfeSMB" + bytes(64) + b"\x02\x03" + bytes(58)


@pytest.mark.parametrize(
    ("reply", "condition", "said"),
    [
        (NEGOTIATE_RESPONSE, GOOD, "the server speaks SMB 3.0.2"),
        (
            NEGOTIATE_RESPONSE[:12] + b"\xbb\0\0\xc0" + NEGOTIATE_RESPONSE[16:],
            GOOD,
            "only SMB dialects newer than 3.0.2",
        ),
        (
            NEGOTIATE_RESPONSE[:12] + b"\x0d\0\0\xc0" + NEGOTIATE_RESPONSE[16:],
            GOOD,
            "only SMB dialects newer than 3.0.2",
        ),
        (
            NEGOTIATE_RESPONSE[:12] + b"\x05\2\0\xc0" + NEGOTIATE_RESPONSE[16:],
            BAD,
            "the server returns status 0xc0000205",
        ),
        (NEGOTIATE_RESPONSE.replace(b"\xfeSMB", b"\xffSMB"), UNKNOWN, "the server does not speak SMB 2"),
        (b"SSH-2.0-x\r\n", UNKNOWN, "the server does not speak SMB"),
        (NEGOTIATE_RESPONSE[:50], BAD, "closed the connection after a partial response"),
    ],
)
def test_smb_negotiation_determines_the_result(reply: bytes, condition: Condition, said: str) -> None:
    def act(line: Any) -> None:
        line.recv(1000)
        line.sendall(reply)

    with fake_server(act) as port:
        found = look("smb", port=str(port))
    assert found.condition is condition and said in found.detail, found


@pytest.mark.parametrize(
    ("command", "condition", "said"),
    [
        ("echo; echo all is well", GOOD, "output: 'all is well'"),
        ("echo no such order; exit 3", BAD, "(status 3)"),
        ("sleep 5", UNKNOWN, "did not finish within 0.5 s"),
        ("kill -9 $$", UNKNOWN, "exited with status -9"),
        ("exec /no/such/command", UNKNOWN, "exited with status 127"),
    ],
)
def test_exit_status_of_a_custom_command_determines_the_result(command: str, condition: Condition, said: str) -> None:
    found = look("command", within_s=0.5 if "sleep" in command else 20.0, run=command)
    assert found.condition is condition and said in found.detail, found
    assert bool(found.warning) == ("127" in said)


@pytest.mark.parametrize("shell", ["/bin/dash", "/bin/bash", pytest.param("/bin/ksh93", marks=pytest.mark.full)])
def test_killed_command_has_none_of_the_good_statuses_in_any_shell(monkeypatch: pytest.MonkeyPatch, shell: str) -> None:
    monkeypatch.setattr("sundog.monitor.command.SHELL", shell)
    found = ask("command", MONITORS.module("command").Params("/bin/sh -c 'kill -9 $$'", good_statuses=(0, 9)), 20.0)
    assert found.condition is BAD and "(status 137)" in found.detail, found


class FakeCommands:
    """Answers every command with the same output, and records the commands."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, rc: int, out: str) -> None:
        self.asked: list[str] = []
        self.answer = rc, out
        monkeypatch.setattr(connection, "run", self)
        monkeypatch.setattr("sundog.monitor.parts.host_checks.run", self)
        import sundog.system.run_as_user

        monkeypatch.setattr(sundog.system.run_as_user, "run_as", lambda user, argv, **more: self(argv, **more))

    def __call__(self, argv: Any, **_: Any) -> CommandResult:
        self.asked.append(" ".join(argv))
        return CommandResult(tuple(argv), self.answer[0], self.answer[1], "", False, 0.0)


@pytest.mark.parametrize(
    ("rc", "out", "condition", "said"),
    [
        (0, "12\n13\n", GOOD, "2 running"),
        (0, "12\n", BAD, "1 httpd processes are running, expected at least 2"),
        (1, "", BAD, "0 httpd processes"),
        (2, "", UNKNOWN, "cannot be counted"),
    ],
)
def test_processes_are_counted_in_one_zone(
    rc: int, out: str, condition: Condition, said: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    host = FakeCommands(monkeypatch, rc, out)
    found = look("process", "web1", name="httpd", least="2")
    assert found.condition is condition and said in found.detail, found
    look("process", name="my.d")
    assert host.asked == ["/usr/bin/pgrep -x -z web1 httpd", "/usr/bin/pgrep -x -z global my[.]d"]


SVCS_MAINTENANCE = """svc:/network/http:apache24 (Apache 2.4 HTTP server)
 State: maintenance since Mon Dec 21 12:00:00 2026
Reason: Restarting too quickly.
   See: http://support.oracle.com/msg/SMF-8000-L5
Impact: This service is not running.

svc:/system/sundog/resource/exec:web,db (?)
 State: offline since Mon Dec 21 12:00:00 2026
"""


def test_services_in_maintenance_are_named_on_the_host_or_in_a_zone(monkeypatch: pytest.MonkeyPatch) -> None:
    host = FakeCommands(monkeypatch, 0, SVCS_MAINTENANCE)
    found = look("services", "web1")
    assert (found.condition, found.detail) == (BAD, "svc:/network/http:apache24 is not online")
    assert found.failed_services == ("svc:/network/http:apache24",)
    assert look("services", ignore="network/http,").condition is GOOD
    in_zone, on_host = host.asked
    assert in_zone.startswith("/usr/sbin/zlogin web1 ") and in_zone.endswith(on_host) and on_host == "/usr/bin/svcs -x"


STARTING = "svc:/site/app:default (?)\n State: offline since Monday\nReason: Start method is running.\n\n"


@pytest.mark.parametrize(
    ("rc", "out", "condition", "said"),
    [
        (0, STARTING, UNKNOWN, "app:default is starting"),
        (0, STARTING + SVCS_MAINTENANCE, BAD, "apache24 is not online"),
        (0, SVCS_MAINTENANCE.replace("maintenance", "degraded"), GOOD, "apache24 is degraded"),
        (3, SVCS_MAINTENANCE, BAD, "apache24 is not online"),
        (1, "", UNKNOWN, "svcs -x failed"),
    ],
)
def test_not_every_service_that_svcs_explains_has_failed(
    rc: int, out: str, condition: Condition, said: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    FakeCommands(monkeypatch, rc, out)
    found = look("services")
    assert found.condition is condition and said in str(found), found


def test_smb_server_that_disconnects_on_the_login_dialect_stays_good() -> None:
    with fake_server(
        lambda line: line.sendall(b"" if line.recv(1000).endswith(b"\2\2") else NEGOTIATE_RESPONSE)
    ) as port:
        found = look("smb", port=str(port), user="shop")
    assert found.condition is GOOD and "cannot log in" in found.warning, found


def test_command_runs_unaltered_as_its_user_in_the_zone(monkeypatch: pytest.MonkeyPatch) -> None:
    host = FakeCommands(monkeypatch, 0, "yes\n")
    look("command", "web1", run="/opt/ask 'a b' $HOME", user="app")
    words = shlex.split(*host.asked)
    assert words[:4] == ["/usr/sbin/zlogin", "-l", "app", "web1"]
    assert words[-3:] == ["/bin/sh", "-c", "/opt/ask 'a b' $HOME"]


def test_command_killed_by_the_zones_timer_counts_as_timed_out() -> None:
    assert zone_shell.decode_result(CommandResult(("zlogin",), 0, "", "", False, 5.1), 5.0).timed_out


@pytest.mark.parametrize("err", ["zlogin: login allowed only to running zones.\n", "su: Unknown id: app\n"])
def test_failed_zlogin_is_unknown(err: str, monkeypatch: pytest.MonkeyPatch) -> None:
    def run(argv: Any, **_: Any) -> CommandResult:
        return CommandResult(tuple(argv), 1, "", err, False, 0.0)

    monkeypatch.setattr(connection, "run", run)
    found = look("command", "web1", run="/opt/ask")
    assert found.condition is UNKNOWN and "zone web1 cannot be entered" in found.detail
