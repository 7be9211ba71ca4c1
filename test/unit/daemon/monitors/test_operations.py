"""Monitor operations sent to a coordinator that does not run those monitors."""

import asyncio

import pytest

from sundog.control.client import Control
from sundog.monitord.result_history import HistoryWriter, Sample
from virtual import three_nodes
from virtual.scheduler import EPOCH

pytestmark = pytest.mark.slow

MONITORS = "    monitors: {{sql: {{type: command, run: /bin/echo fine}}}}\nmonitors: {{swap: {{type: swap}}}}\n"
SQL = {"group": "web", "monitor": "sql"}


def test_any_node_answers_for_the_cluster_and_a_suspension_expires(tmp_path, monkeypatch):
    monkeypatch.setattr(three_nodes, "SOURCE", three_nodes.SOURCE.replace("timeout: 2s", "timeout: 5s") + MONITORS)
    now = EPOCH
    for node, samples in {
        "n1": [Sample(now - 10 * n, "good", 0.5) for n in range(1900, 0, -1)],
        "n2": [Sample(now - 19500, "bad", 0.25)],
    }.items():
        kept = HistoryWriter(print, str(tmp_path / node / "var/answers"))
        for one in samples:
            kept.add("web.sql", one)
        kept.write()

    async def scene(cluster):
        three = cluster["n3"]
        await cluster.until(
            lambda: (
                cluster.is_online()
                and len(three.run.node.ledger.members) == len(cluster.machines)
                and len(three.run.daemon.members()) == 3
            ),
            30,
        )
        owner = cluster.owner()
        await cluster[owner].ask(op="timings", took={"web.sql": "0.5 2"})
        rows = (await three.ask(op="monitors"))["monitors"]
        assert {(one["monitor"], one["node"], one["took_s"]) for one in rows} == {
            ("sql", owner, 0.5),
            *(("swap", node, None) for node in ("n1", "n2", "n3")),
        }
        points = (await asyncio.to_thread(Control(three.control).ask, op="monitor-answers", **SQL, points=2000))[
            "points"
        ]
        assert sum(one["count"] for one in points) == 1901 and points[0]["node"] == "n2"
        failures = (await three.ask(op="monitor-replay", **SQL, tries=1))["proposed"]["failures"]
        assert [(one["node"], one["action"]) for one in failures] == [("n2", "restart")]
        tried = await three.ask(op="monitor-test", **SQL)
        assert (tried["node"], tried["said"]) == (owner, "output: 'fine'")
        for wrong in ({"monitor": "../sql"}, {"group": "shop"}, {"since_s": 10**400}, {"within_s": -1}, {"tries": 99}):
            assert not (await three.ask(op="monitor-replay", **{**SQL, **wrong}))["ok"]
        frozen = await three.ask(op="freeze", request="suspend", name="swap", reason="load", for_s=1, by="ann")
        assert frozen["text"] == "monitor swap is suspended: load (ann)"
        await cluster.until(
            lambda: any(
                entry["code"] == "MAINTENANCE-OVER" for one in cluster.machines for entry in one.run.journal.last(5)
            ),
            30,
        )

    three_nodes.run_on_three_nodes(tmp_path, scene)


@pytest.mark.parametrize("critical, action", [("true", "move"), ("false", "nothing")])
def test_replay_predicts_a_move_only_for_a_critical_resource(tmp_path, critical, action):
    keys = f'"{{start}}", critical: {critical}, recovery: {{{{restarts: 0}}}}'
    source = three_nodes.SOURCE.replace('"{start}"', keys) + MONITORS
    kept = HistoryWriter(print, str(tmp_path / "n1/var/answers"))
    kept.add("web.sql", Sample(EPOCH - 100, "bad", 0.25))
    kept.write()

    async def scene(cluster):
        node = await three_nodes.wait_until_online(cluster, "n1")
        failures = (await node.ask(op="monitor-replay", **SQL, tries=1))["proposed"]["failures"]
        assert [one["action"] for one in failures] == [action]

    three_nodes.run_on_three_nodes(tmp_path, scene, source)
