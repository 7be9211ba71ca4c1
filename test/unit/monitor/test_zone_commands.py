"""Commands in a zone, with a fake zlogin that acts like that of illumos: own process group, status 0 after a signal."""

import os
import shutil
import socket
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from sundog.kinds import MONITORS, Condition, State
from sundog.method_args import build_params
from sundog.monitor import ask
from sundog.monitor.parts import zone_shell

GOOD = Condition.ONLINE
BAD = Condition.FAILED
UNKNOWN = Condition.UNKNOWN
#: Every process in the zone inherits the FIFO, so it reaches end of file when the last one exits.
ZLOGIN = """#!{python} -IS
import os, sys
os.set_inheritable(os.open("{fifo}", os.O_WRONLY), True)
if sys.argv[1] == "-l":
    del sys.argv[1:3]
    print("The illumos Project\\nYou have new mail.", flush=True)
pid = os.posix_spawn("/bin/bash", ["bash", "-c", " ".join(sys.argv[2:])], os.environ, setpgroup=0)
sys.exit(os.WEXITSTATUS(os.waitpid(pid, 0)[1]))
"""
Wait = Callable[[], object]


@pytest.fixture
def until_empty(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Wait]:
    """Provide a function that waits until no process runs in the zone."""
    fifo = tmp_path / "alive"
    zlogin = tmp_path / "zlogin"
    os.mkfifo(fifo)
    python = tmp_path / "python"  # the path after #! cannot contain a space
    python.symlink_to(sys.executable)
    zlogin.write_text(ZLOGIN.format(python=python, fifo=fifo))
    zlogin.chmod(0o755)
    monkeypatch.setattr(zone_shell, "ZLOGIN", str(zlogin))
    end = os.open(fifo, os.O_RDONLY | os.O_NONBLOCK)
    os.set_blocking(end, True)
    yield lambda: os.read(end, 1)
    os.close(end)


@pytest.fixture(params=["dash", "bash", pytest.param("ksh93", marks=pytest.mark.full)])
def shell(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """The zone's /bin/sh."""
    path = shutil.which(request.param) or pytest.skip(f"needs {request.param}")
    monkeypatch.setattr(zone_shell, "PLAIN_SHELL", path)


def run_check(type_name: str, within_s: float, **params: str) -> State:
    return ask(type_name, build_params(MONITORS.module(type_name).Params, params), within_s, zone="web1")


@pytest.mark.parametrize(
    ("command", "condition", "said"),
    [
        ("cat; echo 'a  b' \"it's\" '$HOME'", GOOD, "a  b it's $HOME"),
        ("true", GOOD, "no output"),
        ("echo no order >&2; exit 3", BAD, "output: 'no order' (status 3)"),
        ("exit 250", UNKNOWN, "status 251"),
        ("kill -9 $$", UNKNOWN, "status 137"),
        ("kill -TERM $$", UNKNOWN, "status 143"),
        ("kill -9 0", UNKNOWN, "status -9"),
    ],
)
def test_only_exit_status_0_is_good_and_no_process_is_left(
    shell: None, until_empty: Wait, command: str, condition: Condition, said: str
) -> None:
    found = run_check("command", 300.0, run=command)
    assert found.condition is condition and said in found.detail, found
    until_empty()


@pytest.mark.parametrize(("command", "said"), [("echo 3 orders", "output: '3 orders'"), ("true", "no output")])
def test_message_of_the_day_is_not_taken_for_the_output(until_empty: Wait, command: str, said: str) -> None:
    found = run_check("command", 300.0, run=command, user="app")
    assert (found.condition, found.detail) == (GOOD, said)
    until_empty()


def test_timed_out_command_is_killed_with_its_children(shell: None, until_empty: Wait) -> None:
    found = run_check("command", 0.5, run="trap '' TERM; sleep 300 & sleep 300")
    assert found.condition is UNKNOWN and "did not finish within 0.5 s" in found.detail, found
    until_empty()


def test_unaccepted_connection_is_aborted_in_the_zone_too(until_empty: Wait) -> None:
    with socket.create_server(("127.0.0.1", 0), backlog=0) as full, socket.create_connection(full.getsockname()):
        assert run_check("tcp", 0.5, port=str(full.getsockname()[1]), expect="hello").condition is UNKNOWN
        until_empty()
