"""Three real coordinators merge their histories by themselves."""

import asyncio
import os

import pytest

from sundog.incident import queries
from unit.control.test_history import wait_until_settled
from virtual.three_nodes import run_on_three_nodes

pytestmark = pytest.mark.slow


def in_files(machine, **words):
    return queries.incidents(machine.paths.var, 100, **words)["incidents"]


async def agreed(cluster, claim, **words):
    """Wait until the files of all nodes give the same list of incidents, and that list meets the condition."""
    for _ in range(600):
        first, *others = (in_files(one, **words) for one in cluster.machines)
        if others == [first, first] and claim(first):
            return first
        await asyncio.sleep(0.1)
    raise AssertionError([first, *others])


def test_leader_regains_its_lost_history_and_all_nodes_learn_node_local_entries(tmp_path):
    async def scene(cluster):
        await wait_until_settled(cluster)
        dead = cluster[cluster["n1"].run.node.leader]
        one, other = (machine for machine in cluster.machines if machine is not dead)
        dead.power_off()
        await cluster.until(lambda: dead.name not in one.run.daemon.members(), 30)
        with open(os.path.join(dead.paths.var, "history"), "w") as file:
            file.write("[" * 1000)
        dead.boot()
        (lost,) = await agreed(cluster, lambda found: found and found[0]["nodes"][0]["back"])
        assert (lost["nodes"][0]["node"], lost["late"]) == (dead.name, False)

        other.run.daemon.log("HOST-MONITOR-BAD", "error", "monitor disk: full")
        _, bad = await agreed(cluster, lambda found: len(found) == 2)
        assert (await dead.ask(op="incidents", id=bad["id"]))["incidents"] == [bad]

    run_on_three_nodes(tmp_path, scene)


def test_clean_shutdown_of_a_leader_without_groups_is_no_incident(tmp_path):
    async def scene(cluster):
        await wait_until_settled(cluster)
        leader = cluster[cluster["n1"].run.node.leader]
        other = next(one for one in cluster.machines if one is not leader)
        if cluster.owner() == leader.name:
            while not (await other.ask(op="request", request="move", group="web", node=other.name))["ok"]:
                await asyncio.sleep(0.1)
            await cluster.until(lambda: cluster.owner() == other.name and cluster.entry(leader.name).state == "online")
        leader.smf.disabled = [True]
        leader.run.shutdown.begin()
        await cluster.until(lambda: leader.name not in other.run.daemon.members(), 30)
        assert (await other.ask(op="incidents"))["incidents"] == []
        planned = (await other.ask(op="incidents", planned=True))["incidents"]
        assert planned[-1]["nodes"][0]["node"] == leader.name

    run_on_three_nodes(tmp_path, scene)
