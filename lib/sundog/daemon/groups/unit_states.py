"""The last polled states of one group's units, and the facts that follow from those states alone. Pure."""

import math
from collections.abc import Collection, Mapping

from sundog.config.model import Group
from sundog.daemon.groups import progress
from sundog.daemon.groups._state_parts import NodeShutdown, OutsideFacts, ServiceReading, StartRequests
from sundog.daemon.groups.state_machine_types import Wording
from sundog.messages import join, msg
from sundog.system import host_speed
from sundog.units import FAILED, RUNNING, STOPPED, WAITING, HostServiceProblem, Unit, UnitState, UnitStates, UnitStatus

#: A group counts as stuck if it is not in its target state and no method has run for this long.
STUCK_S = 5.0


class GroupUnits:
    """The units of one group. Times are seconds on the clock that the polls give."""

    def __init__(self, group: Group, wording: Wording) -> None:
        self.wording = wording
        self.timeout_multiplier = 1.0  # the current timeout multiplier
        self.facts = OutsideFacts()
        self.shutdown = NodeShutdown()
        self.services = ServiceReading()
        self.start_requests = StartRequests()
        self.unproven: set[str] = set()  # their last stop was unproven, even if they have started again
        self.states: dict[Unit, UnitStatus] = {}
        #: For each unit in transition, its status and since when the polls show it.
        self._transitions: dict[Unit, tuple[UnitStatus, float]] = {}
        self.set_group(group)
        self.reset_timers(())

    def set_group(self, group: Group) -> None:
        self.group = group
        self.names = {resource.unit(group.name): resource.name for resource in group.resources}
        self.all_units = (*self.names, group.unit)

    def reset_timers(self, scope: Collection[Unit]) -> None:
        """Restart the timer of inactivity, and those of the stops in `scope`, because a new order was given."""
        self._effective_multiplier = self.timeout_multiplier  # a method keeps the timeout that it began with
        self.unchanged_since: float | None = None
        self._transitions = {
            unit: seen for unit, seen in self._transitions.items() if unit not in scope or seen[0].state == WAITING
        }

    def restart_idle_timer(self, at: float | None = None) -> None:
        """Count the time without progress from `at`, or else from the next poll."""
        self.unchanged_since = at

    def update_states(self, now: float, states: UnitStates) -> None:
        self.states = self.own_states(states)
        self.start_requests.enabling = {
            unit for unit in self.start_requests.enabling if unit in self.states and not self.states[unit].is_requested
        }
        self._effective_multiplier = max(self._effective_multiplier, self.timeout_multiplier)
        self._transitions = {
            unit: (status, self._find_transition_start(unit, status, now))
            for unit, status in self.states.items()
            if status.in_transition
        }
        if self._transitions:
            self.unchanged_since = None
        elif self.unchanged_since is None:
            self.unchanged_since = now

    def _find_transition_start(self, unit: Unit, status: UnitStatus, default: float) -> float:
        seen, since = self._transitions.get(unit, (status, default))
        return since if seen == status else default

    def measure_start_s(self, now: float, unit: Unit) -> float:
        """Return how long the unit's start method has run, or 0 if it does not run."""
        return now - self._find_transition_start(unit, UnitStatus(WAITING, in_transition=True), now)

    def own_states(self, states: UnitStates) -> dict[Unit, UnitStatus]:
        return {unit: states.get(unit, UnitStatus(STOPPED)) for unit in self.all_units}

    @property
    def is_node_leaving(self) -> bool:
        """Whether the host or its coordinator shuts down, which must end before a deadline."""
        return self.shutdown.zone_stop_limit_s < math.inf

    def is_stuck(self, now: float, after_s: float) -> bool:
        return self.unchanged_since is not None and now - self.unchanged_since >= host_speed.scale(after_s)

    def list_blocked_units(self) -> list[Unit]:
        """Return the resources whose start method does not run, although all their `needs` do."""
        running = {name for unit, name in self.names.items() if self.states.get(unit) == UnitStatus(RUNNING)}
        due = (
            resource.unit(self.group.name) for resource in self.group.resources if running.issuperset(resource.needs)
        )
        return [unit for unit in due if self.states.get(unit) == UnitStatus(WAITING)]

    def list_pending_services(self) -> list[HostServiceProblem]:
        return [problem for problem in self.services.problems.values() if problem.is_pending]

    def failed_units(self) -> list[Unit]:
        return [unit for unit, status in self.states.items() if status == UnitStatus(FAILED)]

    def has_failed(self, resource: str) -> bool:
        """Return whether the service manager has given up on the resource."""
        return any(self.names.get(unit) == resource for unit in self.failed_units())

    def describe_failure(self, unit: Unit, errors: Mapping[Unit, str]) -> str:
        error = errors.get(unit)
        name = self.names.get(unit, msg("the group instance"))
        return msg("{name}: {error}", name=name, error=error) if error else self.wording.describe_failed(name, unit)

    def describe_not_in_state(self, state: UnitState, subjects: Collection[str]) -> str:
        """Describe the units that are not in `state`, for the result of an operation on the resources `subjects`.

        The administrators of their zones read that result, so it names no resource outside those zones.
        """
        zones = {resource.zone_name for resource in self.group.resources if resource.name in subjects} - {""}
        names = {
            resource.unit(self.group.name): resource.name
            if zones <= {resource.zone_name}
            else msg("a resource outside its zone")
            for resource in self.group.resources
        }
        descriptions = (
            msg(
                "{name} {state}",
                name=names.get(unit, msg("the group")),
                state=progress.describe_unit_state(status.state.label),
            )
            for unit, status in self.states.items()
            if status.state != state
        )
        return join(", ", dict.fromkeys(descriptions))

    def describe_overdue_stop(self, now: float) -> str:
        """Describe a stop method that has run longer than any normal stop, or return ""."""
        for resource in self.group.resources:
            unit = resource.unit(self.group.name)
            limit_s = progress.stop_timeout_s(resource) * self._effective_multiplier
            if (
                self.states[unit] == UnitStatus(RUNNING, in_transition=True)
                and now - self._find_transition_start(unit, self.states[unit], now) >= limit_s
            ):
                return msg(
                    "{name}: {stop}, and has not finished after {limit_s:g} s",
                    name=resource.name,
                    stop=progress.describe_stop(resource),
                    limit_s=limit_s,
                )
        return ""

    def killed_at(self, resource: str) -> float | None:
        """Return when the processes that the resource's stop leaves will be killed, or None if it is not stopping.

        The list of such processes can outlast the stop, so the resource may be starting again, or have been removed.
        """
        configured = self.group.find_resource(resource)
        if configured is None or self.states.get(configured.unit(self.group.name)) != UnitStatus(
            RUNNING, in_transition=True
        ):
            return None
        seen = self._transitions.get(configured.unit(self.group.name))
        return None if seen is None else seen[1] + progress.kill_timeout_s(configured) * self._effective_multiplier

    def has_resource(self, resource: str) -> bool:
        return resource in self.names.values()

    def resource_states(self) -> dict[str, str]:
        """Return the label of each resource's status."""
        return {name: self.states[unit].label for unit, name in self.names.items() if unit in self.states}

    def describe_progress(self, adoptable: Collection[str] = ()) -> str:
        """Describe the starts and stops that are running, or return "". The `adoptable` may be active already."""
        resources = {resource.unit(self.group.name): resource for resource in self.group.resources}
        return join(
            ", ",
            (
                progress.describe_start(resources[unit], unit.resource in adoptable)
                if status.state == WAITING
                else progress.describe_stop(resources[unit])
                for unit, status in self.states.items()
                if status.in_transition and unit in resources
            ),
        )
