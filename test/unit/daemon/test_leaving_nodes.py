"""The progress of a drain, the verdict on switching a node off, and the outlook for the groups of a silent node."""

import asyncio
from dataclasses import asdict, replace
from types import SimpleNamespace

import pytest

from sundog.config.model import LanLink, NodeSpec, ReplicaSpec
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.ledger._node_readiness import decode_by_node
from sundog.core.ledger.ledger import OFFLINE, ONLINE, STARTING, STOP_FAILED, GroupEntry, Stray
from sundog.core.ledger.maintenance import record_key
from sundog.core.ledger.replicas import ReplicaRecord
from sundog.core.messages import effects, events
from sundog.core.messages.replicas import FOREIGN, UNKNOWN, LocalCopy
from sundog.core.messages.requests import BeginMaintenance
from sundog.core.placement.constraints import NodeConditions
from sundog.core.placement.survivor_forecast import ClusterCondition
from sundog.core.replica.data_placement import data_objection
from sundog.daemon.operations import placement_forecasts
from sundog.daemon.status import drain_progress
from sundog.daemon.status.silent_nodes import find_silent_nodes
from sundog.health.evidence import Evidence
from unit.core.instant_cluster import CLUSTER
from unit.core.test_maintenance import PATCHING, Site, effects_of

DRAINED = Cause(codes.DRAINED, "n1")
NETWORKED = replace(
    CLUSTER,
    nodes={name: NodeSpec(name, (f"10.0.0.{name[1]}",)) for name in CLUSTER.nodes},
    links={"lan": LanLink("lan", "10.0.0.0/24")},
)
REPLICATED = replace(CLUSTER.groups["web"], replica=ReplicaSpec("data", "tank/web", 1.0, 0.0))


def silences(site, node):
    return [one.as_reply(site.now) for one in find_silent_nodes(site.nodes[node], site.now)]


def leader_of(site):
    return next(name for name, node in site.nodes.items() if node.leader == name)


def test_the_countdown_ends_when_the_groups_fail_over_also_if_the_leader_has_died():
    site = Site().run(5)
    assert leader_of(site) == "n1" and silences(site, "n1") == []
    assert site.ask(BeginMaintenance(PATCHING, group="mid"))[0]
    del site.nodes["n1"]
    died_at = site.now
    site.run(1.6)
    leader = leader_of(site)
    (row,) = silences(site, leader)
    assert (row["node"], row["groups"]) == ("n1", {"big": "failover", "web": "failover", "mid": "suspended"})
    assert row["silent_s"] == pytest.approx(site.now - died_at, abs=0.25)
    site.run(row["expires_in_s"] - 0.1)
    assert site.nodes[leader].ledger.groups["web"].owner == "n1"
    site.run(0.2)
    assert site.nodes[leader].ledger.groups["web"].owner != "n1" and silences(site, leader) == []


def test_there_is_never_a_countdown_without_quorum():
    site = Site().run(5)
    del site.nodes["n2"], site.nodes["n3"]
    for _ in range(60):
        assert all(row["expires_in_s"] is None for row in silences(site.run(0.05), "n1"))
    assert [row["node"] for row in silences(site, "n1")] == ["n2", "n3"]


@pytest.mark.parametrize(
    "changes, outlook",
    [
        ({"fence": {"n1": ()}, "recovery": replace(CLUSTER.recovery, fencing="required")}, "fencing"),
        ({"groups": {"web": replace(CLUSTER.groups["web"], nodes=("n1",))}}, "no-standby"),
    ],
)
def test_a_group_that_will_not_fail_over_at_the_expiry_says_so(changes, outlook):
    class Changed(Site):
        cluster = replace(CLUSTER, **changes)

    site = Changed().run(5)
    del site.nodes["n1"]
    (row,) = silences(site, leader_of(site.run(1.6)))
    assert row["groups"] == {"web": outlook}


@pytest.fixture(scope="module")
def ledger():
    return replace(Site().run(5).nodes["n1"].ledger, groups={}, maintenance={record_key(node="n1"): PATCHING})


def hazards(ledger, entry, group=CLUSTER.groups["web"], silent=()):
    cluster = replace(NETWORKED, groups={"web": group})
    ledger = replace(ledger, groups={"web": entry})
    rows = drain_progress.list_groups(cluster, ledger, NodeConditions(), "n1", {})
    present = ClusterCondition("n2", frozenset(silent))
    return [one["code"] for one in drain_progress.find_hazards(cluster, ledger, present, "n1", rows)]


def test_a_node_is_safe_only_without_groups_data_and_a_needed_vote(ledger):
    moved = GroupEntry(state=ONLINE, owner="n2").with_causes(DRAINED)
    assert hazards(ledger, moved) == []
    assert hazards(replace(ledger, maintenance={}), moved) == ["not-drained"]
    assert hazards(ledger, replace(moved, owner="n1")) == ["groups-left"]
    assert hazards(ledger, replace(moved, state=STARTING)) == ["groups-left"]
    assert hazards(ledger, replace(moved, strays=(Stray("n1", False),))) == ["stray"]
    assert hazards(ledger, moved, silent=["n3"]) == ["vote-needed"]
    record = ReplicaRecord("tank/web", 0.0, source="n1")
    stopped = GroupEntry(state=OFFLINE, owner="n1", wanted=OFFLINE, replica=record)
    assert hazards(ledger, stopped, REPLICATED) == ["replica-source"]
    assert hazards(ledger, replace(stopped, replica=replace(record, final={"n2": 7})), REPLICATED) == []


def test_two_drained_nodes_are_not_both_safe_if_quorum_needs_one(ledger):
    both = replace(ledger, maintenance={**ledger.maintenance, record_key(node="n3"): PATCHING})
    moved = GroupEntry(state=ONLINE, owner="n2")
    assert hazards(both, moved) == ["other-drains"]
    assert hazards(both, moved, silent=["n3"]) == ["vote-needed"]


@pytest.mark.parametrize("dead, expected", [(None, []), ("n3", ["vote-needed"])])
def test_the_vote_of_a_node_that_has_just_died_does_not_count(monkeypatch, dead, expected):
    site = Site().run(5)
    assert site.ask(BeginMaintenance(PATCHING, node="n2"))[0]
    site.run(5)

    async def request(query):
        site.count += 1
        site.submit("n1", events.Requested(f"n1:{site.count}", query))
        site.run(0.05)
        reply = effects_of(effects.AnswerRequest, site.done["n1"])[-1]
        return asdict(reply.findings)

    async def sleep(seconds):
        site.run(seconds)

    monkeypatch.setattr(placement_forecasts.asyncio, "sleep", sleep)
    daemon = SimpleNamespace(
        cluster=NETWORKED,
        rollout=SimpleNamespace(cluster=NETWORKED),
        node=site.nodes["n1"],
        loop=SimpleNamespace(time=lambda: site.now),
        request=request,
        list_relayed_nodes=list,
        assess_health=lambda: SimpleNamespace(
            evidence=Evidence(NETWORKED, site.nodes["n1"].ledger, "n1", True, None, {})
        ),
    )
    site.nodes.pop(dead, None)
    reply = asyncio.run(placement_forecasts.get_drain_status(SimpleNamespace(daemon=daemon), "n2"))
    assert [one["code"] for one in reply["hazards"]] == expected


@pytest.mark.parametrize("state, expected", [(ONLINE, ["groups-left"]), (STOP_FAILED, ["groups-left"]), (OFFLINE, [])])
def test_a_group_that_only_the_ledger_has_keeps_its_node_on(ledger, state, expected):
    ledger = replace(ledger, groups={"unknown": GroupEntry(state=state, owner="n1")})
    found = drain_progress.find_hazards(NETWORKED, ledger, ClusterCondition("n2"), "n1", [])
    assert [one["code"] for one in found] == expected


def test_blocked_groups_come_first(ledger):
    here = GroupEntry(state=ONLINE, owner="n1")
    entries = {
        "moved": replace(here, owner="n2").with_causes(DRAINED),
        "other": replace(here, owner="n2"),
        "next": here,
        "used": here.with_causes(Cause(codes.STOP_ABORTED, detail="bash")),
        "unready": here,
    }
    cluster = replace(CLUSTER, groups={name: replace(CLUSTER.groups["web"], name=name) for name in entries})
    nodes = NodeConditions({"n3": "it is down"}, decode_by_node({"n2": {"unready": "no pool"}}))
    rows = drain_progress.list_groups(cluster, replace(ledger, groups=entries), nodes, "n1", {})
    assert [(row["group"], row["step"], row["code"]) for row in rows] == [
        ("used", "blocked", "in-use"),
        ("unready", "blocked", "no-node"),
        ("next", "waiting", ""),
        ("moved", "done", ""),
    ]


def test_a_standby_without_its_pool_is_not_blamed_for_a_silent_service():
    entry = GroupEntry(replica=ReplicaRecord("tank/web", 0.0))
    group = replace(REPLICATED, nodes=("n1", "n2"))
    copies = {"n1": LocalCopy(FOREIGN), "n2": LocalCopy(UNKNOWN)}
    for node in group.nodes:
        verdict = data_objection(group, entry, node, True, copies)
        assert "could not read tank/web" in verdict and "report" not in verdict
