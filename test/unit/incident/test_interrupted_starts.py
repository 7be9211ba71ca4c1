"""A takeover keeps a lower bound of its downtime if the new owner's coordinator restarts during the start."""

import asyncio

import pytest

from virtual.judge.sequence import JudgedSequence

pytestmark = pytest.mark.slow
#: n1 runs web.
TWO_NODES = "two nodes and a witness"


@pytest.mark.parametrize(
    ("start_s", "killed_after_s", "least_s"),
    [
        (6.0, 0.2, 5.0),  # the new coordinator sees most of the start
        (6.0, 5.9, 4.0),  # the old one has seen most of it
        (0.2, 0.1, 0.5),  # neither sees much, but the former owner's new boot proves some downtime
    ],
)
def test_lower_bound_after_a_quick_reboot(tmp_path, start_s, killed_after_s, least_s):
    async def scene(sequence):
        cluster = sequence.cluster
        cluster["n2"].resource("web", "app").start_s = start_s
        seen = len(cluster["n2"].codes())
        cluster["n1"].reboot_s = 2
        cluster["n1"].reset()
        await cluster.until(lambda: "GROUP-STARTING" in cluster["n2"].codes()[seen:])
        await asyncio.sleep(killed_after_s)
        cluster["n2"].kill()
        await asyncio.sleep(20)
        (outage,) = (await cluster["n2"].ask(op="timeline", group="web"))["outages"]
        assert outage["min_s"] > least_s

    JudgedSequence(2, scene, TWO_NODES).run(tmp_path)
