"""The operations on replicas, with three real coordinators. A scripted service takes the place of sundog-replicad."""

import asyncio
import json
from contextlib import asynccontextmanager
from dataclasses import replace

import pytest

from sundog.daemon.operations import _replica_pause
from sundog.daemon.replication import service_bridge
from sundog.replication import duties
from sundog.replication.duties import CopyState, ReleaseStage, ReplicaRole, TaskKind
from sundog.resource import zfs_replica
from virtual.resources import Task
from virtual.three_nodes import run_on_three_nodes

pytestmark = pytest.mark.slow

APP = 'app: {type: task, start: "/bin/true"}'
REPLICA = "app: {type: zfs-replica, dataset: tank/web, max_loss: 5m}"
KEPT = "tank/web.sundog/kept-1"


class ScriptedService:
    """Reports that every round succeeds, and finishes each task once `may_finish` is set."""

    def __init__(self, machine, copy):
        self.machine = machine
        self.copy = copy
        self.duty_list = duties.DutyList()
        self.tasks = {}
        self.may_finish = True
        self.retains = False
        self.fault = None
        self.is_running = True
        self.is_holding = False

    async def listen(self):
        reader, writer = await asyncio.open_unix_connection(self.machine.control)
        writer.write(b'{"op": "replica-duties"}\n')
        try:
            async for line in reader:
                self.duty_list = duties.decode_message(duties.DutyList, json.loads(line)["duties"])
                self.tasks.update((task.id, task) for task in self.duty_list.tasks)
        finally:
            writer.close()

    async def report(self):
        while self.is_running:
            results = tuple(
                duties.TaskResult(task.id, tuple(map(self._outcome_for, task.nodes or (self.machine.name,))))
                for task in self.duty_list.tasks
                if self.may_finish
            )
            report = duties.ServiceReport(tuple(map(self._report_on, self.duty_list.duties)), results)
            await self.machine.ask(op="replica-report", report=json.dumps(duties.encode_message(report)))
            await asyncio.sleep(0.1)

    def _outcome_for(self, node):
        return duties.TaskOutcome(node, self.fault, is_retained=self.retains)

    def _report_on(self, duty):
        now = asyncio.get_running_loop().time()
        peers = duty.peers if duty.role is ReplicaRole.SOURCE else ()
        standbys = tuple(duties.StandbyReport(peer.node, 7, now, duty.epoch, 0) for peer in peers)
        final = duty.final and duties.FinalResult(duty.final.token, 7, duty.final.nodes)
        report = duties.ReplicaReport(
            duty.group, duty.dataset, duty.role, duty.source, duty.epoch, self.copy, standbys, final
        )
        return replace(report, may_hold=self.is_holding or not duty.paused)


@asynccontextmanager
async def replicated_group(cluster):
    """Replace the group's resource by a replica whose data is on n2, and yield the services by node."""
    await cluster.until(
        lambda: all(
            len(one.run.node.ledger.members) == len(cluster.machines) and cluster.owner() for one in cluster.machines
        )
    )
    reply = await cluster["n1"].ask(
        op="apply", source=cluster.text().replace(APP, REPLICA).replace("web:", "shop:"), stop=True
    )
    assert reply["ok"], reply
    services = {
        machine.name: ScriptedService(
            machine, duties.CopyReport(CopyState.FOREIGN if machine.name == "n2" else CopyState.NONE)
        )
        for machine in cluster.machines
    }
    work = [asyncio.ensure_future(job()) for service in services.values() for job in (service.listen, service.report)]
    try:
        await cluster.until(lambda: cluster.owner("shop") == "n2")
        for service in services.values():
            service.copy = duties.CopyReport(CopyState.COMPLETE, 7, was_source=service.machine.name == "n2")
        yield services
    finally:
        for service in services.values():
            service.is_running = False  # a request that completes just now can swallow the cancellation
        for task in work:
            task.cancel()
        await asyncio.gather(*work, return_exceptions=True)


def replica_on(machine):
    return machine.run.daemon.status()["groups"]["shop"]["replica"]


def test_requests_reach_the_right_service_from_any_node(tmp_path):
    async def scene(cluster):
        async with replicated_group(cluster) as services:
            asked = cluster["n3"]
            await cluster.until(lambda: replica_on(asked)["in_step"] == ["n1", "n3"])
            await cluster.until(lambda: replica_on(asked)["copies"]["n1"]["lag_bytes"] == 0)
            await repeated_request_joins_the_running_task(asked, services["n2"])
            await rebuild_reaches_the_source(asked, services["n2"])
            await bad_requests_reach_no_service(asked, services)
            await discard_finds_the_node_that_keeps_the_dataset(cluster, asked, services)
            assert (await asked.ask(op="replica-pause", group="shop"))["changed"]
            await cluster.until(lambda: services["n2"].duty_list.duties[0].paused and replica_on(asked)["paused"])
            assert not (await asked.ask(op="replica-pause", group="shop"))["changed"]
            assert (await asked.ask(op="replica-resume", group="shop"))["changed"]
            await removal_releases_every_copy(cluster, asked, services)

    run_on_three_nodes(tmp_path, scene, types={"task": Task, "zfs-replica": zfs_replica.Params})


def test_a_pause_returns_only_when_no_snapshot_is_held(tmp_path, monkeypatch):
    monkeypatch.setattr(_replica_pause, "TIMEOUT_S", 4.0)

    async def scene(cluster):
        async with replicated_group(cluster) as services:
            asked = cluster["n3"]
            for holder in ("n2", "n1"):  # the source, and a former one
                services[holder].is_holding = True
                reply = await asked.ask(op="replica-pause", group="shop")
                assert reply["code"] == "snapshots-held" and holder in reply["error"]
                assert replica_on(asked)["paused"]
                services[holder].is_holding = False
                assert (await asked.ask(op="replica-pause", group="shop"))["ok"]
                await asked.ask(op="replica-resume", group="shop")
                await asyncio.sleep(1)  # the services report that the pause has ended
            services["n1"].is_holding = True
            services["n1"].copy = duties.CopyReport()
            assert (await asked.ask(op="replica-pause", group="shop"))["ok"]

    run_on_three_nodes(tmp_path, scene, types={"task": Task, "zfs-replica": zfs_replica.Params})


def test_a_removed_replica_is_watched_until_its_retention_ends(tmp_path, monkeypatch):
    monkeypatch.setattr(service_bridge, "_WATCH_INTERVAL_S", 0.1)

    async def scene(cluster):
        async with replicated_group(cluster) as services:
            service = services["n2"]
            service.retains = True
            assert (await cluster["n1"].ask(op="apply", source=cluster.text(), stop=True))["ok"]
            await cluster.until(lambda: len(service.tasks) > 2)
            monkeypatch.setattr(service_bridge, "RETENTION_S", 0)
            await cluster.until(lambda: service.machine.smf.replication_enabled == [True, False])
            first, *between, last = (task.stage for task in service.tasks.values())
            assert (first, set(between), last) == (ReleaseStage.BEGIN, {ReleaseStage.WATCH}, ReleaseStage.END)

    run_on_three_nodes(tmp_path, scene, types={"task": Task, "zfs-replica": zfs_replica.Params})


def test_a_failed_release_is_logged_once_and_tried_until_the_retention_ends(tmp_path, monkeypatch):
    monkeypatch.setattr(service_bridge, "_WATCH_INTERVAL_S", 0.1)

    async def scene(cluster):
        async with replicated_group(cluster) as services:
            service = services["n2"]
            service.fault = duties.ReplicationFault(duties.FaultCode.BUSY, "dataset is busy")
            assert (await cluster["n1"].ask(op="apply", source=cluster.text(), stop=True))["ok"]
            await cluster.until(lambda: len(service.tasks) > 2)
            assert {task.stage for task in service.tasks.values()} == {ReleaseStage.BEGIN}
            assert service.machine.codes().count("REPLICA-NOT-RELEASED") == 1
            monkeypatch.setattr(service_bridge, "RETENTION_S", 0)
            await cluster.until(lambda: service.machine.smf.replication_enabled == [True, False])

    run_on_three_nodes(tmp_path, scene, types={"task": Task, "zfs-replica": zfs_replica.Params})


async def repeated_request_joins_the_running_task(asked, source):
    source.may_finish = False
    for _ in range(2):
        reply = await asked.ask(op="replica-verify", group="shop", node="n1")
        assert (reply["node"], reply["result"]) == ("n2", "running")
    while not source.tasks:
        await asyncio.sleep(0.01)
    source.may_finish = True
    reply = await asked.ask(op="replica-sync", group="shop", wait_s=60)
    assert (reply["result"], [outcome["node"] for outcome in reply["outcomes"]]) == ("done", ["n1", "n3"])
    assert [(task.kind, task.nodes) for task in source.tasks.values()] == [
        (TaskKind.VERIFY, ("n1",)),
        (TaskKind.SYNC, ("n1", "n3")),
    ]
    source.tasks.clear()


async def rebuild_reaches_the_source(asked, source):
    for node in ("", "n2", "n1"):
        reply = await asked.ask(op="replica-rebuild", group="shop", node=node, kept=KEPT, wait_s=60)
        assert reply["ok"] == (node == "n1"), reply
    rebuilds = [(task.nodes, task.kept) for task in source.tasks.values() if task.kind is TaskKind.REBUILD]
    assert rebuilds == [(("n1",), (KEPT,))]


async def bad_requests_reach_no_service(asked, services):
    for request, code in (
        ({"op": "replicas", "group": "web"}, "unknown-group"),
        ({"op": "replica-sync", "group": "shop", "node": "n9"}, "bad-request"),
        ({"op": "replica-sync", "group": "shop", "node": "n2"}, "bad-request"),
        ({"op": "replica-sync", "group": "shop", "wait_s": -1}, "bad-request"),
        ({"op": "replica-discard", "group": "shop", "name": "tank/web"}, "bad-request"),
        ({"op": "replica-report", "report": '{"replicas": [{}]}'}, "bad-request"),
        ({"op": "replica-exchange", "node": "n1", "message": "["}, "bad-request"),
    ):
        assert (await asked.ask(**request))["code"] == code, request
    assert not [
        task for service in services.values() for task in service.tasks.values() if task.kind is TaskKind.DISCARD
    ]


async def discard_finds_the_node_that_keeps_the_dataset(cluster, asked, services):
    for keepers in (["n1", "n3"], ["n1"]):
        for node, service in services.items():
            service.copy = replace(service.copy, kept=(duties.KeptDataset(KEPT),) if node in keepers else ())
        await cluster.until(
            lambda keepers=keepers: (
                [node for node, copy in replica_on(asked)["copies"].items() if copy["kept"]] == keepers
            )
        )
        reply = await asked.ask(op="replica-discard", group="shop", name=KEPT, wait_s=60)
        assert reply["ok"] == (keepers == ["n1"]), reply
    assert (reply["node"], reply["result"]) == ("n1", "done")
    assert [task.name for task in services["n1"].tasks.values()] == [KEPT] and not services["n3"].tasks
    (listed,) = (await asked.ask(op="replicas"))["replicas"]
    assert listed["source"] == "n2"


async def removal_releases_every_copy(cluster, asked, services):
    reply = await asked.ask(op="apply", source=cluster.text(), stop=True)
    assert reply["ok"], reply
    for service in services.values():
        await cluster.until(lambda service=service: service.machine.smf.replication_enabled == [True, False])
        assert [task.dataset for task in service.tasks.values() if task.kind is TaskKind.RELEASE] == ["tank/web"]
