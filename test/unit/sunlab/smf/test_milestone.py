"""The order in which a change of milestone disables the instances outside it."""

from types import SimpleNamespace

from sunlab.smf.configd.repository import Repository
from sunlab.smf.milestone import apply_boot_milestone, find_leaves
from sunlab.smf.restarter.instance_spec import InstanceSpec
from unit.sunlab.smf.startd_harness import StartdHarness, fmri, needs


def disable_in_order(world: StartdHarness) -> list[str]:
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


def test_dependency_is_disabled_after_its_dependents_regardless_of_restart_on() -> None:
    world = StartdHarness().load(
        coordinator=InstanceSpec(),
        data=InstanceSpec(dependencies=(needs("coordinator"),)),
        group=InstanceSpec(dependencies=(needs("data", restart_on="restart"),)),
        alone=InstanceSpec(),
    )
    assert disable_in_order(world) == ["alone group", "data", "coordinator"]


def test_offline_dependent_delays_the_disable_but_exclude_all_does_not() -> None:
    world = StartdHarness().load(
        first=InstanceSpec(),
        waits=InstanceSpec(dependencies=(needs("first", "absent"),)),
        other=InstanceSpec(dependencies=(needs("never", grouping="exclude_all"),)),
        never=InstanceSpec(),
    )
    assert world.state("waits") == "offline"
    assert disable_in_order(world) == ["never other waits", "first"]


def test_slow_stop_of_a_dependent_is_waited_for() -> None:
    world = StartdHarness().load(first=InstanceSpec(), second=InstanceSpec(dependencies=(needs("first"),)))
    world.auto = False
    world.disable("second")
    assert find_leaves(world.machine.graph, {fmri("first")}) == []
    world.finish_method()
    assert find_leaves(world.machine.graph, {fmri("first")}) == [fmri("first")]


def test_boot_argument_is_recorded_as_the_temporary_milestone() -> None:
    repository = Repository()
    restarter = repository.add_instance("system/svc/restarter", "default")
    apply_boot_milestone(SimpleNamespace(repository=repository, milestone="single-user"))
    assert restarter.groups["options_ovr"].props["milestone"].values == ("milestone/single-user:default",)
