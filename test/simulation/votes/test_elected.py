"""A new leader acts safely before it has heard from the voters, or from a rebooted host that is still
stopping a group.
"""

import pytest

from simulation.hardware.wire import Frame, Quality
from simulation.tap import arrives
from simulation.world import World
from sundog.core.ledger.frames import Block, Blocks

FIVE = ("n1", "n2", "n3", "n4", "n5")


def came_up(world: World) -> World:
    """Reboot n3, the owner of web, so that web comes up with the host and takes long to stop."""
    world.power_off("n3").run(0.5)
    world.slowness = 600.0
    world.boot("n3", active=("web",)).run(5)
    world.slowness = 1.0
    return world


def late_from_n3(world: World, late_s: float) -> World:
    for link in world.wire.qualities:
        for node in world.machines:
            if node != "n3":
                world.wire.ways[link, "n3", node] = Quality(shortest_s=late_s, spread_s=0.0)
    return world.run(3)


def another_leads(world: World) -> World:
    leader = world.leader()
    assert leader is not None
    return world.power_off(leader).run(until=lambda: world.leader() not in (None, leader)).run(8)


@pytest.mark.parametrize("late_s", [0.0, 0.5, 0.9, 1.1])
def test_it_takes_nothing_from_a_host_that_may_still_stop_it(late_s: float) -> None:
    world = World(1, drift=0.0).nodes(*FIVE).group("web", on="n3").settle().run(5).lead_elsewhere("n3")
    another_leads(late_from_n3(came_up(world), late_s))


@pytest.mark.parametrize("seed, late_s", [(1, 0.0), (1, 0.5), (7, 0.0)])
def test_nor_where_it_had_not_heard_of_that_boot_before(seed: int, late_s: float) -> None:
    """In a cluster of 24 nodes, each node sends heartbeats only to the leader."""
    world = World(seed, drift=0.0).nodes("n1", "n2", "n4").nodes("n3", *(f"m{number}" for number in range(20)), votes=0)
    world.group("web", on="n3", nodes=("n3", "n2", "n4", "n1")).settle().run(5)
    another_leads(late_from_n3(came_up(world), late_s).run(seed * 0.3))


@pytest.mark.parametrize("late_s", [0.0, 0.5, 0.9])
def test_nor_does_it_start_elsewhere_what_is_offline_by_the_ledger(late_s: float) -> None:
    """No node could take the group when the earlier boot was evicted."""
    world = World(1, drift=0.0).nodes(*FIVE).group("web", on="n3", nodes=("n3", "n2")).settle().run(5)
    world.lead_elsewhere("n3").power_off("n2").power_off("n3").run(8)
    assert world.entry("web").state == "offline"
    world.slowness = 600.0
    world.boot("n3", active=("web",)).run(0.5).boot("n2").run(8)
    world.slowness = 1.0
    another_leads(late_from_n3(world, late_s))


def test_nor_does_it_have_the_host_shot() -> None:
    world = World(1, drift=0.0).nodes(*FIVE).group("web", on="n3").recovery(fencing="required").fence("n3").settle()
    came_up(world.run(5).lead_elsewhere("n3"))
    boot_id = world.machines["n3"].boot_id
    another_leads(world)
    assert world.machines["n3"].boot_id == boot_id


def test_it_names_no_voters_of_a_new_cluster_that_could_never_choose() -> None:
    """Another node was a candidate at the same time, so the leader begins a new ballot and knows no responding voter
    yet.
    """
    world = World(1).nodes("n1", "n2", "n3").group("web", on="n1").build()
    for machine in world.machines.values():
        machine.power_on()
    leader = world.run(until=lambda: world.leader() is not None).leader() or ""
    node = world.machines[leader].node
    other = next(one for one in world.machines.values() if one.name != leader)
    assert node is not None and node.ledger.version == 0
    refusal = Blocks(node.voting.writer._request, False, (Block("n3", (2, "n3/n3.1")),))
    arrives(world, Frame(other.name, other.boot_id, other.incarnation, refusal), leader)
    world.run(until=lambda: world.online("web") == "n1")
