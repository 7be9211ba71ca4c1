"""Confirms a check's finding that clients cannot work. Pure; times are monotonic seconds.

The finding starts no recovery, so it is counted apart from the health state of monitord/health_state.py. It is
confirmed by the check's `tries`, or by a later result when it has lasted for `TOLERATED_S`. Bad results that last that
long are such a finding too: more tries delay the recovery, and must not hide the outage. Bad results next to a finding
count among its tries, so that a change of the symptom does not delay the report.
"""

from typing import NamedTuple

from sundog.monitord.health_state import BAD, GOOD, ProbeResult
from sundog.unavailability import Unavailability

TOLERATED_S = 30.0


class Availability(NamedTuple):
    """The evidence of one check about its clients."""

    available_at: float = float("-inf")  # time of the last result that showed no outage
    confirmed: Unavailability | None = None
    tries_used: int = 0
    first_try_at: float = float("inf")
    next_try_at: float = float("-inf")  # an earlier result belongs to the previous try


def confirm_timeout(before: Availability, result: ProbeResult) -> Availability:
    """Return the evidence after the secondary check has timed out too."""
    return before._replace(confirmed=before.confirmed or Unavailability("failing", result.text))


def next_availability(
    before: Availability, result: ProbeResult, now: float, tries: int, pause_s: float
) -> Availability:
    """Return the evidence after one more result. `pause_s` is the time between two tries."""
    if result.state == GOOD and result.unavailable is None:
        return Availability(now)
    first_try_at = min(before.first_try_at, now)
    is_lasting = now >= first_try_at + TOLERATED_S
    if result.unavailable is not None:
        after = before._replace(first_try_at=first_try_at)
        if not before.tries_used and now >= first_try_at + pause_s / 2:
            after = after._replace(tries_used=1)  # a bad result came first
        if now >= before.next_try_at:
            after = after._replace(tries_used=after.tries_used + 1, next_try_at=now + pause_s)
        is_confirmed = before.confirmed is not None or after.tries_used >= tries or is_lasting
        return after._replace(confirmed=result.unavailable if is_confirmed else None)
    if result.starved or result.timed_out:
        return before
    if result.state == BAD:
        after = before._replace(first_try_at=first_try_at)
        if before.tries_used and now >= before.next_try_at - pause_s / 2:  # a regular check may come a little early
            after = after._replace(tries_used=before.tries_used + 1, next_try_at=now + pause_s)
        failing = Unavailability("failing", result.text) if is_lasting or after.tries_used >= tries else None
        return after._replace(confirmed=before.confirmed or failing)
    # The server has given another reply, such as a refusal of the monitor's password.
    return Availability(now)
