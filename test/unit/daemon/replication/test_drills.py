"""Drills with three coordinators in virtual time. A script takes the place of the drill program."""

import asyncio
import json
from contextlib import suppress

import pytest

from sundog import runtime
from sundog.cli import drill as drill_command
from sundog.console.metrics import _drill_samples
from sundog.daemon.drills import controller
from sundog.resource import zfs_replica
from unit.daemon.replication.test_operations import replica_on, replicated_group
from virtual.host_operations import InMemoryHost
from virtual.resources import Task
from virtual.three_nodes import run_on_three_nodes

pytestmark = pytest.mark.slow


class ScriptedProgram:
    def __init__(self):
        self.runs = []
        self.outcome = "passed"
        self.takes_s = 1.0
        self.cleanup_s = 0.2
        self.cleanup_error = ""
        self.leftovers = set()

    async def run(self, arguments, limit_s, take_line, aborted):
        def emit(event, **fields):
            take_line(json.dumps({"event": event, **fields}).encode())

        node = runtime.current().host.name
        if arguments == ["clean"]:
            if not self.cleanup_error:
                self.leftovers.discard(node)
            return self.cleanup_error
        self.runs.append((node, " ".join(arguments)))
        self.leftovers.add(node)
        take_line(b"[noise")
        emit("step", step="start", resource="ip", outcome="skipped", seconds=0, text="needs the network")
        emit("begin", step="start", resource="db")
        with suppress(asyncio.TimeoutError):
            await asyncio.wait_for(aborted.wait(), self.takes_s)
        if self.outcome is None:
            return ""
        emit("step", step="start", resource="db", outcome=self.outcome, seconds=self.takes_s, text="")
        await asyncio.sleep(self.cleanup_s)
        self.leftovers.discard(node)
        emit("end", outcome="aborted" if aborted.is_set() else self.outcome, text="no libfoo.so")
        return ""


@pytest.fixture
def program(monkeypatch):
    program = ScriptedProgram()
    monkeypatch.setattr(controller, "run_drill_program", program.run)
    monkeypatch.setattr(InMemoryHost, "has_drill_leftovers", lambda host: host.machine.name in program.leftovers)
    monkeypatch.setattr(controller, "CHECK_INTERVAL_S", 1.0)
    monkeypatch.setattr(controller, "CLEANUP_RETRY_S", 2.0)
    return program


def play(tmp_path, scene):
    """Run the scene while shop is online on n2."""

    async def with_replica(cluster):
        async with replicated_group(cluster):
            await cluster.until(lambda: replica_on(cluster["n3"])["in_step"] == ["n1", "n3"])
            await cluster.until(lambda: cluster.is_online("shop", "n2"))
            await cluster.until(
                lambda: all(replica_on(one)["copies"][one.name]["state"] == "complete" for one in cluster.machines)
            )
            await scene(cluster)

    run_on_three_nodes(tmp_path, with_replica, types={"task": Task, "zfs-replica": zfs_replica.Params})


def problems(cluster, asked="n3"):
    found = cluster[asked].run.daemon.status()["problems"]
    return [(one["code"], one["node"]) for one in found if one["code"].startswith("drill")]


def drills(cluster):
    return cluster["n3"].run.daemon.status()["groups"]["shop"].get("drills", {})


def test_failure_degrades_health_until_a_drill_passes(tmp_path, program):
    async def scene(cluster):
        program.outcome = "failed"
        ran = await cluster["n3"].sundog("drill", "shop", "--json")
        result = json.loads(ran.out)
        assert (ran.status, result["code"], result["node"]) == (1, "drill-failed", "n1")
        assert [step["outcome"] for step in result["steps"]] == ["skipped", "failed"]
        await cluster.until(lambda: problems(cluster) == [("drill-failed", "n1")])
        assert "failed: no libfoo.so" in (await cluster["n3"].sundog("status")).out
        assert ("drill_passed", False, "shop", "n1") in _drill_samples("shop", drills(cluster))

        program.outcome = "passed"
        ran = await cluster["n2"].sundog("drill", "shop")
        assert ran.status == 0
        assert ran.out.splitlines()[1:3] == [
            "       -  not tried  start ip: needs the network",
            "   1.0 s  passed     start db",
        ]
        await cluster.until(lambda: not problems(cluster))
        assert "steps not tried: 1" in (await cluster["n3"].sundog("status")).out

    play(tmp_path, scene)


def test_drill_leaves_out_what_a_failover_would_leave_off(tmp_path, program):
    async def scene(cluster):
        added = "      db: {type: task, start: /opt/db}\n      web: {type: task, start: /opt/web, needs: [db]}\n"
        assert (await cluster["n2"].ask(op="apply", source=cluster["n2"].run.node.cluster.source + added))["ok"]
        assert (await cluster["n2"].sundog("resource", "stop", "shop.db", "--yes")).status == 0
        assert (await cluster["n1"].sundog("drill", "shop")).status == 0
        assert program.runs[-1][1].endswith(" --stopped=db --stopped=web")

    play(tmp_path, scene)


def test_missing_verdict_is_a_failure_that_survives_an_abort_and_a_restart(tmp_path, program):
    async def scene(cluster):
        program.outcome = None
        assert (await cluster["n1"].sundog("drill", "shop")).status == 1
        assert not program.leftovers
        program.takes_s = 500
        await cluster["n3"].ask(op="drill", group="shop")
        assert not (await cluster["n3"].ask(op="drill", group="shop"))["ok"]
        assert json.loads((await cluster["n3"].sundog("drill", "shop", "--abort", "--json")).out)["changed"]
        await cluster.until(lambda: "DRILL-ABORTED" in cluster["n1"].codes())

        lost = await cluster["n3"].ask(op="drill", group="shop")
        await cluster.until(lambda: program.leftovers)
        program.cleanup_error = "dataset is busy"
        cluster["n1"].kill()
        cluster["n1"].start()
        await cluster.until(lambda: problems(cluster) == [("drill-failed", "n1"), ("drill-leftovers", "n1")])
        assert not (await cluster["n3"].ask(op="drill-progress", group="shop", node="n1", id=lost["id"]))["ok"]
        for changed in (True, False):
            ran = await cluster["n3"].sundog("drill", "shop", "--clear", "--json")
            assert json.loads(ran.out)["changed"] is changed
        program.cleanup_error = ""
        await cluster.until(lambda: not program.leftovers and not problems(cluster))

    play(tmp_path, scene)


def test_failover_aborts_all_drills_and_does_not_wait_for_them(tmp_path, program):
    async def scene(cluster):
        program.takes_s = 500
        program.cleanup_s = 100
        for node in ("n1", "n3"):
            assert (await cluster["n2"].ask(op="drill", group="shop", node=node))["ok"]
        await cluster.until(lambda: len(program.runs) == 2)
        running = [cluster[node].run.daemon.drills.running for node in ("n1", "n3")]
        cluster["n2"].power_off()
        # The owner must be silent for the timeout. The leader acts on that within a heartbeat interval.
        timing = cluster["n1"].run.daemon.cluster.timing
        await cluster.until(lambda: cluster.entry("n1", "shop").owner == "n1", timing.timeout_s + timing.beat_s)
        assert running[0].aborted.is_set()
        await cluster.until(lambda: cluster.is_online("shop", "n1"))
        assert running[0].outcome == "running"
        await cluster.until(running[1].aborted.is_set)
        assert not problems(cluster)

    play(tmp_path, scene)


def test_ctrl_c_aborts_the_drill_and_bad_requests_begin_none(tmp_path, program, monkeypatch):
    fetch_progress = drill_command.fetch_progress

    def interrupt(*arguments):
        monkeypatch.setattr(drill_command, "fetch_progress", fetch_progress)
        raise KeyboardInterrupt

    async def scene(cluster):
        for words in ("shop --node n2", "shop --node n9", "mail"):
            assert (await cluster["n3"].sundog("drill", *words.split())).status == 1
        assert not program.runs
        program.takes_s = 500
        monkeypatch.setattr(drill_command, "fetch_progress", interrupt)
        ran = await cluster["n3"].sundog("drill", "shop", "--json")
        assert (ran.status, json.loads(ran.out)["code"]) == (1, "drill-aborted")
        assert program.runs and not program.leftovers

    play(tmp_path, scene)


def test_schedule_restarts_nothing_and_skips_a_drained_standby(tmp_path, program):
    async def scene(cluster):
        assert (await cluster["n1"].sundog("node", "drain", "n3", "--reason", "test")).status == 0
        epoch = cluster.entry("n1", "shop").epoch
        source = cluster["n1"].run.daemon.cluster.source
        source = source.replace("  shop:\n", "  shop:\n    drill: {every: 1m, timeout: 30s, space: 2M}\n")
        assert (await cluster["n1"].ask(op="apply", source=source))["ok"]
        await asyncio.sleep(5)
        assert len(program.runs) == 1
        cluster["n1"].clock.step(60)
        await asyncio.sleep(5)
        assert program.runs == [("n1", "run shop --timeout 30 --space 2097152")] * 2
        assert cluster.entry("n1", "shop").epoch == epoch

    play(tmp_path, scene)


def test_pass_that_no_scheduled_drill_renews_degrades_health(tmp_path, program, monkeypatch):
    monkeypatch.setattr(controller, "OVERDUE_AFTER_S", 5.0)

    async def scene(cluster):
        source = cluster["n1"].run.daemon.cluster.source.replace("  shop:\n", "  shop:\n    drill: {every: 1h}\n")
        assert (await cluster["n1"].ask(op="apply", source=source))["ok"]
        await asyncio.sleep(8)
        assert drills(cluster)["n1"]["last"]["outcome"] == "passed" and not problems(cluster)
        program.outcome = "aborted"
        cluster["n1"].clock.step(3600)
        await cluster.until(lambda: problems(cluster) == [("drill-overdue", "n1")])
        program.outcome = "passed"
        assert (await cluster["n3"].sundog("drill", "shop", "--node", "n1")).status == 0
        await cluster.until(lambda: not problems(cluster))

    play(tmp_path, scene)
