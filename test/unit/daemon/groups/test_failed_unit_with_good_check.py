"""A good health check does not hide a unit that a failed restart has left in the failed state."""

import asyncio

import pytest

from sundog.monitord.health_state import BAD, ProbeResult
from virtual.cluster import run_cluster
from virtual.shapes import SHAPES

WITHOUT_STANDBY = SHAPES["three nodes"].replace("nodes: [n1, n2, n3]", "nodes: [n1]")


async def fail_restarts_then_pass_check(cluster, check):
    """Use up the restarts. Each failed start of `app` leaves enough behind to pass its health checks."""
    owner = cluster["n1"]
    await cluster.until(lambda: cluster.is_online("web", "n1"))
    await asyncio.sleep(15)
    owner.resource("web", "app").start_error = "injected"
    owner.check_results[check] = ProbeResult(BAD, "injected")
    await cluster.until(lambda: cluster.entry("n1").is_unhealthy, 60)
    assert "METHOD-FAILED" in owner.codes()
    del owner.check_results[check]
    await asyncio.sleep(30)


@pytest.mark.parametrize("check", ["web.app", "web.page", "web.data"])
def test_group_is_unhealthy_until_its_failed_unit_has_started(tmp_path, check):
    async def scene(cluster):
        owner = cluster["n1"]
        await fail_restarts_then_pass_check(cluster, check)
        assert not owner.runs("web")
        assert cluster.entry("n1").is_unhealthy
        assert "GROUP-WELL" not in owner.codes()

        owner.resource("web", "app").start_error = ""
        await owner.sundog("resource", "restart", "web.app")
        await cluster.until(lambda: cluster.is_online("web", "n1") and not cluster.entry("n1").is_unhealthy)

    run_cluster(tmp_path, WITHOUT_STANDBY, scene)
