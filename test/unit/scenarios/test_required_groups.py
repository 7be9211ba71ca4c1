"""Work on a group starts no recovery of the groups that run `after` it."""

import asyncio
from pathlib import Path

import pytest

from sundog.monitord.health_state import BAD, GOOD, ProbeResult
from sundog.units import DEGRADED, UnitStatus
from virtual.cluster import run_cluster
from virtual.shapes import build_source

pytestmark = pytest.mark.slow

GROUPS = """groups:
  base:
    nodes: [n1, n3]
    resources:
      ip: {type: floating-ip, address: 192.0.2.100/24}
      app: {type: exec, start: /opt/base 0, stop: /opt/stop}
    monitors:
      query: {type: command, run: /opt/query, resource: app, every: 2s, start_wait: 30s}
  middle:
    nodes: [n3]
    after: [base]
    resources:
      app: {type: exec, start: /opt/middle, stop: /opt/stop}
  front:
    nodes: [n2, n3]
    after: [middle]
    resources:
      app: {type: exec, start: /opt/front, stop: /opt/stop, probe: /opt/probe, watch: {every: 1s}}
    monitors:
      page: {type: command, run: /opt/page, resource: app, every: 1s, start_wait: 1s}
"""
SOURCE = build_source(3).partition("groups:")[0] + GROUPS


class Stack:
    """The monitors of `base` and `front` both ask `base`, which answers only some time after each later start."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.answers_at = 0.0

    async def start(self):
        await self.cluster.until(lambda: self.cluster.is_online("front", "n2"))
        for machine in self.cluster.machines:
            machine.check_results.update({"base.query": self._ask_base, "front.page": self._ask_base})
            machine.resource("base", "app").during_start = self._warm_up
        await asyncio.sleep(8)
        return self

    def _warm_up(self):
        self.answers_at = self.cluster.scheduler.now + 15

    def _ask_base(self):
        is_running = any(machine.resource("base", "app").is_whole for machine in self.cluster.machines)
        is_ready = is_running and self.cluster.scheduler.now >= self.answers_at
        return ProbeResult(GOOD) if is_ready else ProbeResult(BAD, "no answer")

    async def run(self, line):
        ran = await self.cluster["n3"].sundog(*line.split())
        assert ran.status == 0 or line == "health", ran
        return ran.out

    async def list_planned(self):
        """Return for each outage of `front` whether it is planned."""
        return [one["planned"] for one in (await self.cluster["n3"].ask(op="timeline", group="front"))["outages"]]

    def count_starts(self, group):
        runs = [run for machine in self.cluster.machines for run in machine.resource(group, "app").runs]
        return sum(method == "start" for method, _ in runs)


def test_group_waits_for_a_suspended_resource_and_names_it(tmp_path):
    async def scene(cluster):
        stack = await Stack(cluster).start()
        await stack.run("resource suspend base.app --for 1h --reason upgrade")
        cluster["n1"].smf.end_processes("base", "app")
        await asyncio.sleep(20)
        assert stack.count_starts("front") == 1
        for line in ("explain front", "health", "group list"):
            assert "it waits for group base, because base.app is suspended" in await stack.run(line)
        assert "base.app is suspended: upgrade" in await stack.run("explain base")
        await stack.run("resource resume base.app")
        await asyncio.sleep(45)
        assert (stack.count_starts("base"), stack.count_starts("front")) == (2, 1)
        assert "SUNDOG OK" in await stack.run("health")
        assert "because base.app is suspended" in await stack.run(f"incident list --directory {tmp_path}/n3/var")
        assert await stack.list_planned() == [True]

    run_cluster(tmp_path, SOURCE, scene)


@pytest.mark.parametrize("line", ["resource restart base.app", "group move base", "apply --yes {file}"])
def test_group_waits_until_a_restarted_group_answers(tmp_path, line):
    async def scene(cluster):
        stack = await Stack(cluster).start()
        file = tmp_path / "new.yaml"
        file.write_text(Path(cluster["n1"].paths.etc, "cluster.yaml").read_text().replace("base 0", "base 1"))
        await stack.run(line.format(file=file))
        await asyncio.sleep(25)
        assert (stack.count_starts("base"), stack.count_starts("front")) == (2, 1)
        assert "SUNDOG OK" in await stack.run("health")
        assert await stack.list_planned() == [True]

    run_cluster(tmp_path, SOURCE, scene)


def test_failure_that_outlasts_the_work_is_recovered(tmp_path):
    async def scene(cluster):
        stack = await Stack(cluster).start()
        await stack.run("group suspend base --for 1h --reason upgrade")
        cluster["n2"].check_results["front.page"] = ProbeResult(BAD, "broken")
        await asyncio.sleep(15)
        assert stack.count_starts("front") == 1
        assert await stack.list_planned() == [True]
        await stack.run("group resume base")
        await cluster.until(lambda: cluster.is_online("front", "n3"))
        assert "recent restarts of front.app on n2: 2" in await stack.run("explain front")
        assert await stack.list_planned() == [False]

    run_cluster(tmp_path, SOURCE, scene)


def test_waiting_for_a_failed_group_is_unplanned(tmp_path):
    async def scene(cluster):
        stack = await Stack(cluster).start()
        cluster["n1"].smf.end_processes("base", "app")
        await asyncio.sleep(10)
        assert await stack.list_planned() == [False]

    run_cluster(tmp_path, SOURCE, scene)


def test_waiting_becomes_unplanned_when_the_work_fails(tmp_path):
    async def scene(cluster):
        stack = await Stack(cluster).start()
        await stack.run("resource restart base.app")
        await asyncio.sleep(6)
        assert await stack.list_planned() == [True]
        cluster["n1"].power_off()
        await asyncio.sleep(20)
        assert stack.count_starts("front") == 1
        assert await stack.list_planned() == [False]

    run_cluster(tmp_path, SOURCE, scene)


def test_failed_resource_is_recovered_while_a_suspended_group_serves(tmp_path):
    async def scene(cluster):
        stack = await Stack(cluster).start()
        await stack.run("group suspend base --for 1h --reason upgrade")
        cluster["n2"].check_results["front.app"] = ProbeResult(BAD, "broken")
        await cluster.until(lambda: stack.count_starts("front") > 1)

    run_cluster(tmp_path, SOURCE, scene)


def test_waiting_ends_when_the_dependency_is_removed(tmp_path):
    async def scene(cluster):
        stack = await Stack(cluster).start()
        await stack.run("group suspend base --for 1h --reason upgrade")
        cluster["n2"].check_results["front.page"] = ProbeResult(BAD, "broken")
        await asyncio.sleep(10)
        file = tmp_path / "new.yaml"
        file.write_text(Path(cluster["n1"].paths.etc, "cluster.yaml").read_text().replace("    after: [middle]\n", ""))
        await cluster["n3"].sundog("apply", "--yes", str(file))
        await cluster.until(lambda: cluster.is_online("front", "n3"))

    run_cluster(tmp_path, SOURCE, scene)


def test_downtime_of_a_waiting_group_is_recorded_and_names_the_awaited_group(tmp_path):
    async def scene(cluster):
        stack = await Stack(cluster).start()
        await stack.run("resource restart base.app")
        await asyncio.sleep(25)
        (incident,) = (await cluster["n3"].ask(op="incidents", planned=True, group="front"))["incidents"]
        (outcome,) = (one for one in incident["groups"] if one["group"] == "front")
        assert incident["ended"] and outcome["away_s"] == pytest.approx(15, abs=2)
        assert "waits for group base" in incident["text"]

    run_cluster(tmp_path, SOURCE, scene)


def test_restart_limit_holds_while_a_suspended_group_serves(tmp_path):
    async def scene(cluster):
        stack = await Stack(cluster).start()
        await stack.run("group suspend base --for 1h --reason upgrade")
        results = cluster["n2"].check_results
        cluster["n2"].resource("front", "app").during_start = results.clear
        for _ in range(3):
            results["front.page"] = ProbeResult(BAD, "slow")
            await asyncio.sleep(5)
            results["front.app"] = ProbeResult(BAD, "broken")
            await asyncio.sleep(12)
        assert cluster.is_online("front", "n3")

    run_cluster(tmp_path, SOURCE, scene)


def test_group_does_not_wait_for_a_resource_that_is_marked_degraded(tmp_path):
    async def scene(cluster):
        stack = await Stack(cluster).start()
        smf = cluster["n1"].smf
        smf.now[smf.find_unit("base", "app")] = UnitStatus(DEGRADED)
        await asyncio.sleep(12)
        cluster["n2"].check_results["front.app"] = ProbeResult(BAD, "broken")
        await asyncio.sleep(15)
        assert stack.count_starts("front") > 1

    run_cluster(tmp_path, SOURCE, scene)
