"""The loss of an owner lets the next one force only the pools that the lost owner has held."""

from dataclasses import replace

import pytest

from simulation.groups.test_configurations import apply_groups, with_pool
from simulation.world import World


def lose_owner(has_pool: bool = True) -> World:
    """Return a world in which web has lost its only node, and the host n5 has imported the pool `logs` by itself."""
    world = World(1).nodes("n1", "n2", "n3", "n4", "n5").group("web", nodes=("n1",), pool=has_pool).settle().run(5)
    world.pools["logs"].imported(world.machines["n5"])
    return world.power_off("n1").run(until=lambda: world.entry("web").force, within_s=10).run(1)


def configure(world: World, *pools: str, name: str = "web", nodes: tuple[str, ...] = ("n1",)) -> None:
    group = next(iter(world.cluster.groups))
    changed = with_pool(world.cluster, group, *pools).groups[group]
    apply_groups(world, **{name: replace(changed, name=name, nodes=nodes)})


def assert_only_own_pool_is_taken(world: World) -> None:
    world.run(20)
    assert world.pools["logs"].importer is world.machines["n5"]
    assert world.pools["web"].importer is not world.machines["n1"]


@pytest.mark.parametrize("name", ["web", "renamed"])
def test_pool_that_was_added_after_the_loss_is_not_forced(name: str) -> None:
    world = lose_owner()
    configure(world, "web", "logs")
    configure(world, "web", "logs", name=name, nodes=("n2", "n3"))
    assert_only_own_pool_is_taken(world)
    world.pools["logs"].export()
    assert world.await_reply(world.ask("clear", name)).ok
    world.run(until=lambda: world.online(name), within_s=10).run(1)
    owner = world.owner(name)
    world.power_off(owner).run(until=lambda: world.online(name) not in (None, owner), within_s=15)


def test_first_pool_of_a_group_that_has_lost_its_owner_is_not_forced() -> None:
    world = lose_owner(has_pool=False)
    configure(world, "logs", nodes=("n2", "n3"))
    assert world.run(20).pools["logs"].importer is world.machines["n5"]


@pytest.mark.parametrize("pools", [("web", "logs"), ("logs",)])
def test_second_failover_does_not_force_the_added_pool(pools: tuple[str, ...]) -> None:
    world = lose_owner()
    configure(world, *pools)
    world.apply(replace(world.cluster, groups={"web": replace(world.cluster.groups["web"], nodes=("n4", "n3"))}), "n2")
    world.run(until=lambda: world.entry("web").owner == "n4", within_s=10).power_off("n4").run(30)
    assert world.entry("web").owner == "n3" and world.pools["logs"].importer is world.machines["n5"]


def test_pool_that_returns_with_a_rollback_is_not_forced() -> None:
    world = lose_owner()
    configure(world)
    world.pools["web"].imported(world.machines["n5"])
    configure(world, "web", nodes=("n2", "n3"))
    assert world.run(20).pools["web"].importer is world.machines["n5"]


def test_pool_that_was_added_before_the_loss_was_noticed_is_not_forced() -> None:
    world = World(1).nodes("n1", "n2", "n3", "n4", "n5").group("web", nodes=("n1", "n2")).settle().run(5)
    world.pools["logs"].imported(world.machines["n5"])
    world.lead_elsewhere("n1").power_off("n1")
    web = world.cluster.groups["web"]
    logs = with_pool(world.cluster, "web", "logs").groups["web"].resources[0]
    apply_groups(world, web=replace(web, resources=(*web.resources, logs)))
    assert_only_own_pool_is_taken(world)
