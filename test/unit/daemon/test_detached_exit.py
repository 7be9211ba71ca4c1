"""A detached coordinator exits, whatever happens to its groups while it still waits for other nodes."""

import asyncio

import pytest

from virtual.cluster import run_cluster
from virtual.shapes import DISK, build_nodes

pytestmark = pytest.mark.slow
GROUPS = """
groups:
  web:
    nodes: [n1, n2]
    resources:
      app: {type: exec, start: /opt/app, stop: /opt/app stop}
  db:
    nodes: [n2]
    resources:
      server: {type: exec, start: /opt/db, stop: /opt/db stop}
"""


def run_after_detach(tmp_path, scene):
    """Run `scene(cluster, owner)` while the disabled coordinator of n1 waits whether n2 shuts down too."""

    async def play(cluster):
        owner = cluster["n1"]
        await cluster.until(lambda: owner.runs("web") and cluster["n2"].runs("db"), 60)
        await asyncio.sleep(10)
        assert (await owner.sundog("group", "suspend", "web", "--for", "1h", "--reason", "repair")).status == 0
        owner.disable()
        await cluster.until(lambda: owner.run.daemon.is_shutting_down)
        assert owner.run.node.detached and owner.is_running
        await scene(cluster, owner)
        assert not owner.resets

    run_cluster(tmp_path, build_nodes(2, DISK, False, 4) + GROUPS, play)


def test_next_coordinator_stops_a_group_that_was_disabled_meanwhile(tmp_path):
    async def scene(cluster, owner):
        owner.smf.stop([unit for unit in owner.smf.now if unit.group == "web" and not unit.resource])
        await cluster.until(owner.run.daemon.group_runner.shutting_down.is_set)
        assert (await cluster["n2"].sundog("group", "offline", "web", "--no-wait")).status == 0
        await cluster.until(lambda: not owner.is_running)
        owner.enable()
        await cluster.until(lambda: cluster["n2"].run.node.ledger.groups["web"].state == "offline", 60)
        assert not owner.runs("web")

    run_after_detach(tmp_path, scene)


def test_shutdown_of_the_host_finishes(tmp_path):
    async def scene(cluster, owner):
        owner.shut_down()
        await cluster.until(lambda: not owner.is_on, 30)

    run_after_detach(tmp_path, scene)
