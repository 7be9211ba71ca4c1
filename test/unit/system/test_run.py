"""Commands run until they exit or time out."""

import contextlib
import errno
import os
import resource
import signal
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from sundog.system import run as module
from sundog.system import stuck_processes
from sundog.system.run import CommandFailed, CommandMissing, CommandNotRun, run


def test_output_and_exit_status_are_returned() -> None:
    done = run(["/bin/sh", "-c", "echo out; echo err >&2; exit 3"], timeout_s=10)
    assert (done.rc, done.out, done.err, done.timed_out, done.ok) == (3, "out\n", "err\n", False, False)


def test_command_gets_no_input_and_runs_in_the_c_locale() -> None:
    done = run(["/bin/sh", "-c", "cat; echo $LC_ALL"], timeout_s=10)
    assert done.out == "C\n"


def test_input_and_output_may_exceed_the_pipe_size() -> None:
    text = "x" * 300_000
    assert run(["/bin/cat"], timeout_s=20, input=text).out == text


def test_a_command_that_does_not_read_its_input_is_no_error() -> None:
    assert run(["/bin/true"], timeout_s=10, input="x" * 300_000).rc == 0


def test_command_is_killed_with_its_children_on_timeout(tmp_path: Path) -> None:
    ready = tmp_path / "ready"
    os.mkfifo(ready)
    wait = module.start_command(["/bin/sh", "-c", 'sleep 100 & echo $!; : > "$0"; wait', str(ready)], timeout_s=0.3)
    ready.read_text()
    done = wait()
    assert done.timed_out
    assert done.rc < 0
    assert done.took_s < 5
    deadline = time.monotonic() + 5
    # The first process of a container may never reap the orphan.
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        while ") Z " not in Path(f"/proc/{int(done.out)}/stat").read_text():
            assert time.monotonic() < deadline
            time.sleep(0.01)


def test_command_without_output_is_killed_on_timeout() -> None:
    done = run(["/bin/sh", "-c", "exec >&- 2>&-; sleep 100"], timeout_s=0.2)
    assert done.timed_out
    assert done.rc < 0


def test_a_daemon_left_behind_does_not_keep_us_waiting() -> None:
    done = run(["/bin/sh", "-c", "sleep 50 & echo $!"], timeout_s=60)
    os.kill(int(done.out), signal.SIGKILL)
    assert done.took_s < 20


def test_result_shows_the_signal_that_killed_a_command() -> None:
    assert run(["/bin/sh", "-c", "kill -9 $$"], timeout_s=10).rc == -9


def test_no_descriptor_is_left_open() -> None:
    before = len(os.listdir("/proc/self/fd"))
    run(["/bin/sh", "-c", "sleep 1 & echo started"], timeout_s=10)
    run(["/bin/cat"], timeout_s=10, input="x" * 100_000)
    run(["/bin/true"], timeout_s=10, input="x" * 300_000)
    with pytest.raises(CommandMissing):
        run(["/nonexistent/zpool"], timeout_s=10, input="x")
    assert len(os.listdir("/proc/self/fd")) == before


def test_error_of_a_failed_command_quotes_its_last_line() -> None:
    done = run(["/bin/sh", "-c", "echo first >&2; echo last >&2; exit 1"], timeout_s=10)
    assert "failed with status 1 (output: last)" in str(CommandFailed(done))


def test_missing_interpreter_error_has_a_remedy(tmp_path: Path) -> None:
    (tmp_path / "fence_x").write_text("#!/nowhere/python\n")
    (tmp_path / "fence_x").chmod(0o755)
    with pytest.raises(CommandMissing, match=f"head -1 {tmp_path}/fence_x"):
        run([f"{tmp_path}/fence_x"], timeout_s=10)


def test_exhausted_processes_or_descriptors_are_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    def full(*_: Any, **__: Any) -> int:
        raise OSError(errno.EAGAIN, os.strerror(errno.EAGAIN))

    def none_left() -> Any:
        if len(made) == 2:
            raise OSError(errno.EMFILE, os.strerror(errno.EMFILE))
        made.append(pipe())
        return made[-1]

    made: Any = []
    pipe = os.pipe
    before = len(os.listdir("/proc/self/fd"))
    with monkeypatch.context() as patch:
        patch.setattr("sundog.system.run.spawn", full)
        with pytest.raises(CommandNotRun, match="/bin/true cannot be run: Resource temporarily unavailable; .*swap -s"):
            run(["/bin/true"], timeout_s=10)
    with monkeypatch.context() as patch:
        patch.setattr(os, "pipe", none_left)
        with pytest.raises(CommandNotRun, match="Too many open files; .*pfiles"):
            run(["/bin/true"], timeout_s=10, input="x")
    assert len(os.listdir("/proc/self/fd")) == before


# ---- commands that survive SIGKILL


@pytest.fixture
def unkillable(monkeypatch: pytest.MonkeyPatch) -> Iterator[list[int]]:
    """Make commands survive SIGKILL, as if they hung in the kernel. Yield the ids of their process groups."""
    kept: list[int] = []
    real = os.killpg
    monkeypatch.setattr(os, "killpg", lambda pid, number: kept.append(pid))
    monkeypatch.setattr(module, "KILL_TIMEOUT_S", 0.05)
    yield kept
    for pid in kept:
        try:
            real(pid, signal.SIGKILL)
        except ProcessLookupError:
            continue
    until_ended(["/bin/sleep", "77"])


def until_ended(argv: list[str]) -> None:
    end = time.monotonic() + 10
    while stuck_processes.pids_of_command(argv):
        assert time.monotonic() < end
        time.sleep(0.01)


def test_command_that_hangs_in_the_kernel_does_not_block_its_caller(unkillable: list[int]) -> None:
    before = len(os.listdir("/proc/self/fd"))
    done = run(["/bin/sleep", "77"], timeout_s=0.2)
    assert (done.timed_out, done.ok, done.rc) == (True, False, -9)
    assert done.took_s < 3
    assert len(os.listdir("/proc/self/fd")) == before
    assert stuck_processes.pids_of_command(["/bin/sleep", "77"]) == stuck_processes.pids_using_path("77") == unkillable


def test_stuck_command_is_reaped_when_it_finally_exits(unkillable: list[int]) -> None:
    run(["/bin/sleep", "77"], timeout_s=0.1)
    os.kill(unkillable[0], signal.SIGKILL)
    until_ended(["/bin/sleep", "77"])
    with pytest.raises(ChildProcessError):
        os.waitpid(unkillable[0], 0)


def test_number_of_stuck_processes_per_command_is_limited(unkillable: list[int]) -> None:
    for _ in range(module.MAX_STUCK_PROCESSES):
        run(["/bin/sleep", "77"], timeout_s=0.02)
    with pytest.raises(CommandNotRun, match="'/bin/sleep 77' is not started again: 4 .*ps -fp"):
        run(["/bin/sleep", "77"], timeout_s=0.02)
    assert run(["/bin/sleep", "0"], timeout_s=10).ok
    os.kill(unkillable[0], signal.SIGKILL)
    end = time.monotonic() + 10
    while len(stuck_processes.pids_of_command(["/bin/sleep", "77"])) == module.MAX_STUCK_PROCESSES:
        assert time.monotonic() < end
    assert run(["/bin/sleep", "77"], timeout_s=0.02).timed_out


def test_command_that_exits_just_before_the_kill_is_no_error(monkeypatch: pytest.MonkeyPatch) -> None:
    real = os.killpg

    def late(pid: int, number: int) -> None:
        real(pid, number)
        raise ProcessLookupError(3, "No such process")

    monkeypatch.setattr(os, "killpg", late)
    assert run(["/bin/sleep", "77"], timeout_s=0.1).timed_out
    assert run(["/bin/sh", "-c", "exec >&- 2>&-; sleep 100"], timeout_s=0.1).timed_out


def test_running_out_of_descriptors_is_reported_and_leaks_none() -> None:
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    before = len(os.listdir("/proc/self/fd"))
    free = os.dup(0)
    os.close(free)
    for spare in (0, 3):
        resource.setrlimit(resource.RLIMIT_NOFILE, (free + spare, hard))
        try:
            with pytest.raises(CommandNotRun, match="/bin/true cannot be run: Too many open files; 'pfiles"):
                run(["/bin/true"], timeout_s=10)
        finally:
            resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))
    assert len(os.listdir("/proc/self/fd")) == before
