"""The owner in a pair loses all its networks, and keeps the quorum disk. Whole coordinators run in virtual time."""

import asyncio

import pytest

from sundog.platforms.addresses import NextHop
from virtual.cluster import run_cluster
from virtual.process import Host
from virtual.shapes import DISK, build_nodes

pytestmark = pytest.mark.slow

ROUTER = "192.0.2.254"
GROUPS = """
groups:
  db:
    nodes: [n1, n2]
    resources:
      data: {type: zpool, pool: tank}
      ip: {type: floating-ip, address: 192.0.2.100/24}
"""
PAIR = build_nodes(2, DISK, timeout_s=10) + GROUPS
FENCED = build_nodes(2, DISK, has_fencing=True, timeout_s=10) + GROUPS
QUICK = build_nodes(2, DISK, timeout_s=2) + GROUPS
PINNED_GROUP = """\
  web:
    nodes: [n1, n2]
    resources:
      ip: {type: floating-ip, address: 192.0.2.101/24, recovery: {moves: 0}}
"""
FAILOVER_S = 60


@pytest.fixture
def play(tmp_path):
    def run(scene, source=PAIR, owner="n1", has_router=True):
        async def start(cluster):
            if has_router:
                cluster.network.hosts[ROUTER] = Host("router", cluster.network)
            for number, machine in enumerate(cluster.machines, 1):
                hops = [NextHop(f"192.0.2.{number}", "net0", False), NextHop(ROUTER, "", True)]
                machine.smf.list_next_hops = hops.copy
            cluster.boot()
            await until_on(cluster, "n1")
            if owner != "n1":
                await cluster["n1"].sundog("group", "move", "db")
            await asyncio.sleep(12)
            assert cluster.is_online("db", owner)
            assert cluster[owner].run.node.leader == "n1"
            await scene(cluster)
            assert not any(machine.resets for machine in cluster.machines)
            assert not cluster.fenced_nodes

        run_cluster(tmp_path, source, start, boots=False)

    return run


def other(node):
    return "n2" if node == "n1" else "n1"


def drop_traffic(cluster, node):
    cluster.partition([node], [other(node), "router"])


def pull_cables(cluster, node):
    drop_traffic(cluster, node)
    lose_link(cluster, node)


def lose_link(cluster, node):
    cluster[node].set_link(False)


def is_serving(cluster, node):
    """Ask only that node, because the other one may have an outdated ledger."""
    return cluster[node].resource("db", "ip").is_active and cluster.entry(node, "db").state == "online"


async def until_on(cluster, node):
    await cluster.until(lambda: is_serving(cluster, node), FAILOVER_S)


async def check_stays(cluster, node, for_s=FAILOVER_S):
    epoch = cluster.entry(node, "db").epoch
    await asyncio.sleep(for_s)
    assert is_serving(cluster, node)
    assert cluster.entry(node, "db").epoch == epoch


@pytest.mark.parametrize(
    ("source", "owner"),
    [
        pytest.param(FENCED, "n2", id="fencing-standby-leads"),
        pytest.param(PAIR, "n1", id="owner-leads", marks=pytest.mark.full),
        pytest.param(QUICK, "n2", id="short-timeout", marks=pytest.mark.full),
    ],
)
def test_group_moves_once_to_the_standby_that_hears_the_router(play, source, owner):
    async def scene(cluster):
        drop_traffic(cluster, owner)
        await until_on(cluster, other(owner))
        await check_stays(cluster, other(owner))
        cluster.heal()
        await check_stays(cluster, other(owner), 30)
        assert not any(block.note.frames or block.note.contacts for block in cluster.devices["disk1"].blocks.values())

    play(scene, source, owner)


@pytest.mark.parametrize(
    ("owner", "delay_s", "stop_s", "start_error"),
    [("n1", 0, 0, ""), ("n1", 4, 0, ""), ("n1", 4, 6, ""), ("n1", 4, 6, "no link"), ("n2", 0, 0, "")],
)
@pytest.mark.full
def test_group_moves_to_the_standby_that_has_a_link_without_a_router(play, owner, delay_s, stop_s, start_error):
    """After a delay, the heartbeats end just before the failover. With a slow stop, it loses its target."""

    async def scene(cluster):
        lose_link(cluster, owner)
        await asyncio.sleep(delay_s)
        drop_traffic(cluster, owner)
        cluster[owner].resource("db", "ip").start_error = start_error
        cluster[owner].resource("db", "data").stop_s = stop_s
        await until_on(cluster, other(owner))
        await check_stays(cluster, other(owner))

    play(scene, owner=owner, has_router=False)


@pytest.mark.parametrize("fault", [drop_traffic, pull_cables, lambda cluster, node: cluster.isolate(node)])
@pytest.mark.full
def test_owner_keeps_the_group_if_the_standby_is_no_better_off(play, fault):
    async def scene(cluster):
        fault(cluster, "n1")
        fault(cluster, "n2")
        await check_stays(cluster, "n2", 90)

    play(scene, owner="n2")


@pytest.mark.full
def test_short_cut_moves_nothing(play):
    async def scene(cluster):
        drop_traffic(cluster, "n2")
        await asyncio.sleep(12)
        cluster.heal()
        await check_stays(cluster, "n2")

    play(scene, owner="n2")


@pytest.mark.full
def test_last_note_of_a_dead_standby_is_no_evidence(play):
    async def scene(cluster):
        assert (await cluster["n1"].sundog("group", "suspend", "db", "--for", "1h", "--reason", "work")).status == 0
        drop_traffic(cluster, "n1")
        await check_stays(cluster, "n1")
        cluster["n2"].power_off()
        await asyncio.sleep(15)
        await cluster["n1"].sundog("group", "resume", "db")
        await check_stays(cluster, "n1")

    play(scene)


@pytest.mark.full
def test_suspension_and_move_limit_hold_their_own_groups(play):
    async def scene(cluster):
        assert (await cluster["n1"].sundog("group", "suspend", "db", "--for", "1h", "--reason", "work")).status == 0
        drop_traffic(cluster, "n1")
        await check_stays(cluster, "n1")
        assert (await cluster["n2"].sundog("group", "resume", "db")).status == 0
        await until_on(cluster, "n2")
        await check_stays(cluster, "n2")
        assert cluster.is_online("web", "n1")

    play(scene, PAIR + PINNED_GROUP)


AFTERMATHS = {
    "leader-off": lambda cluster: cluster["n1"].power_off(),
    "leader-restarts": lambda cluster: cluster["n1"].kill(),
    "owner-restarts": lambda cluster: cluster["n2"].kill(),
    "only-router-returns": lambda cluster: (cluster.heal(), cluster.isolate("n1")),
    "one-direction-returns": lambda cluster: (cluster.heal(), cluster.network.cut("n1", "n2")),
}


@pytest.mark.parametrize("aftermath", AFTERMATHS)
@pytest.mark.full
def test_new_owner_keeps_its_lease(play, aftermath):
    async def scene(cluster):
        drop_traffic(cluster, "n1")
        await until_on(cluster, "n2")
        await asyncio.sleep(10)
        AFTERMATHS[aftermath](cluster)
        await check_stays(cluster, "n2")

    play(scene)
