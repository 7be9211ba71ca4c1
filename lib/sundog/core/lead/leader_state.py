"""The state that a node keeps only while it leads: open requests, the change in flight, backoffs and heartbeats that
await a lease.

The leader does not answer a heartbeat at once. It grants the lease only when a majority has acknowledged a probe that
was sent after the heartbeat arrived (rule 3). Any later leader learns of that acknowledgement during its election, and
waits for the lease to expire.
"""

import math
from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import replace

from sundog.config.model import Cluster
from sundog.core.lead import fencing, journal_entries, ledger_planner, ledger_size, vote_handover
from sundog.core.lead.backoff import GroupBackoff
from sundog.core.lead.condition_timer import Stopwatch
from sundog.core.lead.fence_status import FenceTracker
from sundog.core.lead.planning_types import Departure, LeaderView, PlanDraft
from sundog.core.lead.silent_sites import SiteWait
from sundog.core.lead.split_brain import SplitBrainView
from sundog.core.ledger import lease
from sundog.core.ledger.forced_quorum_generations import Abandonment
from sundog.core.ledger.ledger import Ledger
from sundog.core.member.lease_expiry import BootEnd
from sundog.core.member.membership import Membership
from sundog.core.member.pending_operator_requests import OpenRequests
from sundog.core.messages import request_codec
from sundog.core.messages.effects import Effect, JournalMessage, Send
from sundog.core.messages.events import FenceDone
from sundog.core.messages.frames import Ask, Ballot, Elected, Grant, Heartbeat, LedgerIs, Told
from sundog.core.messages.requests import QueryStandbys, RequestEnvelope
from sundog.core.placement.manual_start import ColdStart
from sundog.core.placement.node_load import LoadIndex
from sundog.core.recovery import failure_records
from sundog.core.recovery._rounds import Rounds
from sundog.core.vote.voter_changes import VoterPresence
from sundog.messages import msg

#: Arrival time, node, boot ID and the heartbeat itself.
PendingHeartbeat = tuple[float, str, str, Heartbeat]

_MAX_REPLIES = 200
_MISSED_BEATS = 3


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
        asking: OpenRequests,
        early: list[PendingHeartbeat],
        out: list[Effect],
    ) -> None:
        self.me = me
        self.ballot = ballot
        self.elected_at = now
        self.led_at = led_at
        self.abandoned: tuple[Abandonment, ...] = ()  # the abandoned generations that this node has heard of
        self.long_leased_at = led_at  # like `led_at`, for long leases only
        self.dirty = True  # an event may have changed the plan
        self.plan_at = now  # when the next plan is due without any event
        self.has_chosen_plan = False  # the chosen ledger has the result of a plan of this term
        self.site_wait = SiteWait()
        self._own_requests = asking  # the requests that are open on this node
        self._out = out
        self._requests: dict[str, tuple[str, RequestEnvelope]] = {}  # for the next plan, by ID, each with its node
        self.queries: list[tuple[str, RequestEnvelope]] = []  # requests that need no plan, each with its node
        self._load: tuple[Cluster, LoadIndex] | None = None  # the index, and the configuration that it was made from
        self._replies: dict[str, Told] = {}  # the latest ones by ID, for requests that are repeated
        self._pending: PlanDraft | None = None  # the plan whose ledger is proposed, and not chosen yet
        self._awaited: dict[str, float] = {}  # node -> when it last sent us a heartbeat, or was asked to
        self._unanswered = early  # heartbeats that await a lease
        self._withheld: dict[str, PendingHeartbeat] = {}  # by node: its lease waits until a standby is dropped
        # When this leader first saw each failure in the ledger. The failure's expiry counts from then.
        self._failures_seen_at: failure_records.FailureTimes = {}
        self.proofs = FenceTracker()

        # The planner keeps this state from one plan to the next, and changes it through `LeaderView`.
        self._in_use_backoff = GroupBackoff()  # for groups whose graceful stop was aborted
        self._retries: defaultdict[str, Rounds] = defaultdict(Rounds)  # by group
        self._operator_placed: dict[str, tuple[int, float]] = {}  # group -> its epoch, and when this leader saw it
        self.admitted_at: dict[str, float] = {}  # of the nodes that have joined under this leader
        # How long each condition has held that must last before the leader acts, such as the evidence of a repair.
        self._condition_ages = Stopwatch()
        self._repair_ages = Stopwatch()  # by (group, node): the time since such evidence cleared the failure
        self._takeover_requests: set[str] = set()  # the groups with an accepted request that names a manual standby
        self._cold_start = ColdStart()
        self._departures: dict[str, Departure] = {}  # by node
        # The configuration, ledger and node conditions of the last placement that changed nothing. Placement is
        # skipped while they stay the same (start_and_retry_groups.py).
        self._idle_placement_inputs: list[object] = []

        self._retimed_at = now  # when this leader learned that the ledger's timeouts and long leases were chosen
        self.waits = ""  # the reason why a due change of the voters has to wait
        self._log_wait_at = math.inf
        self._outdated_nodes = ""  # the nodes that were logged as holding back the ledger format
        self._leaving: dict[str, float] = {}  # node -> when it announced its shutdown

    @property
    def leaving(self) -> Mapping[str, float]:
        return self._leaving

    def view(
        self, now: float, cluster: Cluster, peers: Membership, fork: SplitBrainView, configured_s: float = 0.0
    ) -> LeaderView:
        if self._load is None or self._load[0] is not cluster:
            self._load = (cluster, LoadIndex(cluster))
        return LeaderView(
            now,
            self.me,
            cluster,
            peers,
            self.elected_at,
            self.led_at,
            self.proofs,
            fork,
            self._leaving,
            self._in_use_backoff,
            retries=self._retries,
            operator_placed=self._operator_placed,
            configured_s=configured_s,
            retimed_at=self._retimed_at,
            long_leased_at=self.long_leased_at,
            abandoned=self.abandoned,
            cold_start=self._cold_start,
            unchanged_inputs=self._idle_placement_inputs,
            load=self._load[1],
            departures=self._departures,
            evidence=self._condition_ages,
            repaired=self._repair_ages,
            takeover_requests=self._takeover_requests,
            site_wait=self.site_wait,
            admitted_at=self.admitted_at,
        )

    def record_fence_result(self, now: float, event: FenceDone, timeout_s: float) -> None:
        # A dead device is retried for ever, so log a repeated failure only once.
        if event.ok or event.reason != self.proofs.status_of(event.node, event.boot_id).reason:
            self._out.append(fencing.journal_entry(event))
        self.proofs.record_result(now, event, timeout_s)
        self.dirty = True

    def record_boot_end(self, now: float, end: BootEnd) -> None:
        """Record proof that a boot ends before its lease, unless this term has as much already."""
        known = self.proofs.end_of(end.node, end.boot_id)
        if known is not None and (known.is_off or not end.is_off):
            return
        if end.is_off and not self.proofs.is_fenced(end.node, end.boot_id):
            self._out.append(fencing.journal_entry(FenceDone(end.node, end.boot_id, True, end.reason)))
        self.proofs.record_end(now, end)
        self.dirty = True

    def repeat_announcement(self, now: float, others: Iterable[str], beat_s: float, version: int) -> None:
        """Announce the election again to nodes that send us no heartbeats, because they may have missed it."""
        for node in others:
            if now > self._awaited.setdefault(node, now) + _MISSED_BEATS * beat_s:
                self._awaited[node] = now
                self._out.append(Send(node, Elected(self.ballot, version)))

    def announce_to_evicted(self, now: float, ledger: Ledger) -> None:
        """Announce the election to the evicted nodes.

        One that was only paused replies with a heartbeat, which gets it the ledger with its eviction (rule 12).
        """
        for node, member in ledger.members.items():
            if not member.joined and node != self.me:
                self._awaited[node] = now
                self._out.append(Send(node, Elected(self.ballot, ledger.version)))

    def announce(self, others: Iterable[str], version: int) -> None:
        """Announce the election to all nodes, and take over the requests that are open on this node."""
        self._out += [Send(node, Elected(self.ballot, version)) for node in others]
        for ask in self._own_requests.pending():
            self.receive_request(self.me, ask)

    # ---- requests

    def receive_request(self, origin: str, ask: Ask) -> None:
        """Queue a request for the next plan.

        A repeated request gets its earlier reply, or is ignored while it is in flight.
        """
        envelope = request_codec.decode(ask)
        reply = self._replies.get(envelope.id)
        if reply is not None:
            self._send_replies([(origin, reply)])
        elif isinstance(envelope.request, QueryStandbys):
            self.queries.append((origin, envelope))
        elif self._pending is None or all(
            pending_reply.ask != envelope.id for _, pending_reply in self._pending.replies
        ):
            self._requests.setdefault(envelope.id, (origin, envelope))
            self.dirty = True

    def answer_queries(self, view: LeaderView, ledger: Ledger) -> None:
        asked = self.queries
        self.queries = []
        self._send_replies(
            [(origin, ledger_planner.answer_standby_query(view, ledger, envelope)) for origin, envelope in asked]
        )

    def _send_replies(self, replies: list[tuple[str, Told]]) -> None:
        for origin, reply in replies:
            self._replies[reply.ask] = reply
            if len(self._replies) > _MAX_REPLIES:
                del self._replies[next(iter(self._replies))]
            self._out += self._own_requests.handle_reply(reply) if origin == self.me else [Send(origin, reply)]

    # ---- the ledger

    def plan(
        self,
        now: float,
        cluster: Cluster,
        peers: Membership,
        ledger: Ledger,
        present: VoterPresence,
        fork: SplitBrainView,
        configured_s: float,
        measure: ledger_size.Measure | None = None,
    ) -> Ledger | None:
        """Return the ledger to propose now, or None if the chosen ledger needs no change."""
        self.dirty = False
        self._leaving = vote_handover.track_shutdowns(now, peers, self._leaving)
        view = self.view(now, cluster, peers, fork, configured_s)
        draft = ledger_planner.make_plan(view, ledger, self._requests, self._failures_seen_at, present)
        if measure is not None and draft.ledger.version != ledger.version:
            fitted = ledger_size.fit_ledger(draft.ledger, measure)
            draft.ledger = ledger if replace(fitted, version=ledger.version) == ledger else fitted
        self._log_voter_wait(now, draft.waits, cluster.timing.timeout_s)
        self._log_outdated_nodes(draft.outdated_nodes)
        self._requests = {}
        self.plan_at = draft.wake_at
        self._out += draft.effects
        self.proofs.record_plan(now, draft.fences, draft.confirmed, draft.ordered, draft.refuted)
        self._in_use_backoff.record_attempt(now, draft.stop_aborted)
        self.dirty = bool(draft.ordered)
        if draft.ledger.version == ledger.version:
            self.has_chosen_plan = True
            self._out += draft.fences
            self._send_replies(draft.replies)
            return None
        self._pending = draft
        return draft.ledger

    def _log_voter_wait(self, now: float, reason: str, patience_s: float) -> None:
        """Log a wait once it has lasted. Every new voter is silent until the leader has first written to it."""
        if reason != self.waits:
            self._log_wait_at = now + patience_s
        if reason and now >= self._log_wait_at:
            self._log_wait_at = math.inf
            self._out.append(
                JournalMessage(
                    "VOTERS-WAIT",
                    "warning",
                    msg("the change of the voters has to wait: {reason}", reason=reason),
                    "",
                    self.me,
                )
            )
        self.waits = reason

    def _log_outdated_nodes(self, nodes: str) -> None:
        if nodes and not self._outdated_nodes:
            self._out.append(
                JournalMessage(
                    "FORMAT-WAITS",
                    "notice",
                    msg(
                        "{nodes}: no heartbeat received yet, or running an earlier version of Sundog. Until "
                        "all nodes run this version, the cluster does not use the features and settings that "
                        "earlier versions lack",
                        nodes=nodes,
                    ),
                    "",
                    self.me,
                )
            )
        self._outdated_nodes = self._outdated_nodes or nodes

    def handle_chosen_ledger(self, now: float, before: Ledger, after: Ledger, others: Iterable[str]) -> None:
        """Log a chosen change, reply to the requests that caused it, and send the ledger to all nodes."""
        self.dirty = True
        if after.timeouts != before.timeouts or after.long_leases != before.long_leases:
            self._retimed_at = now
        pending = self._pending
        self._pending = None
        self._out += journal_entries.describe_changes(before, after)
        if pending is not None:
            self._out += pending.fences  # only now, because the chosen ledger decides whether a fence is still wanted
        if pending is not None and pending.ledger == after:
            self.has_chosen_plan = True
            self._send_replies(pending.replies)
        self._out += [Send(node, LedgerIs(after, self.ballot)) for node in others]

    # ---- leases

    def receive_heartbeat(
        self, now: float, node: str, boot_id: str, beat: Heartbeat, member: bool, ledger: Ledger
    ) -> None:
        """Queue a member's heartbeat for a lease.

        Tell any other sender who the leader is, and send the ledger to a node that lags.
        """
        self._awaited[node] = now
        if member:
            self._unanswered.append((now, node, boot_id, beat))
            if node in self._withheld and beat.ballot != self.ballot:
                # No grant tells the node our ballot, and without it the node's reports do not count.
                self._out.append(Send(node, Elected(self.ballot, ledger.version)))
        else:
            self.dirty = True
            self._out.append(Send(node, Elected(self.ballot, ledger.version)))
        if beat.version < ledger.version:
            self._out.append(Send(node, LedgerIs(ledger, self.ballot)))

    def pop_due_heartbeats(self, acknowledged_at: float) -> list[PendingHeartbeat]:
        """Remove and return the heartbeats that have earned a lease, given the newest probe that a majority
        acknowledged.
        """
        if not self._unanswered and not self._withheld:
            return []
        due = [pending for pending in self._unanswered if lease.may_grant(pending[0], acknowledged_at)]
        if due:
            self._unanswered = self._unanswered[len(due) :]
        if self._withheld:
            due = [*self._withheld.values(), *due]
            self._withheld = {}
        return due

    def withhold_lease(self, pending: PendingHeartbeat) -> None:
        """Keep a due heartbeat, so that it gets its lease as soon as a standby has been dropped (rule 17)."""
        _arrived_at, node, _boot_id, _beat = pending
        self._withheld[node] = pending

    def grant(self, node: str, beat: Heartbeat, version: int, lease_s: float) -> None:
        self._out.append(Send(node, Grant(beat.seq, beat.sent_at, self.ballot, version, lease_s)))
