"""A virtual cluster with sites. A model of the rounds, which obeys cuts of the network, replaces sundog-replicad."""

import asyncio
import json
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path

from sundog import runtime
from sundog.replication import duties
from sundog.replication.duties import CopyReport, CopyState, ReplicaRole
from virtual.cluster import VirtualCluster, run_cluster
from virtual.process import Process

SOURCE = """
cluster: shop
timing: {timeout: 4s}
nodes:
  n1: {addresses: [192.0.2.1], site: east}
  n2: {addresses: [192.0.2.2], site: east}
  n3: {addresses: [198.51.100.3], site: west, votes: 0}
links:
  lan: {type: lan, network: [192.0.2.0/24, 198.51.100.0/24]}
quorum: {holders: {w1: {type: witness, address: 192.0.2.9, site: east}}}
groups:
  web: {nodes: [n1, n2, n3], after: [db], resources: {app: {type: exec, start: /opt/web, stop: /opt/stop}}}
  db: {nodes: [n1, n2, n3], resources: {app: {type: zfs-replica, dataset: tank/db, max_loss: 30s}}}
"""
WITH_SHARED_POOL = SOURCE + "  storage: {nodes: [n1, n2], resources: {app: {type: zpool, pool: tank}}}\n"


class SiteCluster(VirtualCluster):
    """`copies` survive reboots. The nodes in `unreached` receive no rounds; those in `stalled` none yet."""

    has_monitord = False

    def boot(self):
        self.copies = {one.name: CopyReport(CopyState.NONE) for one in self.machines}
        self.copies["n1"] = CopyReport(CopyState.FOREIGN)
        self.unreached = set()
        self.stalled = set()
        self.duty_lists = {}
        for machine in self.machines:
            machine.boot = partial(self._boot_with_service, machine, machine.boot)
            machine.boot()

    def _boot_with_service(self, machine, boot):
        boot()
        self.duty_lists[machine.name] = duties.DutyList()
        Process(machine).loop.create_task(self._serve(machine))

    async def _serve(self, machine):
        await machine.status()
        acknowledged = {}
        while True:
            duty_list = self.duty_lists[machine.name] = machine.run.daemon.replication.bridge.duty_list()
            results = tuple(
                duties.TaskResult(task.id, tuple(duties.TaskOutcome(to, self._fault(machine, to)) for to in task.nodes))
                for task in duty_list.tasks
            )
            replicas = tuple(self._carry_out(machine, duty, acknowledged) for duty in duty_list.duties)
            report = duties.ServiceReport(replicas, results)
            with suppress(OSError, ValueError):
                await machine.ask(op="replica-report", report=json.dumps(duties.encode_message(report)))
            await asyncio.sleep(0.5)

    def _fault(self, machine, node):
        is_reached = self.network.can_converse(machine, self[node]) and node not in self.unreached
        is_accepted = any(duty.source == machine.name for duty in self.duty_lists[node].duties)
        return None if is_reached and is_accepted else duties.ReplicationFault(duties.FaultCode.UNREACHABLE)

    def _store(self, node, copy):
        sharers = self.config.groups["db"].pool_nodes
        self.copies.update(dict.fromkeys(sharers if node in sharers else [node], copy))

    def _carry_out(self, machine, duty, acknowledged):
        reached = ()
        number = 1 + int(self.scheduler.now)
        taken_at = asyncio.get_running_loop().time()
        if duty.role is ReplicaRole.SOURCE:
            peers = [peer.node for peer in duty.peers if peer.node not in self.stalled]
            reached = tuple(node for node in peers if not self._fault(machine, node))
            copy = CopyReport(CopyState.COMPLETE, number, created=int(runtime.current().time()))
            self._store(machine.name, replace(copy, was_source=True))
            for node in reached:
                self._store(node, copy)
                acknowledged[node] = duties.StandbyReport(node, number, taken_at, duty.epoch, 0)
            for node in sorted(self.unreached.intersection(peers)):
                last = acknowledged.get(node, duties.StandbyReport(node))
                acknowledged[node] = replace(last, fault=self._fault(machine, node))
        else:
            acknowledged.clear()
        is_final_over = duty.final and self.stalled.isdisjoint(duty.final.nodes)
        final = duties.FinalResult(duty.final.token, number, reached) if is_final_over else None
        group = self.config.groups[duty.group]
        has_pool = machine.name not in group.pool_nodes or group.pool_group in machine.active_groups()
        copy = replace(self.copies[machine.name] if has_pool else CopyReport(), read_at=taken_at)
        standbys = tuple(acknowledged.values())
        return duties.ReplicaReport(duty.group, duty.dataset, duty.role, duty.source, duty.epoch, copy, standbys, final)

    def owners(self):
        return [self.owner("db"), self.owner("web")]

    def cut_wan(self):
        self.partition(["n1", "n2", "w1"], self.config.sites["west"])

    def lose_east(self):
        self.cut_wan()
        self["n1"].power_off()
        self["n2"].power_off()

    def is_in_step(self):
        """Return whether every node knows that all copies are in step."""
        records = [self.entry(name, "db").replica for name in self.config.nodes]
        return all(one and {one.source, *one.in_step, *one.sharers} == set(self.config.nodes) for one in records)

    async def apply(self, node, source, *options):
        path = Path(self.tmp_path, "new.yaml")
        path.write_text(source)
        return await self[node].sundog("apply", path, *options)

    async def site(self, *words, status=0, node="n3"):
        ran = await self[node].sundog("site", *words, "--json")
        assert ran.status == status, ran.out
        return ran.json()


class ReplicaCluster(SiteCluster):
    """It has monitord, and its replication service outlasts an absent coordinator."""

    has_monitord = True

    async def _serve(self, machine):
        while True:
            with suppress(AssertionError, OSError, ValueError, asyncio.TimeoutError):
                await super()._serve(machine)
            await asyncio.sleep(0.5)


def create_cluster(folder, source, types=None):
    """Return a cluster that models replication if its configuration needs that."""
    return (ReplicaCluster if "zfs-replica" in source else VirtualCluster)(folder, source, types)


def run_on_sites(tmp_path, scene, source=SOURCE):
    async def play(cluster):
        await cluster.until(lambda: cluster.owners() == ["n1"] * 2, 120)
        await cluster.until(cluster.is_in_step, 60)
        await scene(cluster)

    run_cluster(tmp_path, source, play, kind=SiteCluster)
