"""The standbys of an owner that has only the quorum disk stay in step for a failover, but cost no lease without one."""

from itertools import product

import pytest

from simulation.world import World

NODES = ("n1", "n2", "n3")
DEFAULT_MAX_LOSS_S = 15.4
SMALLEST_MAX_LOSS_S = 14.4


def replicated(owner_leads, max_loss_s, seed=1):
    world = World(seed, 10.0).nodes(*NODES).disk().group("db").replicate("db", max_loss_s=max_loss_s).settle()
    world.run(until=lambda: not world.replication.lagging_standbys())
    if (world.owner("db") == world.leader()) != owner_leads:
        target = world.leader() if owner_leads else next(name for name in NODES if name != world.leader())
        world.ask("move", "db", target)
        world.run(until=lambda: world.online("db") == target)
    world.run(4 + 0.31 * seed).codes.clear()
    assert len(world.entry("db").replica.in_step) == 2
    return world


def assert_dropped_without_harm(world, owner):
    assert not world.entry("db").replica.in_step
    assert world.online("db") == owner
    assert world.resets == 0 and "LEASE-LOST" not in world.codes


@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("max_loss_s", (DEFAULT_MAX_LOSS_S, SMALLEST_MAX_LOSS_S))
@pytest.mark.parametrize("owner_leads, direction", [*product((True, False), ("both", "out")), (True, "in")])
def test_standbys_of_an_isolated_owner_stay_in_step_and_take_over(owner_leads, direction, max_loss_s, seed):
    world = replicated(owner_leads, max_loss_s, seed)
    owner = world.owner("db")
    world.boot_s = lambda: 120.0
    world.unplug(owner, direction).run(until=lambda: world.online("db") not in (None, owner), within_s=22)


@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("owner_leads", (True, False))
@pytest.mark.parametrize("fault", ("owner", "switches"))
def test_drop_costs_no_lease_with_the_smallest_bound_and_a_slow_disk(fault, owner_leads, seed):
    world = replicated(owner_leads, SMALLEST_MAX_LOSS_S, seed)
    owner = world.owner("db")
    world.partitions["disk1"].slowest_s = 0.12
    for name in NODES if fault == "switches" else [owner]:
        world.cut(name)
    assert_dropped_without_harm(world.run(15), owner)
