"""The mails and the status of a pair with groups on both nodes, after all cables of one node were pulled."""

import asyncio

import pytest

from virtual import shapes
from virtual.alerts import ALERTS
from virtual.cabling import BOTH, Cabling
from virtual.cluster import run_cluster

pytestmark = pytest.mark.slow

SOURCE = ALERTS + shapes.build_source(2, shapes.DISK).replace("timeout: 4s", "timeout: 10s")
SOURCE += "      ip: {type: floating-ip, address: 192.0.2.101/24}\n"


def play(tmp_path, unplugged, check):
    """Run the check after the failover. n1 leads, so n2 gets only some of the ledger's versions."""

    async def scene(cluster):
        cabling = Cabling(cluster)
        cluster.boot()
        await cluster.until(lambda: cluster.is_online("web", "n1") and cluster.is_online("db", "n2"), 60)
        await asyncio.sleep(12)
        assert (await cluster["n2"].status())["leader"] == "n1"
        with cabling.pull_cables(unplugged, BOTH):
            await asyncio.sleep(22)
            assert unplugged not in (cluster.owner("web"), cluster.owner("db"))
            await check(cluster)

    run_cluster(tmp_path, SOURCE, scene, boots=False)


def test_old_owner_does_not_call_the_group_unhealthy_on_its_new_node(tmp_path):
    async def check(cluster):
        levels = [mail.message.level for mail in cluster.mailbox if mail.sender == "n2" and mail.message.groups]
        assert levels == ["unknown"]

    play(tmp_path, "n2", check)


def test_new_owner_that_missed_the_stop_gives_the_downtime_as_a_lower_bound(tmp_path):
    async def check(cluster):
        (incident,) = (await cluster["n2"].ask(op="incidents"))["incidents"]
        assert [(one["group"], one["at_least"]) for one in incident["groups"]] == [("web", True)]

    play(tmp_path, "n1", check)


def test_no_node_calls_the_unplugged_node_a_ready_standby(tmp_path):
    async def check(cluster):
        roles = [(await machine.status())["nodes"]["n2"].get("standby_for") for machine in cluster.machines]
        assert [one["ready"] for role in roles if role for one in role["groups"]] == [False, False]

    play(tmp_path, "n2", check)
