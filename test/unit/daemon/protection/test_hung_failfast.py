"""A failfast that hung beyond its deadline resets the host only if the coordinator has no lease either."""

import asyncio

import pytest

from virtual.three_nodes import run_on_three_nodes, wait_until_online

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(("event", "is_reset"), [("nothing", False), ("move", False), ("crash", True)])
def test_revived_failfast(tmp_path, event, is_reset):
    async def scene(cluster):
        owner = await wait_until_online(cluster, "n1")
        owner.failfast.is_hung = True
        if event == "move":
            await owner.ask(op="request", request="move", group="web", node="n2")
            await cluster.until(lambda: cluster.owner() == "n2")
        elif event == "crash":
            owner.kill()
            cluster.invariants.waived.add("I1")  # no daemon is left that could reset the host
        await asyncio.sleep(10 * cluster.config.timing.timeout_s)
        owner.failfast.revive()
        await asyncio.sleep(0 if is_reset else 10)
        assert bool(owner.resets) == is_reset

    run_on_three_nodes(tmp_path, scene)
