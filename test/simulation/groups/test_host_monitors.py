"""Recovery for host monitors: the restart limit, the escalation to a reset, and the conditions that prevent both.

The world checks at every step that no group is active twice.
"""

from dataclasses import replace

import pytest

from simulation.hardware.host_monitors import HostMonitors
from simulation.world import World
from sundog.config.model import Monitor, Steps, Watch
from sundog.core.ledger.maintenance import MaintenanceRecord
from sundog.core.messages.requests import BeginMaintenance, EndMaintenance

RESETS = Steps(restarts=2, restart_window_s=20.0, final="reset-host", script="/opt/fix")
#: One step takes 1 s for the script and a pause of 3 s.
DISK = Monitor("disk", "disk", (), "", Watch(True, 0.5, 0.5), start_wait_s=2.0)
ESCALATION = ["script", "script", "final script", "reset"]


def failing_host(steps: Steps = RESETS, nodes: tuple[str, ...] = ("n1",)) -> tuple[World, HostMonitors]:
    world = World(1).nodes(*nodes).group("web", on="n1").settle()
    host = HostMonitors(world, "n1", replace(DISK, steps=steps))
    host.faults.add("disk")
    return world, host


def suspend(world: World) -> None:
    assert world.await_reply(world.submit(BeginMaintenance(MaintenanceRecord("upgrade", "ann", 0)))).ok


def test_script_runs_up_to_the_limit_and_again_when_the_window_has_passed() -> None:
    world, host = failing_host(replace(RESETS, final="nothing"))
    world.run(3)
    assert host.actions == ["script"]
    world.run(16)
    assert host.actions == ["script"] * 2
    world.run(15)
    assert host.actions == ["script"] * 4
    assert (world.resets, world.codes["HOST-MONITOR-BAD"], world.online("web")) == (0, 1, "n1")


def test_script_that_fixes_the_fault_ends_the_recovery() -> None:
    world, host = failing_host()
    world.run(until=lambda: bool(host.actions))
    host.faults.clear()
    world.run(20)
    assert (host.actions, world.codes["HOST-MONITOR-GOOD"], host.recovery.failed_monitors) == (["script"], 1, ())


def test_lasting_fault_resets_the_host_once() -> None:
    world, host = failing_host()
    world.run(70)
    assert host.actions[:6] == [*ESCALATION, "script", "script"]
    assert (world.resets, world.codes["HOST-MONITOR-BAD"], world.online("web")) == (1, 1, "n1")


def test_host_without_a_script_is_reset_again_after_a_good_result() -> None:
    world, host = failing_host(replace(RESETS, script=""))
    world.run(30)
    host.faults.clear()
    world.run(1)
    host.faults.add("disk")
    world.run(5)
    assert host.actions == ["reset", "reset"]


@pytest.mark.parametrize("change", ["fixed", "suspended"])
def test_reset_is_cancelled_by_a_change_during_the_final_script(change: str) -> None:
    world, host = failing_host()
    world.run(until=lambda: "final script" in host.actions)
    if change == "fixed":
        host.faults.clear()
    else:
        suspend(world)
    world.run(20)
    assert host.actions == ESCALATION[:-1]


def test_suspended_cluster_logs_the_failure_and_recovers_after_resume() -> None:
    world, host = failing_host()
    suspend(world)
    world.run(15)
    assert (host.actions, host.recovery.failed_monitors) == ([], ("disk",))
    world.submit(EndMaintenance())
    world.run(until=lambda: world.resets == 1, within_s=15)
    assert host.actions == ESCALATION


def test_group_of_a_reset_host_fails_over_and_is_never_active_twice() -> None:
    """cluster.yaml allows this final action only on a single host, but safety must not depend on that."""
    world, host = failing_host(nodes=("n1", "n2", "n3"))
    world.run(until=lambda: world.online("web") == "n2", within_s=30)
    world.run(until=lambda: world.is_up("n1") and world.joined("n1"), within_s=30).run(5)
    assert host.actions[:4] == ESCALATION
    assert (world.resets, len(world.active_on("web"))) == (1, 1)
