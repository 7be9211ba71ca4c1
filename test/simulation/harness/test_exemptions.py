"""The liveness checks excuse a wait only for an injected cause, and only for a limited time."""

import pytest

from simulation.checks.invariants import InvariantViolation
from simulation.checks.liveness import LivenessChecker
from simulation.checks.unaided_recovery import await_recovery
from simulation.hardware.health_checks import ResourceFault
from simulation.seed_run import run_seed, use_default_windows
from simulation.world import World
from sundog.core.lead import start_and_retry_groups
from sundog.core.recovery import retries
from sundog.core.recovery._resource_history import ResourceHistory
from sundog.core.recovery._rounds import Rounds


@pytest.fixture
def world() -> World:
    return World(1).nodes("n1", "n2", "n3").group("web").fence().settle()


def check_liveness(world: World) -> None:
    LivenessChecker(world)
    world.run(25)


def fail_every_start(world: World) -> None:
    world.failing |= {(node, "web", "start") for node in world.machines}
    world.ask("move", "web")
    world.run(10).heal()


def test_wait_for_a_faulty_fence_device_is_excused_and_counted(world: World) -> None:
    check_liveness(world)
    world.devices["n1"].failing = True
    world.power_off("n1").run(40)
    assert world.exemptions == {"faulty fence device": 1}


def test_wait_for_a_working_fence_device_is_a_violation(world: World, monkeypatch: pytest.MonkeyPatch) -> None:
    check_liveness(world)
    monkeypatch.setattr(world.devices["n1"], "order", lambda *_: None)
    with pytest.raises(InvariantViolation, match="^L1: web"):
        world.power_off("n1").run(40)


@pytest.mark.parametrize("fault", [("n2", "web", "start"), ("n2", "web", "stop"), ("n1", "web", "stop"), "slow"])
def test_faulty_methods_excuse_no_group_that_another_host_could_start(world: World, monkeypatch, fault) -> None:
    check_liveness(world)
    monkeypatch.setattr(start_and_retry_groups, "start_due_groups", lambda *_: None)
    if fault == "slow":
        world.slowness = 20.0
    else:
        world.failing.add(fault)
    with pytest.raises(InvariantViolation, match="^L1: web"):
        world.power_off("n1").run(40)


def test_start_that_fails_on_every_stable_host_is_excused_and_counted() -> None:
    world = World(1).nodes("n1", "n2", "n3").group("web").settle()
    check_liveness(world)
    world.failing |= {("n2", "web", "start"), ("n3", "web", "start")}
    world.power_off("n1").run(80)
    assert world.exemptions == {"failing method": 1}


def test_time_in_slow_methods_is_excused_and_counted(world: World) -> None:
    check_liveness(world)
    world.slowness = 200.0
    world.power_off("n1").run(until=lambda: world.online("web") == "n2", within_s=200)
    assert world.exemptions == {"slow methods": 1}


def test_retry_pause_has_a_limit(world: World, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(retries, "FIRST_PAUSE_S", 100.0)
    check_liveness(world)
    fail_every_start(world)
    world.run(60)
    with pytest.raises(InvariantViolation, match="^R1: web"):
        world.run(10)


def test_nobody_clears_failures_after_the_storm(world: World, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(retries, "FIRST_PAUSE_S", 100.0)
    fail_every_start(world)
    with pytest.raises(InvariantViolation, match="^liveness: 60 s after the last fault, web is offline"):
        await_recovery(world)


def leave_lingering_illness(ill_s: float) -> World:
    world = World(1).nodes("n1", "n2", "n3").group("web")
    use_default_windows(world)
    world.settle().resource_faults.begin(ResourceFault(group="web", resource="ip"))
    world.run(ill_s).heal()
    world.resource_faults.begin(ResourceFault(group="web", resource="ip", until_restart=True))
    return world


def test_wait_after_a_long_illness_is_excused_and_counted() -> None:
    world = leave_lingering_illness(400)
    await_recovery(world)
    assert world.exemptions == {"lingering illness": 1}


def test_lingering_illness_is_excused_only_for_as_long_as_it_had_lasted(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(ResourceHistory, "is_due", lambda *_: False)
    monkeypatch.setattr(Rounds, "choose_target", lambda *_: None)
    world = leave_lingering_illness(40)
    healed_at = world.now
    with pytest.raises(InvariantViolation, match="^liveness: .* it is unhealthy"):
        await_recovery(world)
    assert world.now - healed_at == pytest.approx(40 + 60, abs=1)


def test_operators_undo_only_their_own_stops(world: World, monkeypatch: pytest.MonkeyPatch) -> None:
    world.await_reply(world.ask("offline", "web"))
    await_recovery(world)
    monkeypatch.setattr(world.orders, "record", lambda request: None)
    world.await_reply(world.ask("offline", "web"))
    with pytest.raises(InvariantViolation, match="^liveness: 60 s after the last fault, web is offline"):
        await_recovery(world)


def test_failover_figure_leaves_out_the_storm(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("simulation.seed_run.check_clean_failover", lambda world: None)
    result = run_seed(1, 60.0, profile="hosts")
    assert result.faults["power cut"] and not result.takeovers
