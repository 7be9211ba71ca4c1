"""When a trouble has passed, a new cluster serves its client again within a minute, without an operator."""

import asyncio
import sys
from typing import Callable, NamedTuple, Optional

import pytest

from virtual.availability import application_troubles, quorum_troubles, troubles
from virtual.availability.service import run_service

#: The client must then be served without a gap for this long, which also reveals a late reset.
STEADY_S = 30.0


class Case(NamedTuple):
    trouble: Callable
    shape: str
    seconds: Optional[int]
    before: Optional[Callable] = None
    resets: int = 0  # as many as safety requires
    within_s: float = 60.0

    @property
    def name(self):
        parts = (self.trouble.__name__, self.seconds, self.shape, self.before and self.before.__name__)
        return "-".join(str(part) for part in parts if part)


def row(trouble, shapes, *durations, **settings):
    return [Case(trouble, shape, seconds, **settings) for shape in shapes.split() for seconds in durations or [None]]


MATRIX = [
    *row(troubles.owner_dies, "disk fencing witness replica three"),
    *row(troubles.owner_dies, "disk", before=troubles.failed_over),
    *row(troubles.breaks_on_owner, "disk replica"),
    *row(troubles.breaks_on_owner, "disk replica three", before=troubles.failed_over),
    *row(troubles.breaks_on_two, "three", before=troubles.failed_over),
    *row(troubles.crash, "disk single", before=troubles.crashed_twice),
    *row(troubles.starts_fail, "disk", 1, 5, 70, 1200),
    *row(troubles.starts_fail, "replica three single", 70),
    *row(troubles.starts_fail, "single", 1, 5),
    *row(troubles.starts_fail, "disk", 1, 5, before=troubles.peer_down),
    *row(troubles.checks_fail, "disk", 5, 60, 1200),
    *row(troubles.checks_and_starts_fail, "disk", 20, 300),
    *row(troubles.checks_and_starts_fail, "single", 20),
    *row(troubles.checks_and_starts_fail, "disk", 20, before=troubles.failed_over),
    *row(troubles.checks_and_starts_fail, "disk", 20, before=troubles.peer_down),
    *row(troubles.late_licence, "disk", 5, 200, 1200),
    *row(troubles.late_san, "disk", 200),
    *row(troubles.networks_cut, "disk fencing", 5, 60, before=troubles.on_leader),
    *row(troubles.networks_cut, "disk fencing", 5, 60, before=troubles.off_leader),
    *row(troubles.networks_cut, "witness replica three", 5),
    # An owner that reaches no other voter cannot know that nobody takes over.
    *row(troubles.networks_cut, "witness replica three", 60, resets=1),
    *row(troubles.networks_cut_twice, "witness three", 3),
    *row(troubles.public_switch_away, "disk", 90),
    *row(troubles.array_hangs, "disk", 60),
    *row(troubles.witness_away, "witness", 60),
    *row(troubles.array_hangs, "disk", 2, 45, before=troubles.peer_down),
    *row(troubles.witness_away, "witness", 2, 60, before=troubles.peer_down),
    *row(troubles.owner_stalls, "disk single", 2, 3, 5),
    *row(troubles.owner_stalls, "disk", 3, before=troubles.peer_down),
    *row(troubles.standby_stalls, "three", 3, before=troubles.peer_down),
    *row(troubles.fence_device_away, "fencing", 5, 200),
    *row(troubles.slow_stop, "disk", 50),
    *row(troubles.blackout, "disk fencing witness replica three single"),
    *row(troubles.only_owner_returns, "disk replica"),
    *row(troubles.only_standby_returns, "disk fencing witness"),
    # The standby must first wait for the long lease, 90 s, that the owner held while it was alone.
    *row(troubles.only_standby_returns, "disk witness", before=troubles.peer_down, within_s=120),
    *row(troubles.fence_device_dies_with_owner, "fencing"),
    *row(troubles.fence_device_dies_in_blackout, "fencing"),
    *row(troubles.standby_returns_first, "three"),
    *row(troubles.standby_returns_first, "replica", before=troubles.peer_down),
    *row(application_troubles.stuck_until_restart, "disk", 60),
    *row(application_troubles.stuck_until_restart, "impatient", 420),
    # The group has just left the node that heals. Its new node first uses up its restarts, each with its `start_wait`.
    *row(application_troubles.answers_only_on_idle_node, "disk", 130, within_s=150),
    *row(application_troubles.starts_only_on_idle_node, "stack", 20),
    *row(application_troubles.starts_only_on_idle_node, "replica", 100),
    # The sidecar may have its own clients, so it is left alone for 15 minutes.
    *row(application_troubles.starts_only_on_idle_node, "sidecar", 20, within_s=960),
    *row(troubles.starts_fail, "disk", 200, before=application_troubles.slow_starts),
    *row(application_troubles.starts_hang, "disk", 200),
    *row(application_troubles.base_of_chain_fails, "chain", 150),
    *row(application_troubles.starts_fail_during_switchover, "replica", 100),
    *row(application_troubles.data_fails_during_switchover, "replica", 100),
    *row(application_troubles.owner_dies_while_starts_fail, "replica", 100),
    *row(application_troubles.takeover_fails, "replica", 100),
    *row(application_troubles.coordinators_restart_while_starts_fail, "single sidecar", 100),
    *row(application_troubles.starts_and_stops_fail, "disk", 20, before=troubles.peer_down),
    *row(quorum_troubles.device_pauses_as_standby_is_off, "disk replica", 45, before=troubles.on_leader),
    *row(quorum_troubles.device_pauses_as_standby_is_off, "disk replica", 45, before=troubles.off_leader),
    *row(quorum_troubles.standby_returns_during_pause, "disk", 45, before=troubles.peer_down),
    *row(quorum_troubles.device_pauses_as_standby_returns, "disk", 45, before=troubles.peer_down),
    *row(quorum_troubles.coordinator_restarts_during_pause, "disk", 45, before=troubles.peer_down),
    *row(quorum_troubles.device_is_slow, "disk", 45, before=troubles.peer_down),
    *row(quorum_troubles.standby_shuts_down_during_pause, "disk", 45, before=troubles.off_leader),
    *row(quorum_troubles.packets_are_lost, "witness three", 60, before=troubles.off_leader),
    *row(quorum_troubles.networks_flap, "witness three", 60, before=troubles.off_leader),
    *row(quorum_troubles.standby_is_deaf, "witness", 60, before=troubles.off_leader),
    *row(quorum_troubles.standby_is_mute, "witness", 60, before=troubles.off_leader),
    *row(quorum_troubles.clocks_step, "disk"),
    *row(quorum_troubles.all_hosts_stall, "disk", 4),
]
IN_DEFAULT_TIER = {
    "starts_only_on_idle_node-20-stack",
    "breaks_on_owner-disk-failed_over",
    "checks_and_starts_fail-20-single",
    "starts_fail-70-disk",
    "networks_cut_twice-3-witness",
    "networks_cut-60-fencing-off_leader",
    "array_hangs-45-disk-peer_down",
}
assert {case.name for case in MATRIX} >= IN_DEFAULT_TIER


def with_tier(case):
    return pytest.param(
        case, id=case.name, marks=pytest.mark.slow if case.name in IN_DEFAULT_TIER else pytest.mark.full
    )


@pytest.mark.parametrize("case", [with_tier(case) for case in MATRIX])
def test_client_is_served_soon_after_the_trouble(tmp_path, case):
    async def scene(service):
        if case.before:
            await case.before(service)
        service.cluster.note("test", "the trouble begins")
        await (case.trouble(service, case.seconds) if case.seconds else case.trouble(service))
        service.cluster.note("test", "the client's wait begins")
        ended_at = service.now
        await asyncio.sleep(case.within_s + STEADY_S)
        wait_s = max(service.unanswered_at - ended_at, 0.0)
        sys.stdout.write(f"{case.name}: wait {wait_s:.0f} s, resets {len(service.resets)}\n")
        assert len(service.resets) <= case.resets, f"reset: {service.resets}"
        assert wait_s <= case.within_s, f"no answer {wait_s:.0f} s after the trouble"

    run_service(tmp_path, case.shape, scene)
