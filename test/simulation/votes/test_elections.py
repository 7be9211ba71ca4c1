"""Elections: which node becomes the leader, how soon, and how the others learn of it."""

import pytest

from simulation.frame_capture import capture_frames
from simulation.world import World
from sundog.core.messages.frames import Elected


def test_leader_repeats_its_announcement_to_a_node_that_missed_it() -> None:
    """The voters cannot reach each other, so a node without a vote leads, and no node sends heartbeats to such a
    candidate.
    """
    world = World(seed=2).nodes("n1", "n2", "n3").nodes("n4", "n5", "n6", votes=0).group("web", on="n5")
    world.settle().run(5)
    for one, other in (("n1", "n2"), ("n2", "n3"), ("n1", "n3")):
        world.cut(one, other)
    world.cut("n4").cut("n6", "n5").run(until=lambda: world.leader() == "n6", within_s=60)
    world.heal().run(until=lambda: world.online("web") is not None and world.joined("n4"))


@pytest.mark.parametrize("nodes", [3, 7])
def test_election_succeeds_when_storing_a_promise_takes_three_stagger_intervals(
    nodes: int,
) -> None:
    for seed in range(4):
        world = World(seed).nodes(*(f"n{number}" for number in range(1, nodes + 1))).group("web", on="n1")
        world.store_s = 0.15
        world.settle(within_s=5)


@pytest.mark.parametrize("for_s", [5.3, 0.6, 0.1])
@pytest.mark.parametrize("disk", [True, False])
def test_node_that_receives_nothing_does_not_delay_an_election(disk: bool, for_s: float) -> None:
    """All nodes hear n2, which hears none of them. The leader dies, and no healthy owner is reset."""
    for seed in range(1, 7):
        world = World(seed).nodes("n1", "n2", "n3", "n4", *(() if disk else ("n5",)))
        if disk:
            world.disk()
        world.group("web", on="n3", nodes=("n3", "n4")).settle().run(5)
        for node in world.machines:
            if node != "n2":
                world.cut(node, "n2", one_way=True)
        world.run(for_s)
        assert world.leader() == "n1"
        world.power_off("n1").run(6)
        assert not world.resets


def test_leader_paused_past_its_authority_does_not_announce_itself() -> None:
    """The others would wait for it again, and the next leader would be elected too late to renew their leases."""
    world = World(seed=1).nodes("n1", "n2", "n3").group("web", on="n2").settle().run(5)
    leader = world.leader() or ""
    with capture_frames(world, lambda sender, to, body: sender.key == leader and type(body) is Elected) as told:
        world.freeze(leader).run(0.82).thaw(leader).run(0.01)
    assert not told and world.codes["LEADER-LOST"] == 1


@pytest.mark.parametrize("seed", range(3))
def test_slowly_stored_change_does_not_cost_the_leader_its_authority(seed: int) -> None:
    """In the meantime, acknowledgements of the previous ledger still renew the authority."""
    world = World(seed).nodes("n1", "n2", "n3").group("web", on="n1").group("db", on="n2").settle().run(10)
    world.store_s = 0.12 * world.cluster.timing.timeout_s
    for _ in range(10):
        world.run(6).ask("move", "web", at="n1")
    assert world.run(10).codes["LEADER-ELECTED"] == 1 and world.resets == 0
