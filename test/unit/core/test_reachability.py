"""The decision whether a node is cut off from a network."""

import pytest

from sundog.core.member.reachability import Contact, NetworkLoss, judge_network

STEADY = Contact(last_s=1, first_s=1000)
LOST_ROUTER = Contact(last_s=60, first_s=1000, is_router=True)
CUT_OFF = NetworkLoss(60, ("n2",))


@pytest.mark.parametrize(
    ("own", "theirs", "expected"),
    [
        pytest.param({"a": LOST_ROUTER}, {"a": STEADY}, CUT_OFF, id="only-the-other-hears-the-router"),
        pytest.param({"a": LOST_ROUTER, "b": STEADY}, {"a": STEADY}, CUT_OFF, id="nodes-do-not-replace-the-router"),
        pytest.param({"a": Contact(60, 1000)}, {"a": STEADY}, CUT_OFF, id="third-node"),
        pytest.param({"a": Contact(60, 1000), "b": STEADY}, {"a": STEADY}, None, id="one-of-two-nodes"),
        pytest.param({"a": LOST_ROUTER, "b": Contact(1, 9, True)}, {"a": STEADY}, None, id="one-of-two-routers"),
        pytest.param({"a": LOST_ROUTER}, {"b": STEADY}, None, id="different-routers"),
        pytest.param({"a": LOST_ROUTER}, {"a": Contact(8, 1000)}, None, id="old-evidence"),
        pytest.param({"a": LOST_ROUTER}, {"a": Contact(1, 29)}, None, id="just-returned-there"),
        pytest.param({"a": LOST_ROUTER}, {"a": Contact(1, 31)}, CUT_OFF, id="long-returned-there"),
        pytest.param({"a": Contact(15, 1000, True)}, {"a": STEADY}, None, id="short-pause"),
        pytest.param({"a": LOST_ROUTER}, None, None, id="no-reply"),
        pytest.param({}, {"a": STEADY}, None, id="never-answered"),
    ],
)
def test_cut_needs_another_node_that_hears_the_missed_neighbour(own, theirs, expected):
    assert judge_network(own, {"n2": theirs}, False, 10) == expected


def test_pause_within_the_timeout_is_no_cut():
    assert judge_network({"a": LOST_ROUTER}, {"n2": {"a": STEADY}}, False, 60) is None


@pytest.mark.parametrize(
    ("own", "theirs", "remains"),
    [
        ({"a": LOST_ROUTER}, {"a": LOST_ROUTER}, True),
        ({"a": LOST_ROUTER, "b": STEADY}, None, True),
        ({"a": LOST_ROUTER, "b": STEADY}, {"a": LOST_ROUTER}, False),
        ({"a": Contact(1, 1, True)}, None, False),
    ],
)
def test_cut_ends_only_on_evidence_and_names_no_better_node_without_it(own, theirs, remains):
    assert judge_network(own, {"n2": theirs}, True, 10) == (NetworkLoss(60, ()) if remains else None)
