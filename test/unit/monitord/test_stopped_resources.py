"""Resources whose processes are stopped: the inspection of real processes, and when the scheduler begins one."""

import os
import signal
import subprocess
import time
from types import SimpleNamespace

import pytest

from sundog import fmris
from sundog.monitord import hang_inspection, probe
from sundog.monitord.check_order import CheckOrder, CheckSpec
from sundog.monitord.command_cache import CommandCache
from sundog.monitord.health_state import BAD, GOOD, INSPECT, PROBE, SECONDARY, UNKNOWN, ProbeResult
from sundog.monitord.loop import CheckLoop
from sundog.resource import exec as exec_
from sundog.resource.parts import unit_processes
from sundog.solaris import process_activity, process_contracts
from unit.monitord.test_scheduler import WELL, World, resource

STOPPED = hang_inspection.StoppedSample("stopped", {})


class EchoServer:
    def __init__(self):
        self.process = subprocess.Popen(["cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)

    def pause(self):
        self.process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, self.process.pid, os.WSTOPPED)

    def resume_and_ask(self):
        self.process.send_signal(signal.SIGCONT)
        self.process.stdin.write(b"?")
        assert self.process.stdout.read(1) == b"?"


@pytest.fixture
def server(monkeypatch):
    """A real process, which stands for all members of a resource's contract."""
    server = EchoServer()
    monkeypatch.setattr(hang_inspection, "MIN_STOPPED_S", 0.1)
    monkeypatch.setattr(process_activity, "_list_examined", lambda run: [])
    for module in (process_contracts, exec_):
        monkeypatch.setattr(module, "list_members", lambda run, fmri: [server.process.pid])
    monkeypatch.setattr(exec_, "stopped_pids", process_contracts.stopped_pids)
    yield server
    server.process.kill()
    server.process.communicate()


def check(kind, at=0.0, **params):
    unit = fmris.resource_fmri("exec", "web", "db", fmris.DOT)
    spec = CheckSpec("exec", {"start": "/opt/run &", **params}, 0.1, 30.0, (), unit=unit)
    return probe.run_check(CommandCache(), CheckOrder("web", "db", spec, kind, 0.0, at, False)).result


@pytest.mark.parametrize("kind", [INSPECT, SECONDARY])
@pytest.mark.full
def test_a_server_that_stays_stopped_is_hung_and_gets_no_startup_time(server, kind):
    server.pause()
    result = check(kind)
    assert (result.state, result.settles_s) == (BAD, 0.0)
    assert result.text.endswith(f"by a signal or a debugger: {server.process.pid}")


@pytest.mark.parametrize("kind", [INSPECT, SECONDARY])
@pytest.mark.full
def test_a_stopped_main_process_is_hung_although_another_process_runs(server, monkeypatch, tmp_path, kind):
    for module in (process_contracts, exec_, unit_processes):
        monkeypatch.setattr(module, "list_members", lambda run, fmri: [server.process.pid, os.getppid()])
    server.pause()
    pidfile = tmp_path / "pid"
    pidfile.write_text(f"{os.getppid()}\n")
    assert check(kind, pidfile=str(pidfile)).state != BAD
    pidfile.write_text(f"{server.process.pid}\n")
    result = check(kind, pidfile=str(pidfile))
    assert result.state == BAD and f"its main process {server.process.pid} is stopped" in result.text


def test_an_inspection_does_not_run_the_probe_again(server, tmp_path):
    assert check(INSPECT, probe=f"touch {tmp_path}/probed").state == UNKNOWN
    assert not (tmp_path / "probed").exists()


@pytest.mark.parametrize("kind", [INSPECT, SECONDARY])
def test_a_throttled_server_that_is_stopped_in_every_sample_is_not_hung(server, monkeypatch, kind):
    def throttle_and_list(run, fmri):
        server.resume_and_ask()
        server.pause()
        return process_contracts.stopped_pids(run, fmri)

    monkeypatch.setattr(exec_, "stopped_pids", throttle_and_list)
    assert check(kind).state == UNKNOWN


def test_a_server_that_a_tool_continues_at_the_last_moment_is_not_hung(server, monkeypatch):
    server.pause()
    monkeypatch.setattr(process_activity, "_list_examined", lambda run: server.resume_and_ask() or [])
    assert check(INSPECT).state == UNKNOWN


@pytest.mark.full
def test_a_tool_that_holds_a_server_defers_its_recovery_for_a_limited_time(server, monkeypatch):
    monkeypatch.setattr(probe, "_examined_since", {})
    monkeypatch.setattr(process_activity, "_list_examined", lambda run: [server.process.pid])
    limit_s = probe.LONGEST_EXAMINATION_S
    server.pause()
    assert [check(SECONDARY, at).state for at in (0, limit_s - 1, limit_s)] == [UNKNOWN, UNKNOWN, BAD]
    server.resume_and_ask()
    assert check(PROBE).state == GOOD
    server.pause()
    assert check(SECONDARY, 2 * limit_s).state == UNKNOWN


@pytest.mark.full
def test_a_tool_that_holds_another_process_does_not_delay_the_recovery(server, monkeypatch):
    server.pause()
    monkeypatch.setattr(process_activity, "_list_examined", lambda run: [1])
    assert (check(INSPECT).state, check(SECONDARY).state) == (BAD, BAD)


@pytest.mark.parametrize("resumes_at", [0, hang_inspection.STOPPED_SAMPLES - 1, None])
def test_a_resource_must_be_stopped_in_every_sample(resumes_at):
    samples = iter(None if number == resumes_at else STOPPED for number in range(hang_inspection.STOPPED_SAMPLES))
    result = hang_inspection.inspect_resource(lambda after: next(samples), 8.0, sleep=lambda seconds: None)
    assert result.state == (BAD if resumes_at is None else UNKNOWN)


def test_samples_after_a_slow_one_are_spread_out_and_use_no_earlier_output(monkeypatch):
    clock = SimpleNamespace(now=0.0, monotonic=lambda: clock.now)
    monkeypatch.setattr(hang_inspection, "time", clock)
    taken = []

    def sleep(seconds):
        clock.now += seconds

    def take_sample(after):
        sleep(0.0 if taken else 20.0)
        taken.append((after, clock.now))
        return STOPPED

    assert hang_inspection.inspect_resource(take_sample, 8.0, sleep=sleep).state == BAD
    for (_, previous_end), (after, end) in zip(taken, taken[1:]):
        assert after >= previous_end and end >= previous_end + 0.5


def handle_on_starved_host(kind, result):
    """Return the result that the scheduler gets from the main loop, and the checks that count as completed."""
    recorded = []
    loop = SimpleNamespace(
        _checked=set(),
        _scheduler=SimpleNamespace(record_result=lambda now, order, result, *_: recorded.append(result)),
        _starvation=SimpleNamespace(was_starved=lambda *_: True),
    )
    order = CheckOrder("web", "db", None, kind, 0.0, 0.0, False)
    CheckLoop._handle_outcome(loop, order, probe.ProbeOutcome(result, 0.0, None), time.monotonic())
    return recorded[0], loop._checked


def test_an_inspection_does_not_renew_the_age_of_a_result():
    assert handle_on_starved_host(INSPECT, hang_inspection.INCONCLUSIVE)[1] == set()
    assert handle_on_starved_host(PROBE, WELL)[1] == {"web.db"}


@pytest.mark.parametrize("kind", [INSPECT, SECONDARY])
@pytest.mark.full
def test_processes_that_stay_stopped_count_on_a_starved_host_but_a_timeout_does_not(server, kind):
    server.pause()
    assert not handle_on_starved_host(kind, check(kind))[0].starved
    assert handle_on_starved_host(kind, ProbeResult(BAD, "no response"))[0].starved


# ---- the schedule


def take_next_order(world):
    while not world.watch.orders:
        world.now = world.watch.next_at()
        world.watch.run_due(world.now)
    return world.watch.orders.pop()


def finish(world, order, result):
    world.watch.record_result(world.now, order, result, world.now, None)
    world.settle()


def restart(world):
    world.run += 1
    world.line()


@pytest.mark.parametrize("type_name", ["exec", "service", "postgresql", "mysql", "oracle", "apache", "nginx"])
def test_a_server_that_stops_during_a_check_is_unhealthy_before_that_check_times_out(type_name):
    world = World(db=resource(type_name))
    world.pass_s(10)
    waiting, inspection = take_next_order(world), take_next_order(world)
    assert (waiting.kind, inspection.kind) == (PROBE, INSPECT)
    finish(world, inspection, ProbeResult(BAD, "stopped"))
    assert world.last("db") == (BAD, "stopped")


@pytest.mark.parametrize("type_name", ["zpool", "ocf", "not-installed"])
def test_a_slow_check_of_a_type_that_cannot_find_stopped_processes_is_left_alone(type_name):
    world = World(db=resource(type_name))
    world.answers["db"] = None
    world.pass_s(30)
    assert [kind for _, _, kind in world.looks] == [PROBE]


def test_a_check_does_not_reuse_the_process_list_of_its_previous_round():
    world = World(db=resource("exec"))
    world.pass_s(10)
    order = take_next_order(world)
    assert order.at - order.after == pytest.approx(2.0)


def test_a_restarted_server_is_checked_while_the_check_of_the_old_one_still_waits():
    world = World(db=resource("exec"))
    old = take_next_order(world)
    restart(world)
    world.pass_s(100)
    finish(world, old, ProbeResult(BAD, "connection reset"))
    world.pass_s(10)
    assert world.told == [("db", GOOD, WELL.text)]
    assert [kind for _, _, kind in world.looks] == [PROBE] * 11


def test_checks_that_never_return_do_not_pile_up_with_restarts():
    world = World(db=resource("exec"))
    world.answers["db"] = None
    for _ in range(5):
        world.pass_s(10)
        restart(world)
    assert [kind for _, _, kind in world.looks].count(PROBE) == 2
