"""A node's work as the source of one replica, at one epoch."""

import contextlib
import threading
import time
from collections.abc import Callable, Sequence

from sundog.messages import msg
from sundog.replicad.context import DatasetCopy, ServiceContext, start_thread
from sundog.replicad.faults import EXPECTED_ERRORS, log_line, refusal
from sundog.replicad.peer_protocol import ServiceReply, ServiceRequest
from sundog.replicad.source_rounds import SourceRounds
from sundog.replicad.standby_sender import StandbySender
from sundog.replication.duties import Duty, FinalResult, ReplicaTask, StandbyReport, TaskOutcome
from sundog.replication.transport.channel import PeerChannel
from sundog.replication.transport.rate_limit import StreamRateLimiter

#: Rounds may follow each other faster than this. Their snapshots are then destroyed together.
PRUNE_INTERVAL_S = 0.5
#: A standby counts as absent after this many failures in a row.
FAILURES_BEFORE_GIVING_UP = 3


class SourceRole:
    """`known` is what the service knew of the standbys before. `request_upkeep` has `keep_up` called soon."""

    def __init__(
        self,
        context: ServiceContext,
        copy: DatasetCopy,
        duty: Duty,
        known: Sequence[StandbyReport],
        request_upkeep: Callable[[], None],
    ) -> None:
        self._context = context
        self._request_upkeep = request_upkeep
        self._stopped = threading.Event()
        self.rounds = SourceRounds(context, copy, duty, self._stopped)
        self._limiters = {peer.node: StreamRateLimiter() for peer in duty.peers}
        self._set_limits(duty)
        reports = {each.node: each for each in known}
        self._senders = {
            peer.node: StandbySender(
                context,
                self.rounds,
                peer,
                self._limiters[peer.node],
                reports.get(peer.node, StandbyReport(peer.node)),
                self._on_round,
            )
            for peer in duty.peers
        }
        self._pruned_at = self._space_read_at = float("-inf")
        for sender in self._senders.values():
            start_thread(sender.run)

    def update(self, duty: Duty) -> None:
        """Follow a change of the schedule, the limit, the pause or the final request."""
        if duty.paused != self.rounds.duty.paused:
            self.rounds.read_at = float("-inf")  # the holds change
        self.rounds.duty = duty
        self._set_limits(duty)
        for sender in self._senders.values():
            sender.wake()

    def _set_limits(self, duty: Duty) -> None:
        """A change also reaches the streams that are running."""
        first_users: dict[str, StreamRateLimiter] = {}
        for node, limiter in self._limiters.items():
            pace = duty.pace_of(node)
            limiter.limit = pace.limit
            limiter.shares_with = first_users.setdefault(pace.limit_entry, limiter)

    def stop(self) -> None:
        self._stopped.set()
        for sender in self._senders.values():
            sender.stop()

    @property
    def standbys(self) -> tuple[StandbyReport, ...]:
        return tuple(sender.report for sender in self._senders.values())

    @property
    def is_sending(self) -> bool:
        return any(sender.is_sending for sender in self._senders.values())

    @property
    def final(self) -> FinalResult | None:
        request = self.rounds.duty.final
        if request is None:
            return None
        tried = [sender.final for sender in self._senders.values() if sender.node in request.nodes]
        if any(token != request.token for token, _ in tried):
            return None
        # A failure on this host makes it take the round again, so two standbys may have different ones.
        guid = next((outcome.round for _, outcome in tried if outcome.round), 0)
        nodes = tuple(outcome.node for _, outcome in tried if guid and outcome.round == guid)
        return FinalResult(request.token, guid, nodes, next((each.fault for _, each in tried if each.fault), None))

    def serve(self, channel: PeerChannel, request: ServiceRequest) -> ServiceReply:
        """Send the stream that a standby asks for. Raises one of EXPECTED_ERRORS."""
        sender = self._senders.get(request.replica.standby)
        outgoing = sender.outgoing if sender else None
        if outgoing is None or request.stream is None:
            raise refusal(
                msg(
                    "{node} offers no round to {standby}",
                    node=self._context.duties.node,
                    standby=request.replica.standby,
                )
            )
        outgoing.serve(channel, request.stream)
        return ServiceReply()

    def run_task(self, task: ReplicaTask) -> tuple[TaskOutcome, ...]:
        """Synchronise, verify or rebuild the task's standbys, or all. Raises FaultError."""
        for node in task.nodes:
            if node not in self._senders:
                raise refusal(msg("{node} is not a standby of {group}", node=node, group=task.group))
        pending = [self._senders[node].submit(task.kind, task.kept) for node in task.nodes or self._senders]
        for each in pending:
            each.done.wait()
        return tuple(each.outcome for each in pending)

    def keep_up(self) -> None:
        """Prune, and watch the pool. A failure here also fails the next round, which reports it."""
        interval_s = self._context.settings.upkeep_interval_s
        if self._stopped.wait(self._pruned_at + PRUNE_INTERVAL_S - time.monotonic()):
            return
        self._pruned_at = time.monotonic()
        with contextlib.suppress(*EXPECTED_ERRORS):
            if time.monotonic() >= self.rounds.read_at + interval_s:
                self.rounds.refresh()
            # The final round of a switchover must not wait for this.
            if self.rounds.duty.final is None or self.final is not None:
                self.rounds.prune()
            if time.monotonic() >= self._space_read_at + interval_s:
                self._space_read_at = time.monotonic()
                self.rounds.drop_kept_bases_if_short()
                self._protect_free_space()
                self.rounds.fill_reserve()

    def _protect_free_space(self) -> None:
        duty = self.rounds.duty
        absent = [
            sender
            for sender in self._senders.values()
            if sender.outgoing is None
            and (duty.paused or (sender.failures >= FAILURES_BEFORE_GIVING_UP and not sender.is_source_full))
        ]
        if not absent or not duty.active:
            return
        if self.rounds.give_up_if_short([sender.node for sender in absent]):
            for sender in (each for each in absent if not each.is_given_up):
                sender.is_given_up = True
                log_line(f"{duty.dataset} is short of space, so the snapshots for {sender.node} are no longer kept")

    def _on_round(self) -> None:
        self._context.report_now()
        self._request_upkeep()
