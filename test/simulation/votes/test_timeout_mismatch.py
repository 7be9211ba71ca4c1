"""Nodes with different values of `timing.timeout` no longer hear each other, and still no group has two owners."""

from dataclasses import replace
from unittest import mock

import pytest

from simulation.world import World
from sundog.core.lead import timeout_change
from sundog.core.vote import paxos

LONG_S = 6.0
SHORT_S = 2.0
#: A long lease would cover the difference between the two timeouts, and format 4 has none.
WITHOUT_LONG_LEASES = mock.patch.object(timeout_change, "update_long_leases", lambda *_: None)


class Site(World):
    """A world in which all nodes begin with the timeout LONG_S."""

    def __init__(self, seed: int, *nodes: str) -> None:
        super().__init__(seed, LONG_S)
        self.nodes(*nodes)

    def restarted(self, timeout_s: float, *keys: str) -> "Site":
        """Write another timeout into the file of these nodes and restart their coordinators, as an operator might."""
        for key in keys:
            self.machines[key].timeout_s = timeout_s
            self.kill_daemon(key)
        return self


@pytest.mark.parametrize("seed", range(4))
@pytest.mark.parametrize("holder", ["disk", "witness"])
def test_node_with_the_shorter_timeout_waits_for_the_leases_of_the_other(holder: str, seed: int) -> None:
    world = Site(seed, "n1", "n2")
    (world.disk if holder == "disk" else world.witness)("third")
    world.group("web", on="n1").settle().run(5)
    world.lead_elsewhere("n2").restarted(SHORT_S, "n2").run(10)
    assert world.online("web") == "n1"
    world.freeze("n1").run(SHORT_S + 1.5).thaw("n1").run(30)
    assert world.online("web")


@pytest.mark.parametrize("seed", range(8))
@WITHOUT_LONG_LEASES
def test_quorum_disk_reveals_a_longer_timeout_that_a_node_has_missed(seed: int) -> None:
    world = Site(seed, "n1", "n2")
    world.disk().group("web", on="n1").build()
    for machine in world.machines.values():
        machine.timeout_s = SHORT_S
    world.settle().run(5)
    world.power_off("n2").run(1)
    world.restarted(LONG_S, "n1").run(until=lambda: world.leader() == "n1" and world.online("web") == "n1").run(20)
    world.boot("n2").run(until=lambda: world.is_up("n2")).run(10)
    world.freeze("n1").run(SHORT_S + 1 + seed / 4).thaw("n1").run(30)
    assert world.online("web")


@pytest.mark.parametrize("seed", range(4))
@pytest.mark.parametrize("forgotten", ["n1", "n3"])
def test_majority_with_a_shorter_timeout_waits_for_the_lease_of_the_unchanged_node(forgotten: str, seed: int) -> None:
    """n1 is the leader before the change."""
    world = Site(seed, "n1", "n2", "n3")
    world.group("web", on=forgotten).settle().run(5)
    world.restarted(SHORT_S, *{"n1", "n2", "n3"} - {forgotten})
    world.run(until=lambda: world.online("web") not in (None, forgotten), within_s=3 * LONG_S)


@pytest.mark.parametrize("seed", range(4))
def test_with_a_ping_arbiter_only_the_node_with_the_old_timeout_continues_alone(seed: int) -> None:
    for changed, kept in (("n1", "n2"), ("n2", "n1")):
        world = Site(seed, "n1", "n2")
        world.arbiter(honest=False).group("web", on="n1").group("db", on="n2").settle().run(5)
        world.restarted(SHORT_S, changed)
        world.run(until=lambda at=world, node=kept: at.online("web") == at.online("db") == node, within_s=60).run(30)
        world.restarted(SHORT_S, kept)
        world.run(until=lambda at=world, node=changed: at.joined(node), within_s=60)


@pytest.mark.parametrize("seed", range(8))
@WITHOUT_LONG_LEASES
def test_a_leader_that_loses_its_disk_keeps_its_groups_for_the_whole_of_its_longer_lease(seed: int) -> None:
    """n2 may be elected before that lease expires, but takes no group yet."""
    world = Site(seed, "n1", "n2")
    world.disk("third").group("web", on="n1").settle().run(5)
    world.lead_elsewhere("n2").restarted(SHORT_S, "n2").run(10)
    world.partitions["third"].unreachable.add("n1")
    world.run(until=lambda: world.online("web") == "n2", within_s=2 * LONG_S)


@pytest.mark.parametrize("seed", range(8))
@WITHOUT_LONG_LEASES
def test_leases_of_the_longer_timeout_are_awaited_before_a_ballot_begins(seed: int) -> None:
    """n1 restarts and shows that it no longer leads. n2, which may then lead, restarts and finds only its
    own timeout.
    """
    world = Site(seed, "n1", "n2")
    world.disk().group("web", on="n1").settle().run(5)
    world.lead_elsewhere("n2").restarted(SHORT_S, "n2").run(10)
    world.kill_daemon("n1").run(1 + seed / 16).kill_daemon("n2", back_in_s=0.3).run(20)
    assert world.online("web")


@pytest.mark.parametrize("seed", range(3))
def test_two_nodes_with_a_ping_arbiter_start_with_a_new_timeout_despite_a_lost_vote_file(seed: int) -> None:
    world = Site(seed, "n1", "n2")
    world.arbiter().group("web", on="n1").group("db", on="n2").settle().run(5)
    for key in ("n1", "n2"):
        world.kill_daemon(key, back_in_s=None)
    world.run(1).machines["n2"].lose_vote_file()
    for machine in world.machines.values():
        machine.timeout_s = SHORT_S
        machine.start_daemon()
    world.run(20).run(until=lambda: all(map(world.online, ("web", "db"))), within_s=60)


@pytest.mark.parametrize("seed", range(6))
def test_node_that_promised_under_a_new_timeout_does_not_continue_alone_with_the_old_one(seed: int) -> None:
    """Both nodes get a new timeout.

    One promises the other its vote, dies before it accepts the ledger, and gets the old timeout back.
    """
    world = Site(seed, "n1", "n2")
    world.arbiter(honest=False).group("web", on="n1").group("db", on="n2").settle().run(5)
    assert world.pings is not None
    world.pings.hidden = True

    def known(key: str) -> float:
        newest = paxos.newest_block(world.machines[key].stored.blocks.values())
        return 0.0 if newest is None else newest.timeout_s

    world.restarted(SHORT_S, "n1", "n2").run(until=lambda: {known("n1"), known("n2")} == {SHORT_S, LONG_S})
    world.restarted(LONG_S, "n1" if known("n1") == LONG_S else "n2")
    for _ in range(100):
        world.run(0.5)
        assert all(sum(one.can_write for one in world.active_on(group)) < 2 for group in ("web", "db"))


@pytest.mark.parametrize("rate", [0.95, 1.0, 1.05])
def test_host_paused_past_its_lease_keeps_the_deadline_of_its_longer_timeout(rate: float) -> None:
    """Failfast keeps that deadline when the coordinator restarts with a shorter timeout, whatever the clock's drift."""
    world = Site(0, "n1", "n2", "n3").group("web", on="n1").build()
    world.machines["n1"].clock.rate = rate
    world.settle().run(5).restarted(SHORT_S, "n1").run(1)
    world.suspend("n1").run(LONG_S + 1).thaw("n1").run(LONG_S)
    assert world.resets == 1
    assert world.online("web") in ("n2", "n3")


def test_timeout_edited_on_the_leader_during_a_change_does_not_spread() -> None:
    world = World(1).nodes("n1", "n2", "n3").group("web", on="n2").settle().run(5)
    world.power_off("n3").run(5).apply(replace(world.cluster), "n1")
    world.run(1).machines["n1"].edit_timeout(LONG_S)
    world.kill_daemon("n1", back_in_s=0.2)
    world.machines["n1"]._contacts = None  # its voter then refuses n2 for long enough
    assert world.run(3).leader() == "n1"
    world.boot("n3").run(20)
    assert world.online("web") == "n2" and not world.resets
