"""The state machine of one group on this node. Pure: it turns unit states, method outcomes and the time into actions.

The methods report their outcomes at once. Polling all states (daemon/groups/state_poller.py) reveals the rest: failures
that could not be reported, changes by an operator, and that every unit has really stopped.

A group either rests, or has one operation (daemon/groups/_operations.py). A new order replaces that operation. The
group normally passes from IDLE through ACTIVATING, ACTIVE and DEACTIVATING back to IDLE. It is HELD if resources may be
active although the group is not online, for example after a failed start or stop.

Only the state machine changes its fields, with its operations and their steps. Other code calls its methods.
"""

from collections.abc import Collection, Mapping
from collections.abc import Set as AbstractSet
from dataclasses import replace

from sundog.config.model import Group
from sundog.core.messages import events
from sundog.daemon.groups._group_commands import GroupCommands
from sundog.daemon.groups._operations import Change, Operation, Progress, Restart, Start, Stop, SwitchOff
from sundog.daemon.groups._partial_group import PartialGroup
from sundog.daemon.groups._phases import ACTIVATING as ACTIVATING
from sundog.daemon.groups._phases import ACTIVE as ACTIVE
from sundog.daemon.groups._phases import DEACTIVATING as DEACTIVATING
from sundog.daemon.groups._phases import HELD as HELD
from sundog.daemon.groups._phases import IDLE as IDLE
from sundog.daemon.groups._phases import PAUSED as PAUSED
from sundog.daemon.groups._phases import RESTARTING as RESTARTING
from sundog.daemon.groups._phases import RETURNING as RETURNING
from sundog.daemon.groups._snapshots import GroupSnapshot
from sundog.daemon.groups._start_step import StartResult, StartStep
from sundog.daemon.groups._state_parts import LastStop
from sundog.daemon.groups._stop.layered_stop import StopResult
from sundog.daemon.groups._stop.stop_step import StopStep
from sundog.daemon.groups.adoption import adopt_units
from sundog.daemon.groups.leftover_resources import METHOD_FAILED
from sundog.daemon.groups.state_machine_types import NEUTRAL_WORDING, DirectStop, GroupAction, Wording
from sundog.messages import msg
from sundog.units import RUNNING, STOPPED, HostServiceProblem, Unit, UnitStates, UnitStatus

#: In an online group, a request to start that the service manager has not accepted is repeated after this long.
_REQUEST_RETRY_S = 2.0
#: The stop that an operator has requested begins within this time, unless a recovery script delays it.
_STOP_ARRIVES_S = 30.0


class GroupStateMachine(PartialGroup):
    """The state of one group on this node."""

    def __init__(self, group: Group, wording: Wording = NEUTRAL_WORDING) -> None:
        super().__init__(group, wording)
        self.epoch = 0
        self._polled_at = 0.0
        # The results of the last operation of each kind.
        self.activation: events.Activated | None = None
        self.pause_failure = ""
        self._change: Change | None = None
        self._last_stop = LastStop()
        self._detached: list[Operation] = []  # earlier operations that a slow application holds up
        self._commands = GroupCommands(self)
        self.may_start_at_boot = False  # an operator has started the group's unit, perhaps permanently
        self._rest(IDLE)

    # ---- the current operation

    def _rest(self, phase: str) -> None:
        self._operation: Operation | None = None
        self._resting_phase = phase

    def _follow(self, actions: list[GroupAction]) -> list[GroupAction]:
        """Return the actions of the operation, and drop the operation if it has ended or is detached."""
        self._follow_detached()
        operation = self._operation
        if operation is None:
            return actions
        if operation.is_detached:
            self._detached.append(operation)
        elif operation.final_phase is None:
            return actions
        self._rest(operation.final_phase or ACTIVE)
        self._follow_detached()
        if not isinstance(operation, Start):
            return actions
        self.activation = operation.result
        return [*actions, *(replace(report, at_start=True) for report in self.report_failed_unit())]

    def _follow_detached(self) -> None:
        """Drop the detached operations that have ended. A change that has stopped its resources pauses the group."""
        self._detached = [operation for operation in self._detached if operation.final_phase is None]
        change = self._change
        if change is None:
            return
        self.pause_failure = change.pause_failure
        if (
            self.phase == ACTIVE
            and change.step is None
            and [operation for operation in self._detached if operation.is_awaited] == [change]
        ):
            self._detached.remove(change)
            change.is_detached = False
            self._operation = change

    @property
    def _start_step(self) -> StartStep | None:
        step = self._operation and self._operation.step
        return step if isinstance(step, StartStep) else None

    @property
    def stop_step(self) -> StopStep | None:
        step = self._operation and self._operation.step
        return step if isinstance(step, StopStep) else None

    def _list_operations(self) -> list[Operation]:
        return self._detached if self._operation is None else [self._operation, *self._detached]

    def _find_stop(self, unit: Unit) -> StopStep | None:
        steps = (operation.step for operation in self._list_operations() if unit in operation.scope)
        return next((step for step in steps if isinstance(step, StopStep)), None)

    def list_held_down(self) -> set[Unit]:
        return {unit for operation in self._list_operations() if operation.is_holding_down for unit in operation.scope}

    @property
    def awaited_phase(self) -> str:
        """The phase, or in an active group that of a detached operation for which changes and commands wait."""
        awaited = (
            operation.phase for operation in self._detached if operation.is_awaited and operation.step is not None
        )
        return next(awaited, ACTIVE) if self.phase == ACTIVE else self.phase

    @property
    def has_stop_step(self) -> bool:
        return any(isinstance(operation.step, StopStep) for operation in self._list_operations())

    def is_under_way(self, step: StopStep | None) -> bool:
        return any(operation.step is step for operation in self._list_operations())

    @property
    def phase(self) -> str:
        return self._resting_phase if self._operation is None else self._operation.phase

    @property
    def is_stopping(self) -> bool:
        """Return whether units are stopping on the coordinator's order."""
        return self.phase in (DEACTIVATING, RESTARTING)

    @property
    def is_stopping_gracefully(self) -> bool:
        """Return whether a graceful stop, which is aborted if it fails, is in progress."""
        return self._last_stop.is_graceful and self.phase == DEACTIVATING

    @property
    def has_graceful_stop(self) -> bool:
        """Whether a graceful stop is in progress, or the start with which it is aborted."""
        return self._last_stop.is_graceful and isinstance(self._operation, Stop)

    @property
    def was_graceful(self) -> bool:
        return self._last_stop.is_graceful

    @property
    def is_starting(self) -> bool:
        return self.phase in (ACTIVATING, RETURNING)

    @property
    def is_stalled(self) -> bool:
        """Return whether the start has waited so long for a service of the host that another node should take over."""
        return self.phase == ACTIVATING and self._start_step is not None and self._start_step.has_waited_long

    @property
    def direct_stop(self) -> DirectStop | None:
        """The direct stops in progress."""
        step = self._start_step or self.stop_step
        return None if step is None else step.direct_stop

    @property
    def removed(self) -> Collection[str]:
        """The resources that stop for good, which is no downtime."""
        change = self._change
        return change.removed if change and change in self._list_operations() and change.phase != RETURNING else ()

    @property
    def restarting_resources(self) -> set[str]:
        """The resources in the restart that is under way, if any. A configuration change is no restart."""
        scope = self._operation.scope if isinstance(self._operation, Restart) else ()
        return {self.names[unit] for unit in scope if unit in self.names}

    def take_snapshot(self) -> GroupSnapshot:
        starts = self.starts
        off = {unit.resource for unit in self.on_request.off}
        failed = [unit for unit in self.failed_units() if unit.resource and unit not in self.on_request.off]
        errors = self.outcomes.start_failures() if failed else {}
        return GroupSnapshot(
            group=self.group,
            checked_group=self.checked_group,
            names=self.names,
            phase=DEACTIVATING if self.shutdown.is_stopping_units and self.phase == ACTIVE else self.phase,
            states=dict(self.states),
            restarting=self.restarting_resources,
            late_starts={
                **{unit.resource: RETURNING for unit in self.commanded},
                **{
                    name: operation.phase for operation in self._detached for name in operation.list_pending_resources()
                },
            },
            adding={unit.resource for unit in self.additions.pending},
            removed=self.removed,
            disabled=set(self.stop_step.layers.ordered) if self.stop_step else set(),
            failures={unit.resource: self._describe_error(unit, errors) for unit in failed},
            withheld=dict(starts.withheld),
            suspended=set(starts.suspended),
            services_in_transition=set(starts.services_in_transition),
            refreshing_services=set(starts.refreshing_services),
            activation=self.activation,
            epoch=self.epoch,
            last_stop_epoch=self._last_stop.epoch,
            awaited_phase=self.awaited_phase,
            awaited_services=self.list_awaited_services(),
            started=set(filter(starts.is_automatic_restart, self.names.values())) - off,
            timeout_multiplier=self.timeout_multiplier,
            off=off,
            resuming={unit.resource for unit in self.on_request.resuming},
            left_disabled=frozenset(self.on_request.left_disabled),
            stop_failures={unit.resource: failure.reason for unit, failure in self.on_request.failures.items()},
            unproven=set(self.unproven),
        )

    def _describe_error(self, unit: Unit, errors: Mapping[Unit, str]) -> str:
        is_known = errors.get(unit) and self.outcomes.leftover_codes.get(unit) != METHOD_FAILED
        return errors[unit] if is_known else self.describe_failure(unit, {})

    def list_awaited_services(self) -> list[HostServiceProblem]:
        """Return the pending services of the host that delay the start in progress."""
        return [] if self._start_step is None else self._start_step.list_awaited_services()

    def has_disabled(self, unit: Unit) -> bool:
        """Return whether the stop in progress has reached this unit, so that none of its dependents run."""
        step = self._find_stop(unit)
        return step is not None and unit in step.layers.ordered

    def has_paused(self, resources: Collection[str]) -> bool:
        scope = self._operation.scope if self._operation is not None else ()
        return self.phase == PAUSED and set(resources) <= {self.names.get(unit) for unit in scope}

    def is_down_suspended(self, resource: str) -> bool:
        """Return whether the resource is suspended and stopped while its group is online here."""
        return self.take_snapshot().is_down_suspended(resource)

    def start_error(self) -> str:
        """Return the start method's error of a failed resource, or ""."""
        if self.phase not in (ACTIVE, RETURNING):
            return ""
        errors = self.outcomes.start_failures()
        codes = self.outcomes.leftover_codes
        broken = [unit for unit in self.failed_units() if unit in errors and codes.get(unit) != METHOD_FAILED]
        return self.describe_failure(broken[0], errors) if broken else ""

    # ---- orders

    def adopt(self, states: UnitStates, assigned: str | None = None) -> str | None:
        """Adopt the states found at daemon start, and return the group's state (daemon/groups/adoption.py)."""
        self.states = self.own_states(states)
        if assigned == "stop-failed":
            self.outcomes.leftover_codes = {
                unit: METHOD_FAILED for unit in self.names if self.states[unit].state != RUNNING
            }
        adoption = adopt_units(self, self.starts, assigned, self.on_request.off)
        if adoption.is_online:
            self._rest(ACTIVE)
        else:
            self._rest(IDLE if adoption.state is None else HELD)
        if self.states[self.group.unit].is_requested:
            self._commands.ignore_present_request()  # it may be from before the boot
        return adoption.state

    def adopt_without(self, released: AbstractSet[str], states: UnitStates, assigned: str | None) -> str | None:
        """Like `adopt`. The group is online without the `released` resources, as it is without suspended ones."""
        suspended = self.starts.suspended
        self.starts.suspended = suspended | released
        state = self.adopt(states, assigned)
        self.starts.suspended = suspended
        return state

    def activate(self, epoch: int, dispensable: Collection[str] = ()) -> list[GroupAction]:
        """Start the group. The start succeeds without the resources in `dispensable` if another application runs."""
        phase = self.phase
        # The unit that an operator has started is left alone, so that a later command to stop it is not undone.
        self.may_start_at_boot = self._commands.is_standing
        start = Start(self, epoch, tuple(self.names) if self._commands.is_standing else self.all_units, dispensable)
        self._commands = GroupCommands(self)
        self._replace_operation(start)
        return start.begin(phase)

    def deactivate(self, epoch: int, gentle: bool = False) -> tuple[Unit, ...]:
        """Begin a stop, and return the units to stop first.

        If a graceful stop fails, the whole group starts again.
        """
        self._last_stop = LastStop(epoch, gentle)
        unit = self.group.unit
        is_down = self.states.get(unit) == UnitStatus(STOPPED) and unit not in self.start_requests.enabling
        self._commands = GroupCommands(self)
        self._commands.is_standing = not is_down and self._polled_at < self.disable.withdrawn_at + _STOP_ARRIVES_S
        # The operator may have changed the unit again since the last poll, so the stop does not touch it.
        is_operators = self._commands.is_standing or (self.disable.is_reported and is_down)
        if not is_operators:
            self._commands.ignore_present_request()
        self.disable.withdrawn_at = float("-inf")
        first = self._replace_operation(Stop(self, epoch, gentle)).begin_stop()
        return tuple(first_unit for first_unit in first if first_unit != unit or not is_operators)

    def restart(self, epoch: int, resource: str, others: Collection[str] = ()) -> tuple[Unit, ...]:
        """Begin a restart of the resource and the `others`, and return the units to stop first."""
        return self._replace_operation(Restart.plan(self, epoch, resource, others)).begin_stop()

    def start_withheld(self, epoch: int, resource: str) -> list[GroupAction]:
        """Start a resource that was kept stopped. The start ends like a restart."""
        self.end_withholding(resource)
        return self._replace_operation(Restart(self, epoch, self.list_units([resource]), resource)).begin_return("")

    def pause(
        self, resources: Collection[str], removed: Collection[str] = (), leaving: Collection[str] = ()
    ) -> tuple[Unit, ...]:
        """Stop `resources` until `resume`, and return the units to stop first.

        `resources` includes all dependents. The new configuration lacks those in `removed`. Those in `leaving` need
        the proof of their stop.
        """
        self.pause_failure = ""
        self.release(resources, resources)
        self._change = Change(self, self.epoch, self.list_units(resources), removed, leaving)
        return self._replace_operation(self._change).begin_stop()

    def resume(self) -> list[GroupAction]:
        """Start the resources that `pause` has stopped."""
        return self._operation.begin_return("") if self._operation is not None and self.phase == PAUSED else []

    def reconfigure(self, group: Group) -> list[GroupAction]:
        """Switch to a new definition of the group. Added resources are started if the group is online.

        Resources may have been removed or changed only if the group is PAUSED.
        """
        before = self.names
        old_units = self.all_units
        self.set_group(group)
        self.unproven &= {resource.name for resource in group.resources if not resource.only_processes}
        self.additions.never_started = {
            unit for unit in self.names if unit not in before or unit in self.additions.never_started
        }
        self.additions.pending = tuple(unit for unit in self.additions.pending if unit in self.names)
        self.set_stopped_on_request(self.on_request.names)
        if self._operation is not None and self.phase == PAUSED:
            untouched = set(old_units).difference(self._operation.scope)
            self._operation.scope = tuple(unit for unit in self.all_units if unit not in untouched)
            self.reported_failures.clear()  # the core begins the group's recovery afresh
            self.states = self.own_states(self.states)
            return self.resume()
        if self._change is not None:
            self._change.will_pause = False
        added = tuple(unit for unit in self.names if unit not in before)
        self.states.update(dict.fromkeys(added, UnitStatus(STOPPED)))
        added = tuple(unit for unit in added if unit not in self.on_request.off)
        is_online = self.phase in (ACTIVE, RESTARTING, RETURNING)
        self.set_adding((*self.additions.pending, *added) if is_online else self.additions.pending)
        is_requested = self.phase == ACTIVE or (self._start_step is not None and self._start_step.has_requested)
        return [self.enable(added)] if added and is_requested else []

    def abort_stop(self, epoch: int, reason: str) -> list[GroupAction]:
        """Abort a stop before it begins. Events reported in the meantime were ignored, so they are reported again."""
        self.reported_failures.clear()
        self.disable.forget()
        if self.states[self.group.unit].state == STOPPED:  # the operator requested the stop by disabling it
            return self._replace_operation(Stop(self, epoch, is_graceful=True)).begin_return(reason)
        return [events.Deactivated(self.group.name, epoch, False, reason, aborted=True)]

    def fail_stop_early(self, epoch: int, reason: str) -> list[GroupAction]:
        """Fail a stop before it begins, because the group can no longer stop on this host."""
        self._rest(HELD)
        self._detached = []
        return [events.Deactivated(self.group.name, epoch, False, reason)]

    def fail_unconfirmed_stop(self, reason: str) -> list[GroupAction]:
        """Fail a stop that the service manager has finished, because a resource still runs."""
        self._replace_operation(Stop(self, self.epoch, self._last_stop.is_graceful))
        return self._pass_on(StopResult(False, reason))

    def fail_hopeless_stop(self, reason: str) -> list[GroupAction]:
        """Fail the stops in progress, because they can never finish."""
        stopping = [operation for operation in self._list_operations() if isinstance(operation.step, StopStep)]
        result = StopResult(False, reason, final=True)
        return [action for operation in stopping for action in self._follow(operation.advance(result))]

    def interrupt_start(self, unit: Unit) -> list[GroupAction]:
        """Fail the start of the group, because something other than the coordinator stops this unit."""
        reason = msg("{names} was stopped while the group was starting", names=self.names[unit])
        return self._pass_on(StartResult(False, reason))

    def _replace_operation(self, operation: Operation) -> Operation:
        self.epoch = operation.epoch
        self._operation = operation
        if isinstance(operation, (Start, Stop)):
            self._detached = []
            self.commanded.clear()
        for earlier in self._detached:
            if earlier.is_holding_down and not set(earlier.scope).isdisjoint(operation.scope):
                # The earlier one ends, and nothing else would start the rest of its units again.
                operation.scope = tuple(unit for unit in self.all_units if unit in (*operation.scope, *earlier.scope))
        return operation

    def _pass_on(self, progress: Progress) -> list[GroupAction]:
        """Pass the actions or the result of a step to its operation."""
        return [] if self._operation is None else self._follow(self._operation.advance(progress))

    # ---- facts from other components

    def record_ledger(self, is_wanted: bool, is_newest: bool) -> None:
        self.facts.is_wanted = is_wanted
        self.facts.has_newest_ledger = is_newest

    def record_markers(self, resources: Collection[str]) -> None:
        self.facts.marked = resources

    def record_stop_cause(self, is_requested: bool) -> None:
        self.facts.is_stop_requested = is_requested

    def record_accepted_stop(self, resource: str) -> None:
        """Record that an operator has confirmed the resource's stop."""
        self.unproven.discard(resource)

    def set_suspended(self, resources: AbstractSet[str]) -> None:
        self.starts.suspended = resources

    def set_halted(self, resources: Collection[str]) -> None:
        self.halted = resources

    def set_timeout_multiplier(self, factor: float) -> None:
        self.timeout_multiplier = factor

    def limit_stops_in_zones(self, limit_s: float) -> None:
        self.shutdown.zone_stop_limit_s = limit_s

    def set_reset_near(self, is_near: bool) -> None:
        self.shutdown.is_reset_near = is_near

    def record_stop_by_host(self) -> None:
        self.shutdown.is_stopping_units = True

    def record_service_method(self, resource: str, is_running: bool, is_refresh: bool) -> None:
        self.starts.record_service_method(resource, is_running, is_refresh)

    def await_service_reading(self) -> None:
        self.services.begin()

    def preset_stopped_on_request(self, resources: Collection[str]) -> None:
        """Take the resources that are stopped on request. The next `reconfigure` applies them to the new definition."""
        self.on_request.names = resources

    def end_withholding(self, resource: str) -> None:
        self.starts.withheld.pop(resource, None)

    # ---- reports from the service manager and the methods

    def handle_request_failure(self, now: float, reason: str, enabling: bool) -> list[GroupAction]:
        """Handle a request that the service manager did not accept. The failure of a superseded order is ignored."""
        if enabling:
            self.start_requests.record_failure(now)
            return self._pass_on(StartResult(False, reason)) if self.is_starting else []
        has_failed = self.stop_step is not None and self.stop_step.layers.record_request_failure(now)
        return self._pass_on(StopResult(False, reason)) if has_failed else []

    def record_permit(self, resource: str) -> None:
        """Record that a start method has been granted its permit."""
        for unit in self.list_units([resource]):
            self.outcomes.record_permit(unit)
            self.starts.record_begin(self.group, resource)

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
            if ok:
                self.record_stop(unit)
            else:
                self.outcomes.record_stop(unit, False, error)
            return []
        self.outcomes.record_start(unit, ok, error, refused)
        if ok and unit in self.states:
            self.states[unit] = UnitStatus(RUNNING)
            self.start_requests.enabling.discard(unit)
            self.commanded.discard(unit)
            self.additions.never_started.discard(unit)
        if ok and unit in self.names:  # a new group may start before its first poll
            self.starts.record_success([self.names[unit]])
        if ok and unit == self.group.unit and self.is_starting:
            # The group's unit starts last. A poll that was in progress may have left older states.
            self.states = dict.fromkeys(self.states, UnitStatus(RUNNING))
            self.start_requests.enabling.clear()
            return self._pass_on(StartResult(True))
        return []

    def may_retry_stop(self, unit: Unit) -> bool:
        """Return whether the service manager should repeat a stop method that has failed."""
        step = self._find_stop(unit)
        return step is None or not (self.is_stopping_gracefully or step.ladder.takes_over_retries(unit))

    def finish_direct_stop(
        self, ok: bool, reason: str, final: bool = False, resource: str = "", detail: str = ""
    ) -> list[GroupAction]:
        """Handle the end of a `DirectStop`. `final` means that the leftovers prevent any further start here."""
        return self.finish_stop_order(self.direct_stop, StopResult(ok, reason, final), resource, detail)

    def finish_stop_order(
        self, order: DirectStop | None, result: StopResult, resource: str, detail: str
    ) -> list[GroupAction]:
        """Pass the result to the operation that gave the order, unless another has replaced it."""
        for operation in self._list_operations():
            if operation.step is not None and operation.step.direct_stop is order:
                return self._follow(operation.finish_direct_stop(self._polled_at, result, resource, detail))
        return []

    def handle_service_problems(self, now: float, problems: Mapping[Unit, HostServiceProblem]) -> list[GroupAction]:
        """Take a new reading of the host's services, and return the resulting actions."""
        self.services.finish(problems)
        if self._start_step is None:
            return []
        return self._pass_on(self._start_step.follow_services(now, may_give_up=self.phase == RETURNING))

    def handle_poll(self, now: float, states: UnitStates) -> list[GroupAction]:
        """Take the current states of all units, and return the resulting actions."""
        self.update_states(now, states)
        self._polled_at = now
        self.start_requests.unaccepted &= self.start_requests.enabling
        self.additions.never_started = {
            unit for unit in self.additions.never_started if self.states[unit].state != RUNNING
        }
        self.reported_failures.intersection_update(self.failed_units())
        actions = self._poll_detached(now) + self._poll_commands(now)
        if self._operation is not None:
            return [*actions, *self.report_failed_unit(), *self._pass_on(self._operation.poll(now))]
        if self.phase == ACTIVE:
            return actions + self._poll_off(now) + self.poll_adding() + self.poll_withheld() + self._poll_active()
        return actions

    def _poll_off(self, now: float) -> list[GroupAction]:
        """Stop the resources that are off on request, and start those that no longer are."""
        if (
            not (self.on_request.off or self.on_request.resuming)
            or not self.facts.has_newest_ledger
            or self.shutdown.is_stopping_units
        ):
            return []
        actions = self.poll_resuming(now) if self.states[self.group.unit].is_requested else []
        due = self.list_stops_due(now)
        if not due or not self.list_affected(due).isdisjoint(self.list_held_down()):
            return actions
        operation = SwitchOff(self, self.epoch, due)
        self._detached.append(operation)
        return actions + self._follow(operation.poll_detached(now, ()))

    def _poll_commands(self, now: float) -> list[GroupAction]:
        """Return the actions that follow from an operator's commands to the service manager."""
        if self.phase == IDLE:
            return self._commands.handle_poll(now, self.facts.is_wanted)
        if self.phase == DEACTIVATING:
            return self._commands.follow_stop(self.facts.is_wanted)
        actions = self.poll_commanded(now) if self.commanded and self.phase == ACTIVE else []
        if self.disable.is_reported and self.states[self.group.unit].is_requested:
            self.disable.withdraw(now)
            actions.append(events.OperatorEnabled(self.group.name))
        return actions

    def _poll_detached(self, now: float) -> list[GroupAction]:
        taken = () if self._operation is None else self._operation.scope
        actions: list[GroupAction] = []
        for operation in self._detached:
            actions += operation.poll_detached(now, taken)
            if isinstance(operation, Start):
                actions += [replace(report, at_start=True) for report in self._report_failures(operation.list_failed())]
        self._follow_detached()
        return actions

    # ---- failures and requests in an online group

    def forget_operator_disable(self) -> None:
        """Forget that the disabled group was reported, because it was not taken as a request.

        The next poll reports it again.
        """
        self.disable.forget()

    def report_failed_unit(self) -> list[events.GroupFailed]:
        """Return an event for each failed unit of the online group that is neither reported nor being restarted."""
        if self.phase != ACTIVE and not isinstance(self._operation, Restart):
            return []
        restarted = self.list_held_down().union(self._operation.scope if self._operation else ())
        return self._report_failures([unit for unit in self.blocking_failures() if unit not in restarted])

    def _report_failures(self, units: list[Unit]) -> list[events.GroupFailed]:
        failed = [unit for unit in units if unit not in self.reported_failures]
        if not failed:
            return []
        self.reported_failures.update(failed)
        errors = {**self.outcomes.start_failures(), **self.outcomes.stop_errors}
        return [
            events.GroupFailed(self.group.name, unit.resource, errors.get(unit) or self.describe_failure(unit, {}))
            for unit in failed
        ]

    def _poll_active(self) -> list[GroupAction]:
        actions: list[GroupAction] = list(self.report_failed_unit())
        if self.start_requests.unaccepted and self._polled_at >= self.start_requests.failed_at + _REQUEST_RETRY_S:
            units = self.start_requests.take_unaccepted() - self.kept_stopped() - self.list_held_down()
            return (
                [*actions, self.enable(tuple(unit for unit in self.all_units if unit in units))] if units else actions
            )
        if (
            self.states[self.group.unit] == UnitStatus(STOPPED)
            and self.group.unit not in self.start_requests.unaccepted
        ):
            actions += self.report_disable()
        return actions
