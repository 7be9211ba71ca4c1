"""A pause of half the heartbeat timeout resets no host, as docs/reference/configuration.md states."""

import asyncio

import pytest

from virtual.availability import troubles
from virtual.availability.service import GROUP, run_service

pytestmark = pytest.mark.full
PHASES = 4


@pytest.mark.parametrize("timeout_s", [10, 2])
@pytest.mark.parametrize("shape", ["disk", "fencing", "witness", "replica", "three"])
@pytest.mark.parametrize("pause", [troubles.networks_cut, troubles.owner_stalls])
def test_pause_of_half_the_timeout_resets_no_host(tmp_path, pause, shape, timeout_s):
    async def place_group(service, is_on_leader):
        leader = service.owner.run.node.leader
        if (service.owner.name == leader) != is_on_leader:
            node = leader if is_on_leader else service.standbys[0].name
            ran = await service.owner.sundog("group", "move", GROUP, "--node", node)
            assert ran.status == 0, ran.err
            await service.cluster.until(lambda: service.owner.name == node)

    async def scene(service):
        interval_s = service.cluster.config.timing.beat_s
        for is_on_leader in True, False:
            for phase in range(PHASES):
                await place_group(service, is_on_leader)
                await asyncio.sleep(interval_s + (interval_s * phase / PHASES - service.now) % interval_s)
                await pause(service, timeout_s / 2)
                await asyncio.sleep(timeout_s)
                assert not service.resets
                assert service.find_server()

    run_service(tmp_path, shape, scene, timeout_s)
