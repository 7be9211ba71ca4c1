"""The simulated SMF carries out restarts and graceful stops as the daemon and the real SMF do."""

import pytest

from simulation.hardware import smf
from simulation.hardware.machine import Machine
from simulation.world import World
from sundog.core.messages.effects import Activate, Deactivate, Permit, Restart
from sundog.core.messages.events import Activated, Deactivated, Event, GroupFailed, Restarted

UP = {"data": "on", "ip": "on"}


@pytest.fixture
def world() -> World:
    return World(seed=1).nodes("n1", "n2", "n3").group("web", on="n1").settle().run(5)


@pytest.fixture
def results(monkeypatch: pytest.MonkeyPatch) -> list[Event]:
    """Collect the results of orders, and keep them from the core."""
    events: list[Event] = []
    handle_event = Machine.handle_event

    def intercept(machine: Machine, event: Event) -> None:
        if isinstance(event, (Activated, Restarted, Deactivated, GroupFailed)):
            events.append(event)
        else:
            handle_event(machine, event)

    monkeypatch.setattr(Machine, "handle_event", intercept)
    return events


def restart(world: World, resource: str) -> World:
    world.smf("n1").restart(Restart("web", 1, resource, "it does not answer"))
    return world


def stop(world: World, gentle: bool = True) -> World:
    world.smf("n1").deactivate(Deactivate("web", 1, "an operator moves it", gentle))
    return world


def states(world: World) -> dict[str, str]:
    return dict(world.smf("n1").groups["web"].states)


def record_states(world: World, results: list[Event]) -> list[dict[str, str]]:
    """Return the successive states of the group's resources until a result arrives. The group must stay active."""
    seen = [states(world)]

    def step() -> bool:
        assert world.online("web") == "n1"
        if states(world) != seen[-1]:
            seen.append(states(world))
        return bool(results)

    world.run(until=step)
    return seen


def test_restart_includes_dependents_and_the_group_stays_active(world: World, results: list[Event]) -> None:
    assert record_states(restart(world, "data"), results) == [
        {"data": "on", "ip": "stopping"},
        {"data": "stopping", "ip": "off"},
        {"data": "starting", "ip": "off"},
        {"data": "on", "ip": "starting"},
        UP,
    ]
    assert results == [Restarted("web", 1, "data", True)]


def test_restart_leaves_the_dependencies_of_the_resource_running(world: World, results: list[Event]) -> None:
    assert {one["data"] for one in record_states(restart(world, "ip"), results)} == {"on"}


def test_failed_restart_is_reported_and_the_next_one_succeeds(world: World, results: list[Event]) -> None:
    world.failing.add(("n1", "web", "start"))
    restart(world, "ip").run(until=lambda: bool(results))
    world.failing.clear()
    restart(world, "ip").run(until=lambda: len(results) == 2)
    assert [one.ok for one in results if isinstance(one, Restarted)] == [False, True] and states(world) == UP


def test_blocked_restart_leaves_the_whole_group_running(world: World, results: list[Event]) -> None:
    world.blocked_stops.add(("n1", "web"))
    restart(world, "data").run(until=lambda: bool(results))
    assert [one.ok for one in results if isinstance(one, Restarted)] == [False] and states(world) == UP


def test_restart_halts_when_the_coordinator_dies_until_the_next_order(world: World, results: list[Event]) -> None:
    restart(world, "data").kill_daemon("n1", back_in_s=None)
    world.run(1)
    assert states(world) == {"data": "on", "ip": "off"}
    assert world.smf("n1").adopted() == {"web": "partial"} and world.active_on("web")
    world.machines["n1"].start_daemon()
    world.smf("n1").activate(Activate("web", Permit("web", "n1", 1, False, "it was found so")))
    world.run(until=lambda: states(world) == UP)


@pytest.mark.parametrize("seen", [0.0, 1.0], ids=["found when it stops", "found before"])
def test_blocked_graceful_stop_leaves_the_whole_group_running(
    seen: float, world: World, results: list[Event], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(smf, "_SEEN", seen)
    world.blocked_stops.add(("n1", "web"))
    passed = record_states(stop(world), results)
    assert results == [Deactivated("web", 1, False, "process 312 (sh) of ann sits in it", aborted=True)]
    assert states(world) == UP and (len(passed) == 1) == bool(seen)


def test_blocked_forced_stop_fails(world: World, results: list[Event]) -> None:
    world.blocked_stops.add(("n1", "web"))
    stop(world, gentle=False).run(until=lambda: bool(results))
    assert results == [Deactivated("web", 1, False, "a resource does not stop")]


def test_graceful_stop_leaves_the_lower_layers_running_if_the_coordinator_dies(
    world: World, results: list[Event], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(smf, "_SEEN", 0.0)
    world.blocked_stops.add(("n1", "web"))
    stop(world).kill_daemon("n1", back_in_s=None).run(1)
    assert states(world) == {"data": "on", "ip": "off"}
    assert world.smf("n1").adopted() == {"web": "partial"} and world.active_on("web")
