"""Every node reports the same incidents and timelines, and its metrics have their downtime."""

import json
from asyncio import sleep

import pytest

from sundog.console.metrics import ScrapeCollector
from sundog.monitord.health_state import BAD, UNKNOWN, ProbeResult
from virtual import threads
from virtual.cluster import run_cluster
from virtual.shapes import build_nodes, without_private_link

pytestmark = pytest.mark.full

CHECK_S = 8
HANGS_S = 6
GROUPS = f"""
recovery: {{restarts: 0}}
groups:
  web:
    nodes: [n1, n2, n3]
    resources:
      app: {{type: exec, start: /opt/app, probe: /opt/probe, watch: {{every: 1s, within: {CHECK_S}s}}}}
"""
LATER = "  later: {nodes: [n1, n2, n3], resources: {app: {type: exec, start: /opt/later}}}\n"


def play(tmp_path, scene):
    async def begin(cluster):
        await cluster.until(lambda: cluster.is_online("web", "n1"), 60)
        await sleep(10)
        await scene(cluster)

    run_cluster(tmp_path, without_private_link(build_nodes(3)) + GROUPS, begin)


def without_ages(reply):
    """An incident has its present problems, whose age grows from one request to the next."""
    return json.loads(json.dumps(reply), object_hook=lambda fields: {**fields, "since_s": None})


async def await_agreement(cluster, op, key, claim, **words):
    """Wait until every node gives the same reply, and `claim` holds for it. Return the reply."""
    for _ in range(60):
        await sleep(2)
        first, *others = [(await machine.ask(op=op, **words))[key] for machine in cluster.machines]
        if claim(first) and all(without_ages(other) == without_ages(first) for other in others):
            return first
    raise AssertionError([first, *others])


async def await_ended_incident(cluster):
    (incident,) = await await_agreement(cluster, "incidents", "incidents", lambda found: found and found[-1]["ended"])
    return incident


async def check_downtime_metric(cluster, group, away_s):
    labels = {"cluster": "shop", "group": group, "window": "1d", "cause": "unplanned"}
    for machine in cluster.machines:
        replies = {op: (await machine.ask(op=op))[op] for op in ("status", "outages")}
        samples = (sample for family in ScrapeCollector({"shop": replies}).collect() for sample in family.samples)
        values = [sample.value for sample in samples if sample[:2] == ("sundog_group_away_seconds", labels)]
        assert sum(values) == pytest.approx(away_s, abs=0.1)  # each figure is rounded separately


def test_power_cut_has_one_incident_id_and_a_group_created_later_has_no_downtime(tmp_path):
    async def scene(cluster):
        cluster["n1"].power_off()
        await cluster.until(cluster.is_online, 60)
        (mailed,) = (await cluster["n2"].ask(op="incidents"))["incidents"]
        cluster["n1"].boot()
        (cut,) = await await_agreement(
            cluster, "incidents", "incidents", lambda found: found and found[-1]["nodes"][0]["back"]
        )
        assert (cut["id"], cut["nodes"][0]["node"], cut["late"]) == (mailed["id"], "n1", False)
        directory = cluster["n1"].paths.var
        shown = await cluster["n1"].sundog("incident", "show", mailed["id"], "--json", "--directory", directory)
        assert shown.json()["incident"] == cut
        assert cut["groups"][0]["away_s"] >= 3
        await check_downtime_metric(cluster, "web", cut["groups"][0]["away_s"])

        file = tmp_path / "new.yaml"
        file.write_text(cluster.source + LATER)
        assert (await cluster["n2"].sundog("apply", "--yes", file)).status == 0
        (start,) = await await_agreement(cluster, "timeline", "moves", bool, group="later")
        assert (start["from"], start["away_s"]) == (None, None)
        assert [phase["kind"] for phase in start["phases"]] == ["started"]
        await check_downtime_metric(cluster, "later", 0)

    play(tmp_path, scene)


def test_drain_and_shutdown_are_no_incident(tmp_path):
    async def scene(cluster):
        assert (await cluster["n2"].sundog("node", "drain", "n1", "--reason", "patches")).status == 0
        cluster["n1"].shut_down()
        await cluster.until(lambda: not cluster["n1"].is_on)
        await sleep(10)
        planned = (await cluster["n2"].ask(op="incidents", planned=True))["incidents"]
        assert [(node["node"], node["back"]) for node in planned[-1]["nodes"]] == [("n1", None)]
        cluster["n1"].boot()
        await cluster.until(lambda: cluster["n1"].is_member)
        assert (await cluster["n2"].sundog("node", "resume", "n1")).status == 0
        planned = await await_agreement(
            cluster, "incidents", "incidents", lambda found: found and found[-1]["ended"], planned=True
        )
        assert await await_agreement(cluster, "incidents", "incidents", lambda found: True) == []
        assert planned[-1]["asked"] and planned[-1]["headline"] == "n1 is back"

    play(tmp_path, scene)


def test_downtime_of_a_hanging_database_counts_from_its_last_good_check(tmp_path):
    def hang():
        threads.sleep(CHECK_S)
        return ProbeResult(UNKNOWN, "no answer in time", timed_out=True)

    async def scene(cluster):
        cluster["n1"].check_results["web.app"] = hang
        await sleep(CHECK_S + HANGS_S + 1)
        assert (await cluster["n1"].status())["groups"]["web"]["watch"]["app"]["state"] == "unknown"
        cluster["n1"].check_results["web.app"] = ProbeResult(BAD, "no answer")
        incident = await await_ended_incident(cluster)
        (outcome,) = incident["groups"]
        assert outcome["node"] != "n1" and outcome["away_s"] > HANGS_S + CHECK_S
        assert incident["headline"].startswith("resource app of web failed on n1")
        moves = await await_agreement(
            cluster, "timeline", "moves", lambda moves: moves[-1]["from"] == "n1", group="web"
        )
        assert moves[-1]["away_s"] == pytest.approx(outcome["away_s"], abs=0.1)
        await check_downtime_metric(cluster, "web", outcome["away_s"])

    play(tmp_path, scene)
