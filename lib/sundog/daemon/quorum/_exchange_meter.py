"""Measures a node's exchanges with one quorum device, and decides whether they are too slow or fail too often.

The exchanges are summarised in periods. A period needs both some time and some successful exchanges, so a pause or an
outage lies within one period, and no single period decides anything. A finding ends only when the device is clearly
better than the limit, or has met the limit for a long time.
"""

from collections import deque
from typing import NamedTuple

from sundog.health.evidence import SlowDisk

_PERIOD_S = 30.0
_PERIOD_EXCHANGES = 10
#: A busy processor alone can make exchanges take this long, so a lower limit is not applied.
_LOWEST_LIMIT_S = 0.05
#: A device becomes slow, or clearly fast, in this many periods. Clearly fast is at most this fraction of the limit.
_DECIDING_PERIODS = 2
_FAST_FRACTION = 0.8
#: A slow device that merely meets the limit must do so for this many periods.
_KEPT_PERIODS = 20
#: A device is unreliable if this share of the exchanges has failed in so many periods, and in at least three of them.
_UNRELIABLE_SHARE = 0.05
_UNRELIABLE_PERIODS = 4
_FAILING_PERIODS = 3
#: It is reliable again with at most this share in so many periods.
_RELIABLE_SHARE = 0.005
_RELIABLE_PERIODS = 10


class _Period(NamedTuple):
    quartile_s: float  # three in four of the successful exchanges took at least this long
    median_s: float
    successes: int
    failures: int  # only those that followed a success, so that an outage counts once


def _find_failed_share(periods: list[_Period]) -> float:
    return sum(period.failures for period in periods) / sum(period.successes for period in periods)


class ExchangeMeter:
    def __init__(self) -> None:
        self._periods: deque[_Period] = deque(maxlen=_KEPT_PERIODS)
        self._period_began_at = 0.0
        self._durations_s: list[float] = []
        self._failures = 0
        self._has_just_succeeded = False
        self._slow_s = 0.0
        self._failed_percent = 0

    @property
    def median_s(self) -> float | None:
        """The median time of an exchange in the last period, or None before the first one has ended."""
        return self._periods[-1].median_s if self._periods else None

    def record(self, began_at: float, ended_at: float, has_failed: bool) -> None:
        if has_failed and self._has_just_succeeded:
            self._failures += 1
        self._has_just_succeeded = not has_failed
        if has_failed:
            return
        if not self._durations_s:
            self._period_began_at = began_at
        self._durations_s.append(ended_at - began_at)
        count = len(self._durations_s)
        if count >= _PERIOD_EXCHANGES and ended_at >= self._period_began_at + _PERIOD_S:
            ordered = sorted(self._durations_s)
            self._periods.append(_Period(ordered[count // 4], ordered[count // 2], count, self._failures))
            self._durations_s = []
            self._failures = 0

    def judge(self, limit_s: float) -> SlowDisk | None:
        """Update the finding from the periods that have ended. Return it, or None if the device is good enough."""
        periods = list(self._periods)
        if len(periods) >= _DECIDING_PERIODS:
            self._judge_speed(periods, max(limit_s, _LOWEST_LIMIT_S))
            self._judge_failures(periods)
        return SlowDisk(self._slow_s, self._failed_percent) if self._slow_s or self._failed_percent else None

    def _judge_speed(self, periods: list[_Period], limit_s: float) -> None:
        latest = periods[-_DECIDING_PERIODS:]
        is_clearly_fast = all(period.median_s <= _FAST_FRACTION * limit_s for period in latest)
        if all(period.quartile_s > limit_s for period in latest):
            self._slow_s = round(latest[-1].median_s, 3)
        elif is_clearly_fast or all(period.median_s <= limit_s for period in periods):
            self._slow_s = 0.0

    def _judge_failures(self, periods: list[_Period]) -> None:
        latest = periods[-_UNRELIABLE_PERIODS:]
        share = _find_failed_share(latest)
        if share >= _UNRELIABLE_SHARE and sum(period.failures > 0 for period in latest) >= _FAILING_PERIODS:
            self._failed_percent = round(100 * share)
        elif _find_failed_share(periods[-_RELIABLE_PERIODS:]) <= _RELIABLE_SHARE:
            self._failed_percent = 0
