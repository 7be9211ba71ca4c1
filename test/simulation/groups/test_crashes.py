"""Restarts by SMF count towards the same restart limit as Sundog's own, and wait for the end of a suspension."""

import pytest

from simulation.checks.invariants import InvariantViolation
from simulation.groups.test_resource_failures import has_moved, make_unhealthy, three_nodes
from simulation.world import World
from sundog.core.ledger.maintenance import MaintenanceRecord
from sundog.core.messages.requests import BeginMaintenance, EndMaintenance
from sundog.core.recovery.local import LocalRecovery


def crash(world: World, times: int) -> World:
    for _ in range(times):
        world.smf("n1").crash("web", "ip")
        world.run(5)
    return world


def test_crashing_server_fails_over_at_the_third_crash() -> None:
    world = crash(three_nodes(), 2)
    assert world.smf("n1").groups["web"].is_serving and not has_moved(world)
    crash(world, 1).run(until=lambda: world.online("web") == "n2", within_s=15)


def test_restart_counts_until_it_leaves_the_window() -> None:
    group = three_nodes().cluster.groups["web"]
    ills = LocalRecovery(1.0)
    assert [ills.take_restart(at, group, "ip") for at in (0, 16, 29, 31, 45)] == [True, True, False, True, False]


def test_restarts_by_smf_leave_fewer_for_a_failed_health_check() -> None:
    world = make_unhealthy(crash(three_nodes(), 1), host="n1")
    world.run(until=lambda: world.online("web") == "n2", within_s=15)
    assert world.codes["RESTARTING"] == 1


@pytest.mark.parametrize("what", ["", "web", "web.ip"])
def test_suspended_resource_is_restarted_only_after_resume(what: str) -> None:
    world = three_nodes()
    world.submit(BeginMaintenance(MaintenanceRecord("upgrade", "ann", 0), what), at="n3")
    assert not crash(world.run(2), 1).smf("n1").groups["web"].is_serving
    world.submit(EndMaintenance(what), at="n3")
    assert world.run(10).smf("n1").groups["web"].is_serving and not has_moved(world)


def test_r3_detects_a_limit_that_ignores_restarts_by_smf(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(LocalRecovery, "take_restart", lambda *_: True)
    with pytest.raises(InvariantViolation, match="^R3: web.ip is restarted on n1 3 times"):
        crash(three_nodes(), 3)
