"""The figures and advice that an operator reads during and after an outage agree with what a client sees."""

from asyncio import sleep

import pytest

from sundog.monitord.health_state import GOOD, ProbeResult
from sundog.unavailability import Unavailability
from unit.scenarios.test_output_agreement import wait_for
from virtual import threads
from virtual.alerts import ALERTS
from virtual.retry_scenes import play

pytestmark = pytest.mark.slow

BLOCKED = ProbeResult(GOOD, "no licence", unavailable=Unavailability("reported", "no licence"))


def replace_monitor(machine, run):
    """Give the monitor the results of `run`, and return the former `run_check`."""
    check = machine.run_check
    machine.run_check = lambda order: run() if order.resource == "page" else check(order)
    return check


async def read_incident(machine):
    return (await machine.ask(op="incidents", group="web"))["incidents"][-1]["text"]


def test_a_slow_check_that_passes_leaves_the_availability_known(tmp_path):
    def pass_slowly():
        threads.sleep(3)
        return ProbeResult(GOOD)

    async def scene(shop):
        n1, n2 = shop.cluster.machines
        replace_monitor(n2, pass_slowly)
        await n1.sundog("group", "move", "web")
        await sleep(8)
        (web,) = (await n1.ask(op="availability"))["groups"]
        assert web["planned_s"] > 0 and web["percent"] is not None

    play(tmp_path, 2, scene)


def test_a_warm_up_is_one_problem_and_its_end_is_found_soon(tmp_path):
    async def scene(shop):
        (n1,) = shop.cluster.machines
        for warm_up_s in 18, 22, 26:
            shop.warm_up_s = warm_up_s
            await n1.sundog("resource", "restart", "web.app", "--no-wait")
            await sleep(15)
            problems = [one["code"] for one in (await n1.status())["problems"]]
            await shop.expect_service()
            await sleep(3)
            assert (await n1.status())["groups"]["web"]["serving"]
        assert problems == ["group-in-transition"]

    play(tmp_path, 1, scene)


def test_the_operator_learns_that_no_restart_will_follow(tmp_path):
    async def scene(shop):
        (n1,) = shop.cluster.machines
        check = replace_monitor(n1, lambda: BLOCKED)
        await sleep(40)
        assert "Sundog restarts nothing for this" in shop.cluster.mailbox[0].message.text
        assert "Sundog restarts nothing for this" in (await n1.sundog("health")).out
        assert [one["code"] for one in n1.entries if one["severity"] == "error"] == ["RESOURCE-UNAVAILABLE"]
        n1.run_check = check
        await sleep(5)
        assert "restart" not in await read_incident(n1)

    play(tmp_path, 1, scene, ALERTS)


def test_a_bad_change_suggests_a_rollback_and_resets_the_time_online(tmp_path):
    async def scene(shop):
        n1, n2 = shop.cluster.machines
        changed = tmp_path / "changed.yaml"
        changed.write_text(shop.cluster.source.replace("/opt/app", "/opt/app2"))
        shop.warm_up_s = 3600
        await n1.sundog("apply", str(changed), "--yes")
        await wait_for(n1, "unhealthy")
        await sleep(2)
        during = await read_incident(n2)
        shop.warm_up_s = 0
        await n1.sundog("rollback", "--yes")
        await wait_for(n2, "online")
        await sleep(5)
        _, state, age, unit, *_ = (await n2.sundog("group", "list")).out.splitlines()[1].split()
        assert (state, unit) == ("online", "s") and int(age) < 10
        assert "sundog rollback" in during and "sundog rollback" not in await read_incident(n2)

    play(tmp_path, 2, scene)


def test_a_missing_monitord_is_named_by_its_node(tmp_path):
    async def scene(shop):
        shop.cluster["n1"].monitord.kill()
        await sleep(3)
        for command in "resource", "monitor":
            assert "health checks are not running on n1" in (await shop.cluster["n2"].sundog(command, "list")).out

    play(tmp_path, 2, scene)


def test_the_alert_list_says_why_a_recovery_is_held(tmp_path):
    async def scene(shop):
        n1, n2 = shop.cluster.machines
        shop.cluster.mailbox.unreached_by.update(["n1", "n2"])
        shop.kill("n1")
        await sleep(20)
        n1.monitord.kill()
        shop.cluster.mailbox.unreached_by.clear()
        await sleep(8)
        for machine in n1, n2:
            assert "a recovery is held until web is confirmed to serve" in (await machine.sundog("alert", "list")).out

    play(tmp_path, 2, scene, ALERTS)
