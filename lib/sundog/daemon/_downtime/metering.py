"""Counts the downtime of a service: `advance` takes a meter and a sample, and returns the next meter and its records.

The functions are pure, and know the service only from its samples. Times are on one monotonic clock.

Service is proven while all resources run and all checks pass. The last check may be an interval old, so the proof
always ends that much earlier. This is the lag. An outage opens with its first finding, and is counted from the end of
the proof. Each second from there goes to one kind of `Evidence`, and `counted_at` marks how far that has come. A second
is PROVEN only if the service cannot have worked, and any second in which it may have failed is counted somehow. So the
downtime that a client observes lies between the proven time and the sum of all kinds.
"""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from enum import Enum, auto
from typing import NamedTuple

from sundog.core.cause.codes import NO_CAUSE, Cause
from sundog.core.group.service_verdict import CheckEvidence
from sundog.core.messages.service_assessment import ServiceAssessment
from sundog.daemon.monitors.bad_results import BadRun
from sundog.incident._service_records import DOWN, RUNS, SERVES, STOPPED, Evidence, ServiceRecord, add_seconds
from sundog.incident.entry_fields import SERVICE_DOWN, SERVICE_STOPS, SERVICE_UP, SERVICE_WAITS

#: The code of a record that has only the figures.
SERVICE_RECORD = "SERVICE-RECORD"
#: A check that takes longer than this is reported as slow.
SLOW_S = 1.0
#: The end of an outage is written after this long, even if the first checks have not passed.
_FIRST_RESULT_S = 2.0
#: Samples, and the keepalives of the process that runs the checks, come well within this time.
_STALL_S = 3.0
#: Unless they are delayed, samples come within this time.
_POLL_S = 1.2
#: Checks that keep timing out must not flood the history. After this many gaps, those of an hour are recorded as one.
_MAX_GAPS = 20
#: In a cluster with more groups than this, the groups share the records of that many.
_GROUPS_WITH_GAPS = 10
_HOUR_S = 3600.0
_ROUNDING_S = 0.001
#: A lasting outage is recorded whenever it has grown by this time, and by this fraction.
_PROGRESS_S = 20.0
_PROGRESS_FRACTION = 0.1


class State(Enum):
    """The state of the service at the last sample. In the first four states no outage is open."""

    #: The service ran before the meter began, and has no record yet.
    ADOPTED = auto()
    #: All resources run, and the last record says that the checks have not passed.
    UNPROVEN = auto()
    #: The service is proven, and the last record says so.
    SERVING = auto()
    #: The proof has lapsed, but nothing is known to have failed.
    DOUBTED = auto()

    #: A resource is stopped. The time until the next sample is proven downtime.
    INTERRUPTED = auto()
    #: No resource is known to be stopped, but a check has yet to pass. Only bad results prove downtime.
    FAILING = auto()
    #: An operation goes on, but no resource is known to be stopped and no check fails. The service may already work.
    CHANGING = auto()
    #: No resource is left, so the service stays down even if this meter ends.
    STOPPED = auto()
    #: The outage seems to be over. Its end is written when the checks pass, or are overdue.
    RETURNING = auto()


_DOWN_STATES = (State.INTERRUPTED, State.FAILING, State.CHANGING, State.STOPPED)
_OUTAGE_STATES = (*_DOWN_STATES, State.RETURNING)
#: The states that records name. All others are DOWN.
_RECORDED_STATES = {
    State.ADOPTED: RUNS,
    State.UNPROVEN: RUNS,
    State.SERVING: SERVES,
    State.DOUBTED: SERVES,
    State.STOPPED: STOPPED,
}


@dataclass(frozen=True)
class Finding:
    """A reason why the service does not work. Equal findings are written once for an outage."""

    code: str  # SERVICE_DOWN, SERVICE_WAITS or SERVICE_STOPS
    check: str = ""
    unavailable: str = ""  # the reason why clients cannot work
    waits_for: str = ""  # the group whose planned work explains the failure
    cause: Cause = field(default=NO_CAUSE, compare=False)
    is_change: bool = field(default=False, compare=False)  # of the configuration


class Sample(NamedTuple):
    """The evidence at one instant."""

    now: float
    lag_s: float  # for how long a failure can go unnoticed
    assessment: ServiceAssessment
    checks: Sequence[CheckEvidence]
    stopped_at: float | None  # when the present stoppage began, or else now. None until the service has run
    bad_runs: Mapping[str, BadRun] = {}  # the latest of each check
    findings: Sequence[Finding] = ()  # all that hold now, including those that are written
    is_idle: bool = False  # no resource is left
    stop_began_at: float = -math.inf  # when the last stop began, also after a crash
    failing_s: float = 0.0  # the age of the oldest confirmed failure. Unused while the meter `is_down`
    resumed_s: float = math.inf  # the time since the last suspension ended. Likewise
    silent_s: float = 0.0  # the time since the last keepalive of the process that runs the checks
    reset_at: float = math.inf  # when the host resets itself, if it has lost its leader
    time_scale: float = 1.0  # the factor by which a slow host lengthens its time limits
    groups: int = 1  # how many groups share the history


class Record(NamedTuple):
    code: str  # SERVICE_UP, SERVICE_RECORD or that of the finding
    figures: ServiceRecord
    silent_s: float  # the age of the event that it reports
    finding: Finding | None = None
    passed_checks: frozenset[str] = frozenset()  # with SERVICE_UP


class Meter(NamedTuple):
    incarnation: int
    state: State
    entered_at: float  # when the state began
    began_at: float
    sampled_at: float
    lag_s: float  # of the last sample
    proven_at: float  # when the service was last proven, or its last outage ended
    counted_at: float  # the time up to here is either counted or proven service
    edge_at: float  # when the open outage began, or else when the last one ended
    failing_at: float = -math.inf  # when a running check last had a confirmed failure
    stale_until: float = -math.inf  # by then, the checks that were due during a stall have ended
    started: frozenset[str] = frozenset()  # the resources whose last method was a start; a polled state may be older
    findings: frozenset[Finding] = frozenset()  # those written for the open outage
    total_s: Sequence[float] = (0.0,) * len(Evidence)
    written_s: Sequence[float] = (0.0,) * len(Evidence)  # the totals of the last record
    serial: int = 0  # of the last record
    gap_allowed_at: float = -math.inf
    gap_since: float = math.inf  # the beginning of the first gap that has no record yet
    announced_reset_at: float = math.inf

    @property
    def is_down(self) -> bool:
        """Whether an outage is open, and the last sample has not shown its end."""
        return self.state in _DOWN_STATES

    @property
    def recorded_state(self) -> str:
        return _RECORDED_STATES.get(self.state, DOWN)


def begin(incarnation: int, state: State, now: float, lag_s: float, watched_until: float | None = None) -> Meter:
    """Return a new meter. If it continues the work of another, it answers for the time since that one last watched."""
    since = now if watched_until is None else watched_until
    counted_at = now if watched_until is None else watched_until - lag_s
    return Meter(incarnation, state, now, since, now, lag_s, proven_at=since, counted_at=counted_at, edge_at=since)


def note_method(meter: Meter, resource: str, has_started: bool) -> Meter:
    """Note that a method of a resource begins or ends. `has_started` is true at the end of a successful start."""
    return meter._replace(started=meter.started | {resource} if has_started else meter.started - {resource})


def extend_proof(meter: Meter, now: float, silent_s: float, time_scale: float) -> Meter | None:
    """Continue a proof whose evidence has not changed. Return None if the meter needs a full sample."""
    if meter.state is not State.SERVING or _has_stalled(meter, now, silent_s, time_scale) or _is_gap_due(meter, now):
        return None
    return _prove(meter, now)


def advance(meter: Meter, sample: Sample) -> tuple[Meter, list[Record]]:
    """Count the time since the last sample. Return the next meter, and the records to write."""
    records: list[Record] = []
    now, assessment = sample.now, sample.assessment
    has_run = sample.stopped_at is not None
    sample = sample._replace(checks=[check for check in sample.checks if check.name not in assessment.excused])
    runs = _list_bad_runs(meter, sample)
    meter = meter._replace(lag_s=sample.lag_s)

    has_stalled = _has_stalled(meter, now, sample.silent_s, sample.time_scale)
    if has_stalled:
        meter = meter._replace(stale_until=now + SLOW_S * sample.time_scale)
    checks_pass = now >= meter.stale_until and not runs and all(check.passes for check in sample.checks)
    is_proven = checks_pass and not assessment.is_down
    if meter.state is State.SERVING and not is_proven:
        meter = _enter(meter, State.DOUBTED, meter.proven_at if has_stalled else now)
    if meter.state is State.RETURNING and assessment.stoppage and has_run:  # this is another outage
        meter = _close(meter, sample, State.UNPROVEN, records)

    findings = _select_new_findings(meter, sample)
    if findings and meter.state not in _OUTAGE_STATES and sample.stopped_at is not None:
        meter = _open(meter, sample, sample.stopped_at, runs)
    if meter.state in _OUTAGE_STATES:
        meter = _count_outage(meter, sample, runs, has_stalled)
    for finding in findings:
        meter = meter._replace(findings=meter.findings | {finding})
        meter = _write(meter, sample, records, finding.code, meter.edge_at, finding)

    if has_run and sample.is_idle and meter.recorded_state == DOWN:
        meter = _write(_enter(meter, State.STOPPED, now), sample, records, SERVICE_RECORD, now)
    elif has_run and is_proven:
        meter = _accept_proof(meter, sample, records)
    elif has_run and meter.state is State.RETURNING and now >= meter.entered_at + _FIRST_RESULT_S * sample.time_scale:
        meter = _close(meter, sample, State.UNPROVEN, records)
    elif meter.findings:
        meter = _write_progress(meter, sample, records)
    meter = _announce_reset(meter, sample, records)
    return meter._replace(sampled_at=now), records


# ---- reading a sample


def _has_stalled(meter: Meter, now: float, silent_s: float, time_scale: float) -> bool:
    return max(now - meter.sampled_at, silent_s) > _STALL_S * time_scale


def _list_bad_runs(meter: Meter, sample: Sample) -> list[BadRun]:
    """Return the runs of bad results that go on. Those that have arrived late, or before `edge_at`, do not."""
    runs = (sample.bad_runs.get(check.name) for check in sample.checks if check.was_last_bad or not check.passes)
    return [run for run in runs if run and not run.is_over and run.last_at >= meter.edge_at]


def _select_new_findings(meter: Meter, sample: Sample) -> list[Finding]:
    """Return the findings that tell more than those before them."""
    is_adopted_well = meter.state is State.ADOPTED and not sample.assessment.failures
    has_served = meter.recorded_state == SERVES or is_adopted_well
    new: list[Finding] = []
    for finding in sample.findings:
        known = meter.findings.union(new)
        if finding.code == SERVICE_WAITS:  # once it has served, one bad result is no outage, even of a restarted check
            is_news = not has_served
        elif finding.code == SERVICE_STOPS:
            is_news = not known
        else:  # a stopped resource matters only as the first failure that no planned work explains
            is_unplanned = any(other.code == SERVICE_DOWN and not other.waits_for for other in known)
            is_news = bool(finding.check) or not is_unplanned
        if is_news and finding not in known:
            new.append(finding)
    return new


def _classify_outage(meter: Meter, assessment: ServiceAssessment) -> State:
    if not assessment.is_down:
        return State.RETURNING
    if meter.state is State.STOPPED:
        return State.STOPPED
    if assessment.stopped - meter.started - {""}:
        return State.INTERRUPTED
    return State.FAILING if assessment.awaited_checks else State.CHANGING


# ---- counting


def _enter(meter: Meter, state: State, at: float) -> Meter:
    return meter if state is meter.state else meter._replace(state=state, entered_at=at)


def _add(meter: Meter, evidence: Evidence, seconds: float) -> Meter:
    total_s = list(meter.total_s)
    total_s[evidence] += seconds
    return meter._replace(total_s=tuple(total_s))


def _count(meter: Meter, evidence: Evidence, until: float, limit_s: float = math.inf) -> Meter:
    """Count the time up to `until`. If it is longer than the limit, the evidence does not cover it."""
    seconds = max(until - meter.counted_at, 0.0)
    meter = _add(meter, evidence if seconds <= limit_s else Evidence.UNSEEN, seconds)
    return meter._replace(counted_at=meter.counted_at + seconds)


def _prove(meter: Meter, now: float) -> Meter:
    return meter._replace(proven_at=now, sampled_at=now, counted_at=max(meter.edge_at, now - meter.lag_s))


def _date_failure(sample: Sample, stopped_at: float, runs: Sequence[BadRun]) -> float:
    """Return when the service may have ceased to work. A suspension is no downtime."""
    dates = [stopped_at, sample.now - sample.failing_s]
    for run in runs:
        good_at, bad_at = run.onset or (run.since, run.first_at)
        is_due_to_stop = good_at < sample.stop_began_at < bad_at
        dates.append(sample.stop_began_at if is_due_to_stop else good_at)
    return max(min(dates), sample.now - sample.resumed_s)


def _open(meter: Meter, sample: Sample, stopped_at: float, runs: Sequence[BadRun]) -> Meter:
    """Count from the last proof. A check that failed ahead of the stop dates the outage, even if unconfirmed."""
    runs = [run for run in runs if run.first_at <= stopped_at]
    is_confirmed = bool(sample.assessment.failures)
    failed_at = _date_failure(sample, stopped_at, runs)
    began_at = max(failed_at, meter.edge_at)
    if is_confirmed and meter.state is not State.ADOPTED and failed_at < began_at - meter.lag_s:
        meter = _add(meter, Evidence.UNSEEN, began_at - failed_at)  # the previous outage has hidden this failure
    is_seen = began_at - meter.proven_at <= _FIRST_RESULT_S * sample.time_scale
    meter = meter._replace(counted_at=min(meter.counted_at, began_at), edge_at=began_at, started=frozenset())
    meter = _count(meter, Evidence.MARGIN if is_seen else Evidence.UNSEEN, began_at)
    # A stop that takes the place of the next check ends a time of failure, as a second bad result would.
    failing_since = [run.first_at for run in runs if is_confirmed or run.last_at > stopped_at - meter.lag_s]
    meter = _count(meter, Evidence.PRESUMED, min([stopped_at, *failing_since]))
    meter = _count(meter, Evidence.PROVEN, sample.now)
    return _enter(meter, _classify_outage(meter, sample.assessment), sample.now)


def _count_outage(meter: Meter, sample: Sample, runs: Sequence[BadRun], has_stalled: bool) -> Meter:
    """Count as much of an open outage as the sample decides, and enter the state that it shows."""
    now, lag_s, assessment = sample.now, meter.lag_s, sample.assessment
    state = _classify_outage(meter, assessment)
    failed_at = [run.last_at for run in runs]
    is_failing = not has_stalled and any(check.failure and check.is_running for check in sample.checks)
    if is_failing:  # like a good result, a standing failure proves only the time up to a lag ago
        meter = meter._replace(failing_at=now)
        failed_at.append(now - lag_s)
    if assessment.stopped or not is_failing:  # that lag is no gap in the evidence
        meter = _count(meter, Evidence.PRESUMED, min(meter.failing_at, now - lag_s + _ROUNDING_S))

    if meter.state in (State.INTERRUPTED, State.STOPPED):
        is_late = now > meter.sampled_at + _POLL_S  # the end of a start may have been waiting
        meter = _count(meter, Evidence.PRESUMED if is_late else Evidence.PROVEN, now, lag_s)
    elif state is State.INTERRUPTED:
        meter = _count(meter, Evidence.PROVEN, now, lag_s)
    elif assessment.is_down and failed_at:
        meter = _count(meter, Evidence.PROVEN, max(failed_at), lag_s)
    if meter.state is State.FAILING and not assessment.awaited_checks:
        meter = _count(meter, Evidence.PRESUMED, now, lag_s)
    return _enter(meter, state, now)


# ---- writing


def _accept_proof(meter: Meter, sample: Sample, records: list[Record]) -> Meter:
    """Write the end of an outage, or of a gap in the proof. Clients may have noticed the latter too."""
    now = sample.now
    if meter.recorded_state != SERVES:
        return _close(meter, sample, State.SERVING, records)
    if meter.state is State.DOUBTED and now > meter.entered_at + SLOW_S * sample.time_scale:
        meter = meter._replace(gap_since=min(meter.gap_since, meter.counted_at))
    if not _is_gap_due(meter, now):
        return _prove(_enter(meter, State.SERVING, now), now)
    if meter.gap_since < meter.counted_at:  # one record covers all the time since the first gap
        meter = _count(_add(meter, Evidence.UNSEEN, meter.counted_at - meter.gap_since), Evidence.UNSEEN, now)
    pause_s = _HOUR_S * max(sample.groups / _GROUPS_WITH_GAPS, 1.0)
    allowed_at = max(meter.gap_allowed_at, now - _MAX_GAPS * _HOUR_S) + pause_s
    return _close(meter._replace(gap_allowed_at=allowed_at, gap_since=math.inf), sample, State.SERVING, records)


def _is_gap_due(meter: Meter, now: float) -> bool:
    return max(meter.gap_since, meter.gap_allowed_at) <= now


def _close(meter: Meter, sample: Sample, state: State, records: list[Record]) -> Meter:
    """End an outage or a gap where the count has stopped, and enter SERVING or UNPROVEN."""
    # The record names each check that has failed, as well as the current ones.
    passed = {finding.check for finding in meter.findings if finding.check} | {check.name for check in sample.checks}
    ended_at = max(meter.counted_at, meter.began_at)
    meter = _enter(meter, state, sample.now)._replace(edge_at=ended_at, proven_at=ended_at, findings=frozenset())
    if state is State.SERVING:
        meter = _prove(_count(meter, Evidence.MARGIN, sample.now, meter.lag_s), sample.now)
    return _write(meter, sample, records, SERVICE_UP, ended_at, passed_checks=frozenset(passed))


def _write_progress(meter: Meter, sample: Sample, records: list[Record]) -> Meter:
    """Write the proven downtime so far, which would be lost with this meter."""
    unwritten_s = meter.total_s[Evidence.PROVEN] - meter.written_s[Evidence.PROVEN]
    if unwritten_s <= max(_PROGRESS_S, _PROGRESS_FRACTION * (sample.now - meter.edge_at)):
        return meter
    return _write(meter, sample, records, SERVICE_RECORD, meter.edge_at)


def _announce_reset(meter: Meter, sample: Sample, records: list[Record]) -> Meter:
    """Without a leader, no other node may survive to tell when this one last ran."""
    is_near = sample.now < sample.reset_at < sample.now + _POLL_S
    has_evidence = meter.state is State.SERVING or bool(meter.findings)
    if not is_near or not has_evidence or sample.reset_at == meter.announced_reset_at:
        return meter
    meter = meter._replace(announced_reset_at=sample.reset_at)
    return _write(meter, sample, records, SERVICE_RECORD, sample.now, reset_in_s=sample.reset_at - sample.now)


def _write(
    meter: Meter,
    sample: Sample,
    records: list[Record],
    code: str,
    since: float,
    finding: Finding | None = None,
    passed_checks: frozenset[str] = frozenset(),
    reset_in_s: float = 0.0,
) -> Meter:
    """Append the meter's next record to `records`."""
    added_s = add_seconds(meter.total_s, meter.written_s, -1)
    meter = meter._replace(serial=meter.serial + 1, written_s=add_seconds(meter.written_s, added_s))
    figures = ServiceRecord(
        meter.incarnation,
        meter.serial,
        meter.recorded_state,
        meter.written_s,
        added_s,
        age_s=round(sample.now - meter.began_at, 3),
        uncounted_s=round(sample.now - meter.counted_at, 3),
        reset_in_s=round(reset_in_s, 3),
    )
    records.append(Record(code, figures, round(sample.now - since, 3), finding, passed_checks))
    return meter
