"""A node without quorum still reports the votes that it knows of."""

import asyncio

from virtual.cluster import run_cluster
from virtual.shapes import SHAPES


def test_the_last_node_counts_its_own_vote(tmp_path):
    async def scene(cluster):
        await cluster.until(lambda: cluster.is_online("web", "n1"))
        cluster["n1"].power_off()
        cluster["n2"].power_off()
        await asyncio.sleep(180)
        quorum = (await cluster["n3"].ask(op="quorum"))["quorum"]
        assert quorum["leader"] is None
        assert [name for name, voter in quorum["holders"].items() if voter["answers"]] == ["n3"]

    run_cluster(tmp_path, SHAPES["three nodes"], scene)
