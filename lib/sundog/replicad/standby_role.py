"""Serves the source's requests on a standby, for one source at one epoch."""

import contextlib
import threading
import time
from collections.abc import Callable, Sequence
from dataclasses import replace

from sundog.messages import msg
from sundog.replicad.context import DatasetCopy, ServiceContext, start_thread
from sundog.replicad.faults import EXPECTED_ERRORS, FaultError, log_line, property_fault, refusal
from sundog.replicad.incoming_round import IncomingRound
from sundog.replicad.peer_protocol import PeerOperation, ServiceReply, ServiceRequest, failure_reply
from sundog.replicad.verification import list_differences
from sundog.replication.drill_site import DrillSite
from sundog.replication.duties import Duty
from sundog.replication.execution import (
    confirm_writes,
    describe_rejection,
    run_cleanup,
    run_job,
    run_step,
    with_all_clones,
)
from sundog.replication.local_pool import note_dropped_copy
from sundog.replication.manifest_codec import decode_manifest
from sundog.replication.model import DestroySnapshots, Plan, PoolView, SetProperties
from sundog.replication.planning._holds import with_holds
from sundog.replication.planning.rebuild import check_drop, plan_drop
from sundog.replication.planning.standby import needed_snapshots
from sundog.replication.transport.channel import KEEPALIVE_INTERVAL_S, ChannelBroken, PeerChannel
from sundog.replication.transport.streams import TransferCancelled
from sundog.replication.zfs.interface import ZfsError


class _StandbyJob:
    """One request. It runs in its own thread, while the connection's thread sends keepalives."""

    def __init__(self, request: ServiceRequest) -> None:
        self.request = request
        self.is_cancelled = False
        self.reply = ServiceReply()
        self.replied = threading.Event()

    def finish(self, reply: ServiceReply) -> None:
        if not self.replied.is_set():
            self.reply = reply
            self.replied.set()


class StandbyRole:
    """A source has one request under way at a time, so a new request cancels any that is left from before."""

    def __init__(self, context: ServiceContext, copy: DatasetCopy, duty: Duty) -> None:
        self._context = context
        self._copy = copy
        self._duty = duty
        self._is_stopped = False
        self._lock = threading.Lock()
        self._job: _StandbyJob | None = None
        self.served_at = float("-inf")

    def stop(self) -> None:
        """Cancel the running job. It has ended once the copy's lock is free."""
        self._is_stopped = True

    def serve(self, channel: PeerChannel, request: ServiceRequest) -> ServiceReply:
        """Raises ChannelBroken, NoThread."""
        job = _StandbyJob(request)
        with self._lock:
            if self._job is not None and not self._job.replied.is_set():
                self._job.is_cancelled = True
            self._job = job
        start_thread(lambda: self._run(job))
        try:
            while not job.replied.wait(KEEPALIVE_INTERVAL_S):
                if channel.has_input():
                    raise ChannelBroken(msg("the source has given up its request"))
                channel.send_keepalive()
        except ChannelBroken:
            job.is_cancelled = True
            raise
        return job.reply

    def _run(self, job: _StandbyJob) -> None:
        def is_cancelled() -> bool:
            return job.is_cancelled or self._is_stopped or self._copy.guard.is_claimed(self._duty.epoch)

        try:
            with self._copy.lock:
                if job.is_cancelled or self._is_stopped:
                    raise TransferCancelled
                self._carry_out(job, is_cancelled)
                self.served_at = time.monotonic()
        except EXPECTED_ERRORS as error:
            job.finish(failure_reply(error, self._context.duties.node, self._duty.source))
        self._context.report_now()

    def _carry_out(self, job: _StandbyJob, is_cancelled: Callable[[], bool]) -> None:
        request = job.request
        if request.operation is PeerOperation.INVENTORY:
            needed = needed_snapshots(self._copy.read())
            report = self._copy.report
            position = report.history[0] if report.history else None
            job.finish(ServiceReply(round=report.round, needed=tuple(needed), position=position))
        elif request.operation is PeerOperation.VERIFY:
            view = self._copy.read()
            with self._copy.guard.receiving(self._duty.epoch):
                view = confirm_writes(self._context.zfs, view)
            differences = list_differences(view, decode_manifest(request.manifest.encode()))
            job.finish(ServiceReply(differences=differences))
        elif request.operation is PeerOperation.DROP:
            self._drop_copy(request, is_cancelled)
            job.finish(ServiceReply())
        else:
            with self._copy.guard.receiving(self._duty.epoch):
                self._apply_round(job, is_cancelled)

    def _drop_copy(self, request: ServiceRequest, is_cancelled: Callable[[], bool]) -> None:
        def plan_stage(view: PoolView) -> Plan:
            self._copy.note_view(view)  # the leader must stop counting on this copy before the slow part
            self._context.report_now()
            if is_cancelled():
                raise TransferCancelled
            return plan_drop(view, request.kept)

        zfs = self._context.zfs
        with self._copy.guard.receiving(self._duty.epoch):
            view = with_all_clones(zfs, confirm_writes(zfs, self._copy.read()))
            check_drop(view, decode_manifest(request.manifest.encode()), request.kept, self._duty.group)
            run_job(zfs, self._copy.dataset, plan_stage, view)
            note_dropped_copy(self._copy.dataset)
        log_line(f"{self._copy.dataset} was discarded on an operator's request")

    def _apply_round(self, job: _StandbyJob, is_cancelled: Callable[[], bool]) -> None:
        request = job.request
        manifest = with_holds(decode_manifest(request.manifest.encode()), request.holds, request.inherited_holds)
        source = next((peer for peer in self._duty.peers if peer.node == self._duty.source), None)
        if source is None:
            raise refusal(
                msg("{node} has no address of {source}", node=self._context.duties.node, source=self._duty.source)
            )
        incoming = IncomingRound(self._context, self._copy, source, request.replica, manifest, is_cancelled)
        try:
            cleanup = incoming.apply()
        except EXPECTED_ERRORS:
            if not is_cancelled():
                with contextlib.suppress(FaultError):
                    self._copy.read()  # the round may have been recorded before the failure
            raise
        job.finish(ServiceReply(needed=self._copy.kept_bases))
        self._context.report_now()
        for step in cleanup:
            if is_cancelled():
                return
            if isinstance(step, DestroySnapshots) and DrillSite(self._copy.dataset).is_cloning:
                continue  # a later round prunes them
            if not isinstance(step, SetProperties):
                run_cleanup(self._context.zfs, [step], self._copy.log_cleanup_error)
                continue
            try:
                run_step(self._context.zfs, step)
            except ZfsError as error:
                incoming.rejections.append(describe_rejection(step, error))
        self._report_rejections(incoming.rejections)

    def _report_rejections(self, rejections: Sequence[str]) -> None:
        fault = property_fault(self._context.duties.node, rejections) if rejections else None
        if fault is not None and fault != self._copy.report.skipped_properties:
            log_line(f"{fault.detail}; rounds go on without that setting")
        self._copy.report = replace(self._copy.report, skipped_properties=fault)
