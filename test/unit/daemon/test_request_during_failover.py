"""A request that waits for an owner that has just failed does not interrupt the group again after its failover."""

import asyncio

import pytest

from virtual.cluster import run_cluster
from virtual.shapes import build_nodes

pytestmark = pytest.mark.slow
GROUPS = """
groups:
  web:
    nodes: [n3, n2, n1]
    resources:
      app: {type: exec, start: /opt/app, stop: /opt/app stop}
  other:
    nodes: [n1]
    resources:
      server: {type: exec, start: /opt/other, stop: /opt/other stop}
"""


async def suspend_another_group(cluster, owner):
    """The move then also waits for the owner's search for strays."""
    assert (await cluster["n1"].sundog("group", "suspend", "other", "--for", "1h", "--reason", "repair")).status == 0


async def begin_a_slow_start(cluster, owner):
    owner.resource("web", "app").start_s = 5
    await cluster["n1"].sundog("group", "restart", "web", "--no-wait")
    await cluster.until(lambda: cluster.entry("n1").state == "starting")


@pytest.mark.parametrize(("prepare", "timeout_s"), [(suspend_another_group, 10), (begin_a_slow_start, 4)])
def test_move_is_refused_after_the_failover(tmp_path, prepare, timeout_s):
    async def scene(cluster):
        await cluster.until(lambda: cluster.is_online("web") and cluster.is_online("other"), 60)
        await asyncio.sleep(5)
        owner = cluster[cluster.owner("web")]
        await prepare(cluster, owner)
        epoch = cluster.entry("n1").epoch
        owner.power_off()
        moved = await cluster["n1"].sundog("group", "move", "web")
        await asyncio.sleep(15)
        assert (moved.status, cluster.entry("n1").epoch, cluster.entry("n1").state) == (1, epoch + 1, "online")

    run_cluster(tmp_path, build_nodes(3, timeout_s=timeout_s) + GROUPS, scene)


@pytest.mark.parametrize(
    ("command", "status"),
    [
        ("group move web --node n1", 1),
        ("group online web --node n1", 1),
        ("group move web --node n1 --force", 1),
        ("group move web --node n2", 0),
        ("resource restart web.app", 1),
    ],
)
def test_group_stays_where_it_has_failed_over(tmp_path, command, status):
    async def scene(cluster):
        await cluster.until(lambda: cluster.is_online("web", "n3") and cluster.is_online("other"), 60)
        await asyncio.sleep(2)
        if "--force" in command:  # a forced move does not wait for the owner's check
            await suspend_another_group(cluster, cluster["n3"])
        cluster["n3"].power_off()
        ran = await cluster["n1"].sundog(*command.split())
        await cluster.until(lambda: cluster.is_online("web"), 30)
        await asyncio.sleep(2)
        methods = [method for method, _ in cluster["n2"].resource("web", "app").runs]
        assert (ran.status, methods) == (status, ["start"]), ran

    run_cluster(tmp_path, build_nodes(3) + GROUPS, scene)
