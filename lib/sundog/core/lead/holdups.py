"""What the leader has tried with a group in vain it does not try again at once: a move away from who uses it, or to a
node where it is as ill. Its seconds.
"""

from typing import Iterable

_FIRST_S = 600.0
_LONGEST_S = 86400.0


class Holdups:
    """What one leader knows of it; its successor tries once more."""

    def __init__(self) -> None:
        self._pauses: dict[str, tuple[float, float]] = {}  # group -> until when, and how long

    def note(self, now: float, groups: Iterable[str], first_s: float = _FIRST_S) -> None:
        """It is tried with these now. Each time in a row the pause is twice as long."""
        for group in groups:
            until, before_s = self._pauses.get(group, (0.0, 0.0))
            in_a_row = before_s and now < until + before_s
            pause_s = min(2 * before_s, _LONGEST_S) if in_a_row else first_s
            self._pauses[group] = now + pause_s, pause_s

    def forget(self, groups: Iterable[str]) -> None:
        for group in groups:
            self._pauses.pop(group, None)

    def shorten(self, until: float, groups: Iterable[str]) -> None:
        """Their pauses end by then."""
        for group in self._pauses.keys() & set(groups):
            ends, pause_s = self._pauses[group]
            self._pauses[group] = min(ends, until), pause_s

    def is_over(self, now: float, group: str) -> bool:
        """Has a pause ended of late, so that the next is in a row with it?"""
        until, pause_s = self._pauses.get(group, (now, 0.0))
        return until <= now < until + pause_s

    def waits(self, now: float, group: str) -> bool:
        return group in self._pauses and now < self._pauses[group][0]
