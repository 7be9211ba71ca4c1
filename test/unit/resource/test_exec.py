"""The exec type: user-defined commands, their failures, and the processes that they leave."""

import os
import pwd
import re
import subprocess
import time
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import pytest

from sundog.config.fields import Command
from sundog.kinds import Condition
from sundog.resource import exec as exec_
from sundog.solaris.host import Host
from sundog.system.run import CommandFailed, CommandResult
from unit.resource.test_types import PERMIT
from unit.scripted import alive, contract, host

APP = "svc:/system/sundog/resource/exec:web,app"


# ---- commands


def test_command_runs_and_its_failure_is_reported(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(exec_, "SHELL", "/bin/sh")
    mark = tmp_path / "mark"
    here, _ = host()
    exec_.start(here, exec_.Params(Command(f"/bin/echo up > {mark}")), PERMIT)
    assert mark.read_text() == "up\n"
    p = exec_.Params(Command("/bin/false"), Command("exit 3"), Command("exit 1"))
    with pytest.raises(exec_.CommandStatus, match="failed with status 3"):
        exec_.stop(here, p)
    assert exec_.probe(here, p).condition is Condition.OFFLINE


@pytest.mark.parametrize(
    ("command", "condition", "said"),
    [
        ("echo serves 3; echo more", Condition.ONLINE, "serves 3"),
        ("echo refused >&2; exit 2", Condition.OFFLINE, "refused"),
        ("exit 2", Condition.OFFLINE, "exited with status 2"),
        ("/nowhere/probe", Condition.UNKNOWN, "cannot be run: .*/nowhere/probe"),
        ("kill -9 $$", Condition.UNKNOWN, "killed by a signal"),
        ("echo begun; sleep 100", Condition.UNKNOWN, "timed out after 0 s: begun"),
        ("yes again", Condition.UNKNOWN, "prints too much output: again"),
    ],
)
def test_probe_result_comes_from_exit_status_and_first_line(
    command: str, condition: Condition, said: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(exec_, "SHELL", "/bin/sh")
    patience = exec_.CommandTimeout("300ms" if "sleep" in command else "20s")
    state = exec_.probe(host()[0], exec_.Params(Command("true"), probe=Command(command), timeout=patience))
    assert state.condition is condition
    assert re.search(said, state.detail)


@pytest.mark.full
def test_probe_command_runs_as_its_user_in_the_home_directory(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(exec_, "SHELL", "/bin/sh")
    me = pwd.getpwuid(os.getuid())
    command = Command('echo "$(id -un) $LOGNAME $(pwd)"')
    state = exec_.probe(host()[0], exec_.Params(Command("true"), probe=command, user=exec_.CommandUser(me.pw_name)))
    assert state.detail == f"{me.pw_name} {me.pw_name} {os.path.realpath(me.pw_dir)}"


@pytest.mark.parametrize("ends", ["exit 3", "sleep 20", "kill $$"])
def test_errors_do_not_reveal_command_arguments(ends: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """Errors go to the SMF log, to syslog and to every node."""
    monkeypatch.setattr(exec_, "SHELL", "/bin/sh")
    command = Command(f"/bin/true --password sesame; {ends}")
    with pytest.raises(exec_.CommandStatus, match="start command /bin/true ") as failed:
        exec_.start(host()[0], exec_.Params(command, timeout=exec_.CommandTimeout("200ms")), PERMIT)
    state = exec_.probe(host()[0], exec_.Params(command, probe=command, timeout=exec_.CommandTimeout("200ms")))
    asked = CommandResult((exec_.SHELL, "-c", command), 1, "", "", False, 0.1)
    assert "sesame" not in f"{failed.value} {state} {CommandFailed(asked)}"


def test_failed_start_command_leaves_no_process(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """svc.startd would leave the process running, and run the command again beside it."""
    monkeypatch.setattr(exec_, "SHELL", "/bin/sh")
    pid = tmp_path / "pid"
    p = exec_.Params(Command(f"sleep 100 & echo $! > {pid}; exit 1"))
    with pytest.raises(exec_.CommandStatus, match="failed with status 1"):
        exec_.start(host()[0], p, PERMIT)
    wait_for_exit(int(pid.read_text()))


def fake_ctstat(tmp_path: Path, *, also: int) -> Any:
    """Answer ctstat as in a start method: list this process, ctstat itself, and the pids stored in tmp_path."""

    def run(argv: Sequence[str], **named: Any) -> CommandResult:
        others = alive(*(int(file.read_text()) for file in tmp_path.glob("pid*")))
        return CommandResult(tuple(argv), 0, contract(71, APP, os.getpid(), also, *others), "", False, 0.0)

    return run


def wait_for_exit(pid: int) -> None:
    while alive(pid):
        time.sleep(0.005)  # a signal takes a moment to arrive


def test_failed_start_also_kills_processes_in_their_own_session(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A control program starts a server, and then gives up waiting for it."""
    monkeypatch.setattr(exec_, "SHELL", "/bin/sh")
    monkeypatch.setenv("SMF_FMRI", APP)
    ended = subprocess.Popen(["true"])
    ended.wait()
    pid = tmp_path / "pid"
    server = f"setsid sh -c 'echo $$ > {pid}; exec sleep 20' &"
    p = exec_.Params(Command(f"{server} while ! test -s {pid}; do :; done; exit 1"))
    with pytest.raises(exec_.CommandStatus, match="failed with status 1; see its output in the log: svcs -L exec:"):
        exec_.start(Host(fake_ctstat(tmp_path, also=ended.pid)), p, PERMIT)
    wait_for_exit(int(pid.read_text()))


def test_failed_start_reports_processes_that_may_remain(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(exec_, "SHELL", "/bin/sh")
    monkeypatch.setenv("SMF_FMRI", APP)
    here, _ = host(ctstat=(1, "", "ctstat: could not open /system/contract/process\n"))
    with pytest.raises(exec_.CommandStatus, match="failed with status 1, and its processes may still be running"):
        exec_.start(here, exec_.Params(Command("exit 1")), PERMIT)


@pytest.mark.parametrize(
    ("command", "kind"),
    [
        ("/nowhere/stop", exec_.CommandAbsent),
        ("exit 1", exec_.CommandRefused),
        ("exit 143", exec_.CommandStatus),
        ("kill $$", exec_.CommandStatus),
    ],
)
def test_failure_status_is_distinguished_from_death_by_signal(
    command: str, kind: type, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(exec_, "SHELL", "/bin/sh")
    with pytest.raises(exec_.CommandStatus) as failed:
        exec_.stop(host()[0], exec_.Params(Command("true"), Command(command)))
    assert failed.type is kind


def test_command_that_exits_just_at_its_timeout_is_reported_as_timed_out(monkeypatch: pytest.MonkeyPatch) -> None:
    """illumos reports a process group whose processes have all exited as missing."""

    def kill_and_report_missing(pid: int, number: int) -> None:
        os.kill(pid, number)
        raise ProcessLookupError(3, "No such process")

    monkeypatch.setattr(exec_, "SHELL", "/bin/sh")
    monkeypatch.setattr(os, "killpg", kill_and_report_missing)
    p = exec_.Params(Command("true"), Command("exec sleep 20"), timeout=exec_.CommandTimeout("50ms"))
    with pytest.raises(exec_.CommandStatus, match="timed out after"):
        exec_.stop(host()[0], p)


def test_foreground_start_command_is_killed_at_its_timeout(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(exec_, "SHELL", "/bin/sh")
    pid = tmp_path / "pid"
    p = exec_.Params(Command(f"echo $$ > {pid}; exec sleep 100"), timeout=exec_.CommandTimeout("300ms"))
    with pytest.raises(exec_.CommandStatus, match="append '&'"):
        exec_.start(host()[0], p, PERMIT)
    with pytest.raises(ProcessLookupError):
        os.kill(int(pid.read_text()), 0)


def test_preflight_finds_an_unknown_user() -> None:
    p = exec_.Params(Command("/bin/true"), user=exec_.CommandUser("no-such-user"))
    assert "no user no-such-user" in str(exec_.preflight(host()[0], p)[0])


def test_probe_command_reports_that_clients_cannot_work(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(exec_, "SHELL", "/bin/sh")
    state = exec_.probe(host()[0], exec_.Params(Command("true"), probe=Command("echo SUNDOG_UNAVAILABLE: no licence")))
    assert (state.condition, state.unavailable) == (Condition.ONLINE, ("reported", "no licence"))
