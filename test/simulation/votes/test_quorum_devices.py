"""Quorum devices: a witness or disk beside two nodes, and a ZooKeeper ensemble as the only voter."""

import pytest

from simulation.hardware.machine import Machine
from simulation.world import World
from sundog.core.messages.effects import WriteDisk


def test_either_of_two_nodes_with_a_witness_survives_the_other() -> None:
    world = World(seed=2).nodes("n1", "n2").witness().group("web", on="n1").settle().run(5)
    world.power_off("n1")
    world.run(until=lambda: world.online("web") == "n2", within_s=10)
    world.settle().run(30)
    world.power_off("n2")
    world.run(until=lambda: world.online("web") == "n1", within_s=10)


def test_ensemble_as_only_voter_keeps_quorum_down_to_one_node() -> None:
    world = World(seed=4).nodes("n1", "n2", "n3").ensemble().group("web", on="n1").settle().run(5)
    for dead, alive in (("n1", ("n2", "n3")), ("n2", ("n3",))):
        if world.online("web") == dead:
            world.power_off(dead)
            world.run(until=lambda alive=alive: world.online("web") in alive, within_s=10)
        else:
            world.power_off(dead)
            world.run(5)
    assert world.online("web") == "n3"


def test_groups_stop_without_the_ensemble() -> None:
    world = World(seed=5).nodes("n1", "n2").ensemble().group("web", on="n1").settle().run(5)
    world.partitions["zookeeper"].failing = 1.0
    world.run(until=lambda: world.online("web") is None, within_s=10)
    world.partitions["zookeeper"].failing = 0.0
    world.run(until=lambda: world.online("web") is not None, within_s=60)


def test_only_the_leader_and_the_first_candidates_poll_the_ensemble() -> None:
    world = World(seed=7).nodes("n1", "n2", "n3", "n4").ensemble().group("web", on="n1").settle().run(10)
    asked: dict[str, int] = {}
    partition = world.partitions["zookeeper"]
    exchange = partition.exchange

    def counted(machine: Machine, order: WriteDisk) -> None:
        asked[machine.name] = asked.get(machine.name, 0) + 1
        exchange(machine, order)

    partition.exchange = counted  # type: ignore[method-assign]
    world.run(10)
    assert set(asked) <= {world.leader(), "n1", "n2"}, "only the leader and the first two candidates poll the ensemble"
    assert max(asked.values()) <= 10 / world.cluster.timing.beat_s + 2


@pytest.mark.parametrize(
    "seed, cut_s",
    [*((seed, 0.8 + 0.03 * seed) for seed in range(12)), *((seed, 8 + 0.05 * seed) for seed in range(12))],
)
def test_candidate_blocked_by_the_leaders_disk_counter_retries_as_soon_as_the_leader_dies(
    seed: int, cut_s: float
) -> None:
    """Only n2 can succeed n3, and it has not heard n3 for a while when n3 dies. n1 needs a new leader in time."""
    world = World(seed).nodes("n1", votes=0).nodes("n2", "n3").disk().group("web", on="n1").settle().run(5)
    world.kill_daemon("n2", back_in_s=3).run(until=lambda: world.leader() == "n3").run(5)
    world.cut("n2", "n3").run(cut_s).power_off("n3")
    assert not world.run(6).resets


@pytest.mark.parametrize("seed", [17, 62, 105])
def test_slow_disk_resets_no_owner_when_the_leader_dies(seed: int) -> None:
    """No request queues behind a repeated one, and heartbeats sent to the candidate earn their leases with the
    election.
    """
    world = World(seed).nodes("n1", "n2").nodes("n3", votes=0).disk().group("web", on="n3").settle().run(3)
    world.lead_elsewhere("n3").partitions["disk1"].slowest_s = 0.1
    leader = world.run(5 + 0.03 * seed).leader()
    assert leader is not None
    assert not world.power_off(leader).run(6).resets
