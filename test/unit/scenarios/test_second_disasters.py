"""A second fault, or a second operator, while a takeover, its abandonment or a move of the votes is under way."""

import asyncio

import pytest

from virtual.two_sites import SOURCE, SiteCluster, run_on_sites

pytestmark = [pytest.mark.slow, pytest.mark.full]

WITH_PAIR = SOURCE.replace("links:", "  n4: {addresses: [198.51.100.4], site: west, votes: 0}\nlinks:").replace(
    "n2, n3]", "n2, n3, n4]"
)
WITH_THREE = WITH_PAIR.replace("links:", "  n5: {addresses: [198.51.100.5], site: west, votes: 0}\nlinks:").replace(
    "n3, n4]", "n3, n4, n5]"
)
WITH_WESTERN_WITNESS = SOURCE.replace(
    "holders: {", "holders: {w2: {type: witness, address: 198.51.100.9, site: west}, "
)


async def served_by(cluster, *nodes):
    await cluster.until(lambda: set(cluster.owners()) <= set(nodes), 60)


async def take_over(cluster):
    cluster.lose_east()
    await cluster.site("takeover", "west", "--yes")


async def bring_back(cluster, *nodes):
    cluster.heal()
    for node in nodes:
        cluster[node].boot()
    await asyncio.sleep(20)


async def flap_wan(cluster):
    for up_s, down_s in ((0.3, 6), (1, 3), (2, 10), (5, 5)):
        cluster.heal()
        await asyncio.sleep(up_s)
        cluster.cut_wan()
        await asyncio.sleep(down_s)


@pytest.mark.parametrize("source", [SOURCE, WITH_PAIR], ids=["standby", "pair"])
def test_the_lost_site_returns_over_a_flapping_wan(tmp_path, source):
    async def scene(cluster):
        await take_over(cluster)
        cluster["n1"].boot()
        cluster["n2"].boot()
        await asyncio.sleep(15)
        await flap_wan(cluster)
        assert cluster.owners() == ["n3", "n3"] and not cluster["n3"].resets
        await bring_back(cluster)
        await cluster.site("switchover", "east", "--yes")

    run_on_sites(tmp_path, scene, source)


def test_a_failback_to_half_a_site_takes_the_votes_along(tmp_path):
    async def scene(cluster):
        await take_over(cluster)
        await bring_back(cluster, "n2")
        await cluster.site("switchover", "east", "--yes")
        await asyncio.sleep(20)
        cluster.cut_wan()
        await asyncio.sleep(12)
        assert cluster.owners() == ["n2", "n2"] and not cluster["n2"].resets

    run_on_sites(tmp_path, scene)


def test_the_remote_site_can_be_switched_off_as_soon_as_the_failback_has_ended(tmp_path):
    async def scene(cluster):
        await cluster.site("switchover", "west", "--move-votes", "--yes")
        await asyncio.sleep(10)
        await cluster.site("switchover", "east", "--yes")
        cluster["n3"].power_off()
        await asyncio.sleep(12)
        assert cluster.owners() == ["n1", "n1"] and not cluster["n1"].resets

    run_on_sites(tmp_path, scene)


@pytest.mark.parametrize("source", [SOURCE, WITH_PAIR], ids=["standby", "pair"])
def test_the_main_site_can_be_switched_off_as_soon_as_the_votes_have_moved(tmp_path, source):
    async def scene(cluster):
        await cluster.site("switchover", "west", "--move-votes", "--yes")
        cluster.lose_east()
        await asyncio.sleep(12)
        assert cluster.owners() == ["n3", "n3"] and not cluster["n3"].resets

    run_on_sites(tmp_path, scene, source)


@pytest.mark.parametrize("moment", ["stop", "start"])
def test_the_wan_breaks_during_a_failback(tmp_path, moment):
    async def scene(cluster):
        await take_over(cluster)
        await bring_back(cluster, "n1", "n2")
        if moment == "stop":
            cluster["n3"].resource("db", "app").during_stop = cluster.cut_wan
        cluster["n1"].resource("web", "app").start_s = 3
        failback = asyncio.ensure_future(cluster["n3"].sundog("site", "switchover", "east", "--yes"))
        if moment == "start":
            await cluster.until(lambda: cluster.entry("n1", "db").owner == "n1", 30)
            cluster.cut_wan()
        assert (await failback).status == 1
        await served_by(cluster, "n3")

    run_on_sites(tmp_path, scene)


def test_the_wan_breaks_while_the_groups_and_the_votes_move(tmp_path):
    async def scene(cluster):
        cluster["n1"].resource("web", "app").stop_s = 5
        cluster["n1"].resource("db", "app").during_stop = cluster.cut_wan
        await cluster.site("switchover", "west", "--move-votes", "--yes", "--timeout", "30s", status=1, node="n2")
        await served_by(cluster, "n1", "n2")

    run_on_sites(tmp_path, scene)


async def take_over_at(cluster, node, after_s):
    await asyncio.sleep(after_s)
    ran = await cluster[node].sundog("site", "takeover", "west", "--yes")
    assert ran.status == 0 or "the cluster has quorum" in ran.err, ran.err
    return ran.status


@pytest.mark.parametrize("n3_s, n4_s", [(0, 0), (0.001, 0), (0, 0.001), (0.3, 0)])
def test_two_operators_take_over_at_once(tmp_path, n3_s, n4_s):
    async def scene(cluster):
        cluster.lose_east()
        assert 0 in await asyncio.gather(take_over_at(cluster, "n3", n3_s), take_over_at(cluster, "n4", n4_s))
        assert [cluster[node].codes().count("QUORUM-FORCED") for node in ("n3", "n4")] == [1, 1]
        await served_by(cluster, "n3", "n4")
        await cluster.site("abandon", "west", "--yes", "--timeout", "30s")

    run_on_sites(tmp_path, scene, WITH_PAIR)


@pytest.mark.parametrize(
    "starts",
    [
        [("n3", 0), ("n4", 0), ("n5", 0)],
        [("n3", 0), ("n4", 1), ("n5", 3)],
        [("n3", 0), ("n4", 1), ("n4", 3)],
        [("n5", 0), ("n4", 2), ("n3", 4)],
    ],
    ids=["at once", "in turn", "two on one node", "reversed"],
)
def test_three_operators_do_not_keep_each_other_from_taking_over(tmp_path, starts):
    async def scene(cluster):
        cluster.lose_east()
        await asyncio.sleep(30)
        commands = asyncio.gather(*(take_over_at(cluster, *start) for start in starts))
        await cluster.until(lambda: "QUORUM-FORCED" in cluster["n3"].codes(), 30)
        assert 0 in await commands
        assert [cluster[node].codes().count("QUORUM-FORCED") for node in ("n3", "n4", "n5")] == [1, 1, 1]

    run_on_sites(tmp_path, scene, WITH_THREE)


def test_two_operators_abandon_at_once(tmp_path):
    async def scene(cluster):
        await take_over(cluster)
        await asyncio.gather(
            *(cluster.site("abandon", "west", "--yes", "--timeout", "30s", node=node) for node in ("n3", "n4"))
        )
        await bring_back(cluster, "n1", "n2")
        await served_by(cluster, "n1", "n2")

    run_on_sites(tmp_path, scene, WITH_PAIR)


def test_the_surviving_site_is_lost_before_the_failback(tmp_path):
    async def scene(cluster):
        await take_over(cluster)
        await bring_back(cluster, "n1", "n2")
        cluster["n3"].power_off()
        await asyncio.sleep(25)
        steps = [one.get("next_step") for one in (await cluster["n1"].status())["problems"]]
        assert {"action": "site-takeover", "site": "east"} in steps
        await cluster.site("takeover", "east", "--yes", node="n1")
        await asyncio.sleep(20)
        cluster["n1"].power_off()
        await served_by(cluster, "n2")

    run_on_sites(tmp_path, scene)


def test_the_remote_node_is_patched_while_it_has_the_votes(tmp_path):
    async def scene(cluster):
        await cluster.site("switchover", "west", "--move-votes", "--yes")
        cluster["n3"].shut_down(is_reboot=True)
        await asyncio.sleep(20)
        await served_by(cluster, "n3")

    run_on_sites(tmp_path, scene)


def test_a_failback_that_fails_leaves_the_votes_with_the_group(tmp_path):
    async def scene(cluster):
        await cluster.site("switchover", "west", "--move-votes", "--yes")
        await asyncio.sleep(10)
        for node in ("n1", "n2"):
            cluster[node].resource("db", "app").start_error = "no licence"
        cluster["n1"].resource("db", "app").start_s = 3
        await cluster.site("switchover", "east", "--yes", "--timeout", "20s", status=1)
        await asyncio.sleep(15)
        assert cluster.owner("db") == "n3"
        cluster.cut_wan()
        await asyncio.sleep(20)
        assert cluster.owner("db") == "n3" and not cluster["n3"].resets

    run_on_sites(tmp_path, scene)


def test_a_site_with_a_witness_of_its_own_abandons_its_takeover(tmp_path):
    async def scene(cluster):
        cluster.invariants.waived.add("I1")
        cluster.partition(["n1", "n2", "w1"], ["n3", "w2"])
        await cluster.site("takeover", "west", "--yes")
        await cluster.site("abandon", "west", "--yes", "--timeout", "30s")
        cluster.heal()
        cluster.cut_wan()  # the east reads w2 before it hears n3
        await asyncio.sleep(10)
        await bring_back(cluster)
        assert cluster.owners() == ["n1", "n1"] and not cluster["n1"].resets and cluster.is_in_step()

    run_on_sites(tmp_path, scene, WITH_WESTERN_WITNESS)


def test_it_is_too_late_to_abandon_once_the_other_site_has_reached_that_witness(tmp_path):
    async def scene(cluster):
        cluster.invariants.waived.add("I1")
        cluster.partition(["n1", "n2", "w1"], ["n3", "w2"])
        await cluster.site("takeover", "west", "--yes")
        cluster.heal()
        cluster.cut_wan()
        await asyncio.sleep(10)
        assert (await cluster.site("abandon", "west", "--yes", "--timeout", "30s", status=1))[
            "code"
        ] == "cannot-abandon"
        assert cluster.owners() == ["n3", "n3"]

    run_on_sites(tmp_path, scene, WITH_WESTERN_WITNESS)


def test_the_health_check_points_a_name_back_and_leaves_the_application_alone(tmp_path, monkeypatch):
    async def scene(cluster):
        await asyncio.sleep(12)
        name = cluster["n1"].resource("web", "name")
        name.is_active = False  # the probe's result for a changed name, if release 0.4.0 has started it
        await cluster.until(lambda: name.has_started and name.is_active, 40)
        assert len(cluster["n1"].resource("web", "app").runs) == 1

    monkeypatch.setattr(SiteCluster, "has_monitord", True)
    resource = "name: {type: hostname, name: shop.example.com, server: 198.51.100.53, needs: [app]}"
    run_on_sites(tmp_path, scene, SOURCE.replace("/opt/stop}", "/opt/stop}, " + resource))
