"""Random changes of the voters while a node is off, after which either node must serve alone."""

from dataclasses import replace

import pytest

from simulation.checks.invariants import InvariantViolation
from simulation.checks.liveness import LivenessChecker
from simulation.scenarios import two_nodes_with_ping_targets
from simulation.world import World
from sundog.config.model import DiskHolder, WitnessHolder
from sundog.core.vote import voter_changes

DEVICES = (*(DiskHolder(f"disk{n}", f"/dev/rdsk/disk{n}") for n in (1, 2, 3)), WitnessHolder("w1", "10.9.0.9"))


def restart_alone(world: World, node: str, within_s: float) -> None:
    """Let only the liveness checker of the random runs judge the wait."""
    LivenessChecker(world)
    world.run(1).power_off("n1").boot(node)
    world.run(until=lambda: all(world.online(group) == node for group in world.cluster.groups), within_s=within_s)
    world.run(12).boot("n1").boot("n2").run(until=world.has_all_voters)
    assert world.resets == 0


def change_devices(seed: int) -> None:
    world = World(seed).nodes("n1", "n2").disk("disk1").group("web").settle().run(3).power_off("n2").run(6)
    for _ in range(world.random.randint(1, 3)):
        devices = world.random.sample(DEVICES, world.random.randint(1, 2))
        world.apply(replace(world.cluster, holders={device.name: device for device in devices}), "n1")
        world.run(3)
    world.apply(replace(world.cluster, holders={"disk3": DEVICES[2]}), "n1")
    restart_alone(world, "n2", 200)


def remove_ping_targets(seed: int) -> None:
    world = two_nodes_with_ping_targets(seed).settle().run(3).power_off("n2").run(6)
    nodes = {**world.cluster.nodes, "n2": replace(world.cluster.nodes["n2"], votes=seed % 2)}
    new = replace(world.cluster, arbiter=None, nodes=nodes, holders={"disk1": DEVICES[0]})
    assert world.await_reply(world.apply(new, "n1")).ok
    restart_alone(world, "n1", 100)


@pytest.mark.parametrize("seed", range(8))
@pytest.mark.parametrize("scenario", [change_devices, remove_ping_targets])
def test_one_node_serves_alone(scenario, seed: int) -> None:
    scenario(seed)


@pytest.mark.parametrize("scenario", [change_devices, remove_ping_targets])
def test_no_exemption_hides_a_ledger_without_locations(scenario, monkeypatch) -> None:
    monkeypatch.setattr(voter_changes, "with_locations", lambda ledger, used, digest: ledger)
    with pytest.raises(InvariantViolation, match="^L1"):
        scenario(1)
