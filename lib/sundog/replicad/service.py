"""The replication service: one worker for each duty, the peers' connections, and the operators' tasks."""

import contextlib
import os
import threading
from dataclasses import replace

from sundog import directories
from sundog.messages import msg
from sundog.net.key_files import load_key
from sundog.net.tcp._path_health import ECHO_KEY
from sundog.net.tcp.certificate import create_certificate
from sundog.replicad._admission import can_serve
from sundog.replicad._pool_recorder import PoolRecorder
from sundog.replicad.context import DatasetCopy, ServiceContext, ServiceSettings, pool_marker, start_thread
from sundog.replicad.faults import (
    EXPECTED_ERRORS,
    FaultError,
    FaultLog,
    classify_error,
    limit_detail,
    log_line,
    refusal,
)
from sundog.replicad.peer_protocol import PeerOperation, ServiceReply, ServiceRequest, failure_reply
from sundog.replicad.replica_worker import ActiveRole, ReplicaWorker
from sundog.replicad.rollback_retention import advance_release
from sundog.replicad.source_role import SourceRole
from sundog.replication.damage import rebuild_command
from sundog.replication.drill_site import evict_drill
from sundog.replication.duties import (
    Duty,
    DutyList,
    FaultCode,
    ReleaseStage,
    ReplicaReport,
    ReplicaRole,
    ReplicaTask,
    ReplicationFault,
    ServiceReport,
    TaskKind,
    TaskOutcome,
    TaskResult,
    decode_message,
    encode_message,
)
from sundog.replication.execution import run_job
from sundog.replication.local_pool import mount_unreplicated, pool_of
from sundog.replication.planning.inventory import PoolInventory
from sundog.replication.planning.kept_layout import find_kept
from sundog.replication.planning.removal import plan_discard
from sundog.replication.planning.restore import check_restore
from sundog.replication.transport.channel import ChannelBroken, PeerChannel
from sundog.replication.transport.channel_pool import MAX_IDLE_S, PeerChannelPool
from sundog.replication.transport.listener import Endpoint, PeerListener
from sundog.replication.zfs.interface import Zfs

#: How long a peer's request waits for this node to learn of the same source and epoch.
DUTY_WAIT_S = 1.0
#: How long a task waits for a duty that is being put into effect.
TASK_WAIT_S = 30.0


class ReplicationService:
    """No method waits for ZFS or for a peer. `report_wanted` is set when there is news. Raises SundogError."""

    def __init__(self, zfs: Zfs, settings: ServiceSettings) -> None:
        def read_key() -> bytes:
            return load_key(settings.key_file)

        self.report_wanted = threading.Event()
        channels = PeerChannelPool(read_key, settings.idle_timeout_s, self._list_peer_addresses)
        self._context = ServiceContext(zfs, settings, channels, self.report_wanted.set)
        self._listener = PeerListener(
            create_certificate(), read_key, self._serve, settings.idle_timeout_s, self._list_peer_addresses
        )
        self._listen_log = FaultLog("listening")
        self._lock = threading.Lock()  # protects the rest
        self._unbound: dict[Endpoint, str] = {}
        self._copies: dict[str, DatasetCopy] = {}  # by dataset
        self._workers: dict[str, ReplicaWorker] = {}  # by group
        self._results: dict[str, TaskResult | None] = {}  # by task; None while it runs

    def assign(self, duties: DutyList) -> None:
        with self._lock:
            if duties.is_waiting:
                duties = replace(duties, duties=self._context.duties.duties)  # a full copy goes on meanwhile
            self._context.duties = duties
            self._context.has_coordinator = not duties.is_waiting
            self._listen()
            wanted = {duty.group: duty for duty in duties.duties}
            for group, worker in list(self._workers.items()):
                if (
                    group not in wanted
                    or wanted[group].dataset != worker.copy.dataset
                    or worker.copy.is_shared != (worker.copy.dataset in duties.shared)
                ):
                    self._workers.pop(group).assign(None)
            for group, duty in wanted.items():
                if group in self._workers:
                    self._workers[group].assign(duty)
                else:
                    copy = self._copy_of(duty.dataset)
                    self._workers[group] = ReplicaWorker(self._context, copy, duty, self._mount_rest_of_pool)
            new_tasks = [task for task in duties.tasks if task.id not in self._results]
            self._results = {task.id: self._results.get(task.id) for task in duties.tasks}
            for task in new_tasks:
                self._start_task(task)
        self.report_wanted.set()

    def note_coordinator_lost(self) -> None:
        """Accept no new round: this node would not learn that its source has changed."""
        self._context.has_coordinator = False

    def tick(self) -> None:
        """Call this about once a second."""
        self._context.channels.close_idle()
        with self._lock:
            if self._unbound:
                self._listen()

    def build_report(self) -> ServiceReport:
        with self._lock:
            replicas = (self._report_on(duty) for duty in self._context.duties.duties)
            lossy = tuple(sorted(self._context.channels.paths.lossy))
            return ServiceReport(tuple(filter(None, replicas)), tuple(filter(None, self._results.values())), lossy)

    def _report_on(self, duty: Duty) -> ReplicaReport | None:
        report = self._workers[duty.group].report
        endpoints = [(address, duty.port) for address in duty.addresses]
        if report is None or report.copy.fault or not endpoints or any(each not in self._unbound for each in endpoints):
            return report
        return replace(report, copy=replace(report.copy, fault=self._describe_unbound(endpoints[0])))

    def _copy_of(self, dataset: str) -> DatasetCopy:
        if dataset not in self._copies:
            context = self._context
            recorder = PoolRecorder(pool_of(dataset), context.settings.pool_directory, context.duties.node)
            self._copies[dataset] = DatasetCopy(context, dataset, recorder)
        self._copies[dataset].is_shared = dataset in self._context.duties.shared
        return self._copies[dataset]

    def _mount_rest_of_pool(self, dataset: str) -> None:
        """Do what the import at boot would have done, once in each boot."""
        pool = pool_of(dataset)
        marker = pool_marker(self._context.settings, pool)
        try:
            directories.make_directory(os.path.dirname(marker), 0o700)
            os.close(os.open(marker, os.O_CREAT | os.O_EXCL, 0o600))
            mount_unreplicated(pool, [duty.dataset for duty in self._context.duties.duties])
        except FileExistsError:
            return
        except EXPECTED_ERRORS as error:
            log_line(f"cannot mount the other file systems of {pool}: {error}")

    # ---- peers

    def _list_peer_addresses(self) -> list[str]:
        return [address for duty in self._context.duties.duties for peer in duty.peers for address in peer.addresses]

    def _listen(self) -> None:
        endpoints = {(address, duty.port) for duty in self._context.duties.duties for address in duty.addresses}
        self._unbound = self._listener.listen_on(endpoints)
        self._listen_log.note(next(map(self._describe_unbound, self._unbound), None))

    def _describe_unbound(self, endpoint: Endpoint) -> ReplicationFault:
        address, port = endpoint
        return ReplicationFault(
            FaultCode.UNREACHABLE,
            msg(
                "{node} cannot listen on {address} port {port}: {error}",
                node=self._context.duties.node,
                address=address,
                port=port,
                error=self._unbound[endpoint],
            ),
            msg("check the address with 'ipadm show-addr', and the port with 'netstat -an'"),
        )

    def _serve(self, channel: PeerChannel) -> None:
        """Serve the requests of one connection. Raises ChannelBroken at its end."""
        while True:
            message = channel.receive_message(timeout_s=2 * MAX_IDLE_S)
            channel.send_message(message if ECHO_KEY in message else encode_message(self._answer(channel, message)))

    def _answer(self, channel: PeerChannel, message: object) -> ServiceReply:
        node = self._context.duties.node
        try:
            request = decode_message(ServiceRequest, message)
        except ValueError as error:
            return ServiceReply(
                ReplicationFault(
                    FaultCode.FAILED,
                    limit_detail(msg("{node} cannot read the request: {error}", node=node, error=error), 200),
                )
            )
        try:
            return self._find_role(request).serve(channel, request)
        except ChannelBroken:
            raise
        except EXPECTED_ERRORS as error:
            return failure_reply(error, node, msg("its peer"))

    def _find_role(self, request: ServiceRequest) -> ActiveRole:
        """Return the role that may serve the request. Both nodes must agree on the source and the epoch."""
        context, replica = self._context, request.replica
        node = context.duties.node
        if request.operation is not PeerOperation.STREAM and not context.has_coordinator:
            raise refusal(
                msg("the replication service on {node} has no connection to its coordinator", node=node),
                msg("run 'svcs -x sundog/coordinator' on {node}", node=node),
            )
        worker = self._workers.get(replica.group)

        def is_expected(duty: Duty) -> bool:
            return can_serve(context.duties, duty, request)

        found = worker.await_role(is_expected, DUTY_WAIT_S) if worker else None
        if found is None:
            raise refusal(
                msg(
                    "{node} does not know {source} as the source of {group} at epoch {epoch}",
                    node=node,
                    source=replica.source,
                    group=replica.group,
                    epoch=replica.epoch,
                ),
                msg(
                    "if this lasts, run 'zpool status -x' on {node}, and then 'svcadm restart sundog/replication'",
                    node=node,
                ),
            )
        return found

    # ---- tasks

    def _start_task(self, task: ReplicaTask) -> None:
        copy = self._copy_of(task.dataset)
        duty = next((each for each in self._context.duties.duties if each.dataset == task.dataset), None)
        worker = self._workers.get(task.group)

        def run() -> None:
            node = self._context.duties.node
            try:
                outcomes = self._carry_out(task, copy, duty, worker)
            except EXPECTED_ERRORS as error:
                outcomes = tuple(TaskOutcome(each, classify_error(error, node)) for each in task.nodes or (node,))
            with self._lock:
                if task.id in self._results:
                    self._results[task.id] = TaskResult(task.id, outcomes)
            self.report_wanted.set()

        start_thread(run)

    def _advance_release(self, copy: DatasetCopy, stage: ReleaseStage) -> bool:
        with copy.lock:
            if stage is ReleaseStage.BEGIN:
                copy.read()
                evict_drill(copy.dataset)
            replicas = [duty.dataset for duty in self._context.duties.duties]
            return advance_release(self._context.zfs, copy.dataset, stage, replicas)

    def _carry_out(
        self, task: ReplicaTask, copy: DatasetCopy, duty: Duty | None, worker: ReplicaWorker | None
    ) -> tuple[TaskOutcome, ...]:
        node = self._context.duties.node
        is_source = duty is not None and duty.role is ReplicaRole.SOURCE
        role = worker.await_role(lambda _: True, TASK_WAIT_S) if worker and is_source else None
        source = role if isinstance(role, SourceRole) else None
        if task.kind in (TaskKind.SYNC, TaskKind.VERIFY, TaskKind.REBUILD):
            if source is None:
                raise refusal(msg("{node} is not the source of {group}", node=node, group=task.group))
            return source.run_task(task)
        if task.kind is TaskKind.RELEASE and duty is not None:
            raise FaultError(
                ReplicationFault(
                    FaultCode.BUSY,
                    msg("{dataset} is still replicated for {group}", dataset=task.dataset, group=duty.group),
                )
            )
        if task.kind is TaskKind.RELEASE:
            is_retained = self._advance_release(copy, task.stage or ReleaseStage.BEGIN)
            return (TaskOutcome(node, is_retained=is_retained),)
        if task.kind is TaskKind.CHECK_RESTORE:
            with copy.lock:
                inventory = PoolInventory(copy.read())
            check_restore(inventory, find_kept(inventory, task.name))
            return (TaskOutcome(node),)
        # A standby's group may start at any moment, and its takeover must not meet a discard.
        guard = contextlib.nullcontext() if duty is None or is_source else copy.guard.receiving(duty.epoch)
        with copy.lock, guard:
            copy.read()
            command = rebuild_command(task.group, node, discards_kept=True)
            run_job(self._context.zfs, task.dataset, lambda view: plan_discard(view, task.name, command))
            log_line(f"{task.name} was discarded on an operator's request")
            copy.read()
            if source is not None:
                source.rounds.view = None
        return (TaskOutcome(node),)
