"""Three to eight nodes that lose their networks talk and vote through their quorum disk, so none is reset."""

from dataclasses import replace
from itertools import combinations

import pytest

from simulation.world import World
from sundog.core.disk_relay import DiskRelay
from sundog.core.messages.effects import Send, SendEmptyFrame, WriteDisk
from sundog.core.placement.balance import plan_moves
from sundog.core.placement.constraints import NodeConditions
from sundog.core.placement.survivor_forecast import ClusterCondition, forecast_outage
from sundog.core.vote import quorum_devices

SIZES = (3, 4, 5, 8)


def cluster(size, seed=1, disks=1):
    """Return a cluster with a disk, in which the node nN runs the group gN."""
    names = [f"n{number + 1}" for number in range(size)]
    world = World(seed, 10.0).nodes(*names)
    for number in range(disks):
        world.disk(f"disk{number + 1}")
    for name in names:
        world.group(f"g{name[1:]}", on=name)
    # The seed shifts the fault against the heartbeats.
    world.settle().run(3 + seed * 0.13).codes.clear()
    return world


def cut_all(world, one_way=False):
    for first, second in combinations(world.machines, 2):
        world.wire.cut(first, second, (), one_way)
    return world


def list_members(world):
    return [name for name in world.machines if name != world.leader()]


def assert_unharmed(world, dead=None):
    alive = [name for name in world.machines if name != dead]
    assert world.resets == 0
    assert [world.online(f"g{name[1:]}") for name in alive] == alive
    assert all(world.joined(name) for name in alive)


@pytest.mark.parametrize("size, seed", [(size, seed) for size in SIZES for seed in range(2)])
def test_loss_of_all_links_costs_no_lease_and_no_leader(size, seed):
    world = cut_all(cluster(size, seed * 4)).run(20)
    assert_unharmed(world)
    assert not {"LEADER-LOST", "LEASE-LOST", "NODE-DOWN"} & set(world.codes)
    assert world.invariants.latest.long_leases.keys() == world.machines.keys()
    assert not world.heal().run(10).invariants.latest.long_leases


def test_hosts_are_reset_without_the_sections(monkeypatch):
    monkeypatch.setattr(quorum_devices, "list_correspondents", lambda *_: ())
    assert cut_all(cluster(3)).run(20).resets == 3


def test_nine_nodes_do_not_relay():
    world = cluster(9)
    assert all(block.note is None for block in world.partitions["disk1"].slots.values())


@pytest.mark.parametrize("size", (3, 5))
def test_leader_keeps_its_authority_with_a_disk_at_the_limit(size):
    world = cluster(size)
    world.partitions["disk1"].slowest_s = 0.12
    assert_unharmed(cut_all(world.run(2)).run(20))
    assert "LEADER-LOST" not in world.codes


@pytest.mark.parametrize("seed", range(4))
def test_hosts_survive_with_the_slowest_disk_that_the_manual_allows(seed):
    world = cluster(4, seed)
    world.partitions["disk1"].slowest_s = 0.25
    assert_unharmed(cut_all(world.run(2)).run(20))


@pytest.mark.parametrize("direction", ("from", "to"))
def test_leader_that_is_cut_off_in_one_direction_is_replaced_and_keeps_its_lease(direction):
    world = cluster(4)
    leader = world.leader()
    for member in list_members(world):
        world.cut(*((leader, member) if direction == "from" else (member, leader)), one_way=True)
    assert_unharmed(world.run(20))
    assert world.leader() not in (None, leader)


@pytest.mark.parametrize("down_s, up_s", ((1.3, 0.1), (2.4, 0.3), (3.1, 1.1), (6.0, 0.6)))
def test_flapping_links_cost_no_authority(down_s, up_s):
    world = cluster(3)
    for _ in range(round(30 / (down_s + up_s))):
        cut_all(world).run(down_s).heal().run(up_s)
    assert_unharmed(world)
    assert "LEADER-LOST" not in world.codes


def test_no_lease_is_long_while_the_linked_nodes_need_no_disk():
    world = cluster(5)
    assert not world.cut(list_members(world)[0]).run(15).invariants.latest.long_leases
    assert_unharmed(world)


@pytest.mark.parametrize("size, count", ((3, 1), (5, 2)))
def test_linked_majority_of_the_nodes_survives_the_disk(size, count):
    world = cluster(size)
    unlinked = list_members(world)[-count:]
    for name in unlinked:
        world.cut(name)
    assert list(world.run(20).invariants.latest.set_aside) == unlinked[:1]
    world.disk_fails("disk1").run(70)
    linked = [name for name in world.machines if name not in unlinked]
    assert [world.online(f"g{name[1:]}") for name in linked] == linked
    assert world.resets == count and all(world.online(group) in linked for group in world.cluster.groups)


def test_vote_of_an_unlinked_node_returns_with_a_link_or_in_place_of_a_dead_node():
    world = cluster(3)
    other, unlinked = list_members(world)
    assert list(world.cut(unlinked).run(20).invariants.latest.set_aside) == [unlinked]
    assert not world.heal().run(5).invariants.latest.set_aside
    world.cut(unlinked).run(20).power_off(other).run(25)
    assert list(world.invariants.latest.set_aside) == [other]
    assert_unharmed(world, other)


def test_failover_is_fast_again_when_the_links_return_after_the_disk_has_failed():
    world = cluster(3)
    unlinked = list_members(world)[1]
    world.cut(unlinked).run(20).disk_fails("disk1").run(2).wire.heal()
    world.run(20).power_off(unlinked)
    world.run(until=lambda: world.online(f"g{unlinked[1:]}") not in (None, unlinked), within_s=12)
    assert_unharmed(world, unlinked)


def test_no_vote_is_set_aside_while_the_switches_are_off():
    assert "VOTERS-CHANGE" not in cut_all(cluster(3)).run(25).codes


def cluster_with_unlinked_standby():
    """The group web runs on n2, and prefers n3, which has only the disk, to n1."""
    world = World(1, 10.0).nodes("n1", "n2", "n3").disk().group("web", on="n2")
    web = replace(world.cluster.groups["web"], nodes=("n2", "n3", "n1"))
    world.settle().await_reply(world.apply(replace(world.cluster, groups={"web": web}), "n1"))
    assert world.run(5).leader() == "n1"
    return world.cut("n3").run(22)


@pytest.mark.parametrize("cause", ("move", "power cut"))
def test_group_prefers_a_standby_with_links(cause):
    world = cluster_with_unlinked_standby()
    if cause == "move":
        world.ask("move", "web", "")
    else:
        world.power_off("n2")
    assert world.run(until=lambda: world.online("web") not in (None, "n2"), within_s=30).online("web") == "n1"


@pytest.mark.parametrize("relayed, target", (((), "n2"), (("n2",), "n3")))
def test_balance_moves_no_group_to_a_node_that_its_owner_cannot_check(relayed, target):
    world = World(1).nodes("n1", "n2", "n3").group("web", on="n1").group("db", on="n1").settle()
    moves, _ = plan_moves(world.cluster, NodeConditions(relayed=relayed), world.invariants.latest)
    assert [move.target for move in moves] == [target]


def test_group_fails_over_to_its_only_standby_through_the_disk():
    world = cluster_with_unlinked_standby().power_off("n2").run(25).power_off("n1")
    world.run(until=lambda: world.online("web") == "n3", within_s=90)


@pytest.mark.parametrize("size", (3, 5))
def test_owners_outlast_a_pause_of_the_disk_without_any_link(size):
    world = cut_all(cluster(size)).run(12)
    assert_unharmed(cut_all(world.disk_fails("disk1").run(20).heal()).run(35))


@pytest.mark.parametrize("size", (3, 5))
@pytest.mark.parametrize("role", ("leader", "member"))
def test_coordinator_restarts_without_any_link(size, role):
    world = cut_all(cluster(size)).run(12)
    world.kill_daemon(world.leader() if role == "leader" else list_members(world)[0]).run(15)
    assert_unharmed(world)
    assert all(machine.node.lease_until for machine in world.machines.values())


@pytest.mark.parametrize("size", SIZES)
def test_survivors_elect_a_leader_through_the_disk(size):
    world = cut_all(cluster(size)).run(9)
    dead = world.leader()
    world.power_off(dead).run(until=lambda: world.leader() not in (None, dead), within_s=10)
    world.run(until=lambda: world.online(f"g{dead[1:]}") not in (None, dead), within_s=50)
    assert_unharmed(world, dead)


def test_node_that_loses_the_disk_too_is_reset_and_another_takes_over():
    world = cluster(3)
    lost = list_members(world)[0]
    world.partitions["disk1"].unreachable.add(lost)
    cut_all(world).run(until=lambda: world.online(f"g{lost[1:]}") not in (None, lost), within_s=16)
    assert world.resets == 1


def test_group_moves_through_the_disk():
    world = cut_all(cluster(3)).run(9)
    source, target = list_members(world)
    world.ask("move", f"g{source[1:]}", target)
    assert world.run(until=lambda: world.online(f"g{source[1:]}") == target, within_s=5).resets == 0


def test_no_failback_to_a_node_without_links_but_despite_one_that_has_died_without():
    world = World(1, 10.0).nodes("n1", "n2", "n3", "n4", "n5").disk().group("web", on="n2", failback="automatic")
    world.settle().power_off("n2").run(until=lambda: world.online("web") not in (None, "n2"))
    idle = next(name for name in list_members(world) if name not in ("n2", world.online("web")))
    world.cut(idle).boot("n2").run(120)
    assert world.online("web") != "n2"
    world.power_off(idle).run(until=lambda: world.online("web") == "n2", within_s=120)


def count_effects(size):
    """Return the frames and the requests to the disk of a healthy cluster in 20 s."""
    world = cluster(size)
    effects = []
    step = world.step_core
    world.step_core = lambda *arguments: effects.append(step(*arguments)) or effects[-1]
    world.run(20)
    assert not any(block.note and block.note.frames for block in world.partitions["disk1"].slots.values())
    kinds = [type(effect) for step_effects in effects for effect in step_effects]
    return kinds.count(Send) + kinds.count(SendEmptyFrame), kinds.count(WriteDisk)


@pytest.mark.parametrize("size", (3, 8))
def test_healthy_cluster_sends_and_writes_no_more_for_its_notes(size, monkeypatch):
    with_notes = count_effects(size)
    monkeypatch.setattr(quorum_devices, "list_correspondents", lambda *_: ())
    assert with_notes == pytest.approx(count_effects(size), abs=2 * size)


@pytest.mark.parametrize("size", (3, 8))
def test_election_after_a_power_cut_takes_no_vote_from_a_note(size, monkeypatch):
    world = cluster(size)
    taken = []
    read = DiskRelay.read_notes
    monkeypatch.setattr(DiskRelay, "read_notes", lambda *arguments: taken.append(read(*arguments)) or taken[-1])
    dead = world.leader()
    world.power_off(dead).run(until=lambda: world.online(f"g{dead[1:]}") not in (None, dead), within_s=12)
    assert {type(frame.body).__name__ for frames in taken for frame in frames} <= {"Elected", "LedgerIs"}


@pytest.mark.parametrize("paths, state", (((), "up"), (("n3:disk1",), "cut-off")))
def test_forecast_keeps_the_members_that_reach_the_disk(paths, state):
    world = cluster(3)
    failing = (*world.cluster.links, *paths)
    forecast = forecast_outage(world.cluster, world.invariants.latest, ClusterCondition("n1"), failing)
    assert forecast.states == {"n1": "up", "n2": "up", "n3": state}
