"""Restores and drills of kept data, with whole coordinators. test/simulation/replication has the steps in a pool."""

import asyncio
from dataclasses import replace
from functools import partial

import pytest

from sundog.core.group.readiness import FAILS_EVERYWHERE, WARNING, Finding
from sundog.errors import SundogError
from sundog.replication.duties import KeptDataset, TimelineEnd
from unit.daemon.replication.test_drills import program as program
from virtual.cluster import run_cluster
from virtual.two_sites import SOURCE, WITH_SHARED_POOL, SiteCluster

pytestmark = pytest.mark.full

KEPT = KeptDataset("tank/db.sundog/kept-1", 4096, 1_700_000_600, 1_700_000_000, guid=7)


class KeepingCluster(SiteCluster):
    """Every node keeps data. `starts` has the node of each start of db, and whether it was a restore."""

    def boot(self):
        self.kept = KEPT
        self.starts = []
        self.timelines = {}
        self.is_restore_failing = False
        super().boot()
        for machine in self.machines:
            machine.resource("db", "app").during_start = partial(self._take_over, machine)

    def _take_over(self, machine):
        restore = machine.resource("db", "app").permit.replica["restore"]
        self.starts.append((machine.name, bool(restore)))
        if restore and self.is_restore_failing:
            raise SundogError("out of space")
        if restore:
            self.timelines[machine.name] = (TimelineEnd(restore[1], 1),)
            self._store(machine.name, replace(self.copies[machine.name], was_source=True))

    def _carry_out(self, machine, duty, acknowledged):
        report = super()._carry_out(machine, duty, acknowledged)
        history = self.timelines.get(machine.name, ())
        for standby in report.standbys:
            if standby.epoch == duty.epoch and standby.fault is None:
                self.timelines[standby.node] = history  # a round carries its timeline
        return replace(report, copy=replace(report.copy, kept=(self.kept,), history=history))

    async def restore(self, *words, status=0):
        ran = await self["n2"].sundog("replica", "restore", "db", "kept-1", *words, "--json")
        assert ran.status == status, ran.out
        return ran.json()


def play(tmp_path, scene, source=SOURCE):
    async def when_in_step(cluster):
        await cluster.until(lambda: cluster.owners() == ["n1"] * 2 and cluster.is_in_step(), 180)
        await asyncio.sleep(2)
        cluster.starts.clear()
        await scene(cluster)

    run_cluster(tmp_path, source, when_in_step, kind=KeepingCluster)


@pytest.mark.parametrize("source", [SOURCE, WITH_SHARED_POOL], ids=["local", "shared"])
@pytest.mark.parametrize("is_offline", [False, True])
def test_the_group_starts_once_on_the_kept_data_of_its_owner_or_of_a_standby(tmp_path, source, is_offline):
    async def scene(cluster):
        for node in ("n1", "n3", "n1"):
            if is_offline:
                await cluster["n2"].sundog("group", "offline", "db")
            done = await cluster.restore("--node", node, "--yes")
            assert done["changed"] and done["restored"] and cluster.owner("db") == node
            await cluster.until(cluster.is_in_step, 60)
        await cluster["n2"].sundog("group", "restart", "db")
        assert cluster.starts == [("n1", True), ("n3", True), ("n1", True), ("n1", False)]
        assert not any("REPLICA-FINAL-FAILED" in each.codes() for each in cluster.machines)

    play(tmp_path, scene, source)


def test_a_defect_in_the_present_data_does_not_prevent_its_replacement(tmp_path):
    async def scene(cluster):
        defect = Finding("file-missing", "app", WARNING, "a file is missing", resource_start=FAILS_EVERYWHERE)
        cluster["n1"].smf.check_readiness = lambda cluster, node, checks, reads_disks=True: {"db": [defect]}
        assert (await cluster["n2"].sundog("group", "move", "db", "--node", "n3")).status == 1
        assert (await cluster.restore("--node", "n3", "--yes"))["restored"]

    play(tmp_path, scene)


def test_nothing_stops_without_a_confirmed_and_current_plan(tmp_path):
    async def scene(cluster):
        await cluster.restore("--yes", status=1)  # several nodes keep that name
        plan = await cluster.restore("--node", "n3", "--dry-run")
        assert (plan["changed"], plan["stops_on"], plan["common_until"]) == (False, "n1", "2023-11-14T22:13:20Z")
        assert (await cluster["n2"].sundog("replica", "restore", "db", "kept-1", "--node", "n3")).status
        request = {"op": "replica-restore", "group": "db", "name": "kept-1", "node": "n3"}
        cluster.kept = replace(KEPT, guid=8)  # the name was used again
        await asyncio.sleep(2)
        assert not (await cluster["n1"].ask(**request, plan=plan["plan"]))["ok"]
        cluster.kept = KEPT
        await cluster["n2"].sundog("group", "suspend", "db", "--for", "1h", "--reason", "test")
        await asyncio.sleep(2)
        await cluster.restore("--node", "n3", "--yes", status=1)
        assert cluster.is_online("db", "n1") and not cluster.starts

    play(tmp_path, scene)


@pytest.mark.parametrize("node", ["n1", "n2", "n3"])
def test_a_failed_restore_returns_to_the_present_data(tmp_path, node):
    async def scene(cluster):
        cluster.is_restore_failing = True
        done = await cluster.restore("--node", node, "--yes", status=1)
        assert not done["restored"]
        await cluster.until(lambda: cluster.is_online("db"), 30)
        assert cluster.starts[0] == (node, True) and cluster.starts[-1] in (("n1", False), ("n2", False))
        assert cluster.entry("n1", "db").replica.basis in ("source", "final")

    play(tmp_path, scene)


@pytest.mark.parametrize("is_online", [False, True])
def test_no_failover_serves_the_displaced_data(tmp_path, is_online):
    async def scene(cluster):
        cluster.stalled.add("n1")
        cluster["n2"].resource("db", "app").start_s = 2
        await cluster.restore("--node", "n2", "--yes", "--wait" if is_online else "--no-wait")
        await cluster.until(lambda: cluster.starts, 30)
        cluster["n2"].power_off()
        await asyncio.sleep(40)
        assert cluster.starts == [("n2", True)]
        cluster["n2"].power_on()
        await cluster.until(lambda: cluster.is_online("db", "n2"), 120)

    play(tmp_path, scene)


def test_a_consent_covers_the_displaced_data_only_by_name_and_with_a_warning(tmp_path):
    async def scene(cluster):
        cluster.stalled.update(("n2", "n3"))
        await cluster.restore("--node", "n1", "--yes")
        cluster["n1"].power_off()
        await cluster.until(lambda: cluster.entry("n2", "db").state == "offline", 40)
        for options, status in (([], 1), (["--node", "n2", "--dry-run"], 0)):
            ran = await cluster["n2"].sundog("group", "online", "db", "--accept-loss", *options)
            assert ran.status == status and "displaced" in ran.out + ran.err and "at most" not in ran.out, ran
        cluster.cut_wan()
        cluster["n2"].power_off()
        row = (await cluster.site("takeover", "west", "--dry-run"))["groups"][0]
        assert "displaced" in row["reason"] and row["loss"]["at_most_s"] is None

    play(tmp_path, scene)


def test_a_drill_of_kept_data_leaves_no_result_and_gives_way_to_a_restore(tmp_path, program):
    async def scene(cluster):
        drill = partial(cluster["n1"].sundog, "drill", "db", "--kept", "kept-1", "--json", "--node")
        assert (await drill("n1")).status == 1 and not program.runs
        program.outcome = "failed"
        assert (await drill("n3")).json()["code"] == "drill-failed"
        stored = cluster["n3"].run.daemon.drills.stored
        assert not stored.results and not stored.began
        program.takes_s = 600
        held = asyncio.ensure_future(drill("n3", "--hold"))
        await cluster.until(lambda: program.runs[-1][1].endswith(f"--kept {KEPT.name} --hold"))
        await cluster.restore("--node", "n3", "--yes")
        assert (await held).json()["code"] == "drill-aborted"

    play(tmp_path, scene)
