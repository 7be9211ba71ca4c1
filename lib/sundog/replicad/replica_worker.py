"""The thread that puts the duty for one group into effect, and looks after its copy between rounds."""

import contextlib
import threading
import time
from collections.abc import Callable, Sequence

from sundog.replicad.context import DatasetCopy, ServiceContext, is_same_assignment, start_thread
from sundog.replicad.faults import EXPECTED_ERRORS, FaultError, FaultLog, classify_error
from sundog.replicad.pool_watch import PoolWatch
from sundog.replicad.source_role import SourceRole
from sundog.replicad.standby_role import StandbyRole
from sundog.replication.duties import CopyState, Duty, ReplicaReport, ReplicaRole, ReplicationFault, StandbyReport
from sundog.replication.execution import read_view, run_step
from sundog.replication.planning.inventory import PoolInventory
from sundog.replication.planning.standby import release_holds
from sundog.replication.receive_guard import CopyInUse
from sundog.replication.shared_pool import pool_guard

#: How often a copy is read while the cluster waits for it to be created or taken over.
UNDECIDED_INTERVAL_S = 1.0
#: How often an import is tried again. Each try reads the labels of all disks.
NO_POOL_INTERVALS_S = (1.0, 2.0, 5.0, 10.0, 30.0)
_GUARD_RETRY_S = 0.2

ActiveRole = SourceRole | StandbyRole


class ReplicaWorker:
    """`on_pool` is called whenever the pool is there."""

    def __init__(
        self,
        context: ServiceContext,
        copy: DatasetCopy,
        duty: Duty,
        on_pool: Callable[[str], None],
    ) -> None:
        self.copy = copy
        self._context = context
        self._on_pool = on_pool
        self._known: Sequence[StandbyReport] = ()  # from the last time as the source
        self._log = FaultLog(f"reading {copy.dataset}")
        self._read_failures = 0
        self._read_at = float("-inf")
        self._wakeup = threading.Event()
        self._changed = threading.Condition()  # protects the rest
        self._wanted: Duty | None = duty  # None once the worker is stopped
        self._in_effect: Duty | None = None
        self._role: ActiveRole | None = None
        self._pause_number = 0  # grows with each duty that allows new holds
        self._released_pause: int | None = None
        self._release_fault: ReplicationFault | None = None
        self._pool_watch = PoolWatch(context, copy, self._next_round_at)
        start_thread(self._pool_watch.run)
        start_thread(self._run_on_shared_pool if copy.is_shared else self._run)

    def assign(self, duty: Duty | None) -> None:
        """Change the duty, or stop the worker. Transfers that the new duty forbids are cancelled at once."""
        with self._changed:
            previous, self._wanted = self._wanted, duty
            if duty is not None and not duty.paused:
                self._pause_number += 1
                self._release_fault = None
            if duty is None or previous is None or not is_same_assignment(previous, duty):
                self._end_role()
            elif isinstance(self._role, SourceRole):
                self._role.update(duty)
        if duty is None:
            self._pool_watch.stop()
        self._wakeup.set()

    def _next_round_at(self) -> float | None:
        with self._changed:
            duty = self._wanted
            if duty is None or not duty.active or duty.paused:
                return None
            every_s = min((duty.pace_of(peer.node).every_s for peer in duty.peers), default=duty.every_s)
            return max((each.taken_at + every_s for each in self._standbys if each.taken_at is not None), default=None)

    @property
    def _standbys(self) -> Sequence[StandbyReport]:
        with self._changed:
            return self._role.standbys if isinstance(self._role, SourceRole) else self._known

    @property
    def report(self) -> ReplicaReport | None:
        """Return None until a duty is in effect. This never waits for ZFS."""
        with self._changed:
            duty = self._in_effect
            if duty is None:
                return None
            # In this order, a standby that has just got the final round is not reported as outdated.
            final = self._role.final if isinstance(self._role, SourceRole) else None
            standbys = tuple(self._standbys) if duty.role is ReplicaRole.SOURCE else ()
            is_sending = isinstance(self._role, SourceRole) and self._role.is_sending
            may_hold = is_sending or self._released_pause != self._pause_number
            release_fault = self._release_fault
        report = ReplicaReport(
            duty.group,
            duty.dataset,
            duty.role,
            duty.source,
            duty.epoch,
            self.copy.report,
            standbys,
            final,
            may_hold=may_hold,
            release_fault=release_fault,
        )
        return self._pool_watch.add_findings(report)

    def await_role(self, is_expected: Callable[[Duty], bool], within_s: float) -> ActiveRole | None:
        """Return the role once its duty is the expected one. Two nodes learn of a change at slightly different
        times.
        """
        with self._changed:
            is_there = self._changed.wait_for(
                lambda: self._role is not None and self._in_effect is not None and is_expected(self._in_effect),
                within_s,
            )
            return self._role if is_there else None

    def _end_role(self) -> None:
        self._known = self._standbys
        if self._role is not None:
            self._role.stop()
        self._role = None

    def _run_on_shared_pool(self) -> None:
        """Hold the pool's guard until the last job has ended, so that an export waits for it."""
        guard = pool_guard(self.copy.dataset, self._context.settings.directory)
        while self._wanted is not None:
            try:
                with guard.receiving(0):
                    self._run()
                    with self.copy.lock:
                        return
            except (CopyInUse, OSError):
                time.sleep(_GUARD_RETRY_S)

    def _run(self) -> None:
        while True:
            self._wakeup.clear()
            with self._changed:
                duty, role = self._wanted, self._role
            if duty is None:
                return
            is_new = self._in_effect is None or not is_same_assignment(self._in_effect, duty)
            if is_new or (role is None and duty.role is not ReplicaRole.NONE):
                self._begin(duty)
            elif isinstance(role, SourceRole) and self.copy.report.was_source:
                role.keep_up()
            else:
                served_at = role.served_at if isinstance(role, StandbyRole) else self._read_at
                if time.monotonic() >= max(served_at, self._read_at) + self._interval_s(duty):
                    self._read()
            self._release_for_pause()
            self.copy.record_pool_if_due()
            self._wakeup.wait(self._interval_s(duty))

    def _release_for_pause(self) -> None:
        """Release Sundog's holds once in each pause. A former source has them too, until it has received a round."""
        with self._changed:
            number = self._pause_number
            if self._wanted is None or not self._wanted.paused or self._released_pause == number:
                return
        zfs = self._context.zfs
        fault = None
        try:
            with self.copy.lock:
                for step in release_holds(PoolInventory(read_view(zfs, self.copy.dataset))):
                    run_step(zfs, step)
        except EXPECTED_ERRORS as error:
            fault = classify_error(error, self._context.duties.node)
        with self._changed:
            self._release_fault = fault
            if fault is None:
                self._released_pause = number
        self._context.report_now()

    def _interval_s(self, duty: Duty) -> float:
        if self._read_failures:
            return NO_POOL_INTERVALS_S[min(self._read_failures, len(NO_POOL_INTERVALS_S)) - 1]
        interval_s = self._context.settings.upkeep_interval_s
        return min(interval_s, UNDECIDED_INTERVAL_S) if duty.role is ReplicaRole.NONE else interval_s

    def _begin(self, duty: Duty) -> None:
        """Report the duty only with a copy that was read after the last job of the previous duty."""
        self._read()
        with self._changed:
            if self._wanted is None or not is_same_assignment(self._wanted, duty):
                return
            self._in_effect = duty = self._wanted
            if duty.role is ReplicaRole.SOURCE:
                self._role = SourceRole(self._context, self.copy, duty, self._known, self._wakeup.set)
            elif duty.role is ReplicaRole.STANDBY:
                self._role = StandbyRole(self._context, self.copy, duty)
                self._known = ()
            self._changed.notify_all()
        self._context.report_now()

    def _read(self) -> None:
        with self.copy.lock, contextlib.suppress(FaultError):
            self.copy.read()
        report = self.copy.report
        self._read_at = time.monotonic()
        self._read_failures = self._read_failures + 1 if report.state is CopyState.UNKNOWN else 0
        self._log.note(report.fault)
        if not self._read_failures and not self.copy.is_shared:
            self._on_pool(self.copy.dataset)
