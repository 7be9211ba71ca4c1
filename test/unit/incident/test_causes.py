"""Failures share an incident only if they share a cause, and each group has its own cause."""

import pytest

from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.incident import queries
from unit.incident.history_cluster import Cluster
from virtual import threads
from virtual.site import VirtualSite, scenario


@pytest.fixture
def cluster(tmp_path):
    cluster = Cluster(tmp_path)
    cluster.start("web", "n1", Cause(codes.FIRST_START))
    cluster.now += 1000
    yield cluster
    cluster.close()


def fail_check(cluster, group, node="n1", **check):
    cluster.now += 5
    cluster[node].says("RESOURCE-ILL", group, **check)
    cluster.now += 2
    cluster[node].says("RESOURCE-WELL", group, **check)


def subjects(cluster):
    return [
        [group["group"] for group in one["groups"]] + [node["node"] for node in one["nodes"]]
        for one in cluster.incidents()
    ]


def test_unrelated_failures_within_a_minute_are_separate_incidents(cluster):
    cluster.group("db", "stopping", Cause(codes.MOVE_REQUESTED, "n2"), target="n2")
    cluster.group("db", "starting", Cause(codes.MOVED, "n1"), owner="n2", epoch=2, target=None)
    cluster.start("db", "n1", Cause(codes.FAILED, "n2", resource="server", detail="bad script"))
    fail_check(cluster, "db", resource="server")
    fail_check(cluster, "web", resource="server")
    assert subjects(cluster) == [["db"], ["db"], ["web"]]
    assert ["bad script" in one["groups"][0]["cause"] for one in cluster.incidents()] == [True, False, False]


def test_a_failure_that_repeats_continues_its_incident_across_that_of_another_group(cluster):
    for group in ("db", "web", "db"):
        fail_check(cluster, group, resource="server")
    assert subjects(cluster) == [["db"], ["web"]]


@pytest.mark.parametrize("apart_s, expected", [(40, [["n2"], ["db", "n1"]]), (1, [["db", "n2", "n1"]])])
def test_the_loss_of_a_standby_is_not_the_cause_of_a_failover(cluster, apart_s, expected):
    cluster.commit(members=cluster.without("n2"))
    cluster.now += apart_s
    cluster.cut_power("n1", "n3")
    assert subjects(cluster) == expected
    last = cluster.incidents()[-1]
    assert last["cause"] == last["groups"][0]["cause"] and last["cause"].startswith("n1 ")


def test_a_failed_check_does_not_join_the_loss_of_another_node(cluster):
    cluster.commit(members=cluster.without("n2"))
    fail_check(cluster, "db", resource="server")
    assert subjects(cluster) == [["n2"], ["db"]]


def test_the_groups_of_a_rebooted_node_share_an_incident(cluster):
    for group in ("db", "web"):
        cluster.start(group, "n2", Cause(codes.NODE_REBOOTED, "n1"), takes_s=20, force=True)
    assert subjects(cluster) == [["db", "web"]]


def test_a_group_that_follows_its_partner_shares_the_incident_with_its_own_cause(cluster):
    cluster.move("db", "n2", Cause(codes.FAILED, "n1", resource="server", detail="bad script"))
    cluster.move("web", "n2", Cause(codes.FOLLOWS_PARTNER, group="db"))
    (incident,) = cluster.incidents()
    db, web = incident["groups"]
    assert "bad script" in db["cause"] and "bad script" not in web["cause"] and web["cause"] in incident["text"]


@pytest.mark.slow
@scenario
def test_a_failed_start_and_a_crash_on_another_node_are_separate_incidents_of_whole_coordinators(tmp_path):
    site = VirtualSite(tmp_path, ("n1", "n2", "n3")).boot()
    site["n2"].resource("tcp", "server").start_error = "bad script"
    site.sh("n1", "sundog group move tcp --node n2", check=False)
    site.until("the group is back", lambda: site.owner("n3") == "n1")
    threads.sleep(10)
    site["n1"].smf.end_processes("tcp", "server")
    threads.sleep(20)
    incidents = queries.incidents(str(tmp_path / "n3/var"), 10)["incidents"]
    assert ["bad script" in one["groups"][0]["cause"] for one in incidents] == [True, False]
