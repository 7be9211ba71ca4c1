"""A second resource fails in a group that is already unhealthy."""

import asyncio

import pytest

from sundog.monitord.health_state import BAD, ProbeResult
from virtual.cluster import run_cluster
from virtual.shapes import build_source

GROUPS = """recovery: {moves: 2, final: nothing}
groups:
  web:
    nodes: [n1, n2, n3]
    resources:
      data: {type: zpool, pool: tank, watch: {every: 2s}}
      ip: {type: floating-ip, address: 192.0.2.100/24, watch: {every: 2s}}
      app: {type: exec, start: /opt/app, stop: /opt/stop, needs: [data, ip]}
    monitors:
      page: {type: command, run: /opt/check, resource: app, every: 2s, start_wait: 1s}
"""
ONE_NODE = build_source(1).partition("groups:")[0] + GROUPS.replace("[n1, n2, n3]", "[n1]")
THREE_NODES = build_source(3).partition("groups:")[0] + GROUPS
FAILURE = ProbeResult(BAD, "injected")


async def make_unhealthy(cluster, check, *nodes):
    await cluster.until(lambda: cluster.is_online("web", "n1"))
    await asyncio.sleep(5)
    for node in nodes:
        cluster[node].check_results[check] = FAILURE
    await cluster.until(lambda: cluster.entry("n1").is_unhealthy, 90)


@pytest.mark.parametrize(("first", "repaired"), [("web.page", None), ("web.page", "web.data"), ("web.ip", "web.ip")])
def test_group_is_unhealthy_until_both_resources_have_recovered(tmp_path, first, repaired):
    async def scene(cluster):
        owner = cluster["n1"]
        await make_unhealthy(cluster, first, "n1")

        restarts = owner.codes().count("RESTARTING")
        owner.check_results["web.data"] = FAILURE
        await cluster.until(lambda: owner.codes().count("RESTARTING") > restarts)
        if repaired:
            del owner.check_results[repaired]
        await asyncio.sleep(30)
        assert cluster.entry("n1").is_unhealthy
        assert "GROUP-WELL" not in owner.codes()

        owner.check_results.clear()
        await cluster.until(lambda: "GROUP-WELL" in owner.codes())

    run_cluster(tmp_path, ONE_NODE, scene)


def test_pause_between_failovers_does_not_delay_the_second_failure(tmp_path):
    async def scene(cluster):
        await make_unhealthy(cluster, "web.page", "n1", "n2")
        assert cluster.entry("n1").owner == "n2"
        cluster["n2"].check_results["web.data"] = FAILURE
        await cluster.until(lambda: cluster.is_online("web", "n3"), 20)

    run_cluster(tmp_path, THREE_NODES, scene)
