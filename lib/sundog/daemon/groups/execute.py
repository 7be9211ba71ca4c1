"""Carries out the core's group orders through SMF, and reports the results as events.

Orders go out through svcadm. A start is one svcadm call for the whole group, and a stop is one call for each layer
(daemon/groups/stopping.py). The methods report their own outcomes, and polling reveals everything else.

A poll is one svcs call for all of Sundog's instances. It runs every second, and sooner when a change is expected: after
a method's outcome, and at short, bounded intervals while a group stops.
"""

import asyncio
from concurrent.futures import Executor
from functools import partial
from typing import Any, Callable, Coroutine, Iterable, Mapping, Optional, Sequence

from sundog.config.model import Cluster, Group
from sundog.core.ledger.effects import Activate, Deactivate, Restart
from sundog.core.ledger.events import Activated, Deactivated, Event, OperatorDisabled, OperatorEnabled, Restarted
from sundog.daemon.groups import steps
from sundog.daemon.groups.attend import Attendant, Obstacles, Questions
from sundog.daemon.groups.findings import Added, Disable, Enable, Finding, Resumed, Seen, Sweep, needing
from sundog.daemon.groups.stopping import REFUSED_S
from sundog.daemon.groups.track import ACTIVE, DEACTIVATING, IDLE, PAUSED, RESTARTING, RETURNING, Track
from sundog.daemon.groups.unordered import running_above
from sundog.daemon.tasks import Tasks, in_thread
from sundog.errors import SundogError
from sundog.kinds import CommandAbsent, CommandRefused
from sundog.resource.parts import precheck as prechecks
from sundog.solaris.contract import NotEnded
from sundog.solaris.run import CommandMissing, CommandNotRun
from sundog.solaris.smf import Restarter

LOOK_EACH_S = 1.0
_STOPPING_STEPS_S = (0.02, 0.03, 0.05, 0.05, 0.1, 0.15, 0.25)
_AFTER_OUTCOME_S = 0.01
#: After a group instance stops without an order, SMF is polled quickly for this long, to see if an operator disabled
#: it.
_WONDER_S = 0.5
_WONDER_EACH_S = 0.05

Tell = Callable[..., None]


def _finds_nothing(order: Sweep, resource: str, error: SundogError) -> bool:
    """Return whether a stop command failed because there was nothing to stop.

    A command that never ran proves nothing.
    """
    return (isinstance(error, CommandRefused) and resource in order.unheard) or (
        isinstance(error, CommandAbsent) and resource in order.stranded
    )


class Smf(Questions):
    """The SMF operations that are needed to carry out orders. Each call blocks and may raise SundogError."""

    def states(self) -> Mapping[str, Seen]:
        raise NotImplementedError

    def explanation(self, fmris: list[str]) -> str:
        """Return the output of `svcs -x` for these instances."""
        return ""

    def restarter(self, fmris: Sequence[str]) -> Mapping[str, Restarter]:
        """Return svc.startd's restarter properties of these instances, which may also be services of the host."""
        return {}

    def refresh(self, fmri: str) -> None:
        raise NotImplementedError

    def enable(self, fmris: tuple[str, ...]) -> None:
        raise NotImplementedError

    def disable(self, fmris: tuple[str, ...], lasting: bool) -> None:
        raise NotImplementedError

    def dry_start(
        self, cluster: Cluster, node: str, groups: Sequence[Group], known: Mapping[str, Mapping[str, str]]
    ) -> dict[str, list[str]]:
        """Return, by group, the prerequisites that this host lacks to start and monitor it. Changes nothing."""
        return {}

    def precheck(self, plans: Sequence[prechecks.Planned], files: Mapping[str, str]) -> list[prechecks.Finding]:
        """Return the problems, beyond those of `dry_start`, that would fail the starts of these resources.

        Changes nothing.
        """
        return []

    def coordinator_disabled(self) -> bool:
        """Return whether this daemon is being stopped for good: by an operator, a milestone change or a host shutdown.

        A host shutdown disables the daemon last, after all services that depend on it.
        """
        raise NotImplementedError


class Execution:
    """Starts, stops and tracks all groups of this node.

    `submit` passes an event to the core. `sweep` stops one resource directly, without SMF, and blocks.
    """

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        pool: Executor,
        smf: Smf,
        cluster: Cluster,
        submit: Callable[[Event], None],
        log: Tell,
        sweep: Callable[[str, str], None],
    ) -> None:
        self.loop = loop
        self.pool = pool
        self.smf = smf
        self.happen = submit
        self.tell = log
        self.sweep = sweep
        self.tracks = {name: Track(group) for name, group in cluster.groups.items()}
        self._ready_at: dict[str, float] = {}  # polls that began before this time are stale for the group
        self._pending: dict[str, int] = {}  # number of unfinished svcadm calls
        self._locks: dict[str, asyncio.Lock] = {}
        self._sweeps: dict[str, asyncio.Lock] = {}  # a stop that supersedes another waits for that one's direct stops
        self._look: Optional[asyncio.TimerHandle] = None
        self._looking = False
        self._rested_at = 0.0  # a pause as long as the last poll leaves CPU time for the methods
        self._again = False
        self._step = 0
        self._looked_at = float("-inf")  # start time of the last finished poll
        self._after_look: Optional[Callable[[], None]] = None
        self._wonder_until = 0.0
        self.goes_down = asyncio.Event()  # set when the host shuts down or this daemon is disabled
        self._tasks = Tasks(loop, "carrying out an order")
        self._trouble = ""
        self._attendant = Attendant(loop, smf)
        self._attends: "dict[str, asyncio.Task[None]]" = {}  # by group: the checks of its stop
        self._preparations: "dict[str, asyncio.Task[None]]" = {}  # those checks that precede a stop
        # groups whose instances are being changed, with any waiting start
        self._held: dict[str, Optional[Activate]] = {}
        self._making_way: set[str] = set()  # instances whose waiting stop method has caused a restart
        self._further: "Optional[asyncio.Future[None]]" = None
        #: Confirms a stop that SMF has finished. Takes the group and whether the stop was graceful
        #: (daemon/strays/confirm.py).
        self.confirmation: Callable[[Group, bool], Optional[Coroutine[Any, Any, str]]] = lambda group, gentle: None
        self._confirming: "dict[str, asyncio.Future[str]]" = {}

    # ---- orders

    async def adopt(self, assigned: Mapping[str, str]) -> dict[str, str]:
        """Begin polling, and return the state of each group that already runs here.

        `assigned` is as in `Node.assigned`.
        """
        states = await self.loop.run_in_executor(self.pool, self.smf.states)
        adopted = {name: track.adopt(states, assigned.get(name)) for name, track in self.tracks.items()}
        self._look_in(LOOK_EACH_S)
        return {name: state for name, state in adopted.items() if state is not None}

    def learned(self, assigned: Mapping[str, str]) -> None:
        """Adopt the idle groups that may be active here according to the first ledger received after `adopt`."""
        for name, track in self.tracks.items():
            if name in assigned and track.phase == IDLE:
                track.adopt(track.states, assigned[name])

    def activate(self, order: Activate) -> None:
        if order.group not in self.tracks:
            self.happen(Activated(order.group, order.permit.epoch, False, "not in this node's configuration"))
            return
        track = self.tracks[order.group]
        if order.group in self._held:
            self._held[order.group] = order if track.phase == IDLE else None
            if track.phase == IDLE:
                return
        self._found(track, track.activate(order.permit.epoch))

    def restart(self, order: Restart) -> None:
        """Restart a resource and its dependents in order.

        SMF's own restart would stop a pool while its zone still runs.
        """
        self._tasks.begin(self._restart(order))

    async def _restart(self, order: Restart) -> None:
        group = self.tracks.get(order.group)
        refused = "the resource is not in this node's configuration"
        if group is not None and group.knows(order.resource):
            await steps.before(self.loop, self.tell, steps.restart(group.group, order))
            await self.until(lambda: not self._is_again(order.group))
            track = self.tracks.get(order.group)
            if track is not None and track.phase == ACTIVE and track.knows(order.resource):
                self._begin_restart(track, order.epoch, order.resource)
                return
            refused = "its group is no longer online on this node"
        self.happen(Restarted(order.group, order.epoch, order.resource, False, refused))

    def _begin_restart(self, track: Track, epoch: int, resource: str) -> None:
        self._svcadm(track.group.name, self._disable, track.restart(epoch, resource))
        preparation = self._preparations.get(track.group.name)
        if preparation is None or preparation.done():  # otherwise the pending stop of the group would be lost
            self._attend(track)

    def pause(self, group: str, resources: Sequence[str]) -> None:
        """Stop these resources of a running group. They start again with `resume` or `reconfigure`."""
        track = self.tracks[group]
        self._svcadm(group, self._disable, track.pause(resources))
        self._attend(track)

    def resume(self, group: str) -> None:
        self._found(self.tracks[group], self.tracks[group].resume())

    def is_settled(self, group: str) -> bool:
        """Return whether no start or stop of the group is in progress or being prepared."""
        track = self.tracks[group]
        preparation = self._preparations.get(group)
        return not (track.stops or track.rises) and (preparation is None or preparation.done())

    def _is_again(self, group: str) -> bool:
        """Return whether part of the group is already restarting, paused or starting again."""
        return group in self.tracks and self.tracks[group].phase in (RESTARTING, PAUSED, RETURNING)

    def deactivate(self, order: Deactivate) -> None:
        if order.group not in self.tracks:
            # A group is removed from the configuration only while offline, so none of its instances can be running.
            self.happen(Deactivated(order.group, order.epoch, True))
            return
        track = self.tracks[order.group]
        if order.group in self._held:
            self._held[order.group] = None
            if track.phase == IDLE:  # a running group is also held if svccfg has failed
                self.happen(Deactivated(order.group, order.epoch, True))
                return
        if track.phase == PAUSED and order.graceful:
            # An aborted stop would start instances that are being rewritten.
            self.happen(Deactivated(order.group, order.epoch, False, "its resources are being changed", aborted=True))
            return
        step = steps.stop(track.group, order.cause)
        if track.phase == ACTIVE and (order.graceful or step is not None):
            self._attend(track, self._prepare(track, order, step))
            self._preparations[order.group] = self._attends[order.group]
        else:
            self._stop(track, order)

    def _stop(self, track: Track, order: Deactivate) -> None:
        if order.group in self._confirming:
            self._confirming.pop(order.group).cancel()
        self._svcadm(order.group, self._disable, track.deactivate(order.epoch, order.graceful))
        self._attend(track)

    async def _prepare(self, track: Track, order: Deactivate, step: Optional[steps.Step]) -> None:
        """Run the recovery script, then stop the group.

        A graceful stop does not begin if it is known that it would fail.
        """
        await steps.before(self.loop, self.tell, step)
        obstacles = await self._attendant.before(track.group) if order.graceful else Obstacles("", [])
        if obstacles.lost:
            self._found(track, track.lost(order.epoch, obstacles.lost))
        elif obstacles.holders:
            self._found(track, track.kept(order.epoch, ", ".join(obstacles.holders)))
        else:
            self._stop(track, order)

    def _attend(self, track: Track, before: "Optional[Coroutine[Any, Any, None]]" = None) -> None:
        """Begin the checks for a stop that is starting or being prepared, and cancel those of any earlier stop of the
        group.
        """
        name = track.group.name
        old = self._attends.pop(name, None)
        if old is not None and old is not asyncio.current_task():
            old.cancel()
        self._attends[name] = self._tasks.begin(
            before
            or self._attendant.meanwhile(
                track.group, lambda: track.stops, lambda reason: self._found(track, track.hopeless(reason))
            )
        )

    def permitted(self, group: str, resource: str) -> None:
        """Record that a start method has been granted its permit."""
        if group in self.tracks:
            self.tracks[group].permitted(resource)

    async def stop_waits_for(self, fmri: str, group: str) -> tuple[str, ...]:
        """Return the resources that a stop method must wait for (daemon/groups/unordered.py). Raises SundogError."""
        track = self.tracks.get(group)
        above: tuple[str, ...] = ()
        if track is not None and fmri in track.names and not track.has_disabled(fmri):
            above = running_above(track, fmri, await self.loop.run_in_executor(self.pool, self.smf.states))
        if track is None or not above:
            self._making_way.discard(fmri)
            return ()
        if fmri in self._making_way and track.phase == ACTIVE:
            self._making_way.discard(fmri)
            raise SundogError(f"{', '.join(above)} of group {group} did not stop", f"svcs -x {track.group.instance}")
        if track.phase == ACTIVE:
            self._making_way.add(fmri)
            self._begin_restart(track, track.epoch, track.names[fmri])
        elif track.rises and fmri not in self._making_way:
            self._found(track, track.interrupted(fmri))
        return above

    def outcome(self, fmri: str, group: str, method: str, ok: bool, error: str, refused: bool = False) -> bool:
        """Record the outcome of a method. `refused` means that a start had no permit.

        Return False if a failed method must not be retried, because its failure aborts a graceful stop.
        """
        track = self.tracks.get(group)
        if track is None:
            return True
        was_ordered = track.stops
        self._found(track, track.outcome(fmri, method, ok, error, refused))
        if not ok or (method == "stop" and was_ordered):
            self._step = 0
            self._look_in(_AFTER_OUTCOME_S)
        elif method == "stop" and fmri == track.group.instance and track.phase == ACTIVE:
            self._wonder_until = self.loop.time() + _WONDER_S
            self._look_in(_AFTER_OUTCOME_S)
        return not (track.gentle and method == "stop")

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
                self.happen(Activated(group, order.permit.epoch, False, reason))

    def reconfigure(self, cluster: Cluster) -> None:
        """Switch to a new configuration. Active groups and unchanged groups keep their tracked state."""
        old = self.tracks
        self.tracks = {}
        for name, group in cluster.groups.items():
            same = name in old and (old[name].phase != IDLE or old[name].group.resources == group.resources)
            track = self.tracks[name] = old[name] if same else Track(group)
            self._found(track, track.follow(group))

    def states(self, group: str) -> dict[str, str]:
        """Return the state of each resource at the last poll."""
        return self.tracks[group].resource_states() if group in self.tracks else {}

    def start_error(self, group: str) -> dict[str, str]:
        """Return the status field that explains why a resource of the running group is in maintenance, if one is."""
        error = self.tracks[group].start_error() if group in self.tracks else ""
        return {"start_error": error} if error else {}

    def lingering(self, group: str) -> Mapping[str, str]:
        """Return, by resource, the processes that the stop in progress is waiting for."""
        return self._attendant.lingering.get(group, {})

    def active(self) -> tuple[str, ...]:
        """Return the groups that have, or may have, active resources on this node."""
        return tuple(name for name, track in self.tracks.items() if track.phase != IDLE)

    async def stop_all(self) -> None:
        """Stop every group that is active here without consulting the leader, and wait until none is active."""
        for name, track in self.tracks.items():
            if track.phase not in (IDLE, DEACTIVATING):
                self.deactivate(Deactivate(name, track.epoch, "the coordinator is stopped on this node"))
        await self.until(lambda: not self.active())

    async def until(self, condition: Callable[[], bool]) -> None:
        """Wait until `condition` is true. It is tested whenever a group makes progress."""
        while not condition():
            if self._further is None or self._further.done():
                self._further = self.loop.create_future()
            await self._further

    def close(self) -> None:
        if self._look is not None:
            self._look.cancel()
        self._tasks.cancel()

    # ---- svcadm

    def _svcadm(self, group: str, call: Callable[[tuple[str, ...]], None], fmris: tuple[str, ...]) -> None:
        self._pending[group] = self._pending.get(group, 0) + 1
        self._tasks.begin(self._in_turn(group, call, fmris))

    async def _in_turn(self, group: str, call: Callable[[tuple[str, ...]], None], fmris: tuple[str, ...]) -> None:
        """Run one svcadm call. The calls for one group run one at a time, in the order in which they were queued."""
        async with self._locks.setdefault(group, asyncio.Lock()):
            try:
                await self.loop.run_in_executor(self.pool, call, fmris)
            except SundogError as error:
                self._failed(group, error, call == self._enable)
            self._pending[group] -= 1
            self._ready_at[group] = self.loop.time()
        track = self.tracks.get(group)
        if track is not None and track.stops:
            self._step = 0
            self._look_in(_STOPPING_STEPS_S[0])

    def _enable(self, fmris: tuple[str, ...]) -> None:
        self.smf.enable(fmris)

    def _disable(self, fmris: tuple[str, ...]) -> None:
        self.smf.disable(fmris, False)

    def _disable_for_good(self, fmris: tuple[str, ...]) -> None:
        self.smf.disable(fmris, True)

    def _failed(self, group: str, error: SundogError, enabling: bool) -> None:
        self.tell("SVCADM-FAILED", "error", f"group {group}: {error}", group=group)
        if group in self.tracks:
            self._found(self.tracks[group], self.tracks[group].order_failed(self.loop.time(), str(error), enabling))

    # ---- polling

    def _look_in(self, delay_s: float) -> None:
        """Make sure that a poll begins within `delay_s`."""
        if self._looking:
            self._again = self._again or delay_s < LOOK_EACH_S
            return
        at = max(self.loop.time() + delay_s, self._rested_at)
        if self._look is not None:
            if self._look.when() <= at:
                return
            self._look.cancel()
        self._look = self.loop.call_at(at, self._start_look)

    def look_if_older(self, at: float, then: Callable[[], None]) -> bool:
        """Return whether the states are older than `at`.

        If so, poll at once, and call `then` when the next poll has finished.
        """
        if self._looked_at >= at:
            return False
        self._after_look = then
        self._look_in(0.0)
        return True

    def _start_look(self) -> None:
        self._look = None
        self._looking = True
        self._tasks.begin(self._look_now())

    async def _look_now(self) -> None:
        began_at = self.loop.time()
        try:
            states = await self.loop.run_in_executor(self.pool, self.smf.states)
        except SundogError as error:
            if str(error) != self._trouble:
                self._trouble = str(error)
                self.tell("SVCS-FAILED", "error", self._trouble)
        else:
            self._trouble = ""
            self._seen(began_at, states)
        self._looking = False
        self._rested_at = self.loop.time() + min(self.loop.time() - began_at, LOOK_EACH_S)
        self._look_in(self._next_look_s())
        self._looked_at, then, self._after_look = began_at, self._after_look, None
        if then is not None:
            then()

    def _seen(self, began_at: float, states: Mapping[str, Seen]) -> None:
        for name, track in list(self.tracks.items()):
            if not self._pending.get(name) and began_at >= self._ready_at.get(name, 0.0):
                self._found(track, track.look(self.loop.time(), states))

    def _next_look_s(self) -> float:
        if self._again:
            self._again = False
            return _AFTER_OUTCOME_S
        if any(track.stops for track in self.tracks.values()):
            self._step += 1
            return _STOPPING_STEPS_S[min(self._step, len(_STOPPING_STEPS_S) - 1)]
        return _WONDER_EACH_S if self.loop.time() < self._wonder_until else LOOK_EACH_S

    def _found(self, track: Track, findings: list[Finding]) -> None:
        for finding in findings:
            if isinstance(finding, Enable):
                self._svcadm(track.group.name, self._enable, finding.fmris)
            elif isinstance(finding, Disable):
                if finding.why:
                    self.tell(
                        "DISABLED-HERE",
                        "notice",
                        f"svcadm disable {' '.join(finding.fmris)}: {finding.why}",
                        group=track.group.name,
                    )
                call = self._disable_for_good if finding.lasting else self._disable
                self._svcadm(track.group.name, call, finding.fmris)
            elif isinstance(finding, (Added, Resumed)):
                self.tell(*finding.line(track.group.name), group=track.group.name)
            elif isinstance(finding, Sweep):
                self._tasks.begin(self._sweep(track, finding))
            elif isinstance(finding, OperatorDisabled):
                self._wonder_until = 0.0
                self._tasks.begin(self._pass_on(track, finding))
            elif isinstance(finding, OperatorEnabled):
                self._asked(finding, "online", finding.group)
            elif isinstance(finding, Deactivated) and finding.ok:
                self._confirm_stop(track, finding)
            else:
                self.happen(finding)
        if findings and self._further is not None and not self._further.done():
            self._further.set_result(None)

    def _confirm_stop(self, track: Track, stopped: Deactivated) -> None:
        """Report a stop that SMF has finished to the core, once the probes confirm it."""
        confirmation = self.confirmation(track.group, track.was_gentle)
        if confirmation is None:
            self.happen(stopped)
            return
        self._confirming[stopped.group] = self.loop.create_task(confirmation)
        self._tasks.begin(self._await_confirmation(track, stopped, self._confirming[stopped.group]))

    async def _await_confirmation(self, track: Track, stopped: Deactivated, result: "asyncio.Future[str]") -> None:
        failure = await result
        if self._confirming.get(stopped.group) is result:
            del self._confirming[stopped.group]
            if failure:
                self._found(track, track.still_runs(failure))
            else:
                self.happen(stopped)

    def _asked(self, event: Event, request: str, group: str) -> None:
        self.tell("ASKED", "notice", f"requested with svcadm: {request} {group}", group=group)
        self.happen(event)

    async def _pass_on(self, track: Track, finding: OperatorDisabled) -> None:
        """Take a disabled group offline in the whole cluster, unless the host is shutting down, which disables every
        service.
        """
        try:
            if not await self.loop.run_in_executor(self.pool, self.smf.coordinator_disabled):
                self._asked(finding, "offline", finding.group)
                return
            self.goes_down.set()
        except SundogError as error:
            self.tell("SVCS-FAILED", "error", str(error))
        track.not_passed_on()

    async def _stopped_directly(self, group: str, resource: str) -> None:
        """Stop a resource without SMF. Raises SundogError.

        The stop is retried while the host cannot create a process, because that failure says nothing about the
        resource.
        """
        until = self.loop.time() + REFUSED_S
        while True:
            try:
                await in_thread(self.loop, partial(self.sweep, group, resource))
                return
            except CommandNotRun as error:
                if isinstance(error, CommandMissing) or self.loop.time() >= until:
                    raise
            await asyncio.sleep(LOOK_EACH_S)

    async def _sweep(self, track: Track, order: Sweep) -> None:
        reason = ""
        culprit = ""
        final = False
        failed: set[str] = set()
        async with self._sweeps.setdefault(order.group, asyncio.Lock()):
            for resource in order.resources:
                if failed & needing(track.group, resource):
                    continue  # a dependent has not stopped
                try:
                    await self._stopped_directly(order.group, resource)
                except SundogError as error:
                    if not _finds_nothing(order, resource, error):
                        failed.add(resource)
                        culprit = culprit or resource
                        reason = reason or f"{resource}: {error}"
                        final = final or isinstance(error, NotEnded)
        if track.sweeping is order:
            self._found(track, track.swept(not reason, reason, final, culprit))
