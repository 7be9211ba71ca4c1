"""The faults of the virtual cluster have the effects that they have on real hosts."""

import asyncio
import gc
import socket

import pytest

from virtual import threads
from virtual.cluster import run_cluster
from virtual.shapes import build_source
from virtual.three_nodes import run_on_three_nodes, wait_until_online


def test_isolated_owner_is_reset_before_its_group_fails_over_and_then_reboots(tmp_path):
    async def scene(cluster):
        one = await wait_until_online(cluster, "n1")
        cluster.isolate("n1", link="private")
        await asyncio.sleep(5)
        assert not one.resets
        cluster.isolate("n1")
        await cluster.until(lambda: cluster.is_online("web", "n2"))
        assert len(one.resets) == 1 and not one.is_on
        cluster.heal()
        await cluster.until(lambda: one.is_on and cluster.is_online("web", "n2"))

    run_on_three_nodes(tmp_path, scene)


@pytest.mark.parametrize("has_clock_stopped", [False, True])
def test_owner_that_is_paused_past_its_lease_is_reset_when_it_resumes(tmp_path, has_clock_stopped):
    async def scene(cluster):
        one = await wait_until_online(cluster, "n1")
        one.pause()
        await cluster.until(cluster["n2"].runs)
        assert not one.resets
        one.resume(has_clock_stopped)
        await cluster.until(lambda: one.resets, 2.0)
        assert ("CLOCK-JUMPED" in one.codes()) == has_clock_stopped

    run_on_three_nodes(tmp_path, scene)


def test_node_that_reaches_the_ping_target_takes_over(tmp_path):
    async def scene(cluster):
        await cluster.until(lambda: cluster.is_online("web", "n1"), 60)
        cluster.partition(["n1"], ["n2", "192.0.2.254"])
        await cluster.until(lambda: cluster.owner() == "n2", 60)
        assert cluster["n1"].resets and not cluster["n2"].resets

    source = build_source(2, "quorum: {arbiter: ping, targets: [192.0.2.254]}\n", has_fencing=True)
    run_cluster(tmp_path, source, scene)


def test_group_that_is_active_on_two_hosts_fails_the_test(tmp_path):
    async def scene(cluster):
        cluster["n2"].resource("web", "app").is_active = True
        await wait_until_online(cluster, "n1")

    with pytest.raises(AssertionError, match="^I1"):
        run_on_three_nodes(tmp_path, scene)


def test_crash_of_a_coordinator_fails_the_test(tmp_path):
    async def scene(cluster):
        cluster["n3"].coordinator.loop.call_later(0.5, divmod, 1, 0)
        await wait_until_online(cluster, "n1")

    with pytest.raises(ZeroDivisionError):
        run_on_three_nodes(tmp_path, scene)


def test_power_cut_runs_no_cleanup(tmp_path):
    cleaned = []

    def in_thread():
        try:
            threads.sleep(1)
        finally:
            cleaned.append("thread")

    async def in_task():
        try:
            await asyncio.to_thread(in_thread)
        finally:
            cleaned.append("task")

    async def scene(cluster):
        cluster["n1"].coordinator.loop.create_task(in_task())
        await asyncio.sleep(0.5)
        cluster["n1"].power_off()
        await asyncio.sleep(1)
        gc.collect(0)
        assert not cleaned

    run_on_three_nodes(tmp_path, scene)


def test_real_sockets_are_refused(tmp_path):
    async def scene(cluster):
        with socket.socket(socket.AF_UNIX) as sock, pytest.raises(AssertionError, match="a real socket"):
            sock.connect(cluster["n1"].control)

    run_on_three_nodes(tmp_path, scene)
