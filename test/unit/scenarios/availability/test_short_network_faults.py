"""A network fault that ends within three timeouts resets no host, and one that lasts still ends in a failover."""

from contextlib import closing

import pytest

from source_tree import TOP
from virtual.comparison.libraries import find_library
from virtual.comparison.scenario import (
    ADDRESSED,
    BOTH,
    DISK,
    REPLICATED,
    STOP_FAILS_IF_DOWN,
    STOP_NEEDS_NETWORK,
    UNWATCHED,
    ZONES,
    Group,
    PathQuality,
    Scenario,
    Trouble,
)

pytestmark = pytest.mark.full
THREE = ("n1", "n2", "n3")
FOUR = (*THREE, "n4")
LEADER = "n1"
MEMBER = "n2"


@pytest.fixture(scope="module")
def play():
    """A function that returns what clients see while each node runs a group of one kind."""
    with closing(find_library(str(TOP))) as library:

        def play_troubles(*troubles, kind=ADDRESSED, nodes=THREE, delay_s=0.002, **habits):
            groups = [Group(node, kind, nodes[index:] + nodes[:index], **habits) for index, node in enumerate(nodes)]
            if kind == REPLICATED:
                groups = [groups[0]._replace(name="db", nodes=nodes[:2])]
            paths = tuple(PathQuality(node, delay_s) for node in nodes)
            outcome = library.play(Scenario(0, nodes, LEADER, DISK, paths, tuple(groups), troubles))
            assert not outcome.error and not outcome.second_copies, outcome.describe()
            return outcome

        yield play_troubles


def unplug(lasts_s, *nodes, at_s=0.0):
    return Trouble("unplug", at_s, lasts_s, nodes, BOTH)


def assert_no_reset(outcome, longest_s, *affected):
    """Only the groups of the affected nodes are down, each for at most this long."""
    assert not outcome.resets, outcome.describe()
    assert {outage.group for outage in outcome.outages} <= set(affected), outcome.describe()
    assert all(outcome.measure_downtime_s(group) <= longest_s for group in affected), outcome.describe()


@pytest.mark.parametrize("node", (LEADER, MEMBER))
def test_node_that_loses_both_networks_hands_its_group_over(play, node):
    assert_no_reset(play(unplug(12.0, node)), 12.0, node)


@pytest.mark.parametrize("rack", (FOUR[:2], FOUR[2:]))
def test_two_of_four_nodes_outlast_the_restart_of_their_switch(play, rack):
    assert_no_reset(play(unplug(15.0, *rack), nodes=FOUR), 12.0, *rack)


@pytest.mark.parametrize("lasts_s", (12.0, 30.0))
def test_zones_that_watch_no_network_stay_until_the_frames_return(play, lasts_s):
    outcome = play(Trouble("drop_traffic", 0.0, lasts_s, (MEMBER,), BOTH), kind=ZONES)
    assert_no_reset(outcome, lasts_s + 0.2, MEMBER)


@pytest.mark.parametrize("kind", (ZONES, ADDRESSED))
def test_packet_filter_between_the_nodes_stops_nothing(play, kind):
    assert_no_reset(play(Trouble("filter_input", 0.0, 20.0, (MEMBER,), BOTH, ("n1", "n3")), kind=kind), 0.0)


def test_unplugged_leader_survives_with_a_slow_disk(play):
    assert_no_reset(play(unplug(20.0, LEADER), delay_s=0.12), 25.0, LEADER)


def test_hanging_stop_fails_over_after_the_grace_and_two_more_timeouts(play):
    outcome = play(unplug(60.0, MEMBER), stop_habit=STOP_NEEDS_NETWORK)
    assert [reset.node for reset in outcome.resets] == [MEMBER]
    assert outcome.resets[0].at_s > 30.0 and outcome.measure_downtime_s(MEMBER) < 53.0, outcome.describe()


def test_each_node_has_its_own_grace(play):
    five = (*FOUR, "n5")
    outcome = play(unplug(90.0, MEMBER), unplug(25.0, "n3", at_s=45.0), kind=UNWATCHED, nodes=five)
    assert [reset.node for reset in outcome.resets] == [MEMBER], outcome.describe()


def test_node_that_has_returned_gets_the_whole_grace_again(play):
    outcome = play(unplug(25.0, MEMBER), unplug(25.0, MEMBER, at_s=40.0), kind=UNWATCHED)
    assert_no_reset(outcome, 50.4, MEMBER)


def test_owner_of_a_replica_keeps_its_lease_while_max_loss_allows(play):
    outcome = play(unplug(12.0, LEADER), kind=REPLICATED)
    assert_no_reset(outcome, 16.0, "db")


def test_group_leaves_a_second_unplugged_owner_although_the_first_was_reset_for_the_same_fault(play):
    broken = Trouble("break_application", 0.0, 90.0, ("n1",), group="n1")
    second = []
    for node in ("n2", "n3"):  # the group goes to the first that is known to reach the network
        outcome = play(unplug(90.0, "n1"), broken, unplug(25.0, node, at_s=30.0), stop_habit=STOP_FAILS_IF_DOWN)
        assert [reset.node for reset in outcome.resets] == ["n1"], outcome.describe()
        second += [outage for outage in outcome.outages if outage.group == "n1" and outage.node == node]
    assert second and all(outage.until_s - outage.at_s < 15.0 for outage in second), second
