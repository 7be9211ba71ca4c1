"""Three complete daemons report the same health, whichever node has the evidence."""

import asyncio
import json

import pytest

from sundog.daemon._history.cluster_history import HistoryRecorder
from sundog.daemon._history.history_store import HistoryStore
from sundog.daemon.groups import progress
from sundog.daemon.health_reports import aggregator, disk_space, exchange, local_report
from sundog.daemon.monitors import monitord_liveness
from sundog.daemon.protection.failfast_settings import FAILFAST_TIMEOUT_S
from sundog.health import assessment, core_evidence
from sundog.resource._callers import smf_instances
from sundog.terminal.formatting import TerminalSize
from sundog.terminal.node_roles import standby_lines
from sundog.terminal.status_overview import render_overview
from virtual.resources import Task
from virtual.three_nodes import run_on_three_nodes

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def roomy_hosts(monkeypatch):
    """The disk of the machine that runs the tests may be nearly full."""
    monkeypatch.setattr(smf_instances, "param_names", lambda kind: Task._fields)
    monkeypatch.setattr(disk_space, "_LOW_BYTES", 0)


class Monitord:
    """Talks to a coordinator as monitord does."""

    def __init__(self, machine):
        self.machine = machine
        self.hangs = False
        self.task = asyncio.ensure_future(self._run())

    async def _run(self):
        _, writer = await asyncio.open_unix_connection(self.machine.control)
        try:
            writer.write(b'{"op": "watched"}\n')
            while True:
                if not self.hangs:
                    await self.machine.ask(op="monitor-alive", checked=["web.app"])
                await asyncio.sleep(0.2)
        finally:
            writer.close()

    async def finds(self, state, said="", **more):
        epoch = self.machine.run.node.ledger.groups["web"].epoch
        answer = await self.machine.ask(
            op="found", group="web", epoch=epoch, resource="app", state=state, said=said, **more
        )
        assert answer["ok"]


async def statuses(cluster, nodes):
    return [(await cluster[node].ask(op="status"))["status"] for node in nodes]


def keys(status):
    return {(one["code"], one["subject"]["name"], one["node"]) for one in status["problems"]}


def health_without_ages(status):
    return status["health"], [{**one, "since_s": None} for one in status["problems"]]


async def wait_for_health(cluster, health, problems=(), nodes=("n1", "n2", "n3")):
    """Wait until the nodes report this health with exactly these problems, and the same times. Return the statuses."""
    until = asyncio.get_running_loop().time() + 60
    while True:
        seen = await statuses(cluster, nodes)
        if all(health_without_ages(one) == health_without_ages(seen[0]) for one in seen) and (
            seen[0]["health"],
            keys(seen[0]),
        ) == (
            health,
            set(problems),
        ):
            return seen
        assert asyncio.get_running_loop().time() < until, json.dumps(
            [health_without_ages(one) for one in seen], indent=1
        )
        await asyncio.sleep(0.1)


async def wait_until_healthy(cluster):
    """Wait until web runs on n1 and all nodes report ok. Return the monitord of each node."""
    await cluster.until(lambda: cluster.owner() == "n1", 60)
    monitords = {machine.name: Monitord(machine) for machine in cluster.machines}
    await wait_for_health(cluster, "degraded", [("group-in-transition", "web", "n1")])
    await monitords["n1"].finds("good")
    await wait_for_health(cluster, "ok")
    return monitords


def test_problem_on_one_node_is_reported_by_all(tmp_path, monkeypatch):
    async def scene(cluster):
        monitords = await wait_until_healthy(cluster)
        for status in await wait_for_health(cluster, "ok"):
            assert status["groups"]["web"]["serving"] is True
            assert all(0 <= one["age_s"] < aggregator.REPORT_LIFETIME_S for one in status["reports"].values())
            assert status["reports"]["n2"]["daemons"]["monitord"]["age_s"] >= 0

        await monitords["n1"].finds("unknown", "status 403 \x1b[31mForbidden")
        for status in await wait_for_health(cluster, "degraded", [("check-unknown", "web.app", "n1")]):
            assert status["problems"][0]["message"].endswith("status 403 Forbidden")
            assert status["groups"]["web"]["serving"] is None
        await monitords["n1"].finds("good")
        await wait_for_health(cluster, "ok")

        with monkeypatch.context() as patch:
            patch.setattr(
                monitord_liveness.MonitordLiveness, "is_hung", property(lambda self: self is hung and self.age_s > 0.5)
            )
            hung = cluster["n1"].run.daemon.health_tracker.liveness
            monitords["n1"].hangs = True
            on_owner, _, _ = await wait_for_health(cluster, "degraded", [("monitord-hung", "monitord", "n1")])
            check = on_owner["groups"]["web"]["watch"]["app"]
            assert check["state"] == "unknown" and check["age_s"] >= 0.5
        monitords["n1"].hangs = False

        with monkeypatch.context() as patch:
            patch.setattr(
                disk_space, "space_state", lambda folder: disk_space.FULL if folder == cluster["n2"].paths.var else ""
            )
            await wait_for_health(cluster, "degraded", [("state-disk-full", "n2", "n2")])

        with monkeypatch.context() as patch:
            patch.setattr(cluster["n3"].failfast, "ignores", lambda datagram: True)
            cluster["n3"].run.daemon.failfast_settings.replied_at -= FAILFAST_TIMEOUT_S
            expected = [("standby-not-ready", "web", "n3"), ("failfast-down", "failfast", "n3")]
            _, _, on_n3 = await wait_for_health(cluster, "degraded", expected)
            assert "kill -9" in on_n3["problems"][1]["remedy"]
            assert standby_lines(on_n3, True) == ["standby n2: for web", "standby n3: for web (not ready)"]

        alerting = cluster["n2"].run.daemon.alerting
        with monkeypatch.context() as patch:
            patch.setattr(alerting, "_alerts", lambda: ["pager"])
            alerting.receive({"channels": {"pager": {"failing": True, "error": "status 500"}}})
            await wait_for_health(cluster, "degraded", [("alert-channel-failed", "pager", "n2")])
            alerting._received_at -= 3600
            silent = ("alertd-down", "alertd", "n2")
            absent = ("monitord-down", "monitord", "n2")
            await wait_for_health(cluster, "degraded", [silent])
            monitords["n2"].task.cancel()
            _, on_n2, _ = await wait_for_health(cluster, "degraded", [silent, absent])
            assert all(one["remedy"].startswith("run 'svcadm enable ") for one in on_n2["problems"])
        await wait_for_health(cluster, "degraded", [absent])

    run_on_three_nodes(tmp_path, scene)


def test_a_failed_resource_is_critical_on_every_node_and_planned_work_is_not(tmp_path, monkeypatch):
    monkeypatch.setattr(progress, "kill_timeout_s", lambda resource: 600.0)

    async def scene(cluster):
        monitords = await wait_until_healthy(cluster)
        asked = await cluster["n2"].ask(op="maintain", request="suspend", group="web", reason="upgrade", for_s=600)
        assert asked["ok"]
        suspended = ("maintenance", "group web", None)
        await wait_for_health(cluster, "degraded", [suspended])
        await monitords["n1"].finds("bad", "connection refused")
        for status in await wait_for_health(cluster, "degraded", [suspended, ("check-failed", "web.app", "n1")]):
            assert all(one["planned"] for one in status["problems"])

        # A restart that never ends keeps the group online, and the ledger does not show the failure.
        cluster["n1"].smf.stop = lambda units, lasting: None
        assert (await cluster["n2"].ask(op="maintain", request="resume", group="web"))["ok"]
        for status in await wait_for_health(cluster, "critical", [("group-unhealthy", "web", "n1")]):
            assert status["groups"]["web"]["serving"] is False

    run_on_three_nodes(tmp_path, scene)


def test_problem_keeps_its_age_when_leader_dies_and_lone_node_reports_no_quorum(tmp_path):
    async def scene(cluster):
        monitords = await wait_until_healthy(cluster)
        leader = cluster["n1"].run.node.leader
        first, second = (machine.name for machine in cluster.machines if machine.name != leader)
        monitords[first].task.cancel()
        absent = ("monitord-down", "monitord", first)
        (before,) = (await wait_for_health(cluster, "degraded", [absent]))[0]["problems"]

        monitords[leader].task.cancel()
        cluster[leader].power_off()
        for status in await wait_for_health(
            cluster, "degraded", [absent, ("node-down", leader, leader)], (first, second)
        ):
            after = next(one for one in status["problems"] if one["code"] == "monitord-down")
            assert after["since"] == before["since"] and after["since_s"] > before["since_s"] + 1

        owner = cluster.owner()
        last = first if owner == second else second
        monitords[owner].task.cancel()
        cluster[owner].power_off()
        (status,) = await wait_for_health(
            cluster,
            "critical",
            [
                ("no-quorum", "shop", None),
                ("node-down", leader, leader),
                ("node-down", owner, owner),
                *([absent] if last == first else []),
            ],
            (last,),
        )
        printed = render_overview(status, TerminalSize()).splitlines()
        assert any(line.startswith("  no quorum: ") and "2 of 3 votes" in line for line in printed), printed
        assert (status["groups"]["web"]["serving"], status["groups"]["web"]["resources"]) == (None, {"app": "unknown"})
        assert all("network" in one["remedy"] for one in status["problems"] if one["code"] == "node-down")

    run_on_three_nodes(tmp_path, scene)


def test_the_collector_sends_the_key_that_0_7_0_requires(tmp_path):
    async def scene(cluster):
        await cluster.until(lambda: cluster.owner() == "n1", 60)
        aggregator = cluster[cluster["n1"].run.daemon.node.leader].run.daemon.health_aggregator
        await cluster.until(lambda: "collected" in aggregator.message(), 60)
        assert aggregator.message()["collected"]["older"] == []

    run_on_three_nodes(tmp_path, scene)


def test_a_bad_message_is_refused(tmp_path):
    async def scene(cluster):
        await cluster.until(lambda: cluster.owner() == "n1", 60)
        message = cluster["n2"].run.daemon.health_aggregator.message()
        for text in ("", "[]", "[" * 100_000, '{"own": 1}', json.dumps({**message, "clock": "noon"})):
            assert not (await cluster["n1"].ask(op=exchange.OPERATION, node="n2", message=text))["ok"]
        assert not (await cluster["n1"].ask(op=exchange.OPERATION, node="n9", message=json.dumps(message)))["ok"]
        assert (await cluster["n1"].ask(op=exchange.OPERATION, node="n2", message=json.dumps(message)))["ok"]

    run_on_three_nodes(tmp_path, scene)


def raise_defect(*_):
    raise ZeroDivisionError("a defect")


def test_a_defect_in_health_or_history_is_a_problem_and_ends_no_coordinator(tmp_path, monkeypatch):
    async def reported(cluster, code):
        def is_everywhere():
            assert all(machine.run.crash is None for machine in cluster.machines)
            seen = [machine.run.daemon.status() for machine in cluster.machines]
            return all(one["health"] == "degraded" and code in {key[0] for key in keys(one)} for one in seen)

        await cluster.until(is_everywhere, 60)

    def forget(cluster):
        for machine in cluster.machines:
            machine.run.daemon.internal_errors._latest.clear()

    async def scene(cluster):
        await wait_until_healthy(cluster)
        for where, name in (
            (assessment, "assess_health"),
            (local_report.LocalReportBuilder, "build"),
            (core_evidence, "cluster_view"),
            (aggregator.HealthAggregator, "message"),
            (aggregator.HealthAggregator, "receive"),
            (exchange.HealthExchange, "_partners"),
        ):
            with monkeypatch.context() as patch:
                patch.setattr(where, name, raise_defect)
                for machine in cluster.machines:
                    machine.run.daemon.health_exchange._sent.clear()
                await reported(cluster, "health-failed")
                assert all(one["groups"]["web"]["serving"] is None for one in await statuses(cluster, ("n1", "n2")))
            forget(cluster)
            await wait_for_health(cluster, "ok")

        with monkeypatch.context() as patch:
            patch.setattr(aggregator.HealthAggregator, "as_status", raise_defect)
            for op in ("status", "watch"):
                assert (await cluster["n1"].ask(op=op))["code"] == "internal-error"
        assert [one.code for one in cluster["n1"].run.daemon.internal_errors.problems()] == ["health-failed"]
        forget(cluster)

        with monkeypatch.context() as patch:
            patch.setattr(HistoryRecorder, "track_record", raise_defect)
            cluster["n2"].run.daemon.log("HOST-MONITOR-GOOD", "notice", "monitor disk: good")
        assert [one.code for one in cluster["n2"].run.daemon.internal_errors.problems()] == ["history-failed"]
        forget(cluster)

        with monkeypatch.context() as patch:
            patch.setattr(HistoryStore, "digests", raise_defect)
            assert not (await cluster["n1"].ask(op="history-records", buckets=[], start=0, digest=""))["ok"]
            assert not (await cluster["n1"].ask(op="history-fetch", node="n2"))["ok"]
            patch.setattr(HistoryStore, "add", raise_defect)
            cluster["n2"].run.daemon.log("HOST-MONITOR-BAD", "error", "monitor disk: full")
            assert (await cluster["n2"].ask(op="incidents"))["ok"]
            await reported(cluster, "history-failed")
        assert cluster.owner() == "n1"

    run_on_three_nodes(tmp_path, scene)


def test_a_standby_whose_failfast_hangs_is_not_ready(tmp_path, monkeypatch):
    async def scene(cluster):
        await wait_until_healthy(cluster)
        for node in ("n2", "n3"):
            monkeypatch.setattr(cluster[node].failfast, "ignores", lambda datagram: True)
            cluster[node].run.daemon.failfast_settings.replied_at -= FAILFAST_TIMEOUT_S
        for status in await wait_for_health(
            cluster,
            "degraded",
            [("no-standby", "web", None), ("failfast-down", "failfast", "n2"), ("failfast-down", "failfast", "n3")],
        ):
            assert "failfast does not answer" in status["problems"][0]["message"]

    run_on_three_nodes(tmp_path, scene)
