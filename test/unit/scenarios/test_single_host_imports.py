"""A single host has no proof that another host is off, so ZFS must decide whether a pool is in use."""

import pytest

from virtual import retry_scenes

pytestmark = pytest.mark.slow


def test_single_host_forces_no_import_after_a_crash(tmp_path):
    async def scene(shop):
        host = shop.cluster["n1"]
        host.power_off()
        host.boot()
        await shop.expect_service("n1")
        assert shop.count_starts("data") == 2 and not host.resource("web", "data").permit.force

    retry_scenes.play(tmp_path, 1, scene)
