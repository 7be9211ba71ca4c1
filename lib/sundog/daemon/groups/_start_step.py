"""The step of an operation that starts units: it clears their failures, requests them, and awaits them. Pure."""

from collections.abc import Collection
from typing import NamedTuple

from sundog.daemon.groups._partial_group import PartialGroup
from sundog.daemon.groups.leftover_resources import METHOD_FAILED, command_resources
from sundog.daemon.groups.state_machine_types import DirectStop, Disable, GroupAction, ServiceAwaited
from sundog.daemon.groups.unit_states import STUCK_S
from sundog.messages import join, msg
from sundog.system import host_speed
from sundog.units import RUNNING, STOPPED, HostServiceProblem, Unit, UnitStatus

#: After waiting this long for a service of the host, a start is stalled, and a restart has failed.
HOST_SERVICE_WAIT_S = 20.0


class StartResult(NamedTuple):
    """The result of a start, with the fields of `Activated`."""

    ok: bool
    reason: str = ""
    resource: str = ""
    detail: str = ""


StartProgress = StartResult | list[GroupAction]


class StartStep:
    """Starts the units in `scope`, after it has cleared the failures of those in `broken`.

    A unit that fails holds back only its dependents. `restarted` names the resource of a restart.
    """

    def __init__(
        self, units: PartialGroup, epoch: int, scope: tuple[Unit, ...], broken: Collection[Unit], restarted: str = ""
    ) -> None:
        self._units = units
        self._epoch = epoch
        self.scope = scope
        self._restarted = restarted
        self._broken = tuple(broken)
        self.direct_stop: DirectStop | None = None  # the direct stops in progress
        self.has_requested = False
        self.has_waited_long = False  # for a service of the host
        self._is_deferred = True  # `begin` has not been called
        self._is_request_seen = False
        self._awaiting_since: float | None = None
        units.begin_order(scope, {unit: METHOD_FAILED for unit in broken if unit in units.names})

    def begin(self) -> list[GroupAction]:
        """Begin the start. Without this call, it begins when no service of the host is pending."""
        self._is_deferred = False
        return [Disable(self._broken, "")] if self._broken else self.request()

    def request(self) -> list[GroupAction]:
        """Request the start from the service manager."""
        units = self._units
        group_unit = units.group.unit
        # The group's unit is not part of a restart, so it stays disabled if an operator disabled it in the meantime.
        scope = {*self.scope, *units.start_requests.take_unaccepted()}
        self.direct_stop = None
        self.has_requested = True
        self._is_request_seen = group_unit not in scope
        left_out = (
            units.kept_stopped()
            | units.list_held_down()
            | ({group_unit, *units.failed_units(), *units.questioned} - scope)
        )
        return [units.enable(tuple(unit for unit in units.all_units if unit not in left_out))]

    def list_failed(self) -> list[Unit]:
        """Return the units whose start has failed."""
        units = self._units
        awaited = {*self.scope, units.group.unit} - units.not_awaited(self._restarted)
        return [unit for unit in units.failed_units() if unit in awaited] if self._is_request_seen else []

    def list_pending(self) -> set[Unit]:
        """Return the units that do not run yet, and that no failure holds back."""
        units = self._units
        down = {unit for unit, status in units.states.items() if status.state != RUNNING}
        failed = [unit for unit in units.failed_units() if self._is_request_seen or unit not in self.scope]
        awaited = {*self.scope, units.group.unit}
        if down - awaited:
            awaited.remove(units.group.unit)  # it needs all resources
        return (down & awaited) - units.not_awaited(self._restarted) - units.list_affected(failed)

    def poll(self, now: float) -> StartProgress:
        """Return the next actions, or a result. That is a success if each unit runs, or `list_failed` explains it."""
        if not self.has_requested:
            return [] if self._is_deferred else self._poll_clearing(now)
        units = self._units
        is_unconfirmed = (
            units.on_request.off.issuperset(units.names) and units.group.unit in units.start_requests.enabling
        )
        if not self.list_pending() and not is_unconfirmed:
            return StartResult(True)
        group_status = units.states[units.group.unit]
        if group_status == UnitStatus(STOPPED) and self._is_request_seen:
            return units.report_disable()
        self._is_request_seen = self._is_request_seen or group_status.is_requested
        if units.is_stuck(now, STUCK_S) and not units.services.is_awaited:
            if not self._is_request_seen and units.start_requests.enabling == {units.group.unit}:
                self._is_request_seen = True  # an operator has disabled the group's unit before the first poll
                return units.report_disable()
            states = units.describe_not_in_state(RUNNING, (self._restarted,))
            return StartResult(
                False, msg("stuck for {seconds:g} s: {states}", seconds=host_speed.scale(STUCK_S), states=states)
            )
        return []

    def describe_failure(self, unit: Unit) -> StartResult:
        units = self._units
        errors = units.outcomes.start_failures()
        resource = units.names.get(unit, "")
        reason = units.describe_failure(unit, errors)
        detail = errors[unit] if resource and errors.get(unit) else reason
        problem = units.services.problems.get(unit)
        notes = [problem.describe()] if problem else []
        return StartResult(False, join("; ", [reason, *notes]), resource, join("; ", [detail, *notes]))

    def _poll_clearing(self, now: float) -> list[GroupAction]:
        """Wait for the broken units to stop, then stop their commands directly.

        A stop clears the failure, but the service manager then forgets the processes that a failed stop has left.
        """
        units = self._units
        if self.direct_stop is not None:
            return []
        if any(units.states[unit] != UnitStatus(STOPPED) for unit in self._broken):
            if not units.is_stuck(now, STUCK_S):
                return []
            units.restart_idle_timer(now)
            return [Disable(self._broken, "")]
        group = units.group
        commands = tuple(
            resource.name for resource in command_resources(group) if resource.unit(group.name) in self._broken
        )
        if not commands:
            return self.request()
        self.direct_stop = DirectStop(group.name, self._epoch, commands)
        return [self.direct_stop]

    # ---- the services of the host

    def list_awaited_services(self) -> list[HostServiceProblem]:
        """Return the pending services of the host that delay this start."""
        pending = self._units.list_pending_services()
        if self._is_deferred or not pending:
            return pending
        blocked = {unit.resource for unit in self._units.list_blocked_units() if unit in self.scope}
        return [problem for problem in pending if problem.resource in blocked]

    def follow_services(self, now: float, may_give_up: bool) -> StartProgress:
        """Act on a new reading of the host's services."""
        awaited = self.list_awaited_services()
        if not awaited:
            self._awaiting_since = None
            self.has_waited_long = False
            if not self._is_deferred:
                return []
            self._units.begin_order(self.scope, {})
            return self.begin()
        self._units.restart_idle_timer()
        if self._awaiting_since is None:
            self._awaiting_since = now
            return [ServiceAwaited(awaited[0])]
        limit_s = host_speed.scale(HOST_SERVICE_WAIT_S) * self._units.timeout_multiplier
        self.has_waited_long = now - self._awaiting_since >= limit_s
        if self.has_waited_long and may_give_up:
            return StartResult(False, awaited[0].describe(), awaited[0].resource)
        return []
