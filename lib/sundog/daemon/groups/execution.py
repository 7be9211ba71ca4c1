"""Carries out the core's group orders through the service manager, and reports the results as events.

A start is one request for the whole group, and a stop is one request for each layer (daemon/groups/_stop/).
The methods report their own outcomes, and polling reveals everything else (daemon/groups/state_poller.py).
"""

import asyncio
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from collections.abc import Set as AbstractSet
from concurrent.futures import Executor
from contextlib import suppress
from functools import partial

from sundog import platforms
from sundog._interfaces.resource_type import load_type_or_defaults
from sundog.config.model import Cluster, Resource
from sundog.core.cause import codes
from sundog.core.member.pending_operator_requests import GIVE_UP_AFTER_S
from sundog.core.messages.effects import Activate, Deactivate, Restart
from sundog.core.messages.events import (
    Activated,
    Deactivated,
    Event,
    OperatorDisabled,
    OperatorEnabled,
    ProofsMissing,
    Restarted,
)
from sundog.daemon.groups import recovery_script
from sundog.daemon.groups._collaborators import Collaborators
from sundog.daemon.groups._resource_commands import ResourceCommands
from sundog.daemon.groups._snapshots import MethodReport, SnapshotFeed, Step
from sundog.daemon.groups._stop.forced_stops import ForcedStopper
from sundog.daemon.groups._stop.group_stop import GroupStop
from sundog.daemon.groups._stop.layered_stop import RETRY_PERIOD_S, StopResult
from sundog.daemon.groups._stop.stop_checks import StopChecker
from sundog.daemon.groups._stop.stop_forces import StopForces
from sundog.daemon.groups._stop.stop_ladder import is_in_zone_of
from sundog.daemon.groups.external_stops import active_dependents
from sundog.daemon.groups.host_service_watch import HostServiceWatch
from sundog.daemon.groups.readiness_queries import ReadinessQueries
from sundog.daemon.groups.shutdown_query import ShutdownQuery
from sundog.daemon.groups.state_machine import (
    ACTIVATING,
    ACTIVE,
    DEACTIVATING,
    HELD,
    IDLE,
    PAUSED,
    RESTARTING,
    RETURNING,
    GroupStateMachine,
)
from sundog.daemon.groups.state_machine_types import (
    DirectStop,
    Disable,
    Enable,
    GroupAction,
    ResourceAdded,
    ResourcesResumed,
    ServiceAwaited,
    Wording,
)
from sundog.daemon.groups.state_poller import StatePoller
from sundog.daemon.groups.unit_requests import RequestQueue
from sundog.daemon.request_labels import describe_request
from sundog.daemon.tasks import TaskSet, in_thread
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.platforms.service_manager import ServiceManager
from sundog.polling import wait_until_async
from sundog.scripts.variables import (
    GROUP_RESTART,
    RECONFIGURED,
    RESOURCE_RESTART,
    SMF_RESTART,
    UNKNOWN,
    ScriptVariables,
)
from sundog.system import host_speed
from sundog.units import STOPPED, WAITING, Unit, UnitStates, UnitStatus

LogFunction = Callable[..., None]

_FAILURE_POLL_S = 1.0
#: A request waits at most this long for a poll that shows earlier commands to the service manager.
_COMMANDS_S = 2.0
_COMMANDS_POLL_S = 0.01
#: In a shutdown, a leader orders the stop within this time. Its order gives the outage its cause.
_ORDER_ARRIVES_S = 1.0
_SHUTDOWN_QUERY_TIMEOUT_S = 10.0  # a method waits 15 s for a reply
_REQUESTED_STOPS = codes.PLANNED | {RECONFIGURED}


def _order_shutdown(track: GroupStateMachine) -> Deactivate:
    reason = msg("the coordinator is stopped on this node")
    return Deactivate(track.group.name, track.epoch, reason, cause=codes.Cause(codes.SHUTDOWN))


def _list_missing_proofs(track: GroupStateMachine) -> tuple[str, ...]:
    """Return the unproven resources that keep the group on this host. One in a zone ends with the group's stop."""
    resources = filter(None, map(track.group.find_resource, sorted(track.unproven)))
    return tuple(resource.name for resource in resources if not is_in_zone_of(resource, track.group.resources))


class GroupHost(StopForces, ReadinessQueries):
    """What the runner and the checks of a change need from the host. Each call blocks and may raise SundogError."""

    manager: ServiceManager


class GroupRunner:
    """Starts, stops and tracks all groups of this node.

    `submit` passes an event to the core. `sweep` stops one resource directly, and blocks. Other components read the
    groups' states from `snapshots`, and change them only through the methods of this class.
    """

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        pool: Executor,
        host: GroupHost,
        cluster: Cluster,
        submit: Callable[[Event], None],
        log: LogFunction,
        sweep: Callable[[str, str], None],
        variables: ScriptVariables,
        collaborators: Collaborators,
    ) -> None:
        self.loop = loop
        self.pool = pool
        self.host = host
        self.manager = host.manager
        self._wording = Wording(platforms.current().manager_name, self._describe_failed)
        self.submit = submit
        self.log = log
        self.polled_states: UnitStates | None = None
        self.tracks = {name: GroupStateMachine(group, self._wording) for name, group in cluster.groups.items()}
        self.snapshots = SnapshotFeed(lambda name: self.tracks[name].take_snapshot() if name in self.tracks else None)
        self.snapshots.refresh(*self.tracks)
        self.variables = variables
        self.collaborators = collaborators
        self.shutting_down = asyncio.Event()  # set when the host shuts down or this daemon is disabled
        self._shutdown_query = ShutdownQuery(loop, pool, self.manager)
        self._tasks = TaskSet(loop, msg("carrying out an order"))
        self.requests = RequestQueue(
            loop,
            pool,
            self.manager,
            self._tasks,
            self._handle_request_failure,
            self._follow_request,
            lambda group, ago_s: self.snapshots.publish(group, stopping_s=ago_s),
        )
        self.poller = StatePoller(
            loop, pool, self.manager, self._tasks, lambda: self.tracks.values(), self._apply_states, log
        )
        self.service_watch = HostServiceWatch(
            loop, pool, self.manager, self._tasks, lambda: self.tracks, self.carry_out, log
        )
        self.direct_stopper = ForcedStopper(
            loop, sweep, host, log, collaborators.without_released, self._is_left_to_operator
        )
        self._reported_unproven: dict[str, tuple[str, ...]] = {}  # by group
        self.resource_commands = ResourceCommands(
            loop,
            pool,
            self.manager,
            self._tasks,
            lambda: self.tracks,
            self._follow_resource_command,
            log,
            self.requests.stopped,
            lambda unit: self.collaborators.take_disable(unit),
            collaborators.watched_path,
        )
        self.snapshots.listeners.append(self.resource_commands.follow_step)
        self._last_commands: dict[str, Event] = {}  # by group: an operator's last command for its unit
        self._examined_commands = 0  # the commands that are neither passed on nor dropped yet
        self.stop_checker = StopChecker(loop, host)
        self._stops: dict[str, GroupStop[GroupStateMachine]] = {}  # the latest stop of each group
        # groups whose units are being changed, with any waiting start
        self._held: dict[str, Activate | None] = {}
        self._making_way: set[Unit] = set()  # units whose waiting stop method has caused a restart
        self._progress: asyncio.Future[None] | None = None

    def _describe_failed(self, subject: str, unit: Unit) -> str:
        return platforms.current().commands.describe_failed(subject, self.manager.name_of(unit))

    # ---- orders

    async def adopt(self, assigned: Mapping[str, str]) -> dict[str, str]:
        """Begin polling, and return the state of each group that already runs here.

        `assigned` is as in `Node.assigned`.
        """
        states = await self.loop.run_in_executor(self.pool, self.manager.states)
        await self.resource_commands.catch_up(states)
        self.follow_stop_records()
        adopted = {name: self._adopt(track, states, assigned.get(name)) for name, track in self.tracks.items()}
        self.snapshots.refresh(*self.tracks)
        for snapshot in self.snapshots.latest.values():
            self.resource_commands.follow_step(Step(snapshot))
        partial_groups = [self.tracks[name] for name, state in adopted.items() if state == "partial"]
        waiting = [unit for track in partial_groups for unit in track.names if track.states[unit].state == WAITING]
        if waiting:  # an operator may have enabled them permanently, which would repeat this at every boot
            self._tasks.start_task(self._disable_at_boot(waiting))
        self.poller.begin()
        self.service_watch.read_soon()
        return {name: state for name, state in adopted.items() if state is not None}

    async def _disable_at_boot(self, units: Sequence[Unit]) -> None:
        with suppress(SundogError):
            await in_thread(self.loop, lambda: self.manager.disable_at_boot(units))

    def _adopt(self, track: GroupStateMachine, states: UnitStates, assigned: str | None) -> str | None:
        managed = {resource.name for resource in self.collaborators.without_released(track.group).resources}
        return track.adopt_without(set(track.names.values()) - managed, states, assigned)

    def adopt_assigned(self, assigned: Mapping[str, str]) -> None:
        """Adopt the idle groups that may be active here according to the first ledger received after `adopt`."""
        for name, track in self.tracks.items():
            if name in assigned and track.phase == IDLE:
                track.adopt(track.states, assigned[name])
                self.snapshots.refresh(name)

    def activate(self, order: Activate) -> None:
        if order.group not in self.tracks:
            self.submit(Activated(order.group, order.permit.epoch, False, msg("not in this node's configuration")))
            return
        track = self.tracks[order.group]
        if order.group in self._held:
            self._held[order.group] = order if track.phase == IDLE else None
            if track.phase == IDLE:
                return
        self.carry_out(track, track.activate(order.permit.epoch, order.dispensable))

    def restart(self, order: Restart, cause: str = RESOURCE_RESTART) -> None:
        """Restart a resource and its dependents in order.

        The service manager's own restart could stop a pool while its zone still runs.
        """
        self._tasks.start_task(self._restart(order, GROUP_RESTART if order.group_resources else cause))

    async def _restart(self, order: Restart, cause: str) -> None:
        group = self.tracks.get(order.group)
        refused = msg("the resource is not in this node's configuration")
        if group is not None and group.has_resource(order.resource):
            step = recovery_script.call_for_restart(group.group, order)
            await recovery_script.run_script(self.loop, self.log, step, self.variables)
            await self.wait_until(lambda: not self._is_restarting(order.group))
            if self.poller.last_error and self.collaborators.is_failing(order.group):
                # A restart suspends the checks, so it does not begin before the service manager can carry it out.
                await wait_until_async(lambda: not self.poller.last_error, RETRY_PERIOD_S, _FAILURE_POLL_S)
                has_recovered = not self.collaborators.is_failing(order.group)
                if has_recovered or self.poller.last_error:
                    reason = "" if has_recovered else self.poller.last_error
                    self.submit(Restarted(order.group, order.epoch, order.resource, has_recovered, reason))
                    return
                await self.wait_until(lambda: not self._is_restarting(order.group))
            track = self.tracks.get(order.group)
            if track is not None and track.phase == ACTIVE and track.has_resource(order.resource):
                self._begin_restart(track, order.epoch, order.resource, cause, order.group_resources)
                return
            refused = msg("its group is no longer online on this node")
        self.submit(Restarted(order.group, order.epoch, order.resource, False, refused))

    def _begin_restart(
        self, track: GroupStateMachine, epoch: int, resource: str, cause: str, others: tuple[str, ...] = ()
    ) -> None:
        self.variables.record_restart(track.group.name, cause)
        self.stop_first_layer(track, track.restart(epoch, resource, others))

    def repeat_stops(self, group: str, resources: Collection[str]) -> None:
        """Run the stops of these resources again, if they are off on request."""
        self.tracks[group].repeat_stops(resources)
        self.snapshots.refresh(group)
        self.poller.begin_fast_polls()

    async def accept_stop(self, group: str, resource: Resource) -> None:
        """Take an operator's confirmation in place of the proof of a resource's stop. Raises SundogError."""
        track = self.tracks[group]
        # Nothing is awaited before these, so that they cannot apply to a later start.
        self.host.remove_marker(track.group, resource)
        self.direct_stopper.confirmed.add(resource.unit(group))
        await in_thread(self.loop, partial(self.host.accept_stop, track.group, resource))
        if self.tracks.get(group) is not track:
            return  # a change has removed or replaced the group, which had stopped
        track.record_accepted_stop(resource.name)
        self.repeat_stops(group, [unit.resource for unit in track.on_request.failures])
        self.carry_out(track, [])

    def start_suspended(self, group: str, epoch: int, resource: str) -> None:
        self.variables.record_restart(group, codes.ONLINE_REQUESTED)
        self.carry_out(self.tracks[group], self.tracks[group].start_withheld(epoch, resource))

    def pause(
        self, group: str, resources: Sequence[str], removed: Collection[str] = (), leaving: Collection[str] = ()
    ) -> None:
        """Stop these resources of a running group. They start again with `resume` or `reconfigure`."""
        track = self.tracks[group]
        # The previous change may have ended with a method's outcome, which no poll has followed yet.
        self.carry_out(track, track.finish_additions())
        self.variables.record_restart(group, RECONFIGURED)
        self.stop_first_layer(track, track.pause(resources, removed, leaving))

    def resume(self, group: str) -> None:
        self.carry_out(self.tracks[group], self.tracks[group].resume())

    def is_settled(self, group: str) -> bool:
        """Return whether no start or stop of the group is in progress or being prepared."""
        is_preparing = group in self._stops and self._stops[group].is_preparing
        return self.tracks[group].awaited_phase in (IDLE, HELD, ACTIVE, PAUSED) and not is_preparing

    def _is_restarting(self, group: str) -> bool:
        """Return whether part of the group is already restarting, paused or starting again."""
        return group in self.tracks and self.tracks[group].phase in (RESTARTING, PAUSED, RETURNING)

    def deactivate(self, order: Deactivate) -> None:
        if order.group not in self.tracks:
            # A group is removed from the configuration only while offline, so none of its units can be running.
            self.submit(Deactivated(order.group, order.epoch, True))
            return
        track = self.tracks[order.group]
        if order.group in self._held:
            self._held[order.group] = None
            is_confirming = order.group in self._stops and not self._stops[order.group].has_ended
            # A running group is also held if its units could not be defined.
            if track.phase == IDLE and not is_confirming:
                self.submit(Deactivated(order.group, order.epoch, True))
                return
        if track.phase == PAUSED and order.graceful:
            # An aborted stop would start units that are being rewritten.
            self.submit(
                Deactivated(order.group, order.epoch, False, msg("its resources are being changed"), aborted=True)
            )
            return
        if order.group in self._stops:
            self._stops[order.group].cancel()
        self._stops[order.group] = GroupStop(self, track, order)
        self._stops[order.group].begin(self._tasks)

    def stop_first_layer(self, track: GroupStateMachine, units: tuple[Unit, ...], is_permanent: bool = False) -> None:
        """Make the first request of the stop that the state machine has just begun, and watch it while it lasts."""
        step = track.stop_step
        self.requests.stop(track.group.name, units, is_permanent)
        self.snapshots.publish(track.group.name)
        self._tasks.start_task(
            self.stop_checker.watch_stop(
                track.group,
                lambda: track.is_under_way(step),
                lambda reason: self.carry_out(track, track.fail_hopeless_stop(reason)),
            )
        )

    def find_unit(self, name: str) -> Unit:
        """Return the unit that a method names. A method that was run by hand gets a unit of no group."""
        return self.manager.unit_of(name) or Unit("")

    def record_permit(self, group: str, resource: str) -> None:
        """Record that a start method has been granted its permit."""
        if group in self.tracks:
            self.tracks[group].record_permit(resource)
            self.requests.stopped.difference_update(self.tracks[group].list_units([resource]))
            self.direct_stopper.confirmed.difference_update(self.tracks[group].list_units([resource]))
            self.snapshots.publish(group, MethodReport(resource, "start"))

    def command_variables(self, group: str, name: str, method: str) -> dict[str, str]:
        """Return the variables of a resource's start or stop command; nothing if its type runs no such command."""
        track = self.tracks.get(group)
        resource = track.group.find_resource(name) if track else None
        if track is None or resource is None or not load_type_or_defaults(resource.type).RUNS_COMMANDS:
            return {}
        phase = self.snapshots.latest[group].find_phase(name)
        if method == "stop":
            unordered = {ACTIVE: SMF_RESTART, ACTIVATING: codes.FAILED, IDLE: UNKNOWN}
            cause = unordered.get(phase, self.variables.stop_cause(group))
            if resource.unit(group) in track.on_request.off and phase != DEACTIVATING:
                cause = codes.OFFLINE_REQUESTED
            return self.variables.for_stop(track.group, resource, cause)
        local_causes = {ACTIVATING: "", RETURNING: self.variables.return_cause(group)}
        cause = RECONFIGURED if track.is_being_added(name) else local_causes.get(phase, SMF_RESTART)
        if resource.unit(group) in track.on_request.resuming:
            cause = codes.ONLINE_REQUESTED
        return self.variables.for_start(track.group, resource, cause)

    async def stop_variables(self, group: str, name: str) -> dict[str, str]:
        """Return the variables for a stop method.

        A host that shuts down may run the method before a poll has revealed the shutdown.
        """
        track = self.tracks.get(group)
        variables = self.command_variables(group, name, "stop")
        if track is None or not variables or track.phase not in (ACTIVE, ACTIVATING, RETURNING):
            return variables
        definition = track.group
        try:
            query = self._shutdown_query.is_stopped_by_shutdown(definition.unit)
            is_shutdown = await asyncio.wait_for(query, _SHUTDOWN_QUERY_TIMEOUT_S)
        except (TimeoutError, SundogError):  # the stop matters more than its cause
            is_shutdown = self.shutting_down.is_set()
        if not is_shutdown:
            return variables
        resource = next(candidate for candidate in definition.resources if candidate.name == name)
        return self.variables.for_stop(definition, resource, codes.SHUTDOWN)

    async def stop_waits_for(self, unit: Unit, group: str) -> tuple[str, ...]:
        """Return the resources that a stop method must wait for (daemon/groups/external_stops.py). Raises
        SundogError.
        """
        track = self.tracks.get(group)
        above: tuple[str, ...] = ()
        if unit not in self._making_way:
            await self.resource_commands.examine(unit)
        if track is not None and unit in track.names and not track.has_disabled(unit):
            above = active_dependents(track, unit, await self.loop.run_in_executor(self.pool, self.manager.states))
        if track is None or not above:
            self._making_way.discard(unit)
            return ()
        if unit in self._making_way and track.phase == ACTIVE:
            self._making_way.discard(unit)
            remedy = platforms.current().commands.explain(self.manager.name_of(track.group.unit))
            raise SundogError(msg("{above} of group {group} did not stop", above=", ".join(above), group=group), remedy)
        if track.phase == ACTIVE:
            self._making_way.add(unit)
            self._begin_restart(track, track.epoch, track.names[unit], SMF_RESTART)
        elif track.is_starting and unit not in self._making_way:
            self.carry_out(track, track.interrupt_start(unit))
        return above

    def record_outcome(self, unit: Unit, group: str, method: str, ok: bool, error: str, refused: bool = False) -> bool:
        """Record the outcome of a method. `refused` means that a start had no permit.

        Return False if a failed method must not be retried, because the coordinator takes the next step.
        """
        track = self.tracks.get(group)
        if track is None:
            return True
        was_ordered = track.is_stopping
        if method == "stop" and track.unproven:
            self._update_facts(track)
        if was_ordered and method == "stop":
            self.requests.record_accepted_stop(group)
        self.snapshots.publish(group, MethodReport(unit.resource, method, ok, error, refused))
        self.carry_out(track, track.record_outcome(unit, method, ok, error, refused))
        if method == "start" and not ok and not refused:
            self.service_watch.read_soon()  # a service of the host may explain the failure
            self.poller.begin_fast_polls()  # the unit fails only when the method has exited
        snapshot = self.snapshots.latest[group]
        # The group's unit cannot start, so its outcome will not end the operation.
        is_partial_start = track.is_starting and (snapshot.failures or snapshot.late_starts)
        if not ok or (method == "stop" and was_ordered) or is_partial_start:
            self.poller.follow_outcome()
        elif self._is_group_unit_changing(track, unit, method):
            self.poller.begin_fast_polls()
        return track.may_retry_stop(unit) if method == "stop" else not track.has_disabled(unit)

    def _is_group_unit_changing(self, track: GroupStateMachine, unit: Unit, method: str) -> bool:
        """Return whether the group's unit may change its state after this method, without an outcome that says so."""
        if track.on_request.resuming and method == "start":
            return True
        if self.manager.has_group_methods and not track.on_request.off:  # otherwise the group's unit does not run
            return method == "stop" and unit == track.group.unit and track.phase == ACTIVE
        # A stop that the coordinator has not ordered may be the first sign that the host shuts down.
        return track.is_starting if method == "start" else track.phase == ACTIVE

    def hold(self, groups: Iterable[str] = ()) -> None:
        """Delay the starts of these groups until the next call, and begin the starts that were delayed before.

        A group that is active here is not affected until it has stopped.
        """
        waiting = self._held
        self._held = dict.fromkeys(groups)
        for order in waiting.values():
            if order is not None:
                self.activate(order)

    def refuse_held(self, reason: str) -> None:
        """Fail the delayed starts, so that another node can start those groups."""
        for group, order in list(self._held.items()):
            if order is not None:
                self._held[group] = None
                self.submit(Activated(group, order.permit.epoch, False, reason))

    def reconfigure(self, cluster: Cluster) -> None:
        """Switch to a new configuration. Active groups and unchanged groups keep their tracked state."""
        old = self.tracks
        self.tracks = {}
        for name, group in cluster.groups.items():
            same = name in old and (old[name].phase != IDLE or old[name].group.resources == group.resources)
            self.tracks[name] = old[name] if same else GroupStateMachine(group, self._wording)
            self.tracks[name].preset_stopped_on_request(self.collaborators.list_stopped(name))
        self.snapshots.refresh(*old, *self.tracks)
        for name, track in self.tracks.items():
            self.carry_out(track, track.reconfigure(cluster.groups[name]))
        self.service_watch.read_soon()

    def states(self, group: str) -> dict[str, str]:
        """Return the state of each resource at the last poll."""
        return self.tracks[group].resource_states() if group in self.tracks else {}

    def start_error(self, group: str) -> dict[str, str]:
        """Return the status field that explains why a resource of the running group has failed, if one has."""
        error = self.tracks[group].start_error() if group in self.tracks else ""
        return {"start_error": error} if error else {}

    def lingering(self, group: str) -> Mapping[str, str]:
        """Return, by resource, the processes that the stop in progress is waiting for."""
        return self.stop_checker.lingering.get(group, {})

    def describe_progress(self, group: str, adoptable: Collection[str] = ()) -> str:
        """Describe the starts and stops that are running for the group, or return ""."""
        return self.tracks[group].describe_progress(adoptable)

    def find_kill_time(self, group: str, resource: str) -> float | None:
        """Return when the processes that the resource's stop leaves will be killed, or None if it is not stopping."""
        return self.tracks[group].killed_at(resource)

    def active(self) -> tuple[str, ...]:
        """Return the groups that have, or may have, active resources on this node."""
        return tuple(name for name, track in self.tracks.items() if track.phase != IDLE)

    def _is_left_to_operator(self, unit: Unit) -> bool:
        track = self.tracks.get(unit.group)
        return track is not None and (
            unit in track.on_request.off | track.on_request.resuming or unit.resource in track.starts.suspended
        )

    async def stop_all(self) -> None:
        """Stop every group that is active here without consulting the leader, and wait until none is active.

        A group whose stop is unproven stays active, and is not waited for.
        """
        self.force_stops()
        for track in self.tracks.values():
            if track.phase not in (IDLE, DEACTIVATING):
                self.deactivate(_order_shutdown(track))
        await self.wait_until(
            lambda: all(
                track.phase == IDLE or (track.phase == HELD and track.unproven) for track in self.tracks.values()
            )
        )

    def force_stops(self) -> None:
        """Finish each graceful stop by force, even if it is being aborted: a shutdown must start nothing again."""
        for track in self.tracks.values():
            if track.has_graceful_stop:
                self.deactivate(_order_shutdown(track))

    async def wait_until(self, condition: Callable[[], bool]) -> None:
        """Wait until `condition` is true. It is tested whenever a group makes progress."""
        while not condition():
            if self._progress is None or self._progress.done():
                self._progress = self.loop.create_future()
            await self._progress

    def close(self) -> None:
        self.poller.close()
        self._tasks.cancel()

    # ---- facts from other components

    def set_suspended(self, group: str, resources: AbstractSet[str]) -> None:
        self.tracks[group].set_suspended(resources)
        self.snapshots.refresh(group)

    def follow_stop_records(self) -> None:
        """Apply a change of the resources that are stopped on request. The next poll stops or starts them."""
        for name, track in list(self.tracks.items()):
            track.set_halted(self.collaborators.list_halted(name))
            stopped = self.collaborators.list_stopped(name)
            if set(stopped) != set(track.on_request.names):
                track.set_stopped_on_request(stopped)
                self.snapshots.refresh(name)
                self.loop.call_soon(self.snapshots.publish, name)  # the core may be in the middle of a step
                if track.phase != IDLE:
                    self.poller.begin_fast_polls()

    def set_timeout_multipliers(self, factors: Mapping[str, float]) -> None:
        for name, track in self.tracks.items():
            track.set_timeout_multiplier(factors.get(name, 1.0))
        self.snapshots.refresh(*self.tracks)

    def limit_stops_in_zones(self, limit_s: float) -> None:
        """Set the time in which resources in zones must stop, because the node now has a deadline for its shutdown."""
        for track in self.tracks.values():
            track.limit_stops_in_zones(limit_s)

    def set_reset_near(self, is_near: bool) -> None:
        """Record whether failfast is about to end the host's shutdown."""
        for track in self.tracks.values():
            track.set_reset_near(is_near)

    def record_service_method(self, group: str, resource: str, is_running: bool, is_refresh: bool = False) -> None:
        """Record whether a method runs for the host's service that this resource represents."""
        if group in self.tracks:
            self.tracks[group].record_service_method(resource, is_running, is_refresh)
        self.snapshots.refresh(group)

    def withhold(self, group: str, resource: str, reason: str) -> bool:
        """Keep a resource stopped while its group stays online. Return False if either has yet to start."""
        is_withheld = group in self.tracks and self.tracks[group].withhold(resource, reason)
        self.snapshots.refresh(group)
        if is_withheld:  # the refusal disables the unit, which no later coordinator may take as a request
            self.resource_commands.follow_step(Step(self.snapshots.latest[group]))
        return is_withheld

    def end_withholding(self, group: str, resource: str) -> None:
        if group in self.tracks:
            self.tracks[group].end_withholding(resource)
        self.snapshots.refresh(group)

    def take_unreported_failures(self, group: str) -> Sequence[Event]:
        """Return an event for each failed unit that the core does not know of. The caller must submit them."""
        return self.tracks[group].report_failed_unit()

    # ---- the results of requests and polls

    def _follow_request(self, group: str) -> None:
        if group in self.tracks and self.tracks[group].is_stopping:
            self.poller.follow_stop_request()

    def _handle_request_failure(self, group: str, error: SundogError, enabling: bool) -> None:
        self.log("SVCADM-FAILED", "error", msg("group {group}: {error}", group=group, error=error), group=group)
        if group in self.tracks:
            self.carry_out(
                self.tracks[group], self.tracks[group].handle_request_failure(self.loop.time(), str(error), enabling)
            )

    def _apply_states(self, began_at: float, states: UnitStates) -> None:
        self.polled_states = states
        for name, track in list(self.tracks.items()):
            if self.requests.have_ended(name, began_at):
                self._update_facts(track)
                self.carry_out(track, track.handle_poll(self.loop.time(), states))
        self.service_watch.follow_poll()

    def _update_facts(self, track: GroupStateMachine) -> None:
        """Give the state machine the facts that the states of the units do not show."""
        name = track.group.name
        is_wanted = self.collaborators.is_wanted(name)
        track.record_ledger(is_wanted, self.collaborators.has_newest_ledger())
        if track.has_stop_step or track.on_request.off or track.unproven:
            track.record_markers(self.host.list_unproven(self.collaborators.without_released(track.group)))
        if track.has_stop_step:
            track.record_stop_cause(not is_wanted or self.variables.stop_cause(name) in _REQUESTED_STOPS)

    def carry_out(self, track: GroupStateMachine, actions: list[GroupAction]) -> None:
        self.snapshots.publish(track.group.name)
        unproven = _list_missing_proofs(track)
        if unproven != self._reported_unproven.get(track.group.name, ()):
            self._reported_unproven[track.group.name] = unproven
            self.submit(ProofsMissing(track.group.name, unproven))
        for action in actions:
            if isinstance(action, Enable):
                self.requests.start(track.group.name, action.units)
            elif isinstance(action, Disable):
                if action.why:
                    command = platforms.current().commands.stop(" ".join(map(self.manager.name_of, action.units)))
                    self.log(
                        "DISABLED-HERE",
                        "notice",
                        msg("{command}: {why}", command=command, why=action.why),
                        group=track.group.name,
                    )
                self.requests.stop(track.group.name, action.units, action.lasting)
            elif isinstance(action, (ResourceAdded, ResourcesResumed, ServiceAwaited)):
                self.log(*action.journal_entry(track.group.name), group=track.group.name)
            elif isinstance(action, DirectStop):
                self._tasks.start_task(self._run_direct_stops(track, action))
            elif isinstance(action, OperatorDisabled):
                self.poller.end_fast_polls()
                self._last_commands[action.group] = action
                self._examined_commands += 1
                self._tasks.start_task(self._handle_operator_disable(track, action))
            elif isinstance(action, OperatorEnabled):
                self._last_commands[action.group] = action
                self._submit_operator_request(action, "online", action.group)
            elif isinstance(action, Deactivated):
                self._stops[action.group].take_result(action)
            else:
                self.submit(action)
        # An operation is detached without any action.
        if self._progress is not None and not self._progress.done():
            self._progress.set_result(None)

    def _submit_operator_request(self, event: Event, request: str, group: str) -> None:
        program = platforms.current().commands.program()
        self.log(
            "ASKED",
            "notice",
            msg(
                "requested with {program}: {request} {group}",
                program=program,
                request=describe_request(request),
                group=group,
            ),
            group=group,
        )
        self.submit(event)

    async def _handle_operator_disable(self, track: GroupStateMachine, finding: OperatorDisabled) -> None:
        """Take a stopped group offline in the whole cluster, unless a shutdown of the host has stopped it."""
        try:
            if not await self.loop.run_in_executor(self.pool, self.manager.is_coordinator_disabled):
                if self._last_commands[finding.group] is finding:
                    self._submit_operator_request(finding, "offline", finding.group)
                    self.loop.call_later(GIVE_UP_AFTER_S, self._repeat_unheard_disable, track)
                return
            self.shutting_down.set()
            self.loop.call_later(_ORDER_ARRIVES_S, self._follow_host_stop, track)
        except SundogError as error:
            self.log("SVCS-FAILED", "error", str(error))
        finally:
            self._examined_commands -= 1
        track.forget_operator_disable()

    def _follow_host_stop(self, track: GroupStateMachine) -> None:
        """Show the group as stopping, so that its checks end. The host does not wait for a leader's order."""
        track.record_stop_by_host()
        self.snapshots.publish(track.group.name)

    async def pass_on_commands(self, group: str) -> None:
        """Pass on an operator's command for the group's unit, ahead of a request that has come after it."""
        asked_at = self.loop.time()

        def is_passed_on() -> bool:
            track = self.tracks.get(group)
            if track is None:
                return True
            if track.states.get(track.group.unit, UnitStatus(STOPPED)).in_transition:
                self.poller.begin_fast_polls()
                return False
            is_outdated = self.manager.recall_states() is None and self.poller.poll_if_older(asked_at, lambda: None)
            return not is_outdated and not self._examined_commands

        await wait_until_async(is_passed_on, host_speed.scale(_COMMANDS_S), _COMMANDS_POLL_S)

    async def examine_commands(self) -> None:
        """Wait until each command that the service manager has carried out for a resource has been examined."""
        is_polled = asyncio.Event()
        if self.manager.recall_states() != self.polled_states and self.poller.poll_if_older(
            self.loop.time(), is_polled.set
        ):
            await is_polled.wait()
        while any(track.questioned for track in self.tracks.values()):
            await asyncio.sleep(_COMMANDS_POLL_S)

    def _follow_resource_command(self, group: str) -> None:
        if self.tracks[group].phase == ACTIVE:
            self.variables.record_restart(group, SMF_RESTART)
        self.snapshots.publish(group)

    def _repeat_unheard_disable(self, track: GroupStateMachine) -> None:
        """Have the next poll repeat a request that has expired without a leader, if the unit is still disabled."""
        if not self.collaborators.has_leader():
            track.forget_operator_disable()

    async def _run_direct_stops(self, track: GroupStateMachine, order: DirectStop) -> None:
        reason, resource, final, detail, is_unproven = await self.direct_stopper.stop_resources(track.group, order)
        result = StopResult(not reason, reason, final, is_unproven)
        self._update_facts(track)
        self.carry_out(track, track.finish_stop_order(order, result, resource, detail))
