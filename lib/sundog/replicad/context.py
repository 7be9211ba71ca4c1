"""What the threads of the service share: its settings, and the state of each local copy."""

import os
import threading
from collections.abc import Callable
from dataclasses import replace

from sundog.errors import NoThread
from sundog.failfast.server import now
from sundog.messages import msg
from sundog.records import dataclass
from sundog.replicad._pool_recorder import PoolRecorder
from sundog.replicad.faults import EXPECTED_ERRORS, FaultError, classify_error, log_line
from sundog.replicad.rollback_retention import RemovedStandbyBases
from sundog.replication import _pool_identity, receive_guard
from sundog.replication.duties import (
    CopyReport,
    CopyState,
    Duty,
    DutyList,
    FaultCode,
    KeptDataset,
    ReplicationFault,
    TimelineEnd,
)
from sundog.replication.execution import read_view
from sundog.replication.intent_log import IntentLogs
from sundog.replication.local_pool import has_other_hostid, is_pool_missing, pool_of
from sundog.replication.model import Dataset, PoolView, Round
from sundog.replication.planning.copies import describe_copy
from sundog.replication.planning.history import StartMark, list_timelines, read_start_mark
from sundog.replication.planning.inventory import PoolInventory
from sundog.replication.planning.kept_layout import list_kept_bases, read_times
from sundog.replication.planning.names import is_within
from sundog.replication.receive_guard import ReceiveGuard
from sundog.replication.takeover import list_ancestors
from sundog.replication.transport.channel import IDLE_TIMEOUT_S
from sundog.replication.transport.channel_pool import PeerChannelPool
from sundog.replication.zfs.interface import Zfs, ZfsError, ZfsFailure

MAX_ANCESTORS = 64


@dataclass(frozen=True)
class ServiceSettings:
    control: str = "/var/run/sundog/control"
    key_file: str = "/var/run/sundog/key"  # the coordinator keeps it up to date during a key rotation
    directory: str = receive_guard.DIRECTORY
    idle_timeout_s: float = IDLE_TIMEOUT_S
    upkeep_interval_s: float = 5.0  # for reading a copy without rounds, and for checking the source's free space
    pool_directory: str = _pool_identity.DIRECTORY


@dataclass
class ServiceContext:
    zfs: Zfs
    settings: ServiceSettings
    channels: PeerChannelPool
    report_now: Callable[[], None]
    duties: DutyList = DutyList()
    has_coordinator: bool = False


def pool_marker(settings: ServiceSettings, pool: str) -> str:
    """Return the file that says that a local pool has been imported in this boot."""
    return os.path.join(settings.directory, "mounted", pool)


def start_thread(work: Callable[[], object]) -> threading.Thread:
    """Raises NoThread."""
    thread = threading.Thread(target=work, daemon=True)
    try:
        thread.start()
    except RuntimeError as error:
        raise NoThread(error) from None
    return thread


class DatasetCopy:
    """This host's copy of one dataset. Jobs on it must not overlap, so each holds `lock`, also to call the methods."""

    def __init__(self, context: ServiceContext, dataset: str, recorder: PoolRecorder | None = None) -> None:
        self.dataset = dataset
        self.lock = threading.Lock()
        self.guard = ReceiveGuard(dataset, context.settings.directory)
        self.report = CopyReport()
        self.kept_bases: tuple[int, ...] = ()
        self.is_shared = False  # as in DutyList.shared
        self.removed_standbys = RemovedStandbyBases()
        self._context = context
        self._recorder = recorder
        self._intent_logs = IntentLogs(dataset, context.settings.directory)
        self._logged_error = ""
        self._measured_trees: dict[str, list[Dataset]] = {}  # each kept tree as it was when its size was read

    def read(self) -> PoolView:
        """Read the copy, and update `report`. A local pool is imported if necessary. Raises FaultError."""
        read_at = now()
        try:
            view = self._read_importing()
            self._record_pool(view)
            if not self._intent_logs.are_replayed:
                with self.guard.receiving(0):
                    self._intent_logs.replay(self._context.zfs, read_view(self._context.zfs, self.dataset))
                view = read_view(self._context.zfs, self.dataset)
            self.note_view(view)
            self.report = replace(self.report, read_at=read_at)
        except EXPECTED_ERRORS as error:
            fault = classify_error(error, self._context.duties.node)
            self.report = CopyReport(fault=fault)
            self._record_pool(None)
            raise FaultError(fault) from None
        return view

    def _record_pool(self, view: PoolView | None) -> None:
        if self._recorder is not None and not self.is_shared:
            self._recorder.note_reading(view)

    def record_pool_if_due(self) -> None:
        """This needs no lock."""
        if self._recorder is not None and not self.is_shared and self.report.state is not CopyState.UNKNOWN:
            self._recorder.record_if_due()

    def _read_importing(self) -> PoolView:
        zfs = self._context.zfs
        try:
            return read_view(zfs, self.dataset)
        except ZfsError as error:
            if error.failure is not ZfsFailure.NOT_FOUND or self.is_shared:
                raise
        node = self._context.duties.node
        pool = pool_of(self.dataset)
        self._refuse_import_during_pause(pool)
        guid = _pool_identity.read_pool_guid(pool, self._context.settings.pool_directory)
        if not guid:
            self._refuse_import_of_shared_pool(pool)
        try:
            zfs.import_pool(pool, guid)
        except EXPECTED_ERRORS as error:
            fault = replace(classify_error(error, node), code=FaultCode.NO_POOL)
            if is_pool_missing(error):
                remedy = msg(
                    "check the disks of {node}; if it never had the pool, run 'zpool create {pool} DISK' there",
                    node=node,
                    pool=pool,
                )
                fault = ReplicationFault(
                    FaultCode.NO_POOL, msg("{node} has no pool {pool}", node=node, pool=pool), remedy
                )
            elif has_other_hostid(error):
                remedy = msg(
                    "if {node} was reinstalled and no other host uses these disks, run 'zpool import -f -N "
                    "-o cachefile=none {pool}' there",
                    node=node,
                    pool=pool,
                )
                fault = replace(fault, remedy=remedy)
            raise FaultError(fault) from None
        return read_view(zfs, self.dataset)

    def _refuse_import_of_shared_pool(self, pool: str) -> None:
        """Import no pool by a name that the shared pool has too. This host may see those disks. Raises FaultError."""
        duties = self._context.duties
        if self.dataset not in duties.shared_elsewhere:
            return
        detail = msg("{node} has no pool {pool}", node=duties.node, pool=pool)
        remedy = msg(
            "create its local pool with 'zpool create {pool} DISK', or import that with 'zpool import -N -o "
            "cachefile=none ID'; if {node} sees the shared pool, add it to that pool's group instead",
            node=duties.node,
            pool=pool,
        )
        raise FaultError(ReplicationFault(FaultCode.NO_POOL, detail, remedy))

    def _refuse_import_during_pause(self, pool: str) -> None:
        """Leave a pool alone that an operator has exported while all its replicas are paused. Raises FaultError."""
        duties = self._context.duties
        on_pool = [duty for duty in duties.duties if pool_of(duty.dataset) == pool]
        was_imported = os.path.exists(pool_marker(self._context.settings, pool))
        if was_imported and on_pool and all(duty.paused for duty in on_pool):
            detail = msg("pool {pool} is exported on {node}", pool=pool, node=duties.node)
            remedy = msg(
                "import it or its replacement with 'zpool import -N -o cachefile=none', or run 'sundog replica "
                "resume {group}'",
                group=on_pool[0].group,
            )
            raise FaultError(ReplicationFault(FaultCode.NO_POOL, detail, remedy))

    def note_view(self, view: PoolView, completed: Round | None = None) -> None:
        """Update `report`. `completed` is a round that was recorded after `view` was read. Raises PlanRefused."""
        summary = describe_copy(view)
        latest = completed or summary.round
        if latest is not None or summary.is_source:
            state = CopyState.COMPLETE
        elif not summary.exists:
            state = CopyState.NONE
        else:
            state = CopyState.PARTIAL if summary.is_managed else CopyState.FOREIGN
        guid = latest.guid if latest else 0
        times = (each.created for dataset in view.live.datasets for each in dataset.snapshots if each.guid == guid)
        timelines = list_timelines(view, latest) if state is CopyState.COMPLETE else []
        start = read_start_mark(view, timelines[0].timeline) if summary.is_source else StartMark()
        inventory = PoolInventory(view) if summary.kept else None
        self.kept_bases = tuple(list_kept_bases(inventory)) if inventory else ()
        self.report = CopyReport(
            state,
            guid,
            list_ancestors(view, latest)[:MAX_ANCESTORS] if latest else (),
            summary.is_source,
            tuple(self._describe_kept(inventory, name) for name in summary.kept) if inventory else (),
            created=next(times, 0),
            history=tuple(TimelineEnd(end.timeline, end.txg) for end in timelines),
            started_txg=start.txg,
            started=start.time,
            skipped_properties=None if summary.is_source else self.report.skipped_properties,
        )
        self._measured_trees = {name: _list_kept_tree(view, name) for name in summary.kept}

    def _describe_kept(self, inventory: PoolInventory, name: str) -> KeptDataset:
        """Read the size again only if the tree has changed. A promote, for one, moves the shared data out of it."""
        kept = KeptDataset(name, None, *read_times(inventory, name), inventory.datasets[name].guid)
        is_unchanged = self._measured_trees.get(name) == _list_kept_tree(inventory.view, name)
        for known in self.report.kept:
            if known.name == name and is_unchanged and known.used is not None:
                return replace(kept, used=known.used)
        try:
            return replace(kept, used=self._context.zfs.read_space(name).used)
        except ZfsError:
            return kept

    def log_cleanup_error(self, text: str) -> None:
        """Log the error of a step that each round tries again, unless it is the same as last time."""
        if text != self._logged_error:
            self._logged_error = text
            log_line(text)


def _list_kept_tree(view: PoolView, name: str) -> list[Dataset]:
    return [dataset for dataset in view.store.datasets if is_within(dataset.name, name)]


def is_same_assignment(first: Duty, second: Duty) -> bool:
    """Return whether transfers that began under one duty may go on under the other."""
    fields = ("dataset", "role", "source", "epoch", "peers")
    return all(getattr(first, name) == getattr(second, name) for name in fields)
