"""Delayed frames, pauses and badly timed requests are not mistaken for the current state."""

from typing import Any

import pytest

from simulation.hardware.network import LinkQuality
from simulation.world import World
from sundog.core.messages.frames import LedgerIs


def test_late_frames_of_a_dead_leader_mislead_no_follower() -> None:
    """Its last replies arrive after another node has been elected.

    A node that followed them would send heartbeats to the dead.
    """
    world = World(seed=1, drift=0.0).nodes("n1", "n2", "n3", "n4", "n5").group("web", on="n5").settle().run(5)
    leader = world.leader()
    assert leader not in (None, "n5")
    for late_s in (0.6, 1.1):
        for link in world.wire.qualities:
            world.wire.ways[link, leader, "n5"] = LinkQuality(shortest_s=late_s, spread_s=0.0)
        world.run(5)
    node = world.machines["n5"].node
    followed = []
    world.power_off(leader or "")
    for _ in range(400):
        followed.append(world.run(0.01) and node and node.leader)
    new = world.leader()
    assert leader not in followed[followed.index(new) :]
    assert world.online("web") == "n5" and world.resets == 0


def test_a_group_taken_offline_and_online_at_once_comes_back_where_it_was() -> None:
    """The owner's report of the stop belongs to the previous epoch, and says nothing about the new one."""
    world = World(seed=1).nodes("n1", "n2", "n3").group("web", on="n3").settle().run(5)
    leader = world.leader()
    assert leader not in (None, "n3")
    for link in world.wire.qualities:
        world.wire.ways[link, leader, "n3"] = LinkQuality(shortest_s=0.2, spread_s=0.0)
    world.run(5).ask("offline", "web", at=leader or "")
    world.run(until=lambda: world.entry("web").state == "offline")
    world.ask("online", "web", at=leader or "")
    world.run(5)
    assert world.online("web") == "n3" and not world.entry("web").failures


@pytest.mark.usefixtures("stops_at_once")
def test_manual_start_is_refused_after_a_failure_that_the_leader_does_not_know_yet() -> None:
    """The ledger still has the group here and the lease is valid, but the node has stopped the group and will report
    that.
    """
    world = World(seed=1).nodes("n1", "n2", "n3").group("web", on="n3").group("db", on="n3").settle().run(5)
    assert world.leader() != "n3"
    world.cut("n3").smf("n3").fail("web")
    world.run(until=lambda: "web" not in world.smf("n3").active).run(0.05)
    world.slowness = 20.0
    world.smf("n3").start_without_order("web")
    world.run(0.2).heal().run(8)
    assert world.online("web") not in (None, "n3") and world.online("db") == "n3" and world.resets == 0


def start_half_of_web(world: World, node: str) -> None:
    """Move web to the node, and run until half of its resources are up there."""
    world.ask("move", "web", node)
    world.run(until=lambda: world.smf(node).groups["web"].states == {"data": "on", "ip": "starting"})


def test_isolated_node_paused_past_its_lease_starts_nothing_more() -> None:
    """By its own clock its lease is still valid, but the group that it was starting now runs elsewhere."""
    world = World(seed=1).nodes("n1", "n2", "n3").group("web", on="n1").settle().run(5)
    victim = next(node for node in ("n2", "n3") if node != world.leader())
    start_half_of_web(world, victim)
    world.cut(victim).suspend(victim).run(15).thaw(victim).run(5)
    assert world.online("web") not in (None, victim)


def test_node_heard_again_during_its_eviction_gets_no_lease() -> None:
    """The node never learned that web was assigned to it, and the change that takes web back is slow to be chosen."""
    world = World(seed=1, drift=0.0).nodes("n1", "n2", "n3").nodes("n4", votes=0).group("web", on="n1")
    leader = world.settle().run(5).leader() or ""
    world.ask("move", "web", "n4")
    world.run(until=lambda: world.entry("web").state == "stopping")
    world.cut("n4").run(until=lambda: world.entry("web").owner == "n4")
    for late in {"n1", "n2", "n3"} - {leader}:
        for link in world.wire.qualities:
            world.wire.ways[link, leader, late] = LinkQuality(shortest_s=0.35, spread_s=0.0)
    node = world.machines[leader].node
    assert node is not None
    world.run(until=lambda: not node.voting.writer.own.ledger.members["n4"].joined)
    assert world.joined("n4"), "the round is still under way"
    world.wire.cuts.clear()
    world.run(5).wire.heal()
    world.run(until=lambda: world.online("web") is not None)


def test_host_paused_twice_in_a_row_is_judged_from_the_second_resume() -> None:
    world = World(seed=1).nodes("n1", "n2", "n3").group("web", on="n1").settle().run(5)
    world.power_off("n2").power_off("n3").run(0.2)
    for paused_s in (15, 10):
        world.suspend("n1").run(paused_s).thaw("n1").run(0.3)
    assert world.smf("n1").active
    world.run(3)
    assert world.resets == 1


def test_lease_that_expired_in_transit_breaks_no_invariant() -> None:
    """The leader was paused with its clock.

    Nothing shows that, because its wall clock was set back by the same time.
    """
    world = World(seed=1).nodes("n1", "n2").group("web", on="n1").settle().run(5)
    leader = world.leader() or ""
    other = "n2" if leader == "n1" else "n1"
    world.suspend(leader).run(0.6).freeze(other).set_wall_clocks(-6.6, leader)
    world.run(6).thaw(leader).run(8).thaw(other).run(1)


def lose_ledgers(world: World, to: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """Drop every ledger that is sent to the node from now on."""
    send = world.wire.send

    def lossy(sender: Any, receiver: str, body: Any) -> None:
        if receiver != to or not isinstance(body, LedgerIs):
            send(sender, receiver, body)

    monkeypatch.setattr(world.wire, "send", lossy)


@pytest.mark.usefixtures("stops_at_once")
def test_node_that_knows_of_a_newer_ledger_starts_nothing_from_its_outdated_one(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Its restarted coordinator does not know that it stopped web, and the ledger that moves web is lost in transit."""
    world = World(seed=1).nodes("n1", "n2", "n3").nodes("n4", votes=0).group("web", on="n1").settle().run(5)
    world.ask("move", "web", "n4")
    world.run(until=lambda: world.online("web") == "n4").run(2)
    lose_ledgers(world, "n4", monkeypatch)
    world.smf("n4").fail("web")
    world.run(until=lambda: world.online("web") not in (None, "n4")).kill_daemon("n4").run(1.3)
    assert world.joined("n4") and world.resets == 0 and world.machines["n4"].node is not None


def test_paused_host_that_is_refused_resets_instead_of_stopping_its_group(monkeypatch: pytest.MonkeyPatch) -> None:
    """Its group is active elsewhere, and a stop would write. Only the refusal tells the host that it was evicted."""
    world = World(seed=1).nodes("n1", "n2", "n3").nodes("n4", votes=0).group("web", on="n4").settle().run(5)
    lose_ledgers(world, "n4", monkeypatch)
    world.suspend("n4").run(15)
    stopped = world.codes.get("GROUP-STOPPING", 0)
    world.thaw("n4").run(until=lambda: world.resets == 1, within_s=1.0)
    assert world.codes.get("GROUP-STOPPING", 0) == stopped and world.online("web") not in (None, "n4")


@pytest.mark.parametrize("set_s", [0.0, -20.0])
def test_pause_is_detected_even_if_the_wall_clock_was_just_set_back(set_s: float) -> None:
    world = World(seed=1).nodes("n1", "n2", "n3").group("web", on="n1").settle().run(5)
    victim = next(node for node in ("n2", "n3") if node != world.leader())
    start_half_of_web(world.set_wall_clocks(set_s, victim), victim)
    world.cut(victim).suspend(victim).run(15).thaw(victim).run(5)
    assert world.online("web") not in (None, victim) and world.codes["CLOCK-JUMPED"] == 1 + bool(set_s)


def test_grant_from_before_a_pause_gives_no_lease_after_it() -> None:
    """The grant waited in the socket while the clock stood still, so the heartbeat seems to have just been sent."""
    for seed in range(8):
        world = World(seed).nodes("n1", "n2", "n3").group("web", on="n1").settle().run(5)
        victim = next(node for node in ("n2", "n3") if node != world.leader())
        for link in world.wire.qualities:
            world.wire.ways[link, world.leader() or "", victim] = LinkQuality(shortest_s=0.1, spread_s=0.0)
        start_half_of_web(world, victim)
        world.suspend(victim).run(0.2).cut(victim).run(15).thaw(victim).run(5)
        assert world.online("web") not in (None, victim)


def test_maximum_clock_drift_allows_no_second_owner() -> None:
    """The owner's clock is 5 % slow and the leader's 5 % fast. The owner's last heartbeat has earned a lease."""
    for seed in range(4):
        world = World(seed, drift=0.0).nodes("n1", "n2", "n3").group("web", on="n1")
        world.build()
        for node, rate in (("n1", 0.95), ("n2", 1.05), ("n3", 1.05)):
            world.machines[node].clock.rate = rate
        leader = world.settle().run(5).lead_elsewhere("n1").cut("n1").leader() or ""
        for _ in range(125):
            # Every request triggers a plan, so the leader also plans before the failover is due.
            world.run(0.02).ask("clear", "web", at=leader)
        assert world.owner("web") != "n1" and world.resets == 1


def test_voter_that_asked_for_the_ledger_before_acknowledging_is_not_distrusted() -> None:
    """Its request for the ledger, which its new vote file lacks, arrives after its acknowledgement.

    It has lost nothing.
    """
    world = World(seed=1).nodes("n1", "n2", "n3").group("web", on="n1").settle().run(5)
    leader = world.leader() or ""
    anew = next(node for node in ("n2", "n3") if node != leader)
    world.power_off(anew).machines[anew].lose_vote_file()
    for link in world.wire.qualities:
        world.wire.ways[link, anew, leader] = LinkQuality(shortest_s=1.5, spread_s=0.0)
    world.boot(anew).run(until=lambda: world.machines[anew].node is not None).run(1.6).wire.ways.clear()
    world.run(8)
    assert world.voters().get(anew) == f"{anew}.2+" and "VOTE-DISTRUSTED" not in world.codes


def test_lease_in_transit_during_an_undetectably_short_pause_is_valid() -> None:
    """The guard covers such a pause."""
    world = World(seed=1).nodes("n1", "n2", "n3").group("web", on="n3").settle().run(5).lead_elsewhere("n3")
    for quality in world.wire.qualities.values():
        quality.shortest_s = 0.08
    for _ in range(8):
        world.run(0.47).suspend("n3").run(0.15).thaw("n3")
    assert not world.resets
