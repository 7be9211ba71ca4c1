"""Adding a pool to a running group stops nothing, and the pool never has two owners."""

from dataclasses import replace

import pytest

from simulation.groups.test_configurations import take_offline, with_pool
from simulation.world import World
from sundog.config.fields import PoolName
from sundog.config.model import Resource


def site(seed):
    return World(seed).nodes("n1", "n2", "n3").group("a", on="n1").group("b", on="n3").settle().run(5)


def extended(cluster, name, pool="logs"):
    group = cluster.groups[name]
    resources = (*group.resources, Resource("more", "zpool", (), (PoolName(pool),), recovery_role="storage"))
    return replace(cluster, groups={**cluster.groups, name: replace(group, resources=resources)})


def test_the_pool_is_imported_without_a_stop_and_fails_over_with_its_group():
    world = site(1)
    assert world.await_reply(world.apply(extended(world.cluster, "a"), "n2")).ok
    world.run(10)
    assert (world.smf("n1").holds["pool logs"], world.entry("a").epoch) == ("a", 1)
    world.power_off("n1").run(until=lambda: world.online("a") == "n2", within_s=20)
    assert "pool logs" in world.smf("n2").holds


def test_a_pool_of_another_group_is_not_added_to_a_running_one():
    world = site(1)
    take_offline(world, "b")
    assert not world.await_reply(world.apply(extended(with_pool(world.cluster, "b"), "a", "b"), "n2")).ok


@pytest.mark.parametrize("seed", range(12))
def test_group_gets_the_new_pool_despite_a_fault_during_the_change(seed):
    world = site(seed)
    world.lagging = set(world.random.sample(["n1", "n2"], seed % 3))
    assert world.await_reply(world.apply(extended(world.cluster, "a"), "n3")).ok
    world.run(world.random.uniform(0.001, 0.6))
    (
        lambda: world.power_off("n1"),
        lambda: world.kill_daemon("n1"),
        lambda: world.ask("move", "a", "n2"),
        lambda: world.cut("n1"),
    )[seed % 4]()
    world.run(8)
    world.lagging = set()
    pool = world.pools["logs"]
    if "pool logs" in world.entry("a").unforced and not pool.exported and pool.importer is world.machines["n1"]:
        # The owner was lost before it could report the import, so only an operator can tell that the pool is free.
        assert seed % 4 in (0, 3) and not world.run(30).online("a")
        pool.export()
        assert world.await_reply(world.ask("clear", "a", at="n3")).ok
    world.run(until=lambda: world.online("a") and "pool logs" in world.smf(world.online("a")).holds, within_s=40)
