"""Troubles that users of other monitoring tools have with uptime figures and incidents."""

import asyncio
import json

import pytest

from sundog.daemon.operations.method_logs import MAX_LINE_LENGTH, MAX_LINES, _last_lines
from sundog.incident.availability import DAY_S, tally_outages
from sundog.incident.correlate import build_incidents
from sundog.incident.downtime_statistics import sum_totals
from sundog.incident.downtime_totals import add_outages
from sundog.incident.history_files import read_history
from sundog.incident.outage_record import Outage, find_outages
from sundog.incident.timestamps import format_timestamp, parse_timestamp
from sundog.monitord.health_state import BAD, ProbeResult
from unit.incident.test_outages import BROKEN, SOURCE, agreed_outages, apply, expect_outage, is_critical, now, run

#: After its first restart, the group stays on its node for a minute.
PATIENT = SOURCE.replace("start_wait: 3s", "start_wait: 60s")
MIDNIGHT = 20_000 * DAY_S


async def break_page(cluster, result=BROKEN):
    """Fail the monitor on n1 until its resource has been restarted. Return when that began."""
    began = now()
    cluster["n1"].check_results["web.page"] = result
    await cluster.until(lambda: "RESTARTING" in cluster["n1"].codes())
    await asyncio.sleep(3)
    return began


async def command(cluster, line):
    ran = await cluster["n2"].sundog(*line.split())
    assert ran.status == 0, ran


async def expect_nothing_open(cluster):
    await asyncio.sleep(8)
    for machine in cluster.machines:
        history = read_history(machine.paths.var)
        assert {bool(one.ended) for one in find_outages(history, 0)} == {True}
        assert {bool(one.ended) for one in build_incidents(history, 0)} == {True}
        assert not await is_critical(machine)


@pytest.mark.full
@pytest.mark.parametrize("old, new", [("page:", "index:"), (" app", " server"), ("  web:", "  shop:")])
def test_renaming_what_has_failed_leaves_nothing_open(tmp_path, old, new):
    async def scene(cluster):
        await break_page(cluster)
        await apply(cluster["n1"], tmp_path, old, new)
        cluster["n1"].check_results.clear()
        await expect_nothing_open(cluster)

    run(tmp_path, scene, PATIENT)


@pytest.mark.full
@pytest.mark.parametrize("subject", ["group {} web", "resource {} web.app"])
def test_recovery_during_a_suspension_ends_the_outage(tmp_path, subject):
    async def scene(cluster):
        began = await break_page(cluster)
        await command(cluster, subject.format("suspend") + " --for 1h --reason repair")
        await asyncio.sleep(10)
        cluster["n1"].check_results.clear()
        await expect_outage(cluster, now() - began, 4)

    run(tmp_path, scene, PATIENT)


@pytest.mark.full
def test_failure_during_a_suspension_counts_from_its_expiry(tmp_path):
    async def scene(cluster):
        await command(cluster, "group suspend web --for 1m --reason repair")
        await asyncio.sleep(40)
        began = await break_page(cluster) + 20
        cluster["n1"].check_results.clear()
        await expect_outage(cluster, now() - began, 3)

    run(tmp_path, scene, PATIENT)


@pytest.mark.full
def test_taking_a_failed_group_offline_ends_its_outage(tmp_path):
    async def scene(cluster):
        began = await break_page(cluster)
        await command(cluster, "group offline web")
        seen_s = now() - began
        await expect_nothing_open(cluster)
        cluster["n1"].check_results.clear()
        await command(cluster, "group online web")
        await expect_nothing_open(cluster)
        (incident,) = (await cluster["n3"].ask(op="incidents"))["incidents"]
        assert incident["groups"][0]["away_s"] == pytest.approx(seen_s, abs=3)

    run(tmp_path, scene, PATIENT)


@pytest.mark.full
def test_flapping_is_one_incident_whose_downtime_never_falls(tmp_path):
    async def scene(cluster):
        totals = []
        for second in range(60):
            for machine in cluster.machines:
                machine.check_results.clear()
                if second % 20 < 9:
                    machine.check_results["web.page"] = BROKEN
            await asyncio.sleep(1)
            totals.append((await cluster["n3"].ask(op="outages"))["outages"]["1d"].get("web", {}).get("unplanned_s", 0))
        assert totals == sorted(totals)
        assert len(await agreed_outages(cluster)) == 3
        assert len((await cluster["n3"].ask(op="incidents"))["incidents"]) == 1

    run(tmp_path, scene)


@pytest.mark.full
@pytest.mark.parametrize("step_s", [-3600, 3600])
def test_clock_step_during_an_outage_changes_no_downtime(tmp_path, step_s):
    async def scene(cluster):
        began = await break_page(cluster)
        for machine in cluster.machines:
            machine.clock.step(step_s)
        await asyncio.sleep(5)
        cluster["n1"].check_results.clear()
        await expect_outage(cluster, now() - began, 4)

    run(tmp_path, scene, PATIENT)


@pytest.mark.full
def test_huge_binary_check_output_loses_no_record(tmp_path):
    async def scene(cluster):
        began = await break_page(cluster, ProbeResult(BAD, "\x00\x1b[2J\udcff\n障害" * 20_000))
        cluster["n1"].check_results.clear()
        await expect_outage(cluster, now() - began, 4)
        (incident,) = (await cluster["n3"].ask(op="incidents"))["incidents"]
        assert incident["text"].replace("\n", "").isprintable() and len(incident["text"]) < 10_000

    run(tmp_path, scene, PATIENT)


@pytest.mark.parametrize("end", ["\n", "\r"])
def test_huge_binary_log_keeps_its_last_words(end):
    lines = _last_lines(f"\x00\x1b[2J\udcff 45 %{end}" * 20_000 + "disk full\n", [])
    assert lines[-1] == "disk full"
    assert len(json.dumps(lines, ensure_ascii=False).encode()) < MAX_LINES * MAX_LINE_LENGTH


@pytest.mark.full
def test_retention_leaves_nothing_open_and_invents_no_downtime(tmp_path):
    async def scene(cluster):
        await break_page(cluster)
        await cluster.until(lambda: cluster.is_online("web", "n2"))
        (whole,) = await agreed_outages(cluster)
        history = read_history(cluster["n3"].paths.var)
        at = parse_timestamp(history[-1]["time"]) + DAY_S
        for cut in range(len(history)):
            assert all(one.ended for one in build_incidents(history[cut:], at))
            for outage in find_outages(history[cut:], at):
                assert outage.ended and outage.downtime_s <= whole["away_s"] + 0.01
                assert outage.is_lower_bound or outage.downtime_s == pytest.approx(whole["away_s"], abs=0.1)

    run(tmp_path, scene)


def tally(outages, at, first_at=MIDNIGHT - 90 * DAY_S):
    return tally_outages(["web"], [{"group": "web", "time": format_timestamp(first_at)}], outages, at)["web"]


def outage_until(ended_at, seconds):
    return Outage("web", format_timestamp(ended_at - seconds), format_timestamp(ended_at), seconds)


def test_outage_is_split_at_midnight():
    assert [day["unplanned_s"] for day in tally([outage_until(MIDNIGHT + 20, 30)], MIDNIGHT + 99)["days"]] == [10, 20]


@pytest.mark.parametrize("outage", [outage_until(MIDNIGHT - 60, 40 * DAY_S), Outage("web", "", "", 40 * DAY_S)])
def test_window_holds_no_more_downtime_than_its_length(outage):
    sums = sum_totals(add_outages({}, [outage], MIDNIGHT), MIDNIGHT)
    assert sums["1d"]["web"]["unplanned_s"] <= DAY_S
    assert sums["30d"]["web"]["unplanned_s"] == tally([outage], MIDNIGHT)["unplanned_s"]


def test_outage_that_is_the_first_record_of_its_group_counts_in_full():
    assert tally([outage_until(MIDNIGHT + 5, 30)], MIDNIGHT + 75, MIDNIGHT)["percent"] == pytest.approx(70)
