"""What a node keeps and says while it leads, and no longer: since when, what was asked, which change is on its way."""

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

#: When it came, of whom, of which boot, and what it says.
Waiting = tuple[float, str, str, Heartbeat]

_REMEMBERED = 200
_MISSED_BEATS = 3
_RETRY_S = 60.0  # a group that has failed on all its nodes; then after twice as long each time


class Leadership:
    """`led_at`: no other leader was acknowledged later (rule 5). Effects go into the list `out`.

    `early`: heartbeats from before the election. Those that came before its last write was sent get their leases at
    once (rule 3), so that no owner has to wait for another probe.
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
        self.dirty = True  # something has happened that may change the plan
        self.plan_at = now
        self._asking = asking
        self._out = out
        self._asks: dict[str, tuple[str, RequestEnvelope]] = {}
        self.questions: list[tuple[str, RequestEnvelope]] = []  # those that need no plan, each with its node
        self._load: Optional[tuple[Cluster, Load]] = None
        self._told: dict[str, Told] = {}
        self._pending: Optional[Draft] = None
        self._awaited: dict[str, float] = {}  # node -> when it last beat to us, or was told to
        self._unanswered = early  # heartbeats that have yet to get their leases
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
        self.waits = ""  # why a change of the voters that is due waits
        self._behind = ""  # who has been named as keeping the ledger's format back
        self._leaving: dict[str, float] = {}  # node -> since when it has said that it is about to end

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
        # A device that stays dead is asked for ever: the same answer is said once.
        if event.ok or event.reason != self.proofs.course(event.node, event.boot_id).said:
            self._out.append(fencing.line(event))
        self.proofs.done(now, event, timeout_s)
        self.dirty = True

    def remind(self, now: float, others: Iterable[str], beat_s: float, version: int) -> None:
        """Tell those that do not beat to us once more: the announcement may be lost, and they beat to others."""
        for node in others:
            if now > self._awaited.setdefault(node, now) + _MISSED_BEATS * beat_s:
                self._awaited[node] = now
                self._out.append(Send(node, Elected(self.ballot, version)))

    def announce(self, others: Iterable[str], version: int) -> None:
        """Tell everybody to beat to us; take up what was asked on this node meanwhile."""
        self._out += [Send(node, Elected(self.ballot, version)) for node in others]
        for ask in self._asking.open():
            self.asked(self.me, ask)

    # ---- requests

    def asked(self, origin: str, ask: Ask) -> None:
        """A request came in, perhaps again: it is planned next, unless it has its answer or is on its way."""
        envelope = request_codec.decode(ask)
        told = self._told.get(envelope.id)
        if told is not None:
            self._answer([(origin, told)])
        elif isinstance(envelope.request, QueryStandbys):
            self.questions.append((origin, envelope))
        elif self._pending is None or all(one.ask != envelope.id for _, one in self._pending.answers):
            self._asks.setdefault(envelope.id, (origin, envelope))
            self.dirty = True

    def answer_questions(self, view: View, ledger: Ledger) -> None:
        asked = self.questions
        self.questions = []
        self._answer([(origin, plan.standbys(view, ledger, envelope)) for origin, envelope in asked])

    def _answer(self, answers: list[tuple[str, Told]]) -> None:
        for origin, told in answers:
            self._told[told.ask] = told
            if len(self._told) > _REMEMBERED:
                del self._told[next(iter(self._told))]
            self._out += self._asking.told(told) if origin == self.me else [Send(origin, told)]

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
        """The ledger to propose now; None when the chosen one is as it should be."""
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

    def _say_waits(self, why: str) -> None:
        if why and why != self.waits:
            self._out.append(
                Journal("VOTERS-WAIT", "warning", f"the change of the vote holders waits: {why}", "", self.me)
            )
        self.waits = why

    def _say_behind(self, nodes: str) -> None:
        if nodes and not self._behind:
            self._out.append(
                Journal(
                    "FORMAT-WAITS",
                    "notice",
                    f"{nodes}: not heard yet, or of an earlier version of Sundog. Until all have "
                    "this one no pool is known by its GUID, and no stop is given up for somebody who uses a group",
                    "",
                    self.me,
                )
            )
        self._behind = self._behind or nodes

    def chosen(self, now: float, before: Ledger, after: Ledger, others: Iterable[str]) -> None:
        """A change was chosen: say what it is, answer those who asked for it, and spread it."""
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
        """A member gets its lease with the next acknowledgement; whoever is not one yet learns who leads."""
        self._awaited[node] = now
        if member:
            self._unanswered.append((now, node, boot_id, beat))
        else:
            self.dirty = True
            self._out.append(Send(node, Elected(self.ballot, ledger.version)))
        if beat.version < ledger.version:
            self._out.append(Send(node, LedgerIs(ledger, self.ballot)))

    def due(self, acknowledged_at: float) -> list[Waiting]:
        """The heartbeats that are to be answered with leases now, by what a majority has acknowledged."""
        due = [one for one in self._unanswered if lease.is_due(one[0], acknowledged_at)]
        if due:
            self._unanswered = self._unanswered[len(due) :]
        return due

    def grant(self, node: str, beat: Heartbeat, version: int, lease_s: float) -> None:
        self._out.append(Send(node, Grant(beat.seq, beat.sent_at, self.ballot, version, lease_s)))
