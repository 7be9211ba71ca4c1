"""Faults of the WAN, of clocks and of whole sites around a switchover or a takeover."""

import asyncio

import pytest

from virtual.two_sites import SOURCE, WITH_SHARED_POOL, run_on_sites

pytestmark = pytest.mark.slow


def row_of_db(answer):
    return next(row for row in answer["groups"] if row["group"] == "db")


@pytest.mark.parametrize("source", [SOURCE, WITH_SHARED_POOL], ids=["local pools", "shared pool"])
def test_a_site_that_shuts_down_sends_its_last_writes_over_a_slow_wan(tmp_path, source):
    async def scene(cluster):
        cluster.stalled.add("n3")
        cluster["n1"].shut_down()
        cluster["n2"].shut_down()
        await asyncio.sleep(8)
        cluster.stalled.clear()
        await cluster.until(lambda: not cluster["n1"].is_on and not cluster["n2"].is_on, 10)
        assert "n3" in cluster.entry("n3", "db").replica.final

    run_on_sites(tmp_path, scene, source)


def test_a_stalled_wan_does_not_keep_a_site_from_shutting_down(tmp_path):
    async def scene(cluster):
        cluster.stalled.add("n3")
        cluster["n1"].shut_down()
        cluster["n2"].shut_down()
        await cluster.until(lambda: not cluster["n1"].is_on and not cluster["n2"].is_on, 70)
        assert not any(machine.resets for machine in cluster.machines)

    run_on_sites(tmp_path, scene)


def test_takeover_states_no_bound_by_a_clock_that_is_behind(tmp_path):
    async def scene(cluster):
        cluster["n3"].clock.step(-10)
        cluster.lose_east()
        loss = row_of_db(await cluster.site("takeover", "west", "--dry-run"))["loss"]
        assert loss["last_round"] and loss["at_most_s"] is None

    run_on_sites(tmp_path, scene)


def test_takeover_says_that_a_site_behind_a_one_way_wan_is_not_lost(tmp_path):
    async def scene(cluster):
        for node in ("n1", "n2", "w1"):
            cluster.network.cut("n3", node)
        assert (await cluster.site("takeover", "west", "--yes", status=1))["code"] == "site-answers"
        assert cluster.owners() == ["n1", "n1"]

    run_on_sites(tmp_path, scene)


def test_the_advice_leads_to_a_start_if_half_of_the_site_returns_during_a_takeover(tmp_path):
    async def scene(cluster):
        cluster.lose_east()
        takeover = asyncio.ensure_future(cluster.site("takeover", "west", "--yes", status=1))
        await cluster.until(lambda: cluster["n3"].run.node.leader == "n3", 60)
        cluster.heal()
        cluster["n2"].boot()
        assert "sundog site switchover west" in (await takeover)["remedy"]
        command = "group online db --node n3 --accept-loss"
        assert command in row_of_db(await cluster.site("switchover", "west", "--yes", status=1))["reason"]
        assert (await cluster["n3"].sundog(*command.split())).status == 0

    run_on_sites(tmp_path, scene)


def test_takeover_imports_a_shared_pool_before_it_asks_about_its_copy(tmp_path):
    async def scene(cluster):
        await cluster.site("switchover", "west", "--yes")
        await asyncio.sleep(2)
        for machine in cluster.machines:
            machine.power_off()
        cluster.partition(["n2"], ["w1"])
        cluster["n2"].boot()
        await cluster["n2"].status()
        first = await cluster.site("takeover", "east", "--yes", status=1, node="n2")
        assert "until storage is online" in row_of_db(first)["reason"]
        assert row_of_db(await cluster.site("takeover", "east", "--yes", node="n2"))["loss"]["at_most_s"]
        assert cluster.owners() == ["n2", "n2"]

    run_on_sites(tmp_path, scene, WITH_SHARED_POOL)


def test_groups_return_if_the_wan_breaks_during_a_switchover(tmp_path):
    async def scene(cluster):
        cluster["n1"].resource("db", "app").during_stop = cluster.cut_wan
        await cluster.site("switchover", "west", "--yes", status=1, node="n2")
        assert cluster.owners() == ["n1", "n1"]

    run_on_sites(tmp_path, scene, WITH_SHARED_POOL)
