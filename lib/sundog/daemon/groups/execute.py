"""Carries groups through SMF: svcadm for orders, outcomes from the methods, looks at svcs for the rest.

A start is one svcadm for the whole group, a stop one for each layer (stopping.py).

A look is one svcs call over all our instances. It is made each second, and sooner when something is known to have
changed: after an outcome, and in short bounded steps while a group stops.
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
#: How long after a group's stop that nobody asked for it is looked at closely: did an operator disable it?
_WONDER_S = 0.5
_WONDER_EACH_S = 0.05

Tell = Callable[..., None]


def _finds_nothing(order: Sweep, resource: str, error: SundogError) -> bool:
    """Has a stop command failed because there is nothing that it could stop? One that was not run says nothing."""
    return (isinstance(error, CommandRefused) and resource in order.unheard) or (
        isinstance(error, CommandAbsent) and resource in order.stranded
    )


class Smf(Questions):
    """What carrying out orders needs of SMF. Each call blocks and may raise SundogError."""

    def states(self) -> Mapping[str, Seen]:
        raise NotImplementedError

    def explanation(self, fmris: list[str]) -> str:
        """What `svcs -x` says of these instances."""
        return ""

    def restarter(self, fmris: Sequence[str]) -> Mapping[str, Restarter]:
        """What svc.startd has noted of these instances, which may also be services of the host."""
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
        """By group, all that this host lacks to start and to monitor it. Nothing is changed."""
        return {}

    def precheck(self, plans: Sequence[prechecks.Planned], files: Mapping[str, str]) -> list[prechecks.Finding]:
        """What the starts of these resources would refuse, beyond `dry_start`. Nothing is changed."""
        return []

    def coordinator_disabled(self) -> bool:
        """Is this daemon to end and not to come back: by an operator, a milestone or a shutdown?

        A host that goes down disables it last, after all that depends on it.
        """
        raise NotImplementedError


class Execution:
    """All groups of this node. `happen` takes events for the core; `sweep` stops one resource directly (blocking)."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        pool: Executor,
        smf: Smf,
        cluster: Cluster,
        happen: Callable[[Event], None],
        tell: Tell,
        sweep: Callable[[str, str], None],
    ) -> None:
        self.loop = loop
        self.pool = pool
        self.smf = smf
        self.happen = happen
        self.tell = tell
        self.sweep = sweep
        self.tracks = {name: Track(group) for name, group in cluster.groups.items()}
        self._ready_at: dict[str, float] = {}  # looks begun before this instant say nothing about the group
        self._pending: dict[str, int] = {}  # orders to svcadm that are not through
        self._locks: dict[str, asyncio.Lock] = {}
        self._sweeps: dict[str, asyncio.Lock] = {}  # a stop that overtakes another waits for its direct stops
        self._look: Optional[asyncio.TimerHandle] = None
        self._looking = False
        self._rested_at = 0.0  # a pause as long as a look leaves the processor to methods
        self._again = False
        self._step = 0
        self._looked_at = float("-inf")  # when the last look began that has ended
        self._after_look: Optional[Callable[[], None]] = None
        self._wonder_until = 0.0
        self.goes_down = asyncio.Event()  # the host does, or this daemon is disabled
        self._tasks = Tasks(loop, "carrying out an order")
        self._trouble = ""
        self._attendant = Attendant(loop, smf)
        self._attends: "dict[str, asyncio.Task[None]]" = {}  # by group: what is found out about its stop
        self._preparations: "dict[str, asyncio.Task[None]]" = {}  # those of them that come before a stop
        self._held: dict[str, Optional[Activate]] = {}  # groups whose instances are being changed: the order that waits
        self._making_way: set[str] = set()  # instances whose waiting stop method has caused a restart
        self._further: "Optional[asyncio.Future[None]]" = None
        #: Given a group that SMF has stopped and whether that was gentle: see daemon/strays/confirm.py.
        self.confirmation: Callable[[Group, bool], Optional[Coroutine[Any, Any, str]]] = lambda group, gentle: None
        self._confirming: "dict[str, asyncio.Future[str]]" = {}

    # ---- orders

    async def adopt(self, assigned: Mapping[str, str]) -> dict[str, str]:
        """What runs here already, by group; from now on the looks go on. `assigned`: as Node.assigned."""
        states = await self.loop.run_in_executor(self.pool, self.smf.states)
        found = {name: track.adopt(states, assigned.get(name)) for name, track in self.tracks.items()}
        self._look_in(LOOK_EACH_S)
        return {name: what for name, what in found.items() if what is not None}

    def learned(self, assigned: Mapping[str, str]) -> None:
        """What may be here besides, said by the first ledger that was heard after `adopt`."""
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
        """Not SMF's own restart: that stops a pool while its zone still runs."""
        self._tasks.begin(self._restart(order))

    async def _restart(self, order: Restart) -> None:
        group = self.tracks.get(order.group)
        refused = "it is not in this node's configuration"
        if group is not None and group.knows(order.resource):
            await steps.before(self.loop, self.tell, steps.restart(group.group, order))
            await self.until(lambda: not self._is_again(order.group))
            track = self.tracks.get(order.group)
            if track is not None and track.phase == ACTIVE and track.knows(order.resource):
                self._begin_restart(track, order.epoch, order.resource)
                return
            refused = "its group is not online here any more"
        self.happen(Restarted(order.group, order.epoch, order.resource, False, refused))

    def _begin_restart(self, track: Track, epoch: int, resource: str) -> None:
        self._svcadm(track.group.name, self._disable, track.restart(epoch, resource))
        preparation = self._preparations.get(track.group.name)
        if preparation is None or preparation.done():  # else that stop of the group would be lost
            self._attend(track)

    def pause(self, group: str, resources: Sequence[str]) -> None:
        """Stop these resources of a running group. They start again with `resume` or `reconfigure`."""
        track = self.tracks[group]
        self._svcadm(group, self._disable, track.pause(resources))
        self._attend(track)

    def resume(self, group: str) -> None:
        self._found(self.tracks[group], self.tracks[group].resume())

    def is_settled(self, group: str) -> bool:
        """Is no start or stop of the group under way, or being prepared?"""
        track = self.tracks[group]
        preparation = self._preparations.get(group)
        return not (track.stops or track.rises) and (preparation is None or preparation.done())

    def _is_again(self, group: str) -> bool:
        """Is something of it restarted, or started again, already?"""
        return group in self.tracks and self.tracks[group].phase in (RESTARTING, PAUSED, RETURNING)

    def deactivate(self, order: Deactivate) -> None:
        if order.group not in self.tracks:
            # A group leaves the configuration only when it is offline: it has no instance that could run.
            self.happen(Deactivated(order.group, order.epoch, True))
            return
        track = self.tracks[order.group]
        if order.group in self._held:
            self._held[order.group] = None
            if track.phase == IDLE:  # a group that runs is held too when svccfg has failed
                self.happen(Deactivated(order.group, order.epoch, True))
                return
        if track.phase == PAUSED and order.gentle:
            # A stop that is given up would start instances which are being rewritten.
            self.happen(Deactivated(order.group, order.epoch, False, "its resources are being changed", kept=True))
            return
        step = steps.stop(track.group, order.cause)
        if track.phase == ACTIVE and (order.gentle or step is not None):
            self._attend(track, self._prepare(track, order, step))
            self._preparations[order.group] = self._attends[order.group]
        else:
            self._stop(track, order)

    def _stop(self, track: Track, order: Deactivate) -> None:
        if order.group in self._confirming:
            self._confirming.pop(order.group).cancel()
        self._svcadm(order.group, self._disable, track.deactivate(order.epoch, order.gentle))
        self._attend(track)

    async def _prepare(self, track: Track, order: Deactivate, step: Optional[steps.Step]) -> None:
        """Let a script hear of the stop first; and stop nothing gently if it is known that this would fail."""
        await steps.before(self.loop, self.tell, step)
        found = await self._attendant.before(track.group) if order.gentle else Obstacles("", [])
        if found.lost:
            self._found(track, track.lost(order.epoch, found.lost))
        elif found.holders:
            self._found(track, track.kept(order.epoch, ", ".join(found.holders)))
        else:
            self._stop(track, order)

    def _attend(self, track: Track, before: "Optional[Coroutine[Any, Any, None]]" = None) -> None:
        """Look after the stop of a group that begins, or is about to; any other one of it is over with that."""
        name = track.group.name
        old = self._attends.pop(name, None)
        if old is not None and old is not asyncio.current_task():
            old.cancel()
        self._attends[name] = self._tasks.begin(
            before
            or self._attendant.meanwhile(
                track.group, lambda: track.stops, lambda why: self._found(track, track.hopeless(why))
            )
        )

    def permitted(self, group: str, resource: str) -> None:
        """A start method is given its permit now."""
        if group in self.tracks:
            self.tracks[group].permitted(resource)

    async def stop_waits_for(self, fmri: str, group: str) -> tuple[str, ...]:
        """The resources that a stop method has to wait for (unordered.py). Raises SundogError."""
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
        """A method of one of our instances has come to its end; `refused`: a start, for want of a permit.

        False: one that has failed is not to be tried again, since the stop is given up with it.
        """
        track = self.tracks.get(group)
        if track is None:
            return True
        asked = track.stops
        self._found(track, track.outcome(fmri, method, ok, error, refused))
        if not ok or (method == "stop" and asked):
            self._step = 0
            self._look_in(_AFTER_OUTCOME_S)
        elif method == "stop" and fmri == track.group.instance and track.phase == ACTIVE:
            self._wonder_until = self.loop.time() + _WONDER_S
            self._look_in(_AFTER_OUTCOME_S)
        return not (track.gentle and method == "stop")

    def hold(self, groups: Iterable[str] = ()) -> None:
        """Starts of these groups wait until the next call; those that have waited are begun.

        A group that is active here is not affected until it has stopped.
        """
        waiting = self._held
        self._held = dict.fromkeys(groups)
        for order in waiting.values():
            if order is not None:
                self.activate(order)

    def refuse_held(self, reason: str) -> None:
        """Those that wait to be begun are not: another node may do it."""
        for group, order in list(self._held.items()):
            if order is not None:
                self._held[group] = None
                self.happen(Activated(group, order.permit.epoch, False, reason))

    def reconfigure(self, cluster: Cluster) -> None:
        """Follow another configuration: active and unchanged groups keep what is known of them."""
        old = self.tracks
        self.tracks = {}
        for name, group in cluster.groups.items():
            same = name in old and (old[name].phase != IDLE or old[name].group.resources == group.resources)
            track = self.tracks[name] = old[name] if same else Track(group)
            self._found(track, track.follow(group))

    def states(self, group: str) -> dict[str, str]:
        """Resource -> state as svcs showed it last."""
        return self.tracks[group].resource_states() if group in self.tracks else {}

    def start_error(self, group: str) -> dict[str, str]:
        """For the status: why a resource of the running group is in maintenance, if one is."""
        error = self.tracks[group].start_error() if group in self.tracks else ""
        return {"start_error": error} if error else {}

    def lingering(self, group: str) -> Mapping[str, str]:
        """Resource -> its processes, which a stop that is under way waits for."""
        return self._attendant.lingering.get(group, {})

    def active(self) -> tuple[str, ...]:
        """The groups of which something runs, or may run, here."""
        return tuple(name for name, track in self.tracks.items() if track.phase != IDLE)

    async def stop_all(self) -> None:
        """Stop every group that is active here, without asking anybody; returns when nothing is left."""
        for name, track in self.tracks.items():
            if track.phase not in (IDLE, DEACTIVATING):
                self.deactivate(Deactivate(name, track.epoch, "the coordinator is stopped on this node"))
        await self.until(lambda: not self.active())

    async def until(self, claim: Callable[[], bool]) -> None:
        """Wait until it is so; looked at whenever a group has come further."""
        while not claim():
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
        """One svcadm after another for the same group, in the order of the orders."""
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

    # ---- looking

    def _look_in(self, delay_s: float) -> None:
        """See to it that a look begins within `delay_s`."""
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
        """Are the states from before `at`? Then a look begins at once, and `then` is called when the next has ended."""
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
        """SMF has stopped the group. The core learns of that once the probes agree."""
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

    def _asked(self, wish: Event, request: str, group: str) -> None:
        self.tell("ASKED", "notice", f"a user of svcadm asks: {request} {group}", group=group)
        self.happen(wish)

    async def _pass_on(self, track: Track, finding: OperatorDisabled) -> None:
        """An operator who disables it means the whole cluster; a host that goes down disables all it has."""
        try:
            if not await self.loop.run_in_executor(self.pool, self.smf.coordinator_disabled):
                self._asked(finding, "offline", finding.group)
                return
            self.goes_down.set()
        except SundogError as error:
            self.tell("SVCS-FAILED", "error", str(error))
        track.not_passed_on()

    async def _stopped_directly(self, group: str, resource: str) -> None:
        """Raises SundogError. A host that has no process for a command says nothing of the resource: it tries again."""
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
                    continue  # something that needs it is still there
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
