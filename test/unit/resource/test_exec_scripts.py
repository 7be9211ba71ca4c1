"""The operator's scripts: their variables, their folder, and commands that run in the background."""

import os
import pwd
import shutil
import tempfile
import time
from pathlib import Path

import pytest

from sundog.config.install import install
from sundog.kinds import Condition
from sundog.monitor import ask, command
from sundog.monitor.parts import background_command
from sundog.monitor.parts.connection_pool import ConnectionPool
from sundog.resource import exec as exec_
from sundog.resource.parts import exec_environment
from sundog.scripts import shell_line
from sundog.solaris.host import Host
from sundog.system import process
from unit.resource.test_types import PERMIT

APP = "svc:/system/sundog/resource/exec:web,app"
GIVEN = {"SUNDOG_GROUP": "web", "SUNDOG_CAUSE": "moved", "CLP_EVENT": "START", "CLP_GROUPNAME": "it's $old"}


@pytest.fixture
def top(monkeypatch):
    """A folder that other users can enter, in which scripts are installed. The instance's contract is `members`."""
    folder = Path(tempfile.mkdtemp())
    folder.chmod(0o755)
    monkeypatch.setattr(exec_, "SHELL", "/bin/sh")
    monkeypatch.setattr(shell_line, "CARRIED", str(folder / "files"))
    monkeypatch.setattr(shell_line, "USER_COPIES", str(folder / "copies"))
    monkeypatch.setattr(exec_environment, "DIRECTORY", str(folder / "exec"))
    monkeypatch.setattr(exec_environment, "LAST_ACTION_FILE", str(folder / "last-action"))
    monkeypatch.setenv("SMF_FMRI", APP)

    def members(run, fmri):
        pids = [int(path.read_text()) for path in folder.glob("exec/*.pid")]
        return [pid for pid in pids if is_running(pid)]

    monkeypatch.setattr("sundog.solaris.process_contracts.list_members", members)
    monkeypatch.setattr(exec_, "list_members", members)
    yield folder
    shutil.rmtree(folder)


def is_running(pid):
    try:
        return process.wait(pid, 0) is None
    except ChildProcessError:
        return False


def until(claim):
    deadline = time.monotonic() + 30
    while not claim():
        assert time.monotonic() < deadline
        time.sleep(0.01)


def distribute(top, **scripts):
    install("", {f"scripts/app/{name}": text for name, text in scripts.items()}, str(top))


def host_with(variables):
    host = Host()
    host.fmri = APP
    host.variables = variables
    return host


def test_script_runs_beside_its_siblings_and_need_not_leave_a_process(top):
    distribute(top, start=f'. ./settings\necho "$1 $PORT $SUNDOG_CAUSE $CLP_GROUPNAME" > {top}/out', settings="PORT=80")
    exec_.start(host_with(GIVEN), exec_.Params("scripts/app/start now", environment="clusterpro"), PERMIT)
    assert (top / "out").read_text() == "now 80 moved it's $old\n"


def test_stop_without_a_coordinator_has_the_variables_of_the_start(top):
    distribute(top, stop=f'echo "$SUNDOG_GROUP $SUNDOG_CAUSE $CLP_EVENT $CLP_DISK $CLP_GROUPNAME" > {top}/out')
    params = exec_.Params("/bin/true", "scripts/app/stop", environment="clusterpro")
    exec_.start(host_with(GIVEN), params, PERMIT)
    exec_.stop(host_with({}), params)
    assert (top / "out").read_text() == "web unknown START SUCCESS it's $old\n"


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can run a command as another user")
@pytest.mark.full
def test_other_user_runs_a_private_copy_that_follows_changes(top):
    params = exec_.Params("/bin/true", probe="scripts/app/probe", user="nobody", oneshot="true")
    host = host_with(GIVEN)
    host.fmri = ""
    for word in ("first", "later"):
        distribute(top, probe=". ./settings\necho $(id -un) $WORD $SUNDOG_CAUSE", settings=f"WORD={word}")
        assert exec_.probe(host, params).detail == f"nobody {word} moved"
    status = (top / "copies/nobody/scripts/app/settings").stat()
    assert (status.st_uid, status.st_mode & 0o777) == (pwd.getpwnam("nobody").pw_uid, 0o500)


@pytest.mark.full
def test_background_script_is_the_main_process_and_its_stop_script_knows_it(top):
    distribute(top, start=f"echo $$ > {top}/own\nexec sleep 100", stop=f"echo $CLP_PID > {top}/told\nkill $CLP_PID")
    params = exec_.Params("scripts/app/start", "scripts/app/stop", background="true", environment="clusterpro")
    host = host_with(GIVEN)
    exec_.start(host, params, PERMIT)
    until(lambda: (top / "own").exists() and (top / "own").read_text())
    assert exec_.probe(host, params).condition is Condition.ONLINE
    exec_.stop(host, params)
    assert (top / "told").read_text() == (top / "own").read_text()
    assert exec_.probe(host, params).condition is Condition.OFFLINE


def test_background_command_that_exits_at_once_fails_the_start(top, monkeypatch):
    monkeypatch.setattr(exec_, "BACKGROUND_STARTUP_S", 30)
    with pytest.raises(exec_.LeftNoProcess, match="status 1"):
        exec_.start(host_with(GIVEN), exec_.Params("/bin/false", background="true"), PERMIT)


@pytest.mark.parametrize(
    "status, good, condition",
    [
        (0, None, Condition.ONLINE),
        (200, None, Condition.UNKNOWN),
        (200, (0,), Condition.FAILED),
        (0, (1, 2), Condition.FAILED),
        (2, (1, 2), Condition.ONLINE),
    ],
)
def test_monitor_script_gets_its_variables_and_is_judged_by_its_good_statuses(top, status, good, condition):
    distribute(top, check="echo $SUNDOG_CAUSE\nexit $1")
    state = ask("command", command.Params(f"scripts/app/check {status}", good_statuses=good), 30, variables=GIVEN)
    assert state.condition is condition
    assert "moved" in state.detail


def test_background_monitor_stays_bad_after_an_exit_and_ends_with_its_group(top, monkeypatch):
    distribute(top, check=f"echo $$ >> {top}/pids\nuntil rm {top}/end 2> /dev/null; do sleep 0.05; done")
    pool = ConnectionPool()

    def check():
        return ask("command", command.Params("scripts/app/check", background="true"), 30, reserve=pool).condition

    def pids():
        return (top / "pids").read_text().split() if (top / "pids").exists() else []

    try:
        assert (check(), check()) == (Condition.ONLINE, Condition.ONLINE)
        (top / "end").touch()
        until(lambda: check() is Condition.FAILED)
        assert check() is Condition.FAILED
        until(lambda: len(pids()) == 2)
        monkeypatch.setattr(background_command, "STABLE_AFTER_S", 0)
        assert check() is Condition.ONLINE
    finally:
        pool.release()
    last = Path(f"/proc/{pids()[-1]}/cmdline")
    until(lambda: not is_readable(last))


def is_readable(path):
    try:
        return bool(path.read_bytes())
    except OSError:
        return False
