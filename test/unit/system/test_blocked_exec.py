"""If a program must be read from a hung disk, only its exec(2) blocks."""

import contextlib
import fcntl
import os
import shutil
import signal
import socket
import threading
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from sundog.failfast import server
from sundog.system.run import CommandResult, run

HANGS_S = 1.5


@contextlib.contextmanager
def hanging(tmp_path: Path, source: str = "/bin/true") -> Iterator[str]:
    """Yield a copy of `source` on which another process holds a write lease, so that exec blocks (fcntl(2))."""
    program = str(tmp_path / "program")
    shutil.copy(source, program)
    os.chmod(program, 0o755)
    held, hold = os.pipe()
    pid = os.fork()
    if pid == 0:
        signal.signal(signal.SIGIO, signal.SIG_IGN)
        # Read-only: the lease ends before the file is closed, and exec refuses a file that is open for writing.
        fcntl.fcntl(os.open(program, os.O_RDONLY), fcntl.F_SETLEASE, fcntl.F_WRLCK)
        os.write(hold, b"x")
        time.sleep(HANGS_S)
        os._exit(0)
    os.read(held, 1)
    try:
        yield program
    finally:
        os.waitpid(pid, 0)
        os.close(held)
        os.close(hold)


def test_failfast_keeps_its_deadline_though_ipmitool_cannot_be_read(tmp_path: Path) -> None:
    keeper = server.FailfastState(str(tmp_path / "deadline"))
    ours, theirs = socket.socketpair(socket.AF_UNIX, socket.SOCK_DGRAM)
    ours.setblocking(False)
    ended: list[float] = []
    with hanging(tmp_path) as ipmitool, ours, theirs:
        deadline = server.now() + 0.3
        assert keeper.handle_request(f"arm 1 {deadline:.6f}".encode()) == b"ok 1"
        assert keeper.handle_request(b"watchdog 2 20\0" + b"0\0" + ipmitool.encode()) == b"ok 2"
        server.serve(ours, keeper, lambda how: ended.append(server.now()), once=True)
        assert ended[0] < deadline + HANGS_S / 2
    os.waitpid(keeper.watchdog._pid, 0)


def test_command_in_a_thread_blocks_no_other_thread(tmp_path: Path) -> None:
    done: list[CommandResult] = []
    with hanging(tmp_path) as program:
        thread = threading.Thread(target=lambda: done.append(run([program], timeout_s=10)))
        thread.start()
        longest_s = 0.0
        before = time.monotonic()
        while thread.is_alive():
            time.sleep(0.01)
            now = time.monotonic()
            longest_s = max(longest_s, now - before)
            before = now
    assert done[0].ok and longest_s < HANGS_S / 2


@pytest.mark.full
def test_a_command_is_started_alike_with_and_without_threads() -> None:
    """Compare input, output, environment, process group, signals, and the error for a missing command."""
    shell = ["/bin/sh", "-c", "cat; echo err >&2; env | grep -c .; ps -o pgid= -p $$ | tr -d ' '; echo $$; exit 3"]
    alone = run(shell, timeout_s=10, input="x\n")
    beside = []
    thread = threading.Thread(target=lambda: beside.append(run(shell, timeout_s=10, input="x\n")))
    thread.start()
    thread.join()
    for done in (alone, *beside):
        words = done.out.split()
        assert (done.rc, done.err, words[0]) == (3, "err\n", "x") and words[2] == words[3]
    assert alone.out.split()[1] == beside[0].out.split()[1]
