"""The exec type: one-shots, pid files, processes that remain after a stop, and long timeouts."""

import os
import signal
import subprocess
import time
from collections.abc import Iterator, Sequence
from contextlib import nullcontext, suppress
from pathlib import Path
from typing import Any

import pytest

from sundog.config import start_stop_timeouts
from sundog.config.fields import AbsPath, Boolean, Command
from sundog.config.load import validate
from sundog.daemon.groups import progress
from sundog.errors import ConfigProblem
from sundog.kinds import Condition
from sundog.resource import exec as exec_
from sundog.resource import parameters
from sundog.resource._callers import smf_instances
from sundog.resource._start_marker import StartMarker
from sundog.resource.parts import pidfile
from sundog.solaris.host import Host
from sundog.system.run import CommandResult
from unit.resource.test_types import PERMIT
from unit.scripted import alive, contract
from unit.two_nodes import TWO

APP = "svc:/system/sundog/resource/exec:web,app"


@pytest.fixture
def host(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Host]:
    """A host as seen from a method of APP, whose contract has the processes listed in the file `members`."""
    monkeypatch.setattr(exec_, "SHELL", "/bin/sh")
    monkeypatch.setenv("SMF_FMRI", APP)
    monkeypatch.chdir(tmp_path)
    listed = tmp_path / "members"
    listed.touch()

    def run(argv: Sequence[str], **named: Any) -> CommandResult:
        if "etime=" in argv:
            said = subprocess.run(["ps", *argv[1:]], capture_output=True, text=True)
            return CommandResult(tuple(argv), said.returncode, said.stdout, "", False, 0.0)
        pids = alive(*map(int, listed.read_text().split()))
        out = contract(71, APP, *pids) if argv[0].endswith("ctstat") else "".join(f"{pid} S\n" for pid in pids)
        return CommandResult(tuple(argv), 0, out, "", False, 0.0)

    here = Host(run)
    here.fmri = APP
    yield here
    for pid in alive(*map(int, listed.read_text().split())):
        with suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)


def with_pidfile(start: str, **more: Any) -> exec_.Params:
    return exec_.Params(Command(start), pidfile=AbsPath(os.path.abspath("pid")), **more)


def exited_pid() -> int:
    with subprocess.Popen(["true"]) as ended:
        return ended.pid


def test_start_that_leaves_no_process_is_a_configuration_error_unless_oneshot(host: Host) -> None:
    with pytest.raises(ConfigProblem, match="oneshot: true"):
        exec_.start(host, exec_.Params(Command("true")), PERMIT)
    exec_.start(host, exec_.Params(Command("true"), oneshot=Boolean("true")), PERMIT)


def test_server_in_its_own_session_counts_as_a_running_process(host: Host) -> None:
    start = "setsid sh -c 'echo $$ >> members; exec sleep 100' & until test -s members; do sleep 0.01; done"
    exec_.start(host, exec_.Params(Command(start)), PERMIT)


@pytest.mark.parametrize(("probe", "is_failure"), [(None, True), ("true", True), ("false", False)])
def test_failed_stop_of_oneshot_is_ignored_only_if_its_probe_reports_offline(
    host: Host, probe: str, is_failure: bool
) -> None:
    host.fmri = ""
    p = exec_.Params(Command("true"), Command("false"), probe and Command(probe), oneshot=Boolean("true"))
    with pytest.raises(exec_.CommandRefused) if is_failure else nullcontext():
        exec_.stop(host, p)


@pytest.mark.parametrize("text", ["", "\n", "abc", "-1", "0", "12 13", "1e3", "9" * 30, "\xff\0", "١٢"])
def test_invalid_pid_file_names_no_process_and_is_kept(host: Host, text: str) -> None:
    Path("pid").write_text(text, encoding="utf-8")
    assert pidfile.remove_if_stale("pid").pid == 0 and Path("pid").exists()
    assert exec_.probe(host, with_pidfile("true")).condition is Condition.OFFLINE


def test_pid_file_that_is_a_pipe_does_not_block(host: Host) -> None:
    os.mkfifo("pid")
    assert "not a regular file" in exec_.probe(host, with_pidfile("true")).detail


def test_pid_file_is_removed_only_if_it_holds_just_an_exited_pid(host: Host) -> None:
    for text, stays in ((f"{exited_pid()}\n", False), (f"{exited_pid()}\n/data\n", True), (f"{os.getppid()}\n", True)):
        Path("pid").write_text(text)
        pidfile.remove_if_stale("pid")
        assert Path("pid").exists() == stays


def test_a_reused_pid_is_not_the_server_and_gets_no_signal(host: Host) -> None:
    with subprocess.Popen(["sleep", "100"]) as stranger:
        try:
            Path("pid").write_text(f"{stranger.pid}\n")
            assert "not started by this resource" in exec_.probe(host, with_pidfile("true")).detail
            exec_.stop(host, with_pidfile("true"))
            assert stranger.poll() is None
        finally:
            stranger.kill()


@pytest.fixture
def stranger(host: Host) -> Iterator["subprocess.Popen[bytes]"]:
    """An unrelated process whose pid is in a pid file from an hour ago."""
    with subprocess.Popen(["sleep", "100"]) as process:
        Path("pid").write_text(f"{process.pid}\n")
        os.utime("pid", (time.time() - 3600,) * 2)
        yield process
        process.kill()


@pytest.mark.full
def test_start_script_does_not_mistake_a_reused_pid_for_its_server(host: Host, stranger: Any) -> None:
    p = with_pidfile("kill -0 `cat pid` && exit 1; sleep 100 & echo $! >> members; echo $! > pid")
    exec_.start(host, p, PERMIT)
    assert exec_.probe(host, p).condition is Condition.ONLINE


@pytest.mark.full
def test_a_stop_script_does_not_kill_the_process_that_has_a_reused_pid(host: Host, stranger: Any) -> None:
    exec_.stop(host, with_pidfile("true", stop=Command("kill `cat pid`")))
    with pytest.raises(subprocess.TimeoutExpired):
        stranger.wait(0.2)


@pytest.mark.full
def test_pid_file_of_manually_started_server_is_kept(host: Host, stranger: Any) -> None:
    os.utime("pid")
    pidfile.remove_if_reused(host.run, APP, "pid")
    assert Path("pid").exists()


def test_a_start_waits_for_a_pid_file_that_appears_late(host: Host) -> None:
    p = with_pidfile("sh -c 'sleep 0.3; echo $$ > pid; exec sleep 100' & echo $! >> members")
    exec_.start(host, p, PERMIT)
    assert exec_.probe(host, p).condition is Condition.ONLINE


@pytest.mark.parametrize(
    ("start", "timeout", "said"),
    [("true", "1h", "all its processes have exited"), ("sleep 100 & echo $! >> members", "2s", "the start timed out")],
)
def test_start_without_pid_file_fails_and_leaves_no_process(host: Host, start: str, timeout: str, said: str) -> None:
    with pytest.raises(exec_.CommandStatus, match=f"does not exist, and {said}"):
        exec_.start(host, with_pidfile(start, timeout=exec_.CommandTimeout(timeout)), PERMIT)
    assert not exec_.list_members(host.run, APP)


def test_processes_left_by_stop_command_get_sigterm_long_before_the_timeout(
    host: Host, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(exec_, "GRACE_S", 0.05)
    p = exec_.Params(
        Command("sleep 100 & echo $! >> members"), Command("true"), stop_timeout=exec_.CommandTimeout("1h")
    )
    exec_.start(host, p, PERMIT)
    began_at = time.monotonic()
    exec_.stop(host, p)
    assert not exec_.list_members(host.run, APP) and time.monotonic() < began_at + 60


def test_server_whose_user_is_gone_gets_sigterm_but_keeps_its_marker(
    host: Host, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(exec_, "GRACE_S", 0.05)
    p = exec_.Params(Command("sleep 100 & echo $! >> members"), Command("touch ran"))
    exec_.start(host, p, PERMIT)
    p = p._replace(user=exec_.CommandUser("no-such-user"))
    exec_.stop(host, p)
    assert StartMarker(APP).exists()
    assert not exec_.list_members(host.run, APP) and not Path("ran").exists()


# ---- the configuration


def examine_config(keys: str, more: str = "") -> Any:
    text = (
        TWO
        + more
        + f"""groups:
  web:
    nodes: [n1, n2]
    resources:
      db: {{type: exec, start: /opt/db, timeout: 2m}}
      app: {{type: exec, start: /opt/app, needs: [db], {keys}}}
"""
    )
    return validate(text, name="c.yaml", types=parameters(), fetch=lambda name: "")


@pytest.mark.parametrize(("word", "duration"), [("true", "transient"), ("Yes", "transient"), ("off", "contract")])
def test_a_one_shot_is_a_transient_instance(word: str, duration: str) -> None:
    lines = smf_instances.instance_definitions(examine_config(f"oneshot: {word}").cluster.groups["web"])[APP].lines
    assert f"setprop startd/duration = astring: {duration}" in lines


@pytest.mark.parametrize(
    ("keys", "said"),
    [
        ("oneshot: maybe", "true or false"),
        ("oneshot: true, pidfile: /run/pid", "has no process for a pidfile"),
        ("pidfile: pid", "absolute path"),
        ("timeout: 13h", "longer than 12h"),
    ],
)
def test_bad_keys_are_refused_with_the_reason(keys: str, said: str) -> None:
    found = examine_config(keys)
    assert found.cluster is None and said in str(found.problems)


def test_shutdown_has_time_for_the_default_stop_timeout_of_each_resource() -> None:
    cluster = examine_config("stop: /opt/halt").cluster
    stops_s = sum(map(progress.stop_timeout_s, cluster.groups["web"].resources))
    assert start_stop_timeouts.shutdown_s(cluster) > stops_s > 1200


def test_long_timeouts_extend_all_dependent_timeouts() -> None:
    cluster = examine_config("stop: /opt/halt, timeout: 1h, stop_timeout: 2h").cluster
    lines = smf_instances.instance_definitions(cluster.groups["web"])[APP].lines
    assert {"setprop start/timeout_seconds = count: 3660", "setprop stop/timeout_seconds = count: 7210"} <= set(lines)
    assert "setprop start/timeout_seconds = count: 7320\n" in smf_instances.timeouts_batch(cluster, {"web": 2})
    assert start_stop_timeouts.ordered_restart_s(cluster, ["web"]) == 3 * 3600 + 2 * 120
    assert start_stop_timeouts.shutdown_s(cluster) == 300 + (7200 + 60) + (600 + 60)
    assert start_stop_timeouts.shutdown_s(examine_config("timeout: 1h", "protection: {shutdown: 2m}\n").cluster) == 120
