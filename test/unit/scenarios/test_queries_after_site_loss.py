"""After the loss of a site, the survivor answers queries without sitting out the timeouts of the lost nodes."""

import asyncio

import pytest

from sundog.control.operation_table import OPERATIONS, READ, REQUIRED
from virtual.two_sites import run_on_sites

pytestmark = pytest.mark.slow

VALUES = {"group": "db", "node": "n1", "site": "west"}


def list_queries():
    yield {"op": "request", "request": "explain", "group": "db"}
    for name, operation in OPERATIONS.items():
        if operation.right == READ and not operation.follows:
            required = {key: field for key, field in operation.words.items() if field.default is REQUIRED}
            yield {"op": name, **{key: VALUES.get(key, [*field.allowed, "app"][0]) for key, field in required.items()}}


def test_no_query_waits_long_for_the_lost_nodes(tmp_path):
    async def scene(cluster):
        cluster.lose_east()
        await asyncio.sleep(15)
        durations = {}
        for query in list_queries():
            began = cluster.scheduler.now
            await cluster["n3"].ask(**query)
            durations[query["op"]] = cluster.scheduler.now - began
        assert {name: took_s for name, took_s in durations.items() if took_s > 1.5} == {}
        assert (await cluster["n3"].ask(op="standbys"))["code"] == "no-leader"
        assert set((await cluster["n3"].ask(op="journal"))["missing"]) == {"n1", "n2"}

    run_on_sites(tmp_path, scene)
