"""Decides how long a group that has stopped for a change waits for the stops of the change's other groups. Pure.

A configuration is activated for all groups at once. A group that has waited too long therefore starts again with the
old configuration, and stops once more when the others have stopped.
"""

from collections.abc import Iterable

from sundog.system import host_speed

_SHORTEST_PATIENCE_S = 20.0


class StopPatience:
    """The patience is at least twice the longest stop so far, so that two slow groups do not take turns for ever."""

    def __init__(self) -> None:
        self._patience_s = host_speed.scale(_SHORTEST_PATIENCE_S)
        self._began_at = 0.0
        self._stopped_at: dict[str, float] = {}

    def begin_round(self, now: float) -> None:
        self._began_at = now
        self._stopped_at = {}

    def list_overdue(self, now: float, stopped: Iterable[str]) -> list[str]:
        """Take the groups that have stopped in this round, and return those that have waited too long."""
        waiting = {name: self._stopped_at.setdefault(name, now) for name in stopped}
        self._patience_s = max([self._patience_s, *(2 * (at - self._began_at) for at in waiting.values())])
        return [name for name, at in waiting.items() if now >= at + self._patience_s]
