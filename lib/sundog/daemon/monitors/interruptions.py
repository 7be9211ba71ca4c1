"""Tells the core when a group that others depend on is interrupted, although the ledger shows it as online.

An interruption begins when a resource stops or starts, whoever has asked for that. It ends when the health checks pass
or their startup time is over, because a server may answer long after its start command has returned. Under a
suspension or probation nothing else reports a failed check, so that is an interruption too. So is the time in which
`retry_every` tolerates errors. The dependents wait meanwhile (core/group/dependencies.py).
"""

from typing import Optional

from sundog.config.model import Group
from sundog.core.ledger import maintenance
from sundog.core.ledger.ledger import NEW_ENTRY
from sundog.core.messages.events import InterruptionChanged
from sundog.core.recovery import failure_records
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.groups.state_machine import ACTIVE, IDLE, GroupStateMachine
from sundog.daemon.monitors.monitord_bridge import HealthTracker
from sundog.json_types import Plain
from sundog.units import DEGRADED, RUNNING, UnitStatus

#: A dependent's check that began during the interruption may fail just after it.
_MINIMUM_S = 2.0
_SERVING = (UnitStatus(RUNNING), UnitStatus(DEGRADED))


class InterruptionReporter:
    def __init__(self, daemon: Coordinator, health: HealthTracker) -> None:
        self._daemon = daemon
        self._health = health
        self._stopped_at: dict[str, float] = {}  # by interrupted group: when it was last known not to serve
        self._reported: set[str] = set()

    def observe(self, track: Optional[GroupStateMachine]) -> None:
        """Report a change. Called after each order, method outcome and poll; None is a group that was removed."""
        if track is None:
            return
        group = track.group
        now = self._daemon.loop.time()
        is_required = bool(group.rules.before) and track.phase != IDLE
        if not is_required:
            self._stopped_at.pop(group.name, None)
        elif _has_stopped_resource(track) or (self._is_in_maintenance(group) and "bad" in self._check_states(group)):
            self._stopped_at[group.name] = now
        elif group.name in self._stopped_at and self._is_start_over(group, now - self._stopped_at[group.name]):
            del self._stopped_at[group.name]
        is_interrupted = group.name in self._stopped_at or (is_required and self._is_retrying(group))
        if is_interrupted != (group.name in self._reported):
            (self._reported.add if is_interrupted else self._reported.discard)(group.name)
            self._daemon.loop.call_soon(self._daemon.submit, InterruptionChanged(group.name, is_interrupted))

    def _is_retrying(self, group: Group) -> bool:
        """Return whether a check with `retry_every` has neither passed nor had the time to use up its tries."""
        limits_s = failure_records.retry_periods_s(group)
        return bool(limits_s) and any(
            row["state"] == "unknown" and row["for_s"] < limits_s.get(name, 0.0)
            for name, row in self._acting_rows(group).items()
        )

    def _is_in_maintenance(self, group: Group) -> bool:
        ledger = self._daemon.node.ledger
        suspended = maintenance.suspended_parts(ledger.maintenance, group.name)
        return (
            maintenance.find_suspension(ledger.maintenance, group.name) is not None
            or any(resource.name in suspended for resource in group.resources)
            or bool(ledger.groups.get(group.name, NEW_ENTRY).probation)
        )

    def _acting_rows(self, group: Group) -> Plain:
        rows = {**self._health.resource_rows(group), **self._health.monitor_rows(group)}
        return {name: row for name, row in rows.items() if row.get("acts", True)}

    def _check_states(self, group: Group) -> set[str]:
        return {row["state"] for row in self._acting_rows(group).values()}

    def _is_start_over(self, group: Group, running_s: float) -> bool:
        if running_s < _MINIMUM_S:
            return False
        return self._check_states(group) <= {"good", "off"} or all(
            running_s > failure_records.verification_period_s(group, resource) for resource in group.resources
        )


def _has_stopped_resource(track: GroupStateMachine) -> bool:
    if track.phase != ACTIVE or track.starts.withheld or track.starts.services_in_transition:
        return True
    return any(
        track.states[unit] not in _SERVING and not track.is_being_added(name)
        for unit, name in track.names.items()
        if unit in track.states
    )
