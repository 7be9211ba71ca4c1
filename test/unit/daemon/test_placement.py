"""Balancing, forecasts and failback windows on three complete daemons, with the commands of the guides."""

import asyncio
import shlex
import time
from collections import Counter
from types import SimpleNamespace

import pytest

from lab.manual import commands
from sundog.cli.main import run
from sundog.core.lead import failback
from sundog.daemon import failback_windows
from virtual.three_nodes import run_on_three_nodes, wait_until_online

pytestmark = pytest.mark.slow

GROUPS = ("web", "a", "b", "c", "d")


async def run_documented_task(cluster, heading):
    """Run the commands of a task in the guides, and return their exit statuses."""
    return [
        await asyncio.to_thread(run, ["--control", cluster["n3"].control, *shlex.split(line, True)[1:]])
        for line in commands(heading)
    ]


async def apply_and_wait(cluster, text):
    await wait_until_online(cluster, "n1")
    await cluster.until(lambda: len(cluster["n3"].run.node.ledger.members) == len(cluster.machines))
    answer = await cluster["n3"].ask(op="apply", source=text)
    assert answer["ok"], answer
    await cluster.until(lambda: all(one.run.node.cluster.source == text for one in cluster.machines))


def test_five_groups_on_one_host_are_balanced_and_failures_are_forecast(tmp_path, capsys):
    async def scene(cluster):
        more = "".join(
            f"  {name}: {{nodes: [n1, n2, n3], resources: {{app: {{type: task, start: x}}}}}}\n" for name in GROUPS[1:]
        )
        await apply_and_wait(cluster, cluster.text().replace("[n1, n2, n3]", "[n2, n3]") + more)
        await cluster.until(
            lambda: [one.state for one in cluster["n3"].run.node.ledger.groups.values()] == ["online"] * len(GROUPS), 30
        )
        assert "n1 is no longer among" in (await cluster["n3"].ask(op="status"))["status"]["groups"]["web"]["misplaced"]
        assert await run_documented_task(cluster, "Balance the load") == [0, 0], capsys.readouterr()
        assert sorted(Counter(map(cluster.owner, GROUPS)).values()) == [1, 2, 2] and cluster.owner() != "n1"
        assert await run_documented_task(cluster, "Predict the effect of a failure") == [0, 1], capsys.readouterr()
        output = capsys.readouterr().out
        assert "Nothing was moved" in output and "Votes: 1 of 3, 2 needed" in output
        assert not (await cluster["n3"].ask(op="simulate", fail="n9"))["ok"]

    run_on_three_nodes(tmp_path, scene)


def test_group_fails_back_when_its_window_opens(tmp_path, monkeypatch):
    hours = [1]
    checks = []

    def localtime(seconds):
        checks.append(hours[-1])
        return time.gmtime(3600 * hours[-1])

    monkeypatch.setattr(failback_windows, "time", SimpleNamespace(localtime=localtime))
    monkeypatch.setattr(failback, "_STABLE_TIMEOUTS", 0)

    async def scene(cluster):
        await apply_and_wait(cluster, cluster.text() + "    failback: 02:00-04:00\n")
        await cluster["n3"].ask(op="maintain", request="suspend", node="n1", reason="patching")
        await cluster.until(lambda: cluster.owner() in ("n2", "n3"))
        await cluster["n3"].ask(op="maintain", request="resume", node="n1")
        checks.clear()
        await cluster.until(lambda: len(checks) > 1)
        assert cluster.owner() != "n1"
        hours.append(2)
        await cluster.until(lambda: cluster.owner() == "n1")

    run_on_three_nodes(tmp_path, scene)
