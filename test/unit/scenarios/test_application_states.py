"""Each zone of a pool has its own state, incident and availability, whatever its neighbours do."""

from asyncio import sleep
from unittest.mock import patch

import pytest

from sundog.console.metrics import ScrapeCollector
from sundog.daemon import service_verdicts
from sundog.incident._application_records import APPLICATION_RECORD
from sundog.incident.checkpoint import Checkpoint
from sundog.incident.checkpoint_advance import advance_checkpoint
from sundog.incident.correlate import build_incidents
from sundog.incident.downtime_totals import add_outages, sum_spans
from sundog.incident.entry_messages import encode_entry
from sundog.incident.history_files import History, read_history
from sundog.incident.history_merge import merge_all_records, record_mark
from sundog.incident.outage_record import find_outages
from sundog.incident.recent_history import RecentHistory, parse_records
from sundog.monitord.health_state import BAD, ProbeResult
from virtual.containment.downtime import find_violations
from virtual.containment.estate import play
from virtual.containment.sequence import CRASHES, NO_ANSWER, NO_START

pytestmark = pytest.mark.full


def build_pool(zones=("www", "db", "media"), more=""):
    lines = [f"      {name}: {{type: zone, zone: {name}, critical: false, needs: [tank]}}\n" for name in zones]
    head = "groups:\n  hosting:\n    nodes: [NODES]\n    resources:\n      tank: {type: zpool, pool: tank}\n"
    return head + "".join(lines) + more


PING = """    monitors:
      www-page: {type: command, run: /opt/ping, resource: www, recovery: {restarts: 0, moves: 0, final: nothing}}
"""


async def crash_briefly(estate, name):
    estate.break_resource(name, NO_START)
    await sleep(15)
    estate.repair(name)
    await estate.cluster.until(lambda: estate.server(name), 90)
    await sleep(15)


async def list_incidents(machine):
    return (await machine.ask(op="incidents", lines=100, planned=True))["incidents"]


def name_applications(incident):
    return sorted(item["application"] for item in incident["applications"])


def sum_downtimes(totals):
    return {subject: pytest.approx(sum_spans(spans)[2:], abs=0.01) for subject, spans in totals.items()}


def assert_no_cut_changes_a_result(history, now):
    """Move a checkpoint through the history, one record at a time."""
    lines = [encode_entry({key: value for key, value in item.items() if key != "seen_as"}).encode() for item in history]
    totals = sum_downtimes(add_outages({}, find_outages(history, now, with_applications=True), now))
    incidents = {item.id: (item.ended, item.applications) for item in build_incidents(history, now)}
    checkpoint = Checkpoint()
    for cut in sorted(set(map(record_mark, history)))[::2]:
        later = [line for line, record in zip(lines, history) if record_mark(record) > checkpoint.cut]
        checkpoint = advance_checkpoint(checkpoint, later, cut, lambda time: False)
        records = History()
        records += merge_all_records(
            [*parse_records(checkpoint.records), *(item for item in parse_records(lines) if record_mark(item) > cut)]
        )
        recent = RecentHistory(checkpoint, records)
        found = recent.sum_up(now).totals
        assert {subject: sum_spans(spans)[2:] for subject, spans in found.items()} == totals, cut
        for item in filter(recent.is_complete, build_incidents(records, now, ids=recent.continue_ids())):
            assert (item.ended, item.applications) == incidents[item.id], cut


def test_neighbours_of_a_broken_zone_keep_their_own_states_incidents_and_downtime(tmp_path):
    async def scene(estate):
        cluster = estate.cluster
        n1, n2 = cluster.machines
        estate.break_resource("hosting.media", NO_START)
        await sleep(40)
        for machine in cluster.machines:
            group = (await machine.status())["groups"]["hosting"]
            states = {name: (item["state"], item["node"]) for name, item in group["applications"].items()}
            assert states == {"www": ("serving", "n1"), "db": ("serving", "n1"), "media": ("failed", "n1")}
            assert group["service"]["applications"]["media"] == "down" and group["serving"] is False
        assert [item["resource"] for item in group["applications"].values()] == ["", "", "media"]
        assert [(await item.sundog("group", "serves-here", "hosting")).status for item in (n1, n2)] == [0, 1]

        await crash_briefly(estate, "hosting.db")
        media, db = await list_incidents(n2)
        assert (name_applications(media), media["ended"]) == (["media"], None)
        assert name_applications(db) == ["db"] and db["ended"]
        assert "hosting.db recovered" in db["headline"] and "media" not in db["text"]
        assert db["groups"][0]["away_s"] == pytest.approx(estate.longest_outage_s("hosting.db"), abs=2)

        await n1.sundog("group", "move", "hosting")
        await sleep(40)
        switchover = (await n1.ask(op="timeline", group="hosting", moves=1))["moves"][0]
        assert switchover["away_s"] == pytest.approx(estate.longest_outage_s("hosting.www"), abs=1)
        assert switchover["phases"][0]["kind"] == "stopped"
        preview = (await n1.ask(op="preview-drain", node="n2"))["previews"][0]
        assert preview["away_s"] == switchover["away_s"]

        n2.power_off()
        await cluster.until(lambda: estate.server("hosting.www") == "n1", 90)
        await sleep(30)
        estate.repair("hosting.media")
        await cluster.until(estate.all_serve, 90)
        await sleep(80)
        incidents = await list_incidents(n1)
        assert [(name_applications(item), item["asked"], bool(item["nodes"])) for item in incidents] == [
            (["media"], False, False),
            (["db"], False, False),
            (["db", "www"], True, False),
            (["db", "www"], False, True),
        ]
        assert all(item["ended"] for item in incidents) and [media["id"], db["id"]] == [i["id"] for i in incidents[:2]]
        assert not await find_violations([n1], estate.interruptions)

        figures = (await n1.ask(op="availability"))["groups"][0]
        www = figures["applications"]["www"]
        assert www["percent"] > 85 > 50 > figures["percent_at_most"] and www["failovers"] == 1
        assert www["planned_s"] == pytest.approx(switchover["away_s"], abs=1)
        assert "hosting.www" in (await n1.sundog("incident", "availability")).out
        assert "hosting.www" in (await n1.sundog("status", "hosting")).out.partition("APPLICATION")[2]
        status = await n1.status()
        assert status["groups"]["hosting"]["applications"]["www"]["availability"]["unplanned_s"] == www["unplanned_s"]
        samples = [item for family in ScrapeCollector({"c": {"status": status}}).collect() for item in family.samples]
        ratios = [
            item.labels["application"] for item in samples if item.name == "sundog_application_availability_ratio"
        ]
        assert ratios == ["www", "db", "media"]
        assert set((await n1.ask(op="outages"))["outages"]["30d"]) == {"hosting"}
        results.extend([read_history(n1.paths.var), n1.clock.wall()])

    results = []
    play(tmp_path, build_pool(), scene, is_metered=True)
    assert_no_cut_changes_a_result(*results)


def test_incident_of_the_first_zone_ends_while_the_second_is_still_down(tmp_path):
    async def scene(estate):
        n1 = estate.cluster["n1"]
        estate.break_resource("hosting.media", NO_START)
        await sleep(20)
        estate.break_resource("hosting.db", NO_ANSWER)
        await sleep(40)
        estate.repair("hosting.media")
        await estate.cluster.until(lambda: estate.server("hosting.media"), 90)
        await sleep(20)
        incidents = await list_incidents(n1)
        assert [(name_applications(item), bool(item["ended"])) for item in incidents] == [
            (["media"], True),
            (["db"], False),
        ]
        assert not await find_violations([n1], estate.interruptions)

    play(tmp_path, build_pool(), scene, size=1, is_metered=True)


def test_guard_of_a_job_ignores_a_monitor_that_only_reports_but_not_the_pool(tmp_path):
    async def scene(estate):
        n1 = estate.cluster["n1"]
        check = n1.run_check
        n1.run_check = lambda order: ProbeResult(BAD, "no reply") if order.resource in failing else check(order)
        failing.add("www-page")
        await sleep(40)
        group = (await n1.status())["groups"]["hosting"]
        assert group["serving"] is False and group["applications"]["www"]["only_reports"]
        assert (await n1.sundog("group", "serves-here", "hosting")).status == 0
        estate.break_resource("hosting.tank", NO_ANSWER)
        await sleep(25)
        assert (await n1.sundog("group", "serves-here", "hosting")).status == 1

    failing = set()
    play(tmp_path, build_pool(more=PING).replace("critical: false, ", ""), scene, size=1, is_metered=True)


def count_records(machine):
    return sum(record["code"] == APPLICATION_RECORD for record in read_history(machine.paths.var))


def test_crash_loop_of_a_zone_does_not_flood_the_history(tmp_path):
    async def scene(estate):
        n1 = estate.cluster["n1"]
        estate.break_resource("hosting.media", CRASHES)
        await sleep(300)
        before = count_records(n1)
        await sleep(240)
        assert count_records(n1) - before <= 6

    play(tmp_path, build_pool(["db", "media"]), scene, size=1, is_metered=True)


def test_zones_that_return_one_by_one_share_their_records(tmp_path):
    async def scene(estate):
        n1, n2 = estate.cluster.machines
        for number in range(20):
            estate.find(n2, f"hosting.z{number}").start_s = 1 + number
        before = count_records(n1)
        await n1.sundog("group", "move", "hosting")
        await sleep(40)
        assert count_records(n1) - before <= 8
        assert not await find_violations([n1, n2], estate.interruptions)
        assert len(await list_incidents(n1)) == 1

    play(tmp_path, build_pool([f"z{number}" for number in range(20)]), scene, is_metered=True)


def test_methods_and_results_of_many_zones_share_their_assessments(tmp_path):
    async def scene(estate):
        n1, n2 = estate.cluster.machines
        with patch.object(service_verdicts, "assess_service", wraps=service_verdicts.assess_service) as assess:
            await n1.sundog("group", "move", "hosting")
            await sleep(2)
        assert assess.call_count < 40
        await sleep(20)
        assert not await find_violations([n1, n2], estate.interruptions)

    play(tmp_path, build_pool([f"z{number}" for number in range(40)]), scene, is_metered=True)


def test_stop_on_request_ends_the_outage_and_the_incident_of_a_broken_zone(tmp_path):
    async def scene(estate):
        n1 = estate.cluster["n1"]
        estate.break_resource("hosting.media", NO_START)
        await sleep(30)
        assert not (await n1.sundog("resource", "stop", "hosting.media", "--reason", "unpaid")).status
        await sleep(20)
        await crash_briefly(estate, "hosting.db")
        media, db = await list_incidents(n1)
        assert [item["state"] for item in (*media["applications"], *db["applications"])] == ["off", "serves"]
        figures = (await n1.ask(op="availability"))["groups"][0]["applications"]["media"]
        assert figures["unplanned_s"] == pytest.approx(30, abs=3)
        assert (await n1.status())["groups"]["hosting"]["applications"]["media"]["state"] == "stopped"
        assert "hosting.media" in (await n1.sundog("status", "hosting")).out.partition("APPLICATION")[2]
        assert "off on request is not counted" in (await n1.sundog("incident", "availability")).out

    play(tmp_path, build_pool(["db", "media"]), scene, size=1, is_metered=True)
