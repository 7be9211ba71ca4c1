"""A node without quorum still reports the votes that it knows of."""

import asyncio

import pytest

from sundog.cli.quorum import format_quorum
from virtual.cluster import run_cluster
from virtual.shapes import SHAPES
from virtual.two_sites import SOURCE


def test_the_last_node_counts_its_own_vote(tmp_path):
    async def scene(cluster):
        await cluster.until(lambda: cluster.is_online("web", "n1"))
        cluster["n1"].power_off()
        cluster["n2"].power_off()
        await asyncio.sleep(180)
        quorum = (await cluster["n3"].ask(op="quorum"))["quorum"]
        assert quorum["leader"] is None
        assert [name for name, voter in quorum["holders"].items() if voter["answers"]] == ["n3"]
        assert "quorum force" in format_quorum(quorum)

    run_cluster(tmp_path, SHAPES["three nodes"], scene)


@pytest.mark.parametrize("source", [SHAPES["three nodes"], SOURCE], ids=["three nodes", "witness"])
def test_force_is_not_suggested_during_an_election(tmp_path, source):
    async def scene(cluster):
        await asyncio.sleep(20)
        survivor = cluster["n2"].run.daemon
        assert survivor.node.leader == "n1"
        cluster["n1"].power_off()
        while survivor.node.leader == "n1":
            await asyncio.sleep(0.001)
        quorum = await survivor.quorum()
        assert quorum["leader"] is None
        assert "quorum force" not in format_quorum(quorum)
        assert quorum["electing"]

    run_cluster(tmp_path, source, scene)
