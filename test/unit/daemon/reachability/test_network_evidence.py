"""Cables, switches and routers fail for one node or for all. Whole coordinators run in virtual time."""

import asyncio
from contextlib import ExitStack

import pytest

from sundog.core.ledger import formats
from virtual.cabling import BOTH, Cabling
from virtual.cluster import run_cluster

pytestmark = pytest.mark.slow

PAIR = """
cluster: shop
timing: {timeout: 10s}
nodes:
  n1: {addresses: [198.51.100.1, 192.0.2.1]}
  n2: {addresses: [198.51.100.2, 192.0.2.2]}
links:
  private: {type: lan, network: 198.51.100.0/24}
  public: {type: lan, network: 192.0.2.0/24}
quorum: {holders: {disk1: {type: disk, device: /dev/rdsk/c0t5d0s6}}}
groups:
  db:
    nodes: [n1, n2]
    resources:
      ip: {type: floating-ip, address: 192.0.2.100/24}
  web:
    nodes: [n2, n1]
    resources:
      ip: {type: floating-ip, address: 192.0.2.101/24}
"""
TRIO = PAIR.replace("links:", "  n3: {addresses: [198.51.100.3, 192.0.2.3]}\nlinks:").replace("n2]", "n2, n3]")
VNIC = PAIR.replace("floating-ip, address: 192.0.2.100/24", "vnic, vnic: shop0, over: net0")
UNWATCHED = PAIR.replace("100/24", "100/24, watch: off")


@pytest.fixture
def play(tmp_path):
    def run(scene, source=PAIR, has_router=True, prepare=lambda cluster: None):
        async def start(cluster):
            cabling = Cabling(cluster)
            cluster.network.hosts["192.0.2.254"].is_on = has_router
            prepare(cluster)
            cluster.boot()
            await cluster.until(lambda: cluster.is_online("db", "n1") and cluster.is_online("web", "n2"), 120)
            await asyncio.sleep(12)
            assert cluster["n1"].run.node.ledger.format == formats.NEWEST
            await scene(cluster, cabling)
            assert not any(machine.resets for machine in cluster.machines)

        run_cluster(tmp_path, source, start, boots=False)

    return run


def list_harm(cluster):
    harmful = {"GROUP-STOPPING", "RESTARTING", "GROUP-ILL"}
    return [code for machine in cluster.machines for code in machine.codes() if code in harmful]


async def list_problems(cluster, node="n1"):
    return {one["code"] for one in (await cluster[node].sundog("health", "--json")).json()["problems"]}


async def flap(fault, down_s, up_s, times):
    for _ in range(times):
        with fault():
            await asyncio.sleep(down_s)
        await asyncio.sleep(up_s)


def is_active(cluster, group, node):
    return cluster[node].resource(group, "ip").is_active


@pytest.mark.parametrize(
    ("source", "has_router", "within_s"),
    [(PAIR, True, 5), (PAIR, False, 5), (VNIC, False, 5)],
    ids=["router", "no-third-machine", "vnic"],
)
def test_pulled_cable_moves_the_group_within_seconds(play, source, has_router, within_s):
    async def scene(cluster, cabling):
        with cabling.pull_cables("n1"):
            await cluster.until(lambda: is_active(cluster, "db", "n2"), within_s)
            await asyncio.sleep(5)
            assert "network-lost" in await list_problems(cluster)
        await cluster.until(lambda: "NETWORK-BACK" in cluster["n1"].codes(), 5)
        assert cluster.is_online("web", "n2")

    play(scene, source, has_router)


def test_link_that_negotiates_again_moves_nothing(play):
    async def scene(cluster, cabling):
        await flap(lambda: cabling.pull_cables("n1"), 3.5, 20, 2)
        assert not list_harm(cluster)
        assert "RESOURCE-UNAVAILABLE" not in cluster["n1"].codes()

    play(scene)


@pytest.mark.parametrize(("fault", "down_s", "up_s"), [("drop_traffic", 12, 3), ("pull_cables", 3, 3)])
def test_group_leaves_a_flapping_uplink_and_does_not_fail_back_to_it(play, fault, down_s, up_s):
    async def scene(cluster, cabling):
        flapping = asyncio.ensure_future(flap(lambda: getattr(cabling, fault)("n1"), down_s, up_s, 1000))
        await cluster.until(lambda: cluster.is_online("db", "n2"), 75)
        epoch = cluster.entry("n2", "db").epoch
        await asyncio.sleep(90)
        assert cluster.entry("n2", "db").epoch == epoch
        assert "network-lost" in await list_problems(cluster)
        assert cluster["n1"].codes().count("NETWORK-LOST") == 1
        flapping.cancel()

    play(scene, PAIR.replace("    resources:", "    failback: automatic\n    resources:"))


@pytest.mark.parametrize(
    ("source", "order"), [(PAIR, ("n2", "n1")), pytest.param(TRIO, ("n3", "n1", "n2"), marks=pytest.mark.full)]
)
def test_switch_whose_ports_return_one_by_one_moves_nothing(play, source, order):
    async def scene(cluster, cabling):
        ports = {node: ExitStack() for node in order}
        for node, port in ports.items():
            port.enter_context(cabling.pull_cables(node))
            await asyncio.sleep(1)
        await asyncio.sleep(30)
        assert "network-impaired" in await list_problems(cluster)
        for port in ports.values():
            port.close()
            await asyncio.sleep(20)
        assert not list_harm(cluster)
        assert not await list_problems(cluster)

    play(scene, source)


def test_switch_that_has_the_router_and_only_the_owner_moves_nothing(play):
    async def scene(cluster, cabling):
        with cabling.pull_cables("n1"):
            with cabling.drop_traffic("router"):
                await asyncio.sleep(20)
            await asyncio.sleep(15)
        await asyncio.sleep(5)
        assert not list_harm(cluster)

    play(scene)


def test_router_that_is_off_is_a_warning(play):
    async def scene(cluster, cabling):
        with cabling.drop_traffic("router"):
            await asyncio.sleep(30)
            assert await list_problems(cluster) == {"network-impaired"}
        await asyncio.sleep(10)
        assert not await list_problems(cluster)
        assert not list_harm(cluster)

    play(scene)


@pytest.mark.parametrize("down_s", [15.5, 16.5, 17.5, 18.5])
@pytest.mark.full
def test_nothing_stops_after_the_network_has_returned(play, down_s):
    async def scene(cluster, cabling):
        with cabling.drop_traffic("n1"):
            await asyncio.sleep(down_s)
        await asyncio.sleep(0.5)
        harm = list_harm(cluster)
        await asyncio.sleep(10)
        assert list_harm(cluster) == harm

    play(scene)


@pytest.mark.parametrize("source", [PAIR, UNWATCHED], ids=["standby-down", "watch-off"])
def test_group_stays_without_a_link(play, source):
    async def scene(cluster, cabling):
        if source is PAIR:
            cluster["n2"].power_off()
            await cluster.until(lambda: is_active(cluster, "web", "n1"), 60)
        with cabling.pull_cables("n1"):
            await asyncio.sleep(30)
            assert source is UNWATCHED or "network-impaired" in await list_problems(cluster)
        assert not list_harm(cluster)

    play(scene, source)


@pytest.mark.parametrize(("owner", "group", "standby"), [("n1", "db", "n2"), ("n2", "web", "n1")])
@pytest.mark.full
def test_evidence_of_a_lost_link_travels_through_the_quorum_disk(play, owner, group, standby):
    async def scene(cluster, cabling):
        with cabling.pull_cables(owner, BOTH):
            await cluster.until(lambda: is_active(cluster, group, standby), 20)

    play(scene, has_router=False)


@pytest.mark.full
def test_cables_of_the_leader_that_are_pulled_for_less_than_a_lease_reset_nobody(play):
    async def scene(cluster, cabling):
        with cabling.pull_cables(cluster["n1"].run.node.leader, BOTH):
            await asyncio.sleep(7)
        await asyncio.sleep(25)
        assert cluster.is_online("db") and cluster.is_online("web")

    play(scene)


@pytest.mark.full
def test_groups_of_both_nodes_follow_the_clients_when_the_cables_of_the_leader_are_pulled(play):
    async def scene(cluster, cabling):
        leader, other = sorted(cluster.machines, key=lambda machine: machine.name != machine.run.node.leader)
        with cabling.pull_cables(leader.name, BOTH):
            await cluster.until(lambda: other.active_groups() == ["db", "web"], 60)
            await asyncio.sleep((await other.status())["lease_s"] + 10)
            assert (other.active_groups(), leader.active_groups()) == (["db", "web"], [])

    play(scene)
