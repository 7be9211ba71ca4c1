"""The operations of a group on this node: Start, Stop, Restart and Change. Pure.

An operation has one step at a time, which stops units (daemon/groups/_stop_step.py) or starts them
(daemon/groups/_start_step.py). The operation decides what follows a step, and how the core learns the result.
"""

from typing import Collection, Optional, Union

from sundog.core.messages import events
from sundog.daemon.groups._partial_group import PartialGroup
from sundog.daemon.groups._phases import ACTIVATING, ACTIVE, DEACTIVATING, HELD, IDLE, PAUSED, RESTARTING, RETURNING
from sundog.daemon.groups._start_step import StartResult, StartStep
from sundog.daemon.groups._stop_step import StopStep
from sundog.daemon.groups.layered_stop import StopResult
from sundog.daemon.groups.state_machine_types import GroupAction, ResourcesResumed, with_dependents
from sundog.units import Unit

#: A step gives its result, or else the next actions.
Progress = Union[StartResult, StopResult, list[GroupAction]]


class Operation:
    """Stops the units in `scope`, and starts them again. The subclasses leave out one step, or wait between them."""

    stopping_phase = RESTARTING
    starting_phase = RETURNING

    def __init__(self, units: PartialGroup, epoch: int, scope: tuple[Unit, ...]) -> None:
        self._units = units
        self.epoch = epoch
        self.scope = scope
        self.step: Union[StartStep, StopStep, None] = None
        self.final_phase: Optional[str] = None  # set when the operation has ended
        self._stop_failure = ""  # why the stop before the start has failed

    @property
    def phase(self) -> str:
        if self.step is None:
            return PAUSED
        return self.stopping_phase if isinstance(self.step, StopStep) else self.starting_phase

    def begin_stop(self) -> tuple[Unit, ...]:
        """Begin the stop, and return the units to stop first."""
        self.step = StopStep(self._units, self.epoch, self.scope)
        return self.step.layers.first_layer()

    def begin_return(self, stop_failure: str) -> list[GroupAction]:
        """Start the units here again. `stop_failure` says why the preceding stop has failed, if it has."""
        self._stop_failure = stop_failure
        self.step = StartStep(self._units, self.epoch, self.scope, self._units.blocking_failures())
        return self.step.begin()

    def poll(self, now: float) -> Progress:
        if isinstance(self.step, StartStep):
            return self._poll_start(self.step, now)
        return [] if self.step is None else self.step.poll(now)

    def finish_clearing(self) -> list[GroupAction]:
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
        return step.poll(now, "", False, ())

    def _finish_stop(self, result: StopResult) -> list[GroupAction]:
        if not result.final:
            return self.begin_return(result.reason)
        self._stop_failure = result.reason
        return self.advance(StartResult(False))

    def _finish_start(self, result: StartResult) -> list[GroupAction]:
        raise NotImplementedError


class Start(Operation):
    """The start of the whole group on this node."""

    starting_phase = ACTIVATING

    def __init__(self, units: PartialGroup, epoch: int, dispensable: Collection[str]) -> None:
        super().__init__(units, epoch, units.all_units)
        self._dispensable = dispensable
        self.result: Optional[events.Activated] = None

    def begin(self, previous_phase: str) -> list[GroupAction]:
        """Begin the start. Units that failed while the daemon was down start again, with their dependents.

        A stopped group starts nothing while it lacks a service of the host. Its first permit registers the SCSI keys,
        which needs the disks, and a start method that waits would keep the group from moving.
        """
        units = self._units
        is_unknown = units.service_problems is None and units.is_reading_services
        is_down = previous_phase == IDLE or not any(status.is_requested for status in units.states.values())
        must_wait = is_down and (is_unknown or bool(units.list_pending_services()))
        if previous_phase == IDLE:
            units.outcomes.permitted = set()
        units.outcomes.refusals = {}
        units.forget_absent()
        self.step = StartStep(units, self.epoch, self.scope, units.failed_units() if previous_phase == HELD else ())
        return [] if must_wait else self.step.begin()

    def _poll_start(self, step: StartStep, now: float) -> Progress:
        return step.poll(now, "", False, self._dispensable)

    def _finish_start(self, result: StartResult) -> list[GroupAction]:
        self.final_phase = ACTIVE if result.ok else HELD
        self.result = events.Activated(self._units.group.name, self.epoch, *result)
        return [self.result]


class Stop(Operation):
    """The stop of the whole group. If a graceful stop fails, it is aborted, and the group starts again."""

    stopping_phase = DEACTIVATING

    def __init__(self, units: PartialGroup, epoch: int, is_graceful: bool) -> None:
        super().__init__(units, epoch, units.all_units)
        self._is_graceful = is_graceful

    def _finish_stop(self, result: StopResult) -> list[GroupAction]:
        if self._is_graceful and not result.ok and not result.final:
            return self.begin_return(result.reason)
        units = self._units
        self.final_phase = IDLE if result.ok else HELD
        units.forget_absent()
        units.begin_order({} if result.ok else units.outcomes.leftovers())  # the stop may be retried
        return [events.Deactivated(units.group.name, self.epoch, result.ok, result.reason)]

    def _finish_start(self, result: StartResult) -> list[GroupAction]:
        # The next poll reports any resource that has not started again, as a failure of the active group.
        return [events.Deactivated(self._units.group.name, self.epoch, False, self._stop_failure, aborted=True)]


class Restart(Operation):
    """The restart of a resource. `others` are the other resources in a restart of the whole group."""

    def __init__(
        self, units: PartialGroup, epoch: int, scope: tuple[Unit, ...], resource: str, others: Collection[str] = ()
    ) -> None:
        super().__init__(units, epoch, scope)
        self._resource = resource
        self._others = set(others) - {resource}

    @classmethod
    def plan(cls, units: PartialGroup, epoch: int, resource: str, others: Collection[str]) -> "Restart":
        """Return a restart of the resource, the `others`, all failed units, and the dependents of each."""
        broken = units.blocking_failures()
        roots = {resource, *filter(units.has_resource, others), *(unit.resource for unit in broken)}
        names = set().union(*(with_dependents(units.group, name) for name in roots))
        units.release(names, (resource,))
        scope = tuple(unit for unit in units.all_units if units.names.get(unit) in names or unit in broken)
        return cls(units, epoch, scope, resource, others)

    def finish_clearing(self) -> list[GroupAction]:
        direct_stop = None if self.step is None else self.step.direct_stop
        if direct_stop is not None and direct_stop.resources == (self._resource,):
            # A hung server ignores its stop command. It was killed, and another restart would interrupt its recovery.
            self._stop_failure = ""
        return super().finish_clearing()

    def _poll_start(self, step: StartStep, now: float) -> Progress:
        return step.poll(now, self._resource, not self._others, ())

    def _finish_start(self, result: StartResult) -> list[GroupAction]:
        units = self._units
        # This resource's checks may pass while another unit has failed, so the next poll reports that separately.
        if not result.ok and result.resource not in self._others and units.has_failed(self._resource):
            units.reported.add("failed")
        ok = result.ok and not self._stop_failure
        return [events.Restarted(units.group.name, self.epoch, self._resource, ok, self._stop_failure or result.reason)]


class Change(Operation):
    """The stop of resources for a configuration change, a pause while their units are redefined, and their start."""

    def __init__(self, units: PartialGroup, epoch: int, scope: tuple[Unit, ...], removed: Collection[str]) -> None:
        super().__init__(units, epoch, scope)
        self.removed = removed
        self.will_pause = True  # false if another configuration has arrived during the stop
        self.pause_failure = ""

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
