"""The table of verdicts. Each row is a series of observations, and the verdict after the last."""

import pytest

from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.group.service_verdict import CheckEvidence, Stoppage, assess_service
from sundog.core.messages.check_result import GOOD, UNKNOWN, CheckResult, failed_check
from sundog.core.messages.service_assessment import ServiceAssessment
from sundog.unavailability import Unavailability

PASSES = CheckEvidence("db", "sql", CheckResult(GOOD, ""))
FAILS = PASSES._replace(result=failed_check("refused"), is_confirmed_bad=True)
FAILS_ONCE = PASSES._replace(was_last_bad=True)
BLOCKED = PASSES._replace(result=CheckResult(GOOD, "", unavailable=Unavailability("no-commit", "full")))
TIMES_OUT = PASSES._replace(result=CheckResult(UNKNOWN, "timeout"))
RETRIES = TIMES_OUT._replace(is_retrying=True)
PENDING = PASSES._replace(result=None, is_starting=True)
WARMS_UP = PENDING._replace(was_last_bad=True)
STALE = PASSES._replace(is_running=False)
ORDERED = Stoppage(Cause(codes.RESOURCES_CHANGING, resource="db"))
STOPPED = Stoppage(Cause(codes.RESOURCE_IN_TRANSITION, resource="db"))
CRASHED = Stoppage(Cause(codes.RESOURCE_FAILED, resource="db"))


def suspended(evidence):
    return evidence._replace(is_suspended=True)


def frozen(check):
    return check._replace(is_frozen=True)


def assess(steps):
    assessment = assess_service(ServiceAssessment(), [], [PASSES])
    for step in steps:
        stoppages = [one for one in step if isinstance(one, Stoppage)]
        assessment = assess_service(assessment, stoppages, [one for one in step if one not in stoppages])
    return assessment


@pytest.mark.parametrize(
    ("steps", "expected"),
    [
        ([[]], "serving none"),
        ([[FAILS_ONCE]], "serving none"),
        ([[FAILS], [PASSES]], "serving none"),
        ([[FAILS], []], "serving none"),
        ([[suspended(PASSES)]], "serving none"),
        ([[PENDING]], "unverified check-pending unsettled"),
        ([[CRASHED], [PENDING]], "unverified check-pending unsettled"),
        ([[ORDERED], [FAILS_ONCE]], "unverified check-pending"),
        ([[WARMS_UP], [PENDING]], "unverified check-pending down unsettled"),
        ([[TIMES_OUT]], "unverified check-inconclusive"),
        ([[RETRIES]], "unverified check-inconclusive unsettled"),
        ([[STALE]], "unverified checks-not-running"),
        ([[suspended(FAILS), suspended(CRASHED)]], "unverified part-suspended unsettled"),
        ([[frozen(BLOCKED)]], "unverified part-suspended"),
        ([[FAILS], [frozen(FAILS)]], "unverified part-suspended down"),
        ([[CRASHED], [suspended(STOPPED)]], "unverified part-suspended down unsettled"),
        ([[ORDERED, frozen(PENDING)], [frozen(WARMS_UP)]], "unverified part-suspended"),
        ([[ORDERED, PENDING], [frozen(WARMS_UP)]], "unverified part-suspended down"),
        ([[STOPPED, PASSES]], "interrupted resource-in-transition down unsettled"),
        ([[STOPPED, ORDERED, PENDING]], "interrupted resources-changing down unsettled"),
        ([[CRASHED, PASSES], [ORDERED]], "failed resource-failed down unsettled"),
        ([[FAILS], [ORDERED, PENDING], [PENDING]], "failed resource-failed down unsettled"),
        ([[FAILS], [TIMES_OUT]], "failed recovery-unverified down"),
        ([[FAILS], [STALE]], "failed recovery-unverified down"),
        ([[BLOCKED]], "failed clients-blocked down"),
        ([[FAILS], [BLOCKED]], "failed clients-blocked down"),
    ],
)
def test_verdict(steps, expected):
    found = assess(steps)
    flags = [word for word, holds in (("down", found.is_down), ("unsettled", found.unsettled)) if holds]
    assert [found.state, found.cause.code, *flags] == expected.split()


def test_failure_keeps_its_diagnosis_through_a_restart():
    found = assess([[FAILS], [CRASHED, PENDING]])
    assert found.cause == Cause(codes.RESOURCE_FAILED, resource="db", monitor="sql", detail="refused")
