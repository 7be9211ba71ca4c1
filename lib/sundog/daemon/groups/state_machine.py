"""The state machine of one group on this node. Pure: it takes SMF states, method outcomes and the time, and returns
actions.

The methods report their outcomes at once. Polling all states (daemon/groups/execution.py) reveals the rest: failures
that could not be reported, changes by an operator, and that every instance is really disabled.

A group normally passes from IDLE through ACTIVATING, ACTIVE and DEACTIVATING back to IDLE. It is HELD if resources may
be active although the group is not online, for example after a failed start or stop.
"""

from dataclasses import replace
from typing import Collection, Mapping, Optional

from sundog.config.model import Group
from sundog.core.messages import events
from sundog.daemon.groups.layered_stop import STUCK_S, LayeredStop, Leftovers, StopResult
from sundog.daemon.groups.leftover_resources import (
    METHOD_FAILED,
    contract_resources,
    infer_leftover_reason,
    plan_direct_stop,
)
from sundog.daemon.groups.method_outcomes import MethodOutcomes
from sundog.daemon.groups.smf_instance_states import GroupInstances
from sundog.daemon.groups.smf_restart_tracking import HAS_STOPPED, StartHistory
from sundog.daemon.groups.state_machine_types import (
    DISABLED,
    MAINTENANCE,
    OFFLINE,
    ONLINE,
    DirectStop,
    Disable,
    Enable,
    GroupAction,
    InstanceStatus,
    ResourceAdded,
    ResourcesResumed,
    States,
    with_dependents,
)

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


class GroupStateMachine(GroupInstances):
    """The state of one group on this node."""

    def __init__(self, group: Group) -> None:
        super().__init__(group)
        self.phase = IDLE
        self.epoch = 0
        self._outcomes = MethodOutcomes(self.names)
        self._scope = self._fmris  # the instances of the current or last stop
        self._restarted_resource = ""  # the resource being restarted
        self._graceful = False  # the stop is aborted if it fails
        self._abort_reason = ""  # why the stop before this start was aborted
        self._pausing = False  # the restart in progress ends in PAUSED
        self.pause_failure = ""  # why the last pause was aborted
        self._polled_at = 0.0
        self.starts = StartHistory()
        self._forget_absent()
        self._begin_order()

    def _begin_order(self, left: Mapping[str, str] = {}) -> None:
        self._outcomes.reset_errors(left)
        self._stopping = LayeredStop(self, self._outcomes, self._scope)
        self._reported: set[str] = set()
        self._enabled_seen = False
        self._is_requested = False  # requested with svcadm enable, and not yet passed on to the cluster
        self._reset_timers()
        self.direct_stop: Optional[DirectStop] = None  # the direct stops in progress
        self._clearing: tuple[str, ...] = ()  # being taken out of maintenance, to be started again

    def _forget_absent(self) -> None:
        """Forget which resources are left out, so that the next start includes the whole group."""
        self._not_added: set[str] = set()  # added instances whose start has failed
        self.starts.withheld.clear()
        self._set_adding(())

    @property
    def is_stopping(self) -> bool:
        """Return whether instances are stopping on the coordinator's order."""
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

    def reconfigure(self, group: Group) -> list[GroupAction]:
        """Switch to a new definition of the group. Added resources are started if the group is online.

        Resources may have been removed or changed only if the group is PAUSED.
        """
        before = self.names
        self._set_group(group)
        if self.phase == PAUSED:
            self.states = self._own_states(self.states)
            self._set_adding(tuple(fmri for fmri in self._adding if fmri in self.names))
            return self.resume()
        self._pausing = False
        added = tuple(fmri for fmri in self.names if fmri not in before)
        self.states.update(dict.fromkeys(added, InstanceStatus(DISABLED, False)))
        is_online = self.phase in (ACTIVE, RESTARTING, RETURNING)
        self._set_adding((*self._adding, *added) if is_online else self._adding)
        return (
            [self._enable(added)] if added and (self.phase == ACTIVE or self.is_starting and not self._clearing) else []
        )

    def _set_adding(self, adding: tuple[str, ...]) -> None:
        """Set the resources that are being added.

        They get no health checks until they have started, so that a mistake in one cannot restart or fail over the
        group.
        """
        self._adding, group = adding, self.group
        absent = {self.names[fmri] for fmri in adding}
        self.checked_group = (
            group
            if not absent
            else replace(
                group,
                resources=tuple(one for one in group.resources if one.name not in absent),
                monitors=tuple(one for one in group.monitors if one.resource not in absent),
            )
        )

    def is_being_added(self, resource: str) -> bool:
        """Return whether the resource was added to the running group and has never started."""
        return any(self.names[fmri] == resource for fmri in self._adding)

    def is_down_suspended(self, resource: str) -> bool:
        """Return whether the resource is suspended and stopped while its group is online here."""
        is_down = resource in self.starts.withheld or any(
            self.names.get(fmri) == resource and status.state != ONLINE and not status.in_transition
            for fmri, status in self.states.items()
        )
        return self.phase == ACTIVE and resource in self.starts.suspended and is_down

    def _kept_stopped(self) -> set[str]:
        """Return the instances that a restart of other resources does not enable."""
        return {fmri for fmri, name in self.names.items() if name in self.starts.withheld} | self._not_added

    def _not_awaited(self) -> set[str]:
        """Return the instances that the group does not wait for: those kept stopped or being added, and their
        dependents.
        """
        absent = {self.names[fmri] for fmri in self._adding if self.names[fmri] != self._restarted_resource}
        names = set().union(
            *(
                with_dependents(self.group, name)
                for name in absent.union(self.starts.withheld)
                if self.has_resource(name)
            )
        )
        return {fmri for fmri in self._fmris if self.names.get(fmri) in names or names and fmri not in self.names}

    def _release(self, restarted: Collection[str], retried: Collection[str]) -> None:
        """Let resources start that were kept stopped.

        A resource whose addition failed starts only if it is in `retried`.
        """
        self.starts.release(restarted)
        self._not_added = {fmri for fmri in self._not_added if self.names[fmri] not in retried}

    def _failed_instances(self) -> list[str]:
        """Return the instances in maintenance that count as a failure of the group."""
        return [fmri for fmri in self.in_maintenance() if fmri not in self._adding and fmri not in self._kept_stopped()]

    # ---- orders from the core

    def adopt(self, states: States, assigned: Optional[str] = None) -> Optional[str]:
        """Adopt the state found at daemon start. Return "online", "partial", "stop-failed", or None if nothing is
        active.

        `assigned` is the state that the cluster has recorded for the group on this node. It is used if all instances
        are disabled.
        """
        self.states = self._own_states(states)
        resources = [status for fmri, status in self.states.items() if fmri in self.names]
        if assigned == "stop-failed":
            self._outcomes.start_errors = {
                fmri: METHOD_FAILED for fmri in self.names if self.states[fmri].state != ONLINE
            }
        self.starts.record_success(name for fmri, name in self.names.items() if self.states[fmri].state == ONLINE)
        if (
            all(status.state == ONLINE for status in self.states.values())
            or assigned != "stop-failed"
            and self._adopt_suspended()
        ):
            self.phase = ACTIVE
            return "online"
        if not any(status.is_enabled or status.in_transition for status in resources):
            if self.states[self.group.instance].is_enabled:
                # A persistent enable left by an svcadm enable before the boot is not a current request.
                self._reported.add("operator-enabled")
            self.phase = IDLE if assigned is None else HELD
            return assigned
        self.phase = HELD
        in_maintenance = any(status.state == MAINTENANCE for status in resources)
        rest_is_down = all(status.state in (DISABLED, MAINTENANCE) for status in resources)
        # The dependencies of a resource stay online when its stop fails, so the states alone do not reveal a failed
        # stop.
        return "stop-failed" if assigned == "stop-failed" or (in_maintenance and rest_is_down) else "partial"

    def _adopt_suspended(self) -> bool:
        """Return whether only suspended resources and their dependents are down.

        They stay stopped, and the group is online.
        """
        down = {name: self.states[fmri] for fmri, name in self.names.items() if self.states[fmri].state != ONLINE}
        excused = set().union(*(with_dependents(self.group, name) for name in down if name in self.starts.suspended))
        if not down or not excused.issuperset(down) or self.states[self.group.instance].state not in (ONLINE, OFFLINE):
            return False
        self.starts.record_success(down)
        for name, status in down.items():
            if status.state != OFFLINE:
                self.starts.withhold(name, HAS_STOPPED)
        return True

    def activate(self, epoch: int) -> list[GroupAction]:
        """Start the group. Instances that entered maintenance while the daemon was down start again, with their
        dependents.
        """
        if self.phase == IDLE:
            self._outcomes.permitted = set()
        broken = self.in_maintenance() if self.phase == HELD else []
        self._outcomes.refusals, self._scope = {}, self._fmris
        self.phase = ACTIVATING
        self.epoch = epoch
        self._forget_absent()
        return self._clear_maintenance(broken)

    def deactivate(self, epoch: int, gentle: bool = False) -> tuple[str, ...]:
        """Begin a stop, and return the instances to disable first.

        If a graceful stop fails, the whole group starts again.
        """
        self.epoch = epoch
        self._restarted_resource = ""
        self._graceful = gentle
        return self._begin_stop(DEACTIVATING, self._fmris)

    def restart(self, epoch: int, resource: str) -> tuple[str, ...]:
        """Begin a restart, and return the instances to disable first.

        The restart includes the resource, all instances in maintenance, and the dependents of both.
        """
        self.epoch = epoch
        self._restarted_resource = resource
        self._graceful = False
        broken = self._failed_instances()
        names = with_dependents(self.group, resource).union(
            *(with_dependents(self.group, self.names[fmri]) for fmri in broken if fmri in self.names)
        )
        self._release(names, (resource,))
        return self._begin_stop(
            RESTARTING, tuple(fmri for fmri in self._fmris if self.names.get(fmri) in names or fmri in broken)
        )

    def start_withheld(self, epoch: int, resource: str) -> list[GroupAction]:
        """Start a resource that was kept stopped. The start ends like a restart."""
        self.epoch = epoch
        self._restarted_resource = resource
        self._scope = tuple(fmri for fmri, name in self.names.items() if name == resource)
        self.starts.withheld.pop(resource, None)
        return self._start_whole_group("")

    def pause(self, resources: Collection[str]) -> tuple[str, ...]:
        """Stop `resources` until `resume`, and return the instances to disable first.

        `resources` includes all dependents.
        """
        self._restarted_resource = _CHANGE
        self._graceful = False
        self.pause_failure = ""
        self._release(resources, resources)
        first = self._begin_stop(RESTARTING, tuple(fmri for fmri, name in self.names.items() if name in resources))
        self._pausing = True
        return first

    def has_paused(self, resources: Collection[str]) -> bool:
        return self.phase == PAUSED and set(resources) <= {self.names.get(fmri) for fmri in self._scope}

    def resume(self) -> list[GroupAction]:
        """Start the resources that `pause` has stopped."""
        return self._start_whole_group("") if self.phase == PAUSED else []

    def _begin_stop(self, phase: str, scope: tuple[str, ...]) -> tuple[str, ...]:
        self.phase = phase
        self._scope = scope
        self._pausing = False
        self._begin_order(self._outcomes.leftovers())
        for fmri in self.names:
            # A failed start may be unreported: SMF retries starts, and this daemon may have been restarted since.
            status = self.states.get(fmri, InstanceStatus(DISABLED, False))
            if fmri in scope and status.state != ONLINE and fmri not in self._outcomes.refusals:
                self._outcomes.start_errors.setdefault(fmri, infer_leftover_reason(status))
        return self._stopping.first_layer()

    def handle_svcadm_failure(self, now: float, reason: str, enabling: bool) -> list[GroupAction]:
        """Handle a failure of svcadm itself. The failure of a superseded order is ignored."""
        if enabling != self.is_starting:
            return []
        if self.is_starting:
            return self._finish_start(False, reason)
        return (
            self._finish_stop(False, reason) if self.is_stopping and self._stopping.record_svcadm_failure(now) else []
        )

    # ---- reports from SMF and the methods

    def record_permit(self, resource: str) -> None:
        """Record that a start method has been granted its permit."""
        for fmri, name in self.names.items():
            if name == resource:
                self._outcomes.record_permit(fmri)
                self.starts.record_begin(self.group, name)

    def withhold(self, resource: str, reason: str) -> bool:
        """Keep a resource stopped while the group stays online.

        Return False if the group or the resource has yet to start.
        """
        if self.phase in (IDLE, HELD, ACTIVATING) or self.is_being_added(resource):
            return False
        self.starts.withhold(resource, reason)
        return True

    def record_outcome(self, fmri: str, method: str, ok: bool, error: str, refused: bool = False) -> list[GroupAction]:
        """Record the outcome of a method. `refused` means that it had no permit and did nothing."""
        if method == "stop":
            self._outcomes.record_stop(fmri, ok, error)
            return []
        self._outcomes.record_start(fmri, ok, error, refused)
        if ok and fmri in self.states:
            self.states[fmri] = InstanceStatus(ONLINE, False)
            self.enabling.discard(fmri)
            self.starts.record_success([self.names[fmri]] if fmri in self.names else [])
        if ok and fmri == self.group.instance and self.is_starting:
            # SMF starts the group instance last. A poll that was in progress may have left older states.
            self.states = dict.fromkeys(self.states, InstanceStatus(ONLINE, False))
            self.enabling.clear()
            return self._finish_start(True)
        return []

    def handle_poll(self, now: float, states: States) -> list[GroupAction]:
        """Take the current states of all instances, and return the resulting actions."""
        self._update_states(now, states)
        self._polled_at = now
        if self._clearing:
            return self._poll_clearing(now)
        if self.is_starting:
            return self._poll_activating(now)
        if self.phase == ACTIVE:
            return self._poll_adding() + self._poll_withheld() + self._poll_active()
        if self.is_stopping:
            return self._poll_deactivating(now)
        return self._poll_idle() if self.phase == IDLE else []

    def forget_operator_disable(self) -> None:
        """Forget that the disabled group was reported, because it was not taken as a request.

        The next poll reports it again.
        """
        self._reported.discard("operator-disabled")

    def abort_stop(self, epoch: int, reason: str) -> list[GroupAction]:
        """Abort a stop before it begins. Events reported in the meantime were ignored, so they are reported again."""
        self._reported.clear()
        if self.states[self.group.instance].state == DISABLED:  # the operator requested the stop by disabling it
            self.epoch, self._restarted_resource, self._scope = epoch, "", self._fmris
            return self._start_whole_group(reason)
        return [events.Deactivated(self.group.name, epoch, False, reason, aborted=True)]

    def fail_stop_early(self, epoch: int, reason: str) -> list[GroupAction]:
        """Fail a stop before it begins, because the group can no longer stop on this host."""
        self.phase = HELD
        return [events.Deactivated(self.group.name, epoch, False, reason)]

    def start_error(self) -> str:
        """Return the start method's error of a resource in maintenance, or ""."""
        errors = self._outcomes.start_failures()
        broken = [fmri for fmri in self.in_maintenance() if errors.get(fmri, METHOD_FAILED) != METHOD_FAILED]
        return self.describe_failure(broken[0], errors) if broken and self.phase in (ACTIVE, RETURNING) else ""

    def has_disabled(self, fmri: str) -> bool:
        """Return whether the stop in progress has reached this instance, so that none of its dependents run."""
        return self.is_stopping and fmri in self._stopping.ordered

    def interrupt_start(self, fmri: str) -> list[GroupAction]:
        """Fail the start of the group, because something other than the coordinator stops this instance."""
        return self._finish_start(False, f"{self.names[fmri]} was stopped while the group was starting")

    def fail_hopeless_stop(self, reason: str) -> list[GroupAction]:
        """Fail the stop in progress, because it can never finish."""
        return self._finish_stop(False, reason, final=True) if self.is_stopping else []

    def fail_unconfirmed_stop(self, reason: str) -> list[GroupAction]:
        """Fail a stop that SMF has finished, because a resource still runs."""
        self.phase = DEACTIVATING
        return self._finish_stop(False, reason)

    def finish_direct_stop(self, ok: bool, reason: str, final: bool = False, resource: str = "") -> list[GroupAction]:
        """Handle the end of a `DirectStop`. `final` means that the leftovers prevent any further start here."""
        if self.is_stopping and ok and self.direct_stop is not None:
            for fmri, name in self.names.items():
                if name in self.direct_stop.resources:
                    self._outcomes.record_stop(fmri, True, "")
            self.direct_stop = None
            return self._poll_deactivating(self._polled_at)
        if not self.is_starting:
            return self._finish_stop(ok, reason, final)
        self._clearing = ()
        if not final and self.direct_stop is not None and self.direct_stop.resources == (self._restarted_resource,):
            # A hung server ignores its stop command. It was killed, and another restart would interrupt its recovery.
            self._abort_reason = ""
        return self._finish_start(False, reason, resource) if final else self._start_again()

    # ---- polls

    def _poll_activating(self, now: float) -> list[GroupAction]:
        name = self.group.name
        awaited = self.states.keys() - self._not_awaited()
        maintenance = [fmri for fmri in self.in_maintenance() if fmri in awaited]
        if maintenance and self._enabled_seen:
            reason = self.describe_failure(maintenance[0], self._outcomes.start_failures())
            return self._finish_start(False, reason, self.names.get(maintenance[0], ""))
        if all(self.states[fmri].state == ONLINE for fmri in awaited):
            return self._finish_start(True)
        group_instance = self.states[self.group.instance]
        if group_instance == InstanceStatus(DISABLED, False) and self._enabled_seen:
            return self._report_once("operator-disabled", events.OperatorDisabled(name))
        self._enabled_seen = self._enabled_seen or group_instance.is_enabled
        if self.is_stuck(now, STUCK_S):
            return self._finish_start(False, f"stuck for {STUCK_S:g} s: {self.describe_not_in_state(ONLINE)}")
        return []

    def _finish_start(self, ok: bool, reason: str = "", resource: str = "") -> list[GroupAction]:
        """Finish a start: the first start on this node, or one after a restart or an aborted stop."""
        name = self.group.name
        epoch = self.epoch
        abort_reason = self._abort_reason
        if self.phase == ACTIVATING:
            self.phase = ACTIVE if ok else HELD
            return [events.Activated(name, epoch, ok, reason, resource)]
        self.phase = ACTIVE
        if self._restarted_resource == _CHANGE:
            return [
                ResourcesResumed(abort_reason or reason)
            ]  # the next poll reports the resources that have not started
        if self._restarted_resource:
            self._reported.update(() if ok else ("failed",))
            return [
                events.Restarted(name, epoch, self._restarted_resource, ok and not abort_reason, abort_reason or reason)
            ]
        # The next poll reports any resource that has not started again, as a failure of the active group.
        return [events.Deactivated(name, epoch, False, abort_reason, aborted=True)]

    def _poll_adding(self) -> list[GroupAction]:
        findings: list[GroupAction] = []
        for fmri in self._adding:
            if self.states[fmri] == InstanceStatus(ONLINE, False):
                self._set_adding(tuple(other for other in self._adding if other != fmri))
                self._not_added.discard(fmri)
                findings.append(ResourceAdded(self.names[fmri]))
            elif fmri in self._not_added:
                continue
            elif self.states[fmri] == InstanceStatus(MAINTENANCE, False):
                self._not_added.add(fmri)
                findings.append(
                    ResourceAdded(self.names[fmri], self.describe_failure(fmri, self._outcomes.start_failures()))
                )
            elif self.states[fmri] == InstanceStatus(DISABLED, False):
                findings.append(self._enable((fmri,)))  # svcadm has failed
        return findings

    def _poll_withheld(self) -> list[GroupAction]:
        """Disable withheld instances in maintenance, where an older svc.startd puts them when their restart
        is refused.
        """
        fmris = tuple(fmri for fmri in self.in_maintenance() if self.names.get(fmri) in self.starts.withheld)
        return [Disable(fmris, "")] if fmris else []

    def _poll_active(self) -> list[GroupAction]:
        name = self.group.name
        maintenance = self._failed_instances()
        if maintenance:
            fmri = maintenance[0]
            errors = {**self._outcomes.start_failures(), **self._outcomes.stop_errors}
            reason = errors.get(fmri) or self.describe_failure(fmri, {})
            return self._report_once("failed", events.GroupFailed(name, self.names.get(fmri, ""), reason))
        self._reported.discard("failed")
        group_instance = self.states[self.group.instance]
        if group_instance.state == DISABLED and not group_instance.in_transition:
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
                self.group, self.epoch, {self.names[fmri]: left[fmri] for fmri in step.fmris}
            )
            return [self.direct_stop]
        return [] if step is None else [step]

    def _poll_idle(self) -> list[GroupAction]:
        """Disable any enabled instance of the idle group.

        Enabling the group instance is a request to the cluster. Enabling a resource instance bypasses the cluster.
        """
        group_instance = self.states[self.group.instance]
        bypassing = tuple(
            fmri for fmri in self.names if self.states[fmri].is_enabled and not self.states[fmri].in_transition
        )
        findings: list[GroupAction] = []
        if group_instance.is_enabled and not group_instance.in_transition:
            # Disable persistently: the request goes to the cluster now, and must not repeat at the next boot.
            findings.append(Disable((self.group.instance,), "the cluster decides where the group runs", lasting=True))
            self._is_requested = self._is_requested or "operator-enabled" not in self._reported
            self._reported.add("operator-enabled")
        elif group_instance.state == DISABLED:
            self._reported.discard("operator-enabled")
        if bypassing:
            findings.append(Disable(bypassing, "enabled outside the cluster: use sundog group online", lasting=True))
        # `svcadm enable -r` enables the resources too. A start must wait until their refused starts are undone.
        if self._is_requested and all(self.states[fmri] == InstanceStatus(DISABLED, False) for fmri in self.names):
            self._is_requested = False
            findings.append(events.OperatorEnabled(self.group.name))
        return findings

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
        return self._clear_maintenance(self._failed_instances())

    def _clear_maintenance(self, broken: list[str]) -> list[GroupAction]:
        """Take these instances out of maintenance, then start all instances."""
        left = {fmri: METHOD_FAILED for fmri in broken if fmri in self.names}
        self._begin_order(left)
        self._clearing = tuple(broken)
        return [Disable(self._clearing, "")] if broken else self._start_again()

    def _poll_clearing(self, now: float) -> list[GroupAction]:
        """Wait for the instances to leave maintenance, then stop their commands directly.

        A disable ends the maintenance state, but SMF then forgets the processes that a failed stop has left.
        """
        if self.direct_stop is not None:
            return []
        if any(self.states[fmri] != InstanceStatus(DISABLED, False) for fmri in self._clearing):
            if not self.is_stuck(now, STUCK_S):
                return []
            self.unchanged_since = now
            return [Disable(self._clearing, "")]
        commands = tuple(
            one.name for one in contract_resources(self.group) if one.instance(self.group.name) in self._clearing
        )
        if commands:
            self.direct_stop = DirectStop(self.group.name, self.epoch, commands)
            return [self.direct_stop]
        self._clearing = ()
        return self._start_again()

    def _start_again(self) -> list[GroupAction]:
        group_instance = self.group.instance
        # The group instance is not part of a restart, so it stays disabled if an operator disabled it in the meantime.
        self.direct_stop, self._enabled_seen = None, group_instance not in self._scope
        left_out = self._kept_stopped() | ({group_instance} - set(self._scope))
        return [self._enable(tuple(fmri for fmri in self._fmris if fmri not in left_out))]

    def _enable(self, fmris: tuple[str, ...]) -> Enable:
        self.enabling.update(fmris)
        self.starts.record_order(
            [
                name
                for fmri, name in self.names.items()
                if fmri in fmris and not self.states.get(fmri, InstanceStatus(DISABLED, False)).is_enabled
            ]
        )
        return Enable(fmris)

    def _report_once(self, topic: str, finding: GroupAction) -> list[GroupAction]:
        if topic in self._reported:
            return []
        self._reported.add(topic)
        return [finding]
