"""Forecasts when a pool will be full, from hourly samples of its used space. Times are seconds since 1970."""

import contextlib
import json
import os
import time
from collections.abc import Sequence
from itertools import combinations

from sundog.atomic_files import write_atomically
from sundog.messages import msg

SAMPLES_DIRECTORY = "/var/sundog/filling"
HOUR_S = 3600
DAY_S = 86400
#: Three days of samples outweigh a nightly dump that is deleted in the morning.
MAX_SAMPLES = 72
MIN_SAMPLES = 6
WEEKDAYS = (
    msg("Monday"),
    msg("Tuesday"),
    msg("Wednesday"),
    msg("Thursday"),
    msg("Friday"),
    msg("Saturday"),
    msg("Sunday"),
)

Sample = tuple[int, int]  # time, bytes in use


def record_sample(pool: str, now: float, used: int) -> list[Sample]:
    """Store a new sample if an hour has passed, and return the pool's samples. A corrupt file restarts the series."""
    path = os.path.join(SAMPLES_DIRECTORY, pool)
    samples: list[Sample] = []
    with contextlib.suppress(OSError, ValueError, TypeError), open(path, encoding="ascii") as file:
        samples = [(int(at), int(size)) for at, size in json.load(file) if now - MAX_SAMPLES * HOUR_S < at <= now]
    if not samples or now >= samples[-1][0] + HOUR_S:
        samples.append((int(now), used))
        with contextlib.suppress(OSError):  # a full root pool must still be reported
            os.makedirs(SAMPLES_DIRECTORY, 0o700, exist_ok=True)
            write_atomically(path, json.dumps(samples).encode())
    return samples


def seconds_until_full(samples: Sequence[Sample], available: int) -> float | None:
    """Return the seconds until the pool is full; None if it does not grow steadily or there are too few samples."""
    slopes = sorted((b[1] - a[1]) / (b[0] - a[0]) for a, b in combinations(samples, 2) if b[0] > a[0])
    if len(samples) < MIN_SAMPLES or not slopes:
        return None
    # One large copy affects at most 60 % of all pairs, so it does not change the slope at the lower third.
    rate = slopes[len(slopes) // 3]
    return available / rate if rate > 0 else None


def describe_day(now: float, then: float) -> str:
    """Describe the time `then` as "today", "on Thursday" or a date, in this host's time zone."""
    today = time.localtime(now)
    other = time.localtime(then)
    if today[:3] == other[:3]:
        return msg("today")
    day = WEEKDAYS[other.tm_wday] if then - now < 6 * DAY_S else time.strftime("%Y-%m-%d", other)
    return msg("on {day}", day=day)
