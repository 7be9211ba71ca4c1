"""Monitors that connect from inside a zone, with a fake zlogin that runs commands on this host."""

import os
import socket
from pathlib import Path
from typing import Any

import pytest

from sundog.kinds import MONITORS, Condition, State
from sundog.monitor import ask
from sundog.monitor.parts import inside
from sundog.words import build_params
from unit.ports import free_port
from unit.talkers import Act, answers, hangs_up, keeps_silent, page, server

GOOD = Condition.ONLINE
BAD = Condition.FAILED
UNKNOWN = Condition.UNKNOWN


@pytest.fixture(autouse=True)
def zlogin(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    file = tmp_path / "zlogin"
    file.write_text("#!/bin/sh\n[ $1 = web1 ] || { echo \"zlogin: zone '$1' unknown\" >&2; exit 1; }\nshift\n$*\n")
    file.chmod(0o755)
    monkeypatch.setattr(inside, "ZLOGIN", str(file))
    return file


def look(port: int, zone: str = "web1", within_s: float = 30.0, **params: str) -> State:
    given = {"url": f"http://127.0.0.1:{port}/", **params}
    return ask("http", build_params(MONITORS.module("http").Params, given), within_s, zone=zone)


def children() -> int:
    found = Path(f"/proc/self/task/{os.getpid()}/children").read_text().split()
    return len(found)


@pytest.mark.parametrize(
    ("act", "condition", "said"),
    [
        (answers(page(b"x" * 200_000 + bytes(range(256)) + b"Welcome")), GOOD, "status 200 OK"),
        (hangs_up, BAD, "in zone web1 closed the connection without a response"),
        (keeps_silent, UNKNOWN, "did not respond within 0.5 s"),
    ],
)
def test_a_server_in_a_zone_is_asked_there_and_nothing_stays_behind(
    timed_from_first_answer: None, act: Act, condition: Condition, said: str
) -> None:
    before = children()
    with server(act) as port:
        found = look(port, within_s=0.5 if act is keeps_silent else 30.0, expect="Welcome")
        assert children() == before
    assert found.condition is condition and said in found.detail, found


def test_a_zone_with_the_bash_of_solaris_10_is_asked_too(zlogin: Path) -> None:
    zlogin.write_text('#!/bin/bash\nwait() { [ "$1" != -n ] && builtin wait "$@"; }\nexport -f wait\nshift\n$*\n')
    with server(answers(page(b"x" * 200_000 + b"Welcome"))) as port:
        assert look(port, within_s=30.0, expect="Welcome").condition is GOOD


def test_where_nobody_listens_in_the_zone_that_is_bad_and_a_zone_that_is_away_is_not() -> None:
    found = look(free_port())
    assert found.condition is BAD and "nothing is listening at 127.0.0.1:" in found.detail
    found = look(80, "web2")
    assert found.condition is UNKNOWN and "zone 'web2' unknown" in found.detail


def test_a_name_server_in_a_zone_is_asked_too() -> None:
    def answer(line: Any) -> None:
        asked, client = line.recvfrom(1000)
        line.sendto(asked[:2] + b"\x81\x80\0\1" + bytes(6) + asked[12:], client)

    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as line:
        line.bind(("127.0.0.1", 0))
        import threading

        threading.Thread(target=answer, args=(line,), daemon=True).start()
        params = build_params(MONITORS.module("dns").Params, {"name": "x", "port": str(line.getsockname()[1])})
        assert ask("dns", params, 30.0, zone="web1").condition is GOOD
