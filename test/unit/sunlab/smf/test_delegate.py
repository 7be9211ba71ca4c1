"""Delegated restarters: the events that svc.startd sends, and how it applies their reports (smf_restarter(7))."""

from sunlab.smf.restarter.instance_spec import InstanceSpec
from sunlab.smf.restarter.messages import (
    ActionRequested,
    Enabled,
    NotifyRestarter,
    Removed,
    RestarterBound,
    RestarterUnbound,
    StateReported,
)
from unit.sunlab.smf.startd_harness import StartdHarness, fmri, needs

OURS = fmri("inetd")


def take_sent_events(world: StartdHarness) -> list[str]:
    found = [f"{order.event} {order.fmri[10:-8]}" for order in world.orders if isinstance(order, NotifyRestarter)]
    world.orders.clear()
    return found


def load_with_restarter(**specs: InstanceSpec) -> StartdHarness:
    """Load instances and connect the restarter `inetd`.

    It manages all of them except itself and those named `plain…`.
    """
    world = StartdHarness().load(
        inetd=InstanceSpec(),
        **{name: spec if name.startswith("plain") else spec._replace(restarter=OURS) for name, spec in specs.items()},
    )
    world.feed(RestarterBound(OURS))
    return world


def test_instances_stay_uninitialized_until_their_restarter_reports() -> None:
    world = StartdHarness().load(inetd=InstanceSpec(), a=InstanceSpec(restarter=OURS))
    assert world.state("a") == "uninitialized" and take_sent_events(world) == []
    world.feed(RestarterBound(OURS))
    assert take_sent_events(world) == ["add a"] and world.state("a") == "uninitialized"
    world.feed(StateReported(fmri("a"), "offline", "none", "none"))
    assert take_sent_events(world) == ["start a"] and world.ran == ["start inetd"]


def test_an_instance_is_started_when_its_dependencies_are_satisfied_and_not_before() -> None:
    world = load_with_restarter(
        a=InstanceSpec(dependencies=(needs("plain"),)), plain=InstanceSpec(dependencies=(needs("ghost"),))
    )
    world.feed(StateReported(fmri("a"), "offline", "none", "none"))
    assert take_sent_events(world) == ["add a"]
    world.load(ghost=InstanceSpec())
    assert take_sent_events(world) == ["start a"]


def test_instance_starts_when_its_unsatisfied_dependency_is_removed() -> None:
    world = load_with_restarter(a=InstanceSpec(dependencies=(needs("ghost"),)))
    world.feed(StateReported(fmri("a"), "offline", "none", "none"))
    take_sent_events(world)
    world.load(a=InstanceSpec(restarter=OURS))
    assert take_sent_events(world)[-1] == "start a"


def test_reported_state_satisfies_dependents() -> None:
    world = load_with_restarter(a=InstanceSpec(), plain=InstanceSpec(dependencies=(needs("a"),)))
    world.feed(StateReported(fmri("a"), "offline", "online", "none"))
    assert world.state("plain") == "offline"
    world.feed(StateReported(fmri("a"), "online", "none", "none"))
    assert world.state("plain") == "online"


def test_disabling_takes_dependents_down_first() -> None:
    world = load_with_restarter(a=InstanceSpec(), plain=InstanceSpec(dependencies=(needs("a", restart_on="restart"),)))
    world.feed(StateReported(fmri("a"), "online", "none", "none"))
    world.auto = False
    take_sent_events(world)
    world.feed(Enabled(fmri("a"), False))
    assert take_sent_events(world) == [] and world.ran[-1] == "stop plain"
    world.finish_method()
    assert take_sent_events(world) == ["disable a"]


def test_repeated_event_is_sent_once() -> None:
    world = load_with_restarter(a=InstanceSpec())
    world.feed(StateReported(fmri("a"), "disabled", "none", "none"))
    take_sent_events(world)
    world.feed(Enabled(fmri("a"), True))
    world.feed(Enabled(fmri("a"), True))
    assert take_sent_events(world) == ["enable a"]


def test_administrative_requests_are_forwarded() -> None:
    world = load_with_restarter(a=InstanceSpec())
    world.feed(StateReported(fmri("a"), "online", "none", "none"))
    take_sent_events(world)
    for what in ("restart", "refresh", "maintenance", "clear"):
        world.feed(ActionRequested(fmri("a"), what))
    assert take_sent_events(world) == ["restart a", "refresh a", "maintenance a", "clear a"]


def test_states_survive_a_crash_of_the_restarter_but_not_its_disable() -> None:
    world = load_with_restarter(a=InstanceSpec())
    world.feed(StateReported(fmri("a"), "online", "none", "none"))
    world.feed(RestarterUnbound(OURS))
    assert world.state("a") == "online"
    world.feed(RestarterBound(OURS))
    world.feed(Enabled(OURS, False))
    world.feed(RestarterUnbound(OURS))
    assert world.state("a") == "uninitialized"


def test_a_failure_is_an_error_to_dependents() -> None:
    world = load_with_restarter(a=InstanceSpec(), plain=InstanceSpec(dependencies=(needs("a", restart_on="error"),)))
    world.feed(StateReported(fmri("a"), "online", "none", "none"))
    world.feed(StateReported(fmri("a"), "maintenance", "none", "method_failed"))
    assert world.ran[-1] == "stop plain"


def test_deleted_instance_is_removed_from_its_restarter() -> None:
    world = load_with_restarter(a=InstanceSpec())
    take_sent_events(world)
    world.feed(Removed(fmri("a")))
    assert take_sent_events(world) == ["remove a"]


def test_report_about_an_unknown_instance_is_ignored() -> None:
    world = load_with_restarter()
    world.feed(StateReported(fmri("ghost"), "online", "none", "none"))
    assert "ghost" not in str(world.machine.units)
