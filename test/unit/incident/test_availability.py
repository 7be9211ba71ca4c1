"""The availability of groups: from a cluster's history, and from real coordinators."""

import asyncio
import json
import time

import pytest

from sundog.cli.main import run
from sundog.cli.parts.availability_table import format_percent
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.incident.availability import DAY_S, read_availability, tally_outages
from sundog.incident.model import DOWN, SERVES
from sundog.incident.outage_record import Outage
from unit.incident.history_cluster import Cluster
from virtual.three_nodes import run_on_three_nodes

NOW = 20_000 * DAY_S + 600


def stamp(seconds_ago):
    return time.strftime("%Y-%m-%dT%H:%M:%S.000Z", time.gmtime(NOW - seconds_ago))


def figures(ended_ago_s, downtime_s, state=SERVES, first_seen_ago_s=40 * DAY_S):
    ended = stamp(ended_ago_s) if state == SERVES else ""
    outage = Outage("db", "", ended, downtime_s or 0.0, downtime_s is None)
    return tally_outages(["db"], [{"group": "db", "time": stamp(first_seen_ago_s)}], [outage], NOW)["db"]


def test_an_outage_over_midnight_counts_on_both_days():
    found = figures(500, 300)
    assert [day["unplanned_s"] for day in found["days"]] == [200, 100]
    assert found["percent"] == pytest.approx(100 - 100 * 300 / (30 * DAY_S))


def test_only_the_part_of_an_outage_within_thirty_days_counts():
    assert figures(30 * DAY_S - 60, 1000)["unplanned_s"] == 60
    assert figures(31 * DAY_S, 1000)["days"] == []


def test_an_open_outage_counts_until_now_and_a_new_group_only_for_its_age():
    found = figures(100, 100, DOWN, first_seen_ago_s=400)
    assert (found["unplanned_s"], found["percent"]) == (100, 75)


def test_availability_is_unknown_without_evidence():
    found = figures(100, None)
    assert (found["unmeasured"], found["percent"]) == (1, None)
    assert tally_outages(["new"], [], [], NOW)["new"]["percent"] is None


def test_a_short_outage_is_not_rounded_away():
    assert format_percent(figures(100, 0.2)["percent"]) == "99.999 %"


def test_a_power_cut_is_a_failover_and_a_switchover_is_planned(tmp_path, monkeypatch):
    cluster = Cluster(tmp_path)
    try:
        cluster.cut_power("n1", "n2")
        cluster.now += 1000
        cluster.move("db", "n3", Cause(codes.MOVE_REQUESTED, "n3"))
        monkeypatch.setattr("time.time", cluster["n3"].clock.time_of_day)
        found = read_availability(str(cluster["n3"].folder), ["db"])["groups"]["db"]
    finally:
        cluster.close()
    assert (found["failovers"], found["planned_s"]) == (1, 1.5)
    assert found["unplanned_s"] > 0 and 90 < found["percent"] < 100


@pytest.mark.slow
def test_every_node_reports_the_standbys_as_the_leader_sees_them(tmp_path, capsys):
    async def scene(cluster):
        await cluster.until(lambda: cluster.entry("n1").state == "online" and cluster.entry("n1").owner == "n1")
        await cluster.until(
            lambda: all(len(one.run.node.ledger.members) == len(cluster.machines) for one in cluster.machines)
        )
        assert (await cluster["n3"].ask(op="maintain", request="suspend", node="n2", reason="patching"))["ok"]
        for node in ("n1", "n2", "n3"):
            (web,) = (await cluster[node].ask(op="availability"))["groups"]
            assert (web["standbys"]["ready"], list(web["standbys"]["not_ready"])) == (["n3"], ["n2"])

        async def command(*words):
            status = await asyncio.to_thread(run, ["--control", cluster["n3"].control, "incident", *words])
            return status, capsys.readouterr()

        status, output = await command("availability")
        assert status == 0 and "1/2" in output.out and "web cannot run on n2: " in output.out
        assert json.loads((await command("availability", "web", "--json"))[1].out)["groups"][0]["failovers"] == 0
        status, output = await command("availability", "wev")
        assert status != 0 and "there is no group" in output.err

    run_on_three_nodes(tmp_path, scene)


def test_a_power_cut_of_all_nodes_is_not_a_short_outage(tmp_path, monkeypatch):
    cluster = Cluster(tmp_path)
    try:
        cluster.now += 3600
        for node in cluster.nodes.values():
            node.chronicle.close()
            node.boot()
            node.looks("")
        cluster.now += 5
        for node in cluster.nodes.values():
            node.looks("n1")
        cluster.start("db", "n1", Cause(codes.NODE_REBOOTED, "n1"), force=True)
        cluster.merge()
        cluster.now += 120
        cluster.cut_power("n1", "n2")  # this one is measured
        cluster.merge()
        monkeypatch.setattr("time.time", cluster["n3"].clock.time_of_day)
        found = [read_availability(str(node.folder), ["db"])["groups"]["db"] for node in (cluster["n2"], cluster["n3"])]
    finally:
        cluster.close()
    assert [(one["percent"], one["unmeasured"], one["failovers"]) for one in found] == [(None, 1, 1)] * 2
