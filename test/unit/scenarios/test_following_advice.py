"""An operator who types only the commands in the status and the mails ends with production's newest rows.

The rows are a model. test/lab/groups/test_mistaken_takeover.py keeps and restores real datasets.
"""

import asyncio
import re
from dataclasses import replace
from functools import partial

import pytest

from sundog import runtime
from sundog.alertd import problem_tracker
from sundog.replication.duties import KeptDataset, TimelineEnd
from virtual.alerts import ALERTS
from virtual.cluster import run_cluster
from virtual.two_sites import SiteCluster

pytestmark = pytest.mark.full

SOURCE = """
cluster: shop
timing: {timeout: 10s}
nodes:
  n1: {addresses: [192.0.2.1], site: east}
  n2: {addresses: [192.0.2.2], site: west, votes: 0}
links:
  public: {type: lan, network: 192.0.2.0/24}
groups:
  db:
    nodes: [n1, n2]
    resources:
      app: {type: zfs-replica, dataset: tank/db, every: 30s, max_loss: 10m}
"""
TIME = r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d"


class ClusterWithRows(SiteCluster):
    """A round carries the source's rows. A standby that has other rows keeps them as a dataset."""

    has_monitord = True

    def boot(self):
        self.rows = {"n1": set(), "n2": set()}
        self.written_at = {}
        self.timelines = {"n1": (), "n2": ()}
        self.kept = {"n1": [], "n2": []}
        self.kept_rows = {}  # by GUID
        super().boot()
        for machine in self.machines:
            machine.resource("db", "app").during_start = partial(self._restore_if_permitted, machine)

    def write(self, node, row):
        assert self[node].runs("db")
        self.rows[node].add(row)
        self.written_at[node] = int(runtime.current().time())

    def _keep_rows(self, node):
        """The dataset has no origin, as is the case until the replica has been rebuilt."""
        guid = len(self.kept_rows) + 1
        self.kept_rows[guid] = self.rows[node]
        name = f"tank/db.sundog/kept-{len(self.kept[node]) + 1}"
        self.kept[node].append(KeptDataset(name, 4096, self.written_at[node], None, guid))

    def _restore_if_permitted(self, machine):
        if restore := machine.resource("db", "app").permit.replica["restore"]:
            guid, timeline = restore
            self.rows[machine.name] = set(self.kept_rows[guid])
            self.timelines[machine.name] = (TimelineEnd(timeline, 1),)
            self._store(machine.name, replace(self.copies[machine.name], was_source=True))

    def _carry_out(self, machine, duty, acknowledged):
        earlier = dict(acknowledged)
        report = super()._carry_out(machine, duty, acknowledged)
        for standby in report.standbys:
            if standby != earlier.get(standby.node):
                if self.rows[standby.node] - self.rows[machine.name]:
                    self._keep_rows(standby.node)
                self.rows[standby.node] = set(self.rows[machine.name])
                self.timelines[standby.node] = self.timelines[machine.name]
        copy = replace(report.copy, kept=tuple(self.kept[machine.name]), history=self.timelines[machine.name])
        return replace(report, copy=copy)

    async def until_in_step(self, owner):
        await self.until(lambda: self.is_online("db", owner) and self.is_in_step(), 200)
        await asyncio.sleep(2)


class Operator:
    """Reads the mails and the status in the west. Knows what has happened to the east, but no command."""

    def __init__(self, cluster):
        self.cluster = cluster

    async def read_mails(self):
        return "\n@\n".join(mail.message.text for mail in self.cluster.mailbox)

    async def read_status(self):
        return " ".join((await self.cluster["n2"].sundog("status")).out.split())

    async def await_text(self, read, pattern):
        for _ in range(30):
            if found := re.search(pattern, " ".join((await read()).split())):
                return found
            await asyncio.sleep(5)
        raise AssertionError(f"{pattern!r} is not in {await read()}")

    async def await_advice(self, read, occasion):
        """Return the first command that follows these words."""
        return (await self.await_text(read, f"{occasion}[^']*'sundog ([^']+)'"))[1]

    async def confirm(self, command):
        ran = await self.cluster["n2"].sundog(*command.split(), "--yes")
        assert ran.status == 0, ran
        return ran.out

    async def take_over(self):
        self.cluster.mailbox.clear()
        await self.confirm(await self.await_advice(self.read_mails, "verified that the site is powered off"))

    async def fail_back(self, owner):
        command = await self.await_advice(self.read_mails, "to fail back")
        await self.cluster.until_in_step(owner)
        await self.confirm(command)
        await self.cluster.until_in_step("n1")

    async def await_kept_data_of_split_brain(self, node):
        """Return the dataset whose last write, by the mails, follows the beginning of the split brain."""
        since = (await self.await_text(self.read_mails, rf"at once, from ({TIME}) [^@]*?To do: the writes of db"))[1]
        await self.await_text(self.read_mails, f"{node} keeps data")
        lines = [line for line in (await self.read_mails()).splitlines() if line.startswith(f"{node} keeps data")]
        periods = re.findall(rf"(\S+), with writes up to ({TIME}) UTC", "\n".join(lines))
        (dataset,) = {name for name, last in periods if since <= last}
        return dataset


async def take_over_by_mistake(cluster, operator, row):
    cluster.invariants.waived.add("I1")
    cluster.isolate("n1")
    await operator.take_over()
    cluster.invariants.waived.clear()
    await asyncio.sleep(2)
    cluster.write("n2", "stray")
    cluster.write("n1", row)


async def lose_east(cluster, operator):
    """The unsent row becomes the oldest kept data, and nobody discards that."""
    cluster.isolate("n1")
    cluster.write("n1", "unsent")
    cluster["n1"].power_off()
    await operator.take_over()
    cluster.write("n2", "second")
    await operator.await_text(operator.read_status, "if it was lost, restore its network, and then its power")
    cluster.heal()
    cluster["n1"].boot()
    await operator.fail_back("n2")
    await operator.await_text(operator.read_mails, "n1 keeps data")
    assert "replica restore db DATASET --node n1" in await operator.read_status()


async def notice_mistake_in_time(cluster, operator):
    await take_over_by_mistake(cluster, operator, "third")
    command = await operator.await_advice(operator.read_status, "if site east still runs")
    assert command == await operator.await_advice(operator.read_mails, "if site east still runs")
    await operator.confirm(command)
    await operator.await_text(operator.read_status, "reconnect the sites now")
    assert "sundog site takeover" not in await operator.read_status()
    cluster.heal()
    await operator.await_text(operator.read_mails, "db ran on n1, n2 at once.*no restore is needed")
    await cluster.until_in_step("n1")


async def notice_mistake_after_reconnection(cluster, operator):
    await take_over_by_mistake(cluster, operator, "newest")
    cluster.heal()
    command = await operator.await_advice(operator.read_mails, "to serve them instead of the present data")
    dataset = await operator.await_kept_data_of_split_brain(command.split()[-1])
    assert "replica restore db DATASET --node n1" in await operator.read_status()
    await cluster.until_in_step("n2")
    assert "newer kept data" not in await operator.confirm(command.replace("DATASET", dataset))
    await operator.fail_back("n1")


def test_the_printed_advice_leads_through_a_real_and_two_mistaken_takeovers(tmp_path, monkeypatch):
    monkeypatch.setattr(problem_tracker, "REPEAT_S", 10.0)  # instead of a minute

    async def scene(cluster):
        operator = Operator(cluster)
        await cluster.until_in_step("n1")
        cluster.write("n1", "first")
        await asyncio.sleep(2)

        await lose_east(cluster, operator)
        assert cluster.rows["n1"] == {"first", "second"}
        await notice_mistake_in_time(cluster, operator)
        assert cluster.rows["n1"] == {"first", "second", "third"}
        await notice_mistake_after_reconnection(cluster, operator)
        assert cluster.rows["n1"] == {"first", "second", "third", "newest"}

        headlines = [one["headline"] for one in (await cluster["n1"].ask(op="incidents", lines=20))["incidents"]]
        assert sum("takeover at site west by root" in headline for headline in headlines) == 3, headlines

    run_cluster(tmp_path, SOURCE + ALERTS, scene, kind=ClusterWithRows)
