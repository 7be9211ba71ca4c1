"""What an operator sees of a disk that is too slow or too unreliable to replace the heartbeat links."""

import asyncio
import itertools

import pytest

from sundog.quorum.device import QuorumDeviceFailed
from virtual.alerts import ALERTS
from virtual.cluster import run_cluster
from virtual.devices import DevicePath, VirtualDeviceClient
from virtual.shapes import DISK, build_nodes, build_source

pytestmark = pytest.mark.slow

CODE = "disk-link-slow"


def play(tmp_path, source, scene):
    async def boot(cluster):
        await cluster.until(lambda: all(machine.is_member for machine in cluster.machines), 60)
        await asyncio.sleep(20)
        await scene(cluster)

    run_cluster(tmp_path, source, boot)


async def list_codes(cluster):
    """Return the codes of the problems, on which all nodes must agree."""
    first, *others = [[one["code"] for one in (await machine.status())["problems"]] for machine in cluster.machines]
    assert all(codes == first for codes in others)
    return first


def test_every_node_reports_a_slow_disk_and_one_alert_lasts_until_it_is_fast(tmp_path):
    async def scene(cluster):
        disk = cluster.device("disk1")
        cluster.mailbox.clear()
        disk.delay_s = 0.24
        await asyncio.sleep(170)
        assert await list_codes(cluster) == [CODE]
        health = await cluster["n2"].sundog("health")
        assert health.status == 1
        assert all(part in health.out for part in (CODE, "disk1", "n1, n2, n3", "480 ms", "250 ms"))
        assert "480 ms" in (await cluster["n2"].sundog("quorum", "status")).out
        voters = (await cluster["n2"].sundog("quorum", "status", "--json")).json()["holders"]
        assert voters["disk1"]["exchange_s"] == pytest.approx(0.48, abs=0.01)
        assert len(cluster.mailbox) == 1

        disk.repair()
        await asyncio.sleep(200)
        assert await list_codes(cluster) == []
        assert len(cluster.mailbox) == 2

    play(tmp_path, ALERTS + build_nodes(3, DISK, timeout_s=10), scene)


@pytest.mark.parametrize("interruption", ["restart", "outage"])
def test_the_alert_stays_open_while_the_disk_cannot_be_measured(tmp_path, interruption):
    async def scene(cluster):
        disk = cluster.device("disk1")
        path = disk.paths["n2"] = DevicePath(0.24)
        await asyncio.sleep(220)
        assert sum(CODE in str(mail.message) for mail in cluster.mailbox) == 1
        if interruption == "restart":
            cluster["n2"].kill()
        else:
            path.error_rate = 1.0
        await asyncio.sleep(150)
        path.error_rate = 0.0
        await asyncio.sleep(100)
        assert await list_codes(cluster) == [CODE]
        assert sum(CODE in str(mail.message) for mail in cluster.mailbox) == 1

    play(tmp_path, ALERTS + build_nodes(3, DISK, timeout_s=10), scene)


def test_the_advised_timeout_ends_the_problem(tmp_path):
    async def scene(cluster):
        cluster.device("disk1").delay_s = 0.24
        await asyncio.sleep(100)
        (problem,) = (await cluster["n1"].status())["problems"]
        assert "timing.timeout to 24s" in problem["remedy"]
        path = tmp_path / "longer.yaml"
        path.write_text(cluster.source.replace("timeout: 10s", "timeout: 24s"))
        assert (await cluster["n1"].sundog("apply", path, "--yes")).status == 0
        for _ in range(3):
            await asyncio.sleep(40)
            assert CODE not in await list_codes(cluster)

    play(tmp_path, build_nodes(3, DISK, timeout_s=10), scene)


def test_a_path_that_fails_often_is_named(tmp_path, monkeypatch):
    exchange = VirtualDeviceClient.exchange
    numbers = itertools.count()

    def fail_often_on_n2(client, block):
        if block is not None and block.writer == "n2" and next(numbers) % 10 == 0:
            raise QuorumDeviceFailed("I/O error")
        return exchange(client, block)

    async def scene(cluster):
        monkeypatch.setattr(VirtualDeviceClient, "exchange", fail_often_on_n2)
        await asyncio.sleep(170)
        assert await list_codes(cluster) == [CODE]
        (problem,) = (await cluster["n3"].status())["problems"]
        assert [name for name in cluster.config.nodes if name in problem["message"]] == ["n2"]

    play(tmp_path, build_nodes(3, DISK, timeout_s=10), scene)


@pytest.mark.parametrize("is_quorum_disk", [True, False], ids=["quorum disk", "disk link"])
def test_a_pair_has_more_room_and_a_failed_disk_has_only_its_own_problem(tmp_path, is_quorum_disk):
    async def scene(cluster):
        (disk,) = cluster.devices.values()
        disk.delay_s = 0.24
        await asyncio.sleep(100)
        assert await list_codes(cluster) == []
        disk.delay_s = 0.3
        await asyncio.sleep(100)
        assert await list_codes(cluster) == [CODE]
        disk.error = "I/O error"
        await asyncio.sleep(30)
        codes = await list_codes(cluster)
        assert codes and CODE not in codes

    link = "  san: {type: disk, device: /dev/rdsk/c0t5d0s6}\nno_tie_breaker: accept\n"
    play(tmp_path, build_nodes(2, DISK if is_quorum_disk else link, timeout_s=10), scene)


def test_a_pair_survives_the_loss_of_its_links_at_the_limit(tmp_path):
    async def scene(cluster):
        cluster.device("disk1").delay_s = 0.25
        await asyncio.sleep(10)
        cluster.isolate("n2")
        await asyncio.sleep(30)
        assert cluster.is_online("web", "n1") and cluster.is_online("db", "n2")
        assert not any(machine.punishments for machine in cluster.machines)

    play(tmp_path, build_source(2, DISK).replace("timeout: 4s", "timeout: 10s"), scene)
