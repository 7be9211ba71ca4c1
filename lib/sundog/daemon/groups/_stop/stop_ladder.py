"""Decides what follows if a resource has not stopped. A reset is the last step. Pure.

A resource has stopped if its own stop has succeeded, its zone has halted, or the host's boot has ended. After a failed
stop, resource/_callers/observation.py judges it.

These steps follow a failed stop:

1. The resource's processes are killed, and its own stop is repeated.
2. A resource in a zone needs no such stop if the zone stops too. The stop continues in its layers, so the zone's other
   resources stop cleanly. The zone's own stop then shuts it down or halts it, and fails unless the zone is down.
3. If the stop must finish, whatever holds the group's storage is ended, and the storage is unmounted by force if that
   does not help. This requires that all applications have stopped, because any of them may be the holder.

If none of this helps, the resource is given up. A stop that can be aborted fails at once. One that must finish first
stops the other applications, because a reset would give them no time. If all resources that were given up are merely
unproven, the group waits (core/lead/_unproven_stops.py). daemon/groups/_stop/forced_stops.py carries the steps out.

A unit cannot stop while its start method runs, so the slow start of an application or zone is killed, as its timeout
would be. The resource is then stopped like any other whose start has failed. A database's crash recovery would only
begin again, so it is killed only on request.
"""

from collections.abc import Collection
from typing import NamedTuple

from sundog._interfaces.resource_type import ResourceType, load_type, load_type_or_defaults, runs_processes
from sundog.config.model import Resource
from sundog.daemon.groups import progress
from sundog.daemon.groups.state_machine_types import DirectStop
from sundog.daemon.groups.unit_states import GroupUnits
from sundog.messages import msg
from sundog.records import dataclass
from sundog.system import host_speed
from sundog.units import RUNNING, Unit, UnitStatus

#: SMF runs a stop method three times, and each of them may hang until it is killed.
MAX_FORCED_STOPS = 5
#: The time that a stop method gets after its predecessor was killed.
RETRIED_METHOD_S = 5.0
#: The time that a resource in a zone gets even if the time for all of them has run out.
MIN_STOP_IN_ZONE_S = 20.0
#: A stop kills a start that has run for this long.
LONGEST_AWAITED_START_S = 20.0


class StopResult(NamedTuple):
    """The result of a stop. `final` means that the group cannot be started here again."""

    ok: bool
    reason: str = ""
    final: bool = False
    is_unproven: bool = False
    resource: str = ""  # whose stop has failed, if that is known


@dataclass(frozen=True)
class ForcedStop(DirectStop):
    """Force the one resource in `resources` to stop. `reason` says how its stop has failed."""

    reason: str = ""
    ends_with_zone: bool = False
    is_repeated: bool = False


@dataclass(frozen=True)
class StartKill(DirectStop):
    """Kill the start method of the one resource in `resources`."""

    is_urgent: bool = False  # the host is reset if the stop takes too long, so even a transient service is killed


def has_processes(resource: Resource) -> bool:
    """Return whether the resource runs processes that can be killed."""
    return runs_processes(load_type(resource.type))


def find_zone(resource: Resource) -> str:
    """Return the zone in which the resource's processes run, or "". The configuration makes it a dependency."""
    return (getattr(resource.params, "zone", None) or "") if has_processes(resource) else ""


def is_in_zone_of(resource: Resource, resources: Collection[Resource]) -> bool:
    """Return whether the resource runs in a zone that is among `resources`, whose halt proves its stop."""
    zone = find_zone(resource)
    return bool(zone) and any(zone in sibling.exclusive_names("zone") for sibling in resources)


def _describe_unproven(resource: Resource, group: str, error: str) -> StopResult:
    reason = msg(
        "the stop of {name} is unproven; if nothing of it is left, run 'sundog resource confirm-stop {group}.{name}' "
        "({error})",
        name=resource.name,
        group=group,
        error=error,
    )
    return StopResult(False, reason, is_unproven=resource.on_unproven_stop != "reset")


class StopLadder:
    """The failures in one stop of the units in `scope`. `must_finish` means that the stop cannot be aborted.

    The units in `leaving` do not start here again. The others do, so their proof can wait if a marker keeps it due.
    """

    def __init__(
        self,
        units: GroupUnits,
        epoch: int,
        scope: Collection[Unit],
        must_finish: bool,
        leaving: Collection[Unit] = (),
    ) -> None:
        self._leaving = leaving
        self._units = units
        self._epoch = epoch
        self._must_finish = must_finish
        group = units.group
        self._resources = {
            resource.unit(group.name): resource for resource in group.resources if resource.unit(group.name) in scope
        }
        self._failures: dict[Unit, StopResult] = {}
        self._given_up: dict[Unit, float] = {}  # each with the time
        self._forced_at: dict[Unit, list[float]] = {}
        self._start_killed_at: dict[Unit, float] = {}
        self._stopping_since: dict[Unit, float] = {}
        self._began_at: float | None = None

    def has_failed(self, unit: Unit) -> bool:
        return unit in self._failures

    def was_forced(self, unit: Unit) -> bool:
        return unit in self._forced_at

    def is_given_up(self, unit: Unit) -> bool:
        return unit in self._given_up

    def is_application(self, unit: Unit) -> bool:
        return unit in self._resources and has_processes(self._resources[unit])

    def takes_over_retries(self, unit: Unit) -> bool:
        """Return whether a failed stop method need not run again, because its forced stop repeats it.

        These methods have waited and retried by themselves. An operator's command keeps all its attempts.
        """
        resource = self._resources.get(unit)
        if resource is None or not self._must_finish:
            return False
        kind = load_type(resource.type)
        return kind.defines(ResourceType.end_holders) or kind.defines(ResourceType.kill_processes)

    def record_failure(self, unit: Unit, failure: StopResult) -> None:
        """Record a failed stop. A `final` failure is one in which something hangs."""
        self._failures.setdefault(unit, failure)

    def require_proof(self, unit: Unit) -> None:
        """Record a failure for a stopped unit whose resource may still be active."""
        is_due = unit.resource in self._units.facts.marked and unit in self._leaving
        if is_due and not self._ends_with_zone(self._resources[unit]):
            self.record_failure(unit, StopResult(False, msg("its stop command has failed")))

    def record_hung_stops(self, now: float) -> None:
        units = self._units
        self._began_at = now if self._began_at is None else self._began_at
        self._stopping_since = {
            unit: self._stopping_since.get(unit, now)
            for unit in self._resources
            if units.states[unit] == UnitStatus(RUNNING, in_transition=True)
        }
        overdue = units.describe_overdue_stop(now)
        is_late_for_zones = now - self._began_at >= units.shutdown.zone_stop_limit_s
        for unit, since in self._stopping_since.items():
            resource = self._resources[unit]
            if unit in self._forced_at and now - self._forced_at[unit][-1] < RETRIED_METHOD_S:
                continue
            if overdue and now >= (units.killed_at(resource.name) or now):
                self.record_failure(unit, StopResult(False, overdue, final=True))
            elif is_late_for_zones and now - since >= MIN_STOP_IN_ZONE_S and self._ends_with_zone(resource):
                reason = msg("{name}: its stop would outlast protection.shutdown", name=resource.name)
                self.record_failure(unit, StopResult(False, reason, final=True))
            elif units.shutdown.is_reset_near and has_processes(resource):
                reason = msg("{name}: the host would be reset before its stop ends", name=resource.name)
                self.record_failure(unit, StopResult(False, reason, final=True))

    def choose_start_kill(self, now: float, disabled: Collection[Unit]) -> StartKill | None:
        """Return the next start to kill. The service manager would repeat that of a unit which is not `disabled`."""
        units = self._units
        limit_s = host_speed.scale(LONGEST_AWAITED_START_S) * units.timeout_multiplier
        for unit, resource in self._resources.items():
            is_due = min(units.measure_start_s(now, unit), now - self._start_killed_at.get(unit, -limit_s)) >= limit_s
            if is_due and unit in disabled and self._may_kill_start(resource):
                self._start_killed_at[unit] = now
                return StartKill(units.group.name, self._epoch, (resource.name,), is_urgent=units.is_node_leaving)
        return None

    def _may_kill_start(self, resource: Resource) -> bool:
        if load_type_or_defaults(resource.type).RECOVERS_AT_START:
            return self._units.facts.is_stop_requested or self._units.is_node_leaving
        return has_processes(resource) or resource.recovery_role == "container"

    def choose_step(self, now: float, is_rest_down: bool) -> ForcedStop | StopResult | None:
        """Return the next forced stop, or the failure of the whole stop, or None if the other units go on.

        `is_rest_down` means that every unit has stopped, has failed, or is needed by one that has failed.
        """
        for unit, failure in self._failures.items():
            if unit in self._given_up:
                continue
            if not self._can_force(unit, failure):
                self._given_up[unit] = now
            elif self.is_application(unit):
                return self._force(now, unit, failure)
        if not self._given_up:
            storage = next(iter(self._failures), None)
            return self._force(now, storage, self._failures[storage]) if storage and is_rest_down else None
        first = min(self._given_up, key=lambda unit: self._failures[unit].is_unproven)
        given_up_at = min(self._given_up.values())
        # The service manager may never carry out a stop beside one that hangs.
        patience_s = max(map(progress.stop_timeout_s, self._resources.values()), default=0.0)
        is_overdue = now - given_up_at >= patience_s * self._units.timeout_multiplier
        failure = self._failures[first]._replace(resource=first.resource)
        return failure if is_rest_down or is_overdue or not self._must_finish else None

    def finish_forced_stop(self, now: float, unit: Unit, result: StopResult, error: str) -> bool:
        """Take the result of a forced stop, and its error without the resource's name. Return whether it suffices."""
        failure = self._failures.pop(unit)
        if result.ok or (
            result.is_unproven and unit not in self._leaving and unit.resource in self._units.facts.marked
        ):
            return True
        self._failures[unit] = failure._replace(reason=result.reason)
        if result.is_unproven:
            self._units.unproven.add(unit.resource)
            self._failures[unit] = _describe_unproven(self._resources[unit], unit.group, error)
        self._given_up[unit] = now
        return False

    def _can_force(self, unit: Unit, failure: StopResult) -> bool:
        resource = self._resources.get(unit)
        if resource is None or len(self._forced_at.get(unit, ())) >= MAX_FORCED_STOPS:
            return False
        if has_processes(resource):
            return True
        # Storage that is merely busy fails at once. A stop of it that hangs is waiting for a device.
        return self._must_finish and not failure.final and load_type(resource.type).defines(ResourceType.end_holders)

    def _force(self, now: float, unit: Unit, failure: StopResult) -> ForcedStop:
        resource = self._resources[unit]
        is_repeated = unit in self._forced_at
        self._forced_at.setdefault(unit, []).append(now)
        return ForcedStop(
            self._units.group.name,
            self._epoch,
            (resource.name,),
            reason=failure.reason,
            ends_with_zone=self._ends_with_zone(resource),
            is_repeated=is_repeated,
        )

    def _ends_with_zone(self, resource: Resource) -> bool:
        return is_in_zone_of(resource, self._resources.values())
