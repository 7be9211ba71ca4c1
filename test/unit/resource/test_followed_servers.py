"""A server that an operator has restarted stops with its group, although it is in the contract of a login."""

import pytest

from sundog.resource.parts import _followers, _holder_groups
from unit.scripted import contract, host

UNIT = "svc:/system/sundog/resource/postgresql:shop,db"
NOTHING = (0, "", "")


@pytest.mark.parametrize("follower, group", [(50, "shop"), (51, "")])
def test_its_processes_belong_to_the_group_while_the_follower_runs(tmp_path, monkeypatch, follower, group):
    monkeypatch.setattr(_followers, "DIRECTORY", str(tmp_path))
    _followers.record_follower(UNIT, follower, [70])
    contracts = contract(1, UNIT, 50) + contract(2, "svc:/network/ssh:default", 60, 70, 71, 72)
    here, _ = host(ctstat=(0, contracts, ""), ps=(0, "60 1\n70 1\n71 70\n72 71\n", ""), svcprop=NOTHING)
    assert _holder_groups.find_process_groups(here, {60, 70, 72}) == {60: "", 70: group, 72: group}
