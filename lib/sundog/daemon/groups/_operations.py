"""The operations of a group on this node: Start, Stop, Restart, Change and SwitchOff. Pure.

An operation has one step at a time, which stops units (daemon/groups/_stop/stop_step.py) or starts them
(daemon/groups/_start_step.py). The operation decides what follows a step, and how the core learns the result.

Applications that do not need each other are independent. An operation leaves the resources outside its scope alone,
even failed ones. If one application holds an operation up while another runs, the operation is detached: it goes on
by itself, and the group is active again, so that the others are checked and recovered meanwhile.
"""

import math
from abc import ABC, abstractmethod
from collections.abc import Collection
from dataclasses import replace

from sundog.core.messages import events
from sundog.core.recovery._applications import can_start_without
from sundog.core.recovery.retries import has_working_part
from sundog.daemon.groups._partial_group import PartialGroup
from sundog.daemon.groups._phases import ACTIVATING, ACTIVE, DEACTIVATING, HELD, IDLE, PAUSED, RESTARTING, RETURNING
from sundog.daemon.groups._start_step import StartResult, StartStep
from sundog.daemon.groups._state_parts import ReadingState, StopFailure
from sundog.daemon.groups._stop.layered_stop import StopResult
from sundog.daemon.groups._stop.stop_step import StopStep
from sundog.daemon.groups.leftover_resources import METHOD_FAILED, NO_KNOWN_START
from sundog.daemon.groups.restart_tracking import HAS_STOPPED
from sundog.daemon.groups.state_machine_types import GroupAction, ResourcesResumed
from sundog.daemon.groups.unit_states import STUCK_S
from sundog.messages import msg
from sundog.system import host_speed
from sundog.units import RUNNING, Unit, UnitStatus

#: A step gives its result, or else the next actions.
Progress = StartResult | StopResult | list[GroupAction]
#: An operation may be detached when its step has lasted this long.
DETACH_AFTER_S = 5.0
#: The failed stop of a resource that is off is repeated after this long.
_STOP_RETRY_S = 60.0


class Operation(ABC):
    """Stops the units in `scope`, and starts them again. The subclasses leave out one step, or wait between them."""

    stopping_phase = RESTARTING
    starting_phase = RETURNING
    _resource = ""  # the subject of a restart
    must_finish = False  # whether a failed stop cannot be aborted
    _leaving: tuple[Unit, ...] = ()  # these units may start on another host afterwards

    def __init__(self, units: PartialGroup, epoch: int, scope: tuple[Unit, ...]) -> None:
        self._units = units
        self.epoch = epoch
        self.scope = scope
        self.step: StartStep | StopStep | None = None
        self.final_phase: str | None = None  # set when the operation has ended
        self.is_detached = False
        self._stop_failure = ""  # why the stop before the start has failed
        self._first_polled_at = math.inf  # after the request of the present step

    @property
    def phase(self) -> str:
        if self.step is None:
            return PAUSED
        return self.stopping_phase if isinstance(self.step, StopStep) else self.starting_phase

    @property
    def is_holding_down(self) -> bool:
        """Return whether the units in `scope` must not start yet."""
        return not (isinstance(self.step, StartStep) and self.step.has_requested)

    @property
    def is_awaited(self) -> bool:
        """Return whether changes and commands wait for this operation even if it is detached."""
        return self.is_holding_down

    def begin_stop(self) -> tuple[Unit, ...]:
        """Begin the stop, and return the units to stop first."""
        self.step = StopStep(self._units, self.epoch, self.scope, self.must_finish, self._leaving, (self._resource,))
        return self.step.layers.first_layer()

    def begin_return(self, stop_failure: str) -> list[GroupAction]:
        """Start the units here again. `stop_failure` says why the preceding stop has failed, if it has."""
        self._stop_failure = stop_failure
        self._first_polled_at = math.inf
        self._withhold_halted()
        broken = [unit for unit in self._units.blocking_failures() if unit in self.scope]
        self.step = StartStep(self._units, self.epoch, self.scope, broken, self._resource)
        return self.step.begin()

    def _withhold_halted(self) -> None:
        """Leave out the suspended resources that are down. Their stop records count only from the next epoch."""
        for unit in self._units.list_units(self._units.halted):
            if unit in self.scope and self._units.states.get(unit) != UnitStatus(RUNNING):
                self._units.starts.withhold(unit.resource, HAS_STOPPED)

    def poll(self, now: float) -> Progress:
        step = self.step
        if step is None:
            return []
        if isinstance(step, StopStep) or step.has_requested:
            self._first_polled_at = min(self._first_polled_at, now)
        progress = self._poll_start(step, now) if isinstance(step, StartStep) else step.poll(now)
        is_slow = now >= self._first_polled_at + host_speed.scale(DETACH_AFTER_S)
        if progress == [] and is_slow and not self.is_detached and self._is_held_up_by_application():
            self.is_detached = True
            return self._report_early()
        return progress

    def list_failed(self) -> list[Unit]:
        return self.step.list_failed() if isinstance(self.step, StartStep) else []

    def list_pending_resources(self) -> set[str]:
        """Return the resources whose start is still awaited."""
        pending = (
            self.step.list_pending() if isinstance(self.step, StartStep) and self.step.has_requested else self.scope
        )
        return {unit.resource for unit in pending if unit.resource}

    def poll_detached(self, now: float, taken: Collection[Unit]) -> list[GroupAction]:
        """Follow the remaining units. A later operation has `taken` over its own scope."""
        if self.is_holding_down:
            if set(taken).isdisjoint(self.scope):
                return self.advance(self.poll(now))
            return self.advance(StartResult(False, _describe_interruption(self._resource)))
        step = self.step
        assert isinstance(step, StartStep)
        before = step.list_pending()
        step.scope = tuple(unit for unit in (*before, *step.list_failed()) if unit.resource and unit not in taken)
        lost = sorted(unit.resource for unit in before if unit.resource and unit in taken)
        if self.list_pending_resources():
            return self.advance(self._poll_start(step, now) if self._units.is_stuck(now, STUCK_S) else [])
        if lost:
            return self.advance(StartResult(False, _describe_interruption(lost[0])))
        failed = step.list_failed()
        return self.advance(step.describe_failure(failed[0]) if failed else StartResult(True))

    def finish_direct_stop(self, now: float, result: StopResult, resource: str, detail: str) -> list[GroupAction]:
        """Take the result of the step's direct stops. `resource` is the first that has failed, if one has."""
        if isinstance(self.step, StopStep):
            return self.advance(self.step.finish_direct_stop(now, result, resource, detail))
        if result.final:
            return self.advance(StartResult(False, result.reason, resource, detail))
        return self._finish_clearing()

    def _finish_clearing(self) -> list[GroupAction]:
        """Request the start, now that the direct stops before it have ended."""
        return self.step.request() if isinstance(self.step, StartStep) else []

    def advance(self, progress: Progress) -> list[GroupAction]:
        """Return the actions of a step, or those that follow from its result."""
        if isinstance(progress, StopResult):
            return self._finish_stop(progress)
        if isinstance(progress, StartResult):
            self.final_phase = ACTIVE
            return self._finish_start(progress)
        return progress

    def _poll_start(self, step: StartStep, now: float) -> Progress:
        progress = step.poll(now)
        failed = step.list_failed()
        return step.describe_failure(failed[0]) if failed and isinstance(progress, StartResult) else progress

    def _is_held_up_by_application(self) -> bool:
        units = self._units
        is_busy = any(units.states[unit].in_transition for unit in units.names)
        down = {name for unit, name in units.names.items() if units.states[unit].state != RUNNING}
        return is_busy and has_working_part(units.group, down | self.list_pending_resources()) and self._may_detach()

    def _may_detach(self) -> bool:
        return not self.is_holding_down

    def _report_early(self) -> list[GroupAction]:
        """Return the result, if the core needs it before it recovers the resources that run."""
        return []

    def _finish_stop(self, result: StopResult) -> list[GroupAction]:
        if not result.final:
            return self.begin_return(result.reason)
        self._stop_failure = result.reason
        return self.advance(StartResult(False))

    @abstractmethod
    def _finish_start(self, result: StartResult) -> list[GroupAction]:
        """Return the actions that report the result."""


def _describe_interruption(resource: str) -> str:
    return msg("{names} was stopped while the group was starting", names=resource)


class Start(Operation):
    """The start of the whole group on this node."""

    starting_phase = ACTIVATING

    def __init__(self, units: PartialGroup, epoch: int, scope: tuple[Unit, ...], dispensable: Collection[str]) -> None:
        super().__init__(units, epoch, scope)
        self._dispensable = dispensable
        self.result: events.Activated | None = None

    @property
    def is_awaited(self) -> bool:
        """Commands and other groups wait for each critical resource."""
        pending = self.list_pending_resources()
        return any(resource.critical and resource.name in pending for resource in self._units.group.resources)

    def poll_detached(self, now: float, taken: Collection[Unit]) -> list[GroupAction]:
        actions = super().poll_detached(now, taken)
        is_complete = self.final_phase is not None or not self.is_awaited
        if is_complete and self.result is not None and self.result.is_partial:
            self.result = replace(self.result, is_partial=False)
            actions.append(self.result)
        return actions

    def begin(self, previous_phase: str) -> list[GroupAction]:
        """Begin the start. Units that failed while the daemon was down start again, with their dependents.

        A stopped group starts nothing while it lacks a service of the host. Its first permit registers the SCSI keys,
        which needs the disks, and a start method that waits would keep the group from moving.
        """
        units = self._units
        is_unknown = units.services.state is ReadingState.AWAITING_FIRST
        is_down = previous_phase == IDLE or not any(status.is_requested for status in units.states.values())
        must_wait = is_down and (is_unknown or bool(units.list_pending_services()))
        if previous_phase == IDLE:
            units.outcomes.permitted = set()
        units.outcomes.refusals = {}
        units.forget_absent()
        self._withhold_halted()
        self.step = StartStep(units, self.epoch, self.scope, units.failed_units() if previous_phase == HELD else ())
        return [] if must_wait else self.step.begin()

    def _poll_start(self, step: StartStep, now: float) -> Progress:
        failed = step.list_failed()
        if failed and not self.is_detached and not self._can_do_without({unit.resource for unit in failed}):
            return step.describe_failure(min(failed, key=lambda unit: unit.resource in self._dispensable))
        return step.poll(now)

    def _can_do_without(self, names: set[str]) -> bool:
        return names.issubset(self._dispensable) and can_start_without(self._units.checked_group, names)

    def _may_detach(self) -> bool:
        """A start that waits for a service of the host may stall, so that another node takes over."""
        is_delayed = isinstance(self.step, StartStep) and self.is_awaited and self.step.list_awaited_services()
        return not is_delayed and self._can_do_without(self.list_pending_resources())

    def _report_early(self) -> list[GroupAction]:
        self.result = events.Activated(self._units.group.name, self.epoch, True, is_partial=self.is_awaited)
        return [self.result]

    def _finish_start(self, result: StartResult) -> list[GroupAction]:
        if self.is_detached:
            return []
        self.final_phase = ACTIVE if result.ok else HELD
        self.result = events.Activated(self._units.group.name, self.epoch, *result)
        return [self.result]


class Stop(Operation):
    """The stop of the whole group. If a graceful stop fails, it is aborted, and the group starts again."""

    stopping_phase = DEACTIVATING

    def __init__(self, units: PartialGroup, epoch: int, is_graceful: bool) -> None:
        super().__init__(units, epoch, units.all_units)
        self._is_graceful = is_graceful
        self.must_finish = not is_graceful
        self._leaving = self.scope

    def _finish_stop(self, result: StopResult) -> list[GroupAction]:
        if self._is_graceful and not result.ok and not result.final:
            return self.begin_return(result.reason)
        units = self._units
        self.final_phase = IDLE if result.ok else HELD
        if result.ok:
            units.unproven.clear()  # the halt of a zone leaves the markers of its resources
        units.forget_absent()
        units.begin_order(self.scope, {} if result.ok else units.outcomes.leftovers())  # the stop may be retried
        return [
            events.Deactivated(units.group.name, self.epoch, result.ok, result.reason, is_unproven=result.is_unproven)
        ]

    def _poll_start(self, step: StartStep, now: float) -> Progress:
        """End the start if the group's unit is disabled. The core orders no other stop before it knows of the abort."""
        progress = super()._poll_start(step, now)
        if not self._units.disable.is_reported:
            return progress
        self._units.disable.forget()  # the next poll reports it for the active group
        return StartResult(False)

    def _report_early(self) -> list[GroupAction]:
        return [events.Deactivated(self._units.group.name, self.epoch, False, self._stop_failure, aborted=True)]

    def _finish_start(self, result: StartResult) -> list[GroupAction]:
        # The next poll reports any resource that has not started again, as a failure of the active group.
        return [] if self.is_detached else self._report_early()


class Restart(Operation):
    """The restart of a resource, with everything else in `scope`."""

    def __init__(self, units: PartialGroup, epoch: int, scope: tuple[Unit, ...], resource: str) -> None:
        super().__init__(units, epoch, scope)
        self._resource = resource
        self._unstopped = ""  # the resource whose stop has failed

    @classmethod
    def plan(cls, units: PartialGroup, epoch: int, resource: str, others: Collection[str]) -> "Restart":
        """Return a restart of the resource, the `others`, the failed units that they need, and all their dependents."""
        group_unit = units.group.unit
        named = units.list_units([resource, *others])
        failed = units.blocking_failures()
        needed = [unit for unit in failed if not units.list_affected([unit]).isdisjoint(named)]
        scope = units.list_affected([*named, *needed]) - ({group_unit} - set(failed))
        units.release([unit.resource for unit in scope], (resource,))
        return cls(units, epoch, tuple(unit for unit in units.all_units if unit in scope), resource)

    def _may_detach(self) -> bool:
        """In an active group, a stopped group's unit would count as an operator's request."""
        return not self.is_holding_down or self._units.group.unit not in self.scope

    def _finish_stop(self, result: StopResult) -> list[GroupAction]:
        self._unstopped = result.resource
        return super()._finish_stop(result)

    def _finish_clearing(self) -> list[GroupAction]:
        direct_stop = None if self.step is None else self.step.direct_stop
        if direct_stop is not None and direct_stop.resources == (self._resource,):
            # A hung server ignores its stop command. It was killed, and another restart would interrupt its recovery.
            self._stop_failure = ""
        return super()._finish_clearing()

    def _finish_start(self, result: StartResult) -> list[GroupAction]:
        """The next poll reports a dependent that has failed. It is no reason to restart this resource again."""
        units = self._units
        own = units.list_units([self._resource])
        if not result.ok:
            units.reported_failures.update(set(own).intersection(units.failed_units()))
        has_started = units.has_failed(result.resource) and all(units.states[unit].state == RUNNING for unit in own)
        ok = (result.ok or has_started) and not self._stop_failure
        event = events.Restarted(units.group.name, self.epoch, self._resource, ok, self._stop_failure or result.reason)
        culprit = self._unstopped if self._stop_failure else result.resource
        if ok or not self._is_outside_zone(culprit):
            return [event]
        # The zone's administrator reads every text about her resource, so the neighbour gets an entry of its own.
        reason = msg("a resource outside its zone has failed")
        return [replace(event, reason=reason, neighbour=culprit, neighbour_reason=event.reason)]

    def _is_outside_zone(self, name: str) -> bool:
        """Return whether the restarted resource belongs to a zone, and the one with this name does not belong to it."""
        own, other = map(self._units.group.find_resource, (self._resource, name))
        return own is not None and other is not None and own.zone_name not in ("", other.zone_name)


class SwitchOff(Operation):
    """The stop of resources that are off on request. It is detached from its beginning, and starts nothing again."""

    def __init__(self, units: PartialGroup, epoch: int, due: Collection[Unit]) -> None:
        affected = units.list_affected(due)
        super().__init__(units, epoch, tuple(unit for unit in units.names if unit in affected))
        self.is_detached = True
        self._polled_at = 0.0
        subjects = [unit.resource for unit in self.scope]
        self.step = StopStep(units, epoch, self.scope, must_finish=False, leaving=self.scope, subjects=subjects)
        # Nothing starts elsewhere, so a unit that has stopped or never started needs no direct stop yet.
        codes = units.outcomes.leftover_codes
        for unit in self.scope:
            units.on_request.left_disabled.discard(unit)
            if codes.get(unit) == NO_KNOWN_START and unit in units.on_request.failures:
                codes[unit] = METHOD_FAILED
            elif codes.get(unit) == NO_KNOWN_START:
                del codes[unit]

    def poll(self, now: float) -> Progress:
        self._polled_at = now
        return super().poll(now)

    def _finish_stop(self, result: StopResult) -> list[GroupAction]:
        self.final_phase = ACTIVE
        for unit in self.scope:
            self._units.on_request.failures.pop(unit, None)
        if not result.ok:
            failure = StopFailure(result.reason, self._polled_at + host_speed.scale(_STOP_RETRY_S))
            self._units.on_request.failures.update(
                dict.fromkeys(self._units.on_request.off.intersection(self.scope), failure)
            )
        return []

    def _finish_start(self, result: StartResult) -> list[GroupAction]:
        return []  # another operation has taken its units over


class Change(Operation):
    """The stop of resources for a configuration change, a pause while their units are redefined, and their start."""

    def __init__(
        self,
        units: PartialGroup,
        epoch: int,
        scope: tuple[Unit, ...],
        removed: Collection[str],
        leaving: Collection[str],
    ) -> None:
        super().__init__(units, epoch, scope)
        self.removed = removed
        self._leaving = units.list_units(leaving)
        self.will_pause = True  # false if another configuration has arrived during the stop
        self.pause_failure = ""

    def poll(self, now: float) -> Progress:
        return self.begin_return("") if self.step is None and not self.will_pause else super().poll(now)

    def _may_detach(self) -> bool:
        return True

    def _finish_stop(self, result: StopResult) -> list[GroupAction]:
        if self.will_pause and result.ok:
            self.step = None
            return []
        if self.will_pause:
            self.pause_failure = result.reason
        return super()._finish_stop(result)

    def _finish_start(self, result: StartResult) -> list[GroupAction]:
        # The next poll reports the resources that have not started.
        return [ResourcesResumed(self._stop_failure or result.reason)]
