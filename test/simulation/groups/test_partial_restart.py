"""The address of a running group changes: its pool stays imported, and the old address never has two owners."""

from dataclasses import replace

import pytest

from simulation.groups.test_added_resources import site
from simulation.groups.test_configurations import take_offline
from simulation.world_builder import with_address
from sundog.config.fields import Cidr
from sundog.core.lead import config_change_probation
from sundog.core.messages.requests import BeginProbation, EndProbation

NEW = Cidr("fd00::9/64")


def address(world, group):
    return world.cluster.groups[group].resources[-1].params[0]


def reassign_address(world):
    """Group a gets a new address, and group b, which is offline for the change, gets the old one."""
    take_offline(world, "b")
    new = with_address(with_address(world.cluster, "b", address(world, "a")), "a", NEW)
    assert world.await_reply(world.apply(new, "n3")).ok
    world.ask("online", "b", at="n3")
    return new


def test_address_changes_within_the_epoch_and_the_ledger_releases_the_old_one():
    world = site(1)
    assert world.await_reply(world.apply(with_address(world.cluster, "a", NEW), "n2")).ok
    wanted = {"pool a", "address fd00::9"}

    def changed():
        assert "pool a" in world.smf("n1").holds
        return set(world.smf("n1").holds) == set(world.entry("a").exclusive_resources) == wanted

    world.run(until=changed, within_s=10)
    assert (world.online("a"), world.entry("a").epoch) == ("n1", 1)


def test_another_group_gets_the_old_address_only_when_it_is_down():
    world = site(1)
    world.lagging = {"n1"}
    reassign_address(world)
    world.run(15)
    assert world.online("a") == "n1" and not world.online("b") and "is held by group a" in world.entry("b").reason
    world.lagging = set()
    world.run(until=lambda: world.online("b"), within_s=20)
    assert world.entry("a").epoch == 1


@pytest.mark.parametrize("seed", range(24))
def test_both_groups_get_their_new_resources_despite_a_fault_during_the_change(seed):
    world = site(seed)
    world.lagging = set(world.random.sample(["n1", "n2"], seed % 3))
    new = reassign_address(world)
    world.run(world.random.uniform(0.001, 0.8))
    leader = world.machines["n3"].node.leader
    (
        lambda: world.power_off("n1"),
        lambda: world.kill_daemon("n1"),
        lambda: world.ask("move", "a", "n2"),
        lambda: world.cut("n1"),
        lambda: world.power_off(leader),
        lambda: world.kill_daemon(leader),
        lambda: world.failing.add(("n1", "a", "stop")),
        lambda: None,
    )[seed % 8]()
    world.run(8)
    world.lagging = set()
    world.failing.clear()

    def is_whole(name):
        node = world.online(name)
        return (
            node
            and world.entry(name).exclusive_resources == new.groups[name].holds
            and set(new.groups[name].holds) <= set(world.smf(node).holds)
        )

    world.run(until=lambda: is_whole("a") and is_whole("b"), within_s=60)


def failed_on_probation():
    world = site(1)
    mark = config_change_probation.make_mark("n3", world.machines["n3"].node.ledger.config_version)
    assert world.await_reply(world.submit(BeginProbation(("a",), mark), at="n3")).ok
    world.failing.add(("n1", "a", "start"))
    world.ask("restart", "a", at="n3")
    world.run(15)
    assert (world.entry("a").state, world.entry("a").epoch) == ("offline", 2)
    return world, mark


@pytest.mark.parametrize("end", ["asked", "power", "daemon"])
def test_group_on_probation_fails_over_only_after_the_probation_ends(end):
    world, mark = failed_on_probation()
    {
        "asked": lambda: world.submit(EndProbation(("a",), mark), at="n3"),
        "power": lambda: world.power_off("n3"),
        "daemon": lambda: world.kill_daemon("n3"),
    }[end]()
    world.run(until=lambda: world.online("a") in ("n2", "n3"), within_s=30)
    assert not world.entry("a").probation


def test_a_later_change_ends_a_probation():
    world, _ = failed_on_probation()
    for _ in range(2):
        assert world.await_reply(world.apply(replace(world.cluster), "n2")).ok
        world.run(3)
    world.run(until=lambda: world.online("a") in ("n2", "n3"), within_s=30)
