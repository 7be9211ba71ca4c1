"""One host's routes or firewall differ from the other's. Whole coordinators run in virtual time."""

import asyncio

import pytest

from sundog.platforms.addresses import NextHop
from unit.daemon.reachability.test_network_evidence import PAIR, list_harm, list_problems
from unit.daemon.reachability.test_network_evidence import play as play
from virtual.cabling import BOTH
from virtual.process import Host

pytestmark = pytest.mark.slow
NEW_ROUTER = "192.0.2.253"


def set_routers(machine, *routers):
    machine.smf.next_hops[1:] = [NextHop(router, "", True) for router in routers]


def add_router(cluster):
    cluster.network.hosts[NEW_ROUTER] = Host("new router", cluster.network)
    set_routers(cluster["n1"], NEW_ROUTER)


@pytest.mark.parametrize("routers", [(), ("192.0.2.254",)], ids=["no-route", "old-route"])
def test_node_without_a_route_via_the_new_router_is_reported_before_a_move(play, routers):
    async def scene(cluster, cabling):
        add_router(cluster)
        set_routers(cluster["n2"], *routers)
        with cabling.drop_traffic("router"):
            await asyncio.sleep(60)
            assert "host-unhealthy" in await list_problems(cluster)
            assert NEW_ROUTER in (await cluster["n1"].sundog("group", "move", "db", "--dry-run")).out
            set_routers(cluster["n2"], NEW_ROUTER)
            await asyncio.sleep(35)
            assert not await list_problems(cluster)
        assert not list_harm(cluster)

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
        set_routers(cluster["n2"])
        await asyncio.sleep(100)
        assert not await list_problems(cluster)

    play(scene, PAIR.replace("  web:\n", f"      route: {{{keys}}}\n  web:\n"))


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
