"""Derives the health state of a check that sets `retry_every` or `on_timeout`. Pure; times are in seconds.

These rules promise how long errors are tolerated. A bad result therefore counts only if the retry interval has passed
since the last one that counted, whatever has started the check. The interval may be long, so the state is unknown until
a result is good or the tries are used up. Other checks follow monitord/health_state.py alone.
"""

from typing import NamedTuple

from sundog.messages import msg
from sundog.monitord.health_state import (
    BAD,
    CONFIRM,
    GOOD,
    SECONDARY,
    UNKNOWN,
    WAIT,
    HealthState,
    ProbeResult,
    next_health_state,
)

#: Stored results have their time in tenths of a second, and must count in a replay as they did live.
_ROUNDING_S = 0.2
TIMEOUT_WARNING = msg("the check has timed out, which starts no recovery (on_timeout: warn)")


class RetryRules(NamedTuple):
    tries: int
    interval_s: float
    on_timeout: str

    @property
    def confirms_timeouts(self) -> bool:
        """Whether a timeout needs the secondary check, or an inspection, to become a failure."""
        return self.on_timeout == "confirm"

    def next_state(self, before: HealthState, kind: str, result: ProbeResult, now: float) -> HealthState:
        """Return the health state after one more check, which has ended at `now`."""
        if result.state == GOOD:
            before = before._replace(bad_count=0, failing_since=float("inf"))
        if result.state == GOOD or result.starved or before.state == BAD:
            return next_health_state(before, kind, result)
        if result.timed_out or result.state == BAD:
            before = before._replace(failing_since=min(before.failing_since, now))
        if result.timed_out:
            return self._after_timeout(before, kind, result, now)
        return self._after_bad(before, result, now) if result.state == BAD else _after_unknown(before, kind, result)

    def _after_timeout(self, before: HealthState, kind: str, result: ProbeResult, now: float) -> HealthState:
        if self.on_timeout == "warn":
            return before._replace(state=UNKNOWN, text=result.text, warning=TIMEOUT_WARNING, next_check=WAIT)
        if self.on_timeout == "retry":
            return self._after_bad(before, result, now)
        is_tolerated = now + _ROUNDING_S < before.failing_since + (self.tries - 1) * self.interval_s
        if self.on_timeout == "recover" or (result.state == BAD and not is_tolerated):
            return HealthState(BAD, result.text, result.action, result.warning)
        return _after_unknown(before, kind, result)

    def _after_bad(self, before: HealthState, result: ProbeResult, now: float) -> HealthState:
        if not before.bad_count or now + _ROUNDING_S >= before.counted_at + self.interval_s:
            before = before._replace(bad_count=before.bad_count + 1, counted_at=now)
        if before.bad_count >= self.tries:
            return HealthState(BAD, result.text, result.action, result.warning)
        text = msg(
            "try {bad_count} of {tries} has failed: {text}",
            bad_count=before.bad_count,
            tries=self.tries,
            text=result.text,
        )
        return before._replace(state=UNKNOWN, text=text, warning=result.warning, next_check=CONFIRM)


def _after_unknown(before: HealthState, kind: str, result: ProbeResult) -> HealthState:
    """Keep the count of bad results, because an unknown one is no evidence of health."""
    if kind == SECONDARY and before.next_check == CONFIRM:
        return before
    after = next_health_state(before, kind, result._replace(state=UNKNOWN))
    return after._replace(bad_count=before.bad_count, counted_at=before.counted_at, failing_since=before.failing_since)
