"""The thread that asks the kernel whether a copy's pool is suspended, as soon as work on the copy stalls or fails.

It takes no lock of the copy, because the job that holds it may wait for the pool for ever.
"""

import threading
from collections.abc import Callable
from dataclasses import replace

from sundog.errors import SundogError
from sundog.failfast.server import now
from sundog.messages import msg
from sundog.replicad.context import DatasetCopy, ServiceContext
from sundog.replicad.faults import on_node
from sundog.replication.duties import CopyState, FaultCode, ReplicaReport, ReplicationFault
from sundog.replication.local_pool import is_pool_suspended, pool_of
from sundog.replication.suspension import SuspensionLog

#: A tight `max_loss` leaves only about a second to find a suspension, and to keep that finding fresh.
_LATE_ROUND_S = 0.3
_SHORTEST_PAUSE_S = 0.2
_IDLE_PAUSE_S = 1.0
_LONGEST_PAUSE_S = 5.0


class PoolWatch:
    """`next_round_at` returns when a round is due for the least lagging standby, or None if this node sends none."""

    def __init__(self, context: ServiceContext, copy: DatasetCopy, next_round_at: Callable[[], float | None]) -> None:
        self._context = context
        self._copy = copy
        self._pool = pool_of(copy.dataset)
        self._next_round_at = next_round_at
        self._stopped = threading.Event()
        self._last_report = copy.report
        self._read_at = float("-inf")
        self._lock = threading.Lock()  # protects the log
        self._log = SuspensionLog()

    def stop(self) -> None:
        self._stopped.set()

    def run(self) -> None:
        pause_s = _IDLE_PAUSE_S
        while not self._stopped.wait(pause_s):
            due_at = self._next_round_at()
            pause_s = self._watch_jobs() if due_at is None else self._watch_rounds(now() - due_at)

    def add_findings(self, report: ReplicaReport) -> ReplicaReport:
        with self._lock:
            is_suspended = self._log.is_suspended
            standbys = tuple(
                replace(standby, suspended_s=self._log.seconds_since(standby.taken_at)) for standby in report.standbys
            )
        copy = report.copy
        if is_suspended:
            node = self._context.duties.node
            fault = ReplicationFault(
                FaultCode.NO_POOL,
                on_node(node, msg("pool {pool} is suspended", pool=self._pool)),
                msg("run 'zpool status -x' on {node}", node=node),
            )
            copy = replace(copy, state=CopyState.UNKNOWN, fault=fault)
        return replace(report, copy=copy, standbys=standbys, is_suspended=is_suspended)

    def _watch_rounds(self, late_s: float) -> float:
        """Read the state if a round is late, and less often the later it is. Return the pause until the next call."""
        if self._log.is_suspended:
            self._read()
        elif late_s < _LATE_ROUND_S:
            return min(_LATE_ROUND_S - late_s, self._watch_jobs())
        elif now() >= self._read_at + min(late_s / 4, _LONGEST_PAUSE_S):
            self._read()
        return _SHORTEST_PAUSE_S

    def _watch_jobs(self) -> float:
        """Read the state if a job has failed, or has not advanced since the last call. Return the pause."""
        report = self._copy.report
        is_stuck = report.fault is not None or (report is self._last_report and self._copy.lock.locked())
        self._last_report = report
        if self._log.is_suspended or (is_stuck and now() >= self._read_at + _LONGEST_PAUSE_S):
            self._read()
        return _IDLE_PAUSE_S

    def _read(self) -> None:
        self._read_at = now()
        try:
            is_suspended = is_pool_suspended(self._pool)
        except SundogError:
            return  # without a reading, the pool counts as taking writes
        with self._lock:
            has_news = is_suspended or self._log.is_suspended
            self._log.note_reading(self._read_at, now(), is_suspended)
        if has_news:
            self._context.report_now()
