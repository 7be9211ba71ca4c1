"""The order in which a change of milestone disables the instances outside it."""

from sunlab.smf.milestone import find_leaves
from sunlab.smf.restarter.spec import InstanceSpec
from unit.sunlab.smf.smf_world import World, fmri, needs


def order_of(world: World) -> list[str]:
    """Disable the leaves step by step, and return the instances of each step."""
    steps = []
    outside = set(world.machine.units)
    while outside:
        exposed = find_leaves(world.machine.graph, outside)
        assert exposed, outside
        outside.difference_update(exposed)
        steps.append(" ".join(name[10:-8] for name in exposed))
        for name in exposed:
            world.disable(name[10:-8])
    return steps


def test_who_is_depended_on_is_disabled_last_whatever_its_dependents_do_when_it_restarts() -> None:
    world = World().load(
        coordinator=InstanceSpec(),
        data=InstanceSpec(dependencies=(needs("coordinator"),)),
        group=InstanceSpec(dependencies=(needs("data", restart_on="restart"),)),
        alone=InstanceSpec(),
    )
    assert order_of(world) == ["alone group", "data", "coordinator"]


def test_one_that_waits_is_disabled_before_what_it_waits_for_and_one_that_is_excluded_waits_for_nobody() -> None:
    world = World().load(
        first=InstanceSpec(),
        waits=InstanceSpec(dependencies=(needs("first", "absent"),)),
        other=InstanceSpec(dependencies=(needs("never", grouping="exclude_all"),)),
        never=InstanceSpec(),
    )
    assert world.state("waits") == "offline"
    assert order_of(world) == ["never other waits", "first"]


def test_a_stop_that_takes_its_time_is_waited_for() -> None:
    world = World().load(first=InstanceSpec(), second=InstanceSpec(dependencies=(needs("first"),)))
    world.auto = False
    world.disable("second")
    assert find_leaves(world.machine.graph, {fmri("first")}) == []
    world.done()
    assert find_leaves(world.machine.graph, {fmri("first")}) == [fmri("first")]
