"""Derives a resource's health state from its previous state and a new check result. Pure; durations are in seconds.

A check result is good, bad or unknown. A bad result counts when a confirming check is also bad. Unknown results count
as a failure only after three in a row, and only if the type's secondary check is then bad: high load is not a failure.
An inspection (monitord/hang_inspection.py) may show sooner that the resource hangs, and then counts as that check.
A result obtained while monitord itself was starved of CPU never counts against a resource, unless it shows
processes that stay stopped.
"""

from typing import NamedTuple

from sundog.core.messages import check_result
from sundog.kinds import RESTART
from sundog.messages import msg
from sundog.text import clean, shorten_message
from sundog.unavailability import Unavailability

GOOD = check_result.GOOD
BAD = check_result.BAD
UNKNOWN = check_result.UNKNOWN
UNCHECKED = ""
#: The kinds of check: the type's `probe`, a repeat of it to confirm a failure, and the type's `run_secondary_check`.
PROBE = "probe"
CONFIRM = "confirm"
SECONDARY = "second"
#: A search for clear evidence of a hang, which runs beside the other checks.
INSPECT = "inspect"
WAIT = ""

UNKNOWN_LIMIT = 3
DAY_S = 86400.0
#: A check that takes more than this fraction of its timeout causes a warning, because it may soon time out.
SLOW_FRACTION = 0.7
#: The maximum length of a result's text, and of its warning, in characters.
LONGEST_TEXT = 500
#: This many characters of a text are searched for the remedy at its end.
_LONGEST_READ = 20_000


class ProbeResult(NamedTuple):
    """The result of one check.

    `starved` is true if monitord or its host stalled during the check. `settles_s` is the time after its start during
    which the resource may still be coming up. `may_hang` marks an unknown result that calls for an inspection.
    `is_load_independent` marks a result that a stall cannot have caused, so it is never `starved`.
    `timed_out` marks a result that is not good because the time ran out. `unavailable` says why clients cannot work.
    """

    state: str
    text: str = ""
    action: str = RESTART
    warning: str = ""
    starved: bool = False
    settles_s: float = 0.0
    may_hang: bool = False
    is_load_independent: bool = False
    timed_out: bool = False
    unavailable: Unavailability | None = None
    failed_services: tuple[str, ...] = ()  # the FMRIs of the services that explain a bad result
    warning_code: str = ""  # the `code` of a state with a warning


class HealthState(NamedTuple):
    """The health state of a resource.

    `next_check` is the kind of check that must follow out of turn, or WAIT if the next regular one suffices.
    `unknown_count` counts consecutive unknown results, and `bad_count` the bad results that await confirmation.
    """

    state: str = UNCHECKED
    text: str = ""
    action: str = RESTART
    warning: str = ""
    unknown_count: int = 0
    next_check: str = WAIT
    bad_count: int = 0
    # Only monitord/retry_rules.py uses these times.
    counted_at: float = float("-inf")  # of the last bad result that counted
    failing_since: float = float("inf")  # of the first bad result or timeout
    failed_services: tuple[str, ...] = ()  # as in the bad result
    warning_code: str = ""  # as in the good result


def clean_text(text: str) -> str:
    """Return a check's text as one short line without escape sequences. A remedy at its end is kept."""
    return shorten_message(clean(text, _LONGEST_READ), LONGEST_TEXT)


def next_health_state(before: HealthState, kind: str, result: ProbeResult, tries: int = 2) -> HealthState:
    """Return the health state after one more check. `tries` consecutive bad results make the resource unhealthy."""
    if result.state == GOOD and kind != SECONDARY:
        return HealthState(GOOD, result.text, warning=result.warning, warning_code=result.warning_code)
    if result.starved:
        return before._replace(next_check=WAIT)
    if result.state == BAD:
        # A regular check between two confirming ones neither adds to the count nor resets it.
        bad_count = max(before.bad_count, 1) + (1 if kind == CONFIRM else 0)
        if kind != SECONDARY and before.state != BAD and bad_count < tries:
            return before._replace(next_check=CONFIRM, bad_count=bad_count)
        return HealthState(BAD, result.text, result.action, result.warning, failed_services=result.failed_services)
    if kind == SECONDARY:
        return before._replace(next_check=WAIT)  # a secondary check can prove a failure, but not health
    if before.state == BAD:
        return _keep_failure(before, result)
    unknown_count = before.unknown_count + 1
    next_check = SECONDARY if unknown_count >= UNKNOWN_LIMIT else WAIT
    return HealthState(UNKNOWN, result.text, warning=result.warning, unknown_count=unknown_count, next_check=next_check)


def _keep_failure(before: HealthState, result: ProbeResult) -> HealthState:
    """Return the state of a failed check after an unknown result, which does not end the failure.

    After several unknown results the failure's text is out of date, unless the latest result suggests a hang.
    """
    after = before._replace(unknown_count=before.unknown_count + 1, next_check=WAIT)
    if result.timed_out or result.may_hang or after.unknown_count < UNKNOWN_LIMIT:
        return after
    return after._replace(text=msg("it failed earlier, and has no result now: {text}", text=result.text))


UNVERIFIED_PREFIX = msg("it has found nothing good since it was configured")
#: In the list of verified monitors, this prefix marks the key of one that has failed while it was new.
DOUBTED = "?"


def as_unverified(result: ProbeResult) -> ProbeResult:
    """Turn a result that is not good into an unknown one with a warning, because the new monitor may itself
    be wrong.
    """
    return result._replace(
        state=UNKNOWN,
        warning=msg(
            "{unverified_prefix}, and {until}: {text}",
            unverified_prefix=UNVERIFIED_PREFIX,
            until=msg("causes no recovery until it has passed once"),
            text=result.text,
        ),
    )


class SlowestCheck(NamedTuple):
    """The duration and time of the slowest check. It is remembered for a day."""

    since: float = 0.0
    took_s: float = 0.0


def update_slowest(before: SlowestCheck, now: float, took_s: float) -> SlowestCheck:
    return before if before.took_s >= took_s and now < before.since + DAY_S else SlowestCheck(now, took_s)


def slow_check_warning(slowest_today: SlowestCheck, within_s: float, key: str = "watch.within") -> str:
    """Return a warning if checks come close to their timeout, otherwise ""."""
    if slowest_today.took_s < SLOW_FRACTION * within_s:
        return ""
    return msg(
        "a health check took {took_s:.1f} s today, and its timeout is {within_s:g} s: find the cause of "
        "the delay, or raise its {key}",
        took_s=slowest_today.took_s,
        within_s=within_s,
        key=key,
    )
