"""Monitors that connect from inside a zone, with a fake zlogin that runs commands on this host."""

import os
import socket
from pathlib import Path
from typing import Any

import pytest

from sundog.kinds import MONITORS, Condition, State
from sundog.method_args import build_params
from sundog.monitor import ask
from sundog.monitor.parts import zone_shell
from unit.fake_servers import Handler, closes_connection, fake_server, http_response, sends_http_response, stays_silent
from unit.ports import free_port

GOOD = Condition.ONLINE
BAD = Condition.FAILED
UNKNOWN = Condition.UNKNOWN


@pytest.fixture(autouse=True)
def zlogin(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    file = tmp_path / "zlogin"
    file.write_text("#!/bin/sh\n[ $1 = web1 ] || { echo \"zlogin: zone '$1' unknown\" >&2; exit 1; }\nshift\n$*\n")
    file.chmod(0o755)
    monkeypatch.setattr(zone_shell, "ZLOGIN", str(file))
    return file


def run_check(port: int, zone: str = "web1", within_s: float = 30.0, **params: str) -> State:
    given = {"url": f"http://127.0.0.1:{port}/", **params}
    return ask("http", build_params(MONITORS.module("http").Params, given), within_s, zone=zone)


def children() -> int:
    found = Path(f"/proc/self/task/{os.getpid()}/children").read_text().split()
    return len(found)


@pytest.mark.parametrize(
    ("act", "condition", "said"),
    [
        (sends_http_response(http_response(b"x" * 200_000 + bytes(range(256)) + b"Welcome")), GOOD, "status 200 OK"),
        (closes_connection, BAD, "in zone web1 closed the connection without a response"),
        (stays_silent, UNKNOWN, "did not respond within 0.5 s"),
    ],
)
def test_check_runs_inside_the_zone_and_leaves_no_process(
    timed_from_first_answer: None, act: Handler, condition: Condition, said: str
) -> None:
    before = children()
    with fake_server(act) as port:
        found = run_check(port, within_s=0.5 if act is stays_silent else 30.0, expect="Welcome")
        assert children() == before
    assert found.condition is condition and said in found.detail, found


def test_check_works_with_the_bash_of_solaris_10(zlogin: Path) -> None:
    zlogin.write_text('#!/bin/bash\nwait() { [ "$1" != -n ] && builtin wait "$@"; }\nexport -f wait\nshift\n$*\n')
    with fake_server(sends_http_response(http_response(b"x" * 200_000 + b"Welcome"))) as port:
        assert run_check(port, within_s=30.0, expect="Welcome").condition is GOOD


def test_refused_connection_in_a_zone_is_bad_and_a_missing_zone_is_unknown() -> None:
    found = run_check(free_port())
    assert found.condition is BAD and "nothing is listening at 127.0.0.1:" in found.detail
    found = run_check(80, "web2")
    assert found.condition is UNKNOWN and "zone 'web2' unknown" in found.detail


def test_dns_check_works_inside_a_zone() -> None:
    def answer(line: Any) -> None:
        asked, client = line.recvfrom(1000)
        line.sendto(asked[:2] + b"\x81\x80\0\1" + bytes(6) + asked[12:], client)

    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as line:
        line.bind(("127.0.0.1", 0))
        import threading

        threading.Thread(target=answer, args=(line,), daemon=True).start()
        params = build_params(MONITORS.module("dns").Params, {"name": "x", "port": str(line.getsockname()[1])})
        assert ask("dns", params, 30.0, zone="web1").condition is GOOD
