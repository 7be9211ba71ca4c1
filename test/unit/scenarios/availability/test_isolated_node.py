"""A node without any network is reset only if the others have a quorum on their links, and the fault lasts."""

import asyncio
import contextlib

import pytest

from virtual.cabling import BOTH, Cabling
from virtual.cluster import run_cluster
from virtual.shapes import DISK, build_nodes
from virtual.two_sites import SiteCluster

APP = "app: {type: exec, start: /opt/app start, stop: /opt/app stop}"
REPLICA = "data: {type: zfs-replica, dataset: tank/db, max_loss: 15.4s}"
ADDRESS = "ip: {type: floating-ip, address: 192.0.2.100/24}"
LEADER = "n1"
OWNERS = (LEADER, "n2")


class MonitoredReplicas(SiteCluster):
    has_monitord = True


def run_group(tmp_path, owner, resources, scene, size=3, timeout_s=10):
    """Play `scene(cluster, cabling)` while the group db runs on `owner`."""
    others = [f"n{number}" for number in range(1, size + 1) if f"n{number}" != owner]
    source = build_nodes(size, DISK, timeout_s=timeout_s) + "groups:\n  db:\n"
    source += f"    nodes: [{', '.join([owner, *others])}]\n    resources:\n"
    source += "".join(f"      {resource}\n" for resource in resources)
    is_replicated = "zfs-replica" in source

    async def play(cluster):
        cabling = Cabling(cluster)
        cluster[owner].reboot_s = 30.0
        cluster.boot()
        await cluster.until(lambda: cluster.owner("db") and (not is_replicated or cluster.is_in_step()), 120)
        if cluster.owner("db") != owner:
            await asyncio.sleep(5)
            assert (await cluster[owner].sundog("group", "move", "db", "--node", owner)).status == 0
        await asyncio.sleep(max(1.5 * timeout_s, 5))
        assert cluster.is_online("db", owner) and cluster[owner].run.node.leader == LEADER
        await scene(cluster, cabling)

    run_cluster(tmp_path, source, play, boots=False, kind=MonitoredReplicas)


@contextlib.contextmanager
def unplugged(cluster, cabling, *names):
    with contextlib.ExitStack() as cables:
        for name in names:
            cluster.isolate(name)  # the model of the rounds ignores the cables
            cables.enter_context(cabling.drop_traffic(name, BOTH))
        yield
        cluster.heal()


def assert_no_reset(cluster):
    assert not any(machine.punishments for machine in cluster.machines)


def assert_only_reset(cluster, owner):
    assert [machine.name for machine in cluster.machines if machine.punishments] == [owner]


def assert_untouched(cluster, owner):
    assert cluster.is_online("db", owner)
    assert not cluster.entry(LEADER, "db").failures
    assert [method for method, _ in cluster[owner].resource("db", "app").runs] == ["start"]
    assert_no_reset(cluster)


@pytest.mark.full
@pytest.mark.parametrize("owner, size", ((LEADER, 3), ("n2", 3), (LEADER, 5)))
@pytest.mark.parametrize("resources", ((APP,), (APP, REPLICA, ADDRESS)), ids=("unwatched", "replicated"))
def test_group_leaves_an_unplugged_owner_although_its_stop_would_hang(tmp_path, owner, size, resources):
    async def scene(cluster, cabling):
        cluster[owner].resource("db", "app").stop_s = 300
        with unplugged(cluster, cabling, owner):
            await cluster.until(lambda: cluster.owner("db") not in ("", owner), 25 if REPLICA in resources else 55)
            successor = cluster.owner("db")
            await asyncio.sleep(20)
            assert cluster.owner("db") == successor
        await asyncio.sleep(15)
        assert cluster[owner].is_member
        assert_only_reset(cluster, owner)

    run_group(tmp_path, owner, resources, scene, size)


@pytest.mark.full
@pytest.mark.parametrize("owner", OWNERS)
def test_group_stays_while_the_router_answers_its_owner(tmp_path, owner):
    async def scene(cluster, cabling):
        cluster.isolate(owner)
        await asyncio.sleep(50)
        assert_untouched(cluster, owner)

    run_group(tmp_path, owner, (APP, REPLICA, ADDRESS), scene)


@pytest.mark.full
@pytest.mark.parametrize("owner", OWNERS)
@pytest.mark.parametrize("resources", ((APP,), (APP, REPLICA)), ids=("unwatched", "replicated"))
def test_group_stays_if_the_port_of_its_owner_returns_last(tmp_path, owner, resources):
    async def scene(cluster, cabling):
        with unplugged(cluster, cabling, owner):
            with unplugged(cluster, cabling, *(machine.name for machine in cluster.machines if machine.name != owner)):
                await asyncio.sleep(15)
            cluster.isolate(owner)
            await asyncio.sleep(45)
        await asyncio.sleep(10)
        assert_untouched(cluster, owner)

    run_group(tmp_path, owner, resources, scene)


@pytest.mark.full
@pytest.mark.parametrize(
    ("owner", "timeout_s", "max_loss", "delay_s"),
    [(LEADER, 10, "14.4s", 0.7), (LEADER, 2, "5s", 1.1), ("n2", 2, "4s", 0.0)],
)
def test_replicated_group_leaves_an_unplugged_owner_with_a_small_bound(tmp_path, owner, timeout_s, max_loss, delay_s):
    async def scene(cluster, cabling):
        await asyncio.sleep(delay_s)
        cluster.stalled.update(cluster.config.nodes.keys() - {owner})  # the model's rounds are twice as frequent
        await asyncio.sleep(0.5)
        cluster.stalled.clear()
        with unplugged(cluster, cabling, owner):
            grace_s = float(max_loss.removesuffix("s")) - 1.4 * timeout_s  # which the bound leaves
            await cluster.until(lambda: cluster.owner("db") not in ("", owner), grace_s + 2.5 * timeout_s)
        assert_only_reset(cluster, owner)

    replica = REPLICA.replace("15.4s", max_loss)
    run_group(tmp_path, owner, (APP, replica, ADDRESS), scene, timeout_s=timeout_s)


@pytest.mark.full
def test_group_stays_with_a_short_timeout_while_the_router_answers_its_owner(tmp_path):
    async def scene(cluster, cabling):
        cluster.isolate("n2")
        await asyncio.sleep(14)
        assert_untouched(cluster, "n2")

    run_group(tmp_path, "n2", (APP, REPLICA, ADDRESS), scene, timeout_s=2)
