"""The step of an operation that stops units: in layers, and where that fails directly or by force. Pure."""

from collections.abc import Collection

from sundog.daemon.groups._partial_group import PartialGroup
from sundog.daemon.groups._stop.layered_stop import LayeredStop, Leftovers, StopResult
from sundog.daemon.groups._stop.stop_ladder import ForcedStop, StartKill, StopLadder
from sundog.daemon.groups.leftover_resources import START_UNREPORTED, infer_leftover_reason, plan_direct_stop
from sundog.daemon.groups.state_machine_types import DirectStop, GroupAction
from sundog.units import RUNNING, STOPPED, Unit, UnitStatus

StopProgress = StopResult | list[GroupAction]


class StopStep:
    """Stops the units in `scope`, which includes all their dependents. See also `StopLadder` and `LayeredStop`."""

    def __init__(
        self,
        units: PartialGroup,
        epoch: int,
        scope: tuple[Unit, ...],
        must_finish: bool,
        leaving: tuple[Unit, ...],
        subjects: Collection[str],
    ) -> None:
        self._units = units
        self._epoch = epoch
        self.direct_stop: DirectStop | None = None  # the direct stops in progress
        outcomes = units.outcomes
        units.begin_order(scope, outcomes.leftovers())
        self.ladder = StopLadder(units, epoch, scope, must_finish, leaving)
        self.layers = LayeredStop(units, outcomes, scope, self.ladder, subjects)
        off = units.on_request.off | units.on_request.resuming  # an operator may have started these by hand
        for unit in units.names:
            # A failed start may be unreported: starts are retried, and this daemon may have been restarted since.
            status = units.states.get(unit, UnitStatus(STOPPED))
            if unit in scope and status.state != RUNNING and (unit not in outcomes.refusals or unit in off):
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
        if isinstance(step, StartKill):
            units.outcomes.leftover_codes.setdefault(units.list_units(step.resources)[0], START_UNREPORTED)
        if isinstance(step, DirectStop):
            self.direct_stop = step
        return [] if step is None else [step]

    def finish_direct_stop(self, now: float, result: StopResult, culprit: str, error: str) -> StopProgress:
        """Take the result of the direct stops. `culprit` is the first resource that has failed, if one has."""
        order = self.direct_stop
        if order is None:
            return result
        self.direct_stop = None
        if isinstance(order, StartKill):
            return []  # the next poll shows whether the start has ended
        for name in order.resources:
            unit = self._units.list_units([name])[0]
            has_failed = not result.ok and culprit in (name, "")
            if isinstance(order, ForcedStop):
                has_failed = not self.ladder.finish_forced_stop(now, unit, result, error)
                self.layers.ordered.discard(unit)  # another request clears the unit's failure
            elif has_failed:
                self.ladder.record_failure(unit, result)
            if has_failed:
                break
            self._units.record_stop(unit)
        return self.poll(now)
