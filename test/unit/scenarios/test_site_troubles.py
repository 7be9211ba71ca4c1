"""Faults of the WAN, of clocks and of whole sites around a switchover or a takeover."""

import asyncio

import pytest

from sundog.alertd.messages import incident_message
from sundog.config.membership_edits import without_node
from sundog.incident.correlate import build_incidents
from sundog.incident.history_files import read_history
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


def test_the_preview_of_an_owners_removal_keeps_its_groups_at_the_site(tmp_path):
    async def scene(cluster):
        shown = await cluster.apply("n2", without_node(cluster.source, "n1"))
        assert shown.err.count("n1 -> n2") == 2, shown

    run_on_sites(tmp_path, scene)


def test_a_start_that_needs_a_named_node_says_so_while_rounds_change_the_status(tmp_path):
    async def scene(cluster):
        await cluster["n2"].sundog("group", "offline", "web")
        assert (await cluster.apply("n2", without_node(cluster.source, "n1"), "--yes")).status == 0
        await cluster.until(lambda: cluster["n2"].run.node.leader == "n2")
        refused = await cluster["n2"].sundog("group", "online", "web", "--timeout", "10s")
        assert refused.status == 1 and "sundog group online web --node n2" in refused.err, refused

    run_on_sites(tmp_path, scene)


def test_the_loss_of_the_remote_node_raises_an_alert(tmp_path):
    def alerted_kinds(machine):
        incidents = build_incidents(read_history(machine.paths.var), machine.clock.wall())
        return {kind for incident in incidents for kind in incident_message("shop", incident, 0).kinds}

    async def scene(cluster):
        cluster["n3"].power_off()
        await asyncio.sleep(8)
        assert "host-lost" in cluster["n1"].coordinator.call(lambda: alerted_kinds(cluster["n1"]))

    run_on_sites(tmp_path, scene)
