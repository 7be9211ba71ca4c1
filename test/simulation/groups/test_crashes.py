"""Restarts by SMF count towards the same restart limit as Sundog's own, and wait for the end of a suspension."""

import pytest

from simulation.groups.test_ill import ill, moved, three
from simulation.invariants import Broken
from simulation.world import World
from sundog.core.group.ills import LocalRecovery
from sundog.core.ledger.requests import BeginMaintenance, EndMaintenance
from sundog.core.ledger.upkeep import MaintenanceRecord


def crash(world: World, times: int) -> World:
    for _ in range(times):
        world.smf("n1").crash("web", "ip")
        world.run(5)
    return world


def test_a_server_that_keeps_crashing_moves_at_the_third_crash() -> None:
    world = crash(three(), 2)
    assert world.smf("n1").groups["web"].serves and not moved(world)
    crash(world, 1).run(until=lambda: world.online("web") == "n2", within_s=15)


def test_each_restart_counts_until_it_is_as_old_as_the_window() -> None:
    group = three().cluster.groups["web"]
    ills = LocalRecovery(1.0)
    assert [ills.take_restart(at, group, "ip") for at in (0, 16, 29, 31, 45)] == [True, True, False, True, False]


def test_restarts_by_smf_leave_fewer_for_a_failed_health_check() -> None:
    world = ill(crash(three(), 1), host="n1")
    world.run(until=lambda: world.online("web") == "n2", within_s=15)
    assert world.codes["RESTARTING"] == 1


@pytest.mark.parametrize("what", ["", "web", "web.ip"])
def test_what_is_suspended_is_restarted_only_after_resume(what: str) -> None:
    world = three()
    world.submit(BeginMaintenance(MaintenanceRecord("upgrade", "ann", 0), what), at="n3")
    assert not crash(world.run(2), 1).smf("n1").groups["web"].serves
    world.submit(EndMaintenance(what), at="n3")
    assert world.run(10).smf("n1").groups["web"].serves and not moved(world)


def test_the_judge_misses_a_budget_that_leaves_out_smfs_restarts(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(LocalRecovery, "take_restart", lambda *_: True)
    with pytest.raises(Broken, match="^R3: web.ip is restarted on n1 3 times"):
        crash(three(), 3)
