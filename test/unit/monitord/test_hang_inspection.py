"""Clear evidence of a hang: real servers that are stopped, blocked or only slow, and the schedule of inspections."""

import os
import signal
import struct
import subprocess
import sys

import pytest

from sundog.monitord import hang_inspection, probe
from sundog.monitord.check_order import CheckOrder, CheckSpec
from sundog.monitord.command_cache import CommandCache
from sundog.monitord.health_state import BAD, GOOD, INSPECT, PROBE, UNKNOWN, ProbeResult
from sundog.platforms.host_activity import ProcessActivity
from sundog.solaris import process_activity
from sundog.system.process_usage import Usage
from sundog.system.run import CommandResult
from unit.monitord.test_scheduler import WELL, World, resource

SILENT = ProbeResult(UNKNOWN, "no response", may_hang=True)
SERVER = """
import socket, sys, time
listener = socket.create_server(("127.0.0.1", 0))
print(listener.getsockname()[1], flush=True)
held = []
while True:
    {}
"""
BEHAVIOURS = {
    "blocked": "time.sleep(600)",
    "computing": "pass",
    "accepting": "held.append(listener.accept())",
}


@pytest.fixture
def inspect(monkeypatch):
    """Return a function that starts a silent server and inspects it as the resource of an `http` monitor."""
    servers = []
    monkeypatch.setattr(hang_inspection, "MIN_STOPPED_S", 0.1)
    monkeypatch.setattr(process_activity, "list_pids", lambda *_: [servers[-1].pid])

    def inspect_server(behaviour, is_stopped=False, is_host_idle=True, networks=None):
        command = [sys.executable, "-S", "-c", SERVER.format(BEHAVIOURS[behaviour])]
        server = subprocess.Popen(command, stdout=subprocess.PIPE, start_new_session=True)
        servers.append(server)
        host = "localhost" if networks else "127.0.0.1"
        params = {"url": f"http://{host}:{int(server.stdout.readline())}/"}
        if is_stopped:
            server.send_signal(signal.SIGSTOP)
            os.waitid(os.P_PID, server.pid, os.WSTOPPED)
        monkeypatch.setattr(process_activity, "is_host_idle", lambda run: is_host_idle)
        spec = CheckSpec("http", params, 10.0, 0.2, ("web",), start_wait_s=0.0, resource_instance="svc:/web:default")
        order = CheckOrder("shop", "page", spec, PROBE, 0.0, 0.0, False)
        while not is_stopped and behaviour != "computing" and not is_sleeping(server.pid):
            pass
        assert probe.run_check(CommandCache(), order).result.may_hang
        order = order._replace(spec=spec._replace(resource_networks=networks))
        return probe.run_check(CommandCache(), order._replace(kind=INSPECT)).result

    yield inspect_server
    for server in servers:
        server.kill()
        server.communicate()


def is_sleeping(pid):
    return process_activity.read_activity(probe.run, [pid])[pid].is_sleeping


@pytest.mark.full
def test_a_stopped_server_is_hung_even_on_a_busy_host(inspect):
    result = inspect("accepting", is_stopped=True, is_host_idle=False)
    assert result.state == BAD and "is stopped, by a signal or a debugger" in result.text


@pytest.mark.parametrize(("network", "state"), [("127.0.0.0/8", BAD), ("10.0.0.9", UNKNOWN)])
@pytest.mark.full
def test_a_stopped_process_is_evidence_only_if_the_host_name_leads_to_it(inspect, network, state):
    assert inspect("accepting", is_stopped=True, networks=(network,)).state == state


@pytest.mark.parametrize(("flags", "state"), [(0x200003, UNKNOWN), (0x3, BAD)], ids=["gcore", "pstop"])
@pytest.mark.full
def test_a_server_that_a_tool_will_continue_gets_the_secondary_check(inspect, monkeypatch, tmp_path, flags, state):
    (tmp_path / "5").mkdir()
    (tmp_path / "5/usage").touch()
    (tmp_path / "5/status").write_bytes(struct.pack("@2i", flags, 1))
    listed = CommandResult((), 0, "    5     4 T ?\n    6     4 T ?\n", "", False, 0.0)
    is_examined = process_activity.is_any_process_examined(lambda argv, timeout_s: listed, str(tmp_path))
    monkeypatch.setattr(
        process_activity, "_list_examined", lambda run: process_activity.list_pids() if is_examined else []
    )
    assert inspect("accepting", is_stopped=True).state == state


@pytest.mark.full
def test_a_tool_that_holds_another_process_excuses_only_a_server_that_sleeps(inspect, monkeypatch):
    monkeypatch.setattr(process_activity, "_list_examined", lambda run, proc="": [1])
    assert inspect("accepting", is_stopped=True).state == BAD
    assert inspect("blocked").state == UNKNOWN


def test_a_server_that_a_tool_continues_at_the_last_moment_is_not_hung(inspect, monkeypatch):
    def finish_core_dump(run):
        (pid,) = process_activity.list_pids()
        os.kill(pid, signal.SIGCONT)
        return []

    monkeypatch.setattr(process_activity, "_list_examined", finish_core_dump)
    assert inspect("accepting", is_stopped=True, is_host_idle=False).state == UNKNOWN


@pytest.mark.full
def test_a_server_that_never_runs_is_hung_only_on_an_idle_host(inspect):
    result = inspect("blocked")
    assert result.state == BAD and "none of its processes has run" in result.text
    assert inspect("blocked", is_host_idle=False).state == UNKNOWN


@pytest.mark.parametrize("behaviour", ["computing", "accepting"])
@pytest.mark.full
def test_a_silent_server_that_runs_is_only_slow(inspect, behaviour):
    assert inspect(behaviour).state == UNKNOWN


def process(parent=1, state="S", cpu_s=1.0, runs=10, has_terminal=False):
    return ProcessActivity(parent, state, has_terminal, Usage(cpu_s, runs))


@pytest.mark.parametrize(
    ("before", "after", "found"),
    [
        pytest.param({5: process(state="T"), 6: process(5)}, {6: process(5, runs=12)}, 5, id="listener stopped"),
        pytest.param({5: process(), 6: process(5, "T")}, {5: process(runs=12)}, 0, id="debugger on one worker"),
        pytest.param({5: process(state="T"), 6: process(5)}, {6: process(5, cpu_s=3.0)}, 0, id="others are busy"),
        pytest.param({5: process(state="T")}, {5: process(state="T", runs=900)}, 0, id="traced, but running"),
        pytest.param({5: process(state="T", has_terminal=True), 6: process(5)}, {}, 0, id="job of a shell"),
        pytest.param({5: process(), 6: process(5, "T")}, {}, 6, id="server below a waiting shell"),
    ],
)
def test_which_stopped_process_keeps_a_server_from_answering(before, after, found):
    assert hang_inspection.find_stopped_server(before, {**before, **after}, 4.0) == found


@pytest.mark.parametrize("state", ["R", "O", "W", "D"])
def test_a_process_that_waits_for_a_processor_or_a_disk_counts_as_running(state):
    assert hang_inspection.has_any_run({5: process()}, {5: process(state=state)})


def test_usage_is_read_in_the_layout_of_illumos(tmp_path):
    times = [0] * 40
    times[8:12] = [2, 500_000_000, 1, 250_000_000]  # pr_utime and pr_stime follow four other times
    counters = [7] * 8 + [100, 20, 3] + [7] * 11  # pr_vctx, pr_ictx and pr_sysc follow eight other counters
    (tmp_path / "5").mkdir()
    (tmp_path / "5/usage").write_bytes(struct.pack("@2i40l22L", 0, 1, *times, *counters))
    assert process_activity.read_usage(5, str(tmp_path)) == Usage(3.75, 123)
    assert process_activity.read_usage(6, str(tmp_path)) is None
    (tmp_path / "5/usage").unlink()
    with pytest.raises(OSError):
        process_activity.read_usage(5, str(tmp_path))


@pytest.mark.parametrize(("device", "found"), [(-1, 5), (24 << 32 | 3, 0)])
def test_a_suspended_job_in_a_zone_is_no_server_although_ps_hides_its_terminal(tmp_path, device, found):
    (tmp_path / "5").mkdir()
    (tmp_path / "5/usage").write_bytes(bytes(struct.calcsize("@2i40l22L")))
    (tmp_path / "5/psinfo").write_bytes(struct.pack("@10i4Ll2H", *[7] * 14, device, 7, 7))
    listed = CommandResult((), 0, "    5     4 T ?\n", "", False, 0.0)
    processes = process_activity.read_activity(lambda argv, timeout_s: listed, [5], str(tmp_path))
    assert hang_inspection.find_stopped_server(processes, processes, 4.0) == found


@pytest.mark.parametrize(
    ("load", "queues", "is_idle"),
    [
        (0.1, "sd:0:sd0:rcnt\t0\n", True),
        (999.0, "sd:0:sd0:rcnt\t0\n", False),
        (0.1, "nfs:1:nfs1:rcnt\t1\n", False),
        (0.1, "sd:0:sd0:wcnt\t3\nsd:0:sd0:rcnt\t0\n", False),  # requests wait for another path to the disk
        (0.1, "", False),
    ],
)
def test_a_host_is_idle_without_load_and_outstanding_requests(monkeypatch, load, queues, is_idle):
    monkeypatch.setattr(os, "getloadavg", lambda: (load, load, load))
    result = CommandResult((), 0 if queues else 1, queues, "", False, 0.0)
    assert process_activity.is_host_idle(lambda argv, timeout_s: result) is is_idle


def silent_world(has_been_good=True):
    """Return a world whose monitor has just timed out, and the inspections that this has begun."""
    world = World(sql=resource("postgresql", within_s=5.0, start_wait_s=30.0, resource_instance="svc:/db:default"))
    if has_been_good:
        world.pass_s(10)
    world.answers["sql"] = SILENT
    inspections = []
    record = world.watch.record_result
    world.watch.record_result = lambda now, order, *rest: (
        inspections.append(order) if order.kind == INSPECT else record(now, order, *rest)
    )
    world.pass_s(10)
    world.watch.record_result = record
    return world, inspections


@pytest.mark.parametrize(
    ("result", "state"),
    [(ProbeResult(BAD, "stopped"), BAD), (ProbeResult(BAD, "stopped", starved=True), UNKNOWN), (WELL, UNKNOWN)],
)
def test_only_clear_evidence_makes_the_first_timeout_a_failure(result, state):
    world, (order,) = silent_world()
    world.watch.record_result(world.now, order, result, world.now, None)
    world.settle()
    assert world.last("sql")[0] == state


def test_an_inspection_is_ignored_if_the_server_has_answered_meanwhile():
    world, (order,) = silent_world()
    world.answers["sql"] = WELL
    world.pass_s(10)
    world.watch.record_result(world.now, order, ProbeResult(BAD, "stopped"), world.now, None)
    world.settle()
    assert world.last("sql")[0] == GOOD


def test_a_server_that_is_still_starting_is_not_inspected():
    assert silent_world(has_been_good=False)[1] == []
