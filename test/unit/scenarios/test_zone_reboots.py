"""After a zone's reboot, its servers start at once. Nothing else is restarted."""

import asyncio

import pytest

from sundog import resource
from virtual import shapes
from virtual.cluster import run_cluster
from virtual.resources import ZoneWithoutFile

pytestmark = pytest.mark.slow

#: The servers' own checks are too rare to notice the reboot.
GROUPS = """
groups:
  web:
    nodes: [n1, n2]
    resources:
      box: {type: zone, zone: web1, watch: {every: 2s}}
      proxy: {type: nginx, zone: web1, config: /n.conf, needs: [box, db], watch: {every: 4m}}
      db: {type: postgresql, zone: web1, data: /data, needs: [box], watch: {every: 4m}}
      pages: {type: apache, zone: web1, config: /a.conf, needs: [box], watch: {every: 4m}}
      outer: {type: exec, start: /opt/outer, needs: [box]}
"""
SOURCE = shapes.build_nodes(2, shapes.DISK, False, 10.0) + GROUPS
TYPES = {**resource.parameters(), "zone": ZoneWithoutFile}
SERVERS = ("proxy", "db", "pages")


async def start(cluster):
    cluster["n1"].identities["web.box"] = {"boot web1": "1"}
    await cluster.until(lambda: cluster.is_online("web", "n1"), 60)
    await asyncio.sleep(15)
    return cluster["n1"]


def reboot(machine, zone_id):
    machine.identities["web.box"] = {"boot web1": str(zone_id)}
    for name in SERVERS:
        machine.resource("web", name).is_active = False


def count_starts(machine):
    runs = (machine.resource("web", name).runs for name in (*SERVERS, "box", "outer"))
    return [[method for method, _ in of_resource].count("start") for of_resource in runs]


def test_each_reboot_starts_the_servers_once_and_never_moves_the_group(tmp_path):
    async def scene(cluster):
        owner = await start(cluster)
        for boots in range(2, 7):
            reboot(owner, boots)
            await asyncio.sleep(8)
            assert count_starts(owner) == [boots, boots, boots, 1, 1]
        await asyncio.sleep(15)
        assert (await owner.sundog("health")).status == 0

    run_cluster(tmp_path, SOURCE, scene, types=TYPES)


def test_a_boot_by_the_cluster_a_suspension_and_servers_that_run_restart_nothing(tmp_path):
    async def scene(cluster):
        owner = await start(cluster)
        owner.resource("web", "box").during_start = lambda: reboot(owner, 2)
        assert (await owner.sundog("resource", "restart", "web.box")).status == 0
        await asyncio.sleep(10)
        assert count_starts(owner) == [2] * 5
        assert (await owner.sundog("resource", "suspend", "web.pages", "--for", "1h", "--reason", "x")).status == 0
        reboot(owner, 3)
        await asyncio.sleep(10)
        assert count_starts(owner) == [3, 3, 2, 2, 2]
        owner.identities["web.box"] = {"boot web1": "4"}  # the servers run again before this boot is seen
        await asyncio.sleep(10)
        assert count_starts(owner) == [3, 3, 2, 2, 2]

    run_cluster(tmp_path, SOURCE, scene, types=TYPES)
