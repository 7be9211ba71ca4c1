"""Before quorum is forced, the operator learns which of the lost nodes could form a quorum by themselves."""

import asyncio

import pytest

from virtual import two_sites
from virtual.cluster import run_cluster
from virtual.shapes import DISK, build_nodes

pytestmark = pytest.mark.slow

GROUP = "groups: {web: {nodes: [NODES], resources: {app: {type: exec, start: /opt/app 0, stop: /opt/app stop}}}}\n"


def run_started(tmp_path, size, scene, quorum=""):
    async def play(cluster):
        await cluster.until(cluster.is_online, 60)
        await asyncio.sleep(10)
        await scene(cluster)

    names = ", ".join(f"n{number}" for number in range(1, size + 1))
    run_cluster(tmp_path, build_nodes(size, quorum) + GROUP.replace("NODES", names), play)


async def power_cycle(cluster, *returning):
    for name in cluster.config.nodes:
        cluster[name].power_off()
    for name in returning:
        cluster[name].power_on()
    await asyncio.sleep(40)


async def force(machine, *options):
    ran = await machine.sundog("quorum", "force", *options)
    assert ran.status == 0, ran
    return ran


def test_half_of_the_nodes_is_named_after_a_vote_was_set_aside(tmp_path):
    async def scene(cluster):
        cluster["n4"].power_off()
        await asyncio.sleep(25)
        await power_cycle(cluster, "n3", "n4")
        shown = (await force(cluster["n4"], "--dry-run")).out
        planned = (await force(cluster["n4"], "--dry-run", "--json")).json()
        forced = (await force(cluster["n4"], "--yes", "--json")).json()

        # The operator does what the warning forbids.
        cluster.invariants.waived.add("I1")
        cluster.partition(["n1", "n2"], ["n3", "n4"])
        cluster["n1"].power_on()
        cluster["n2"].power_on()
        await cluster.until(lambda: sum(cluster[name].runs() for name in cluster.config.nodes) == 2, 200)

        expected = {"nodes": ["n1", "n2"], "devices": [], "cause": "set-aside"}
        assert planned["second_quorum"] == forced["second_quorum"] == expected
        assert "n1, n2 can form a quorum" in shown and "Keep n1, n2 powered off" in shown

    run_started(tmp_path, 4, scene)


def test_a_node_that_got_the_votes_at_a_shutdown_is_named(tmp_path):
    async def scene(cluster):
        for name in ("n3", "n2"):
            cluster[name].shut_down()
            await asyncio.sleep(40)
        assert cluster["n1"].run.node.ledger.voters.keys() == {"n1"}
        await power_cycle(cluster, "n2", "n3")
        plan = (await force(cluster["n3"], "--dry-run", "--json")).json()
        assert plan["second_quorum"] == {"nodes": ["n1"], "devices": [], "cause": "moved-votes"}

    run_started(tmp_path, 3, scene)


def test_a_node_is_named_with_the_disk_that_it_may_reach(tmp_path):
    async def scene(cluster):
        cluster.device("disk1").is_hung = True
        await power_cycle(cluster, "n2")
        plan = (await force(cluster["n2"], "--dry-run", "--json")).json()
        assert plan["second_quorum"] == {"nodes": ["n1"], "devices": ["disk1"], "cause": "majority"}

    run_started(tmp_path, 2, scene, DISK)


def test_a_takeover_names_the_voters_of_the_lost_site(tmp_path):
    async def scene(cluster):
        cluster.lose_east()
        plan = (await cluster["n3"].sundog("site", "takeover", "west", "--dry-run", "--json")).json()
        assert plan["second_quorum"] == {"nodes": ["n1", "n2"], "devices": ["w1"], "cause": "majority"}
        assert any("n1, n2, w1 can form a quorum" in risk for risk in plan["risks"])

    two_sites.run_on_sites(tmp_path, scene)
