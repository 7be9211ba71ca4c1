"""The state machine of one group on this node. Pure: it turns unit states, method outcomes and the time into actions.

The methods report their outcomes at once. Polling all states (daemon/groups/state_poller.py) reveals the rest: failures
that could not be reported, changes by an operator, and that every unit has really stopped.

A group normally passes from IDLE through ACTIVATING, ACTIVE and DEACTIVATING back to IDLE. It is HELD if resources may
be active although the group is not online, for example after a failed start or stop.
"""

from typing import Collection, Mapping, Optional

from sundog.config.model import Group
from sundog.core.messages import events
from sundog.core.recovery.retries import has_working_part
from sundog.daemon.groups.adoption import adopt_units
from sundog.daemon.groups.external_starts import ExternalStarts
from sundog.daemon.groups.layered_stop import STUCK_S, LayeredStop, Leftovers, StopResult
from sundog.daemon.groups.leftover_resources import (
    METHOD_FAILED,
    command_resources,
    infer_leftover_reason,
    plan_direct_stop,
)
from sundog.daemon.groups.partial_group import PartialGroup
from sundog.daemon.groups.state_machine_types import (
    NEUTRAL_WORDING,
    DirectStop,
    Disable,
    GroupAction,
    ResourcesResumed,
    ServiceAwaited,
    Wording,
    with_dependents,
)
from sundog.messages import join, msg
from sundog.system import host_speed
from sundog.units import RUNNING, STOPPED, HostServiceProblem, Unit, UnitStates, UnitStatus

IDLE = "idle"
HELD = "held"
ACTIVATING = "activating"
ACTIVE = "active"
DEACTIVATING = "deactivating"
#: RESTARTING: a resource and its dependents are stopping. RETURNING: the group is starting again, after that or after
#: an aborted stop.
RESTARTING = "restarting"
RETURNING = "returning"
#: Some resources are stopped for a configuration change, and the others keep running.
PAUSED = "paused"
#: Stands for the name of the restarted resource when a configuration change causes the restart.
_CHANGE = "/"
#: After waiting this long for a service of the host, a start is stalled, and a restart has failed.
HOST_SERVICE_WAIT_S = 20.0
#: In an online group, a request to start that the service manager has not accepted is repeated after this long.
_REQUEST_RETRY_S = 2.0


class GroupStateMachine(PartialGroup):
    """The state of one group on this node."""

    def __init__(self, group: Group, wording: Wording = NEUTRAL_WORDING) -> None:
        super().__init__(group, wording)
        self.phase = IDLE
        self.epoch = 0
        self._scope = self._units  # the units of the current or last stop
        self._restarted_resource = ""  # the resource being restarted
        self._also_restarted: set[str] = set()  # the other resources in a restart of the whole group
        self._graceful = False  # the stop is aborted if it fails
        self._abort_reason = ""  # why the stop before this start was aborted
        self._pausing = False  # the restart in progress ends in PAUSED
        self.pause_failure = ""  # why the last pause was aborted
        self.activation: Optional[events.Activated] = None  # the result of the last start of the whole group
        self._polled_at = 0.0
        self._dispensable: Collection[str] = ()  # as in Activate
        self._unaccepted: set[Unit] = set()  # still disabled, because the request to start them has failed
        self._request_failed_at = 0.0
        self._begin_order()

    def _begin_order(self, left: Mapping[Unit, str] = {}) -> None:
        self._outcomes.reset_errors(left)
        self._stopping = LayeredStop(self, self._outcomes, self._scope)
        self._reported: set[str] = set()
        self.removed: Collection[str] = ()  # these resources stop for good, which is no downtime
        self._enabled_seen = False
        self._external_starts = ExternalStarts(self)
        self._reset_timers()
        self.direct_stop: Optional[DirectStop] = None  # the direct stops in progress
        self._clearing: tuple[Unit, ...] = ()  # failed units that are being stopped, to be started again
        self._is_deferred = False  # no unit is requested yet, because of the host's services
        self._awaiting_since: Optional[float] = None
        self._has_waited_long = False

    @property
    def is_stopping(self) -> bool:
        """Return whether units are stopping on the coordinator's order."""
        return self.phase in (DEACTIVATING, RESTARTING)

    @property
    def is_stopping_gracefully(self) -> bool:
        """Return whether a graceful stop, which is aborted if it fails, is in progress."""
        return self._graceful and self.phase == DEACTIVATING

    @property
    def was_graceful(self) -> bool:
        return self._graceful

    @property
    def is_starting(self) -> bool:
        return self.phase in (ACTIVATING, RETURNING)

    @property
    def is_stalled(self) -> bool:
        """Return whether the start has waited so long for a service of the host that another node should take over."""
        return self.phase == ACTIVATING and self._has_waited_long

    def list_awaited_services(self) -> list[HostServiceProblem]:
        """Return the pending services of the host that delay the start in progress."""
        pending = self.list_pending_services() if self.is_starting else []
        if self._is_deferred or not pending:
            return pending
        blocked = {unit.resource for unit in self.list_blocked_units()}
        return [one for one in pending if one.resource in blocked]

    def reconfigure(self, group: Group) -> list[GroupAction]:
        """Switch to a new definition of the group. Added resources are started if the group is online.

        Resources may have been removed or changed only if the group is PAUSED.
        """
        before = self.names
        self._set_group(group)
        if self.phase == PAUSED:
            self.states = self._own_states(self.states)
            self._set_adding(tuple(unit for unit in self._adding if unit in self.names))
            return self.resume()
        self._pausing = False
        added = tuple(unit for unit in self.names if unit not in before)
        self.states.update(dict.fromkeys(added, UnitStatus(STOPPED)))
        is_online = self.phase in (ACTIVE, RESTARTING, RETURNING)
        self._set_adding((*self._adding, *added) if is_online else self._adding)
        is_requested = self.phase == ACTIVE or (self.is_starting and not self._clearing and not self._is_deferred)
        return [self._enable(added)] if added and is_requested else []

    def is_down_suspended(self, resource: str) -> bool:
        """Return whether the resource is suspended and stopped while its group is online here."""
        is_down = resource in self.starts.withheld or any(
            self.names.get(unit) == resource and status.state != RUNNING and not status.in_transition
            for unit, status in self.states.items()
        )
        return self.phase == ACTIVE and resource in self.starts.suspended and is_down

    # ---- orders from the core

    def adopt(self, states: UnitStates, assigned: Optional[str] = None) -> Optional[str]:
        """Adopt the states found at daemon start, and return the group's state (daemon/groups/adoption.py)."""
        self.states = self._own_states(states)
        if assigned == "stop-failed":
            self._outcomes.leftover_codes = {
                unit: METHOD_FAILED for unit in self.names if self.states[unit].state != RUNNING
            }
        adoption = adopt_units(self, self.starts, assigned)
        if adoption.are_resources_stopped and self.states[self.group.unit].is_requested:
            self._external_starts.ignore_present_request()
        if adoption.is_online:
            self.phase = ACTIVE
        else:
            self.phase = IDLE if adoption.state is None else HELD
        return adoption.state

    def activate(self, epoch: int, dispensable: Collection[str] = ()) -> list[GroupAction]:
        """Start the group. Units that failed while the daemon was down start again, with their dependents.

        A stopped group starts nothing while it lacks a service of the host. Its first permit registers the SCSI keys,
        which needs the disks, and a start method that waits would keep the group from moving.
        """
        is_unknown = self.service_problems is None and self.is_reading_services
        is_down = self.phase == IDLE or not any(status.is_requested for status in self.states.values())
        must_wait = is_down and (is_unknown or bool(self.list_pending_services()))
        if self.phase == IDLE:
            self._outcomes.permitted = set()
        broken = self.failed_units() if self.phase == HELD else []
        self._outcomes.refusals, self._scope = {}, self._units
        self.phase = ACTIVATING
        self._dispensable = dispensable
        self.epoch = epoch
        self._forget_absent()
        if must_wait:
            self._begin_order()
            self._is_deferred = True
            return []
        return self._clear_failures(broken)

    def deactivate(self, epoch: int, gentle: bool = False) -> tuple[Unit, ...]:
        """Begin a stop, and return the units to stop first.

        If a graceful stop fails, the whole group starts again.
        """
        self.epoch = epoch
        self._restarted_resource = ""
        self._graceful = gentle
        return self._begin_stop(DEACTIVATING, self._units)

    def restart(self, epoch: int, resource: str, others: Collection[str] = ()) -> tuple[Unit, ...]:
        """Begin a restart, and return the units to stop first.

        The restart includes the resource, the `others`, all failed units, and the dependents of each.
        """
        self.epoch = epoch
        self._restarted_resource = resource
        self._also_restarted = set(others) - {resource}
        self._graceful = False
        broken = self._blocking_failures()
        names = with_dependents(self.group, resource).union(
            *(with_dependents(self.group, self.names[unit]) for unit in broken if unit in self.names),
            *(with_dependents(self.group, name) for name in others if self.has_resource(name)),
        )
        self._release(names, (resource,))
        return self._begin_stop(
            RESTARTING, tuple(unit for unit in self._units if self.names.get(unit) in names or unit in broken)
        )

    @property
    def restarting_resources(self) -> set[str]:
        """The resources in the restart that is under way, if any. A configuration change is no restart."""
        if self.phase not in (RESTARTING, RETURNING) or self._restarted_resource in ("", _CHANGE):
            return set()
        return {self.names[unit] for unit in self._scope if unit in self.names}

    def start_withheld(self, epoch: int, resource: str) -> list[GroupAction]:
        """Start a resource that was kept stopped. The start ends like a restart."""
        self.epoch = epoch
        self._restarted_resource = resource
        self._also_restarted = set()
        self._scope = tuple(unit for unit, name in self.names.items() if name == resource)
        self.starts.withheld.pop(resource, None)
        return self._start_whole_group("")

    def pause(self, resources: Collection[str], removed: Collection[str] = ()) -> tuple[Unit, ...]:
        """Stop `resources` until `resume`, and return the units to stop first.

        `resources` includes all dependents. The new configuration lacks those in `removed`.
        """
        self._restarted_resource = _CHANGE
        self._graceful = False
        self.pause_failure = ""
        self._release(resources, resources)
        first = self._begin_stop(RESTARTING, tuple(unit for unit, name in self.names.items() if name in resources))
        self._pausing = True
        self.removed = removed
        return first

    def has_paused(self, resources: Collection[str]) -> bool:
        return self.phase == PAUSED and set(resources) <= {self.names.get(unit) for unit in self._scope}

    def resume(self) -> list[GroupAction]:
        """Start the resources that `pause` has stopped."""
        return self._start_whole_group("") if self.phase == PAUSED else []

    def _begin_stop(self, phase: str, scope: tuple[Unit, ...]) -> tuple[Unit, ...]:
        self.phase = phase
        self._scope = scope
        self._pausing = False
        self._begin_order(self._outcomes.leftovers())
        for unit in self.names:
            # A failed start may be unreported: starts are retried, and this daemon may have been restarted since.
            status = self.states.get(unit, UnitStatus(STOPPED))
            if unit in scope and status.state != RUNNING and unit not in self._outcomes.refusals:
                self._outcomes.leftover_codes.setdefault(unit, infer_leftover_reason(status))
        return self._stopping.first_layer()

    def handle_request_failure(self, now: float, reason: str, enabling: bool) -> list[GroupAction]:
        """Handle a request that the service manager did not accept. The failure of a superseded order is ignored."""
        if enabling:
            self._unaccepted = set(self.enabling)
            self._request_failed_at = now
        if enabling != self.is_starting:
            return []
        if self.is_starting:
            return self._finish_start(False, reason)
        return (
            self._finish_stop(False, reason) if self.is_stopping and self._stopping.record_request_failure(now) else []
        )

    # ---- reports from the service manager and the methods

    def record_permit(self, resource: str) -> None:
        """Record that a start method has been granted its permit."""
        for unit, name in self.names.items():
            if name == resource:
                self._outcomes.record_permit(unit)
                self.starts.record_begin(self.group, name)

    def withhold(self, resource: str, reason: str) -> bool:
        """Keep a resource stopped while the group stays online.

        Return False if the group or the resource has yet to start.
        """
        if self.phase in (IDLE, HELD, ACTIVATING) or self.is_being_added(resource):
            return False
        self.starts.withhold(resource, reason)
        return True

    def record_outcome(self, unit: Unit, method: str, ok: bool, error: str, refused: bool = False) -> list[GroupAction]:
        """Record the outcome of a method. `refused` means that it had no permit and did nothing."""
        if method == "stop":
            self._outcomes.record_stop(unit, ok, error)
            return []
        self._outcomes.record_start(unit, ok, error, refused)
        if ok and unit in self.states:
            self.states[unit] = UnitStatus(RUNNING)
            self.enabling.discard(unit)
        if ok and unit in self.names:  # a new group may start before its first poll
            self.starts.record_success([self.names[unit]])
        if ok and unit == self.group.unit and self.is_starting:
            # The group's unit starts last. A poll that was in progress may have left older states.
            self.states = dict.fromkeys(self.states, UnitStatus(RUNNING))
            self.enabling.clear()
            return self._finish_start(True)
        return []

    def handle_poll(self, now: float, states: UnitStates) -> list[GroupAction]:
        """Take the current states of all units, and return the resulting actions."""
        self._update_states(now, states)
        self._polled_at = now
        self._unaccepted &= self.enabling
        if self._clearing:
            return self._poll_clearing(now)
        if self.is_starting:
            return [] if self._is_deferred else self._poll_activating(now)
        if self.phase == ACTIVE:
            return self._poll_adding() + self._poll_withheld() + self._poll_active()
        if self.is_stopping:
            return self._poll_deactivating(now)
        return self._external_starts.handle_poll() if self.phase == IDLE else []

    def handle_service_problems(self, now: float, problems: Mapping[Unit, HostServiceProblem]) -> list[GroupAction]:
        """Take a new reading of the host's services, and return the resulting actions."""
        self.service_problems = problems
        self.is_reading_services = False
        awaited = self.list_awaited_services()
        if not awaited:
            self._awaiting_since = None
            self._has_waited_long = False
            return self._clear_failures([]) if self._is_deferred and self.is_starting else []
        self.unchanged_since = None
        if self._awaiting_since is None:
            self._awaiting_since = now
            return [ServiceAwaited(awaited[0])]
        limit_s = host_speed.scale(HOST_SERVICE_WAIT_S) * self.timeout_multiplier
        self._has_waited_long = now - self._awaiting_since >= limit_s
        if self._has_waited_long and self.phase == RETURNING:
            return self._finish_start(False, awaited[0].describe(), awaited[0].resource)
        return []

    def forget_operator_disable(self) -> None:
        """Forget that the disabled group was reported, because it was not taken as a request.

        The next poll reports it again.
        """
        self._reported.discard("operator-disabled")

    def abort_stop(self, epoch: int, reason: str) -> list[GroupAction]:
        """Abort a stop before it begins. Events reported in the meantime were ignored, so they are reported again."""
        self._reported.clear()
        if self.states[self.group.unit].state == STOPPED:  # the operator requested the stop by disabling it
            self.epoch, self._restarted_resource, self._scope = epoch, "", self._units
            return self._start_whole_group(reason)
        return [events.Deactivated(self.group.name, epoch, False, reason, aborted=True)]

    def fail_stop_early(self, epoch: int, reason: str) -> list[GroupAction]:
        """Fail a stop before it begins, because the group can no longer stop on this host."""
        self.phase = HELD
        return [events.Deactivated(self.group.name, epoch, False, reason)]

    def start_error(self) -> str:
        """Return the start method's error of a failed resource, or ""."""
        errors = self._outcomes.start_failures()
        codes = self._outcomes.leftover_codes
        broken = [unit for unit in self.failed_units() if unit in errors and codes.get(unit) != METHOD_FAILED]
        return self.describe_failure(broken[0], errors) if broken and self.phase in (ACTIVE, RETURNING) else ""

    def has_disabled(self, unit: Unit) -> bool:
        """Return whether the stop in progress has reached this unit, so that none of its dependents run."""
        return self.is_stopping and unit in self._stopping.ordered

    def interrupt_start(self, unit: Unit) -> list[GroupAction]:
        """Fail the start of the group, because something other than the coordinator stops this unit."""
        return self._finish_start(
            False, msg("{names} was stopped while the group was starting", names=self.names[unit])
        )

    def fail_hopeless_stop(self, reason: str) -> list[GroupAction]:
        """Fail the stop in progress, because it can never finish."""
        return self._finish_stop(False, reason, final=True) if self.is_stopping else []

    def fail_unconfirmed_stop(self, reason: str) -> list[GroupAction]:
        """Fail a stop that the service manager has finished, because a resource still runs."""
        self.phase = DEACTIVATING
        return self._finish_stop(False, reason)

    def finish_direct_stop(
        self, ok: bool, reason: str, final: bool = False, resource: str = "", detail: str = ""
    ) -> list[GroupAction]:
        """Handle the end of a `DirectStop`. `final` means that the leftovers prevent any further start here."""
        if self.is_stopping and ok and self.direct_stop is not None:
            for unit, name in self.names.items():
                if name in self.direct_stop.resources:
                    self._outcomes.record_stop(unit, True, "")
            self.direct_stop = None
            return self._poll_deactivating(self._polled_at)
        if not self.is_starting:
            return self._finish_stop(ok, reason, final)
        self._clearing = ()
        if not final and self.direct_stop is not None and self.direct_stop.resources == (self._restarted_resource,):
            # A hung server ignores its stop command. It was killed, and another restart would interrupt its recovery.
            self._abort_reason = ""
        return self._finish_start(False, reason, resource, detail) if final else self._start_again()

    # ---- polls

    def _poll_activating(self, now: float) -> list[GroupAction]:
        name = self.group.name
        awaited = self.states.keys() - self._not_awaited(self._restarted_resource)
        failed = [unit for unit in self.failed_units() if unit in awaited]
        if failed and self._enabled_seen and self._can_serve_without(failed):
            absent = set().union(*(with_dependents(self.group, self.names[unit]) for unit in failed))
            if all(self.states[unit].state == RUNNING for unit, one in self.names.items() if one not in absent):
                return [*self._finish_start(True), *self.report_failed_unit()]
        elif failed and self._enabled_seen and (own := self._list_unaffected_restart(failed)):
            awaited &= own  # the next poll reports the other failure
        elif failed and self._enabled_seen:
            return self._fail_start(failed[0])
        if all(self.states[unit].state == RUNNING for unit in awaited):
            return self._finish_start(True)
        group_unit = self.states[self.group.unit]
        if group_unit == UnitStatus(STOPPED) and self._enabled_seen:
            return self._report_once("operator-disabled", events.OperatorDisabled(name))
        self._enabled_seen = self._enabled_seen or group_unit.is_requested
        if self.is_stuck(now, STUCK_S) and not self.is_reading_services:
            return self._finish_start(
                False,
                msg(
                    "stuck for {seconds:g} s: {states}",
                    seconds=host_speed.scale(STUCK_S),
                    states=self.describe_not_in_state(RUNNING),
                ),
            )
        return []

    def _list_unaffected_restart(self, failed: list[Unit]) -> set[Unit]:
        """Return the units whose restart was ordered, with their dependents, if none of them needs a failed unit."""
        if not self.restarting_resources or self._also_restarted or self.group.unit in failed:
            return set()
        own = with_dependents(self.group, self._restarted_resource)
        if any(own & with_dependents(self.group, self.names[unit]) for unit in failed):
            return set()
        return {unit for unit, name in self.names.items() if name in own}

    def _can_serve_without(self, failed: list[Unit]) -> bool:
        names = {self.names.get(unit, "") for unit in failed}
        return self.phase == ACTIVATING and names.issubset(self._dispensable) and has_working_part(self.group, names)

    def _fail_start(self, unit: Unit) -> list[GroupAction]:
        errors = self._outcomes.start_failures()
        resource = self.names.get(unit, "")
        reason = self.describe_failure(unit, errors)
        detail = errors[unit] if resource and errors.get(unit) else reason
        problem = (self.service_problems or {}).get(unit)
        notes = [problem.describe()] if problem else []
        return self._finish_start(False, join("; ", [reason, *notes]), resource, join("; ", [detail, *notes]))

    def _finish_start(self, ok: bool, reason: str = "", resource: str = "", detail: str = "") -> list[GroupAction]:
        """Finish a start: the first start on this node, or one after a restart or an aborted stop."""
        name = self.group.name
        epoch = self.epoch
        abort_reason = self._abort_reason
        if self.phase == ACTIVATING:
            self.phase = ACTIVE if ok else HELD
            self.activation = events.Activated(name, epoch, ok, reason, resource, detail)
            return [self.activation]
        self.phase = ACTIVE
        if self._restarted_resource == _CHANGE:
            # The next poll reports the resources that have not started.
            return [ResourcesResumed(abort_reason or reason)]
        if self._restarted_resource:
            # This resource's checks may pass while another unit has failed, so the next poll reports that separately.
            if not ok and resource not in self._also_restarted and self.has_failed(self._restarted_resource):
                self._reported.add("failed")
            return [
                events.Restarted(name, epoch, self._restarted_resource, ok and not abort_reason, abort_reason or reason)
            ]
        # The next poll reports any resource that has not started again, as a failure of the active group.
        return [events.Deactivated(name, epoch, False, abort_reason, aborted=True)]

    def report_failed_unit(self) -> list[events.GroupFailed]:
        """Return the event for a failed unit of the online group, unless it has been reported."""
        failed = self._blocking_failures()
        if not failed or "failed" in self._reported or self.phase != ACTIVE:
            return []
        self._reported.add("failed")
        unit = failed[0]
        errors = {**self._outcomes.start_failures(), **self._outcomes.stop_errors}
        reason = errors.get(unit) or self.describe_failure(unit, {})
        return [events.GroupFailed(self.group.name, self.names.get(unit, ""), reason)]

    def _poll_active(self) -> list[GroupAction]:
        name = self.group.name
        if self._blocking_failures():
            return list(self.report_failed_unit())
        self._reported.discard("failed")
        if self._unaccepted and self._polled_at >= self._request_failed_at + _REQUEST_RETRY_S:
            units = self._unaccepted - self._kept_stopped()
            self._unaccepted = set()
            return [self._enable(tuple(unit for unit in self._units if unit in units))] if units else []
        group_unit = self.states[self.group.unit]
        if group_unit.state == STOPPED and not group_unit.in_transition and self.group.unit not in self._unaccepted:
            return self._report_once("operator-disabled", events.OperatorDisabled(name))
        return []

    def _poll_deactivating(self, now: float) -> list[GroupAction]:
        if self.direct_stop is not None:
            return []
        step = self._stopping.advance(now)
        if isinstance(step, StopResult):
            return self._finish_stop(*step)
        if isinstance(step, Leftovers):
            left = self._outcomes.leftovers()
            self.direct_stop = plan_direct_stop(
                self.group, self.epoch, {self.names[unit]: left[unit] for unit in step.units}
            )
            return [self.direct_stop]
        return [] if step is None else [step]

    def _finish_stop(self, ok: bool, reason: str, final: bool = False) -> list[GroupAction]:
        """Finish a stop. `final` means that the group cannot be started here again."""
        if self._pausing:
            self._pausing = False
            self.pause_failure = "" if ok else reason
            if ok:
                self.phase = PAUSED
                return []
        if self.phase == RESTARTING or self._graceful and not ok:
            if not final:
                return self._start_whole_group(reason)
            if self.phase == RESTARTING:
                self._abort_reason = reason
                return self._finish_start(False)
        epoch = self.epoch
        left = {} if ok else self._outcomes.leftovers()
        self.phase = IDLE if ok else HELD
        self._forget_absent()
        self._begin_order(left)  # the stop may be retried
        return [events.Deactivated(self.group.name, epoch, ok, reason)]

    # ---- starting again

    def _start_whole_group(self, abort_reason: str) -> list[GroupAction]:
        """Start the whole group here again. `abort_reason` says why the preceding stop failed, if it did."""
        self.phase = RETURNING
        self._abort_reason = abort_reason
        return self._clear_failures(self._blocking_failures())

    def _clear_failures(self, broken: list[Unit]) -> list[GroupAction]:
        """Clear the failures of these units, then start all units."""
        left = {unit: METHOD_FAILED for unit in broken if unit in self.names}
        self._begin_order(left)
        self._clearing = tuple(broken)
        return [Disable(self._clearing, "")] if broken else self._start_again()

    def _poll_clearing(self, now: float) -> list[GroupAction]:
        """Wait for the units to stop, then stop their commands directly.

        A stop clears the failure, but the service manager then forgets the processes that a failed stop has left.
        """
        if self.direct_stop is not None:
            return []
        if any(self.states[unit] != UnitStatus(STOPPED) for unit in self._clearing):
            if not self.is_stuck(now, STUCK_S):
                return []
            self.unchanged_since = now
            return [Disable(self._clearing, "")]
        commands = tuple(
            one.name for one in command_resources(self.group) if one.unit(self.group.name) in self._clearing
        )
        if commands:
            self.direct_stop = DirectStop(self.group.name, self.epoch, commands)
            return [self.direct_stop]
        self._clearing = ()
        return self._start_again()

    def _start_again(self) -> list[GroupAction]:
        group_unit = self.group.unit
        # The group's unit is not part of a restart, so it stays disabled if an operator disabled it in the meantime.
        scope = {*self._scope, *self._unaccepted}
        self._unaccepted = set()
        self.direct_stop, self._enabled_seen = None, group_unit not in scope
        left_out = self._kept_stopped() | ({group_unit} - scope)
        return [self._enable(tuple(unit for unit in self._units if unit not in left_out))]

    def _report_once(self, topic: str, finding: GroupAction) -> list[GroupAction]:
        if topic in self._reported:
            return []
        self._reported.add(topic)
        return [finding]
