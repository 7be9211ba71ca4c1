"""One stop of a group's units: decides which to stop next, and whether the stop has finished or failed. Pure.

The stop proceeds in layers. A unit is stopped only when each of its dependents is seen stopped, is not in transition,
and has no leftovers of a failed start. A service manager cannot be trusted with that order. SMF waits only for
dependents that already run, so it would export a pool under a start method that is still running, and a request to
start does not cancel a stop that is waiting. With layers, the storage, zones and addresses below a resource that
cannot be stopped are untouched. daemon/groups/_stop/stop_ladder.py decides what follows such a failure.

A dependent that is only waiting does not count as down, because it may start between a poll and the next order. The
group's own unit holds no resource, and is part of the first layer.

A stop cannot finish before a start, or the stop of an earlier restart, has ended or is killed. Whatever runs keeps
serving until then.
"""

from collections.abc import Collection
from typing import NamedTuple

from sundog._interfaces.resource_type import load_type_or_defaults
from sundog.daemon.groups._stop.stop_ladder import StopLadder
from sundog.daemon.groups._stop.stop_ladder import StopResult as StopResult
from sundog.daemon.groups.external_stops import active_dependents
from sundog.daemon.groups.leftover_resources import NO_KNOWN_START, START_UNREPORTED
from sundog.daemon.groups.method_outcomes import MethodOutcomes
from sundog.daemon.groups.state_machine_types import DirectStop, Disable, stop_order
from sundog.daemon.groups.unit_states import STUCK_S, GroupUnits
from sundog.messages import msg
from sundog.units import FAILED, RUNNING, STOPPED, WAITING, Unit, UnitStatus

#: A stop is ordered again this many times before the service manager counts as unable to carry it out.
MAX_REPEATED_ORDERS = 12
#: A failed unit whose stop method reported no failure may have failed before the stop.
#: The service manager gets this long to clear the failure.
SETTLE_S = 1.0
#: If a request or a stop command cannot be made, it is retried for this long before the stop counts as failed.
RETRY_PERIOD_S = 30.0
_STARTING = UnitStatus(WAITING, in_transition=True)
_STOPPING = UnitStatus(RUNNING, in_transition=True)


class Leftovers(NamedTuple):
    """These units count as stopped, but must be stopped directly before the stop continues."""

    units: tuple[Unit, ...]


class LayeredStop:
    """The state of one stop order. `scope` lists the units to stop, including all their dependents."""

    def __init__(
        self,
        units: GroupUnits,
        outcomes: MethodOutcomes,
        scope: tuple[Unit, ...],
        ladder: StopLadder | None = None,
        subjects: Collection[str] = (),
    ) -> None:
        self._units = units
        self._ladder = ladder or StopLadder(units, 0, (), must_finish=False)
        self._outcomes = outcomes
        self._scope = scope
        self._subjects = subjects  # the resources under whose names a failure is reported
        group = units.group
        self._dependents: dict[Unit, list[Unit]] = {unit: [] for unit in scope}
        unit_of = {name: unit for unit, name in units.names.items()}
        for resource in group.resources:
            for name in resource.needs:
                if unit_of[name] in self._dependents:
                    self._dependents[unit_of[name]].append(unit_of[resource.name])
        self._top_down = [
            unit for unit in (group.unit, *map(unit_of.__getitem__, stop_order(group))) if unit in self._dependents
        ]
        self.ordered: set[Unit] = set()  # their stop has been requested
        self._cleared: set[Unit] = set()  # stopped a second time, to clear an older failure
        self._failed_since: float | None = None
        self._requests_failed_since: float | None = None
        self._order_again = False
        self._repeated_orders = 0
        stopping = (unit for unit in scope if unit in units.names and units.states.get(unit) == _STOPPING)
        # Storage with active dependents waits for this very stop (daemon/groups/external_stops.py).
        self._stopping_before = [
            unit
            for unit in stopping
            if not (
                load_type_or_defaults(unit.type).MAY_STORE_PROGRAMS and active_dependents(units, unit, units.states)
            )
        ]

    def first_layer(self) -> tuple[Unit, ...]:
        """Return the units without dependents. The polled states are not used, because they may be a second old."""
        return self._order(self._without_spared([unit for unit in self._scope if not self._dependents[unit]])).units

    def record_request_failure(self, now: float) -> bool:
        """Record a failed request to stop, and return whether requests have failed for too long.

        If not, the next poll repeats the order.
        """
        # The failure says nothing about the group: the service manager may be down, or the process table may be full.
        self._requests_failed_since = now if self._requests_failed_since is None else self._requests_failed_since
        self._order_again = True
        return now >= self._requests_failed_since + RETRY_PERIOD_S

    def advance(self, now: float) -> StopResult | Disable | Leftovers | DirectStop | None:
        """Return the next step or the result of the stop, or None if there is nothing to do but wait."""
        units = self._units
        errors = self._outcomes.stop_errors
        self._note_starts()
        for unit in errors:
            # The request after a forced stop may clear the failure of the killed method before a poll shows it.
            is_cleared = self._ladder.was_forced(unit) and self._is_down(unit)
            if unit in self._scope and (is_cleared or units.states[unit] == UnitStatus(FAILED)):
                self._ladder.record_failure(unit, StopResult(False, units.describe_failure(unit, errors)))
        self._ladder.record_hung_stops(now)
        left = self._outcomes.leftovers()
        for unit in self._top_down:
            if self._is_down(unit) and unit not in left:
                self._ladder.require_proof(unit)
        stoppable = self._without_spared(self._stoppable(set(left)))
        is_rest_down = all(self._is_down(unit) and not (unit in left and unit in units.names) for unit in stoppable)
        escalation = self._ladder.choose_step(now, is_rest_down)
        if escalation is not None:
            return escalation
        due = [unit for unit in stoppable if unit not in self.ordered and not self._is_down(unit)]
        if due:
            return self._order(due)
        kill = self._ladder.choose_start_kill(now, self.ordered)
        if kill is not None:
            return kill
        if any(unit in left and unit in units.names and self._is_down(unit) for unit in stoppable):
            return Leftovers(
                tuple(
                    unit
                    for unit in self._stoppable(set())
                    if unit in left and unit in units.names and self._is_down(unit)
                )
            )
        if all(map(self._is_down, self._scope)):
            return StopResult(True)
        return self._handle_failed(now, stoppable) or self._repeat_order(now, stoppable)

    def _without_spared(self, stoppable: list[Unit]) -> list[Unit]:
        """Leave out the running resources while an earlier method runs, unless a reset of the host may come first."""
        units = self._units
        states = {unit: units.states.get(unit) for unit in self._scope if unit in units.names}
        may_reset = units.is_node_leaving or any(map(self._ladder.has_failed, states))
        if may_reset or not (_STARTING in states.values() or _STOPPING in map(states.get, self._stopping_before)):
            return stoppable
        return [unit for unit in stoppable if unit in self.ordered or states.get(unit) != UnitStatus(RUNNING)]

    def _note_starts(self) -> None:
        """Mark the start methods that are running, because they may be killed before they report."""
        leftover_codes = self._outcomes.leftover_codes
        for unit in self._units.names:
            if self._units.states[unit] == _STARTING and leftover_codes.get(unit) == NO_KNOWN_START:
                leftover_codes[unit] = START_UNREPORTED

    def _is_down(self, unit: Unit) -> bool:
        """Return whether the unit is down.

        A start that the service manager has not acted on yet still needs a stop, whatever the poll shows.
        """
        return self._units.states[unit] == UnitStatus(STOPPED) and unit not in self._units.start_requests.enabling

    def _stoppable(self, left: set[Unit]) -> list[Unit]:
        """Return the units whose dependents are all down and not in `left`, except those whose stop has failed.

        An application does not wait for a dependent that has been given up.
        """
        gone: set[Unit] = set()
        passed: set[Unit] = set()  # given up, or stopped below such a unit
        stoppable = []
        for unit in self._top_down:
            waits_for = set(self._dependents[unit]) - gone
            if waits_for and not (waits_for <= passed and self._ladder.is_application(unit)):
                continue
            if not self._ladder.has_failed(unit):
                stoppable.append(unit)
                if self._is_down(unit) and unit not in left:
                    (passed if waits_for else gone).add(unit)
            elif self._ladder.is_given_up(unit) and not self._units.states[unit].in_transition:
                passed.add(unit)
        return stoppable[::-1]

    def _order(self, units: list[Unit]) -> Disable:
        self.ordered.update(units)
        self._units.start_requests.enabling.difference_update(units)
        self._units.restart_idle_timer()
        self._failed_since = None
        return Disable(tuple(units), "")

    def _handle_failed(self, now: float, stoppable: list[Unit]) -> StopResult | Disable | Leftovers | DirectStop | None:
        """Handle the units that stay failed after their stop, although no stop method reported a failure."""
        units = self._units
        failed = [unit for unit in units.failed_units() if unit in stoppable]
        states = [units.states[unit] for unit in stoppable]
        if not failed or any(
            status.in_transition or status.state not in (STOPPED, WAITING, FAILED) for status in states
        ):
            self._failed_since = None
            return None
        if self._failed_since is None:
            self._failed_since = now
        if now - self._failed_since < SETTLE_S:
            return None
        # SMF drops the stop of a failed unit if a dependent was running when the request arrived.
        # A start method may also fail, or be refused its permit, after that request. The group's unit holds nothing.
        clearable = {*self._outcomes.start_failures(), units.group.unit}
        older = [unit for unit in failed if unit in clearable and unit not in self._cleared]
        self._cleared.update(failed)
        if older:
            return self._order(older)
        for unit in failed:  # the service manager has killed its stop method, or processes that ignored SIGTERM
            self._ladder.record_failure(unit, StopResult(False, units.describe_failure(unit, {})))
        return self.advance(now)

    def _repeat_order(self, now: float, stoppable: list[Unit]) -> StopResult | Disable | None:
        units = self._units
        if units.unchanged_since is None:
            self._repeated_orders = 0
        if self._repeated_orders >= MAX_REPEATED_ORDERS:
            return StopResult(
                False,
                msg(
                    "{manager_name} does not stop the group: {states}",
                    manager_name=units.wording.manager_name,
                    states=units.describe_not_in_state(STOPPED, self._subjects),
                ),
                final=True,
            )
        stuck = units.is_stuck(now, STUCK_S)
        if not stuck and not self._order_again:
            return None
        self._order_again = False
        units.restart_idle_timer(now)
        self._repeated_orders += stuck
        return Disable(
            tuple(unit for unit in stoppable if not self._is_down(unit)),
            msg("still enabled while the group is stopping"),
        )
