"""For each kind of failure, every node's status, commands and metrics report the same health.

Three nodes, a witness and a quorum disk vote. test/lab/console/test_health_agreement.py also asks a real console.
"""

from asyncio import sleep
from pathlib import Path

import pytest

from lab.health_observer import EXIT_STATUSES, ReportedHealth
from sundog.console.metrics import ScrapeCollector
from sundog.monitord.health_state import BAD, GOOD, ProbeResult
from virtual.cluster import run_cluster
from virtual.shapes import build_nodes, without_private_link

pytestmark = pytest.mark.full

QUORUM = """quorum:
  holders:
    w1: {type: witness, address: 192.0.2.9}
    disk1: {type: disk, device: /dev/rdsk/c0t5d0s6}
"""
#: Restarts and failovers are off, so that a failure persists while all nodes are queried.
GROUPS = """
groups:
  web:
    nodes: [n2, n3, n1]
    recovery: {restarts: 0, moves: 0}
    resources:
      app: {type: exec, start: /opt/app, probe: /opt/probe, watch: {every: 2s}}
    monitors:
      page: {type: http, url: "http://127.0.0.1:8080/", every: 2s, tries: 1}
monitors:
  fan: {type: command, run: /opt/fan, every: 3s, start_wait: 1s, tries: 1}
fence: {n1: [{type: manual}], n2: [{type: manual}], n3: [{type: manual}]}
"""
SOURCE = without_private_link(build_nodes(3, QUORUM, timeout_s=8)) + GROUPS


class Observer:
    """`statuses` and `scrapes` have the last answer of each node that is on."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.statuses = []
        self.scrapes = []

    async def expect(self, health, has=(), lacks=()):
        """Wait until all nodes report this health, all problems in `has` and none in `lacks`. Check every output."""
        machines = [machine for machine in self.cluster.machines if machine.is_on]
        for _ in range(60):
            await sleep(2)
            self.statuses = [await machine.status() for machine in machines]
            report, *others = set(map(ReportedHealth.of_status, self.statuses))
            if not others and report.health == health and all(map(report.has, has)) and not any(map(report.has, lacks)):
                break
        else:
            raise AssertionError(f"expected {health} with {has} and without {lacks}: {[report, *others]}")
        self.scrapes = [await scrape(machine) for machine in machines]
        assert set(map(read_scraped_health, self.scrapes)) == {report}
        for machine in machines:
            assert ReportedHealth.of_status((await machine.sundog("status", "--json")).json()) == report
            assert (await machine.sundog("health")).status == EXIT_STATUSES[health]

    def read_metric(self, name, **labels):
        """Return the values of the series `sundog_NAME` with these labels, which all nodes must agree on."""
        (values,) = {tuple(sample.value for sample in select(samples, name, **labels)) for samples in self.scrapes}
        return list(values)

    def read_group(self, key):
        first, *others = (status["groups"]["web"][key] for status in self.statuses)
        assert others == [first] * len(others)
        return first

    async def run(self, line):
        ran = await self.cluster["n1"].sundog(*line.split())
        assert ran.status == 0, ran


async def scrape(machine):
    replies = {op: (await machine.ask(op=op))[op] for op in ("status", "quorum", "monitors")}
    return [sample for family in ScrapeCollector({"shop": replies}).collect() for sample in family.samples]


def select(samples, name, **labels):
    return [sample for sample in samples if sample.name == f"sundog_{name}" and labels.items() <= sample.labels.items()]


def read_scraped_health(samples):
    (health,) = (sample.labels["state"] for sample in select(samples, "cluster_health") if sample.value)
    problems = (sample.labels for sample in select(samples, "problem"))
    return ReportedHealth(health, frozenset((labels["code"], labels["subject"], labels["node"]) for labels in problems))


def play(tmp_path, scene):
    async def begin(cluster):
        await cluster.until(lambda: cluster.is_online("web", "n2"), 60)
        observer = Observer(cluster)
        await observer.expect("ok")
        await scene(cluster, observer)

    run_cluster(tmp_path, SOURCE, begin)


def test_a_dead_witness_and_a_dead_quorum_disk_are_lost_votes_and_no_node_is_blamed(tmp_path):
    async def scene(cluster, observer):
        for device, lacks in ("w1", ["vote-unreachable", "link-lost"]), ("disk1", [("vote-lost", "w1")]):
            cluster.device(device).error = "it is off"
            await observer.expect("degraded", has=[("vote-lost", device)], lacks=["node-down", *lacks])
            assert observer.read_metric("vote_answering", holder=device) == [0]
            cluster.device(device).repair()
            await observer.expect("ok")

    play(tmp_path, scene)


def test_a_node_that_comes_back_with_an_old_vote_file_has_lost_its_vote(tmp_path):
    async def scene(cluster, observer):
        machine = cluster["n3"]
        vote_file = Path(machine.paths.var, "ledger")

        async def restart_after(change):
            machine.disable()
            await cluster.until(lambda: not machine.is_running)
            change()
            machine.enable()

        copy = vote_file.read_bytes()
        await observer.run("node drain n1 --reason newer")
        await observer.run("node resume n1")
        await restart_after(lambda: vote_file.write_bytes(copy))
        await observer.expect("degraded", has=[("vote-lost", "n3", "n3")], lacks=["node-down", "report-missing"])
        await restart_after(vote_file.unlink)
        await observer.expect("ok")

    play(tmp_path, scene)


def test_a_resource_or_monitor_that_fails_on_the_owner_is_critical_on_every_node(tmp_path):
    async def scene(cluster, observer):
        for check in "app", "page":
            cluster["n2"].check_results[f"web.{check}"] = ProbeResult(BAD, f"{check} answers 403")
            await observer.expect("critical", has=[("group-unhealthy", "web", "n2")])
            assert observer.read_group("serving") is False and observer.read_metric("group_ill") == [1]
            assert any(f"{check} answers 403" in problem["message"] for problem in observer.statuses[0]["problems"])
            if check == "page":
                assert observer.read_metric("monitor_state", monitor="page", state="bad") == [1]
            cluster["n2"].check_results.clear()
            await observer.expect("ok")

    play(tmp_path, scene)


def test_a_host_monitor_that_fails_on_one_node_is_shown_on_every_node(tmp_path):
    async def scene(cluster, observer):
        cluster["n2"].check_results[".fan"] = ProbeResult(BAD, "it is too hot")
        await observer.expect("degraded", has=[("host-monitor-failed", "fan", "n2")])
        assert observer.read_metric("monitor_state", monitor="fan", node="n2", state="bad") == [1]
        cluster["n2"].check_results[".fan"] = ProbeResult(GOOD)
        await observer.expect("ok")

    play(tmp_path, scene)


def test_the_reason_of_a_drain_makes_no_group_unhealthy(tmp_path):
    async def scene(cluster, observer):
        assert (await cluster["n1"].sundog("node", "drain", "n2", "--reason", "x; stays: y")).status == 0
        lacks = ["group-unhealthy", "group-in-transition", "group-on-drained-node", "check-unknown"]
        await observer.expect("degraded", has=[("maintenance", "node n2", "n2")], lacks=lacks)
        assert observer.read_metric("group_ill") == [0]
        assert observer.read_metric("problem", code="maintenance", planned="true") == [1]
        assert (observer.read_group("cause")["code"], observer.read_group("ill")) == ("drained", "")
        assert "x; stays: y" in observer.read_group("why")
        await observer.run("node resume n2")
        await observer.expect("ok")

    play(tmp_path, scene)


def test_a_stopped_cluster_is_stopped_and_not_healthy(tmp_path):
    async def scene(cluster, observer):
        await observer.run("cluster stop --yes")
        await observer.expect("stopped", has=["cluster-stopped"])
        assert observer.read_metric("group_online") == [0]
        await observer.run("cluster start")
        await observer.expect("ok")

    play(tmp_path, scene)


def test_a_group_whose_dead_owner_waits_for_fencing_is_not_online(tmp_path):
    async def scene(cluster, observer):
        cluster["n2"].power_off()
        has = [("group-owner-down", "web", "n2"), ("node-down", "n2")]
        await observer.expect("critical", has=has, lacks=["no-quorum"])
        assert observer.read_group("serving") is None and observer.read_metric("group_online") == [0]
        for node in "n1", "n3":
            asked = await cluster[node].sundog("group", "online", "web", "--timeout", "3s")
            assert asked.status != 0 and "is online" not in asked.out, asked
        await observer.run("fence confirm n2 --yes")
        await observer.expect("degraded", has=[("node-down", "n2")], lacks=["group-owner-down"])
        assert observer.read_metric("group_online") == [1]

    play(tmp_path, scene)
