"""Measures the downtime of a group on its owner, and writes it to the history (incident/_service_records.py).

Service is proven while all resources run and all checks pass. The last check may be an interval old, so the proof
always ends that much earlier. Times are on the loop's clock.
"""

import math
from typing import Iterator, Optional, Sequence

from sundog.config.model import Group
from sundog.core.group.service_verdict import CheckEvidence
from sundog.core.ledger._features import Feature, supports
from sundog.core.ledger.ledger import STARTING
from sundog.core.messages.service_assessment import ServiceAssessment
from sundog.core.recovery.failure_records import check_settings
from sundog.daemon._downtime.outage_findings import OutageFindings, OwnerContext
from sundog.daemon.groups._phases import ACTIVE, HELD, IDLE
from sundog.daemon.monitors.bad_results import BadRun
from sundog.incident._service_records import DOWN, RUNS, SERVES, STOPPED, Evidence, ServiceRecord, add_seconds
from sundog.journal.writer import Entry
from sundog.system import host_speed

#: A check that takes longer than this is reported as slow.
_SLOW_S = 1.0
#: The end of an outage is written after this long, even if the first checks have not passed.
_FIRST_RESULT_S = 2.0
#: The group is examined, and monitord sends a keepalive, well within this time.
_STALL_S = 3.0
#: Unless the coordinator is delayed, the group is examined within this time.
_POLL_S = 1.2
#: A check that keeps timing out must not flood the history. After this many gaps, those of an hour are recorded as one.
_MAX_GAPS = 20
_HOUR_S = 3600.0
_ROUNDING_S = 0.001
#: A lasting outage is recorded whenever it has grown by this time, and by this fraction.
_PROGRESS_S = 20.0
_PROGRESS_FRACTION = 0.1


def find_proof_lag_s(group: Group) -> float:
    """Return for how long a failure of the group can go unnoticed."""
    return max((watch.every_s for watch, _ in check_settings(group).values()), default=0.0) + host_speed.scale(_SLOW_S)


class ServiceMeter:
    """Follows one epoch of one group, for as long as this coordinator runs."""

    def __init__(self, owner: OwnerContext, group: str) -> None:
        self._owner = owner
        self._group = group
        self.findings = OutageFindings(owner, group)
        self.started: set[str] = set()  # the resources whose last method was a start; a polled state may be older
        self.stop_began_at = -math.inf  # the group's own unit stops first, also after a crash
        daemon = owner.daemon
        ledger = daemon.node.ledger
        snapshot = owner.execution.snapshots.latest[group]
        self.state = DOWN if ledger.groups[group].state == STARTING and snapshot.phase != ACTIVE else RUNS
        self._was_stopped = self.state == DOWN and snapshot.phase != HELD
        self._sampled_at = daemon.loop.time()
        # An earlier coordinator has watched the group until its last lease began. If it had detached, the group has
        # been suspended since, which is no downtime.
        watched_until = (owner.inherited_reset_at or 0.0) - ledger.wait_s(daemon.cluster.timing, daemon.name)
        self._lag_s = find_proof_lag_s(snapshot.checked_group)
        begins_now = self._was_stopped or ledger.is_detached(daemon.name, daemon.boot.boot_id)
        since = self._sampled_at if begins_now else max(watched_until, 0.0)
        self._began_at = self._ended_at = self._proven_at = since
        self._counted_at = since if begins_now else since - self._lag_s
        self._doubted_at: Optional[float] = self._began_at  # since when the service has lacked proof
        self._runs_since: Optional[float] = None  # the outage seems to be over, but its end is not written
        self._was_awaited = False  # a check has kept the outage open
        self._failing_at = -math.inf  # when a running check last had a confirmed failure
        self._stale_until = -math.inf  # by then, the checks that were due during a stall have ended
        self._serial = 0
        self._total_s = [0.0] * len(Evidence)
        self._written_s = list(self._total_s)
        self._gap_allowed_at = -math.inf
        self._warned_reset_at: Optional[float] = None

    @property
    def proof(self) -> int:
        """The serial number of the last record while the service is proven, and otherwise 0."""
        return self._serial if self._doubted_at is None else 0

    def extend_proof(self, now: float) -> bool:
        """Continue a proof whose evidence has not changed. Return False if the group must be examined in full."""
        is_valid = self.proof > 0 and not self._has_stalled(now) and self._owner.daemon.node.leader is not None
        if is_valid:
            self._prove(now)
        return is_valid

    def sample(
        self, now: float, assessment: ServiceAssessment, checks: Sequence[CheckEvidence], stopped_at: Optional[float]
    ) -> None:
        """Count the time since the last sample. `stopped_at` dates a stoppage, and is None until the group has run."""
        snapshot = self._owner.execution.snapshots.latest[self._group]
        self._lag_s = find_proof_lag_s(snapshot.checked_group)
        checks = [one for one in checks if one.name not in assessment.excused]
        runs = list(self._list_bad_runs(checks))
        has_stalled = self._has_stalled(now)
        if has_stalled:
            self._stale_until = now + host_speed.scale(_SLOW_S)
        is_proven = not (assessment.is_down or runs or now < self._stale_until) and all(one.passes for one in checks)
        if self._doubted_at is None and not is_proven:
            self._doubted_at = self._proven_at if has_stalled else now
        if self._runs_since and assessment.stoppage and stopped_at is not None:
            self._close(now, False, checks)
        is_adopted = self.state == RUNS and not self._serial
        has_served = self.state == SERVES or (is_adopted and not assessment.failures)
        findings = [] if stopped_at is None else list(self.findings.list_new(assessment, checks, has_served))
        if stopped_at is not None and findings and self.state in (RUNS, SERVES):
            self._open(now, stopped_at, runs, bool(assessment.failures))
        if self.state in (DOWN, STOPPED):
            is_failing = not has_stalled and any(one.failure and one.is_running for one in checks)
            if is_failing:
                self._failing_at = now
            if assessment.stopped or not is_failing:  # A failure is counted with a lag, which is no gap in its proof.
                self._count(Evidence.PRESUMED, min(self._failing_at, now - self._lag_s + _ROUNDING_S))
            self._count_outage(now, assessment, [one.last_at for one in runs] + [now - self._lag_s] * is_failing)
        for finding in findings:
            self._write(now, finding, self._ended_at)
        if stopped_at is not None and self.state == DOWN and snapshot.phase == IDLE:
            self.state = STOPPED
            self._write(now, self.findings.describe_record(), now)
        elif stopped_at is not None and not assessment.is_down:
            self._follow_return(now, is_proven, checks)
        elif self.findings.written:
            self._write_progress(now)
        self._write_before_reset(now)
        self._sampled_at = now

    def _list_bad_runs(self, checks: Sequence[CheckEvidence]) -> Iterator[BadRun]:
        for check in checks:
            run = self._owner.checks.bad_results.find(self._group, check.name)
            if run and not run.is_over and run.last_at >= self._ended_at and (check.was_last_bad or not check.passes):
                yield run

    def _has_stalled(self, now: float) -> bool:
        liveness = self._owner.checks.liveness
        silent_s = (liveness.age_s or 0.0) * liveness.is_connected
        return max(now - self._sampled_at, silent_s) > host_speed.scale(_STALL_S)

    def _count(self, evidence: Evidence, until: float, limit_s: float = math.inf) -> None:
        """Count the time up to `until`. If it is longer than the limit, the evidence does not cover it."""
        seconds = max(until - self._counted_at, 0.0)
        self._total_s[evidence if seconds <= limit_s else Evidence.UNSEEN] += seconds
        self._counted_at += seconds

    def _prove(self, now: float) -> None:
        self._doubted_at = None
        self._proven_at = self._sampled_at = now
        self._counted_at = max(self._ended_at, now - self._lag_s)

    def _open(self, now: float, stopped_at: float, runs: Sequence[BadRun], is_confirmed: bool) -> None:
        """Count from the last proof. A check that failed ahead of the stop dates the outage, even if unconfirmed."""
        runs = [one for one in runs if one.first_at <= stopped_at]
        onsets = (one.onset or (one.since, one.first_at) for one in runs)
        dates = (self.stop_began_at if good < self.stop_began_at < bad else good for good, bad in onsets)
        failing_s = now - min([stopped_at, *dates])
        failing_s = max(failing_s, self._owner.checks.find_failing_s(self._group))
        failed_at = now - self._owner.history.exclude_suspension(self._group, failing_s)
        began_at = max(failed_at, self._ended_at)
        if is_confirmed and self._serial and failed_at < began_at - self._lag_s:  # the previous outage has hidden it
            self._total_s[Evidence.UNSEEN] += began_at - failed_at
        is_seen = began_at - self._proven_at <= max(host_speed.scale(_FIRST_RESULT_S), self._lag_s / 2)
        self.state = DOWN
        self.started.clear()
        self._counted_at = min(self._counted_at, began_at)
        self._ended_at = began_at
        self._count(Evidence.MARGIN if is_seen else Evidence.UNSEEN, began_at)
        # A stop that takes the place of the next check ends a time of failure, as a second bad result would.
        failing_since = (one.first_at for one in runs if is_confirmed or one.last_at > stopped_at - self._lag_s)
        self._count(Evidence.PRESUMED, min([stopped_at, *failing_since]))
        self._count(Evidence.PROVEN, now)

    def _count_outage(self, now: float, assessment: ServiceAssessment, failed_at: list[float]) -> None:
        is_stopped = self.state == STOPPED or bool(assessment.stopped - self.started - {""})
        if self._was_stopped or is_stopped:
            is_late = self._was_stopped and now > self._sampled_at + _POLL_S  # the end of a start may be waiting
            self._count(Evidence.PRESUMED if is_late else Evidence.PROVEN, now, self._lag_s)
        elif assessment.is_down and failed_at:
            self._count(Evidence.PROVEN, max(failed_at), self._lag_s)
        if self._was_awaited and not assessment.awaited_checks:
            self._count(Evidence.PRESUMED, now, self._lag_s)
        self._was_stopped = is_stopped
        self._was_awaited = bool(assessment.awaited_checks)
        self._runs_since = None if assessment.is_down else self._runs_since or now

    def _follow_return(self, now: float, is_proven: bool, checks: Sequence[CheckEvidence]) -> None:
        """Write the end of an outage, or of a gap in the proof. Clients may have noticed the latter too."""
        if self.state == SERVES and is_proven and now > (self._doubted_at or now) + host_speed.scale(_SLOW_S):
            if now < self._gap_allowed_at:
                return
            self._gap_allowed_at = max(self._gap_allowed_at, now - _MAX_GAPS * _HOUR_S) + _HOUR_S
            self.state = RUNS
        is_overdue = now >= (self._runs_since or now) + host_speed.scale(_FIRST_RESULT_S)
        if self.state != SERVES and (is_proven or is_overdue):
            self._close(now, is_proven, checks)
        elif is_proven:
            self._prove(now)

    def _close(self, now: float, is_proven: bool, checks: Sequence[CheckEvidence]) -> None:
        self._ended_at = self._proven_at = max(self._counted_at, self._began_at)
        self.state = SERVES if is_proven else RUNS
        self._runs_since = None
        if is_proven:
            self._count(Evidence.MARGIN, now, self._lag_s)
            self._prove(now)
        self._write(now, self.findings.close(checks), self._ended_at)

    def _write_progress(self, now: float) -> None:
        """Write the proven downtime so far, which would be lost with this coordinator."""
        unwritten_s = self._total_s[Evidence.PROVEN] - self._written_s[Evidence.PROVEN]
        if unwritten_s > max(_PROGRESS_S, _PROGRESS_FRACTION * (now - self._ended_at)):
            self._write(now, self.findings.describe_record(), self._ended_at)

    def _write_before_reset(self, now: float) -> None:
        """Without a leader, no other node may survive to tell when this one last ran."""
        reset_at = self._owner.reset_at() or math.inf
        is_near = self._owner.daemon.node.leader is None and now < reset_at < now + _POLL_S
        if is_near and reset_at != self._warned_reset_at and (self.proof or self.findings.written):
            self._warned_reset_at = reset_at
            self._write(now, self.findings.describe_record(), now, round(reset_at - now, 3))

    def _write(self, now: float, entry: Entry, since: float, reset_in_s: float = 0.0) -> None:
        self._serial += 1
        added_s = add_seconds(self._total_s, self._written_s, -1)
        self._written_s = add_seconds(self._written_s, added_s)
        ages = round(now - self._began_at, 3), round(now - self._counted_at, 3)
        entry = {**entry, "silent_s": round(now - since, 3)}
        if supports(self._owner.daemon.node.ledger.format, Feature.SERVICE_RECORDS):
            record = ServiceRecord(
                self._owner.daemon.boot.incarnation,
                self._serial,
                self.state,
                self._written_s,
                added_s,
                *ages,
                reset_in_s,
            )
            self._owner.history.record_evidence({**entry, "meter": list(record)})
        elif "fields" in entry:  # earlier releases read these
            is_unseen = bool(added_s[Evidence.UNSEEN]) if self.state == DOWN else self.state == RUNS
            self._owner.history.record_evidence({**entry, "unseen": int(is_unseen)})
