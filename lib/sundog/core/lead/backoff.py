"""Keeps the pause of each group whose move was aborted because the group was in use.

Times are seconds on the leader's clock.
"""

from collections.abc import Iterable

from sundog.core.recovery.retries import DAY_S, NEVER, Pauses

_FIRST_S = 600.0


class DoublingPause:
    """The pause doubles, up to a day, while one attempt follows another."""

    def __init__(self) -> None:
        self._ends_at = NEVER
        self._pauses = Pauses(0.0, DAY_S)

    def record_attempt(self, now: float, first_s: float) -> None:
        if self.has_just_ended(now):
            self._pauses.record_retry(now)
        elif not self.is_waiting(now):  # the leader may record one attempt more than once
            self._pauses = Pauses(first_s, DAY_S)
        self._ends_at = now + self._pauses.length_s

    def forget(self) -> None:
        self._ends_at = NEVER

    def shorten(self, until: float) -> None:
        self._ends_at = min(self._ends_at, until)

    def is_waiting(self, now: float) -> bool:
        return now < self._ends_at

    def has_just_ended(self, now: float) -> bool:
        """Return whether the pause has ended so recently that the next attempt counts as consecutive."""
        return self._ends_at <= now < self._ends_at + self._pauses.length_s


class GroupBackoff:
    """The current pause of each group. It is kept in memory only, so a new leader tries once more."""

    def __init__(self) -> None:
        self._pauses: dict[str, DoublingPause] = {}

    def record_attempt(self, now: float, groups: Iterable[str], first_s: float = _FIRST_S) -> None:
        for group in groups:
            self._pauses.setdefault(group, DoublingPause()).record_attempt(now, first_s)

    def forget(self, groups: Iterable[str]) -> None:
        for group in groups:
            self._pauses.pop(group, None)

    def shorten(self, until: float, groups: Iterable[str]) -> None:
        """Make the pauses of these groups end no later than `until`."""
        for group in self._pauses.keys() & set(groups):
            self._pauses[group].shorten(until)

    def has_just_ended(self, now: float, group: str) -> bool:
        return group in self._pauses and self._pauses[group].has_just_ended(now)

    def is_waiting(self, now: float, group: str) -> bool:
        return group in self._pauses and self._pauses[group].is_waiting(now)
