"""Adding and removing nodes never creates a second cluster, or leaves a group active on a removed node."""

from dataclasses import replace

import pytest

from sundog.config.model import NodeSpec
from sundog.core.lead import plan
from sundog.core.lead.draft import LeaderView
from sundog.core.ledger import formats
from sundog.core.ledger.frames import GroupReport, Heartbeat, Told
from sundog.core.ledger.ledger import Ledger, Member
from sundog.core.ledger.requests import ApplyConfiguration, RequestEnvelope
from sundog.core.member.membership import Membership
from sundog.core.vote.electorate import VoterPresence
from unit.core.core_cell import CLUSTER, NODES

LIVES = {"n1": "a", "n2": "a"}
ALL = (*NODES, "n4")


def told(
    ask: RequestEnvelope,
    nodes: tuple[str, ...] = NODES,
    now: float = 20.0,
    away: str = "",
    newest: int = formats.SECOND,
    state: str = "stopped",
) -> Told:
    """Return the reply of the leader n1. n1 and n2 vote; n3 reports web in this `state`, unless it is `away`."""
    ledger = Ledger(
        1,
        1,
        CLUSTER.digest,
        {node: Member("b1", 4096, f"h{node}", node != away) for node in NODES},
        voters=LIVES,
        format=newest,
    )
    peers = Membership(nodes, CLUSTER.timing.timeout_s)
    for node in NODES:
        if node != away:
            reports = (GroupReport("web", 3, state),) if node == "n3" else ()
            peers.record_frame(19.9, "lan", node, "b1")
            peers.record_heartbeat(
                node, "b1", 4096, Heartbeat(1, 19.9, 1, f"h{node}", reports, formats.SHOWN, CLUSTER.digest)
            )
    cluster = replace(CLUSTER, nodes={node: NodeSpec(node, (), int(node in LIVES)) for node in nodes})
    view = LeaderView(now, "n1", cluster, peers, 10.0, 10.0)
    return plan.make_plan(view, ledger, {ask.id: ("n1", ask)}, {}, VoterPresence(answering=LIVES)).replies[0][1]


def asks(*nodes: str, names: tuple[str, ...] = ("n1", "n2")) -> RequestEnvelope:
    """Return a request to apply a configuration. `nodes` lists its nodes if they change."""
    request = ApplyConfiguration("new", nodes=nodes, voters=names, changes_members=bool(nodes))
    return RequestEnvelope("n1:1", request, CLUSTER.digest)


@pytest.mark.parametrize(
    "nodes, names, ok",
    [(ALL, ("disk1",), False), (ALL, ("disk1", "n1"), True), (ALL, (), True), (NODES, ("disk1",), True)],
)
def test_not_all_who_vote_are_replaced_while_a_node_has_yet_to_start_for_the_first_time(
    nodes: tuple[str, ...], names: tuple[str, ...], ok: bool
) -> None:
    """The new node would find no voter that has a ledger, and would form a second cluster with the old voters."""
    answer = told(asks(names=names), nodes)
    assert (answer.ok, "second cluster" in answer.text) == (ok, not ok)


def test_a_node_that_has_something_active_without_right_is_not_taken_out_while_it_is_heard() -> None:
    answer = told(asks("n1", "n2"), state="online")
    assert not answer.ok and "n3 cannot leave the cluster yet: web active there" in answer.text
    assert told(asks("n1", "n2")).ok and told(asks("n1", "n2"), now=22.0, state="online").ok


def test_no_node_comes_while_one_is_away_that_may_be_of_the_first_release_but_that_one_can_be_taken_out() -> None:
    answer = told(asks(*ALL), away="n3", newest=formats.FIRST)
    assert not answer.ok and answer.text.startswith("n3: not heard yet")
    assert told(asks("n1", "n2"), away="n3", newest=formats.FIRST).ok
    assert told(asks("n1", "n2", "n4"), away="n3", newest=formats.FIRST).ok
    assert told(asks(*ALL), away="n3").ok
