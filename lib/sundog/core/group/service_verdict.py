"""Decides whether a group serves. Its owner calls `assess_service`, and everything else repeats the verdict.

A group serves only on evidence: all its resources run, and all its health checks pass. A check that has failed counts
as failed until it passes, however often the group is restarted or moved. Time alone never improves a verdict. It only
ends the wait of recovery for a check that stays without a result.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple, Optional

from sundog.core.cause import codes
from sundog.core.cause.codes import NO_CAUSE, Cause
from sundog.core.cause.sentences import render_cause
from sundog.core.messages.check_result import GOOD, UNKNOWN, CheckResult
from sundog.core.messages.service_assessment import ServiceAssessment

SERVING = "serving"
UNVERIFIED = "unverified"
INTERRUPTED = "interrupted"
FAILED = "failed"

#: The state that each cause implies. Of several causes, the first in this table counts.
_STATES = {
    codes.RESOURCE_FAILED: FAILED,
    codes.CLIENTS_BLOCKED: FAILED,
    codes.RECOVERY_UNVERIFIED: FAILED,
    codes.RESOURCES_CHANGING: INTERRUPTED,
    codes.RESOURCE_IN_TRANSITION: INTERRUPTED,
    codes.CHECKS_NOT_RUNNING: UNVERIFIED,
    codes.CHECK_INCONCLUSIVE: UNVERIFIED,
    codes.PART_SUSPENDED: UNVERIFIED,
    codes.CHECK_PENDING: UNVERIFIED,
    codes.NONE: SERVING,
}


class Verdict(NamedTuple):
    """The verdict as it is published."""

    state: str
    cause: Cause
    epoch: int
    resource_states: Mapping[str, str] = {}  # as in ServiceAssessment
    proof: int = 0  # while the service is proven: the serial number of the owner's last record of it
    applications: Mapping[str, "Verdict"] = {}  # the same for each application, if the group has several
    critical: Optional["Verdict"] = None  # the same for the critical resources, unless those are the whole group

    @property
    def is_planned(self) -> bool:
        return self.cause.code in (codes.RESOURCES_CHANGING, codes.PART_SUSPENDED, codes.CHECK_PENDING)


class Stoppage(NamedTuple):
    """A resource that does not run, or the whole group if `cause` names no resource."""

    cause: Cause  # RESOURCE_FAILED, RESOURCES_CHANGING or RESOURCE_IN_TRANSITION
    is_suspended: bool = False


class CheckEvidence(NamedTuple):
    """The state of a resource's own health check, or of a monitor."""

    resource: str
    monitor: str = ""
    result: CheckResult | None = None  # the latest since the resource started
    is_confirmed_bad: bool = False
    was_last_bad: bool = False  # its last single result, which is not confirmed
    is_starting: bool = False  # it has not passed since its start, and still has time to
    is_retrying: bool = False  # `retry_every` tolerates its errors for now
    is_running: bool = True  # monitord is connected and responds
    is_suspended: bool = False  # with its resource or its group
    is_frozen: bool = False  # only the monitor is suspended
    start_error: str = ""  # why its resource's last start has failed, which says more than a result

    @property
    def name(self) -> str:
        return self.monitor or self.resource

    @property
    def passes(self) -> bool:
        result = self.result
        return self.is_running and result is not None and result.state == GOOD and result.unavailable is None

    @property
    def is_ignored(self) -> bool:
        return self.is_suspended or self.is_frozen

    @property
    def failure(self) -> Cause | None:
        if self.is_confirmed_bad:
            return self.to_cause(codes.RESOURCE_FAILED)
        if self.result is not None and self.result.unavailable is not None:
            return self.to_cause(codes.CLIENTS_BLOCKED, self.result.unavailable.detail)
        return None

    def to_cause(self, code: str, detail: str = "") -> Cause:
        if not detail and self.result is not None and self.result.state != GOOD:
            detail = self.result.message
        return Cause(code, resource=self.resource, monitor=self.monitor, detail=detail)


def assess_service(
    before: ServiceAssessment,
    stoppages: Sequence[Stoppage],
    checks: Sequence[CheckEvidence],
    has_just_started: bool = False,
) -> ServiceAssessment:
    """Return the assessment that follows `before`. A check that is no longer listed is no longer awaited."""
    # A single bad result does not end the verdict SERVING, but it does delay the return to it.
    doubted = [
        evidence for evidence in checks if not evidence.passes or (evidence.was_last_bad and before.state != SERVING)
    ]
    excused = frozenset(evidence.name for evidence in checks if evidence.is_ignored)
    if before.is_down or before.unsettled:
        excused &= before.excused

    failures = {}
    for check in doubted:
        failure = (None if check.is_ignored else check.failure) or before.failures.get(check.name)
        if failure is not None:
            failures[check.name] = replace(failure, detail=check.start_error) if check.start_error else failure
    warming_up = {
        evidence.name
        for evidence in doubted
        if evidence.name in before.warming_up
        or (evidence.is_starting and evidence.was_last_bad and evidence.name not in excused)
    }
    stopped = [stop.cause for stop in stoppages if not stop.is_suspended or stop.cause.resource in before.stopped]
    stoppage = _choose_stoppage(before.stoppage, stopped) if stopped else None

    unsettled = {stop.cause.resource for stop in stoppages}
    unsettled.update(
        evidence.resource
        for evidence in doubted
        if (evidence.is_confirmed_bad or evidence.is_starting or evidence.is_retrying) and not evidence.is_frozen
    )
    if has_just_started:
        unsettled.add("")  # a dependent's check that began before the start may still fail
    cause = _find_worst([*_explain_checks(doubted, failures), *_explain_stoppages(stoppages, stoppage)])
    return ServiceAssessment(
        state=_STATES[cause.code],
        cause=cause,
        failures=failures,
        warming_up=frozenset(warming_up),
        stoppage=stoppage,
        stopped=frozenset(stop_cause.resource for stop_cause in stopped),
        excused=excused,
        unsettled=frozenset(unsettled),
        resource_states=_assess_resources(stoppages, doubted, failures),
    )


def _choose_stoppage(before: Cause | None, stopped: Sequence[Cause]) -> Cause:
    """Return why not all resources run. A failure remains the reason, unless its resource runs and another fails."""
    worst = _find_worst(stopped)
    if before is None or before.code != codes.RESOURCE_FAILED:
        return worst
    runs_again = all(stoppage.resource not in ("", before.resource) for stoppage in stopped)
    return worst if runs_again and worst.code == codes.RESOURCE_FAILED else before


def _assess_resources(
    stoppages: Sequence[Stoppage], doubted: Sequence[CheckEvidence], failures: Mapping[str, Cause]
) -> dict[str, str]:
    """Return the worst state of each resource that is stopped, or has a check that does not pass."""
    causes: dict[str, list[Cause]] = {}
    for check, cause in zip(doubted, _explain_checks(doubted, failures)):
        causes.setdefault(check.resource, []).append(cause)
    for stoppage in stoppages:
        # While an operation lasts, the resources that it has stopped are listed too. The others serve.
        if stoppage.cause.resource or stoppage.cause.code != codes.RESOURCES_CHANGING:
            causes.setdefault(stoppage.cause.resource, []).append(stoppage.cause)
    return {name: _STATES[_find_worst(found).code] for name, found in causes.items()}


def _explain_checks(doubted: Iterable[CheckEvidence], failures: Mapping[str, Cause]) -> Iterator[Cause]:
    for check in doubted:
        if check.is_ignored:
            yield check.to_cause(codes.PART_SUSPENDED)
        elif check.name in failures:
            yield _explain_failure(check, failures[check.name])
        elif not check.is_running:
            yield Cause(codes.CHECKS_NOT_RUNNING)
        elif check.is_starting or check.passes:
            yield check.to_cause(codes.CHECK_PENDING)
        else:
            yield check.to_cause(codes.CHECK_INCONCLUSIVE)


def _explain_failure(check: CheckEvidence, failure: Cause) -> Cause:
    """Return the failure while it is current, or a restart is being verified. Afterwards, say that it is old."""
    if not check.is_running:
        return check.to_cause(codes.RECOVERY_UNVERIFIED, render_cause(Cause(codes.CHECKS_NOT_RUNNING)))
    is_inconclusive = check.result is None or check.result.state == UNKNOWN
    if is_inconclusive and check.failure is None and not check.is_starting:
        return check.to_cause(codes.RECOVERY_UNVERIFIED)
    return failure


def _explain_stoppages(stoppages: Iterable[Stoppage], worst: Cause | None) -> Iterator[Cause]:
    for stoppage in stoppages:
        if stoppage.is_suspended:
            yield Cause(codes.PART_SUSPENDED, resource=stoppage.cause.resource)
        else:
            yield worst or stoppage.cause


def _find_worst(causes: Iterable[Cause]) -> Cause:
    return min(causes, key=lambda cause: list(_STATES).index(cause.code), default=NO_CAUSE)
