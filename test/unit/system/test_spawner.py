"""A daemon starts commands through its spawner, also if the spawner is stopped, is killed or cannot fork."""

import os
import pwd
import resource
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from sundog.system import process, spawner, stuck_processes
from sundog.system.run import CommandMissing, CommandNotRun, run
from sundog.system.run_as_user import run_as
from sundog.system.spawner import Spawner
from unit.system.test_blocked_exec import hanging

pytestmark = pytest.mark.slow

LIMIT_S = 60


@pytest.fixture
def helper(monkeypatch: pytest.MonkeyPatch) -> Iterator[Spawner]:
    monkeypatch.setattr(process, "spawner", None)
    # Only this spawner knows its commands, so none of them may be left for the next test to reap.
    monkeypatch.setattr(stuck_processes, "_killed", {})
    monkeypatch.setattr(stuck_processes, "_abandoned", [])
    spawner.enable()
    made = process.spawner
    assert sh("true").ok
    yield made
    os.kill(made.pid, signal.SIGKILL)
    os.waitpid(made.pid, 0)
    made._control.close()


def test_spawner_on_demand_starts_with_the_first_command(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(process, "spawner", None)
    spawner.enable(on_demand=True)
    made = process.spawner
    assert made.pid == 0
    try:
        assert int(sh("echo $PPID").out) == made.pid
    finally:
        made._control.close()
        os.waitpid(made.pid, 0)


def sh(line: str, timeout_s: float = LIMIT_S, **more):
    return run(["/bin/sh", "-c", line], timeout_s=timeout_s, **more)


def until(claim: Callable[[], object]) -> None:
    deadline = time.monotonic() + LIMIT_S
    while not claim():
        assert time.monotonic() < deadline
        time.sleep(0.01)


def state(pid: int) -> str:
    """Return the process state, or Z for a process that no longer exists."""
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0]
    except (FileNotFoundError, ProcessLookupError):
        return "Z"


def children(pid: int) -> list:
    return Path(f"/proc/{pid}/task/{pid}/children").read_text().split()


def test_a_command_is_the_spawners_child_with_our_streams_and_its_own_group(helper: Spawner) -> None:
    done = sh(
        "cat; echo err >&2; echo $PPID $LC_ALL $$; cut -d' ' -f5 /proc/$$/stat; exit 3", input="x" * 300_000 + "\n"
    )
    text, parent, locale, pid, group = done.out.split()
    assert (done.rc, done.err, len(text), int(parent), locale, group) == (3, "err\n", 300_000, helper.pid, "C", pid)
    assert len(os.listdir(f"/proc/{helper.pid}/task")) == 1


def test_a_command_inherits_no_descriptor_and_no_ignored_signal(helper: Spawner) -> None:
    other = process.start(["/bin/sleep", "60"], {}, (None, 1, 2))
    assert run(["/bin/ls", "/proc/self/fd"], timeout_s=LIMIT_S).out.split() == ["0", "1", "2", "3"]  # 3 is ls's own
    for number in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP, signal.SIGPIPE):
        assert sh(f"kill -{number} $$").rc == -number
    assert process.wait(other, 0.01) is None
    os.kill(other, signal.SIGKILL)
    assert process.wait(other) == -signal.SIGKILL


def test_long_and_non_text_arguments_are_passed_unchanged(helper: Spawner) -> None:
    words = ["\udcff", *["x" * 100_000] * 5]
    assert run(["/bin/sh", "-c", 'printf %s "$@" | wc -c', "sh", *words], timeout_s=LIMIT_S).out == "500001\n"
    with pytest.raises(CommandNotRun, match="Invalid argument"):
        run(["/bin/echo", "a\0b"], timeout_s=LIMIT_S)


def test_a_timeout_or_too_much_output_kills_the_process_group(helper: Spawner) -> None:
    done = sh("sleep 100 & echo $!; wait", timeout_s=1)
    assert (done.timed_out, done.rc) == (True, -signal.SIGKILL)
    until(lambda: state(int(done.out)) == "Z")
    assert sh("yes", most=100_000).flooded


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can become another user")
@pytest.mark.full
def test_a_command_runs_as_another_user_in_a_session_of_its_own(helper: Spawner) -> None:
    user = pwd.getpwnam("nobody")
    done = run_as(
        user, ["/bin/sh", "-c", "id -u; id -G; pwd; echo $PPID $$; cut -d' ' -f6 /proc/$$/stat"], timeout_s=LIMIT_S
    )
    *who, pid, session = done.out.split()
    assert (who, session) == ([str(user.pw_uid), str(user.pw_gid), "/", str(helper.pid)], pid)


def test_many_threads_get_their_own_results_and_nothing_is_left_behind(helper: Spawner) -> None:
    def descriptors() -> list:
        return [len(os.listdir(f"/proc/{pid}/fd")) for pid in (os.getpid(), helper.pid)]

    until(lambda: not children(helper.pid))
    before = descriptors()
    with ThreadPoolExecutor(20) as pool:
        results = list(pool.map(lambda number: sh(f"echo {number}; exit {number}"), range(60)))
    assert [(done.rc, done.out) for done in results] == [(number, f"{number}\n") for number in range(60)]
    with pytest.raises(CommandMissing):
        run(["/nonexistent/zpool"], timeout_s=LIMIT_S)
    until(lambda: not children(helper.pid) and descriptors() == before)


def test_a_program_that_cannot_be_read_delays_no_other_and_times_out(
    helper: Spawner, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("unit.system.test_blocked_exec.HANGS_S", 4)
    monkeypatch.setattr(spawner, "EXEC_TIMEOUT_S", 0.1)
    with hanging(tmp_path) as program, ThreadPoolExecutor(1) as pool:
        late = pool.submit(run, [program], timeout_s=LIMIT_S)
        assert run([program], timeout_s=0.2).timed_out
        assert sh("true").ok and not late.done()
    assert late.result().ok


def test_a_program_whose_exec_fails_late_exits_with_127(
    helper: Spawner, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(spawner, "EXEC_TIMEOUT_S", 0.1)
    monkeypatch.setattr("unit.system.test_blocked_exec.HANGS_S", 4)
    with hanging(tmp_path, source="/etc/passwd") as program:
        assert run([program], timeout_s=LIMIT_S).rc == 127


def test_the_spawner_outlives_the_signal_that_stops_its_daemon(helper: Spawner) -> None:
    first = helper.pid
    os.kill(first, signal.SIGTERM)
    assert sh("echo $PPID").out == f"{first}\n"


def test_a_stopped_spawner_is_continued_before_and_during_a_command(helper: Spawner) -> None:
    first = helper.pid
    os.kill(first, signal.SIGSTOP)
    assert sh("kill -STOP $PPID; exit 7").rc == 7
    assert helper.pid == first


def test_a_spawner_that_does_not_answer_is_replaced_and_the_request_never_runs(
    helper: Spawner, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    first = helper.pid
    os.kill(first, signal.SIGSTOP)
    with monkeypatch.context() as patch:
        patch.setattr(helper, "_continue", lambda: None)  # as under a debugger
        patch.setattr(spawner, "MAX_WAITS", 1)
        with pytest.raises(CommandNotRun, match="does not answer"):
            sh(f"touch {tmp_path}/ran")
    until(lambda: state(first) == "Z")
    assert sh("true").ok and helper.pid != first and not (tmp_path / "ran").exists()


def test_a_request_that_waits_when_the_spawner_dies_runs_once(helper: Spawner, tmp_path: Path) -> None:
    os.kill(helper.pid, signal.SIGSTOP)
    killer = threading.Timer(0.1, os.kill, (helper.pid, signal.SIGKILL))
    killer.start()
    sh(f"echo >> {tmp_path}/ran")
    killer.join()
    assert (tmp_path / "ran").read_text() == "\n" and sh("true").ok


def test_a_command_whose_spawner_dies_finishes_and_does_not_count_as_success(helper: Spawner) -> None:
    done = sh("kill -9 $PPID; sleep 0.2; echo finished", timeout_s=5)
    assert (done.out, done.rc) == ("finished\n", spawner.LOST_EXIT_CODE)
    assert sh("true").ok


def test_a_spawner_without_descriptors_refuses_and_recovers(helper: Spawner) -> None:
    first = helper.pid
    limits = resource.prlimit(helper.pid, resource.RLIMIT_NOFILE)
    resource.prlimit(first, resource.RLIMIT_NOFILE, (7, limits[1]))
    with pytest.raises(CommandNotRun, match="takes no requests"):
        sh("true")
    resource.prlimit(first, resource.RLIMIT_NOFILE, limits)
    assert sh("echo $PPID").out == f"{first}\n"


DAEMON = """
import os, sys
from sundog.system import process, spawner
from sundog.system.run import run
from sundog.system.realtime import enter_realtime_class
before = os.sched_getscheduler(0)
enter_realtime_class()
spawner.enable()
command = run([sys.executable, "-IS", "-c", "import os; print(os.sched_getscheduler(0))"], timeout_s=60)
print(process.spawner.pid, os.sched_getscheduler(process.spawner.pid) == os.sched_getscheduler(0),
      int(command.out) == before, flush=True)
os.kill(os.getpid(), 9)
"""


def test_the_spawner_has_its_daemons_class_but_commands_do_not_and_it_exits_with_its_daemon() -> None:
    with subprocess.Popen([sys.executable, "-c", DAEMON], stdout=subprocess.PIPE, text=True) as daemon:
        pid, *classes = daemon.stdout.readline().split()
    assert classes == ["True", "True"]
    until(lambda: state(int(pid)) == "Z")
