"""Lists the resources of a group that do not run, each with its cause. Times are on the loop's clock.

A polled state may be old. A stop therefore counts as a failure only if the unit has failed, or a method confirms it.
"""

from collections.abc import Set as AbstractSet

from sundog import platforms
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.group.service_verdict import Stoppage
from sundog.daemon.groups._phases import ACTIVATING, ACTIVE, DEACTIVATING, HELD, RESTARTING, RETURNING
from sundog.daemon.groups._snapshots import GroupSnapshot
from sundog.daemon.groups.restart_tracking import HAS_STOPPED
from sundog.daemon.groups.state_poller import POLL_INTERVAL_S
from sundog.messages import msg
from sundog.scripts.variables import GROUP_RESTART, RESOURCE_RESTART, SMF_RESTART
from sundog.system import host_speed
from sundog.units import FAILED, STOPPED, WAITING, Unit, UnitStatus

#: For this long after a method has run, the polled state of its unit may be from before it.
_STALE_S = 2 * POLL_INTERVAL_S
_JUST_STARTED_S = 2.0


def describe_failure(resource: str, detail: str) -> Cause:
    return Cause(codes.RESOURCE_FAILED, resource=resource, detail=detail)


def describe_crash(resource: str) -> Cause:
    manager_name = platforms.current().manager_name
    detail = msg("it stopped unexpectedly, and {manager_name} is restarting it", manager_name=manager_name)
    return describe_failure(resource, detail)


def _describe_failed_stop(resource: str, reason: str) -> Cause:
    return describe_failure(resource, msg("its requested stop has failed: {reason}", reason=reason))


class StoppageFinder:
    """Follows the units of one group during one epoch."""

    def __init__(self, has_run: bool) -> None:
        self.has_run = has_run
        #: The resources that the service manager has stopped, or starts, without an order.
        self.stopped_at: dict[str, float] = {}
        self._started_at: dict[str, float] = {}
        self._incomplete_at = float("-inf")

    def record_start(self, now: float, resource: str) -> None:
        """Record that a start method has succeeded. A poll that was in progress may not show that yet."""
        self.stopped_at.pop(resource, None)
        self._started_at[resource] = now

    def has_just_started(self, now: float) -> bool:
        return now < self._incomplete_at + _JUST_STARTED_S

    def list_stoppages(
        self, now: float, track: GroupSnapshot, suspended: AbstractSet[str], restart_reason: str, has_begun: bool
    ) -> list[Stoppage]:
        """Return the stoppages. `has_begun` is false while an ordered stop may not have reached any resource."""
        self.has_run = self.has_run or track.phase == ACTIVE
        stopped = self._find_stopped(now, track)
        found = [Stoppage(_describe_failed_stop(name, reason)) for name, reason in track.stop_failures.items()]
        if track.phase == ACTIVE and not stopped:
            return found
        if track.phase != ACTIVE or any(
            resource.critical and resource.name in stopped for resource in track.group.resources
        ):
            self._incomplete_at = now
        has_begun = has_begun or bool(stopped - suspended)
        absent = track.absent
        for unit, name in track.names.items():
            if track.phase == DEACTIVATING and has_begun:
                found.append(Stoppage(Cause(codes.RESOURCES_CHANGING, resource=name)))
            elif name not in absent and name not in track.removed:
                is_restarted = track.phase != DEACTIVATING and unit in track.disabled
                reason = "" if name in track.late_starts and restart_reason == SMF_RESTART else restart_reason
                cause = _explain_restart(name, reason, has_begun) if is_restarted else None
                if cause is not None or name in stopped:
                    found.append(Stoppage(cause or self._explain_stop(now, track, unit), name in suspended))
        return found if track.phase == ACTIVE else [*found, Stoppage(Cause(codes.RESOURCES_CHANGING))]

    def _find_stopped(self, now: float, track: GroupSnapshot) -> set[str]:
        absent = track.absent
        polled = {
            track.names[unit]
            for unit, status in track.states.items()
            if (status.in_transition or status.state in (STOPPED, WAITING, FAILED))
            and unit in track.names
            and unit.resource not in absent
            and not (
                track.find_phase(unit.resource) == ACTIVE and self._is_from_before_start(now, track.names[unit], status)
            )
        }
        self.stopped_at = {
            name: at
            for name, at in self.stopped_at.items()
            if name in polled or (_is_recent(now, at) and name not in absent)
        }
        services = track.services_in_transition - track.refreshing_services
        return polled.union(self.stopped_at, track.withheld, services - absent)

    def _is_from_before_start(self, now: float, resource: str, status: UnitStatus) -> bool:
        is_starting = status.in_transition or status.state is WAITING
        return is_starting and resource in self._started_at and _is_recent(now, self._started_at[resource])

    def _explain_stop(self, now: float, track: GroupSnapshot, unit: Unit) -> Cause:
        name = track.names[unit]
        status = track.states.get(unit)
        if name in track.withheld:
            return describe_failure(name, track.withheld[name])
        if track.late_starts.get(name) in (RESTARTING, RETURNING):
            return Cause(codes.RESOURCES_CHANGING, resource=name)
        if track.find_phase(name) == ACTIVE and name in track.failures:
            return describe_failure(name, track.failures[name])
        stays_stopped = status == UnitStatus(STOPPED) and not _is_recent(now, self.stopped_at.get(name, now))
        if (track.find_phase(name) == ACTIVE and stays_stopped) or self.is_adopted_in_part(track):
            return describe_failure(name, HAS_STOPPED)
        return Cause(codes.RESOURCE_IN_TRANSITION, resource=name)

    def is_adopted_in_part(self, track: GroupSnapshot) -> bool:
        """Return whether a new coordinator has found the online group incomplete."""
        return self.has_run and track.phase in (HELD, ACTIVATING)


def _is_recent(now: float, at: float) -> bool:
    return now < at + host_speed.scale(_STALE_S)


def _explain_restart(resource: str, reason: str, has_begun: bool) -> Cause | None:
    if reason == SMF_RESTART:
        return describe_crash(resource)
    if reason in (RESOURCE_RESTART, GROUP_RESTART):
        return describe_failure(resource, msg("a failed resource is being restarted"))
    return Cause(codes.RESOURCES_CHANGING, resource=resource) if has_begun else None
