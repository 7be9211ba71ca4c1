"""Routine events reset no host, and leave groups where an operator expects them."""

from dataclasses import replace

import pytest

from simulation.world import World
from sundog.core.messages.requests import PrepareRemoval


def three(failback: str = "manual") -> World:
    world = World(1).nodes("n1", "n2", "n3")
    return world.group("web", on="n1", failback=failback).group("db", on="n2", failback=failback)


@pytest.mark.parametrize("who", ["leader", "follower"])
@pytest.mark.parametrize("back_in_s", [0.7, 0.8, 0.9])
def test_coordinator_restart_with_ping_targets_resets_no_host(who: str, back_in_s: float) -> None:
    """An operator runs `svcadm restart coordinator` after an upgrade."""
    for seed in range(8):
        world = World(seed).nodes("n1", "n2").arbiter().group("web", on="n1").group("db", on="n2").settle().run(10)
        leader = world.leader() or ""
        follower = "n2" if leader == "n1" else "n1"
        node = leader if who == "leader" else follower
        assert not world.kill_daemon(node, back_in_s=back_in_s).run(6).resets


@pytest.mark.parametrize("site", ["three", "disk"])
def test_restart_of_all_coordinators_at_once_resets_no_host(site: str) -> None:
    for seed in range(5):
        world = World(seed).nodes("n1", "n2")
        world = (world.disk() if site == "disk" else world.nodes("n3")).group("web", on="n1").group("db", on="n2")
        world.settle().run(10)
        for node in world.machines:
            world.kill_daemon(node, back_in_s=0.8)
        assert not world.run(10).resets


def test_restarted_leader_leads_again_promptly_when_it_needs_a_disk_vote() -> None:
    """The leader has the votes of two nodes at once, but has not read a disk yet."""
    for seed in range(8):
        world = World(seed).nodes("n1", "n2", "n3").disk("disk1").disk("disk2").group("web", on="n1").settle().run(10)
        leader = world.leader() or ""
        off = min(world.machines.keys() - {leader})
        assert world.power_off(off).run(10).kill_daemon(leader, back_in_s=0.7).run(1.0).leader() == leader


def test_network_outage_of_just_over_half_the_timeout_resets_no_host() -> None:
    """A switch reboots. Every node has become a candidate meanwhile, and one must win at once."""
    for seed in range(60, 100):
        world = World(seed).nodes("n1", "n2", "n3").group("web", on="n1").group("db", on="n2").settle().run(5)
        for node in world.machines:
            world.cut(node)
        assert not world.run(1.1).heal().run(4).resets


def test_owner_survives_the_leaders_death_with_slow_disks_and_many_candidates() -> None:
    for seed in range(8):
        world = World(seed).nodes("n1").nodes("n2", "n3", "n4", votes=0).disk("disk1").disk("disk2")
        world.group("web", on="n2").group("db", on="n3").settle().run(5)
        for partition in world.partitions.values():
            partition.slowest_s = 0.05
        leader = world.leader()
        if leader not in (None, "n2", "n3"):
            assert not world.run(0.013 * seed).power_off(leader).run(4).resets


def test_owner_survives_the_leaders_death_with_two_simultaneous_candidates() -> None:
    """One candidate has most votes. The other, with a higher ballot, takes two of them and then yields to the first."""
    for seed in range(14, 32):
        world = World(seed, drift=0.0).nodes("n1", "n2", "n3", "n4", "n5").group("web", on="n4").settle().run(5)
        world.lead_elsewhere("n4").power_off(world.leader() or "")
        stands_in_s = iter((1.0, 1.0003, 1.5, 1.5))
        for machine in world.machines.values():
            if machine.node is not None:
                voting = machine.node.voting
                voting._turn.ready_at = machine.clock.read() + next(stands_in_s) - voting.roll.stagger_s
        assert not world.run(4).resets


def test_restarted_leader_does_not_wait_for_a_predecessor_still_shown_on_the_disks() -> None:
    """One node is off, so the leader needs the vote of a disk."""
    for seed in range(8):
        world = World(seed).nodes("n1", "n2", "n3").disk("disk1").disk("disk2").group("web", on="n3").settle().run(5)
        first = world.lead_elsewhere("n3").leader() or ""
        leader = world.power_off(first).run(10).leader() or ""
        if leader != "n3":
            assert world.kill_daemon(leader, back_in_s=0.7).run(1.1).leader() == leader


@pytest.mark.parametrize("nodes", [3, 5])
def test_owner_survives_the_leaders_death_with_an_ensemble_as_the_only_voter(nodes: int) -> None:
    for seed in range(16):
        world = World(seed).nodes(*(f"n{number}" for number in range(1, nodes + 1))).ensemble()
        leader = world.group("web", on="n2").settle().run(5).run(0.013 * seed).leader()
        if leader not in (None, "n2"):
            assert not world.power_off(leader).run(6).resets


def test_removed_group_comes_online_when_it_is_added_again() -> None:
    world = three().settle().run(5)
    world.await_reply(world.ask("offline", "db"))
    world.run(5)
    groups = world.cluster.groups
    world.await_reply(world.apply(replace(world.cluster, groups={"web": groups["web"]}), "n1"))
    world.run(10).await_reply(world.apply(replace(world.cluster, groups=groups), "n1"))
    world.run(until=lambda: world.online("db") == "n2")


def test_group_leaves_a_node_removed_from_its_list_only_on_request() -> None:
    world = three().settle().run(5)
    groups = dict(world.cluster.groups)
    groups["web"] = replace(groups["web"], nodes=("n2", "n3"))
    world.await_reply(world.apply(replace(world.cluster, groups=groups), "n1"))
    assert world.run(10).online("web") == "n1"
    world.submit(PrepareRemoval(("n1",), ("n2", "n3"), ("n2", "n3")), at="n2")
    world.run(until=lambda: world.online("web") == "n2")


def test_group_stops_failing_back_to_a_node_that_keeps_dying() -> None:
    world = three(failback="automatic").settle().run(10)
    home = 0
    for _ in range(8):
        world.power_off("n1").run(10).boot("n1").run(30)
        home += world.online("web") == "n1"
    assert home <= 2
