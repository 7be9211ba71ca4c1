"""The state of one health check, and the reports about it that the coordinator gets. Times are monotonic seconds."""

from binascii import crc32
from collections.abc import Mapping
from typing import Any

from sundog.core.messages.check_result import CheckResult, to_request
from sundog.messages import join, msg
from sundog.monitord.availability import Availability
from sundog.monitord.check_order import CheckOrder, CheckSpec
from sundog.monitord.health_state import (
    BAD,
    CONFIRM,
    GOOD,
    SECONDARY,
    UNCHECKED,
    UNKNOWN,
    HealthState,
    ProbeResult,
    SlowestCheck,
    clean_text,
    slow_check_warning,
)

#: A timer that is this late shows that monitord has stalled, and with it the running checks.
STALL_S = 1.0
#: A resource's identity and disks are read again after 50 to 100 % of this time, which spreads the reads out.
IDENTITY_REFRESH_S = 1200.0
#: An unknown result becomes a warning when it lasts this long.
UNKNOWN_WARNING_S = 300.0


class ScheduledCheck:
    """The state of the check of one resource or monitor, since its group came online."""

    def __init__(self, group: str, resource: str, spec: CheckSpec, since: float) -> None:
        self.group = group
        self.resource = resource
        self.spec = spec
        self.since = since
        self.health = HealthState()
        self.availability = Availability()
        self.slowest = SlowestCheck(since)
        self.longest_pass_s = 0.0  # `slowest` covers only monitors
        self.identity: Mapping[str, str] | None = None
        self.identity_valid_until = float("-inf")
        self.took_s: float | None = None  # duration of the last check
        self.has_been_good = False  # has had a good result since it was started
        self.is_new_monitor = False  # added during this run, so it may itself be wrong until its first good result
        self.follows_start = False  # `since` is a start of the resource, and not of monitord
        self.is_awaited = False  # an outage lasts until it passes
        self.follows_reboot = False  # its zone has rebooted, so its next bad result needs no confirmation
        self.was_bad = False  # its last result, whether confirmed or not
        self.restart_run = 0  # the run number of its last restart by SMF
        self.renewals = 0  # preceding restarts that no good result followed
        self.timeouts = 0  # consecutive secondary checks that timed out
        self.unknown_warning = ""  # the warning about a lasting unknown result
        self.reported: CheckResult | None = None  # the result that the coordinator has
        self.wake_at = 0.0
        self.early_at = float("inf")  # time of an extra check, whose result counts only if it is good
        self.urgent_at = since  # command results from before this time are stale
        self.trouble_at = since  # start of the first check that was not good
        self.bad_at = float("inf")  # time of the first bad result since the last good one
        self.good_at = float("-inf")  # time of the last good result
        self.confirm_at = float("inf")  # when the failure is to be confirmed
        self.deadline_at = float("inf")  # when the running check counts as timed out, if `on_timeout` is set
        self.checked_at = float("-inf")  # start of the last check
        self.conclusive_at = float("-inf")  # start of the last conclusive check

    @property
    def usual_limit_s(self) -> float:
        """A check that runs longer than this seems to hang, although it may not have timed out."""
        return max(STALL_S, self.spec.every_s / 2, 2 * self.slowest.took_s)

    def set_identity(self, now: float, known: Mapping[str, str]) -> None:
        self.identity, self.identity_valid_until = (
            known,
            now + IDENTITY_REFRESH_S * (1 + _phase(f"{self.group}/{self.resource}")) / 2,
        )

    def next_at(self, now: float) -> float:
        phase_s = (
            _phase(f"{self.group}/{self.resource}" if self.spec.runs_alone else self.spec.type) * self.spec.every_s
        )
        gap_s = (phase_s - now) % self.spec.every_s
        # do not repeat the slot that has just run
        return now + gap_s + (self.spec.every_s if gap_s < 0.01 * self.spec.every_s else 0.0)

    def take_evidence(
        self, epoch: int, order: CheckOrder, now: float, probe_result: ProbeResult, served_at: float | None
    ) -> dict[str, Any] | None:
        """Return a request for each result of a group's check that shows an outage, and for the next other result."""
        is_unverified = self.is_new_monitor and not self.has_been_good
        if not self.group or is_unverified or probe_result.starved or self.good_at > order.at:
            return None
        counts_timeouts = self.spec.confirms_timeouts or self.spec.is_timeout_a_failure
        has_fallen_silent = probe_result.timed_out and self.has_been_good and counts_timeouts
        is_bad = probe_result.state == BAD or probe_result.unavailable is not None or has_fallen_silent
        if order.kind == SECONDARY and not is_bad:
            return None  # it may have looked only at the processes
        if not is_bad and not self.was_bad:
            return None
        self.was_bad = is_bad
        if served_at is None:
            served_at = min(self.good_at, self.availability.available_at)
        return {
            "op": "check-evidence",
            "group": self.group,
            "epoch": epoch,
            "resource": self.resource,
            "bad": is_bad,
            "has_passed": self.has_been_good and served_at >= self.since,
            "failing_s": round(now - max(served_at, self.since), 3),
            "message": clean_text(describe_finding(probe_result)) if is_bad else "",
        }

    def take_report(self, epoch: int, now: float, excuse: str) -> dict[str, Any] | None:
        """Return the request that reports the check's state, or None if the coordinator needs no new one.

        `excuse` names a dependency that may explain a failure. The state is then reported as unknown.
        """
        health = self.health
        if health.state == UNCHECKED:
            return None
        availability = self.availability
        is_in_doubt = health.next_check == CONFIRM or (availability.tries_used > 0 and availability.confirmed is None)
        if health.state == GOOD and is_in_doubt and (self.reported is None or self.reported.state != GOOD):
            return None  # the coordinator would take a good result as the end of an outage
        state = health.state
        description = health.text
        if excuse:
            state = UNKNOWN
            description += excuse
        late = slow_check_warning(
            self.slowest, self.spec.within_s, "within" if self.spec.is_monitor else "watch.within"
        )
        if health.state != UNKNOWN:
            self.unknown_warning = ""
        elif not self.unknown_warning and now >= max(
            self.trouble_at + UNKNOWN_WARNING_S, self.since + (self.spec.start_wait_s or 0.0)
        ):
            self.unknown_warning = msg(
                "health checks have been inconclusive for over {unknown_warning_s:g} minutes: {description}",
                unknown_warning_s=UNKNOWN_WARNING_S / 60,
                description=description,
            )
        warnings = [text for text in (health.warning or self.unknown_warning, late) if text]
        unavailable = None if state == BAD else availability.confirmed
        result = CheckResult(
            state,
            clean_text(description),
            health.action,
            clean_text(join("; ", warnings)),
            dict(self.identity or {}),
            self.spec.question,
            unverified=self.is_new_monitor and not self.has_been_good,
            unavailable=unavailable._replace(detail=clean_text(unavailable.detail)) if unavailable else None,
            failed_services=health.failed_services,
            warning_code=health.warning_code,
        )
        if result == self.reported:
            return None
        self.reported = result
        failing_s = now - max(availability.available_at if unavailable else self.good_at, self.since)
        return to_request(result, self.group, epoch, self.resource, failing_s)


def _phase(mark: str) -> float:
    return crc32(mark.encode()) / 2**32


def describe_finding(result: ProbeResult) -> str:
    return result.unavailable.detail if result.unavailable else result.text
