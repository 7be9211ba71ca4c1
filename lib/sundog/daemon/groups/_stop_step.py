"""The step of an operation that stops units: in layers, and directly where the service manager cannot. Pure."""

from typing import Optional, Union

from sundog.daemon.groups._partial_group import PartialGroup
from sundog.daemon.groups.layered_stop import LayeredStop, Leftovers, StopResult
from sundog.daemon.groups.leftover_resources import infer_leftover_reason, plan_direct_stop
from sundog.daemon.groups.state_machine_types import DirectStop, GroupAction
from sundog.units import RUNNING, STOPPED, Unit, UnitStatus

StopProgress = Union[StopResult, list[GroupAction]]


class StopStep:
    """Stops the units in `scope`, which includes all their dependents."""

    def __init__(self, units: PartialGroup, epoch: int, scope: tuple[Unit, ...]) -> None:
        self._units = units
        self._epoch = epoch
        self.direct_stop: Optional[DirectStop] = None  # the direct stops in progress
        outcomes = units.outcomes
        units.begin_order(scope, outcomes.leftovers())
        self.layers = LayeredStop(units, outcomes, scope)
        for unit in units.names:
            # A failed start may be unreported: starts are retried, and this daemon may have been restarted since.
            status = units.states.get(unit, UnitStatus(STOPPED))
            if unit in scope and status.state != RUNNING and unit not in outcomes.refusals:
                outcomes.leftover_codes.setdefault(unit, infer_leftover_reason(status))

    def poll(self, now: float) -> StopProgress:
        """Return the result of the stop, or else the next actions."""
        if self.direct_stop is not None:
            return []
        units = self._units
        step = self.layers.advance(now)
        if isinstance(step, StopResult):
            return step
        if isinstance(step, Leftovers):
            left = units.outcomes.leftovers()
            self.direct_stop = plan_direct_stop(
                units.group, self._epoch, {units.names[unit]: left[unit] for unit in step.units}
            )
            return [self.direct_stop]
        return [] if step is None else [step]

    def finish_direct_stop(self, now: float, result: StopResult) -> StopProgress:
        if not result.ok or self.direct_stop is None:
            return result
        for unit in self._units.list_units(self.direct_stop.resources):
            self._units.outcomes.record_stop(unit, True, "")
        self.direct_stop = None
        return self.poll(now)
