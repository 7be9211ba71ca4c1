"""Retries spare the resources that work, and leave a slow server its time."""

from asyncio import sleep

import pytest

from virtual.retry_scenes import CRASHES, NO_ANSWER, NO_START, SIDECAR, play

pytestmark = pytest.mark.slow
full = pytest.mark.full


@full
@pytest.mark.parametrize("end, within_s", [("crash", 300), ("slow stop", 330), ("clean stop", 420)])
def test_server_that_has_become_slow_gets_its_time(tmp_path, end, within_s):
    async def scene(shop):
        await sleep(15)
        shop.warm_up_s = 70
        if end == "slow stop":
            shop.cluster["n1"].resource("web", "app").stop_s = 12
        if end == "crash":
            shop.kill("n1")
        else:
            shop.hung.add("n1")
        await shop.expect_service(within_s=within_s)

    play(tmp_path, 1, scene)


@full
def test_server_that_needs_minutes_to_come_up_gets_them(tmp_path):
    async def scene(shop):
        shop.warm_up_s = 150
        shop.kill("n1")
        await shop.expect_service(within_s=600)

    play(tmp_path, 1, scene)


@full
@pytest.mark.parametrize("fault", [NO_START, CRASHES, NO_ANSWER])
@pytest.mark.parametrize("group", ["web", "partner"])
def test_application_that_works_moves_once_although_the_failures_expire(tmp_path, fault, group):
    async def scene(shop):
        shop.break_on(fault)
        await sleep(450)
        assert shop.count_starts("side", group) == 2
        assert shop.runs("n2", "side", group)
        shop.faults.clear()
        await shop.expect_service("n2")

    partner = "  partner: {nodes: [n1, n2, n3], together: [web], resources: {side: {type: exec, start: /opt/side}}}\n"
    play(tmp_path, 3, scene, (SIDECAR if group == "web" else partner) + "recovery: {window: 2m}\n")


def test_new_leader_does_not_move_the_group_again(tmp_path):
    async def scene(shop):
        shop.break_on(NO_START)
        await sleep(90)
        node = shop.cluster["n2"].run.node
        assert shop.runs("n2", "side") and not node.ledger.groups["web"].failures
        leader = node.leader
        shop.cluster[leader].kill()
        await shop.cluster.until(lambda: shop.cluster[leader].is_member, 60)
        await sleep(60)
        assert shop.runs("n2", "side") and shop.count_starts("side") == 2

    play(tmp_path, 3, scene, SIDECAR + "recovery: {window: 30s}\n")


def test_short_fault_of_a_start_interrupts_no_neighbour(tmp_path):
    async def scene(shop):
        shop.break_on(NO_START)
        await sleep(10)
        shop.faults.clear()
        await shop.expect_service("n1", 20)
        await sleep(30)
        assert shop.count_starts("side") == 1

    play(tmp_path, 2, scene, SIDECAR)


def test_resources_that_are_not_critical_fail_together_and_hold_back_nothing(tmp_path):
    async def scene(shop):
        owner = shop.cluster["n1"]
        for name in "side", "extra":
            owner.resource("web", name).start_error = "no spool"
            shop.kill("n1", name)
        await sleep(45)
        owner.resource("web", "extra").start_error = ""
        owner.resource("front", "proxy").start_error = "no certificate"
        shop.kill("n1", "proxy", "front")
        await sleep(50)
        assert shop.runs("n1", "extra") and shop.runs("n2", "proxy", "front")
        assert shop.count_starts("app") == 1

    optional = (SIDECAR + SIDECAR.replace("side", "extra")).replace("}", ", critical: false}")
    front = "  front: {nodes: [n1, n2], after: [web], resources: {proxy: {type: exec, start: /opt/proxy}}}\n"
    play(tmp_path, 2, scene, optional + front)


@full
def test_rounds_leave_a_slow_server_its_time(tmp_path):
    async def scene(shop):
        shop.warm_up_s = 150
        shop.kill("n1")
        await shop.expect_service(within_s=600)

    play(tmp_path, 2, scene)


def test_group_that_starts_nowhere_does_not_drag_its_partner_back_and_forth(tmp_path):
    async def scene(shop):
        shop.break_on(NO_START)
        await sleep(10)
        assert shop.count_starts("side", "partner") == 2

    partner = "  partner: {nodes: [n1, n2], together: [web], resources: {side: {type: exec, start: /opt/side}}}\n"
    play(tmp_path, 2, scene, partner)
