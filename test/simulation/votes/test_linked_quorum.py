"""Nodes that have a quorum on their links survive whatever a node without links does."""

from itertools import product

import pytest

from simulation.hardware.network import LinkQuality
from simulation.scenarios import stored_script
from simulation.votes.test_disk_link import assert_unharmed, cluster, cut_all, list_members
from simulation.world import World
from sundog.config.model import Timing
from sundog.core.ledger.ledger import Ledger
from sundog.core.member.reachability import Contact
from sundog.core.messages.events import ContactsListed
from sundog.core.messages.frames import AskLink, Block, LinkWorks
from sundog.core.placement.survivor_forecast import ClusterCondition, forecast_outage
from sundog.core.vote.acceptor import Acceptor

GRACE_S = 30.0


def await_failover(world, *names, within_s):
    """`within_s` counts from the end of the grace."""
    world.boot_s = lambda: 120.0  # a quick boot would itself free the groups
    groups = [f"g{name[1:]}" for name in names]
    assert_unharmed(world.run(GRACE_S))
    world.run(until=lambda: all(world.online(group) not in (None, *names) for group in groups), within_s=within_s)


def assert_only_reset(world, *names):
    others = [name for name in world.machines if name not in names]
    assert [world.online(f"g{name[1:]}") for name in others] == others
    assert world.resets <= len(names)


@pytest.mark.parametrize("has_router", (False, True))
@pytest.mark.parametrize("direction", ("both", "in", "out"))
@pytest.mark.parametrize("size, slowest_s", [(3, 0.4), (5, 0.6), (5, 1.2), (8, 0.6)])
def test_slow_disk_costs_the_linked_nodes_nothing_when_the_leader_is_cut_off(size, slowest_s, direction, has_router):
    world = cluster(size, size)
    world.partitions["disk1"].slowest_s = slowest_s
    leader = world.run(3).leader()
    world.unplug(leader, direction)
    if has_router:
        world.unplugged.clear()
    assert_only_reset(world.run(30 if has_router else GRACE_S + 30), leader)


@pytest.mark.parametrize("role", ("leader", "member"))
@pytest.mark.parametrize("direction", ("both", "in", "out"))
@pytest.mark.parametrize("size", (3, 4))
def test_groups_leave_a_node_without_any_network(size, direction, role):
    world = cluster(size)
    name = world.leader() if role == "leader" else list_members(world)[0]
    await_failover(world.unplug(name, direction), name, within_s=25)
    assert_only_reset(world.run(10), name)


@pytest.mark.parametrize("later_s", (0.5, 2.0, 5.0))
@pytest.mark.parametrize("role", ("leader", "member"))
@pytest.mark.parametrize("size", (3, 5))
def test_node_that_is_unplugged_after_lost_frames_gets_no_long_lease(size, role, later_s):
    world = cluster(size)
    name = world.leader() if role == "leader" else list_members(world)[0]
    other = list_members(world)[-1 if role == "leader" else 0]
    world.cut(other, *(set(world.machines) - {other})).run(20 if role == "leader" else 3).heal().run(later_s)
    await_failover(world.unplug(name), name, within_s=35)
    assert_only_reset(world.run(10), name)


@pytest.mark.parametrize("pause_s", (6.5, 12.0))
@pytest.mark.parametrize("seed", range(3))
def test_pause_of_the_disk_spares_a_member_that_has_a_router_and_counts_as_lossy(seed, pause_s):
    """Its vote is not set aside yet, so the pause also ends the leader's authority."""
    world = cluster(3, seed)
    name = list_members(world)[0]
    world.cut(name).run(3).heal().run(2).cut(name).run(7.5)
    world.disk_fails("disk1").run(pause_s).partitions["disk1"].failing = 0.0
    assert_unharmed(world.run(12))


@pytest.mark.parametrize("has_leader", (False, True))
def test_nodes_without_any_link_yield_to_a_linked_half(has_leader):
    world = cluster(4)
    names = [world.leader(), *list_members(world)][slice(2) if has_leader else slice(2, 4)]
    for name in names:
        world.unplug(name)
    await_failover(world, *names, within_s=25)
    assert_only_reset(world, *names)


def test_two_linked_halves_keep_their_groups_without_any_router():
    world = cluster(4)
    world.unplugged.update(world.machines)
    assert_unharmed(world.cut("n1", "n3", "n4").cut("n2", "n3", "n4").run(GRACE_S + 20))


def test_leader_that_has_a_majority_with_two_disks_makes_way():
    world = cluster(3, disks=2)
    leader = world.leader()
    await_failover(world.unplug(leader), leader, within_s=25)
    assert_only_reset(world, leader)


@pytest.mark.parametrize("later_s", (7, 40))
def test_node_that_loses_its_router_later_is_reset_within_three_timeouts_after_its_grace(later_s):
    world = cluster(3)
    name = list_members(world)[0]
    assert_unharmed(world.cut(name).run(later_s))
    assert_unharmed(world.unplug(name).run(GRACE_S))
    world.run(until=lambda: world.resets, within_s=30)


@pytest.mark.parametrize("role", ("leader", "member"))
@pytest.mark.parametrize("size", (3, 5))
def test_last_port_has_a_minute_to_return(size, role):
    world = cluster(size)
    late = world.leader() if role == "leader" else list_members(world)[-1]
    world.unplugged.update(world.machines)
    assert_unharmed(cut_all(world).run(15).heal().unplug(late).run(55 - GRACE_S))
    await_failover(world, late, within_s=30)


@pytest.mark.parametrize("role", ("leader", "member"))
def test_own_isolation_of_a_node_gives_no_other_node_the_minute_of_an_outage(role):
    world = cluster(3)
    first = world.leader() if role == "leader" else list_members(world)[0]
    world.unplug(first).run(20).heal().unplugged.clear()
    second = world.run(15).leader()
    await_failover(world.unplug(second), second, within_s=25)


def test_linked_nodes_turn_to_the_disk_when_they_lose_their_links_too():
    world = cluster(5)
    world.cut(list_members(world)[0]).run(25)
    world.unplugged.update(world.machines)
    assert_unharmed(cut_all(world).run(30))


@pytest.mark.parametrize("seed", range(3))
def test_links_that_delay_their_frames_give_no_linked_quorum(seed):
    world = cluster(5, seed)
    world.wire.qualities = dict.fromkeys(world.wire.qualities, LinkQuality(2.5, 1.0))
    assert_unharmed(world.run(30))


def test_members_of_three_write_nothing_to_a_witness_while_they_miss_their_router():
    world = World(1, 10.0).nodes("n1", "n2", "n3").witness().group("g1").settle()
    (witness,) = world.partitions.values()
    writers = set(witness.slots)
    for machine in world.machines.values():
        machine.handle_event(ContactsListed({"192.0.2.0/24": {"192.0.2.254": Contact(30.0, 60.0, True)}}))
    world.run(5)
    assert set(witness.slots) == writers != set(world.machines)


@pytest.mark.parametrize("has_router", (False, True))
@pytest.mark.parametrize("seconds", (2.1, 2.4, 2.7, 3.0, 3.3, 3.6, 3.9, 4.4, 5.2))
@pytest.mark.parametrize("size, seed", [(3, 0), (3, 5), (5, 0), (5, 3)])
def test_brief_cut_of_the_leader_resets_no_host(size, seed, seconds, has_router):
    world = cluster(size, seed)
    (world.cut if has_router else world.unplug)(world.leader()).run(seconds).wire.heal()
    world.unplugged.clear()
    assert_unharmed(world.run(10))


@pytest.mark.parametrize("cabled", (("n1", "n2"), ("n2", "n3")))
@pytest.mark.parametrize("size", (3, 4))
def test_reboot_of_the_switch_resets_no_host_beside_two_with_a_cable_of_their_own(size, cabled):
    world = cluster(size)
    world.unplugged.update(world.machines)
    for name in sorted(world.machines.keys() - set(cabled)):
        world.cut(name)
    world.run(30).unplugged.difference_update(cabled)
    assert_unharmed(world.run(55))


def test_node_that_watches_no_network_is_isolated_without_its_links():
    world = cluster(3)
    world.has_routers = False
    name = list_members(world)[0]
    await_failover(world.cut(name), name, within_s=22)


def test_node_that_cannot_vote_completes_no_linked_quorum():
    world = cluster(4)
    world.machines["n4"].distrusted = "its vote file is outdated"
    assert_unharmed(world.kill_daemon("n4").run(30).cut("n1").cut("n2").run(GRACE_S + 20))


@pytest.mark.parametrize("seed", range(6))
@pytest.mark.parametrize("loss", (0.8, 0.9))
@pytest.mark.parametrize("size", (3, 5))
def test_leader_whose_links_lose_most_frames_costs_no_host(size, loss, seed):
    world = cluster(size, seed + 5)
    leader = world.leader()
    for link, member in product(world.wire.qualities, list_members(world)):
        for ends in (leader, member), (member, leader):
            world.wire.ways[(link, *ends)] = LinkQuality(loss=loss)
    assert_unharmed(world.run(22))


@pytest.mark.parametrize("after_s", (2.0, 2.5, 3.0))
@pytest.mark.parametrize("seed", range(4))
def test_one_late_answer_to_a_leader_without_links_costs_no_host(monkeypatch, seed, after_s):
    """The voters then accept its last probes, but too late for its authority."""
    world = cluster(3, seed)
    world.partitions["disk1"].slowest_s = 0.25
    leader = world.leader()
    member = list_members(world)[0]
    answer_at = world.now + after_s
    send = world.wire.send

    def lose_all_but_one_test(sender, receiver, body):
        is_test = member in (sender.name, receiver) and isinstance(body, (AskLink, LinkWorks))
        if leader not in (sender.name, receiver) or (is_test and answer_at <= world.now < answer_at + 1):
            send(sender, receiver, body)

    monkeypatch.setattr(world.wire, "send", lose_all_but_one_test)
    assert_unharmed(world.run(12))


@pytest.mark.parametrize("after_s", (3.0, 3.25, 3.5, 3.75))
@pytest.mark.parametrize("seed", range(3))
def test_stalled_leader_does_not_take_old_answers_for_lost_links(seed, after_s):
    world = cluster(3, seed)
    world.partitions["disk1"].slowest_s = 0.125
    leader = world.leader()
    world.wire.cut(leader, list_members(world)[0])
    world.run(after_s).freeze(leader)
    world.run(2.2).thaw(leader)
    assert_unharmed(world.run(10))
    assert "NODE-OUTSIDE" not in world.codes


@pytest.mark.parametrize("size", (3, 5))
def test_leader_whose_links_flap_costs_no_host(size):
    world = cluster(size)
    leader = world.leader()
    for _ in range(5):
        world.unplug(leader).run(3.1).heal().run(1.1)
    assert_unharmed(world.run(10))


@pytest.mark.parametrize("earlier_s", (2.0, 2.8, 3.6))
@pytest.mark.parametrize("size", (3, 5))
def test_reboot_of_the_switches_resets_no_host_if_the_port_of_the_leader_fails_first(size, earlier_s):
    world = cluster(size)
    world.unplug(world.leader()).run(earlier_s).unplugged.update(world.machines)
    assert_unharmed(cut_all(world).run(20))


def test_deaf_leader_gets_no_promise_although_it_has_taken_a_higher_ballot():
    world = cluster(3)
    leader = world.machines[world.leader()]
    leader.node.voting._begin_ballot(leader.clock.read())  # noqa: SLF001 (as when it wins a voter back)
    voter = world.run(12).machines[list_members(world)[0]]
    promised_at = voter.node.voting.list_contacts().acknowledged_at
    world.unplug(leader.name, "in").run(2.9)
    assert voter.node.voting.list_contacts().acknowledged_at < promised_at + 2.1


@pytest.mark.parametrize(
    "name", ("voters-without-a-linked-quorum-are-freed", "own-voter-of-an-outside-leader-is-freed")
)
def test_promises_to_a_leader_that_has_made_way_cost_no_lease(name):
    stored_script(name)()


def test_resignation_ends_only_the_promise_to_that_boot_and_ballot():
    ballot = (5, "n1/store")
    voter = Acceptor(0.0, {}, Timing(10.0))
    voter.write(10.0, ("n1", "boot"), 1, Block("n1", ballot, ballot, Ledger(version=1), 1))
    assert not voter.end_promise(("n1", "another boot"), ballot)
    assert not voter.end_promise(("n1", "boot"), (4, "n1/store"))
    assert voter.free_at(("n2", "boot")) > 14.0
    assert voter.end_promise(("n1", "boot"), ballot)
    assert voter.free_at(("n2", "boot")) == voter.acknowledged_at == 10.0


@pytest.mark.parametrize("count, state", ((1, "cut-off"), (2, "up")))
def test_forecast_cuts_a_node_without_networks_off_only_beside_a_linked_quorum(count, state):
    world = cluster(3)
    failing = [f"{node}:{link}" for node in ("n3", "n2")[:count] for link in world.cluster.links]
    forecast = forecast_outage(world.cluster, world.invariants.latest, ClusterCondition("n1"), failing)
    assert forecast.states == {"n1": "up", "n2": "up", "n3": state}


@pytest.mark.parametrize("loses_disk", (False, True))
@pytest.mark.parametrize("role", ("leader", "member"))
def test_reset_of_an_isolated_node_leaves_the_others_a_vote_to_spare(role, loses_disk):
    world = cluster(3)
    world.boot_s = lambda: 120.0
    isolated = world.leader() if role == "leader" else list_members(world)[0]
    world.unplug(isolated).run(until=lambda: world.resets, within_s=GRACE_S + 12)
    assert world.invariants.latest.set_aside.keys() == {isolated}
    (survivor,) = world.machines.keys() - {isolated, world.leader()}
    if loses_disk:
        world.disk_fails("disk1")
    else:
        world.power_off(world.leader())
    assert world.run(30).resets == 1 and world.online(f"g{isolated[1:]}") not in (None, isolated)
    assert world.online(f"g{survivor[1:]}") == survivor


@pytest.mark.parametrize("pause_s", (4.5, 5.0))
@pytest.mark.parametrize("size, slowest_s", [(4, 0.3), (5, 0.12), (5, 0.3)])
def test_leader_that_the_disk_has_failed_does_not_take_its_links_for_lossy(size, slowest_s, pause_s):
    """Two nodes are lost, so the others need the disk's vote."""
    world = cluster(size, 0)
    world.partitions["disk1"].slowest_s = slowest_s
    world.boot_s = lambda: 120.0
    for name in list_members(world)[:2]:
        world.power_off(name)
    world.disk_fails("disk1").run(pause_s).partitions["disk1"].failing = 0.0
    assert "LEADER-LOST" in world.run(10).codes
    assert world.resets == 0 and "NODE-OUTSIDE" not in world.codes
