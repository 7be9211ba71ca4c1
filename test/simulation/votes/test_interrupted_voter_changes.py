"""A node fails, or loses its files, while the voters change."""

from dataclasses import replace

import pytest

from simulation.scenarios import two_nodes_with_ping_targets
from simulation.world import World
from sundog.config.model import DiskHolder

NEW_DISK = {"disk2": DiskHolder("disk2", "/dev/rdsk/disk2")}


def await_recovery(world: World) -> None:
    world.run(until=lambda: world.has_all_voters() and all(map(world.online, world.cluster.groups)))


@pytest.mark.parametrize("failed", ["n1", "n2"])
def test_power_cut_while_a_disk_replaces_the_ping_targets(failed: str) -> None:
    world = two_nodes_with_ping_targets().settle().run(3)
    world.apply(replace(world.cluster, arbiter=None, holders=NEW_DISK), "n1")
    world.run(until=lambda: bool(world.machines["n1"].stored.blocks["n1"].ledger.next_voters))
    await_recovery(world.power_off(failed).run(4).boot(failed))
    assert world.discarded_ledgers == 0


def test_node_is_readmitted_while_the_removal_of_the_ping_targets_waits() -> None:
    world = two_nodes_with_ping_targets().settle().run(3).power_off("n2").run(6)
    assert world.await_reply(world.apply(replace(world.cluster, arbiter=None, holders=NEW_DISK), "n1")).ok
    world.machines["n2"].lose_vote_file()
    await_recovery(world.boot("n2"))
