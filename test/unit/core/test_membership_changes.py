"""Adding and removing nodes never creates a second cluster, or leaves a group active on a removed node."""

from dataclasses import replace

import pytest

from sundog.config.model import NodeSpec
from sundog.core.lead import ledger_planner
from sundog.core.lead.planning_types import LeaderView
from sundog.core.ledger import formats
from sundog.core.ledger.ledger import Ledger, Member
from sundog.core.member.membership import Membership
from sundog.core.messages.frames import GroupReport, Heartbeat, Told
from sundog.core.messages.requests import ApplyConfiguration, RequestEnvelope
from sundog.core.vote.voter_changes import VoterPresence
from unit.core.instant_cluster import CLUSTER, NODES

STORE_IDS = {"n1": "a", "n2": "a"}
ALL = (*NODES, "n4")


def leader_reply(
    ask: RequestEnvelope,
    nodes: tuple[str, ...] = NODES,
    now: float = 20.0,
    away: str = "",
    state: str = "stopped",
) -> Told:
    """Return the reply of the leader n1. n1 and n2 vote; n3 reports web in this `state`, unless it is `away`."""
    ledger = Ledger(
        1,
        1,
        CLUSTER.digest,
        {node: Member("b1", 4096, f"h{node}", node != away) for node in NODES},
        voters=STORE_IDS,
        format=formats.OLDEST,
    )
    peers = Membership(nodes, CLUSTER.timing.timeout_s)
    for node in NODES:
        if node != away:
            reports = (GroupReport("web", 3, state),) if node == "n3" else ()
            peers.record_frame(19.9, "lan", node, "b1")
            peers.record_heartbeat(
                node, "b1", 4096, Heartbeat(1, 19.9, 1, f"h{node}", reports, formats.SHOWN, CLUSTER.digest)
            )
    cluster = replace(CLUSTER, nodes={node: NodeSpec(node, (), int(node in STORE_IDS)) for node in nodes})
    view = LeaderView(now, "n1", cluster, peers, 10.0, 10.0)
    return ledger_planner.make_plan(
        view, ledger, {ask.id: ("n1", ask)}, {}, VoterPresence(answering=STORE_IDS)
    ).replies[0][1]


def apply_request(*nodes: str, names: tuple[str, ...] = ("n1", "n2")) -> RequestEnvelope:
    """Return a request to apply a configuration. `nodes` lists its nodes if they change."""
    request = ApplyConfiguration("new", nodes=nodes, voters=names, changes_members=bool(nodes))
    return RequestEnvelope("n1:1", request, CLUSTER.digest)


@pytest.mark.parametrize(
    "nodes, names, ok",
    [(ALL, ("disk1",), False), (ALL, ("disk1", "n1"), True), (ALL, (), True), (NODES, ("disk1",), True)],
)
def test_voters_are_not_all_replaced_while_a_node_has_never_started(
    nodes: tuple[str, ...], names: tuple[str, ...], ok: bool
) -> None:
    """The new node would find no voter that has a ledger, and would form a second cluster with the old voters."""
    answer = leader_reply(apply_request(names=names), nodes)
    assert (answer.ok, "second cluster" in answer.text) == (ok, not ok)


def test_node_with_an_unassigned_active_group_is_not_removed_while_it_is_in_contact() -> None:
    answer = leader_reply(apply_request("n1", "n2"), state="online")
    assert (
        not answer.ok
        and "n3 cannot leave the cluster yet: it has active groups that are not assigned to it: web" in answer.text
    )
    assert (
        leader_reply(apply_request("n1", "n2")).ok
        and leader_reply(apply_request("n1", "n2"), now=22.0, state="online").ok
    )
