"""Gives each application of a group its own verdict and meter, by passing them its share of the group's evidence.

The group's critical resources get a verdict in the same way. Times are on the loop's clock.
"""

import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import NamedTuple

from sundog.config.model import Group
from sundog.core.cause import codes
from sundog.core.group.service_verdict import CheckEvidence, Stoppage, Verdict, assess_service
from sundog.core.messages.service_assessment import ServiceAssessment
from sundog.daemon._downtime.application_records import ApplicationRecords
from sundog.daemon._downtime.outage_findings import OwnerContext
from sundog.daemon._downtime.service_meter import ServiceMeter
from sundog.daemon.groups._phases import IDLE
from sundog.incident._service_records import DOWN, SERVES
from sundog.text import clean

#: Each method and result of a group causes an assessment. The applications that it does not concern wait this long.
_MIN_INTERVAL_S = 0.4
#: The causes of all applications travel in one health report, and in one line of the history.
_MAX_DETAIL_CHARS = 200


class _Share(NamedTuple):
    stoppages: list[Stoppage]
    checks: list[CheckEvidence]


class _Application:
    def __init__(self, assessment: ServiceAssessment) -> None:
        self.assessment = assessment
        self.meter: ServiceMeter | None = None
        self.share: _Share | None = None  # the evidence for the assessment
        self.sampled_at = -math.inf


class ApplicationVerdicts:
    """Follows one epoch of one group. `inherited` has the failures that the ledger knows from a former owner."""

    def __init__(self, owner: OwnerContext, group: str, inherited: ServiceAssessment) -> None:
        self._owner = owner
        self._group = group
        self._inherited = inherited
        self._records = ApplicationRecords(owner, group)
        self._applications: dict[str, _Application] = {}
        self._meters: dict[str, ServiceMeter] = {}
        self._critical: ServiceAssessment | None = None
        self._definition = owner.group_runner.snapshots.latest[group].group
        self._has_run = False

    def add_to(self, verdict: Verdict) -> Verdict:
        """Return the group's verdict with those on its parts."""
        applications = {
            name: self._to_verdict(item.assessment, verdict.epoch, item.meter.proof if item.meter else 0)
            for name, item in self._applications.items()
        }
        critical = self._critical and self._to_verdict(self._critical, verdict.epoch, 0)
        return verdict._replace(applications=applications, critical=critical)

    def _to_verdict(self, assessment: ServiceAssessment, epoch: int, proof: int) -> Verdict:
        cause = assessment.cause
        stoppage = assessment.stoppage or codes.NO_CAUSE
        if cause.monitor in self._definition.reporting_monitors and stoppage.code == codes.RESOURCE_FAILED:
            cause = stoppage
        if cause.detail:
            cause = replace(cause, detail=clean(cause.detail, _MAX_DETAIL_CHARS))
        return Verdict(assessment.state, cause, epoch, proof=proof)

    def list_unproven(self) -> Iterator[str]:
        """Yield the checks that have yet to pass, of the applications that run again."""
        for item in self._applications.values():
            if item.meter and item.meter.state != SERVES and item.share and item.assessment.stoppage is None:
                yield from (check.name for check in item.share.checks if not check.passes)

    def note_method(self, resource: str, has_started: bool) -> None:
        for name in self._definition.applications_by_resource.get(resource, ()):
            if name in self._meters:
                self._meters[name].note_method(resource, has_started)
                self._applications[name].share = None

    def note_failed_start(self, resource: str) -> None:
        """Let the error of a new attempt replace the cause."""
        for name in self._definition.applications_by_resource.get(resource, ()):
            item = self._applications.get(name)
            if item and item.assessment.stoppage and item.assessment.stoppage.resource == resource:
                item.assessment = item.assessment._replace(stoppage=None)

    def extend_proofs(self, now: float) -> bool:
        """Continue proofs whose evidence has not changed. Return False if the group must be examined in full."""
        if not all(meter.extend_proof(now) for meter in self._meters.values()):
            return False
        self._records.write_due(now, self._meters, is_settled=True, is_idle=False)
        return True

    def assess(self, stoppages: Sequence[Stoppage], checks: Sequence[CheckEvidence]) -> None:
        snapshot = self._owner.group_runner.snapshots.latest[self._group]
        group = self._definition = snapshot.group
        # While an operation lasts, the resources that it has stopped are listed too. The others serve.
        stoppages = [item for item in stoppages if item.cause.resource or item.cause.code != codes.RESOURCES_CHANGING]
        critical = _select_critical(group, stoppages, checks)
        self._critical = critical and assess_service(self._critical or self._inherited, *critical)
        known = self._applications
        self._applications = {}
        for name, share in _divide_evidence(group, stoppages, checks).items():
            has_failed = any(
                item.cause.code == codes.RESOURCE_FAILED for item in share.stoppages if item.cause.resource == name
            )
            if snapshot.checked_group.find_resource(name) is None and not has_failed:
                continue  # it is being added, or is off on request
            item = self._applications[name] = known.get(name) or _Application(self._inherited)
            if share != item.share:
                item.assessment = assess_service(item.assessment, *share)
                item.share = share
                item.sampled_at = -math.inf

    def sample(self, now: float, stop_began_at: float, stopped_at: Mapping[str, float] | None, limit: float) -> None:
        """Feed the meters. `stopped_at` dates the stop of single resources, and `limit` that of the whole group.

        `stopped_at` is None until the group has run.
        """
        for name in [name for name in self._meters if name not in self._applications]:
            self._meters.pop(name).finish(now)
        is_idle = self._owner.group_runner.snapshots.latest[self._group].phase == IDLE
        is_news = is_idle or self._has_run != (stopped_at is not None)
        self._has_run = stopped_at is not None
        for name, item in self._applications.items():
            if item.meter is None:
                item.meter = ServiceMeter(self._owner, self._group, name, partial(self._records.add, name))
                self._meters[name] = item.meter
            is_unchanged = item.sampled_at > -math.inf and not is_news
            if is_unchanged and (now < item.sampled_at + _MIN_INTERVAL_S or item.meter.extend_proof(now)):
                continue
            item.sampled_at = now
            item.meter.stop_began_at = stop_began_at
            resources = self._definition.applications[name].resources
            dates = [stopped_at[resource] for resource in resources if resource in stopped_at] if stopped_at else []
            checks = item.share.checks if item.share else []
            item.meter.sample(now, item.assessment, checks, min([limit, *dates]) if self._has_run else None)
        if self._has_run:
            is_settled = all(meter.state != DOWN for meter in self._meters.values())
            self._records.write_due(now, self._meters, is_settled, is_idle)


def _select_critical(group: Group, stoppages: Sequence[Stoppage], checks: Sequence[CheckEvidence]) -> _Share | None:
    """Return the evidence about the critical resources, or None if that is all of the group's."""
    optional = {resource.name for resource in group.resources if not resource.critical}
    if not optional and not group.reporting_monitors:
        return None
    return _Share(
        [item for item in stoppages if item.cause.resource not in optional],
        [item for item in checks if item.resource not in optional and item.monitor not in group.reporting_monitors],
    )


def _divide_evidence(group: Group, stoppages: Sequence[Stoppage], checks: Sequence[CheckEvidence]) -> dict[str, _Share]:
    shares = {name: _Share([], []) for name in group.applications}
    if not shares:
        return shares
    users = group.applications_by_resource
    for stoppage in stoppages:
        for name in users.get(stoppage.cause.resource, ()) if stoppage.cause.resource else shares:
            shares[name].stoppages.append(stoppage)
    unassigned = {item.name for item in group.monitors if item.is_resource_guessed and not item.steps.restarts}
    for check in sorted(checks, key=lambda check: check.monitor in group.reporting_monitors):
        if check.monitor not in unassigned:
            for name in users.get(check.resource, ()):
                shares[name].checks.append(check)
        elif not check.passes:  # it may check any application, so it proves no failure, and leaves all in doubt
            for share in shares.values():
                share.checks.append(check._replace(result=None, is_confirmed_bad=False, was_last_bad=False))
    return shares
