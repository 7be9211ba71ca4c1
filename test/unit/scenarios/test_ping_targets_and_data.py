"""A node that continues alone with ping targets may have an outdated ledger, and gives up no write because of that."""

import asyncio
from dataclasses import replace

import pytest

from sundog.core.group.pool_device_records import identities_with_devices
from sundog.core.ledger import device_tags
from sundog.core.ledger.pool_devices import PoolDevices
from sundog.core.messages.events import DevicesChecked
from virtual import shapes
from virtual.cluster import run_cluster
from virtual.two_sites import SiteCluster

pytestmark = pytest.mark.slow

PING = "quorum: {arbiter: ping, targets: [192.0.2.254]}\n"
ONE_DEAD_DISK = PoolDevices(("000001",), stale_since=1700000000)


def run_pair(tmp_path, data, scene, quorum=PING, has_fencing=True):
    source = shapes.build_source(2, quorum, has_fencing).partition("groups:")[0]
    source += f"groups:\n  db: {{nodes: [n1, n2], resources: {{data: {data}}}}}\n"

    async def play(cluster):
        await cluster.until(lambda: cluster.is_online("db", "n1"), 120)
        await asyncio.sleep(15)
        await scene(cluster)

    run_cluster(tmp_path, source, play, kind=SiteCluster)


async def run_command(machine, *words):
    result = await machine.sundog(*words)
    assert result.status == 0, result


async def expect_wait_for_consent(cluster, node):
    await asyncio.sleep(30)
    assert cluster.entry(node, "db").state == "offline"
    assert "--accept-loss" in (await cluster[node].sundog("explain", "db")).out
    await run_command(cluster[node], "group", "online", "db", "--accept-loss")
    await cluster.until(lambda: cluster[node].runs("db"))


def test_a_standby_that_was_away_does_not_fail_over_under_a_stored_max_loss(tmp_path):
    async def scene(cluster):
        problems = (await cluster["n2"].status())["problems"]
        cluster["n2"].power_off()
        await asyncio.sleep(40)
        cluster["n1"].power_off()
        cluster["n2"].boot()
        await expect_wait_for_consent(cluster, "n2")
        assert "max-loss-unset" in [problem["code"] for problem in problems]

    run_pair(tmp_path, "{type: zfs-replica, dataset: local/db, max_loss: 30s}", scene)


def test_a_former_source_that_boots_alone_needs_consent_besides_the_confirmation(tmp_path):
    async def scene(cluster):
        cluster["n1"].power_off()
        await expect_wait_for_consent(cluster, "n2")
        cluster["n2"].power_off()
        cluster["n1"].boot()
        await asyncio.sleep(30)
        await run_command(cluster["n1"], "fence", "confirm", "n2", "--yes")
        await expect_wait_for_consent(cluster, "n1")

    run_pair(tmp_path, "{type: zfs-replica, dataset: local/db, max_loss: 0s}", scene)


def test_a_source_that_boots_before_its_peer_needs_no_consent(tmp_path):
    async def scene(cluster):
        for node in ("n1", "n2"):
            cluster[node].power_off()
        for node in ("n1", "n2"):
            cluster[node].boot()
            await asyncio.sleep(30)
        assert cluster.is_online("db", "n1")

    run_pair(tmp_path, "{type: zfs-replica, dataset: local/db, max_loss: 0s}", scene)


def test_a_stored_max_loss_starts_no_second_copy_in_a_split(tmp_path):
    async def scene(cluster):
        cluster.partition(["n1"], ["n2"])
        await asyncio.sleep(30)
        assert cluster.owner("db") == "n1"

    run_pair(tmp_path, "{type: zfs-replica, dataset: local/db, max_loss: 30s}", scene, has_fencing=False)


def test_an_outdated_source_does_not_start_when_its_peer_has_lost_the_split_brain(tmp_path):
    async def scene(cluster):
        cluster["n1"].power_off()
        await asyncio.sleep(30)
        await run_command(cluster["n2"], "group", "online", "db", "--accept-loss")
        cluster["n2"].power_off()
        for node in ("n1", "n2"):
            cluster[node].boot()
            await asyncio.sleep(20)
        assert cluster.entry("n1", "db").state == "offline"
        await run_command(cluster["n2"], "group", "online", "db", "--node", "n2", "--accept-loss")
        assert cluster.owner("db") == "n2"

    run_pair(tmp_path, "{type: zfs-replica, dataset: local/db, max_loss: 0s}", scene)


@pytest.mark.parametrize("was_cut_off", [True, False])
def test_a_final_round_counts_only_if_the_standby_has_followed_the_source_to_its_end(tmp_path, was_cut_off):
    async def scene(cluster):
        await run_command(cluster["n1"], "group", "offline", "db")
        await asyncio.sleep(5)
        if was_cut_off:
            cluster.partition(["n1", "192.0.2.254"], ["n2"])
            await asyncio.sleep(20)
            await run_command(cluster["n1"], "group", "online", "db")
        cluster["n1"].power_off()
        cluster.heal()
        await asyncio.sleep(20)
        await cluster["n2"].sundog("group", "online", "db")
        assert cluster["n2"].runs("db") != was_cut_off

    run_pair(tmp_path, "{type: zfs-replica, dataset: local/db, max_loss: 0s}", scene)


async def record_dead_disk(cluster):
    event = DevicesChecked("db", cluster.entry("n1", "db").epoch, "pool tank", ONE_DEAD_DISK)
    cluster["n1"].coordinator.call(lambda: cluster["n1"].run.daemon.submit(event))
    await cluster.until(lambda: cluster.entry("n2", "db").devices)
    await asyncio.sleep(5)


async def is_dead_disk_ruled_out(cluster):
    await cluster.until(lambda: cluster.entry("n2", "db").owner == "n2" and cluster["n2"].runs("db"), 120)
    entry = replace(cluster.entry("n2", "db"), force=True)
    return device_tags.written_tags(identities_with_devices(entry), "pool tank") == ONE_DEAD_DISK.current


@pytest.mark.parametrize("was_away", [True, False])
def test_a_dead_disk_may_be_back_unless_the_standby_has_followed_the_owner_to_its_end(tmp_path, was_away):
    async def scene(cluster):
        await record_dead_disk(cluster)
        if was_away:
            cluster["n2"].power_off()
            await asyncio.sleep(30)
        cluster["n1"].power_off()
        if was_away:
            cluster["n2"].boot()
        assert await is_dead_disk_ruled_out(cluster) != was_away

    run_pair(tmp_path, "{type: zpool, pool: tank}", scene)


def test_a_dead_disk_may_be_back_after_a_forced_quorum(tmp_path):
    async def scene(cluster):
        await record_dead_disk(cluster)
        cluster["n1"].power_off()
        await asyncio.sleep(30)
        await run_command(cluster["n2"], "quorum", "force", "--yes")
        assert not await is_dead_disk_ruled_out(cluster)

    run_pair(tmp_path, "{type: zpool, pool: tank}", scene, quorum="", has_fencing=False)
