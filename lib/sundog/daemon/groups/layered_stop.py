"""One stop of a group's instances: decides which to disable next, and whether the stop has finished or failed. Pure.

The stop proceeds in layers. An instance is disabled only when each of its dependents is seen disabled, is not in
transition, and has no leftovers of a failed start. svc.startd cannot be trusted with that order. A disable waits only
for dependents that are already online, so it would export a pool under a start method that is still running. Also, an
enable does not cancel a disable that is waiting. With layers, the dependencies of a resource that fails to stop are
untouched.

A dependent that is only offline does not count as down, because svc.startd may start it between a poll and the next
order. The group's own instance holds no resource, and is part of the first layer.
"""

from typing import NamedTuple, Optional, Union

from sundog.daemon.groups.leftover_resources import KILLED, NO_KNOWN_START, START_UNREPORTED, contract_resources
from sundog.daemon.groups.method_outcomes import MethodOutcomes
from sundog.daemon.groups.smf_instance_states import GroupInstances
from sundog.daemon.groups.state_machine_types import DISABLED, MAINTENANCE, OFFLINE, Disable, InstanceStatus, stop_order

#: A group counts as stuck if it is not in its target state and no method has run for this long.
STUCK_S = 5.0
#: A stop is ordered again this many times before SMF counts as unable to carry it out.
MAX_REPEATED_ORDERS = 12
#: An instance in maintenance whose stop method reported no failure may have entered that state before the disable.
#: svc.startd gets this long to take it out of maintenance.
SETTLE_S = 1.0
#: If svcadm or a stop command cannot be run, it is retried for this long before the stop counts as failed.
RETRY_PERIOD_S = 30.0


class StopResult(NamedTuple):
    """The result of a stop. `final` means that the group cannot be started here again."""

    ok: bool
    reason: str = ""
    final: bool = False


class Leftovers(NamedTuple):
    """These instances are disabled, but must be stopped directly before the stop continues."""

    fmris: tuple[str, ...]


class LayeredStop:
    """The state of one stop order. `scope` lists the instances to stop, including all their dependents."""

    def __init__(self, instances: GroupInstances, outcomes: MethodOutcomes, scope: tuple[str, ...]) -> None:
        self._instances = instances
        self._outcomes = outcomes
        self._scope = scope
        group = instances.group
        self._dependents: dict[str, list[str]] = {fmri: [] for fmri in scope}
        fmri_of = {name: fmri for fmri, name in instances.names.items()}
        for resource in group.resources:
            for name in resource.needs:
                if fmri_of[name] in self._dependents:
                    self._dependents[fmri_of[name]].append(fmri_of[resource.name])
        self._top_down = [
            fmri for fmri in (group.instance, *map(fmri_of.__getitem__, stop_order(group))) if fmri in self._dependents
        ]
        self.ordered: set[str] = set()  # passed to svcadm disable
        self._cleared: set[str] = set()  # disabled a second time, to leave an older maintenance state
        self._maintenance_since: Optional[float] = None
        self._svcadm_failed_since: Optional[float] = None  # when svcadm first failed
        self._order_again = False
        self._repeated_orders = 0

    def first_layer(self) -> tuple[str, ...]:
        """Return the instances without dependents. The polled states are not used, because they may be a second old."""
        return self._order([fmri for fmri in self._scope if not self._dependents[fmri]]).fmris

    def record_svcadm_failure(self, now: float) -> bool:
        """Record a failure of svcadm, and return whether it has failed for too long.

        If not, the next poll repeats the order.
        """
        # The failure says nothing about the group: svc.configd may be down, or the process table may be full.
        self._svcadm_failed_since = now if self._svcadm_failed_since is None else self._svcadm_failed_since
        self._order_again = True
        return now >= self._svcadm_failed_since + RETRY_PERIOD_S

    def advance(self, now: float) -> Union[StopResult, Disable, Leftovers, None]:
        """Return the next step or the result of the stop, or None if there is nothing to do but wait."""
        instances = self._instances
        self._note_starts()
        maintenance = [fmri for fmri in instances.in_maintenance() if fmri in self._scope]
        failing = [fmri for fmri in maintenance if fmri in self._outcomes.stop_errors]
        if failing:
            return StopResult(False, instances.describe_failure(failing[0], self._outcomes.stop_errors))
        left = self._outcomes.leftovers()
        stoppable = self._stoppable(set(left))
        due = [fmri for fmri in stoppable if fmri not in self.ordered and not self._is_down(fmri)]
        if due:
            return self._order(due)
        if any(fmri in left and fmri in instances.names and self._is_down(fmri) for fmri in stoppable):
            return Leftovers(
                tuple(
                    fmri
                    for fmri in self._stoppable(set())
                    if fmri in left and fmri in instances.names and self._is_down(fmri)
                )
            )
        if all(map(self._is_down, self._scope)):
            return StopResult(True)
        return self._handle_maintenance(now, stoppable) or self._repeat_order(now, stoppable)

    def _note_starts(self) -> None:
        """Mark the start methods that are running, because SMF may kill them at their timeout before they report."""
        start_errors = self._outcomes.start_errors
        for fmri in self._instances.names:
            if (
                self._instances.states[fmri] == InstanceStatus(OFFLINE, True)
                and start_errors.get(fmri) == NO_KNOWN_START
            ):
                start_errors[fmri] = START_UNREPORTED

    def _is_down(self, fmri: str) -> bool:
        """Return whether the instance is down.

        An enable that svc.startd has not acted on yet still needs a disable, whatever svcs shows.
        """
        return self._instances.states[fmri] == InstanceStatus(DISABLED, False) and fmri not in self._instances.enabling

    def _stoppable(self, left: set[str]) -> list[str]:
        """Return the instances whose dependents are all down and not in `left`."""
        gone: set[str] = set()
        stoppable = []
        for fmri in self._top_down:
            if gone.issuperset(self._dependents[fmri]):
                stoppable.append(fmri)
                if self._is_down(fmri) and fmri not in left:
                    gone.add(fmri)
        return stoppable[::-1]

    def _order(self, fmris: list[str]) -> Disable:
        self.ordered.update(fmris)
        self._instances.enabling.difference_update(fmris)
        self._instances.unchanged_since = self._maintenance_since = None
        return Disable(tuple(fmris), "")

    def _handle_maintenance(self, now: float, stoppable: list[str]) -> Union[StopResult, Disable, None]:
        """Handle the instances that stay in maintenance after their disable, although no stop method reported a
        failure.
        """
        instances = self._instances
        maintenance = [fmri for fmri in instances.in_maintenance() if fmri in stoppable]
        states = [instances.states[fmri] for fmri in stoppable]
        if not maintenance or any(
            status.in_transition or status.state not in (DISABLED, OFFLINE, MAINTENANCE) for status in states
        ):
            self._maintenance_since = None
            return None
        if self._maintenance_since is None:
            self._maintenance_since = now
        if now - self._maintenance_since < SETTLE_S:
            return None
        # svc.startd drops the disable of an instance in maintenance if a dependent was running when the disable
        # arrived.
        older = [fmri for fmri in maintenance if fmri in self._outcomes.start_errors and fmri not in self._cleared]
        self._cleared.update(maintenance)
        return self._clean_up_killed(maintenance) or (
            self._order(older) if older else StopResult(False, instances.describe_failure(maintenance[0], {}))
        )

    def _repeat_order(self, now: float, stoppable: list[str]) -> Union[StopResult, Disable, None]:
        instances = self._instances
        if instances.unchanged_since is None:
            self._repeated_orders = 0
        if self._repeated_orders >= MAX_REPEATED_ORDERS:
            return StopResult(
                False, f"SMF does not stop the group: {instances.describe_not_in_state(DISABLED)}", final=True
            )
        overdue = instances.describe_overdue_stop(now)
        if overdue:
            return StopResult(False, overdue, final=True)
        stuck = instances.is_stuck(now, STUCK_S)
        if not stuck and not self._order_again:
            return None
        self._order_again = False
        instances.unchanged_since = now
        self._repeated_orders += stuck
        return Disable(
            tuple(fmri for fmri in stoppable if not self._is_down(fmri)), "still enabled while the group is stopping"
        )

    def _clean_up_killed(self, maintenance: list[str]) -> Optional[Disable]:
        """Handle commands that ignored SIGTERM. SMF has killed them, and a direct stop cleans up the rest."""
        group = self._instances.group
        start_errors = self._outcomes.start_errors
        commands = {resource.instance(group.name) for resource in contract_resources(group)}
        if not commands.issuperset(maintenance) or any(start_errors.get(fmri) == KILLED for fmri in maintenance):
            return None
        start_errors.update(dict.fromkeys(maintenance, KILLED))
        self._maintenance_since = None
        return Disable(tuple(maintenance), "")
