"""A network fault of a pair meets a second event. Whole coordinators run in virtual time."""

import asyncio

import pytest

from unit.daemon.reachability.test_network_evidence import PAIR, is_active, list_harm
from virtual.cabling import BOTH, PUBLIC, Cabling
from virtual.cluster import run_cluster

pytestmark = pytest.mark.slow

ONE_GROUP = PAIR.partition("  web:")[0]


def play(tmp_path, scene, owner="n1"):
    """Run the scene while n1 leads."""

    async def start(cluster):
        cabling = Cabling(cluster)
        cluster.boot()
        await cluster.until(lambda: cluster.is_online("db", "n1"), 120)
        assert (await cluster["n1"].sundog("group", "move", "db", "--node", owner)).status == 0
        await asyncio.sleep(12)
        assert cluster["n1"].run.node.leader == "n1"
        await scene(cluster, cabling)

    run_cluster(tmp_path, ONE_GROUP, start, boots=False)


async def find_last_move(cluster):
    return (await cluster["n1"].sundog("timeline", "db", "--json")).json()["moves"][-1]


def test_standby_that_has_just_booted_takes_over_from_a_dead_uplink(tmp_path):
    async def scene(cluster, cabling):
        cluster["n2"].power_off()
        with cabling.drop_traffic("n1"):
            await asyncio.sleep(30)
            cluster["n2"].boot()
            await cluster.until(lambda: is_active(cluster, "db", "n2"), 25)

    play(tmp_path, scene)


def test_owner_outlasts_a_minute_without_the_disk_while_its_standby_is_unplugged(tmp_path):
    async def scene(cluster, cabling):
        with cabling.pull_cables("n2", BOTH):
            await asyncio.sleep(30)
            cluster.device("disk1").error = "I/O error"
            await asyncio.sleep(60)
            cluster.device("disk1").repair()
            await asyncio.sleep(20)
            assert not cluster["n1"].resets and is_active(cluster, "db", "n1")

    play(tmp_path, scene)


async def lose_the_disk(cluster):
    cluster["n1"].reboot_s = 20
    cluster.device("disk1").error = "I/O error"
    await cluster.until(lambda: cluster["n1"].resets, 90)
    cluster.device("disk1").repair()


async def cut_the_power(cluster):
    cluster["n1"].power_off()
    asyncio.get_running_loop().call_later(20, cluster["n1"].boot)


@pytest.mark.parametrize("fault", [lose_the_disk, cut_the_power])
def test_downtime_does_not_include_the_time_that_the_owner_served_in_a_split(tmp_path, fault):
    async def scene(cluster, cabling):
        with cabling.pull_cables("n2", BOTH):
            await asyncio.sleep(100)
            await fault(cluster)
            began_at = cluster.scheduler.now
            await cluster.until(lambda: is_active(cluster, "db", "n1"), 120)
            downtime_s = cluster.scheduler.now - began_at
        await asyncio.sleep(15)
        move = await find_last_move(cluster)
        assert move["away_s"] < downtime_s + 3
        assert move["away_s"] > downtime_s - 3 or (move["at_least"] and fault is cut_the_power)

    play(tmp_path, scene)


def test_group_stays_if_its_network_returns_while_the_finding_is_confirmed(tmp_path):
    async def scene(cluster, cabling):
        tracker = cluster["n1"].run.daemon.network_watch._tracker
        ping_again = tracker.ping_again
        is_confirming = asyncio.Event()

        async def note_and_ping():
            asyncio.get_running_loop().call_later(0.2, is_confirming.set)
            await ping_again()

        tracker.ping_again = note_and_ping
        with cabling.drop_traffic("n1", [PUBLIC]):
            await cluster.until(is_confirming.is_set, 25)
        await asyncio.sleep(10)
        assert not list_harm(cluster)

    play(tmp_path, scene)


def test_failover_is_called_off_if_the_network_returns_before_the_order_arrives(tmp_path):
    """The report and the order travel through the quorum disk."""

    async def scene(cluster, cabling):
        epoch = cluster.entry("n2", "db").epoch
        cluster.isolate("n2")
        with cabling.drop_traffic("n2", [PUBLIC]):
            await cluster.until(lambda: cluster.entry("n1", "db").state == "stopping", 40)
        await asyncio.sleep(10)
        assert "GROUP-STOPPING" not in cluster["n2"].codes() and "STAYS" in cluster["n1"].codes()
        entry = cluster.entry("n1", "db")
        assert (entry.state, entry.epoch, entry.failures) == ("online", epoch, ())
        cluster.heal()
        await asyncio.sleep(15)
        assert (await cluster["n1"].sundog("health")).status == 0
        assert all(incident["ended"] for incident in (await cluster["n1"].ask(op="incidents"))["incidents"])
        with cabling.drop_traffic("n2", [PUBLIC]):
            await cluster.until(lambda: is_active(cluster, "db", "n1"), 25)

    play(tmp_path, scene, owner="n2")
