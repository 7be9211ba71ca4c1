"""The coordinator's event loop: it feeds events to the pure core, and carries out the effects in the order given.

A `Store` effect is durable before any later effect of the same step begins. Ticks come at the time that the core asks
for (`Node.wake_at`); nothing here sleeps or polls. Points in time are seconds on the loop's clock, which is monotonic.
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
from sundog.core.member.clocks import ClockJumpDetector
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
from sundog.peers import PeerClient

_FAILFAST_WITHIN_S = 1.0
_SHORTEST_TICK_S = 0.001
_LATE = 0.25  # a tick that is late by this fraction of `timing.timeout` is logged
_LATE_AGAIN_S = 60.0


class Daemon:
    """The coordinator of one node. daemon/main.py creates its components, and passes them to `attach`
    before `start`.
    """

    board: Board
    exchange: Exchange
    layouts: LayoutReports
    secrets: SecretReplicator
    peers: PeerClient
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
        terminate: Callable[[Optional[SundogError]], None],
    ) -> None:
        self.loop = loop
        self.node = node
        self.cluster = cluster
        self.name = name
        self.boot = boot
        self.store = store
        self.journal = journal
        self.end = terminate
        self.defects = Defects(name, loop.time, journal.say)
        self.presence = Presence(cluster.timing.timeout_s, loop.time())
        self._pulses, self._attaching = Pulses(node, self.tell), Attaching(self)
        self._ends = Ends(self, lambda group: self.survey.check_all(group))
        self._windows = Windows(self)
        self.alerting = LatestReport(lambda: self.cluster.alerts, loop.time)
        self.forecasting = asyncio.Lock()  # one thread at a time, so that the loop keeps its share of the CPU
        self._durations = Durations(loop.time)
        self.leaving = False
        self._unsure = False  # more may be active here than SMF and the ledgers received so far show
        self.identity = ""  # a problem with this host's name or key file; the coordinator continues despite it
        self.pending = ""  # what the shutdown of a disabled coordinator is waiting for
        self._clocks = ClockJumpDetector(cluster.timing.guard_s, cluster.timing.timeout_s)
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
        rollout: Settlement,
        control: Socket,
        quorum_devices: Holders,
        failfast_settings: Orders,
        host_health: Health,
        fencer: Fencer,
        pinger: Pinger,
        reservations: Reservations,
    ) -> None:
        self.lan = lan
        self.deadline = deadline
        self.execution = execution
        self.orders = failfast_settings
        self.health = host_health
        self.fencer = fencer
        self.reservations = reservations
        self.settlement = rollout
        self.control = control
        self.disks = quorum_devices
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
        rollout.link_states = lambda peer: self.node.link_states(self.loop.time(), peer)

    def start(self, adopted: dict[str, str]) -> None:
        """Open the heartbeat links, report the adopted groups to the core, and run the first tick."""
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
        """Write an entry to the journal, and copy warnings and errors to the SMF log."""
        more = more or self._durations.beside(code, group)
        entry = self.journal.add(code, severity, text, group, node or self.name, more, fields)
        if severity in ("warning", "error"):
            # The SMF log is where an operator looks first when svcs -x names this service.
            self.journal.say(f"{code}: {entry['text']}")

    def _record_in_history(self, entry: Entry) -> None:
        with self.defects.caught(HISTORY):
            self.chronicle.hear(entry)

    # ---- events in, effects out

    def happen(self, *new_events: events.Event) -> None:
        """Submit events to the core, in order.

        Events that arise while effects are carried out are queued behind them.
        """
        if self._closed:
            return
        self._queue.extend(new_events)
        if self._draining:
            return
        # The flag stays set if a step fails: the daemon cannot continue from half a step's effects, and ends.
        self._draining = True
        try:
            while self._queue:
                event = self._queue.popleft()
                self._step(event)
        except BaseException as error:
            self.loop.call_exception_handler({"message": f"processing {type(event).__name__}", "exception": error})
            raise
        self._draining = False
        self._set_tick()
        self.control.changed((self.node.ledger.version, self.node.leader))

    def _step(self, event: events.Event) -> None:
        now = self.loop.time()
        # Check this first: a host that was paused and resumes after its deadline must not act.
        if self.deadline.passed(now):
            return
        self.reservations.follow(isinstance(event, events.FrameReceived))
        jump_s = self._clocks.check_for_jump(now, time.time())
        if jump_s:
            self.permits.jumps += 1
            self._queue.appendleft(event)
            event = events.ClockJumped(jump_s)
        if isinstance(event, events.FrameReceived):
            self.presence.heard(event.sender, now)
        elif isinstance(event, events.Configured):
            self.lan.follow(event.cluster)
            self.disks.configured(event.cluster)
        before = self.node.ledger
        effects = self.node.step(now, event)
        if self.node.ledger is not before or self.node.cluster is not self.cluster:
            self._follow_timing()
        if self.node.ledger.generation != before.generation:
            self.disks.close()  # a ZooKeeper ensemble that has lost its data may be initialised again now
        if self._unsure and not self.leaving:
            if self.node.ledger is not before:
                self.execution.learned(self.node.assigned)
            self._unsure = self.node.unsure
        if self.node.ledger is not before:
            leads = self.node.leader == self.name
            self.since.follow(now, self.node.ledger.groups, self.chronicle.is_late(leads))
            leaving = {**dict.fromkeys(before.detached, now), **self.node.nodes_shutting_down}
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
        for effect in effects:
            self._effects.by_kind[type(effect)](effect)
        self.disks.keep(self.node.voting.disks.by_name)
        self.watched.follow(event)
        self.asked_restarts.follow(event)
        self.cluster_links.follow(event)

    def _follow_timing(self) -> None:
        """Pass the core's active configuration and timeouts on to the other components."""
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
            # An early tick costs less than a new timer for every frame, and it schedules the next tick.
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
                f"the coordinator was delayed by {late_s:.3f} s: this host or its root disk is too slow for a timeout "
                f"of {self.cluster.timing.timeout_s:g} s",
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
        """Run a coroutine as a background task. If it fails, the daemon ends."""
        self._tasks.begin(work)

    # ---- operations of the control socket

    async def permit(self, group: str, resource: str) -> Answer:
        """Return the permit to start a resource, or a refusal if its restart is withheld. Raises SundogError."""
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
            "why": permit.reason,
            "known": dict(permit.identities),
        }

    def lease(self) -> Optional[float]:
        """Return when this node's lease ends, or None if this node's ledger does not list this boot as a member."""
        return self.node.lease_until if join.is_member(self.name, self.boot.boot_id, self.node.ledger) else None

    def members(self) -> list[str]:
        """Return the nodes that have joined the cluster, according to this node's ledger."""
        return [name for name, member in self.node.ledger.members.items() if member.joined]

    def outcome(self, fmri: str, group: str, method: str, ok: bool, error: str, refused: bool) -> bool:
        """Record the result of an SMF method. Return False if a failed method must not be retried."""
        if not ok:
            self.tell("METHOD-FAILED", "warning", f"{fmri}: {method} method: {error}", group=group)
        if method == "start":
            self.watched.started(group, fmris.split_fmri(fmri)[2])
        self._durations.ends(group, fmri)
        may_retry = self.execution.outcome(fmri, group, method, ok, error, refused)
        self.control.changed()
        return may_retry

    def identified(self, group: str, known: dict[str, str]) -> None:
        """Record the identities of resources of the group, such as the GUID of a pool."""
        self.happen(events.IdentitiesFound(group, known))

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
        """Send a request to the leader and return the reply. Raises NotPermitted if the leader refuses."""
        reply = await self.requests.request(request)
        return {"ok": True, "text": reply.text, **(vars(reply.findings) if reply.findings else {})}

    async def fence(self, request: str, node: str) -> Answer:
        """Fence `node` for an operator, or confirm that it is off.

        The request applies to the boot of `node` that this node's ledger names now, and to no later boot.
        """
        member = self.node.ledger.members.get(node)
        boot_id = member.boot_id if member is not None else ""
        if request == "fence-confirm":
            return await self.request(ConfirmFence(node, boot_id))
        return await self.request(FenceNode(node, boot_id, force=request == "fence-forced"))

    async def fence_test(self, node: str) -> Answer:
        return {"ok": True, "fence": await self.fencer.test(node)}

    # ---- shutdown

    async def leave_orderly(self) -> None:
        """Switch over or stop the groups on this node while the lease is still renewed, and then disarm failfast.

        Failfast also has a deadline for the shutdown itself, until this method clears it: a host that hangs while it
        stops its groups is reset, so that other nodes may start them. The lease's deadline stays armed if the vote file
        was lost or old, and no ledger has yet shown what else may run here.
        """
        await hand_over(self)
        self.leaving = True
        if not runs_on(self):
            await self._stop_and_disarm()
        elif self.node.detached:
            await self.deadline.confirmed(self.cluster.timing.timeout_s)  # the core has disarmed it
        else:
            self._effects.disarmed = True  # failfast stays as an earlier run left it
        self.orders.stop_by(None)
        await self.orders.confirmed(_FAILFAST_WITHIN_S)
        await farewell.vote_on(self)

    async def _stop_and_disarm(self) -> None:
        await self.execution.stop_all()
        await hand_over(self)  # groups that were assigned just now, or that stopped on their own
        self._effects.disarmed = True  # the core did not order these stops, so a new lease must not arm failfast
        if not self._unsure:
            self.deadline.set(None)
            await self.deadline.confirmed(_FAILFAST_WITHIN_S)

    async def close(self) -> None:
        self._closed = True  # ignore events that are still in transit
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
