"""Is a resource well? Pure: what was judged before and what a look has found come in, the new judgement goes out.

A look finds it good, bad, or could not tell. *Bad* counts when a second look at once finds the same. *Could not tell*
counts when that has been so three times in a row and another way to look finds it bad: load is no failure. Nothing that
a monitor saw which had no processor itself speaks against a resource. Durations are seconds.
"""

from typing import NamedTuple

from sundog.core.ledger import check_result
from sundog.kinds import RESTART
from sundog.text import clean, shorten_message

GOOD = check_result.GOOD
BAD = check_result.BAD
UNSURE = check_result.UNKNOWN
UNSEEN = ""
#: How a look is made: by the type's probe; the same again, to confirm it; by the type's second_look.
PROBE = "probe"
CONFIRM = "confirm"
SECOND = "second"
WAIT = ""

UNSURE_TIMES = 3
DAY_S = 86400.0
#: A look that takes more than this part of its time tells that one day it will take too long.
NEAR = 0.7
#: Characters of a result's text, and of its warning.
LONGEST_TEXT = 500
#: So much of a text is searched for the remedy at its end.
_LONGEST_READ = 20_000


class Look(NamedTuple):
    """What one look has found. `starved`: the monitor, or its host, stood still meanwhile.

    `settles_s`: so long after its start it may yet be about to come up.
    """

    answer: str
    said: str = ""
    cure: str = RESTART
    warning: str = ""
    starved: bool = False
    settles_s: float = 0.0


class Judgement(NamedTuple):
    """`then`: the look that has to follow at once, or WAIT. `unsure`: so many looks in a row could not tell.

    `bad`: so many have found it bad, and more are to confirm that.
    """

    state: str = UNSEEN
    said: str = ""
    cure: str = RESTART
    warning: str = ""
    unsure: int = 0
    then: str = WAIT
    bad: int = 0


def cleaned(text: str) -> str:
    """Return a check's text as one short line without escape sequences. A remedy at its end is kept."""
    return shorten_message(clean(text, _LONGEST_READ), LONGEST_TEXT)


def judged(before: Judgement, how: str, look: Look, tries: int = 2) -> Judgement:
    """What is to be thought of a resource after one more look. `tries`: so many in a row make it ill."""
    if look.answer == GOOD and how != SECOND:
        return Judgement(GOOD, look.said, warning=look.warning)
    if look.starved:
        return before._replace(then=WAIT)
    if look.answer == BAD:
        bad = max(before.bad, 1) + 1 if how == CONFIRM else 1
        if how != SECOND and before.state != BAD and bad < tries:
            return before._replace(then=CONFIRM, bad=bad)
        return Judgement(BAD, look.said, look.cure, look.warning)
    if how == SECOND:
        return before._replace(then=WAIT)
    unsure = before.unsure + 1
    then = SECOND if unsure >= UNSURE_TIMES and before.state != BAD else WAIT
    if before.state == BAD:
        return before._replace(unsure=unsure, then=then)
    return Judgement(UNSURE, look.said, warning=look.warning, unsure=unsure, then=then)


#: Commands of earlier versions know such a monitor by this beginning of its warning; this version sends `unverified`.
NEVER_GOOD = "it has found nothing good since it was configured"


def on_trial(look: Look, of_group: bool) -> Look:
    """What counts of a look that is not good, by a new monitor that may itself be wrong."""
    until = "moves nothing until the group next starts" if of_group else "does nothing until sundog-monitord restarts"
    return look._replace(answer=UNSURE, warning=f"{NEVER_GOOD}, and {until}: {look.said}")


class Slowest(NamedTuple):
    """The slowest answer, and when it came. It counts for a day."""

    since: float = 0.0
    took_s: float = 0.0


def slowest(before: Slowest, now: float, took_s: float) -> Slowest:
    return before if before.took_s >= took_s and now < before.since + DAY_S else Slowest(now, took_s)


def nearly_late(of_the_day: Slowest, within_s: float, key: str = "watch.within") -> str:
    """What an operator should know before looks begin to fail; "" is nothing."""
    if of_the_day.took_s < NEAR * within_s:
        return ""
    return (
        f"a look at it has taken {of_the_day.took_s:.1f} s today, and may take {within_s:g} s: see what keeps it, "
        f"or raise its {key}"
    )
