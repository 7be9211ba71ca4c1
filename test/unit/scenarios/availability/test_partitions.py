"""No healthy host of three to eight is reset while it reaches a majority, directly or through one other node."""

import asyncio

import pytest

from virtual.availability.matrix import with_tiers
from virtual.availability.partitions import LASTING_S, check_no_healthy_host_is_reset, row


async def members_lose_each_other(room):
    room.cluster.partition(room.members[:1], room.members[1:2])
    await asyncio.sleep(LASTING_S)
    assert all(room.has_kept_its_group(name) for name in room.names)


CASES = [*row(members_lose_each_other)]


@pytest.mark.parametrize("case", with_tiers(CASES))
def test_no_healthy_host_is_reset(tmp_path, case):
    check_no_healthy_host_is_reset(tmp_path, case)
