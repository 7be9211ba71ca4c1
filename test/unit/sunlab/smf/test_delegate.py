"""Delegated restarters: the events that svc.startd sends, and how it applies their reports (smf_restarter(7))."""

from sunlab.smf.restarter.orders import (
    ActionRequested,
    Enabled,
    NotifyRestarter,
    Removed,
    RestarterBound,
    RestarterUnbound,
    StateReported,
)
from sunlab.smf.restarter.spec import InstanceSpec
from unit.sunlab.smf.smf_world import World, fmri, needs

OURS = fmri("inetd")


def told(world: World) -> list[str]:
    found = [f"{order.event} {order.fmri[10:-8]}" for order in world.orders if isinstance(order, NotifyRestarter)]
    world.orders.clear()
    return found


def bound(**specs: InstanceSpec) -> World:
    """Load instances and connect the restarter `inetd`.

    It manages all of them except itself and those named `plain…`.
    """
    world = World().load(
        inetd=InstanceSpec(),
        **{name: spec if name.startswith("plain") else spec._replace(restarter=OURS) for name, spec in specs.items()},
    )
    world.feed(RestarterBound(OURS))
    return world


def test_instances_are_uninitialized_until_their_restarter_listens_and_says_otherwise() -> None:
    world = World().load(inetd=InstanceSpec(), a=InstanceSpec(restarter=OURS))
    assert world.state("a") == "uninitialized" and told(world) == []
    world.feed(RestarterBound(OURS))
    assert told(world) == ["add a"] and world.state("a") == "uninitialized"
    world.feed(StateReported(fmri("a"), "offline", "none", "none"))
    assert told(world) == ["start a"] and world.ran == ["start inetd"]


def test_an_instance_is_started_when_its_dependencies_are_satisfied_and_not_before() -> None:
    world = bound(a=InstanceSpec(dependencies=(needs("plain"),)), plain=InstanceSpec(dependencies=(needs("ghost"),)))
    world.feed(StateReported(fmri("a"), "offline", "none", "none"))
    assert told(world) == ["add a"]
    world.load(ghost=InstanceSpec())
    assert told(world) == ["start a"]


def test_an_instance_whose_dependency_is_taken_away_is_started() -> None:
    world = bound(a=InstanceSpec(dependencies=(needs("ghost"),)))
    world.feed(StateReported(fmri("a"), "offline", "none", "none"))
    told(world)
    world.load(a=InstanceSpec(restarter=OURS))
    assert told(world)[-1] == "start a"


def test_its_states_are_those_of_the_graph() -> None:
    world = bound(a=InstanceSpec(), plain=InstanceSpec(dependencies=(needs("a"),)))
    world.feed(StateReported(fmri("a"), "offline", "online", "none"))
    assert world.state("plain") == "offline"
    world.feed(StateReported(fmri("a"), "online", "none", "none"))
    assert world.state("plain") == "online"


def test_disabling_takes_dependents_down_first() -> None:
    world = bound(a=InstanceSpec(), plain=InstanceSpec(dependencies=(needs("a", restart_on="restart"),)))
    world.feed(StateReported(fmri("a"), "online", "none", "none"))
    world.auto = False
    told(world)
    world.feed(Enabled(fmri("a"), False))
    assert told(world) == [] and world.ran[-1] == "stop plain"
    world.done()
    assert told(world) == ["disable a"]


def test_the_same_thing_is_told_once() -> None:
    world = bound(a=InstanceSpec())
    world.feed(StateReported(fmri("a"), "disabled", "none", "none"))
    told(world)
    world.feed(Enabled(fmri("a"), True))
    world.feed(Enabled(fmri("a"), True))
    assert told(world) == ["enable a"]


def test_what_an_administrator_asks_for_is_passed_on() -> None:
    world = bound(a=InstanceSpec())
    world.feed(StateReported(fmri("a"), "online", "none", "none"))
    told(world)
    for what in ("restart", "refresh", "maintenance", "clear"):
        world.feed(ActionRequested(fmri("a"), what))
    assert told(world) == ["restart a", "refresh a", "maintenance a", "clear a"]


def test_a_restarter_that_dies_leaves_states_as_they_are_and_one_that_was_disabled_does_not() -> None:
    world = bound(a=InstanceSpec())
    world.feed(StateReported(fmri("a"), "online", "none", "none"))
    world.feed(RestarterUnbound(OURS))
    assert world.state("a") == "online"
    world.feed(RestarterBound(OURS))
    world.feed(Enabled(OURS, False))
    world.feed(RestarterUnbound(OURS))
    assert world.state("a") == "uninitialized"


def test_a_failure_is_an_error_to_dependents() -> None:
    world = bound(a=InstanceSpec(), plain=InstanceSpec(dependencies=(needs("a", restart_on="error"),)))
    world.feed(StateReported(fmri("a"), "online", "none", "none"))
    world.feed(StateReported(fmri("a"), "maintenance", "none", "method_failed"))
    assert world.ran[-1] == "stop plain"


def test_an_instance_that_is_deleted_is_removed() -> None:
    world = bound(a=InstanceSpec())
    told(world)
    world.feed(Removed(fmri("a")))
    assert told(world) == ["remove a"]


def test_a_report_about_what_is_not_there_changes_nothing() -> None:
    world = bound()
    world.feed(StateReported(fmri("ghost"), "online", "none", "none"))
    assert "ghost" not in str(world.machine.units)
