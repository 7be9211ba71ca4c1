"""Two nodes that lose each other talk through their quorum device, so neither is evicted, fenced or reset."""

import pytest

from simulation.world import World
from sundog.core.placement.survivor_forecast import ClusterCondition, forecast_outage

DEVICES = ("disk", "witness", "ensemble")
#: The owners of the two groups. n1 leads.
PLACES = (("n1", "n1"), ("n2", "n2"), ("n1", "n2"))


def pair(device="disk", owners=("n1", "n2"), seed=1, timeout_s=10.0, has_fencing=False, **web):
    world = getattr(World(seed, timeout_s).nodes("n1", "n2"), device)()
    world.group("web", on=owners[0], **web).group("db", on=owners[1])
    return led_by_n1(world.fence() if has_fencing else world, seed)


def led_by_n1(world, seed=1):
    world.settle().lead_elsewhere("n2")
    # The seed shifts the cut against the heartbeats.
    world.run((1 + seed * 0.013) * world.cluster.timing.timeout_s)
    assert world.leader() == "n1"
    world.codes.clear()
    return world


def assert_unharmed(world, owners):
    assert (world.resets, world.online("web"), world.online("db")) == (0, *owners)
    assert world.joined("n1") and world.joined("n2")
    assert not {"FENCED", "NODE-DOWN"} & set(world.codes)


@pytest.mark.parametrize("owners", PLACES)
@pytest.mark.parametrize("device", DEVICES)
@pytest.mark.parametrize("seed", range(3))
def test_split_costs_no_node_and_no_leader(seed, device, owners):
    world = pair(device, owners, seed * 3, has_fencing=seed == 1).cut("n1", "n2").run(30)
    assert_unharmed(world, owners)
    assert not {"LEADER-LOST", "LEASE-LOST"} & set(world.codes)
    assert not world.heal().run(10).invariants.latest.long_leases


@pytest.mark.parametrize("device", ("disk", "witness"))
@pytest.mark.parametrize("seconds", range(2, 11))
def test_split_may_end_at_any_moment(device, seconds):
    assert_unharmed(pair(device, seed=seconds).cut("n1", "n2").run(seconds).heal().run(15), ("n1", "n2"))


@pytest.mark.parametrize("nodes", (("n1", "n2"), ("n2", "n1")))
@pytest.mark.parametrize("device", DEVICES)
def test_split_in_one_direction_and_then_a_pause_of_the_device(device, nodes):
    world = pair(device).cut(*nodes, one_way=True).run(20)
    assert_unharmed(world.disk_fails(*world.cluster.holders).run(20).heal().run(15), ("n1", "n2"))


@pytest.mark.parametrize("device", ("disk", "witness"))
def test_split_ends_with_the_return_of_the_links_although_the_device_has_failed(device):
    world = pair(device).cut("n1", "n2").run(20)
    world.disk_fails(*world.cluster.holders).run(2)
    world.wire.heal()
    assert_unharmed(world.run(20), ("n1", "n2"))
    assert not world.machines[world.leader()].node.list_relayed_nodes(now=0.0)
    assert not world.invariants.latest.long_leases


@pytest.mark.parametrize("down_s, up_s", ((1.3, 0.1), (2.4, 0.3), (3.1, 1.1), (6.0, 0.6), (12.0, 3.0)))
def test_flapping_links_cost_no_lease(down_s, up_s):
    world = pair()
    for _ in range(round(60 / (down_s + up_s))):
        world.cut("n1", "n2").run(down_s).heal().run(up_s)
    assert_unharmed(world, ("n1", "n2"))


@pytest.mark.parametrize("owners", PLACES)
@pytest.mark.parametrize("pause_s", (6, 12, 30))
def test_owners_outlast_two_pauses_of_the_disk_during_a_split(owners, pause_s):
    world = pair(owners=owners).cut("n1", "n2").run(12)
    for _ in range(2):
        world.disk_fails("disk1").run(pause_s).heal().cut("n1", "n2").run(15)
    assert_unharmed(world, owners)


def test_new_owner_outlasts_a_pause_of_the_disk_after_a_move_through_it():
    world = pair(owners=("n1", "n1")).cut("n1", "n2").run(12)
    for group in ("web", "db"):
        world.ask("move", group, "n2")
    world.run(until=lambda: world.online("web") == world.online("db") == "n2")
    assert_unharmed(world.disk_fails("disk1").run(12).heal().cut("n1", "n2").run(20), ("n2", "n2"))


@pytest.mark.parametrize("node", ("n1", "n2"))
def test_coordinator_restarts_during_a_split(node):
    assert_unharmed(pair().cut("n1", "n2").run(12).kill_daemon(node).run(60), ("n1", "n2"))


@pytest.mark.parametrize("dead, survivor", (("n1", "n2"), ("n2", "n1")))
@pytest.mark.parametrize("after_s", (0, 3, 5, 7, 9, 20))
def test_survivor_takes_over_if_a_node_dies_during_a_split(dead, survivor, after_s):
    world = pair(seed=after_s).cut("n1", "n2").run(after_s).power_off(dead)
    world.run(until=lambda: world.online("web") == world.online("db") == survivor, within_s=16 if after_s < 4 else 58)
    assert world.resets == 0


def test_node_that_loses_the_disk_too_is_reset_and_the_other_takes_over():
    world = pair()
    world.partitions["disk1"].unreachable.add("n1")
    world.cut("n1", "n2").run(until=lambda: world.online("web") == "n2", within_s=16)
    assert (world.resets, world.online("db")) == (1, "n2")


def test_no_failback_to_a_node_that_has_joined_through_the_disk():
    world = pair(failback="automatic").power_off("n1")
    world.run(until=lambda: world.online("web") == "n2").cut("n1", "n2").boot("n1").run(120)
    assert (world.joined("n1"), world.online("web"), world.entry("web").epoch) == (True, "n2", 2)
    world.heal().run(until=lambda: world.online("web") == "n1", within_s=120)


def test_last_two_members_of_a_larger_cluster_are_a_pair():
    world = World(1, 10.0).nodes("n1", "n2", "n3").ensemble().group("web", on="n1").group("db", on="n2").settle()
    world.power_off("n3").run(until=lambda: not world.invariants.latest.members["n3"].joined).run(3).codes.clear()
    assert_unharmed(world.cut("n1", "n2").run(70), ("n1", "n2"))


@pytest.mark.parametrize("paths, state", (((), "up"), (("n2:disk1",), "cut-off")))
def test_forecast_keeps_a_member_that_reaches_the_disk(paths, state):
    world = pair()
    failing = (*world.cluster.links, *paths)
    forecast = forecast_outage(world.cluster, world.invariants.latest, ClusterCondition("n1"), failing)
    assert forecast.states == {"n1": "up", "n2": state}
