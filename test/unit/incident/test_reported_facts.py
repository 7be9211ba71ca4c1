"""Incidents, timelines and the journal name what really happened, on whole coordinators."""

import math
from asyncio import sleep

import pytest

from sundog.incident.timestamps import parse_timestamp
from sundog.monitord.health_state import GOOD, UNKNOWN, ProbeResult
from sundog.net._forwarding import IndirectPaths
from sundog.unavailability import Unavailability
from unit.daemon.reachability.test_cut_off_owner import SITES
from unit.incident.test_lost_quorum import list_incidents
from unit.incident.test_outages import BROKEN, expect_outage, run
from virtual.cluster import run_cluster
from virtual.shapes import SHAPES
from virtual.two_sites import run_on_sites

pytestmark = pytest.mark.slow


async def expect_one_move(machine, group, source, target):
    timeline = await machine.ask(op="timeline", group=group)
    _, move = timeline["moves"]
    assert (move["from"], move["to"]) == (source, target)
    moved_s = sum(phase["took_s"] for phase in move["phases"])
    (outage,) = timeline["outages"]
    assert outage["min_s"] - 0.5 < moved_s < (outage["max_s"] or math.inf)
    assert move["at_least"] or moved_s == pytest.approx(move["away_s"], abs=0.5)
    return [phase["kind"] for phase in move["phases"]]


def test_site_switchover_is_one_move(tmp_path):
    async def scene(cluster):
        await cluster.site("switchover", "west", "--yes")
        assert await expect_one_move(cluster["n3"], "db", "n1", "n3") == ["stopped", "passed on", "started"]

    run_on_sites(tmp_path, scene)


@pytest.mark.parametrize("target", ["n2", "n3"], ids=["failover", "takeover"])
def test_start_on_a_replica_gives_the_time_of_its_last_round(tmp_path, target):
    async def scene(cluster):
        await sleep(3)
        cluster["n1"].power_off()
        taken_at = cluster.copies[target].created
        if target == "n3":
            cluster.lose_east()
            await cluster.site("takeover", "west", "--yes")
        await cluster.until(lambda: cluster.owners() == [target] * 2)
        await sleep(3)
        (incident,) = await list_incidents(cluster["n3"])
        (loss,) = (loss for group in incident["groups"] for loss in group["lost_writes"])
        assert parse_timestamp(loss["last_round"]) == taken_at
        assert f"the last round of db on {target} is from" in incident["text"]
        await expect_one_move(cluster["n3"], "db", "n1", target)

    run_on_sites(tmp_path, scene)


def test_loss_of_a_node_is_open_until_it_returns(tmp_path):
    async def scene(cluster):
        cluster["n2"].power_off()
        await sleep(7)
        assert [(one["open"], one["lasted"]) for one in await list_incidents(cluster["n1"])] == [(True, "ongoing")]
        cluster["n2"].boot()
        await sleep(3)
        assert [one["open"] for one in await list_incidents(cluster["n1"])] == [False]

    run(tmp_path, scene)


def test_node_that_only_the_leader_cannot_hear_is_not_called_lost(tmp_path, monkeypatch):
    monkeypatch.setattr(IndirectPaths, "record_sending", lambda *_: None)  # a forwarder avoids the incident

    async def scene(cluster):
        await cluster.until(lambda: cluster.is_online("db", "n1"))
        await sleep(5)
        cluster.partition(["n1"], ["n2", "n3"], link="public")
        await sleep(16)
        (incident,) = (one for one in await list_incidents(cluster["n2"]) if one["nodes"])
        assert incident["headline"] == "n1 is cut off from n3"
        assert "n2 still hears" in incident["cause"] and "lost" not in incident["text"]

    run_cluster(tmp_path, SITES, scene)


@pytest.mark.parametrize("leave", ["shut_down", pytest.param("power_off", marks=pytest.mark.full)])
def test_new_leader_does_not_announce_a_start_that_it_has_missed(tmp_path, leave):
    async def scene(cluster):
        getattr(cluster["n1"], leave)()
        await sleep(25)
        cluster["n2"].power_off()
        logged = len(cluster["n1"].entries)
        cluster["n1"].boot()
        await cluster.until(lambda: cluster.is_online("web", "n1"), 120)
        await sleep(5)
        assert {one["node"] for one in cluster["n1"].entries[logged:] if one["code"] == "GROUP-BACK"} == {"n1"}
        assert not (await list_incidents(cluster["n1"]))[-1]["late"]

    run(tmp_path, scene, SHAPES["two nodes and a witness"])


def test_failed_stop_stays_the_cause_when_its_node_returns(tmp_path):
    async def scene(cluster):
        cluster["n1"].resource("web", "data").stop_error = "cannot read the disk"
        cluster["n1"].shut_down(is_reboot=True)
        await sleep(18)
        (incident,) = await list_incidents(cluster["n2"])
        assert incident["headline"] == "web failed over to n2; n1 is back"
        assert "cannot read the disk" in incident["cause"]

    run(tmp_path, scene)


def test_downtime_of_several_outages_is_called_a_sum(tmp_path):
    async def scene(cluster):
        owner = cluster["n1"]
        owner.resource("web", "app").during_start = owner.check_results.clear
        for _ in range(2):
            owner.check_results["web.page"] = BROKEN
            await cluster.until(lambda: not owner.check_results)
            await sleep(6)
        (incident,) = await list_incidents(cluster["n2"])
        assert incident["groups"][0]["outages"] == 2 and "the sum of 2 separate outages" in incident["text"]

    run(tmp_path, scene)


@pytest.mark.parametrize(
    "result",
    [
        ProbeResult(GOOD, "no commit", unavailable=Unavailability("no-commit", "no commit")),
        ProbeResult(UNKNOWN, "no answer after the login", timed_out=True),
    ],
    ids=["finding", "timeouts"],
)
def test_outage_that_restarts_nothing_is_an_incident_with_the_diagnosis(tmp_path, result):
    async def scene(cluster):
        owner = cluster["n1"]
        owner.check_results["web.page"] = result
        await sleep(20)
        (incident,) = await list_incidents(cluster["n2"])
        assert incident["open"] and result.text in incident["cause"]
        owner.check_results.clear()
        await expect_outage(cluster, 20, 3)
        assert "RESTARTING" not in owner.codes()

    run(tmp_path, scene)
