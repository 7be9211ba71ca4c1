"""The coordinator's side of the replication service: gives it duties and tasks, and passes its reports to the core.

Nothing here waits for the service. If it hangs or dies, its last report ages, and so does every standby's last round.
"""

import asyncio
import contextlib
import json
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial

from sundog import runtime
from sundog.control.operation_table import BadRequest
from sundog.core.ledger.ledger import NEW_ENTRY, ONLINE
from sundog.core.messages import effects, events
from sundog.core.messages.replicas import NO_ROLE, ReplicaOrder
from sundog.core.replica.shared_copy import uses_shared_pool
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.replication import translation
from sundog.daemon.replication.datasets_file import RemovalTimesFile, ReplicatedDatasetsFile
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.replication.duties import (
    RETENTION_S,
    CopyReport,
    DutyList,
    ReleaseStage,
    ReplicaTask,
    ReplicationFault,
    ServiceReport,
    TaskKind,
    TaskResult,
    decode_message,
)

#: A service that has not reported for this long counts as not running. It reports every second.
SILENT_AFTER_S = 10.0
_RETRY_S = 30.0
_POLL_S = 0.1
#: How often the service checks whether the retained snapshots of a removed replica endanger their pool.
_WATCH_INTERVAL_S = 15.0


class ReplicationBridge:
    """`set_enabled` enables or disables the service, and blocks. `path` is the file of replicated datasets."""

    def __init__(self, daemon: Coordinator, set_enabled: Callable[[bool], None], path: str) -> None:
        self._daemon = daemon
        self._set_enabled = set_enabled
        self._datasets = ReplicatedDatasetsFile(path)
        self._shared = ReplicatedDatasetsFile(f"{path}.shared")  # as DutyList.shared; it outlasts their removal
        self._removals = RemovalTimesFile(f"{path}.removed")
        self._recently_watched: set[str] = set()
        self._failing_since: dict[str, int] = {}  # the removed datasets whose BEGIN has failed, as in `_removals`
        self._orders: tuple[ReplicaOrder, ...] | None = None
        self._reading_orders: tuple[ReplicaOrder, ...] = ()  # until the first orders; see `read_copies`
        self._tasks: dict[ReplicaTask, asyncio.Future[TaskResult]] = {}
        self._task_count = 0
        self._round_seen_at: dict[tuple[str, int], float] = {}  # by group and `CopyReport.created`
        self._recopies: set[tuple[str, str, str]] = set()  # the groups, standbys and datasets of the last report
        self._subscribers: set[asyncio.Event] = set()
        self._needs_upkeep = asyncio.Event()
        self._reconfigured = asyncio.Event()
        self.started_at = daemon.loop.time()
        self.report = ServiceReport()
        self.reported_at: float | None = None

    # ---- duties

    def set_orders(self, effect: effects.SetReplicaOrders) -> None:
        self._orders = effect.orders
        self.follow_configuration()

    def follow_configuration(self) -> None:
        self._reconfigured.set()
        self._needs_upkeep.set()
        self._notify_service()

    @property
    def _awaits_orders(self) -> bool:
        return self._orders is None and bool(self.configured_datasets())

    def duty_list(self) -> DutyList:
        daemon = self._daemon
        orders = self._reading_orders if self._orders is None else self._orders
        duties = (translation.build_duty(daemon.cluster, daemon.name, order) for order in orders)
        is_waiting = self._awaits_orders and not orders
        shared = tuple(sorted(self._shared.names | self._list_shared()))
        listed = tuple(filter(None, duties))
        groups = daemon.cluster.groups.values()
        on_shared_pools = {group.replica.dataset for group in groups if group.replica and group.pool_group}
        elsewhere = tuple(sorted(on_shared_pools.difference(shared)))
        return DutyList(daemon.cluster.name, daemon.name, listed, tuple(self._tasks), is_waiting, shared, elsewhere)

    @contextlib.contextmanager
    def subscribe(self, changed: asyncio.Event) -> Iterator[None]:
        """Set `changed` whenever the duty list may have changed."""
        self._subscribers.add(changed)
        try:
            yield
        finally:
            self._subscribers.discard(changed)

    def _notify_service(self) -> None:
        for changed in self._subscribers:
            changed.set()

    # ---- reports

    def receive_report(self, text: str) -> None:
        """Store the service's report. Raises BadRequest."""
        try:
            self.report = decode_message(ServiceReport, json.loads(text))
        except (ValueError, RecursionError) as error:
            raise BadRequest(msg("the report is malformed: {error}", error=error)) from error
        self.reported_at = self._daemon.loop.time()
        rounds = [(report.group, report.copy.created) for report in self.report.replicas if report.copy.created]
        self._round_seen_at = {key: self._round_seen_at.get(key, self.reported_at) for key in rounds}
        self._daemon.submit(events.ReplicasReported(tuple(map(translation.report_for_core, self.report.replicas))))
        self._log_recopies()
        if self._orders is None and self._may_read_unasked():
            self._order_reading()
        results = {result.id: result for result in self.report.results}
        for task in [task for task in self._tasks if task.id in results]:
            self._tasks.pop(task).set_result(results[task.id])
        self._notify_service()  # also of a new format of the ledger

    def _log_recopies(self) -> None:
        earlier = self._recopies
        self._recopies = {
            (report.group, each.node, each.recopied)
            for report in self.report.replicas
            for each in report.standbys
            if each.recopied
        }
        for group, node, dataset in sorted(self._recopies - earlier):
            text = msg(
                "{node} gets a full copy of {dataset}, because it has no snapshot of it in common with the source",
                node=node,
                dataset=dataset,
            )
            self._daemon.log("REPLICA-FULL-COPY", "warning", text, group=group, node=node)

    @property
    def is_reporting(self) -> bool:
        return self.reported_at is not None and self._daemon.loop.time() < self.reported_at + SILENT_AFTER_S

    def last_round_at(self, group: str) -> int:
        """Return when the last round of this node's copy was taken, in seconds since 1970, or 0 if that is unknown."""
        return next((report.copy.created for report in self.report.replicas if report.group == group), 0)

    def estimate_source_clocks(self) -> dict[str, float]:
        """Return by group the earliest time that the clock which stamped this node's last round can show now."""
        now = self._daemon.loop.time()
        return {group: created + now - seen_at for (group, created), seen_at in self._round_seen_at.items()}

    async def read_copies(self, within_s: float) -> dict[str, CopyReport]:
        """Return this node's copies by group, as far as the service reports them in time.

        A node that has booted without quorum has no orders (rule 20), so its service reads nothing. An idle service
        then gets orders without a role, under which it neither sends nor receives.
        """
        daemon = self._daemon
        names = self._list_replicated_groups()
        deadline = daemon.loop.time() + within_s
        while True:
            copies = {report.group: report.copy for report in self.report.replicas if self.is_reporting}
            elsewhere = {order.group for order in self._orders or () if order.lacks_pool}
            if copies.keys() >= set(names) - elsewhere or daemon.loop.time() >= deadline:
                return copies
            self._order_reading()
            await asyncio.sleep(_POLL_S)

    def _list_replicated_groups(self) -> list[str]:
        daemon = self._daemon
        return [name for name, group in daemon.cluster.groups.items() if group.replica and daemon.name in group.nodes]

    def _order_reading(self) -> None:
        if self._orders is None and self.is_reporting and not self.report.replicas and not self._reading_orders:
            self._reading_orders = tuple(ReplicaOrder(name, NO_ROLE, "", 0) for name in self._list_replicated_groups())
            self._notify_service()

    def _may_read_unasked(self) -> bool:
        """Return whether health may need the age of the copies for a lost site, and none of them can be in use."""
        daemon = self._daemon
        has_waited = daemon.loop.time() >= self.started_at + daemon.cluster.timing.timeout_s
        if len(daemon.cluster.sites) < 2 or daemon.node.leader is not None or not has_waited or self._list_shared():
            return False
        entries = [daemon.node.ledger.groups.get(name, NEW_ENTRY) for name in self._list_replicated_groups()]
        return bool(entries) and all(
            entry.replica and entry.epoch and entry.boot_id != daemon.boot.boot_id for entry in entries
        )

    # ---- tasks

    def is_running(self, task: ReplicaTask) -> bool:
        return any(replace(running, id=task.id) == task for running in self._tasks)

    def begin_task(self, task: ReplicaTask) -> "asyncio.Future[TaskResult]":
        """Give the service a task, whose `id` is assigned here, unless an equal task is still running."""
        for running, result in self._tasks.items():
            if replace(running, id=task.id) == task:
                return result
        self._task_count += 1
        numbered = replace(task, id=f"{self._daemon.boot.incarnation}.{self._task_count}")
        result = self._tasks[numbered] = self._daemon.loop.create_future()
        self._notify_service()
        return result

    # ---- upkeep

    def configured_datasets(self) -> set[str]:
        """Return the datasets of which this node keeps a copy."""
        daemon = self._daemon
        ordered = {order.group for order in self._orders or ()}
        return {
            group.replica.dataset
            for group in daemon.cluster.groups.values()
            if group.replica is not None and (daemon.name in group.nodes or group.name in ordered)
        }

    async def wait_for_datasets(self) -> None:
        """Wait until this node is to keep a copy of any dataset."""
        while not self.configured_datasets():
            self._reconfigured.clear()
            await self._reconfigured.wait()

    def _list_shared(self) -> set[str]:
        daemon = self._daemon
        entries = daemon.node.ledger.groups
        return {
            group.replica.dataset
            for name, group in daemon.cluster.groups.items()
            if group.replica and uses_shared_pool(group, entries.get(name, NEW_ENTRY).replica, daemon.name)
        }

    def _remember_datasets(self) -> None:
        """Note what to release after a removal. Of the nodes that share a pool, only its keeper begins that."""
        daemon = self._daemon
        shared = self._list_shared()
        local = self.configured_datasets() - shared
        self._datasets.names |= local
        if shared:
            self._datasets.names |= {duty.dataset for duty in self.duty_list().duties}
            records = (entry.replica for entry in daemon.node.ledger.groups.values())
            self._datasets.names -= {each.dataset for each in records if each and daemon.name in each.sharers}
        groups = daemon.cluster.groups.values()
        in_use = {group.replica.dataset for group in groups if group.replica and group.pool_group}
        self._datasets.names -= (self._shared.names & in_use) - self.configured_datasets()
        for dataset in self._shared.names - self._datasets.names - in_use:
            self._datasets.names.add(dataset)  # the pool may come here before its keeper has finished
            self._removals.times[dataset] = int(runtime.current().time())
        self._shared.names = ((self._shared.names & self._datasets.names) - local) | shared

    def _list_elsewhere(self) -> set[str]:
        """Return the datasets whose shared pool is not online on this node."""
        daemon = self._daemon
        entries = daemon.node.ledger.groups
        here = {name for name, entry in entries.items() if (entry.state, entry.owner) == (ONLINE, daemon.name)}
        absent = {pool for name, group in daemon.cluster.groups.items() if name not in here for pool in group.pools}
        return {dataset for dataset in self._shared.names if dataset.partition("/")[0] in absent}

    async def run(self) -> None:
        """Keep the service enabled while it has work, and release the datasets that are no longer replicated."""
        is_enabled = False
        while True:
            self._needs_upkeep.clear()
            self._remember_datasets()
            self._release_removed()
            waiting = self._list_elsewhere() & self._removals.times.keys()
            is_needed = bool((self._datasets.names | self._shared.names) - waiting)
            try:
                if is_needed != is_enabled:
                    await in_thread(self._daemon.loop, partial(self._set_enabled, is_needed))
                    is_enabled = is_needed
                    self.started_at = self._daemon.loop.time()
                if self._shared.has_changes:
                    await in_thread(self._daemon.loop, partial(self._shared.save, set(self._shared.names)))
                if self._datasets.has_changes:
                    await in_thread(self._daemon.loop, partial(self._datasets.save, set(self._datasets.names)))
                if self._removals.has_changes:
                    await in_thread(self._daemon.loop, partial(self._removals.save, dict(self._removals.times)))
            except (SundogError, OSError) as error:
                self._daemon.log(
                    "REPLICATION-SETUP-FAILED",
                    "error",
                    msg("cannot set up the replication service: {error}", error=error),
                )
                self._daemon.loop.call_later(_RETRY_S, self._needs_upkeep.set)
            await self._needs_upkeep.wait()

    def _release_removed(self) -> None:
        """Begin the release of each removed dataset, and withdraw that of a dataset that is configured again."""
        daemon = self._daemon
        removed = self._datasets.names - self.configured_datasets()
        self._removals.times = {name: since for name, since in self._removals.times.items() if name in removed}
        self._failing_since = {name: since for name, since in self._failing_since.items() if name in removed}
        self._recently_watched &= removed
        releases = [task for task in self._tasks if task.kind is TaskKind.RELEASE]
        for task in releases:
            if task.dataset not in removed:
                self._tasks.pop(task).cancel()
                self._notify_service()
        if not removed:
            return
        # The configuration that a node finds at its start may be outdated.
        is_outdated = daemon.node.leader is None or daemon.node.ledger.config_digest != daemon.cluster.digest
        if is_outdated or self._awaits_orders:
            daemon.loop.call_later(1.0, self._needs_upkeep.set)
            return
        for dataset in sorted(removed - {task.dataset for task in releases} - self._recently_watched):
            if dataset in self._list_elsewhere():
                self._watch_later(dataset)
                continue
            stage = self._release_stage(dataset)
            result = self.begin_task(ReplicaTask("", TaskKind.RELEASE, "", dataset, stage=stage))
            result.add_done_callback(partial(self._finish_release, dataset, stage))

    def _release_stage(self, dataset: str) -> ReleaseStage:
        since = self._removals.times.get(dataset, self._failing_since.get(dataset))
        # A clock that was set far back must not retain the snapshots for ever.
        if since is not None and abs(runtime.current().time() - since) >= RETENTION_S:
            return ReleaseStage.END
        return ReleaseStage.WATCH if dataset in self._removals.times else ReleaseStage.BEGIN

    def _watch_later(self, dataset: str) -> None:
        self._recently_watched.add(dataset)
        self._daemon.loop.call_later(_WATCH_INTERVAL_S, self._watch_again, dataset)

    def _watch_again(self, dataset: str) -> None:
        self._recently_watched.discard(dataset)
        self._needs_upkeep.set()

    def _finish_release(self, dataset: str, stage: ReleaseStage, result: "asyncio.Future[TaskResult]") -> None:
        if result.cancelled():
            return
        outcomes = result.result().outcomes
        faults = [outcome.fault for outcome in outcomes if outcome.fault is not None]
        if stage is not ReleaseStage.END and (faults or any(outcome.is_retained for outcome in outcomes)):
            now = int(runtime.current().time())
            if not faults:
                self._removals.times.setdefault(dataset, now)
            elif stage is ReleaseStage.BEGIN and dataset not in self._failing_since:
                self._failing_since[dataset] = now
                self._log_failed_release(dataset, faults[0])
            self._watch_later(dataset)
            self._needs_upkeep.set()
            return
        if faults:
            self._log_failed_release(dataset, faults[0])
        else:
            self._daemon.log(
                "REPLICA-RELEASED",
                "notice",
                msg(
                    "dataset {dataset} is no longer replicated: Sundog's snapshots and holds are removed on "
                    "{node}, and the data stays",
                    dataset=dataset,
                    node=self._daemon.name,
                ),
            )
        self._datasets.names.discard(dataset)
        self._shared.names.discard(dataset)
        self._needs_upkeep.set()

    def _log_failed_release(self, dataset: str, fault: ReplicationFault) -> None:
        self._daemon.log(
            "REPLICA-NOT-RELEASED",
            "warning",
            msg(
                "dataset {dataset} is no longer replicated, but Sundog's snapshots could not be removed from "
                "it on {node}: {detail}",
                dataset=dataset,
                node=self._daemon.name,
                detail=fault.detail,
            ),
        )
