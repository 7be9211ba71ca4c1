"""Problems in docs/known-problems.md exist as it describes them, and their workarounds help. A fix removes both."""

from asyncio import create_task, sleep

import pytest

from sundog.units import STOPPED, UnitStatus
from unit.scenarios.test_host_losses import BOOT_S, panic_in_turn
from unit.scenarios.test_resource_stops import ALL, REST, list_active, play, run
from virtual import retry_scenes

pytestmark = pytest.mark.slow


def test_power_cut_after_two_panics_pauses_a_lone_group_until_it_is_cleared(tmp_path):
    async def scene(shop):
        await panic_in_turn(shop, "n1", "n2")
        await shop.expect_service("n1", 30)
        shop.cluster["n1"].reset()
        await sleep(BOOT_S + 30)
        assert not shop.server()
        await run(shop.cluster["n2"], "group clear web")
        await shop.expect_service(within_s=20)

    retry_scenes.play(tmp_path, 2, scene)


@pytest.mark.parametrize("tool, expected", [("svcadm", ALL), ("sundog", REST)])
def test_only_sundog_keeps_a_resource_off_that_has_stopped_for_a_restart(tmp_path, tool, expected):
    async def scene(cluster, n1, n2):
        unit = n1.smf.find_unit("web", "mail")
        n1.resource("web", "data").stop_s = 3
        restart = create_task(n1.sundog("resource", "restart", "web.data"))
        await cluster.until(lambda: n1.smf.now[unit] == UnitStatus(STOPPED))
        if tool == "svcadm":
            n1.smf.stop([unit])
        else:
            await run(n1, "zone stop mail --yes")
        await restart
        await sleep(3)
        assert list_active(n1) == expected

    play(tmp_path, scene)


@pytest.mark.parametrize("tool, expected", [("zoneadm", ALL), ("sundog", REST)])
def test_only_a_stop_with_sundog_outlasts_an_immediate_power_cut(tmp_path, tool, expected):
    async def scene(cluster, n1, n2):
        await run(n1, "resource suspend mail --for 1h --reason restore")
        if tool == "zoneadm":
            n1.resource("web", "mail").is_active = False
        else:
            await run(n1, "zone stop mail --yes")
        n1.power_off()
        await cluster.until(lambda: cluster.is_online("web", "n2"), 60)
        assert list_active(n2) == expected

    play(tmp_path, scene)


@pytest.mark.parametrize("waits_for_check", [False, True])
def test_resume_restarts_a_zone_that_was_booted_by_hand_unless_its_check_has_passed(tmp_path, waits_for_check):
    async def scene(cluster, n1, n2):
        zone = n1.resource("web", "shop")
        await run(n1, "resource suspend shop --for 1h --reason restore")
        zone.is_active = False
        await sleep(45)
        zone.is_active = True
        await sleep(15 if waits_for_check else 0)
        await run(n1, "resource resume shop")
        await sleep(5)
        assert ("RESTARTING" in n1.codes()) != waits_for_check

    play(tmp_path, scene)
