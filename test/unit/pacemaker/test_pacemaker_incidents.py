"""The agent writes a history, and the coordinator's readers make incidents and downtime of it."""

import pytest

from sundog.incident import queries
from sundog.incident.history_files import read_history
from sundog.incident.render import format_duration
from sundog.pacemaker.history_records import HistoryDeriver
from unit.pacemaker.offline_cluster import dummy, group, running_agent
from unit.pacemaker.test_pacemaker_alerts import SETTINGS, fail_app, start_alertd

pytestmark = pytest.mark.full


def list_incidents(agent):
    agent.status()
    return queries.incidents(str(agent.cluster.directory), 100, planned=True)["incidents"]


def test_a_failure_a_planned_move_and_a_lost_node(start):
    cluster, agent = start(group("web", dummy("app"), migration_threshold=1), nodes=("n1", "n2", "n3"))
    assert list_incidents(agent) == []
    fail_app(cluster, 1)
    (failed,) = list_incidents(agent)
    assert failed["headline"] == "resource app of web failed on n1; web failed over to n2"
    assert failed["entries"][0]["heard_s"] >= 10  # the interval of the monitor
    agent.request("move", node="n3")
    cluster.settle()
    assert [one["asked"] for one in list_incidents(agent)] == [False, True]
    agent.until(lambda: not cluster.constraints())
    cluster.settle("--node-down=n3")
    _, _, lost = list_incidents(agent)
    assert lost["headline"] == "web failed over to n2; n3 is down" and lost["groups"][0]["at_least"]
    assert [one["id"] for one in agent.ask("incidents")["incidents"]] == [failed["id"], lost["id"]]
    (row,) = agent.ask("availability")["groups"]
    assert (row["failovers"], row["standbys"]["ready"]) == (2, [])
    assert row["unplanned_s"] == pytest.approx(sum(one["groups"][0]["away_s"] for one in (failed, lost)), abs=0.2)
    assert agent.ask("outages")["outages"]["1d"]["web"]["failovers"] == 2
    # A restarted agent repeats nothing.
    assert HistoryDeriver(read_history(str(cluster.directory))).derive_records(agent.agent.view) == []


def test_an_incident_is_open_until_the_restart_and_a_double_run_is_critical(start):
    cluster, agent = start()
    cluster.inject("--op-inject=app_monitor_10000@n1=7")
    assert [one["ended"] for one in list_incidents(agent)] == [None]
    cluster.settle()
    assert [one["groups"][0]["state"] for one in list_incidents(agent)] == ["serves"]
    cluster.inject("--op-inject=app_start_0@n2=0")
    twice = list_incidents(agent)[-1]
    assert (twice["severity"], twice["double_run"]["nodes"]) == ("error", ["n1", "n2"])


def test_a_restart_while_the_agent_is_down_makes_the_downtime_a_lower_bound(start):
    cluster, agent = start()
    agent.stop()
    with cluster.editing() as cib:  # A cleanup replaces the start with a probe.
        cib.find(".//node_state[@uname='n1']//lrm_rsc_op[@id='data_last_0']").set("operation", "monitor")
    with running_agent(cluster) as agent:
        assert list_incidents(agent) == []
    fail_app(cluster, 1)
    for _ in range(2):
        with running_agent(cluster) as agent:
            (incident,) = list_incidents(agent)
            assert incident["ended"] and "the agent could not read" in incident["cause"]
            assert agent.ask("outages")["outages"]["1d"]["web"]["at_least"]
            assert agent.ask("availability")["groups"][0]["percent"] is None


def test_alerts_give_the_downtime_of_the_incident(start, monkeypatch):
    settings = SETTINGS.replace("}", ", when: [moved, down]}")
    cluster, agent = start(group("web", dummy("app"), migration_threshold=1), settings=settings)
    collect = start_alertd(cluster, agent, monkeypatch, lambda one: one)
    cluster.call("crm_attribute", "--node=n2", "--name=standby", "--update=on")
    fail_app(cluster, 1)
    assert [one.resolved for one in collect()] == [False]
    cluster.call("crm_attribute", "--node=n2", "--name=standby", "--delete")
    cluster.settle()
    moved, resolved = collect()
    away_s = list_incidents(agent)[0]["groups"][0]["away_s"]
    assert moved.facts["groups"][0]["away_s"] == away_s
    assert all(f"Downtime: {format_duration(away_s)}\n" in one.text for one in (moved, resolved))
