"""Applies one round on a standby: plans it, fetches its streams in parallel, and runs the other steps."""

import contextlib
import itertools
import threading
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace

from sundog.replicad.context import DatasetCopy, ServiceContext, start_thread
from sundog.replicad.faults import EXPECTED_ERRORS, FaultError, log_line, old_copy_fault, property_fault
from sundog.replicad.peer_protocol import PeerOperation, ReplicaAddressing, ServiceRequest, WantedStream, check_reply
from sundog.replication.duties import ReplicaPeer, encode_message
from sundog.replication.execution import (
    JobProgress,
    StepRunner,
    confirm_writes,
    describe_rejection,
    plan_around_clones,
    run_step,
)
from sundog.replication.model import (
    Manifest,
    Plan,
    PlanStep,
    PoolView,
    ReceiveSnapshot,
    SetProperties,
    Tree,
)
from sundog.replication.planning.names import STAGING_PREFIX, is_within
from sundog.replication.planning.properties import lift_quotas
from sundog.replication.planning.standby import plan_round
from sundog.replication.store import store_name
from sundog.replication.transport.channel import PeerChannel
from sundog.replication.transport.streams import POLL_INTERVAL_S, TransferCancelled, receive_stream
from sundog.replication.zfs.interface import ZfsError, ZfsFailure

MAX_PARALLEL_STREAMS = 3


class IncomingRound:
    """One attempt to apply a round. The caller holds the copy's lock and its guard."""

    def __init__(
        self,
        context: ServiceContext,
        copy: DatasetCopy,
        source: ReplicaPeer,
        addressing: ReplicaAddressing,
        manifest: Manifest,
        is_cancelled: Callable[[], bool],
    ) -> None:
        self.rejections: list[str] = []  # of the properties that the round does without
        self._context = context
        self._copy = copy
        self._source = source
        self._addressing = addressing
        self.manifest = manifest
        self._is_cancelled = is_cancelled
        self._planned_tree = Tree(copy.dataset, ())
        self._modified: set[str] = set()
        self._must_replan = False
        self._changed = threading.Condition()  # protects the rest
        self._channels: set[PeerChannel] = set()  # one for each running receive
        self._workers = 0
        self._error: Exception | None = None

    def apply(self) -> Sequence[PlanStep]:
        """Return when the round is durable, with the steps that clean up after it. Raises one of EXPECTED_ERRORS."""
        progress = JobProgress(self._copy.dataset)
        kept_before = {each.name for each in self._copy.report.kept}
        view = self._copy.read()
        while True:
            plan = plan_around_clones(self._context.zfs, view, self._plan_stage)
            if progress.evict_drill_for(plan, view):
                view = self._copy.read()
                continue
            progress.begin_stage(plan)
            self._planned_tree = view.live
            self._modified = set()
            self._must_replan = False
            self._run_steps(plan.steps)
            if plan.is_last and not self._must_replan:
                break
            view = self._read_after(view, plan.steps)
        self._copy.note_view(view, self.manifest.round)
        for name in {each.name for each in self._copy.report.kept} - kept_before:
            log_line(f"{self._copy.dataset} had data that {self._source.node} lacks; it is kept as {name}")
        return plan.cleanup

    def _plan_stage(self, view: PoolView) -> Plan:
        return plan_round(confirm_writes(self._context.zfs, view), self.manifest, self._modified)

    def _read_after(self, view: PoolView, steps: Sequence[PlanStep]) -> PoolView:
        """A usual stage only receives into the live tree, so the store need not be read again."""
        root = self._copy.dataset
        if all(isinstance(step, ReceiveSnapshot) and is_within(step.dataset, root) for step in steps):
            return replace(view, live=self._context.zfs.read_tree(root))
        return self._copy.read()

    def _run_steps(self, steps: Sequence[PlanStep]) -> None:
        for is_receive, run in itertools.groupby(steps, key=lambda step: isinstance(step, ReceiveSnapshot)):
            if self._must_replan:
                return
            if is_receive:
                self._receive_all([step for step in run if isinstance(step, ReceiveSnapshot)])
                continue
            runner = StepRunner(self._context.zfs)
            for step in run:
                if self._is_cancelled():
                    raise TransferCancelled
                self._run_local_step(runner, step)

    def _run_local_step(self, runner: StepRunner, step: PlanStep) -> None:
        try:
            runner.run(step)
        except ZfsError as error:
            if not isinstance(step, SetProperties) or step.dataset == store_name(self._copy.dataset):
                raise
            rejection = describe_rejection(step, error)
            if step.is_optional:
                self.rejections.append(rejection)
            elif error.failure in (ZfsFailure.UNSUPPORTED, ZfsFailure.OTHER):
                raise FaultError(property_fault(self._context.duties.node, [rejection])) from None
            else:
                raise

    def _receive_all(self, steps: Sequence[ReceiveSnapshot]) -> None:
        """Receive the datasets in parallel, and each one's snapshots in order. No receive outlasts this call."""
        by_dataset: dict[str, list[ReceiveSnapshot]] = {}
        for step in steps:
            by_dataset.setdefault(step.dataset, []).append(step)
        waiting = deque(by_dataset.values())
        with self._changed:
            for _ in range(min(len(waiting), MAX_PARALLEL_STREAMS)):
                start_thread(lambda: self._work(waiting))
                self._workers += 1
            while self._workers and self._error is None:
                self._changed.wait(POLL_INTERVAL_S)
                if self._is_cancelled():
                    self._error = TransferCancelled()
            if self._error is None:
                return
            # A worker that is still connecting is not waited for. It sees the error before it begins to receive.
            for channel in self._channels:
                channel.abort()
            self._changed.wait_for(lambda: not self._channels)
            raise self._error

    def _work(self, waiting: "deque[list[ReceiveSnapshot]]") -> None:
        failure = None
        try:
            while True:
                with self._changed:
                    if not waiting or self._error is not None:
                        break
                    steps = waiting.popleft()
                self._receive_dataset(steps)
        except EXPECTED_ERRORS as error:
            failure = error
        with self._changed:
            self._error = self._error or failure
            self._workers -= 1
            self._changed.notify_all()

    def _receive_dataset(self, steps: Sequence[ReceiveSnapshot]) -> None:
        for step in steps:
            try:
                self._receive(step)
            except ZfsError as error:
                # Older ZFS reports a change that is in a snapshot as a wrong base.
                if error.failure in (ZfsFailure.MODIFIED, ZfsFailure.WRONG_BASE):
                    self._modified.add(step.dataset)
                elif error.failure is not ZfsFailure.NO_SPACE or not self._lift_quotas(step.dataset):
                    if error.failure is ZfsFailure.NO_SPACE and self._is_beside_old_copy(step):
                        group, node = self._addressing.group, self._addressing.standby
                        raise FaultError(old_copy_fault(group, node, bool(self._copy.report.kept))) from None
                    raise
                self._must_replan = True
                return

    def _is_beside_old_copy(self, step: ReceiveSnapshot) -> bool:
        """Return whether a receive replaces data that stays until the round is complete, in place or as kept data."""
        complete = self._copy.report.round
        is_live = any(each.guid == complete for dataset in self._planned_tree.datasets for each in dataset.snapshots)
        return bool(complete) and (f"/{STAGING_PREFIX}" in step.dataset or not is_live)

    def _lift_quotas(self, dataset: str) -> bool:
        """Return whether the stage has begun with any quota in the way, so that another attempt may succeed."""
        steps = lift_quotas(self._planned_tree, dataset)
        for step in steps:
            run_step(self._context.zfs, step)
        return bool(steps)

    def _receive(self, step: ReceiveSnapshot) -> None:
        zfs = self._context.zfs
        wanted = WantedStream(self.manifest.round.guid, step.guid, step.base_guid, step.resume_token)
        listed = self.manifest.by_guid.get(step.guid)
        raw_properties = listed[0].properties if listed and listed[0].is_encrypted else None

        def is_stopped() -> bool:
            return self._error is not None

        def receive(fd: int) -> None:
            zfs.receive(
                step.snapshot, fd, is_stopped, origin=step.origin, guid=step.guid, raw_properties=raw_properties
            )

        self.fetch_stream(step.dataset, wanted, receive, is_stopped)

    def wait_for_workers(self) -> None:
        with self._changed:
            self._changed.wait_for(lambda: not self._workers)

    def fetch_stream(
        self, dataset: str, wanted: WantedStream, receive: Callable[[int], None], is_stopped: Callable[[], bool]
    ) -> None:
        """Ask the source for a stream, and pass its descriptor to `receive`. The host self-test overrides this."""
        with self._context.channels.borrow(self._source) as channel, self._running(channel):
            channel.send_message(encode_message(ServiceRequest(PeerOperation.STREAM, self._addressing, stream=wanted)))
            try:
                receive_stream(channel, receive, check_reply, is_stopped)
            except (FaultError, ZfsError) as error:
                failure = error.zfs_failure if isinstance(error, FaultError) else error.failure.value
                if failure == ZfsFailure.CANNOT_RESUME.value:
                    self._context.zfs.abort_receive(dataset)  # the next attempt begins this stream again
                raise

    @contextlib.contextmanager
    def _running(self, channel: PeerChannel) -> Iterator[None]:
        with self._changed:
            if self._error is not None:
                raise TransferCancelled
            self._channels.add(channel)
        try:
            yield
        finally:
            with self._changed:
                self._channels.remove(channel)
                self._changed.notify_all()
