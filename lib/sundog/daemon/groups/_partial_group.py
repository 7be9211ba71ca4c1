"""Tracks the resources without which a group counts as online: those kept stopped, and those being added. Pure.

A resource that is stopped on request is `off` with its dependents. The coordinator never requests their start, stops
them if they run, and neither checks nor awaits them. When the request ends they are `resuming`: they are started, and
count as a part of the group again once they run or have failed.
"""

from collections.abc import Collection, Mapping

from sundog.config.model import Group
from sundog.core.ledger._resource_stops import find_stop_origins, without_resources
from sundog.core.messages.events import OperatorDisabled
from sundog.daemon.groups._state_parts import Additions, DisableReport, RequestedStops
from sundog.daemon.groups.external_stops import active_dependents
from sundog.daemon.groups.leftover_resources import METHOD_FAILED
from sundog.daemon.groups.method_outcomes import MethodOutcomes
from sundog.daemon.groups.restart_tracking import StartHistory
from sundog.daemon.groups.state_machine_types import (
    Disable,
    Enable,
    GroupAction,
    ResourceAdded,
    Wording,
    with_dependents,
)
from sundog.daemon.groups.unit_states import STUCK_S, GroupUnits
from sundog.units import FAILED, RUNNING, STOPPED, WAITING, Unit, UnitStatus


class PartialGroup(GroupUnits):
    """The base of the state machine. `checked_group` is the group without the absent resources."""

    def __init__(self, group: Group, wording: Wording) -> None:
        super().__init__(group, wording)
        self.outcomes = MethodOutcomes(self.names)
        self.starts = StartHistory()
        self.halted: Collection[str] = ()  # suspended resources that do not run, although their units may
        self.on_request = RequestedStops()
        self.additions = Additions()
        self.disable = DisableReport()
        self.forget_absent()
        self.reported_failures: set[Unit] = set()  # the failed units that the core knows of
        self.questioned: set[Unit] = set()  # these have stopped, and the service manager is being asked why
        self.commanded: set[Unit] = set()  # these stop and start because an operator has told the service manager

    def list_units(self, names: Collection[str]) -> tuple[Unit, ...]:
        return tuple(unit for unit, name in self.names.items() if name in names)

    def list_affected(self, units: Collection[Unit]) -> set[Unit]:
        """Return these units and all their dependents, which include the group's unit."""
        names = set().union(*(with_dependents(self.group, unit.resource) for unit in units))
        return {*self.list_units(names), self.group.unit} if units else set()

    def begin_order(self, scope: Collection[Unit], left: Mapping[Unit, str]) -> None:
        """Forget the timers, and the errors and reports about `scope`, except for the leftovers in `left`."""
        others = {unit: code for unit, code in self.outcomes.leftovers().items() if unit in self.names}
        self.outcomes.reset_errors({**{unit: code for unit, code in others.items() if unit not in scope}, **left})
        self.reported_failures.difference_update(scope)
        self.disable.forget()
        self.reset_timers(scope)

    def record_command(self, unit: Unit) -> None:
        """Record that the service manager restarts or stops this unit and its dependents for an operator."""
        self.commanded |= self.list_affected([unit]) - {self.group.unit}
        self.restart_idle_timer()

    def record_requested_disable(self, unit: Unit) -> None:
        """Record that an operator's disabling of this unit has become a request to keep it stopped."""
        self.on_request.left_disabled.add(unit)

    def begin_questioning(self, units: Collection[Unit]) -> None:
        """Record that the service manager is being asked why these units have stopped."""
        self.questioned.update(units)

    def end_questioning(self, units: Collection[Unit]) -> None:
        self.questioned.difference_update(units)

    def poll_commanded(self, now: float) -> list[GroupAction]:
        """Start the units again that an operator has stopped. Whatever does not start is no longer planned work."""
        self.commanded -= {*self.failed_units(), *self.kept_stopped()}
        stopped = tuple(
            unit
            for unit in self.names
            if unit in self.commanded - self.start_requests.enabling
            and self.states[unit] == UnitStatus(STOPPED)
            and unit.resource not in self.starts.suspended
        )
        if stopped and self.states[self.group.unit].is_requested:
            self.restart_idle_timer()
            return [self.enable(stopped)]
        if self.is_stuck(now, STUCK_S):
            self.commanded.clear()
        return []

    def set_stopped_on_request(self, names: Collection[str]) -> None:
        """Take the resources that are stopped on request. Also called when the group's definition changes."""
        self.on_request.names = names
        off = set(self.list_units(find_stop_origins(self.group, names)))
        self.starts.record_order(unit.resource for unit in off ^ self.on_request.off)
        self.on_request.replace_off(off, self.names)
        self.commanded -= off
        self.reported_failures -= off
        self.additions.failed -= off
        for unit in off:
            self.starts.withheld.pop(unit.resource, None)
        self.set_adding(tuple(unit for unit in self.additions.pending if unit not in off))

    def list_stops_due(self, now: float) -> set[Unit]:
        """Update `left_disabled` after a poll, and return the units that are off but may be active."""
        idle = self.on_request.off - self.list_held_down()
        doubtful = {
            *self.outcomes.leftovers(),
            *self.on_request.failures,
            *self.start_requests.enabling,
            *self.list_units(self.facts.marked),
        }
        for unit in idle:
            status = self.states[unit]
            needs = self.list_units(next(item.needs for item in self.group.resources if item.name == unit.resource))
            # An operator has enabled it, and its start method will pass that on, unless it cannot run.
            awaits_method = status.state == WAITING and self.on_request.off.isdisjoint(needs)
            if status == UnitStatus(STOPPED) and unit not in doubtful:
                self.on_request.left_disabled.add(unit)
            elif not (status.in_transition or awaits_method or self._awaits_dependents(unit)):
                self.on_request.left_disabled.discard(unit)
        if any(now < failure.retry_at for unit, failure in self.on_request.failures.items() if unit in idle):
            idle -= self.on_request.failures.keys()
        return idle - self.on_request.left_disabled

    def record_stop(self, unit: Unit) -> None:
        """Record that the resource's own stop has succeeded, which is the proof unless its marker has remained."""
        self.outcomes.record_stop(unit, True, "")
        if unit.resource not in self.facts.marked:
            self.unproven.discard(unit.resource)

    def repeat_stops(self, names: Collection[str]) -> None:
        """Have the next poll stop these resources again, if they are off and their units are down."""
        for unit in self.on_request.off.intersection(self.list_units(names)) - self.list_held_down():
            if self.states[unit].state in (STOPPED, FAILED):
                self.outcomes.leftover_codes[unit] = METHOD_FAILED
                self.on_request.left_disabled.discard(unit)
                self.on_request.failures.pop(unit, None)

    def _awaits_dependents(self, unit: Unit) -> bool:
        """A disabled unit runs until its dependents have stopped."""
        return self.states[unit].state == RUNNING and bool(active_dependents(self, unit, self.states))

    def poll_resuming(self, now: float) -> list[GroupAction]:
        """Start the units that are no longer off. One that does not start is left to the group's recovery."""
        idle = self.on_request.resuming - self.list_held_down()
        stopped = tuple(
            unit
            for unit in self.names
            if unit in idle - self.start_requests.enabling and self.states[unit] == UnitStatus(STOPPED)
        )
        if stopped:
            self.restart_idle_timer()
            return [self.enable(stopped)]
        ended = {unit for unit in idle if self.states[unit] == UnitStatus(RUNNING)}
        ended |= idle if self.is_stuck(now, STUCK_S) else idle & self.list_affected(self.failed_units())
        if ended:
            self.on_request.resuming -= ended
            self.set_adding(self.additions.pending)
        return []

    def report_disable(self) -> list[GroupAction]:
        """Return the event for the group's disabled unit, unless it has been reported."""
        was_reported = self.disable.is_reported
        self.disable.is_reported = True
        return [] if was_reported else [OperatorDisabled(self.group.name)]

    def forget_absent(self) -> None:
        """Forget which resources are left out, so that the next start includes all that are not off."""
        self.on_request.forget_progress()
        self.additions.failed.clear()
        self.starts.withheld.clear()
        self.set_adding(())

    def set_adding(self, adding: tuple[Unit, ...]) -> None:
        """Set the resources that are being added.

        They get no health checks until they have started, so that a mistake in one cannot restart or fail over the
        group.
        """
        self.additions.pending = adding
        absent = {unit.resource for unit in (*adding, *self.on_request.off, *self.on_request.resuming)}
        self.checked_group = without_resources(self.group, absent)

    def is_being_added(self, resource: str) -> bool:
        """Return whether the resource was added to the running group and has never started."""
        return any(self.names[unit] == resource for unit in self.additions.pending)

    def kept_stopped(self) -> set[Unit]:
        """Return the units that a restart of other resources does not start."""
        return (
            {unit for unit, name in self.names.items() if name in self.starts.withheld}
            | self.additions.failed
            | self.on_request.off
        )

    def list_held_down(self) -> set[Unit]:
        """Return the units that an operation has yet to start again."""
        return set()

    def not_awaited(self, restarted: str) -> set[Unit]:
        """Return the units that the group does not wait for: those kept stopped or being added, and their dependents.

        The resource `restarted` is awaited even if it is being added.
        """
        absent = {self.names[unit] for unit in self.additions.pending if self.names[unit] != restarted}
        absent.update(self.starts.withheld, (unit.resource for unit in self.on_request.off | self.on_request.resuming))
        names = find_stop_origins(self.group, absent)
        return {unit for unit in self.all_units if self.names.get(unit) in names or names and unit not in self.names}

    def release(self, restarted: Collection[str], retried: Collection[str]) -> None:
        """Let resources start that were kept stopped.

        A resource whose addition failed starts only if it is in `retried`.
        """
        self.starts.release(restarted)
        self.additions.failed = {unit for unit in self.additions.failed if self.names[unit] not in retried}

    def blocking_failures(self) -> list[Unit]:
        """Return the failed units that count as a failure of the group."""
        return [
            unit
            for unit in self.failed_units()
            if unit not in self.additions.pending and unit not in self.kept_stopped()
        ]

    def finish_additions(self) -> list[GroupAction]:
        """Count the added resources that have started as a part of the group."""
        findings: list[GroupAction] = []
        for unit in self.additions.pending:
            if self.states[unit] == UnitStatus(RUNNING):
                self.set_adding(tuple(other for other in self.additions.pending if other != unit))
                self.additions.failed.discard(unit)
                findings.append(ResourceAdded(self.names[unit]))
        return findings

    def poll_adding(self) -> list[GroupAction]:
        findings = self.finish_additions()
        for unit in self.additions.pending:
            if unit in self.additions.failed or unit in self.list_held_down():
                continue
            if self.states[unit] == UnitStatus(FAILED):
                self.additions.failed.add(unit)
                findings.append(
                    ResourceAdded(self.names[unit], self.describe_failure(unit, self.outcomes.start_failures()))
                )
            elif self.states[unit] == UnitStatus(STOPPED):
                findings.append(self.enable((unit,)))  # the request has failed
        return findings

    def poll_withheld(self) -> list[GroupAction]:
        """Stop the withheld units that have failed. A service manager may take a refused restart as a failure."""
        units = tuple(unit for unit in self.failed_units() if self.names.get(unit) in self.starts.withheld)
        return [Disable(units, "")] if units else []

    def enable(self, units: tuple[Unit, ...]) -> Enable:
        units = tuple(unit for unit in units if unit not in self.on_request.off)
        self.start_requests.enabling.update(units)
        self.starts.record_order(
            [
                name
                for unit, name in self.names.items()
                if unit in units and not self.states.get(unit, UnitStatus(STOPPED)).is_requested
            ]
        )
        return Enable(units)
