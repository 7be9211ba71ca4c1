"""The state that a node keeps only while it leads: open requests, the change in flight, backoffs and heartbeats that
await a lease.

The leader does not answer a heartbeat at once. It grants the lease only when a majority has acknowledged a probe that
was sent after the heartbeat arrived (rule 3). Any later leader learns of that acknowledgement during its election, and
waits for the lease to expire.
"""

from dataclasses import replace
from typing import Iterable, Mapping, Optional

from sundog.config.model import Cluster
from sundog.core.group import recovery
from sundog.core.group.load import Load
from sundog.core.lead import fencing, parting, plan
from sundog.core.lead import told as changes
from sundog.core.lead.draft import Departure, Draft, View
from sundog.core.lead.fork import View as ForkView
from sundog.core.lead.holdups import Holdups
from sundog.core.lead.proofs import Proofs
from sundog.core.lead.stopwatch import Stopwatch
from sundog.core.ledger import lease, request_codec
from sundog.core.ledger.effects import Effect, Journal, Send
from sundog.core.ledger.events import FenceDone
from sundog.core.ledger.frames import Ask, Ballot, Elected, Grant, Heartbeat, LedgerIs, Told
from sundog.core.ledger.ledger import Ledger
from sundog.core.ledger.requests import QueryStandbys, RequestEnvelope
from sundog.core.member.membership import Membership
from sundog.core.member.open_requests import Asking
from sundog.core.place.manual import ColdStart
from sundog.core.vote.electorate import Present

#: Arrival time, node, boot ID and the heartbeat itself.
Waiting = tuple[float, str, str, Heartbeat]

_REMEMBERED = 200
_MISSED_BEATS = 3
_RETRY_S = 60.0  # first retry of a group that has failed on all its nodes; doubles each time


class Leadership:
    """One term of this node as leader. Effects are appended to `out`.

    `led_at` is the latest time at which another leader can have been acknowledged (rule 5). `early` has the heartbeats
    from before the election. Those that arrived before the election's last write was sent get their leases at once
    (rule 3), so that no owner has to wait for another probe.
    """

    def __init__(
        self,
        now: float,
        me: str,
        ballot: Ballot,
        led_at: float,
        asking: Asking,
        early: list[Waiting],
        out: list[Effect],
    ) -> None:
        self.me = me
        self.ballot = ballot
        self.elected_at = now
        self.led_at = led_at
        self.dirty = True  # an event may have changed the plan
        self.plan_at = now
        self._asking = asking
        self._out = out
        self._asks: dict[str, tuple[str, RequestEnvelope]] = {}
        self.questions: list[tuple[str, RequestEnvelope]] = []  # requests that need no plan, each with its node
        self._load: Optional[tuple[Cluster, Load]] = None
        self._told: dict[str, Told] = {}
        self._pending: Optional[Draft] = None
        self._awaited: dict[str, float] = {}  # node -> when it last sent us a heartbeat, or was asked to
        self._unanswered = early  # heartbeats that await a lease
        self._learned: recovery.Learned = {}
        self.proofs = Proofs()
        self._holdups = Holdups()
        self._tours = Holdups()
        self._retries = Holdups()
        self._chosen: dict[str, tuple[int, float]] = {}
        self._evidence = Stopwatch()
        self._repaired = Stopwatch()
        self._retimed_at = now
        self._cold_start = ColdStart()
        self._departures: dict[str, Departure] = {}
        self._in_vain: list[object] = []
        self.waits = ""  # the reason why a due change of the voters has to wait
        self._behind = ""  # the nodes that were logged as holding back the ledger format
        self._leaving: dict[str, float] = {}  # node -> when it announced its shutdown

    @property
    def leaving(self) -> Mapping[str, float]:
        return self._leaving

    def view(self, now: float, cluster: Cluster, peers: Membership, fork: ForkView) -> View:
        if self._load is None or self._load[0] is not cluster:
            self._load = (cluster, Load(cluster))
        return View(
            now,
            self.me,
            cluster,
            peers,
            self.elected_at,
            self.led_at,
            self.proofs,
            fork,
            self._leaving,
            self._holdups,
            self._tours,
            self._retries,
            self._chosen,
            retimed_at=self._retimed_at,
            cold_start=self._cold_start,
            in_vain=self._in_vain,
            load=self._load[1],
            departures=self._departures,
            evidence=self._evidence,
            repaired=self._repaired,
        )

    def fence_done(self, now: float, event: FenceDone, timeout_s: float) -> None:
        # A dead device is retried for ever, so log a repeated failure only once.
        if event.ok or event.reason != self.proofs.course(event.node, event.boot_id).said:
            self._out.append(fencing.line(event))
        self.proofs.done(now, event, timeout_s)
        self.dirty = True

    def remind(self, now: float, others: Iterable[str], beat_s: float, version: int) -> None:
        """Announce the election again to nodes that send us no heartbeats, because they may have missed it."""
        for node in others:
            if now > self._awaited.setdefault(node, now) + _MISSED_BEATS * beat_s:
                self._awaited[node] = now
                self._out.append(Send(node, Elected(self.ballot, version)))

    def announce(self, others: Iterable[str], version: int) -> None:
        """Announce the election to all nodes, and take over the requests that are open on this node."""
        self._out += [Send(node, Elected(self.ballot, version)) for node in others]
        for ask in self._asking.open():
            self.asked(self.me, ask)

    # ---- requests

    def asked(self, origin: str, ask: Ask) -> None:
        """Queue a request for the next plan.

        A repeated request gets its earlier reply, or is ignored while it is in flight.
        """
        envelope = request_codec.decode(ask)
        reply = self._told.get(envelope.id)
        if reply is not None:
            self._answer([(origin, reply)])
        elif isinstance(envelope.request, QueryStandbys):
            self.questions.append((origin, envelope))
        elif self._pending is None or all(
            pending_reply.ask != envelope.id for _, pending_reply in self._pending.answers
        ):
            self._asks.setdefault(envelope.id, (origin, envelope))
            self.dirty = True

    def answer_questions(self, view: View, ledger: Ledger) -> None:
        asked = self.questions
        self.questions = []
        self._answer([(origin, plan.standbys(view, ledger, envelope)) for origin, envelope in asked])

    def _answer(self, replies: list[tuple[str, Told]]) -> None:
        for origin, reply in replies:
            self._told[reply.ask] = reply
            if len(self._told) > _REMEMBERED:
                del self._told[next(iter(self._told))]
            self._out += self._asking.told(reply) if origin == self.me else [Send(origin, reply)]

    # ---- the ledger

    def plan(
        self,
        now: float,
        cluster: Cluster,
        peers: Membership,
        ledger: Ledger,
        present: Present,
        fork: ForkView,
        configured_s: float,
    ) -> Optional[Ledger]:
        """Return the ledger to propose now, or None if the chosen ledger needs no change."""
        self.dirty = False
        self._leaving = parting.since(now, peers, self._leaving)
        view = replace(self.view(now, cluster, peers, fork), configured_s=configured_s)
        draft = plan.make(view, ledger, self._asks, self._learned, present)
        self._say_waits(draft.waits)
        self._say_behind(draft.behind)
        self._asks = {}
        self.plan_at = draft.wake_at
        self._out += [*draft.said, *draft.fences]
        self.proofs.planned(now, draft.fences, draft.confirmed, draft.ordered, draft.refuted)
        self._holdups.note(now, draft.held_up)
        self._tours.note(now, draft.relieved, cluster.recovery.window_s)
        self._retries.note(now, draft.failed, _RETRY_S)
        self.dirty = bool(draft.ordered)
        if draft.ledger.version == ledger.version:
            self._answer(draft.answers)
            return None
        self._pending = draft
        return draft.ledger

    def _say_waits(self, reason: str) -> None:
        if reason and reason != self.waits:
            self._out.append(
                Journal("VOTERS-WAIT", "warning", f"the change of the voters has to wait: {reason}", "", self.me)
            )
        self.waits = reason

    def _say_behind(self, nodes: str) -> None:
        if nodes and not self._behind:
            self._out.append(
                Journal(
                    "FORMAT-WAITS",
                    "notice",
                    f"{nodes}: not heard yet, or running an earlier version of Sundog. Until all nodes run this "
                    "version, pools are not identified by GUID, and a stop is not aborted for a group that is in use",
                    "",
                    self.me,
                )
            )
        self._behind = self._behind or nodes

    def chosen(self, now: float, before: Ledger, after: Ledger, others: Iterable[str]) -> None:
        """Log a chosen change, reply to the requests that caused it, and send the ledger to all nodes."""
        self.dirty = True
        if after.timeouts != before.timeouts:
            self._retimed_at = now
        pending = self._pending
        self._pending = None
        self._out += changes.lines(before, after)
        if pending is not None and pending.ledger == after:
            self._answer(pending.answers)
        self._out += [Send(node, LedgerIs(after, self.ballot)) for node in others]

    # ---- leases

    def take_beat(self, now: float, node: str, boot_id: str, beat: Heartbeat, member: bool, ledger: Ledger) -> None:
        """Queue a member's heartbeat for a lease.

        Tell any other sender who the leader is, and send the ledger to a node that lags.
        """
        self._awaited[node] = now
        if member:
            self._unanswered.append((now, node, boot_id, beat))
        else:
            self.dirty = True
            self._out.append(Send(node, Elected(self.ballot, ledger.version)))
        if beat.version < ledger.version:
            self._out.append(Send(node, LedgerIs(ledger, self.ballot)))

    def due(self, acknowledged_at: float) -> list[Waiting]:
        """Remove and return the heartbeats that have earned a lease, given the newest probe that a majority
        acknowledged.
        """
        due = [pending for pending in self._unanswered if lease.is_due(pending[0], acknowledged_at)]
        if due:
            self._unanswered = self._unanswered[len(due) :]
        return due

    def grant(self, node: str, beat: Heartbeat, version: int, lease_s: float) -> None:
        self._out.append(Send(node, Grant(beat.seq, beat.sent_at, self.ballot, version, lease_s)))
