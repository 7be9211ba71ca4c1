"""While a group is retried, the commands say so, and do not ask the operator to clear its failures."""

from asyncio import sleep

import pytest

from virtual.retry_scenes import NO_ANSWER, NO_START, play

pytestmark = pytest.mark.slow
RETRYING = "Sundog keeps retrying"


async def wait_for_output(shop, words, *command):
    for _ in range(80):
        out = (await shop.cluster["n1"].sundog(*command)).out
        if words in out:
            return out
        await sleep(5)
    raise AssertionError(out)


def verdict_of(explanation, node):
    return next(line for line in explanation.splitlines() if line.startswith(node))


def test_offline_group_names_the_nodes_that_are_retried(tmp_path):
    async def scene(shop):
        shop.break_on(NO_START)
        await sleep(45)
        for command in ["status"], ["health"], ["explain", "web"]:
            out = await wait_for_output(shop, "no node can run it", *command)
            assert RETRYING in out and "to clear the failure" not in out

        await shop.cluster["n1"].sundog("node", "drain", "n2", "--reason", "memory")
        out = await wait_for_output(shop, "no node can run it", "explain", "web")
        assert RETRYING in verdict_of(out, "n1")
        assert RETRYING not in verdict_of(out, "n2") and "drained" in verdict_of(out, "n2")

        await shop.cluster["n1"].sundog("group", "suspend", "web", "--for", "1h", "--reason", "repair")
        assert RETRYING not in await wait_for_output(shop, "it is suspended", "explain", "web")

    play(tmp_path, 2, scene)


def test_recorded_failures_hide_neither_the_owner_nor_a_drain(tmp_path):
    async def scene(shop):
        shop.break_on(NO_START)
        await sleep(5)
        shop.faults.clear()
        await shop.expect_service()
        out = await wait_for_output(shop, "is online", "explain", "web")
        assert verdict_of(out, shop.server()).endswith("chosen")

        standby = "n2" if shop.server() == "n1" else "n1"
        await shop.cluster["n1"].sundog("node", "drain", standby, "--reason", "memory")
        assert "drained" in verdict_of(await wait_for_output(shop, "is online", "explain", "web"), standby)

    play(tmp_path, 2, scene)


@pytest.mark.full
@pytest.mark.parametrize("recovery", ["", "final: nothing", "restarts: 0"])
def test_unhealthy_group_says_whether_it_is_retried(tmp_path, recovery):
    async def scene(shop):
        shop.break_on(NO_ANSWER)
        out = await wait_for_output(shop, "no failover", "explain", "web")
        starts = shop.count_starts("app")
        await sleep(120)
        assert (RETRYING in out) == (shop.count_starts("app") > starts) == (not recovery)

    play(tmp_path, 1, scene, f"    recovery: {{{recovery}}}\n")
