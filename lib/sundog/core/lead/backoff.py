"""Exponential backoff that protects a running group from moves that did not help.

The leader uses it for a move that was aborted because the group was in use, and for a failover after which the group
was still unhealthy. It never delays a retry (core/recovery/retries.py). Times are seconds on the leader's clock.
"""

from typing import Iterable

_FIRST_S = 600.0
_LONGEST_S = 86400.0


class GroupBackoff:
    """The current pause of each group. It is kept in memory only, so a new leader tries once more."""

    def __init__(self) -> None:
        self._pauses: dict[str, tuple[float, float]] = {}  # group -> end and length of its pause

    def record_attempt(self, now: float, groups: Iterable[str], first_s: float = _FIRST_S) -> None:
        """Record an attempt for these groups. The pause doubles with each consecutive attempt."""
        for group in groups:
            until, before_s = self._pauses.get(group, (0.0, 0.0))
            in_a_row = before_s and now < until + before_s
            pause_s = min(2 * before_s, _LONGEST_S) if in_a_row else first_s
            self._pauses[group] = now + pause_s, pause_s

    def forget(self, groups: Iterable[str]) -> None:
        for group in groups:
            self._pauses.pop(group, None)

    def shorten(self, until: float, groups: Iterable[str]) -> None:
        """Make the pauses of these groups end no later than `until`."""
        for group in self._pauses.keys() & set(groups):
            ends, pause_s = self._pauses[group]
            self._pauses[group] = min(ends, until), pause_s

    def has_just_ended(self, now: float, group: str) -> bool:
        """Return whether the group's pause has ended so recently that the next attempt counts as consecutive."""
        until, pause_s = self._pauses.get(group, (now, 0.0))
        return until <= now < until + pause_s

    def is_waiting(self, now: float, group: str) -> bool:
        return group in self._pauses and now < self._pauses[group][0]
