"""The outages that a coordinator follows, and the totals that it completes from other nodes."""

import asyncio
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from sundog.daemon._history import recent_outages
from sundog.daemon.operations.history import sum_outages
from sundog.incident.cluster_clock import ClusterClock
from sundog.incident.outage_record import find_outages
from sundog.incident.timestamps import format_timestamp
from sundog.journal.writer import make_entry
from virtual.cluster import run_cluster
from virtual.shapes import SHAPES


def make_record(number, code, group, node="n1"):
    at = 100 * number
    entry = make_entry(code, "notice", "", group, node, {"checks": ["page"]})
    marks = {"by": node, "was": node, "ledger": 1, "own": 1, "order": at, "clock": ["clock", at]}
    return {**entry, **marks, "time": format_timestamp(at), "at": at}


def test_a_long_stored_history_is_cut_to_the_latest_outages():
    stored = [make_record(1, "SERVICE-DOWN", "db")]
    stored += [make_record(number, ("SERVICE-DOWN", "SERVICE-UP")[number % 2], "web") for number in range(4, 1001)]
    recent = recent_outages.RecentOutages(ClusterClock(), print)
    for record in recent_outages.select_recent(stored):
        recent.add(record)
    recent.log_ended(False)
    assert sum(map(len, recent._of_groups.values())) < 10
    still_open = [outage for outage in find_outages(stored, 0) if not outage.ended]
    assert {outage.group for outage in still_open} == {"db", "web"}
    for outage in still_open:
        latest = recent._fold(outage.group)[1][-1]
        assert (latest.began, latest.ended, latest.failed_checks) == (outage.began, "", {"page"})


def test_records_are_trimmed_without_a_leader(tmp_path):
    async def scene(cluster):
        await cluster.until(lambda: cluster.is_online("web", "n1"))
        cluster["n1"].power_off()
        cluster["n3"].power_off()
        await cluster.until(lambda: cluster["n2"].run.node.leader is None)
        recent = cluster["n2"].run.daemon.history_recorder.outages
        for number in range(300):
            recent.add(make_record(number, ("SERVICE-DOWN", "SERVICE-UP")[number % 2], "old"))
        await cluster.until(lambda: len(recent._of_groups["old"]) < 10)

    run_cluster(tmp_path, SHAPES["three nodes"], scene)


@pytest.mark.parametrize("peer_s, at_least", [(2.0, True), (9.0, False)])
def test_a_lower_bound_stays_unless_another_node_has_seen_more(peer_s, at_least):
    def make_reply(**totals):
        return {"outages": {"1d": {"web": {"failovers": 1, "planned_s": 0.0, **totals}}}, "gaps": True}

    daemon = SimpleNamespace(
        journal=SimpleNamespace(path="journal"),
        child_runner=SimpleNamespace(call=AsyncMock(return_value=make_reply(unplanned_s=1.98, at_least=True))),
        peers=SimpleNamespace(
            up=lambda: ["n2"], ask_all=AsyncMock(return_value={"n2": make_reply(unplanned_s=peer_s)})
        ),
    )
    reply = asyncio.run(sum_outages(SimpleNamespace(daemon=daemon), False))
    assert ("at_least" in reply["outages"]["1d"]["web"]) == at_least
