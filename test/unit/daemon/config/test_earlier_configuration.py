"""A node boots with a configuration that it has replaced before, as it does in an earlier boot environment."""

import asyncio
from pathlib import Path

import pytest

from unit.daemon.config_changes.operator import play  # noqa: F401  (fixture)

pytestmark = pytest.mark.slow


def test_node_that_cannot_catch_up_is_not_ready_for_a_changed_group(play):  # noqa: F811
    async def scene(cluster, operator):
        standby = cluster["n1"]
        old = standby.run.daemon.rollout.cluster.source
        changed = old.replace("start: second", "start: third")
        new = changed.replace("timeout: 3s", "timeout: 4s")
        for version, text in enumerate((changed, new), 2):
            assert (await operator.run_json("apply", "--yes", operator.file(text)))["ok"]
            await operator.wait_for_version(version)

        async def fits_after_boot(text):
            standby.power_off()
            Path(standby.paths.etc, "cluster.yaml").write_text(text)
            standby.boot()
            await asyncio.sleep(40)
            candidates = (await operator.run_json("explain", "web2"))["candidates"]
            return any(one["node"] == "n1" and one["verdict"] in ("fits", "chosen") for one in candidates)

        assert not await fits_after_boot(old)
        assert standby.run.daemon.rollout.outdated_groups == ("web2",)
        assert await fits_after_boot(new)

    play(scene)
