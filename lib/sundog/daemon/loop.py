"""The shell around the core: turns what happens into events, and carries out the effects in the order given.

A Store is durable before anything after it in the same step is begun. Ticks come when the core wants them
(Node.wake_at); nothing here sleeps or polls. Instants are seconds of the loop's clock, which is the monotonic one.
"""

import asyncio
import os
import time
from collections import deque
from typing import Any, Callable, Coroutine, Mapping, Optional

from sundog import fmris
from sundog.alertd.report import LatestReport
from sundog.config.model import Cluster
from sundog.control.replies.groups import GroupExplanation
from sundog.control.replies.quorum import LinkMatrix, QuorumStatus
from sundog.control.replies.status import ClusterStatus
from sundog.core.ledger import events
from sundog.core.ledger.requests import ConfirmFence, FenceNode, LeaderRequest, QueryStandbys
from sundog.core.member import join
from sundog.core.member.clocks import Clocks
from sundog.core.node import Node
from sundog.daemon.ages.presence import Presence
from sundog.daemon.ages.since import Since
from sundog.daemon.answers.child import Children
from sundog.daemon.answers.links import matrix
from sundog.daemon.answers.pulses import Pulses
from sundog.daemon.answers.queries import Queries
from sundog.daemon.answers.quorum import missed, quorum
from sundog.daemon.answers.requests import Requests
from sundog.daemon.answers.status import explain, status
from sundog.daemon.chronicle import Chronicle
from sundog.daemon.coordinator import Socket
from sundog.daemon.effects import Effects
from sundog.daemon.ends import Ends
from sundog.daemon.fencing import Fencer
from sundog.daemon.groups.asked_restarts import AskedRestarts
from sundog.daemon.groups.durations import Durations
from sundog.daemon.groups.execute import Execution
from sundog.daemon.groups.pools import PoolWatch
from sundog.daemon.guard.deadline import DeadlineKeeper
from sundog.daemon.guard.health import Health
from sundog.daemon.guard.last_words import LastWords
from sundog.daemon.guard.orders import Orders
from sundog.daemon.guard.pinger import Pinger
from sundog.daemon.history_sync import HistorySync
from sundog.daemon.holders.reservations import Reservations
from sundog.daemon.holders.workers import Holders
from sundog.daemon.leaving import farewell
from sundog.daemon.leaving.detached import Attaching, runs_on
from sundog.daemon.leaving.handover import hand_over
from sundog.daemon.linked.links import ClusterLinks
from sundog.daemon.methods.host_services import HostServices
from sundog.daemon.methods.permits import Permits
from sundog.daemon.methods.stretching import Stretching
from sundog.daemon.methods.suspensions import Suspensions
from sundog.daemon.monitors.watched import Watched
from sundog.daemon.reports.board import Board
from sundog.daemon.reports.defects import HEALTH, HISTORY, Defects
from sundog.daemon.reports.exchange import Exchange
from sundog.daemon.settings.layouts import LayoutReports
from sundog.daemon.settings.secrets import SecretReplicator
from sundog.daemon.settings.settle import Settlement
from sundog.daemon.store import Store
from sundog.daemon.strays.confirm import StopConfirmer
from sundog.daemon.strays.scanner import StrayScanner
from sundog.daemon.strays.survey import StraySurvey
from sundog.daemon.tasks import Tasks
from sundog.daemon.windows import Windows
from sundog.errors import SundogError
from sundog.incident import cluster_clock
from sundog.journal.audited import AuditedJournal
from sundog.journal.writer import Entry
from sundog.json_types import Answer
from sundog.link.lan import Lan
from sundog.peers import Peers

_FAILFAST_WITHIN_S = 1.0
_SHORTEST_TICK_S = 0.001
_LATE = 0.25  # of L: a tick that much behind its time is told
_LATE_AGAIN_S = 60.0


class Daemon:
    """One node's daemon. The parts are made by main.py and put in with `attach` before `start`."""

    board: Board
    exchange: Exchange
    layouts: LayoutReports
    secrets: SecretReplicator
    peers: Peers
    cluster_links: ClusterLinks
    children: Children
    history: HistorySync
    last_words: LastWords
    pools: PoolWatch
    queries: Queries
    stretching: Stretching
    strays: StrayScanner
    survey: StraySurvey
    confirmer: StopConfirmer
    network_changed: Callable[[], None]

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        node: Node,
        cluster: Cluster,
        name: str,
        boot: events.Boot,
        store: Store,
        journal: AuditedJournal,
        end: Callable[[Optional[SundogError]], None],
    ) -> None:
        self.loop = loop
        self.node = node
        self.cluster = cluster
        self.name = name
        self.boot = boot
        self.store = store
        self.journal = journal
        self.end = end
        self.defects = Defects(name, loop.time, journal.say)
        self.presence = Presence(cluster.timing.timeout_s, loop.time())
        self._pulses, self._attaching = Pulses(node, self.tell), Attaching(self)
        self._ends = Ends(self, lambda group: self.survey.check_all(group))
        self._windows = Windows(self)
        self.alerting = LatestReport(lambda: self.cluster.alerts, loop.time)
        self.forecasting = asyncio.Lock()  # one thread at a time, so that the loop keeps its share of the CPU
        self._durations = Durations(loop.time)
        self.leaving = False
        self._unsure = False  # there may be more here than SMF shows and ledgers have told
        self.identity = ""  # what is wrong with this host's name or key file, which it goes on without
        self.pending = ""  # what the end of a coordinator that is disabled waits for
        self._clocks = Clocks(cluster.timing.guard_s, cluster.timing.timeout_s)
        self._late_at = float("-inf")
        self._queue: deque[events.Event] = deque()
        self._draining = False
        self._closed = False
        self._tick: Optional[asyncio.TimerHandle] = None
        self._tasks = Tasks(loop, "a task of the daemon")
        self.permits, self.requests = Permits(self), Requests(loop, name, boot, self.happen)
        self._effects = Effects(self, self.permits, self.requests)

    def attach(
        self,
        lan: Lan,
        deadline: DeadlineKeeper,
        execution: Execution,
        settlement: Settlement,
        control: Socket,
        disks: Holders,
        orders: Orders,
        health: Health,
        fencer: Fencer,
        pinger: Pinger,
        reservations: Reservations,
    ) -> None:
        self.lan = lan
        self.deadline = deadline
        self.execution = execution
        self.orders = orders
        self.health = health
        self.fencer = fencer
        self.reservations = reservations
        self.settlement = settlement
        self.control = control
        self.disks = disks
        self.pinger = pinger
        self.since = Since(os.path.join(os.path.dirname(control.path), "since"))
        self.since.follow(self.loop.time(), self.node.ledger.groups, late=True)
        self.watched = Watched(
            self.loop, self.name, execution, lambda: self.node.ledger, self.happen, self.tell, execution.look_if_older
        )
        self.asked_restarts = AskedRestarts(execution, self.happen)
        self.suspensions = Suspensions(self, os.path.dirname(control.path))
        self._host_services = HostServices(self, self.permits.restart_gate, self.suspensions.holds)
        clock = cluster_clock.ClusterClock(os.path.join(os.path.dirname(control.path), cluster_clock.FILE))
        self.chronicle = Chronicle(
            self.name,
            os.path.dirname(self.journal.path),
            self.journal.say,
            self.tell,
            lambda: self.node.ledger,
            clock,
            self.cluster.name,
        )
        self.chronicle.failing_for_s = self.watched.failing_for_s
        self.chronicle.bad_monitors = lambda: self.watched.bad_of_host
        self.journal.follow(self._record_in_history)
        settlement.link_states = lambda peer: self.node.link_states(self.loop.time(), peer)

    def start(self, adopted: dict[str, str]) -> None:
        self.pinger.start()
        self._follow_timing()
        self.lan.open()
        self.reservations.adopt(adopted)
        self.begin(self.reservations.keep())
        self._unsure = self.node.unsure
        self.happen(events.Adopted(adopted))
        self.happen(events.Tick())

    def tell(
        self,
        code: str,
        severity: str,
        text: str,
        group: str = "",
        node: str = "",
        more: Mapping[str, Any] = {},
        fields: Mapping[str, Any] = {},
    ) -> None:
        more = more or self._durations.beside(code, group)
        entry = self.journal.add(code, severity, text, group, node or self.name, more, fields)
        if severity in ("warning", "error"):
            # The SMF log is where an operator looks first when svcs -x names this service.
            self.journal.say(f"{code}: {entry['text']}")

    def _record_in_history(self, entry: Entry) -> None:
        with self.defects.caught(HISTORY):
            self.chronicle.hear(entry)

    # ---- events in, effects out

    def happen(self, *what: events.Event) -> None:
        """Take events, in order; those that carrying out effects brings forth wait for their turn."""
        if self._closed:
            return
        self._queue.extend(what)
        if self._draining:
            return
        # Stays set when a step fails: half a step's effects are no state to go on from, the daemon ends.
        self._draining = True
        try:
            while self._queue:
                event = self._queue.popleft()
                self._step(event)
        except BaseException as error:
            self.loop.call_exception_handler({"message": f"taking {type(event).__name__}", "exception": error})
            raise
        self._draining = False
        self._set_tick()
        self.control.changed((self.node.ledger.version, self.node.leader))

    def _step(self, event: events.Event) -> None:
        now = self.loop.time()
        # Before anything else: a host that was stopped and goes on after its deadline has no right to act.
        if self.deadline.passed(now):
            return
        self.reservations.follow(isinstance(event, events.Heard))
        by_s = self._clocks.jumped(now, time.time())
        if by_s:
            self.permits.jumps += 1
            self._queue.appendleft(event)
            event = events.ClockJumped(by_s)
        if isinstance(event, events.Heard):
            self.presence.heard(event.sender, now)
        elif isinstance(event, events.Configured):
            self.lan.follow(event.cluster)
            self.disks.configured(event.cluster)
        before = self.node.ledger
        wanted = self.node.step(now, event)
        if self.node.ledger is not before or self.node.cluster is not self.cluster:
            self._follow_timing()
        if self.node.ledger.generation != before.generation:
            self.disks.close()  # an ensemble that has lost its data may be set up again now
        if self._unsure and not self.leaving:
            if self.node.ledger is not before:
                self.execution.learned(self.node.assigned)
            self._unsure = self.node.unsure
        if self.node.ledger is not before:
            leads = self.node.leader == self.name
            self.since.follow(now, self.node.ledger.groups, self.chronicle.is_late(leads))
            leaving = {**dict.fromkeys(before.detached, now), **self.node.parting}
            wait_s = before.wait_s(self.cluster.timing)
            with self.defects.caught(HISTORY):
                self.chronicle.follow(
                    before,
                    self.node.ledger,
                    leads,
                    leaving,
                    lambda node: self.presence.since_s(node, False, now) if leads else wait_s,
                )
        self.history.follow()
        for effect in wanted:
            self._effects.by_kind[type(effect)](effect)
        self.disks.keep(self.node.voting.disks.by_name)
        self.watched.follow(event)
        self.asked_restarts.follow(event)
        self.cluster_links.follow(event)

    def _follow_timing(self) -> None:
        """Have the parts go by the configuration and the time-outs that the core has in force."""
        old = self.cluster
        self.cluster = self.node.cluster
        self.lan.ids.by_ledger = self.node.ledger.timeouts is not None
        self.stretching.follow()
        self.suspensions.follow()
        self._host_services.follow()
        if self.cluster is not old:
            self.pinger.configured(self.cluster)
        timing = self.cluster.timing
        if timing != old.timing:
            self._clocks.retime(timing.guard_s, timing.timeout_s)
            self.presence.timeout_s = timing.timeout_s
            self.lan.retime(timing.beat_s)
            self.disks.close()

    def _set_tick(self) -> None:
        now = self.loop.time()
        at = max(self.node.wake_at(now), now + _SHORTEST_TICK_S)
        if self._tick is not None:
            # A tick that comes too early costs less than a new timer for every frame; it sets the next one.
            if self._tick.when() <= at:
                return
            self._tick.cancel()
        self._tick = self.loop.call_at(at, self._on_tick)
        self.lan.beats_at(at)

    def _on_tick(self) -> None:
        assert self._tick is not None
        late_s = self.loop.time() - self._tick.when()
        now = self.loop.time()
        self._tick = None
        if late_s > _LATE * self.cluster.timing.timeout_s and now >= self._late_at + _LATE_AGAIN_S:
            self._late_at = now
            self.tell(
                "LOOP-LATE",
                "warning",
                f"the coordinator was held up for {late_s:.3f} s: this host, or its root "
                f"disk, is too slow for a timeout of {self.cluster.timing.timeout_s:g} s",
            )
        self.happen(events.Tick())
        self._pulses.look(now, self.cluster)
        with self.defects.caught(HISTORY):
            self.chronicle.look(
                now,
                self.node.leader or "",
                self.node.ledger.version,
                lambda: missed(self),
                lambda: all(self.name <= other for other in self.presence.heard_lately(now)),
            )
        self._ends.look()
        self._attaching.look()
        self._windows.look(now)

    def begin(self, work: Coroutine[Any, Any, None]) -> None:
        """Run a coroutine beside the loop; its failure ends the daemon."""
        self._tasks.begin(work)

    # ---- what the control socket offers

    async def permit(self, group: str, resource: str) -> Answer:
        withheld = await self.permits.restart_gate.refusal(group, resource)
        if withheld:
            self.strays.probes.notice_suspended_ends()
            return {
                "ok": False,
                "code": "withheld",
                "withheld": True,
                "error": f"{resource} is not restarted: {withheld}",
                "remedy": f"see 'sundog status {group}'",
            }
        await self.confirmer.before_start(group, resource)
        permit = await self.permits.permit(group, resource)
        self.execution.permitted(group, resource)
        self._durations.begins(group, resource)
        self.watched.starts(group, resource)
        return {
            "ok": True,
            "epoch": permit.epoch,
            "force": permit.force,
            "why": permit.why,
            "known": dict(permit.known),
        }

    def lease(self) -> Optional[float]:
        """When this node's lease ends, if this boot of it has its place in the ledger, as far as it knows."""
        return self.node.lease_until if join.is_member(self.name, self.boot.boot_id, self.node.ledger) else None

    def members(self) -> list[str]:
        """The nodes that are in the cluster, as far as this one knows."""
        return [name for name, member in self.node.ledger.members.items() if member.joined]

    def outcome(self, fmri: str, group: str, method: str, ok: bool, error: str, refused: bool) -> bool:
        """Record the result of an SMF method. Return False if a failed method must not be retried."""
        if not ok:
            self.tell("METHOD-FAILED", "warning", f"{fmri}: {method} method: {error}", group=group)
        if method == "start":
            self.watched.started(group, fmris.parts(fmri)[2])
        self._durations.ends(group, fmri)
        again = self.execution.outcome(fmri, group, method, ok, error, refused)
        self.control.changed()
        return again

    def identified(self, group: str, known: dict[str, str]) -> None:
        """Record the identities of resources of the group, such as the GUID of a pool."""
        self.happen(events.Identified(group, known))

    async def record_devices(self, group: str, fmri: str) -> None:
        """If the instance is a pool with redundancy, update the ledger's record of its current devices."""
        await self.pools.record_now(group, fmri)

    def status(self) -> ClusterStatus:
        with self.defects.refused(HEALTH):
            assessment = self.board.assess()
            return {**status(self, assessment, self.strays.probes.untrusted), **self.board.as_status(assessment)}

    async def explain(self, group: str) -> GroupExplanation:
        return await explain(self, group)

    async def quorum(self) -> QuorumStatus:
        return await quorum(self)

    async def links(self) -> LinkMatrix:
        return await matrix(self)

    async def standbys(self) -> Answer:
        """Return the groups that no other node could take over, each with the reason."""
        return dict((await self.request(QueryStandbys()))["verdicts"])

    async def check_strays_before(self, request: str, group: str) -> str:
        """Have all nodes check for strays if the request lets groups start. Return a note for the operator, or ""."""
        return await self.survey.before(request, group)

    async def request(self, request: LeaderRequest) -> Answer:
        """Ask the leader; raises NotPermitted with its refusal."""
        said = await self.requests.request(request)
        return {"ok": True, "text": said.text, **(vars(said.findings) if said.findings else {})}

    async def fence(self, request: str, node: str) -> Answer:
        """An operator's word on the boot of `node` that this node's ledger knows now, and on no later one."""
        member = self.node.ledger.members.get(node)
        boot_id = member.boot_id if member is not None else ""
        if request == "fence-confirm":
            return await self.request(ConfirmFence(node, boot_id))
        return await self.request(FenceNode(node, boot_id, force=request == "fence-forced"))

    async def fence_test(self, node: str) -> Answer:
        return {"ok": True, "fence": await self.fencer.test(node)}

    # ---- the end

    async def leave_orderly(self) -> None:
        """Hand over or stop what runs here, keeping the lease alive meanwhile; then nothing is armed any more.

        Failfast holds a deadline for that too, until here: a host that hangs while it stops is reset, so that others
        may start. Where the vote file was lost or old, and nobody has told the rest, the lease's deadline stays.
        """
        await hand_over(self)
        self.leaving = True
        if not runs_on(self):
            await self._stop_and_disarm()
        elif self.node.detached:
            await self.deadline.confirmed(self.cluster.timing.timeout_s)  # the core has disarmed it
        else:
            self._effects.disarmed = True  # it stays as an earlier run left it
        self.orders.stop_by(None)
        await self.orders.confirmed(_FAILFAST_WITHIN_S)
        await farewell.vote_on(self)

    async def _stop_and_disarm(self) -> None:
        await self.execution.stop_all()
        await hand_over(self)  # what it was given just then, or stopped by itself
        self._effects.disarmed = True  # the core was not asked for these stops: a lease that comes now is for nothing
        if not self._unsure:
            self.deadline.set(None)
            await self.deadline.confirmed(_FAILFAST_WITHIN_S)

    async def close(self) -> None:
        self._closed = True  # what is still on its way finds nobody
        if self._tick is not None:
            self._tick.cancel()
        self._tasks.cancel()
        self.health.close()
        self.orders.close()
        await self.settlement.close()
        await self.control.close()
        self.fencer.close()
        self.watched.close()
        self.execution.close()
        self.lan.close()
        self.pinger.close()
        self.disks.close()
        self.deadline.close()
        self.store.close()
        self.journal.close()
        self.chronicle.close()
