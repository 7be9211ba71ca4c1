"""An unproven stop waits only while its host is healthy. Otherwise the host is reset, if a standby is ready."""

import asyncio
from contextlib import contextmanager

import pytest

from sundog.kinds import MOVE
from sundog.monitord.health_state import BAD, GOOD, ProbeResult
from virtual.cabling import Cabling
from virtual.cluster import run_cluster
from virtual.resources import FAILS, StepFault
from virtual.shapes import DISK, build_nodes

pytestmark = pytest.mark.slow

SOURCE = f"""{build_nodes(2, DISK)}
monitors:
  hardware: {{type: faults, every: 2s}}
groups:
  web:
    nodes: [n1, n2]
    resources:
      data: {{type: zpool, pool: tank}}
      files: {{type: nas, source: 'filer:/shop', mountpoint: /shop}}
      ip: {{type: floating-ip, address: 192.0.2.100/24}}
      app: {{type: exec, start: /shop/app, stop: /shop/app stop, needs: [data, files, ip]}}
"""


@contextmanager
def plant_result(machine, check, result):
    machine.check_results[check] = result
    yield
    machine.check_results[check] = ProbeResult(GOOD)


@contextmanager
def suspend_pool(machine):
    machine.smf.lost = lambda group: "data: pool tank is suspended"
    yield
    del machine.smf.lost


FAULTS = {
    "cable": lambda cabling, machine: cabling.pull_cables(machine.name),
    "nas": lambda cabling, machine: plant_result(machine, "web.files", ProbeResult(BAD, "filer is unreachable", MOVE)),
    "pool": lambda cabling, machine: suspend_pool(machine),
    "monitor": lambda cabling, machine: plant_result(machine, ".hardware", ProbeResult(BAD, "a fan has failed")),
}
each_fault = pytest.mark.parametrize("fault", FAULTS)


@pytest.fixture
def play(tmp_path):
    def run(scene, source=SOURCE):
        async def begin(cluster):
            cabling = Cabling(cluster)
            cluster.boot()
            await cluster.until(lambda: cluster.is_online("web", "n1"))
            await asyncio.sleep(10)
            await scene(cluster, cluster["n1"], lambda fault, node="n1": FAULTS[fault](cabling, cluster[node]))

        run_cluster(tmp_path, source, begin, boots=False)

    return run


def make_typo(owner):
    app = owner.resource("web", "app")
    app.stop_fails_if_down = True
    app.start_error = "syntax error in app.conf"
    owner.smf.end_processes("web", "app")
    return app


async def block(cluster, owner):
    owner.resource("web", "app").step_faults.append(StepFault("stop", 1, FAILS))
    await owner.sundog("group", "move", "web", "--force", "--no-wait")
    await cluster.until(lambda: cluster.entry("n2").state == "stop-failed", 60)


def test_unplugged_owner_whose_stop_finds_no_server_fails_over(play):
    async def scene(cluster, n1, cause):
        with cause("cable"):
            make_typo(n1)
            await cluster.until(lambda: cluster.owner() == "n2", 25)
        assert len(n1.resets) == 1

    play(scene)


def test_owner_whose_stop_script_is_on_a_lost_mount_fails_over(play):
    async def scene(cluster, n1, cause):
        app = n1.resource("web", "app")
        app.is_stop_blocked = lambda: True
        app.start_s = 1000
        with cause("nas"):
            await cluster.until(lambda: cluster.owner() == "n2", 300)
        assert [method for method, _ in app.runs].count("start") == 1, "the group is not retried there first"

    play(scene)


@each_fault
def test_fault_after_the_stop_became_unproven_ends_the_wait(play, fault):
    async def scene(cluster, n1, cause):
        await block(cluster, n1)
        await asyncio.sleep(30)
        assert not n1.resets
        with cause(fault):
            await cluster.until(lambda: cluster.owner() == "n2", 25)
        assert len(n1.resets) == 1 and "STOP-HOST-FAULT" in n1.codes()

    play(scene)


@each_fault
def test_fault_while_the_retry_hangs_ends_the_wait(play, fault):
    async def scene(cluster, n1, cause):
        app = make_typo(n1)
        await cluster.until(lambda: cluster.entry("n2").unproven, 60)
        app.start_s = 1000
        await asyncio.sleep(40)
        assert cluster.entry("n2").state == "starting"
        with cause(fault):
            await cluster.until(lambda: cluster.owner() == "n2", 25)

    play(scene)


@pytest.mark.parametrize("fault", ["cable", "nas", "monitor"])
def test_host_is_not_reset_without_a_ready_standby_nor_after_its_fault_has_passed(play, fault):
    async def scene(cluster, n1, cause):
        await block(cluster, n1)
        assert (await n1.sundog("node", "drain", "n2", "--reason", "patches")).status == 0
        with cause(fault):
            await asyncio.sleep(30)
            assert "STOP-HOST-FAULT" in n1.codes()
        await asyncio.sleep(10)
        assert (await n1.sundog("node", "resume", "n2")).status == 0
        await asyncio.sleep(40)
        assert not n1.resets and cluster.entry("n2").unproven

    play(scene)


def test_host_monitor_that_fails_on_all_nodes_resets_none(play):
    async def scene(cluster, n1, cause):
        with cause("monitor"), cause("monitor", "n2"):
            await asyncio.sleep(20)
            make_typo(n1)
            await asyncio.sleep(90)
            assert not n1.resets and cluster.entry("n2").unproven

    play(scene)


def test_host_monitor_costs_no_other_group_its_host(play):
    async def scene(cluster, n1, cause):
        with cause("monitor"):
            await asyncio.sleep(10)
            make_typo(n1)
            await asyncio.sleep(45)
            assert not n1.resets and cluster.entry("n2").unproven
            assert (await cluster["n2"].sundog("group", "move", "db")).status == 0
            await cluster.until(lambda: cluster.owner() == "n2", 60)

    play(scene, SOURCE + "  db: {nodes: [n1, n2], resources: {data: {type: zpool, pool: pond}}}\n")


def test_host_is_not_reset_if_failed_stops_block(play):
    async def scene(cluster, n1, cause):
        await block(cluster, n1)
        with cause("cable"):
            await asyncio.sleep(60)
            assert not n1.resets and cluster.entry("n2").cause.code == "stop-unproven"

    play(scene, SOURCE + "recovery: {on_stop_failed: block}\n")


def test_host_is_not_reset_for_a_group_that_is_to_stay_offline(play):
    async def scene(cluster, n1, cause):
        await block(cluster, n1)
        await n1.sundog("group", "offline", "web", "--no-wait")
        with cause("cable"):
            await asyncio.sleep(60)
            assert not n1.resets

    play(scene)
