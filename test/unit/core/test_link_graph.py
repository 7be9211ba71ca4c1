"""A node is isolated only if a majority of the members has kept its links for longer."""

from itertools import combinations

import pytest

from sundog.core.member._link_graph import LinkGraph

MEMBERS = ("n1", "n2", "n3", "n4", "n5")


def play(*phases, members=MEMBERS):
    """Each phase is a duration, and the sides whose nodes reach each other. Return the graph and the time."""
    graph = LinkGraph()
    now = 0
    for length_s, *sides in phases:
        for _ in range(length_s):
            now += 1
            graph.update(now, members, 1.0, sides != [members])
            for pair in (pair for side in sides for pair in combinations(side, 2)):
                graph.record_link(*pair, now)
    return graph, now


def test_minority_is_isolated_although_its_nodes_reach_each_other():
    graph, now = play((5, MEMBERS), (8, MEMBERS[:2], MEMBERS[2:]))
    assert graph.find_isolation(now, "n1") == (5, 8, MEMBERS[2:])
    assert graph.find_isolation(now, "n3") is None


def test_half_of_the_members_is_no_majority():
    graph, now = play((5, MEMBERS[:4]), (4, MEMBERS[:2], MEMBERS[2:4]), members=MEMBERS[:4])
    assert graph.find_isolation(now, "n1") is None


def test_evidence_ends_when_the_majority_loses_its_links_too():
    graph, now = play((5, MEMBERS), (3, MEMBERS[1:]), (6,))
    assert graph.find_isolation(now, "n1") is None


@pytest.mark.parametrize("before", (((5, MEMBERS), (10,)), ()), ids=("switch reboot", "coordinator start"))
def test_last_port_has_a_minute_to_return(before):
    graph, now = play(*before, (55, MEMBERS[1:]))
    assert graph.find_isolation(now, "n1") is None
    graph, now = play(*before, (65, MEMBERS[1:]))
    assert graph.find_isolation(now, "n1").majority == MEMBERS[1:]
