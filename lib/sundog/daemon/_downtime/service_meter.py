"""Samples a group or an application on its owner for the meter (metering.py), and passes on the meter's records."""

import math
from collections.abc import Callable, Sequence

from sundog.config.model import Group
from sundog.core.group.service_verdict import CheckEvidence
from sundog.core.ledger.ledger import STARTING
from sundog.core.messages.service_assessment import ServiceAssessment
from sundog.core.recovery.failure_records import check_settings
from sundog.daemon._downtime import metering
from sundog.daemon._downtime.metering import Meter, Record, Sample, State
from sundog.daemon._downtime.outage_findings import OutageFindings, OwnerContext
from sundog.daemon.groups._phases import ACTIVE, HELD, IDLE
from sundog.daemon.groups._snapshots import GroupSnapshot
from sundog.incident._service_records import DOWN
from sundog.incident.entry_fields import SERVICE_UP
from sundog.journal.writer import Entry
from sundog.system import host_speed


def find_proof_lag_s(group: Group, application: str = "") -> float:
    """Return for how long a failure of the group, or of one of its applications, can go unnoticed."""
    if application in group.applications:
        interval_s = group.applications[application].interval_s
    else:
        interval_s = max((watch.every_s for watch, _ in check_settings(group).values()), default=0.0)
    return interval_s + host_speed.scale(metering.SLOW_S)


class ServiceMeter:
    """Follows one epoch of one group, for as long as this coordinator runs. Times are on the loop's clock.

    It passes its records to `write`. Without an `application`, it measures the whole group.
    """

    def __init__(self, owner: OwnerContext, group: str, application: str, write: Callable[[Entry], None]) -> None:
        self._owner = owner
        self._group = group
        self._application = application
        self._write_entry = write
        self._last_sample: Sample | None = None
        self._findings = OutageFindings(owner, group)
        self._meter = self._begin()
        self.stop_began_at = -math.inf  # the group's own unit stops first, also after a crash

    def _begin(self) -> Meter:
        daemon = self._owner.daemon
        ledger = daemon.node.ledger
        snapshot = self._owner.group_runner.snapshots.latest[self._group]
        state = State.ADOPTED
        if ledger.groups[self._group].state == STARTING and snapshot.phase != ACTIVE:
            state = State.CHANGING if snapshot.phase == HELD else State.INTERRUPTED
        # An earlier coordinator has watched the group until its last lease began. If it had detached, the group has
        # been suspended since, which is no downtime.
        watched_until = None
        if state is not State.INTERRUPTED and not ledger.is_detached(daemon.name, daemon.boot.boot_id):
            lease_s = ledger.wait_s(daemon.cluster.timing, daemon.name)
            watched_until = max((self._owner.inherited_reset_at or 0.0) - lease_s, 0.0)
        lag_s = self._find_lag_s(snapshot)
        return metering.begin(daemon.boot.incarnation, state, daemon.loop.time(), lag_s, watched_until)

    @property
    def state(self) -> str:
        """The state that a record would name."""
        return self._meter.recorded_state

    @property
    def proof(self) -> int:
        """The serial number of the last record while the service is proven, and otherwise 0."""
        return self._meter.serial if self._meter.state is State.SERVING else 0

    @property
    def has_findings(self) -> bool:
        """Whether the history has an open outage from this meter."""
        return bool(self._meter.findings)

    def note_method(self, resource: str, has_started: bool) -> None:
        self._meter = metering.note_method(self._meter, resource, has_started)

    def extend_proof(self, now: float) -> bool:
        """Continue a proof whose evidence has not changed. Return False if the group must be examined in full."""
        if self._owner.daemon.node.leader is None:  # a reset may have to be announced
            return False
        extended = metering.extend_proof(self._meter, now, self._find_silent_s(), host_speed.scale(1.0))
        self._meter = extended or self._meter
        return extended is not None

    def sample(
        self, now: float, assessment: ServiceAssessment, checks: Sequence[CheckEvidence], stopped_at: float | None
    ) -> None:
        """Count the time since the last sample. `stopped_at` dates a stoppage, and is None until the group has run."""
        owner, group = self._owner, self._group
        snapshot = owner.group_runner.snapshots.latest[group]
        findings = [] if stopped_at is None else list(self._findings.list_present(assessment, checks))
        can_open = bool(findings) and not self._meter.is_down
        reset_at = owner.reset_at() if owner.daemon.node.leader is None else None
        sample = Sample(
            now,
            self._find_lag_s(snapshot),
            assessment,
            checks,
            stopped_at,
            bad_runs={
                check.name: run for check in checks if (run := owner.health_tracker.bad_results.find(group, check.name))
            },
            findings=findings,
            is_idle=snapshot.phase == IDLE,
            stop_began_at=self.stop_began_at,
            failing_s=owner.health_tracker.find_failing_s(group, checks) if can_open else 0.0,
            resumed_s=owner.history_recorder.exclude_suspension(group, math.inf) if can_open else math.inf,
            silent_s=self._find_silent_s(),
            reset_at=reset_at or math.inf,
            time_scale=host_speed.scale(1.0),
            groups=len(owner.daemon.cluster.groups),
        )
        self._advance(sample)

    def finish(self, now: float) -> None:
        """Record an open outage up to now, because this meter ends."""
        if self._last_sample is not None and self._meter.recorded_state == DOWN:
            self._advance(self._last_sample._replace(now=now, is_idle=True))

    def _advance(self, sample: Sample) -> None:
        self._last_sample = sample
        self._meter, records = metering.advance(self._meter, sample)
        for record in records:
            if record.code == SERVICE_UP:
                self._findings.forget_waits()
            self._write(record)

    def _find_lag_s(self, snapshot: GroupSnapshot) -> float:
        return find_proof_lag_s(snapshot.group if self._application else snapshot.checked_group, self._application)

    def _find_silent_s(self) -> float:
        liveness = self._owner.health_tracker.liveness
        return (liveness.age_s or 0.0) if liveness.is_connected else 0.0

    def _write(self, record: Record) -> None:
        figures = record.figures
        entry = {**self._findings.describe(record), "silent_s": record.silent_s}
        definition = self._owner.group_runner.snapshots.latest[self._group].group
        if definition.applications:
            entry["has_applications"] = 1
        self._write_entry({**entry, "meter": list(figures)})
