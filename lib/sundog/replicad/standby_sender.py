"""The thread on a source that keeps one standby up to date. A slow or absent standby delays no other."""

import threading
from collections.abc import Callable
from dataclasses import replace

from sundog.failfast.server import now
from sundog.messages import join, msg
from sundog.replicad.context import ServiceContext
from sundog.replicad.faults import EXPECTED_ERRORS, FaultError, FaultLog, SourceFull, classify_error
from sundog.replicad.outgoing_round import OutgoingRound
from sundog.replicad.peer_protocol import PeerOperation, ServiceReply, ServiceRequest, address_replica, call_peer
from sundog.replicad.source_rounds import OfferedRound, SourceRounds, count_bytes_behind
from sundog.replicad.verification import describe_comparison, list_unknown_mountpoints
from sundog.replication.duties import (
    FaultCode,
    FullCopyProgress,
    ReplicaPeer,
    ReplicationFault,
    StandbyReport,
    TaskKind,
    TaskOutcome,
)
from sundog.replication.manifest_codec import encode_manifest
from sundog.replication.model import Manifest, PlanRefused, RefusalCode
from sundog.replication.planning.names import absolute_name
from sundog.replication.transport.channel import PeerChannel
from sundog.replication.transport.rate_limit import StreamRateLimiter
from sundog.replication.transport.streams import TransferCancelled

#: The pauses after consecutive failures that cost the hosts nothing, and after those that may have cost a transfer.
CONTACT_PAUSES_S = (0.1, 0.2, 0.5, 1.0, 2.0)
FAILURE_PAUSES_S = (0.2, 1.0, 2.0, 4.0, 8.0, 15.0, 30.0)
_CONTACT_FAULTS = (FaultCode.UNREACHABLE, FaultCode.REFUSED)
#: The service of a standby that was just added may still be starting, so a sync waits this long for the first contact.
FIRST_CONTACT_S = 10.0
#: A round is taken again at once this many times if a dataset was created or rolled back during it.
_TREE_CHANGE_RETRIES = 3
_NEVER = float("inf")


class SenderTask:
    """An operator's request for one standby."""

    def __init__(self, kind: TaskKind, node: str, kept: tuple[str, ...] = ()) -> None:
        self.kind = kind
        self.kept = kept
        self.requested_at = now()
        self.outcome = TaskOutcome(
            node, ReplicationFault(FaultCode.REFUSED, msg("the group has moved or was restarted"))
        )
        self.done = threading.Event()


class StandbySender:
    """`known` is what this service knew of the standby before. `on_round` is called after each attempt."""

    def __init__(
        self,
        context: ServiceContext,
        rounds: SourceRounds,
        peer: ReplicaPeer,
        limiter: StreamRateLimiter,
        known: StandbyReport,
        on_round: Callable[[], None],
    ) -> None:
        self.node = peer.node
        self.failures = 0
        self.is_given_up = False
        self.is_source_full = False  # the cause of the last failure
        self.is_sending = False  # ZFS holds a snapshot while it is sent
        self.outgoing: OutgoingRound | None = None
        #: The token of the last final request that was tried, and the outcome.
        self.final: tuple[str, TaskOutcome] = ("", TaskOutcome(peer.node))
        self._context = context
        self._rounds = rounds
        self._peer = peer
        self._limiter = limiter
        self._on_round = on_round
        self._addressing = address_replica(context.duties, rounds.duty, peer.node)
        self._log = FaultLog(f"replication of {rounds.duty.dataset} to {peer.node}")
        self._report = StandbyReport(peer.node, known.round, known.taken_at, known.epoch)
        self._acknowledged: OfferedRound | None = None
        self._unacknowledged: Manifest | None = None
        self._interrupted: FullCopyProgress | None = None
        self._recopied = ""  # in the last attempt
        self._standby_round = 0  # as in its inventory
        self._has_inventory = False
        self._retry_at = -_NEVER
        self._first_contact_by = now() + FIRST_CONTACT_S
        self._changed = threading.Condition()  # protects the rest
        self._is_stopped = False
        self._tasks: list[SenderTask] = []
        self._channel: PeerChannel | None = None

    @property
    def report(self) -> StandbyReport:
        report, outgoing, acknowledged = self._report, self.outgoing, self._acknowledged
        fault = report.fault
        if fault is not None and fault.code in _CONTACT_FAULTS and outgoing is not None and outgoing.sent:
            fault = None  # data flows again, though the round may take hours
        elif self.is_given_up and (fault is None or fault.code in _CONTACT_FAULTS):
            duty = self._rounds.duty
            steps = (
                msg("run 'sundog replica resume {group}'", group=duty.group) if duty.paused else "",
                fault.remedy if fault else "",
                msg("{node} gets a full copy when replication continues", node=self.node),
            )
            fault = ReplicationFault(
                FaultCode.GIVEN_UP,
                msg(
                    "the source was short of space, and no longer keeps the snapshots that {node} needs", node=self.node
                )
                + (msg("; {detail}", detail=fault.detail) if fault else ""),
                join("; ", filter(None, steps)),
            )
        return replace(
            report,
            bytes_behind=count_bytes_behind(self._rounds.view, acknowledged.manifest if acknowledged else None),
            full_copy=outgoing.full_copy if outgoing else None,
            fault=fault,
            recopied=(self._find_recopied(outgoing) if outgoing else "") or self._recopied,
            is_outdated=self._rounds.offline_changes.count > (acknowledged.offline_changes if acknowledged else 0),
        )

    def _find_recopied(self, outgoing: OutgoingRound) -> str:
        """Leave out a first copy, and the datasets that are known to be new since the standby's last round."""
        acknowledged = self._acknowledged
        if acknowledged is None:
            return next(iter(outgoing.full_trees), "") if self._standby_round else ""
        known = {absolute_name(self._rounds.duty.dataset, each.name) for each in acknowledged.manifest.datasets}
        return next((name for name in outgoing.full_trees if name in known), "")

    def wake(self) -> None:
        with self._changed:
            self._changed.notify()

    def submit(self, kind: TaskKind, kept: tuple[str, ...] = ()) -> SenderTask:
        task = SenderTask(kind, self.node, kept)
        with self._changed:
            self._tasks.append(task)
            if self._is_stopped:
                task.done.set()
            self._changed.notify()
        return task

    def stop(self) -> None:
        with self._changed:
            self._is_stopped = True
            for task in self._tasks:
                task.done.set()
            if self._channel is not None:
                self._channel.abort()
            self._changed.notify()

    def run(self) -> None:
        while True:
            with self._changed:
                while not self._is_stopped and not self._tasks and (wait_s := self._due_at() - now()) > 0:
                    self._changed.wait(min(wait_s, threading.TIMEOUT_MAX))
                if self._is_stopped:
                    return
                task = self._tasks[0] if self._tasks else None
            if task is None:
                self._run_round(self._oldest_useful_time(), is_scheduled=True)
                continue
            task.outcome = self._carry_out(task)
            with self._changed:
                self._tasks.remove(task)
            task.done.set()

    def _carry_out(self, task: SenderTask) -> TaskOutcome:
        if task.kind is TaskKind.REBUILD:
            return self._drop_copy(task.kept)
        return self._sync(task.requested_at) if task.kind is TaskKind.SYNC else self._verify()

    def _drop_copy(self, kept: tuple[str, ...]) -> TaskOutcome:
        """A new round proves that this pool works, and shows the standby whether it has anything that we lack."""
        self._has_inventory = False
        try:
            self._rounds.require_good_copy()
            self._rounds.record_inventory(self.node, self._call(PeerOperation.INVENTORY))
            self._call(PeerOperation.DROP, self._offer(now()).manifest, kept)
        except EXPECTED_ERRORS as error:
            return TaskOutcome(self.node, classify_error(error, self._context.duties.node, self.node))
        self._rounds.note_drop(self.node)
        self._report = StandbyReport(self.node)
        self._acknowledged = self._unacknowledged = self._interrupted = None
        self.is_given_up = False
        self.failures = 0
        self._retry_at = -_NEVER
        return TaskOutcome(self.node)

    def _sync(self, requested_at: float) -> TaskOutcome:
        while True:
            outcome = self._run_round(requested_at)
            is_unreachable = outcome.fault is not None and outcome.fault.code is FaultCode.UNREACHABLE
            if not is_unreachable or now() >= self._first_contact_by:
                return outcome
            with self._changed:
                if self._changed.wait_for(lambda: self._is_stopped, self._retry_at - now()):
                    return outcome

    def _due_at(self) -> float:
        duty = self._rounds.duty
        if duty.final is not None:
            token, outcome = self.final
            may_have_final = self._acknowledged is None or self._acknowledged.final_token
            if may_have_final and self.node not in duty.final.nodes:
                return _NEVER  # the standby must stay at the final round that the ledger names
            if token != duty.final.token:
                return -_NEVER
            return _NEVER if outcome.fault is None else self._retry_at
        if not duty.active or duty.paused:
            return _NEVER
        if self.failures or self._acknowledged is None:
            return self._retry_at
        return self._acknowledged.taken_at + duty.pace_of(self.node).every_s

    def _oldest_useful_time(self) -> float:
        """Accept a round that was just taken for another standby, so that all standbys come to share their rounds."""
        if self.failures or self._acknowledged is None:
            return now()
        return max(now() - self._rounds.duty.pace_of(self.node).every_s / 2, self._acknowledged.taken_at + 1e-6)

    def _run_round(self, not_before: float, is_scheduled: bool = False) -> TaskOutcome:
        final = self._rounds.duty.final
        token = final.token if final else ""
        try:
            self._fetch_inventory()
            self.is_sending = True
            if is_scheduled and self._due_at() == _NEVER:
                return TaskOutcome(self.node)  # the group has stopped meanwhile, and its final round must stay the last
            offered = self._transfer(not_before)
        except EXPECTED_ERRORS as error:
            outcome = TaskOutcome(self.node, self._note_failure(error))
        else:
            token = offered.final_token
            outcome = TaskOutcome(self.node, round=offered.manifest.round.guid)
        finally:
            self.is_sending = False
        if token:
            self.final = (token, outcome)
        self._on_round()
        return outcome

    def _fetch_inventory(self) -> None:
        if not self._has_inventory:
            inventory = self._call(PeerOperation.INVENTORY)
            self._rounds.record_inventory(self.node, inventory)
            self._standby_round = inventory.round
            self._has_inventory = True
            self._first_contact_by = -_NEVER

    def _transfer(self, not_before: float) -> OfferedRound:
        offered = self._offer(not_before)
        manifest = self._unacknowledged = offered.manifest
        duty = self._rounds.duty
        outgoing = OutgoingRound(self._context, duty.dataset, self.node, manifest, self._limiter, self._interrupted)
        self.outgoing = outgoing
        try:
            reply = self._call(PeerOperation.ROUND, manifest)
            self._report = StandbyReport(self.node, manifest.round.guid, offered.taken_at, duty.epoch)
            self.is_given_up = False
        finally:
            outgoing.end()
            self._recopied = self._find_recopied(outgoing)
            self._interrupted = outgoing.full_copy or self._interrupted
            self.outgoing = None
        self._acknowledged = offered
        self._unacknowledged = self._interrupted = None
        self.failures = 0
        self._log.note(None)
        self._context.report_now()
        self._rounds.note_acknowledgement(self.node, manifest, reply.needed)
        return offered

    def _offer(self, not_before: float) -> OfferedRound:
        for _ in range(_TREE_CHANGE_RETRIES):
            try:
                return self._rounds.offer_round(self.node, not_before)
            except PlanRefused as error:
                if error.refusal is not RefusalCode.TREE_CHANGED:
                    raise
        return self._rounds.offer_round(self.node, not_before)

    def _note_failure(self, error: Exception) -> ReplicationFault:
        fault = classify_error(error, self._context.duties.node, self.node)
        self.is_source_full = isinstance(error, SourceFull)
        pauses = CONTACT_PAUSES_S if fault.code in _CONTACT_FAULTS else FAILURE_PAUSES_S
        is_same_kind = self._report.fault is None or (self._report.fault.code in _CONTACT_FAULTS) == (
            fault.code in _CONTACT_FAULTS
        )
        self.failures = self.failures + 1 if is_same_kind else 1
        self._retry_at = now() + pauses[min(self.failures, len(pauses)) - 1]
        self._has_inventory = False
        self._report = replace(self._report, fault=fault)
        if not self._is_stopped:
            self._log.note(fault)
        return fault

    def _verify(self) -> TaskOutcome:
        """Rounds wait meanwhile, so the standby stays at the round that is compared."""
        try:
            manifest = self._find_common_round()
            differences = self._call(PeerOperation.VERIFY, manifest).differences
            differences += list_unknown_mountpoints(self._rounds.read_view())
        except EXPECTED_ERRORS as error:
            return TaskOutcome(self.node, classify_error(error, self._context.duties.node, self.node))
        duty = self._rounds.duty
        fault = ReplicationFault(
            FaultCode.DIFFERS,
            msg("the copy of {dataset} on {node} differs from the source", dataset=duty.dataset, node=self.node),
            msg("run 'sundog replica sync {group}', which keeps the standby's own data aside", group=duty.group),
        )
        compared = describe_comparison(manifest, self._context.zfs.capabilities.has_written)
        return TaskOutcome(self.node, fault if differences else None, manifest.round.guid, differences, compared)

    def _find_common_round(self) -> Manifest:
        guid = self._call(PeerOperation.INVENTORY).round
        if self._unacknowledged is not None and self._unacknowledged.round.guid == guid:
            return self._unacknowledged
        if self._acknowledged is None:
            group = self._rounds.duty.group
            raise FaultError(
                ReplicationFault(
                    FaultCode.FAILED,
                    msg(
                        "{node} has completed no round since the group or the replication service started",
                        node=self.node,
                    ),
                    msg("run 'sundog replica sync {group}' first", group=group),
                )
            )
        return self._acknowledged.manifest

    def _call(
        self, operation: PeerOperation, manifest: Manifest | None = None, kept: tuple[str, ...] = ()
    ) -> ServiceReply:
        request = ServiceRequest(operation, self._addressing, kept=kept)
        if manifest is not None:
            request = replace(
                request,
                manifest=encode_manifest(manifest).decode(),
                holds=tuple(manifest.holds),
                inherited_holds=tuple(manifest.inherited_holds),
            )
        with self._context.channels.borrow(self._peer) as channel:
            with self._changed:
                if self._is_stopped:
                    raise TransferCancelled
                self._channel = channel
            try:
                return call_peer(channel, request)
            finally:
                with self._changed:
                    self._channel = None
