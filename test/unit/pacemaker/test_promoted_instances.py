"""No request takes the only promoted instance from a group that should have one."""

import pytest

from unit.pacemaker.offline_cluster import dummy, group, location, meta
from unit.pacemaker.test_pacemaker_requests import refusal

pytestmark = pytest.mark.full

PG = dummy("pg", "Stateful")
DB = f'<clone id="db">{meta("db", promotable="true")}{PG}</clone>'
CLONED_GROUP = DB.replace(PG, group("inner", PG))
BUNDLE = (
    f'<bundle id="db"><podman image="pg" replicas="2" promoted-max="1"/><network control-port="3121"/>{PG}</bundle>'
)
#: A colocation can promote a replica that merely has no score.
NEVER = "-INFINITY"
WITH_WEB = '<rsc_colocation id="with" rsc="db" rsc-role="Promoted" with-rsc="web" score="INFINITY"/>'


def set_promotion_score(cluster, node, score=10):
    cluster.call("crm_attribute", f"--node={node}", "--name=master-pg", f"--update={score}")
    cluster.settle()


def primaries(agent):
    return [node for node, role in agent.status()["groups"]["db"]["active_on"].items() if role == "promoted"]


@pytest.mark.parametrize("resource", [DB, CLONED_GROUP, BUNDLE], ids=["clone", "group", "bundle"])
def test_a_drain_needs_a_replica_that_can_be_promoted(start, resource):
    guests = ("db-0", "db-1") if resource == BUNDLE else ()
    cluster, agent = start(resource, remotes=guests)
    first, second = guests or ("n1", "n2")
    set_promotion_score(cluster, first)
    assert primaries(agent) == ["n1"]
    assert refusal(agent.ask, "maintain", request="suspend", node="n1") == "cannot-place"
    set_promotion_score(cluster, second, 5)
    agent.ask("maintain", request="suspend", node="n1")
    cluster.settle()
    assert primaries(agent) == ["n2"]


def test_a_promotion_that_is_only_planned_counts(start):
    cluster, agent = start(DB)
    cluster.call("crm_attribute", "--node=n1", "--name=master-pg", "--update=10")
    assert refusal(agent.ask, "maintain", request="suspend", node="n1") == "cannot-place"
    agent.ask("maintain", request="suspend", node="n2")


def test_a_demotion_that_happens_anyway_hinders_no_request(start):
    cluster, agent = start(DB + dummy("web"))
    set_promotion_score(cluster, "n1")
    cluster.call("crm_attribute", "--node=n1", "--name=master-pg", "--update=-INFINITY")
    agent.request("offline")
    agent.ask("maintain", request="suspend", node="n1")


def test_a_group_that_the_primary_needs_neither_moves_nor_stops(start):
    cluster, agent = start(DB + dummy("web"), WITH_WEB + location("web", "n1", 50))
    set_promotion_score(cluster, "n2", NEVER)
    set_promotion_score(cluster, "n1")
    for request, node in (("move", "n2"), ("move", ""), ("online", "n2"), ("offline", "")):
        assert refusal(agent.request, request, node=node) == "cannot-place"
    assert "PCMK-COMMAND" not in agent.codes()
    agent.request("offline", "db")
    agent.request("offline")


def test_a_start_does_not_displace_the_primary(start):
    apart = WITH_WEB.replace("INFINITY", "-INFINITY") + location("web", "n2", "-INFINITY")
    cluster, agent = start(DB + dummy("web", target_role="Stopped"), apart)
    set_promotion_score(cluster, "n1")
    assert refusal(agent.request, "online") == "cannot-place"


def test_a_failback_does_not_leave_the_primary_behind(start):
    cluster, agent = start(DB + dummy("web", migration_threshold=1), WITH_WEB + location("web", "n2", "INFINITY"))
    set_promotion_score(cluster, "n2", NEVER)
    agent.ask("maintain", request="suspend", node="n2")
    set_promotion_score(cluster, "n1")
    assert refusal(agent.ask, "maintain", request="resume", node="n2") == "cannot-place"
    cluster.call("crm_attribute", "--node=n2", "--name=standby", "--delete")
    cluster.settle()
    assert primaries(agent) == []
    with cluster.editing() as cib:
        cib.set("crm_feature_set", "3.16.1")  # Without it, Pacemaker ignores fail counts of single operations.
    cluster.settle("--op-inject=web_monitor_10000@n2=7")
    assert primaries(agent) == ["n1"]
    assert refusal(agent.request, "clear") == "cannot-place"


@pytest.mark.parametrize("scope", [{}, {"group": "db"}], ids=["cluster", "group"])
def test_maintenance_that_holds_the_primary_on_a_drained_node_does_not_end(start, scope):
    cluster, agent = start(DB)
    set_promotion_score(cluster, "n1")
    agent.ask("maintain", request="suspend", **scope)
    agent.ask("maintain", request="suspend", node="n1")
    agent.ask("maintain", request="suspend", for_s=1, **scope)
    agent.until(lambda: {"PCMK-REFUSED", "PCMK-EXPIRED"}.intersection(agent.codes()))
    (overdue,) = (one for one in agent.status()["problems"] if one["code"] == "maintenance" and not one["planned"])
    assert "db without a promoted instance" in overdue["message"]
    assert refusal(agent.ask, "maintain", request="resume", **scope) == "cannot-place"
    agent.ask("maintain", request="resume", node="n1")
    agent.ask("maintain", request="resume", **scope)
    cluster.settle()
    assert primaries(agent) == ["n1"]
