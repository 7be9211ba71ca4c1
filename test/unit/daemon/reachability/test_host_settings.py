"""One host's routes or firewall differ from the other's. Whole coordinators run in virtual time."""

import asyncio

import pytest

from sundog.platforms.addresses import NextHop
from unit.daemon.reachability.test_network_evidence import PAIR, list_harm, list_problems
from unit.daemon.reachability.test_network_evidence import play as play
from virtual.cabling import BOTH
from virtual.process import Host

pytestmark = pytest.mark.slow
ROUTER = "192.0.2.254"
NEW_ROUTER = "192.0.2.253"


def set_routers(machine, *routers):
    machine.smf.next_hops[1:] = [NextHop(router, "", True) for router in routers]


def add_router(cluster):
    cluster.network.hosts[NEW_ROUTER] = Host("new router", cluster.network)
    set_routers(cluster["n1"], NEW_ROUTER)


def remove_route_of_n2(cluster):
    set_routers(cluster["n2"])


def has_lost_network(machine):
    return "NETWORK-LOST" in machine.codes()


def test_node_that_never_had_a_route_is_only_reported_before_a_move(play):
    async def scene(cluster, cabling):
        await asyncio.sleep(80)
        assert await list_problems(cluster) == {"host-unhealthy"}
        assert ROUTER in (await cluster["n1"].sundog("group", "move", "db", "--dry-run")).out
        set_routers(cluster["n2"], ROUTER)
        await asyncio.sleep(35)
        assert not await list_problems(cluster)
        assert not list_harm(cluster)

    play(scene, prepare=remove_route_of_n2)


@pytest.mark.parametrize("routers", [(), (ROUTER,)], ids=["no-route", "old-route"])
def test_group_leaves_a_node_that_has_lost_its_route(play, routers):
    async def scene(cluster, cabling):
        if routers:
            add_router(cluster)
            await asyncio.sleep(35)
            cluster.network.hosts[ROUTER].is_on = False
        set_routers(cluster["n2"], *routers)
        await cluster.until(lambda: cluster.is_online("web", "n1"), 85)
        await asyncio.sleep(20)
        assert "network-lost" in await list_problems(cluster)
        assert (await cluster["n1"].sundog("group", "move", "db", "--node", "n2")).status
        set_routers(cluster["n2"], NEW_ROUTER if routers else ROUTER)
        await cluster.until(lambda: "NETWORK-BACK" in cluster["n2"].codes(), 10)

    play(scene)


def test_no_group_fails_back_to_a_node_that_has_booted_without_its_route(play):
    async def scene(cluster, cabling):
        cluster["n2"].power_off()
        await cluster.until(lambda: cluster.is_online("web", "n1"), 30)
        set_routers(cluster["n2"])
        cluster["n2"].boot()
        await asyncio.sleep(10)
        is_found_at_once = has_lost_network(cluster["n2"])
        await asyncio.sleep(200)
        assert cluster.is_online("web", "n1") and not list_harm(cluster)
        assert is_found_at_once

    play(scene, PAIR.replace("  web:\n", "  web:\n    failback: automatic\n"))


def test_route_that_returns_within_seconds_moves_nothing(play):
    async def scene(cluster, cabling):
        for _ in range(3):  # one of these includes a reading of the routes
            set_routers(cluster["n2"])
            await asyncio.sleep(12)
            set_routers(cluster["n2"], ROUTER)
            await asyncio.sleep(8)
        assert not list_harm(cluster) and not has_lost_network(cluster["n2"])

    play(scene)


def test_nothing_moves_while_all_nodes_lose_and_regain_the_route(play):
    async def scene(cluster, cabling):
        for routers, later_s in ((), 8), ((ROUTER,), 25):
            set_routers(cluster["n1"], *routers)
            await asyncio.sleep(later_s)
            set_routers(cluster["n2"], *routers)
            await asyncio.sleep(70)
            assert not await list_problems(cluster)
        assert not list_harm(cluster) and not any(map(has_lost_network, cluster.machines))

    play(scene)


def test_nodes_may_use_different_routers(play):
    async def scene(cluster, cabling):
        add_router(cluster)
        await asyncio.sleep(60)
        assert not await list_problems(cluster)

    play(scene)


@pytest.mark.parametrize(
    "keys",
    [
        "type: exec, oneshot: true, start: /opt/route add, stop: /opt/route delete",
        "type: exec, environment: clusterpro, start: /opt/start.sh, stop: /opt/stop.sh",
        "type: ocf, agent: 'heartbeat:Route'",
    ],
)
def test_route_that_moves_with_a_group_is_not_missed_on_its_standby(play, keys):
    async def scene(cluster, cabling):
        await asyncio.sleep(100)
        assert not await list_problems(cluster)

    play(scene, PAIR.replace("  web:\n", f"      route: {{{keys}}}\n  web:\n"), prepare=remove_route_of_n2)


@pytest.mark.parametrize(
    "keys",
    [
        "type: exec, oneshot: true, start: /opt/route add, stop: /opt/route delete",
        "type: exec, start: /opt/start.sh, stop: /opt/stop.sh",
        "type: service, fmri: 'svc:/site/route:default'",
    ],
)
def test_route_that_has_left_with_a_group_is_not_lost(play, keys):
    async def scene(cluster, cabling):
        assert (await cluster["n1"].sundog("group", "move", "db", "--node", "n2")).status == 0
        set_routers(cluster["n2"], ROUTER)
        await asyncio.sleep(35)
        set_routers(cluster["n2"])
        assert (await cluster["n1"].sundog("group", "move", "db", "--node", "n1")).status == 0
        await asyncio.sleep(85)
        assert cluster.is_online("web", "n2") and not has_lost_network(cluster["n2"])

    play(scene, PAIR.replace("  web:\n", f"      route: {{{keys}}}\n  web:\n"), prepare=remove_route_of_n2)


def test_firewall_that_passes_only_heartbeats_is_reported(play):
    async def scene(cluster, cabling):
        cluster.network.closed_to_tcp.add("n2")
        await asyncio.sleep(100)
        assert await list_problems(cluster) == {"host-unhealthy"}
        cluster.network.closed_to_tcp.clear()
        await asyncio.sleep(15)
        assert not await list_problems(cluster)
        assert not list_harm(cluster)

    play(scene)


def test_lost_links_are_not_taken_for_a_firewall(play):
    async def scene(cluster, cabling):
        with cabling.drop_traffic("n2", BOTH):
            await asyncio.sleep(100)
        for _ in range(5):
            assert "host-unhealthy" not in await list_problems(cluster)
            await asyncio.sleep(2)

    play(scene)
