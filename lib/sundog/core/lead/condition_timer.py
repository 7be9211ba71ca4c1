"""Measures how long a condition has held in every plan of the leader, in seconds on its clock."""

from collections.abc import Hashable


class Stopwatch:
    """The start times of conditions. A new leader starts from zero, which can only make a wait longer."""

    def __init__(self) -> None:
        self._since: dict[Hashable, float] = {}
        self._seen: set[Hashable] = set()

    def age_s(self, now: float, condition: Hashable) -> float:
        """Note that the condition holds now, and return for how long it has."""
        self._seen.add(condition)
        return now - self._since.setdefault(condition, now)

    def sweep(self) -> None:
        """Forget the conditions that were not noted since the last sweep."""
        if self._since:
            self._since = {condition: at for condition, at in self._since.items() if condition in self._seen}
            self._seen = set()
