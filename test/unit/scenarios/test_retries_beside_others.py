"""Retries that concern other groups or resources, on whole coordinators."""

from asyncio import sleep

import pytest

from sundog.monitord.health_state import BAD, GOOD, SECONDARY, UNKNOWN, ProbeResult
from virtual.cluster import run_cluster
from virtual.retry_scenes import CRASHES, NO_START, SIDECAR, Shop, build_source, play

pytestmark = [pytest.mark.slow, pytest.mark.full]

SERVER = "{side: {type: exec, start: /opt/side}}"
POOL = "{side: {type: zpool, pool: logs}}"


def build_partner(size, resources):
    nodes = ", ".join(f"n{number}" for number in range(1, size + 1))
    return f"  partner: {{nodes: [{nodes}], together: [web], resources: {resources}}}\n"


def build_rivals(size):
    """Return a group of lower priority for each standby, which cannot share its node with web."""
    rivals = (f"  low{n}: {{nodes: [n{n}], apart: [web], resources: {SERVER}}}\n" for n in range(2, size + 1))
    return "    priority: 10\n" + "".join(rivals)


async def fail_to_start(shop, seconds):
    await shop.cluster["n1"].sundog("group", "offline", "web")
    assert not shop.server()
    shop.faults.update({machine.name: NO_START for machine in shop.cluster.machines})
    await shop.cluster["n1"].sundog("group", "online", "web")
    await sleep(seconds)


@pytest.mark.parametrize("size, fault_s", [(2, 130), (3, 20)])
def test_offline_group_takes_a_partner_that_serves_nothing_to_the_repaired_node(tmp_path, size, fault_s):
    async def scene(shop):
        shop.break_on(NO_START)
        await sleep(fault_s)
        repaired = next(node for node in shop.faults if not shop.runs(node, "side", "partner"))
        del shop.faults[repaired]
        await shop.expect_service(repaired)
        await sleep(5)
        assert shop.runs(repaired, "side", "partner")

    play(tmp_path, size, scene, build_partner(size, POOL))


@pytest.mark.parametrize("size", [2, 3])
def test_offline_group_displaces_a_lower_priority_on_the_repaired_node(tmp_path, size):
    async def scene(shop):
        await fail_to_start(shop, 80)
        del shop.faults[f"n{size}"]
        await shop.expect_service(f"n{size}")
        assert not shop.runs(f"n{size}", "side", f"low{size}")

    play(tmp_path, size, scene, build_rivals(size))


@pytest.mark.parametrize("recovery, rounds", [("", 3), ("recovery: {final: nothing}\n", 0)])
def test_lasting_fault_displaces_ever_more_rarely(tmp_path, recovery, rounds):
    async def scene(shop):
        await fail_to_start(shop, 20)
        starts = shop.count_starts("side", "low2")
        await sleep(400)
        assert shop.count_starts("side", "low2") == starts + rounds
        assert shop.runs("n2", "side", "low2")

    play(tmp_path, 2, scene, build_rivals(2) + recovery)


@pytest.mark.parametrize("fault", [NO_START, CRASHES])
def test_hang_is_found_while_another_resource_is_retried(tmp_path, fault):
    async def scene(cluster):
        shop = Shop(cluster)
        run_other_check = cluster["n1"].run_check
        hung_start = None

        def run_check(order):
            if order.resource != "queue":
                return run_other_check(order)
            if shop.count_starts("side") != hung_start:
                return ProbeResult(GOOD)
            return ProbeResult(BAD if order.kind == SECONDARY else UNKNOWN, "no answer", timed_out=True)

        cluster["n1"].run_check = run_check
        await shop.expect_service()
        await sleep(15)
        shop.break_on(fault)
        await sleep(100)
        hung_start = shop.count_starts("side")
        assert hung_start == 1
        await sleep(100)
        # The restart includes the failed resource, so it may count as failed and be repeated once.
        assert shop.count_starts("side") in (2, 3)
        shop.faults.clear()
        await shop.expect_service()

    monitor = "    monitors:\n      queue: {type: command, run: /opt/queue, resource: side, every: 25s}\n"
    run_cluster(tmp_path, build_source(1, SIDECAR).replace("    monitors:\n", monitor), scene, within_s=3600.0)
