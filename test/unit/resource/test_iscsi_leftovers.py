"""The iscsi-target type: state that COMSTAR keeps after a crash, or while its service is disabled."""

import pytest

from sundog.resource import iscsi_target
from sundog.solaris.host import Host
from unit.resource.test_sharing import IQN, PERMIT, TARGET, changes, comstar, target, units, view_listing
from unit.scripted import Script

BOTH = units("A1 tank/a", "B2 tank/b")


def test_target_restored_by_comstar_is_checked_for_guids_and_initiators() -> None:
    script = Script(comstar(list_lu=BOTH, list_target=target("Online"), list_view=view_listing("former", IQN, 0)))
    with pytest.raises(iscsi_target.LogicalUnitMismatch):
        iscsi_target.start(Host(script), TARGET, PERMIT._replace(known={"volume tank/a": "A9"}))
    iscsi_target.start(Host(script), TARGET, PERMIT)
    assert "remove-view -l A1 -a" in changes(script)


def test_stale_view_is_removed_only_from_this_target() -> None:
    script = Script(comstar(list_lu=(0, f"LU Name: C3\nLU Name: D4\n{BOTH[1]}", "")))
    script.answers["stmfadm list-view -l C3"] = view_listing("All", IQN, 0)
    script.answers["stmfadm list-view -l D4"] = view_listing("All", "other", 0)
    iscsi_target.start(Host(script), TARGET, PERMIT)
    assert [line for line in changes(script) if "C3" in line or "D4" in line] == ["remove-view -l C3 0"]


def test_stop_frees_the_pool_even_if_the_service_is_disabled() -> None:
    script = Script({**comstar(list_lu=BOTH), "svcs": (0, f"disabled - {iscsi_target.SERVICES[0]}\n", "")})
    iscsi_target.stop(Host(script), TARGET)
    assert changes(script) == ["delete-lu A1", "delete-lu B2"]
