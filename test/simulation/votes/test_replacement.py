"""Nodes that are replaced by a reinstalled host, and removals that their coordinator abandons."""

from collections.abc import Callable

import pytest

from simulation.scenarios import backup, three_nodes, two_nodes_with_ping_targets
from simulation.world import World
from sundog.core.messages.effects import AnswerRequest, VoteState
from sundog.core.messages.requests import PrepareRemoval, ReplaceNode


def with_disk(seed: int) -> World:
    return World(seed).nodes("n1", "n2").disk().group("web", on="n1").group("db", on="n2")


def replace_n2(world: World) -> AnswerRequest:
    return world.await_reply(world.submit(ReplaceNode("n2", world.invariants.latest.config_version), at="n1"))


@pytest.mark.parametrize("hostid", ["", "new"])
@pytest.mark.parametrize("cluster", [three_nodes, with_disk, two_nodes_with_ping_targets])
def test_a_reinstalled_host_gets_a_new_vote_that_counts(cluster: Callable[[int], World], hostid: str) -> None:
    world = cluster(1).settle().run(5)
    assert "n2 is up" in replace_n2(world).text
    world.power_off("n2").run(10)
    assert replace_n2(world).ok
    machine = world.machines["n2"]
    machine.lose_vote_file()
    machine.stored, machine.incarnation, machine.hostid = VoteState(store_id="anew"), 0, hostid or machine.hostid
    world.run(5).boot("n2").run(until=lambda: world.voters().get("n2") == "anew", within_s=30)
    world.run(10).power_off("n1").run(until=lambda: bool(world.online("web") and world.online("db")), within_s=30)
    assert world.resets == 0 and "n1" not in (world.online("web"), world.online("db"))


def test_the_old_installation_never_votes_after_its_replacement() -> None:
    world = three_nodes().settle()
    put_back = backup(world, "n2")
    world.run(5).power_off("n2").run(10)
    assert replace_n2(world).ok
    put_back()
    assert set(world.run(2).boot("n2").run(20).voters()) == {"n1", "n3"}


def test_a_node_gets_its_vote_back_when_its_removal_is_abandoned() -> None:
    world = three_nodes().settle().run(5)
    for _ in range(30):
        answer = world.await_reply(world.submit(PrepareRemoval(("n2",), ("n1", "n3"), ("n1", "n3")), at="n1"))
        world.run(0.3)
    assert (answer.ok, answer.text) == (True, "") and set(world.voters()) == {"n1", "n3"}
    assert world.online("db") in ("n1", "n3")
    world.run(until=lambda: "n2" in world.voters(), within_s=30)
    assert world.invariants.latest.config_version == 1 and world.resets == 0
