"""Arithmetic on the periods in which a neighbour has not answered. Times are seconds before now, the oldest first."""

from collections.abc import Sequence
from typing import NamedTuple

#: Gaps are remembered for this long.
WINDOW_S = 180.0
#: The end of a gap that still lasts.
OPEN = -1.0


class Gap(NamedTuple):
    began_s: float
    ended_s: float

    @property
    def length_s(self) -> float:
        return self.began_s - max(self.ended_s, 0.0)


def list_gaps(changes_s: Sequence[float]) -> list[Gap]:
    """Return the gaps in `Contact.changes_s`."""
    return list(map(Gap, changes_s[1::2], (*changes_s[2::2], OPEN)))


def keep_newest(changes_s: Sequence[float], count: int) -> tuple[float, ...]:
    """Shorten `Contact.changes_s` to this many gaps. The record then begins at the end of the gap before them."""
    dropped = max(len(changes_s) // 2 - count, 0)
    return tuple(round(change_s, 1) for change_s in changes_s[2 * dropped :])


def is_open(gaps: Sequence[Gap]) -> bool:
    return bool(gaps) and gaps[-1].ended_s == OPEN


def intersect(some: Sequence[Gap], others: Sequence[Gap]) -> list[Gap]:
    overlaps = (
        Gap(min(gap.began_s, other.began_s), max(gap.ended_s, other.ended_s)) for gap in some for other in others
    )
    return [gap for gap in overlaps if gap.began_s > gap.ended_s]


def clip(gaps: Sequence[Gap], within_s: float) -> list[Gap]:
    return intersect(gaps, [Gap(within_s, OPEN)])


def sum_lengths(gaps: Sequence[Gap]) -> float:
    return sum(gap.length_s for gap in gaps)


def sum_repeated(gaps: Sequence[Gap]) -> float:
    """Add up all gaps but the longest, so that one outage does not count as flapping."""
    return sum_lengths(gaps) - max((gap.length_s for gap in gaps), default=0.0)
