"""A new leader acts safely before it has heard from the voters, or from a rebooted host that is still
stopping a group.
"""

import pytest

from simulation.frame_capture import deliver_frame
from simulation.hardware.network import Frame, LinkQuality
from simulation.world import World
from sundog.core.messages.frames import Block, Blocks

FIVE = ("n1", "n2", "n3", "n4", "n5")


def reboot_n3_with_active_group(world: World) -> World:
    """Reboot n3, the owner of web, so that web comes up with the host and takes long to stop."""
    world.power_off("n3").run(0.5)
    world.slowness = 600.0
    world.boot("n3", active=("web",)).run(5)
    world.slowness = 1.0
    return world


def delay_frames_from_n3(world: World, late_s: float) -> World:
    for link in world.wire.qualities:
        for node in world.machines:
            if node != "n3":
                world.wire.ways[link, "n3", node] = LinkQuality(shortest_s=late_s, spread_s=0.0)
    return world.run(3)


def replace_leader(world: World) -> World:
    leader = world.leader()
    assert leader is not None
    return world.power_off(leader).run(until=lambda: world.leader() not in (None, leader)).run(8)


@pytest.mark.parametrize("late_s", [0.0, 0.5, 0.9, 1.1])
def test_new_leader_takes_no_group_from_a_host_that_may_still_be_stopping_it(late_s: float) -> None:
    world = World(1, drift=0.0).nodes(*FIVE).group("web", on="n3").settle().run(5).lead_elsewhere("n3")
    replace_leader(delay_frames_from_n3(reboot_n3_with_active_group(world), late_s))


@pytest.mark.parametrize("seed, late_s", [(1, 0.0), (1, 0.5), (7, 0.0)])
def test_new_leader_waits_even_for_a_boot_that_it_had_not_heard_before(seed: int, late_s: float) -> None:
    """In a cluster of 24 nodes, each node sends heartbeats only to the leader."""
    world = World(seed, drift=0.0).nodes("n1", "n2", "n4").nodes("n3", *(f"m{number}" for number in range(20)), votes=0)
    world.group("web", on="n3", nodes=("n3", "n2", "n4", "n1")).settle().run(5)
    replace_leader(delay_frames_from_n3(reboot_n3_with_active_group(world), late_s).run(seed * 0.3))


@pytest.mark.parametrize("late_s", [0.0, 0.5, 0.9])
def test_new_leader_does_not_start_an_offline_group_that_is_still_stopping_elsewhere(late_s: float) -> None:
    """No node could take the group when the earlier boot was evicted."""
    world = World(1, drift=0.0).nodes(*FIVE).group("web", on="n3", nodes=("n3", "n2")).settle().run(5)
    world.lead_elsewhere("n3").power_off("n2").power_off("n3").run(8)
    assert world.entry("web").state == "offline"
    world.slowness = 600.0
    world.boot("n3", active=("web",)).run(0.5).boot("n2").run(8)
    world.slowness = 1.0
    replace_leader(delay_frames_from_n3(world, late_s))


def test_new_leader_does_not_fence_a_rebooted_host_that_is_stopping_a_group() -> None:
    world = World(1, drift=0.0).nodes(*FIVE).group("web", on="n3").recovery(fencing="required").fence("n3").settle()
    reboot_n3_with_active_group(world.run(5).lead_elsewhere("n3"))
    boot_id = world.machines["n3"].boot_id
    replace_leader(world)
    assert world.machines["n3"].boot_id == boot_id


def test_first_leader_names_no_voter_set_that_could_never_reach_quorum() -> None:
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
    deliver_frame(world, Frame(other.name, other.boot_id, other.incarnation, refusal), leader)
    world.run(until=lambda: world.online("web") == "n1")
