"""A replica without `max_loss` loses no write unless an operator accepts that, and health asks for the choice."""

import asyncio

import pytest

from virtual.cluster import run_cluster
from virtual.two_sites import SiteCluster

pytestmark = pytest.mark.slow

SOURCE = """
cluster: shop
timing: {timeout: 10s}
nodes: {n1: {addresses: [192.0.2.1]}, n2: {addresses: [192.0.2.2]}}
links: {lan: {type: lan, network: 192.0.2.0/24}}
quorum: {holders: {w1: {type: witness, address: 192.0.2.9}}}
groups:
  db: {nodes: [n1, n2], resources: {data: {type: zfs-replica, dataset: tank/db}}}
"""


def with_max_loss(cluster, value):
    return cluster.source.replace("tank/db}", f"tank/db, max_loss: {value}}}")


def run_pair(tmp_path, scene):
    async def play(cluster):
        await cluster.until(lambda: cluster.owner("db") == "n1", 120)
        await asyncio.sleep(30)
        await scene(cluster)

    run_cluster(tmp_path, SOURCE, play, kind=SiteCluster)


async def list_problems(cluster):
    health = (await cluster["n2"].sundog("health", "--json")).json()
    return {problem["code"]: problem for problem in health["problems"]}


@pytest.mark.parametrize("owner_returns", [True, False])
def test_the_group_waits_for_its_owner_or_for_consent(tmp_path, owner_returns):
    async def scene(cluster):
        cluster["n1"].power_off()
        await asyncio.sleep(120)
        assert cluster.entry("n2", "db").state == "offline"
        assert "--accept-loss" in (await cluster["n2"].sundog("explain", "db")).out
        if owner_returns:
            cluster["n1"].boot()
        else:
            assert (await cluster["n2"].sundog("group", "online", "db", "--accept-loss")).status == 0
        await cluster.until(lambda: cluster.owner("db") == ("n1" if owner_returns else "n2"), 120)

    run_pair(tmp_path, scene)


def test_a_switchover_needs_no_max_loss(tmp_path):
    async def scene(cluster):
        assert (await cluster["n1"].sundog("group", "move", "db")).status == 0
        assert cluster.owner("db") == "n2" and cluster.entry("n2", "db").replica.basis == "final"

    run_pair(tmp_path, scene)


def test_either_choice_ends_the_problem_and_restarts_nothing(tmp_path):
    async def scene(cluster):
        epoch = cluster.entry("n2", "db").epoch
        problem = (await list_problems(cluster))["max-loss-unset"]
        assert (problem["severity"], problem["next_step"]["line"]) == ("warning", "max_loss: 60s")
        for value, tolerated_s in (("0s", 0), ("60s", 44.6)):
            assert (await cluster.apply("n1", with_max_loss(cluster, value))).status == 0
            await asyncio.sleep(30)
            assert not {"max-loss-unset", "replica-behind"} & (await list_problems(cluster)).keys()
            (replica,) = (await cluster["n2"].ask(op="replicas"))["replicas"]
            assert replica["copies"]["n2"]["tolerated_lag_s"] == tolerated_s
        assert cluster.entry("n2", "db").epoch == epoch
        cluster["n1"].power_off()
        await cluster.until(lambda: cluster.owner("db") == "n2", 20)

    run_pair(tmp_path, scene)
