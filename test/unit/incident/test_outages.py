"""Every output of every node gives the downtime that a client has seen."""

import asyncio
from pathlib import Path

import pytest

from sundog.incident.timestamps import parse_timestamp
from sundog.monitord.health_state import BAD, ProbeResult
from virtual.cluster import run_cluster
from virtual.shapes import SHAPES, build_nodes

pytestmark = pytest.mark.full

SOURCE = SHAPES["three nodes"].replace("resource: app}", "resource: app, every: 2s, start_wait: 3s}")
BROKEN = ProbeResult(BAD, "no answer")


def now():
    return asyncio.get_running_loop().time()


def run(tmp_path, scene, source=SOURCE):
    async def settled(cluster):
        await cluster.until(lambda: cluster.is_online("web", "n1") and cluster.is_online("db"))
        await asyncio.sleep(12)
        await scene(cluster)

    run_cluster(tmp_path, source, settled)


async def agreed_outages(cluster, group="web"):
    """Return the group's outages, after checking every other output against them."""
    await asyncio.sleep(8)
    machines = [one for one in cluster.machines if one.is_on]
    timelines = [await one.ask(op="timeline", group=group) for one in machines]
    outages = timelines[0]["outages"]
    total = pytest.approx(sum(one["away_s"] for one in outages), abs=0.11)
    at_least = any(one["at_least"] for one in outages)
    for machine, timeline in zip(machines, timelines):
        assert timeline["outages"] == outages
        assert {move["away_s"] for move in timeline["moves"]} <= {None, *(one["away_s"] for one in outages)}
        incidents = (await machine.ask(op="incidents", planned=True, group=group))["incidents"]
        outcomes = [one for incident in incidents for one in incident["groups"] if one["group"] == group]
        assert sum(one["away_s"] for one in outcomes) == total
        assert all(one["state"] == "serves" for one in outcomes)
        assert any(one["at_least"] for one in outcomes) == at_least
        (row,) = (one for one in (await machine.ask(op="availability"))["groups"] if one["group"] == group)
        assert (row["planned_s"] + row["unplanned_s"], row["percent"] is None) == (total, at_least)
        sums = (await machine.ask(op="outages"))["outages"]["1d"].get(group, {})
        assert (sums.get("planned_s", 0) + sums.get("unplanned_s", 0), "at_least" in sums) == (total, at_least)
    logged = [one for machine in cluster.machines for one in machine.entries if one["code"] == "GROUP-BACK"]
    logged = [one for one in logged if one["group"] == group]
    assert (len(logged), sum(one["fields"]["away_s"] for one in logged)) == (len(outages), total)
    assert any("at least" in one["text"] for one in logged) == at_least
    return outages


async def expect_outage(cluster, seen_s, within_s, group="web"):
    (outage,) = await agreed_outages(cluster, group)
    assert outage["away_s"] == pytest.approx(seen_s, abs=within_s)
    assert not outage["at_least"] and not outage["planned"]


async def is_critical(machine):
    return (await machine.status())["health"] == "critical"


async def apply(machine, tmp_path, old, new):
    (tmp_path / "new.yaml").write_text(Path(machine.paths.etc, "cluster.yaml").read_text().replace(old, new))
    ran = await machine.sundog("apply", str(tmp_path / "new.yaml"), "--yes", "--rollback")
    assert machine.run.node.ledger.config_version > 1, ran.out + ran.err


@pytest.mark.parametrize("check", ["web.page", "web.app"])
def test_outage_lasts_through_restarts_and_a_failover_until_the_check_passes(tmp_path, check):
    async def scene(cluster):
        began = now()
        for machine in cluster.machines:
            machine.check_results[check] = BROKEN
        await cluster.until(lambda: "RESOURCE-ILL" in cluster["n1"].codes())
        await asyncio.sleep(1)
        while not cluster.is_online("web", "n2"):
            assert await is_critical(cluster["n3"])
            await asyncio.sleep(0.3)
        assert await is_critical(cluster["n2"]) and await is_critical(cluster["n3"])
        assert [one["ended"] for one in (await cluster["n3"].ask(op="incidents"))["incidents"]] == [None]
        cluster["n2"].check_results.clear()
        await expect_outage(cluster, now() - began, 3 if check == "web.page" else 10)
        assert not await is_critical(cluster["n3"])

    run(tmp_path, scene)


def test_failed_check_runs_at_once_after_the_restart(tmp_path):
    async def scene(cluster):
        owner = cluster["n1"]
        owner.check_results["web.ip"] = BROKEN
        owner.resource("web", "ip").during_start = owner.check_results.clear
        await cluster.until(lambda: not owner.check_results)
        await asyncio.sleep(1)
        assert not await is_critical(owner)
        assert len(await agreed_outages(cluster)) == 1

    run(tmp_path, scene)


def test_outage_outlasts_its_coordinator_and_ends_when_its_check_is_removed(tmp_path):
    source = SOURCE.replace("start_wait: 3s", "start_wait: 60s")

    async def scene(cluster):
        owner = cluster["n1"]
        began = now()
        owner.check_results["web.page"] = BROKEN
        await cluster.until(lambda: "RESTARTING" in owner.codes())
        await asyncio.sleep(3)
        owner.kill()
        await asyncio.sleep(8)
        assert await is_critical(owner)
        await apply(owner, tmp_path, source[source.index("    monitors:") : source.index("  db:")], "")
        await expect_outage(cluster, now() - began, 3)

    run(tmp_path, scene, source)


def test_failed_change_is_an_incident_with_downtime(tmp_path):
    async def scene(cluster):
        times = []
        for machine in cluster.machines:

            def start(machine=machine):
                app = machine.resource("web", "app")
                is_bad = "/opt/app 1" in repr(machine.run.daemon.group_runner.tracks["web"].group)
                app.start_s, app.start_error = (3, "bad option") if is_bad else (0.01, "")
                times.append(clock())

            machine.resource("web", "app").during_start = start
        clock = asyncio.get_running_loop().time
        await apply(cluster["n1"], tmp_path, "/opt/app 0", "/opt/app 1")
        await asyncio.sleep(10)
        assert times[-1] - times[0] > 3
        await expect_outage(cluster, times[-1] - times[0], 1.5)
        (incident,) = (await cluster["n2"].ask(op="incidents"))["incidents"]
        assert "bad option" in incident["text"]

    run(tmp_path, scene)


@pytest.mark.parametrize("lost", [("n1", "n2"), ("n1", "n3"), ("n2", "n3")])
def test_lost_quorum_is_one_measured_outage(tmp_path, lost):
    async def scene(cluster):
        began = now()
        for name in lost:
            cluster[name].power_off()
        await asyncio.sleep(60)
        for name in lost:
            cluster[name].boot()
        await cluster.until(lambda: any(one.runs() for one in cluster.machines))
        seen_s = now() - began
        (outage,) = await agreed_outages(cluster)
        assert outage["min_s"] <= seen_s <= outage["max_s"]
        assert outage["away_s"] == pytest.approx(seen_s, abs=8 if outage["at_least"] else 4)

    run(tmp_path, scene)


def test_reboot_within_the_timeout_counts_from_the_last_heartbeat(tmp_path):
    async def scene(cluster):
        began = now()
        cluster["n1"].reset()
        await asyncio.sleep(1)
        await cluster.until(lambda: any(one.is_on and one.runs() for one in cluster.machines))
        await expect_outage(cluster, now() - began, 3)

    run(tmp_path, scene, SOURCE.replace("timeout: 4s", "timeout: 20s"))


def test_power_cut_of_all_nodes_gives_a_lower_bound(tmp_path):
    async def scene(cluster):
        for machine in cluster.machines:
            machine.power_off()
        await asyncio.sleep(100)
        cluster.boot()
        await cluster.until(lambda: any(one.runs() for one in cluster.machines))
        (outage,) = await agreed_outages(cluster)
        assert outage["at_least"] and 0 < outage["away_s"] < 100
        assert "downtime at least" in (await cluster["n1"].ask(op="incidents", group="web"))["incidents"][-1]["text"]

    run(tmp_path, scene)


def test_refused_stop_is_no_outage_and_a_switchover_is_planned(tmp_path):
    async def scene(cluster):
        host = cluster["n1"].run.daemon.group_runner.host
        host.holders = lambda group, name: ["process 7 (sh)"]
        await cluster["n1"].sundog("group", "move", "web", "--node", "n2")
        assert await agreed_outages(cluster) == []
        assert any("STAYS" in one.codes() for one in cluster.machines)
        del host.holders
        await cluster["n1"].sundog("group", "move", "web", "--node", "n2")
        assert [one["planned"] for one in await agreed_outages(cluster)] == [True]

    run(tmp_path, scene)


def test_restart_by_the_service_manager_is_an_outage(tmp_path):
    async def scene(cluster):
        cluster["n1"].resource("web", "app").start_s = 3
        cluster["n1"].smf.end_processes("web", "app")
        await asyncio.sleep(2)
        assert await is_critical(cluster["n1"])
        await expect_outage(cluster, 3, 0.5)

    run(tmp_path, scene)


@pytest.mark.parametrize("wait_s", [18, 60])
def test_forced_quorum_dates_the_loss_from_the_power_cut(tmp_path, wait_s):
    async def scene(cluster):
        began = now()
        cluster["n1"].power_off()
        cluster["n3"].power_off()
        await asyncio.sleep(wait_s)
        forcing = asyncio.ensure_future(cluster["n2"].sundog("quorum", "force", "--yes"))
        await cluster.until(lambda: cluster["n2"].runs() or forcing.done())
        await cluster.until(cluster["n2"].runs)
        await expect_outage(cluster, now() - began, 2)
        (outage,) = await agreed_outages(cluster)
        (incident,) = (await cluster["n2"].ask(op="incidents", group="web"))["incidents"]
        assert [parse_timestamp(one["since"]) for one in incident["nodes"]] == [
            pytest.approx(parse_timestamp(outage["began"]), abs=2)
        ] * 2

    run(tmp_path, scene)


def test_monitor_that_failed_with_its_suspended_resource_must_pass_too(tmp_path):
    async def scene(cluster):
        owner = cluster["n1"]
        assert (await owner.sundog("resource", "suspend", "web.app", "--reason", "patch", "--for", "1h")).status == 0
        owner.check_results["web.page"] = BROKEN
        owner.smf.end_processes("web", "app")
        await asyncio.sleep(30)
        began = now()
        resuming = asyncio.ensure_future(owner.sundog("resource", "resume", "web.app"))
        await asyncio.sleep(15)
        owner.check_results.clear()
        await expect_outage(cluster, now() - began, 3)
        await resuming

    run(tmp_path, scene, SOURCE.replace("start_wait: 3s", "start_wait: 60s"))


def test_groups_with_equal_ledger_entries_keep_their_own_proofs_of_service(tmp_path):
    async def scene(cluster):
        cluster["n1"].smf.end_processes("web", "app")
        await asyncio.sleep(25)
        groups = cluster["n2"].run.node.ledger.groups
        assert groups["web"] == groups["db"]
        cluster["n1"].power_off()
        await cluster.until(lambda: cluster.is_online("web", "n2") and cluster.is_online("db", "n2"))
        await asyncio.sleep(3)
        for group in ("web", "db"):
            outage = (await cluster["n2"].ask(op="timeline", group=group))["outages"][-1]
            assert not outage["at_least"] and outage["max_s"] < 30

    group = "{nodes: [n1, n2], resources: {app: {type: exec, start: /opt/app 0, stop: /opt/app stop}}}"
    run(tmp_path, scene, f"{build_nodes(3)}groups:\n  web: {group}\n  db: {group}\n")


def test_wait_for_a_group_that_has_failed_is_logged_as_unplanned(tmp_path):
    async def scene(cluster):
        cluster["n2"].resource("db", "server").start_s = 10
        cluster["n3"].power_off()
        await asyncio.sleep(5)
        cluster["n1"].check_results["web.page"] = BROKEN
        await cluster.until(lambda: cluster.is_online("db", "n2"))
        cluster["n1"].check_results.clear()
        (outage,) = await agreed_outages(cluster)
        logged = [one for machine in cluster.machines for one in machine.entries if one["code"] == "GROUP-BACK"]
        assert not outage["planned"] and not any(one["fields"]["planned"] for one in logged)

    run(tmp_path, scene, SOURCE.replace("  web:\n", "  web:\n    after: [db]\n"))
