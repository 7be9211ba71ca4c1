"""A node that cannot encrypt sends no configuration, so it must not be the only one that has the active version."""

import asyncio

import pytest

from unit.scenarios.test_resource_stops import play

pytestmark = pytest.mark.slow


def test_change_is_refused_there_and_reaches_it_from_another_node(tmp_path):
    async def scene(cluster, n1, n2):
        n2.run.daemon.rollout.server._certificate = asyncio.ensure_future(asyncio.sleep(0))
        changed = (await n1.ask(op="export"))["source"].replace("/opt/check", "/opt/another")
        assert "CONFIG-NOT-SENT" in (await n2.ask(op="apply", source=changed)).get("remedy", "")
        restarting = changed.replace("tank", "other")
        assert not (await n2.ask(op="apply", source=restarting, stop=True))["ok"]
        assert n1.run.daemon.rollout.version == 1 and "GROUP-STOPPING" not in n1.codes()
        reply = await n1.ask(op="apply", source=changed)
        assert reply["ok"], reply
        await cluster.until(lambda: n2.run.daemon.rollout.version == 2, 30)

    play(tmp_path, scene)
