"""The leader searches for standbys only when the answer may have changed."""

import asyncio
import itertools
from dataclasses import replace

import pytest

from sundog.core.ledger.ledger import ONLINE, GroupEntry
from sundog.core.placement import standby_forecast
from sundog.core.placement.constraints import NodeConditions
from sundog.daemon.health_reports.groups_without_standby_cache import StandbySearch
from unit.control.test_history import wait_until_settled
from unit.core import large_cluster
from virtual.three_nodes import run_on_three_nodes


@pytest.mark.slow
def test_leader_of_stable_cluster_answers_status_without_search(tmp_path, monkeypatch):
    searches = []
    search = standby_forecast.groups_without_standby
    monkeypatch.setattr(standby_forecast, "groups_without_standby", lambda *given: searches.append(1) or search(*given))

    async def scene(cluster):
        await wait_until_settled(cluster)
        for _ in range(100):
            leader = cluster["n1"].run.node.leader
            before = len(searches)
            await asyncio.sleep(0.25)
            await cluster[leader or "n1"].ask(op="status")
            if leader and 0 < before == len(searches):
                return
        raise AssertionError("every status has caused a search")

    run_on_three_nodes(tmp_path, scene)


@pytest.mark.parametrize(("took_s", "pause_s"), [(0.01, 0.0), (0.25, 5.0), (3.0, 10.0)])
def test_a_change_is_seen_at_once_unless_the_search_is_slow(took_s, pause_s):
    cluster = large_cluster.cluster()
    now = [100.0]
    name = next(iter(cluster.groups))
    ledger = replace(large_cluster.empty(cluster), groups={name: GroupEntry(ONLINE, "n1")})
    search = StandbySearch(lambda: now[0], itertools.count(0, took_s).__next__)
    assert search.find(cluster, NodeConditions(), ledger) == {}
    others_down = NodeConditions(dict.fromkeys(large_cluster.HOSTS[1:], "it is off"))
    if pause_s:
        now[0] += pause_s - 0.1
        assert search.find(cluster, others_down, ledger) == {}
    now[0] = 100.0 + pause_s
    assert list(search.find(cluster, others_down, ledger)) == [name]
