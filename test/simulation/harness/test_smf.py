"""The simulated SMF carries out restarts and graceful stops as the daemon and the real SMF do."""

import pytest

from simulation.hardware import smf
from simulation.hardware.machine import Machine
from simulation.world import World
from sundog.core.ledger.effects import Activate, Deactivate, Permit, Restart
from sundog.core.ledger.events import Activated, Deactivated, Event, GroupFailed, Restarted

UP = {"data": "on", "ip": "on"}


@pytest.fixture
def world() -> World:
    return World(seed=1).nodes("n1", "n2", "n3").group("web", on="n1").settle().run(5)


@pytest.fixture
def told(monkeypatch: pytest.MonkeyPatch) -> list[Event]:
    """Collect the results of orders, and keep them from the core."""
    events: list[Event] = []
    happen = Machine.happen

    def heard(machine: Machine, event: Event) -> None:
        if isinstance(event, (Activated, Restarted, Deactivated, GroupFailed)):
            events.append(event)
        else:
            happen(machine, event)

    monkeypatch.setattr(Machine, "happen", heard)
    return events


def restart(world: World, resource: str) -> World:
    world.smf("n1").restart(Restart("web", 1, resource, "it does not answer"))
    return world


def stop(world: World, gentle: bool = True) -> World:
    world.smf("n1").deactivate(Deactivate("web", 1, "an operator moves it", gentle))
    return world


def states(world: World) -> dict[str, str]:
    return dict(world.smf("n1").groups["web"].states)


def course(world: World, told: list[Event]) -> list[dict[str, str]]:
    """Return the successive states of the group's resources until a result arrives. The group must stay active."""
    seen = [states(world)]

    def step() -> bool:
        assert world.online("web") == "n1"
        if states(world) != seen[-1]:
            seen.append(states(world))
        return bool(told)

    world.run(until=step)
    return seen


def test_a_restart_takes_down_what_needs_the_resource_and_the_group_is_active_all_the_time(
    world: World, told: list[Event]
) -> None:
    assert course(restart(world, "data"), told) == [
        {"data": "on", "ip": "stopping"},
        {"data": "stopping", "ip": "off"},
        {"data": "starting", "ip": "off"},
        {"data": "on", "ip": "starting"},
        UP,
    ]
    assert told == [Restarted("web", 1, "data", True)]


def test_what_the_restarted_resource_needs_is_left_alone(world: World, told: list[Event]) -> None:
    assert {one["data"] for one in course(restart(world, "ip"), told)} == {"on"}


def test_a_restart_whose_start_fails_says_so_and_the_next_one_helps(world: World, told: list[Event]) -> None:
    world.failing.add(("n1", "web", "start"))
    restart(world, "ip").run(until=lambda: bool(told))
    world.failing.clear()
    restart(world, "ip").run(until=lambda: len(told) == 2)
    assert [one.ok for one in told if isinstance(one, Restarted)] == [False, True] and states(world) == UP


def test_what_does_not_stop_for_a_restart_stays_and_the_rest_comes_up_beside_it(
    world: World, told: list[Event]
) -> None:
    world.held.add(("n1", "web"))
    restart(world, "data").run(until=lambda: bool(told))
    assert [one.ok for one in told if isinstance(one, Restarted)] == [False] and states(world) == UP


def test_a_restart_whose_daemon_dies_stops_no_further_until_another_says_more(world: World, told: list[Event]) -> None:
    restart(world, "data").kill_daemon("n1", back_in_s=None)
    world.run(1)
    assert states(world) == {"data": "on", "ip": "off"}
    assert world.smf("n1").adopted() == {"web": "partial"} and world.active_on("web")
    world.machines["n1"].start_daemon()
    world.smf("n1").activate(Activate("web", Permit("web", "n1", 1, False, "it was found so")))
    world.run(until=lambda: states(world) == UP)


@pytest.mark.parametrize("seen", [0.0, 1.0], ids=["found when it stops", "found before"])
def test_a_gentle_stop_that_is_held_up_leaves_all_of_it_running(
    seen: float, world: World, told: list[Event], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(smf, "_SEEN", seen)
    world.held.add(("n1", "web"))
    passed = course(stop(world), told)
    assert told == [Deactivated("web", 1, False, "process 312 (sh) of ann sits in it", aborted=True)]
    assert states(world) == UP and (len(passed) == 1) == bool(seen)


def test_any_other_stop_that_is_held_up_fails(world: World, told: list[Event]) -> None:
    world.held.add(("n1", "web"))
    stop(world, gentle=False).run(until=lambda: bool(told))
    assert told == [Deactivated("web", 1, False, "a resource does not stop")]


def test_a_gentle_stop_whose_daemon_dies_leaves_the_lower_layers(
    world: World, told: list[Event], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(smf, "_SEEN", 0.0)
    world.held.add(("n1", "web"))
    stop(world).kill_daemon("n1", back_in_s=None).run(1)
    assert states(world) == {"data": "on", "ip": "off"}
    assert world.smf("n1").adopted() == {"web": "partial"} and world.active_on("web")
