"""A node's findings are the same in a fresh check and in its heartbeats."""

import asyncio

import pytest

from sundog.core.group.readiness import ERROR, NOTICE, SWITCHOVER, UNKNOWN, WARNING, Finding
from sundog.core.ledger._node_readiness import DOUBT_PREFIX, SWITCHOVER_PREFIX
from sundog.core.messages.requests import QueryFitness
from sundog.daemon.config_changes.preflight import check_node
from sundog.units import Unit
from virtual.three_nodes import run_on_three_nodes

pytestmark = pytest.mark.slow

LOST = Finding("storage-missing", "app", ERROR, "no pool", "connect it")


async def settle(cluster):
    await cluster.until(lambda: cluster.owner() == "n1")
    await asyncio.sleep(5)
    return cluster["n3"].run.daemon


async def list_objections(machine):
    reply = await machine.call(machine.run.daemon.request(QueryFitness()))
    return {key for key in reply["unfit"].get("n2", {}) if key.endswith("web")}


@pytest.mark.parametrize(
    ("finding", "keys", "state"),
    [
        (LOST, {"web"}, "unfit"),
        (LOST._replace(severity=UNKNOWN), {"web", DOUBT_PREFIX + "web"}, "unfit"),
        (LOST._replace(applies_to=SWITCHOVER), {SWITCHOVER_PREFIX + "web"}, "unfit"),
        (LOST._replace(severity=WARNING), set(), "unfit"),
        (LOST._replace(severity=NOTICE), set(), "ready"),
    ],
)
def test_a_fresh_check_reaches_the_leader_and_every_node(tmp_path, finding, keys, state):
    async def scene(cluster):
        daemon = await settle(cluster)
        cluster["n2"].smf.problems = {"web": [finding]}
        assert await check_node(daemon, "n2", ["web"], tests_fencing=False) == {"web": (finding,)}
        assert await list_objections(cluster["n3"]) == keys
        (row,) = (await cluster["n3"].ask(op="preflight", groups=["web"], node="n2"))["preflight"]
        assert (row["state"], row["findings"]) == (state, [finding._asdict()])
        cluster["n2"].smf.problems = {}
        assert await check_node(daemon, "n2", ["web"]) == {"web": ()}
        assert not await list_objections(cluster["n3"])

    run_on_three_nodes(tmp_path, scene)


def test_a_check_that_times_out_does_not_pass_and_leaves_the_node_ready(tmp_path):
    async def scene(cluster):
        daemon = await settle(cluster)
        cluster["n2"].smf.pools_answer.clear()
        (finding,) = (await check_node(daemon, "n2", ["web"], 2))["web"]
        assert (finding.code, finding.severity) == ("not-checked", UNKNOWN)
        assert not await list_objections(cluster["n3"])

    run_on_three_nodes(tmp_path, scene)


def test_a_standby_is_checked_again_as_soon_as_the_group_loses_its_owner(tmp_path, monkeypatch):
    monkeypatch.setattr("sundog.daemon._readiness.standby_readiness.PREFLIGHT_INTERVAL_S", 3600.0)

    async def scene(cluster):
        await settle(cluster)
        for node in ("n2", "n3"):
            cluster[node].smf.problems = {"web": [LOST]}
            await cluster[node].ask(op="preflight", groups=["web"], here=True)
        cluster["n2"].smf.problems = {}
        cluster["n1"].kill()
        await cluster.until(lambda: cluster.entry("n3").owner == "n2", 60)

    run_on_three_nodes(tmp_path, scene)


def test_a_broken_fence_device_concerns_only_a_failover(tmp_path):
    async def scene(cluster):
        daemon = await settle(cluster)
        level = {"device": "ipmi", "state": "unknown", "error": "no answer", "tested": "now"}
        cluster["n2"].run.daemon.fencer.device_states = lambda: {"n1": [level]}
        (finding,) = (await check_node(daemon, "n2", ["web"]))["web"]
        assert (finding.code, finding.applies_to) == ("cannot-fence", "failover")
        assert not await list_objections(cluster["n3"])
        (row,) = (await cluster["n3"].ask(op="preflight", groups=["web"], node="n2"))["preflight"]
        assert row["state"] == "unfit"

    run_on_three_nodes(tmp_path, scene)


def test_a_deleted_instance_is_found_without_a_request_and_forgotten_when_it_returns(tmp_path):
    async def scene(cluster):
        daemon = await settle(cluster)
        status = cluster["n2"].smf.now.pop(Unit("web"))
        await cluster.until(lambda: "web" in cluster["n2"].run.node.not_ready, 40)
        assert [one.code for one in (await check_node(daemon, "n2", ["web"]))["web"]] == ["instance-missing"]
        cluster["n2"].smf.now[Unit("web")] = status
        await cluster.until(lambda: "web" not in cluster["n2"].run.node.not_ready, 5)

    run_on_three_nodes(tmp_path, scene)


def test_an_outdated_secret_is_tried_if_no_other_node_is_ready(tmp_path):
    async def scene(cluster):
        await settle(cluster)
        outdated = LOST._replace(code="secret-outdated", resource="")
        for node, findings in (("n2", [outdated, LOST]), ("n3", [outdated])):
            cluster[node].smf.problems = {"web": findings}
            await cluster[node].ask(op="preflight", groups=["web"], here=True)
            assert "web" in cluster[node].run.node.not_ready
        cluster["n1"].kill()
        await cluster.until(lambda: cluster.entry("n3").owner == "n3", 60)

    run_on_three_nodes(tmp_path, scene)


def test_health_reports_the_warning_of_a_resource(tmp_path):
    async def scene(cluster):
        daemon = await settle(cluster)
        cluster["n2"].smf.problems = {"web": [LOST._replace(severity=WARNING)]}
        await check_node(daemon, "n2", ["web"])
        assert [one.remedy for one in cluster["n2"].run.readiness.warnings()] == [LOST.remedy]

    run_on_three_nodes(tmp_path, scene)


def test_a_finding_that_forbids_a_move_does_not_keep_a_group_down_after_a_shutdown(tmp_path):
    async def scene(cluster):
        await settle(cluster)
        for node in ("n2", "n3"):
            cluster[node].smf.problems = {"web": [LOST._replace(applies_to=SWITCHOVER)]}
            await cluster[node].ask(op="preflight", groups=["web"], here=True)
        cluster["n1"].disable()
        await cluster.until(lambda: (cluster.entry("n3").owner, cluster.entry("n3").state) == ("n2", "online"), 30)

    run_on_three_nodes(tmp_path, scene)
