"""The rule for retries, on whole coordinators: service returns after a fault."""

from asyncio import sleep

import pytest

from virtual.retry_scenes import CRASHES, NO_ANSWER, NO_START, SIDECAR, play

pytestmark = pytest.mark.slow
full = pytest.mark.full


@pytest.mark.parametrize(
    "fault, more",
    [
        (NO_START, ""),
        pytest.param(NO_START, SIDECAR, marks=full),
        pytest.param(CRASHES, SIDECAR, marks=full),
        pytest.param(NO_ANSWER, "", marks=full),
    ],
)
def test_group_returns_to_the_node_of_an_earlier_failure(tmp_path, monkeypatch, fault, more):
    monkeypatch.setattr("sundog.core.lead._used_moves._HEALTHY_S", 60.0)  # instead of ten minutes

    async def scene(shop):
        # Each of two restarts has its `start_wait`. Beside another application, a failed start is repeated for 30 s.
        within_s = {NO_ANSWER: 120, NO_START: 50 if more else 20}.get(fault, 20)
        for broken, other in ("n1", "n2"), ("n2", "n1"), ("n1", "n2"):
            shop.break_on(fault, broken)
            await shop.expect_service(other, within_s)
            shop.faults.clear()
            await sleep(20 if fault == NO_START and not more else 70)

    play(tmp_path, 2, scene, more)


@full
@pytest.mark.parametrize("fault", [NO_START, NO_ANSWER])
def test_untried_node_comes_first(tmp_path, fault):
    async def scene(shop):
        shop.break_on(fault, "n1")
        await shop.expect_service("n2", 120)
        shop.faults.clear()
        await sleep(70)
        shop.break_on(fault, "n2")
        await shop.expect_service("n3", 120)

    play(tmp_path, 3, scene)


@full
@pytest.mark.parametrize("fault", [NO_START, CRASHES])
@pytest.mark.parametrize("size, repaired", [(1, "n1"), (2, "n1"), (2, "n2"), (4, "n3")])
def test_service_returns_when_a_fault_passes_on_one_node(tmp_path, fault, size, repaired):
    async def scene(shop):
        shop.break_on(fault)
        await sleep(90)
        del shop.faults[repaired]
        await shop.expect_service(repaired)

    play(tmp_path, size, scene)


@full
def test_new_leader_continues_the_retries(tmp_path):
    async def scene(shop):
        shop.break_on(NO_START)
        await sleep(150)
        shop.cluster[shop.cluster["n1"].run.node.leader].power_off()
        shop.faults.clear()
        await shop.expect_service()

    play(tmp_path, 3, scene)


def test_every_new_hang_gets_a_restart(tmp_path):
    async def scene(shop):
        for _ in range(7):
            shop.hung.add("n1")
            await shop.expect_service()
            await sleep(2)

    play(tmp_path, 1, scene)


@full
@pytest.mark.parametrize("fault_s", [190, 250])
def test_server_that_starts_quickly_is_restarted_soon_after_a_long_fault(tmp_path, fault_s):
    async def scene(shop):
        await sleep(15)
        shop.warm_up_s = 3600
        shop.hung.add("n1")
        await sleep(fault_s)
        shop.warm_up_s = 0
        shop.hung.add("n1")
        await shop.expect_service()

    play(tmp_path, 1, scene)


@full
@pytest.mark.parametrize("size", [1, 2])
def test_resources_that_fail_in_turn_all_return(tmp_path, size):
    async def scene(shop):
        sidecars = [one.resource("web", "side") for one in shop.cluster.machines]
        for _ in range(2):
            shop.break_on(NO_START)
            await sleep(50)
            for machine, sidecar in zip(shop.cluster.machines, sidecars):
                sidecar.start_error = "no spool"
                shop.kill(machine.name, "side")
            shop.faults.clear()
            await sleep(50)
            for sidecar in sidecars:
                sidecar.start_error = ""
        await sleep(55)
        assert shop.server() and shop.runs(shop.server(), "side")

    play(tmp_path, size, scene, SIDECAR)


@full
@pytest.mark.parametrize("fault", [NO_START, CRASHES])
def test_group_that_died_with_its_required_group_returns_with_it(tmp_path, fault):
    async def scene(shop):
        shop.break_on(fault)
        for machine in shop.cluster.machines:
            machine.resource("front", "proxy").start_error = "no backend"
            shop.kill(machine.name, "proxy", "front")
        await sleep(205)
        shop.faults.clear()
        for machine in shop.cluster.machines:
            machine.resource("front", "proxy").start_error = ""
        await sleep(55)
        assert shop.server() and any(shop.runs(node, "proxy", "front") for node in ("n1", "n2"))

    play(tmp_path, 2, scene, "  front: {nodes: [n1, n2], after: [web], resources: {proxy: {type: exec, start: /p}}}\n")


@full
@pytest.mark.parametrize("setting", ["recovery: {moves: 0}", "manual_nodes: [n2]"])
def test_group_that_may_not_move_is_retried_on_its_node(tmp_path, setting):
    async def scene(shop):
        shop.break_on(NO_START, "n1")
        await sleep(150)
        assert not shop.cluster["n2"].resource("web", "data").runs
        shop.faults.clear()
        await shop.expect_service("n1")

    play(tmp_path, 2, scene, f"    {setting}\n")


@pytest.mark.parametrize(
    "size, limits, starts",
    [
        (1, "restarts: 0", 1),
        (1, "final: stop-group", 3),
        pytest.param(2, "restarts: 3, restart_window: 1h, moves: 1, final: nothing", 8, marks=full),  # as imported
    ],
)
def test_written_limits_hold(tmp_path, size, limits, starts):
    async def scene(shop):
        shop.break_on(CRASHES)
        await sleep(120)
        assert shop.count_starts("app") == starts

    play(tmp_path, size, scene, f"recovery: {{{limits}}}\n")
