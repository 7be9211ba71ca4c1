"""Tracks whether monitord is alive, and the age of each check result. Times are seconds on the loop's clock.

monitord reports a result only when it changes, so an unchanged "good" proves nothing. It therefore sends a keepalive
every few seconds, with the checks that it has completed since the last one.
"""

from collections.abc import Callable, Iterable
from typing import Any

from sundog.core.messages.check_result import UNKNOWN
from sundog.daemon.monitors.specs_and_status_rows import OFF
from sundog.messages import msg
from sundog.system import host_speed

#: monitord sends a keepalive every 2 s.
SILENT_AFTER_S = 10.0


class MonitordLiveness:
    def __init__(self, clock: Callable[[], float]) -> None:
        self._clock = clock
        self.is_connected = False
        self._last_contact_at: float | None = None
        self._checked_at: dict[str, float] = {}  # by GROUP.NAME

    def set_connected(self, is_connected: bool) -> None:
        self.is_connected = is_connected
        self._checked_at = {}
        if is_connected:
            self._last_contact_at = self._clock()

    def record_keepalive(self, checked: Iterable[str]) -> None:
        self._last_contact_at = self._clock()
        self._checked_at.update(dict.fromkeys(checked, self._last_contact_at))

    def record_result(self, group: str, name: str) -> None:
        """Record a changed result, which arrives ahead of the next keepalive."""
        self._checked_at[f"{group}.{name}"] = self._clock()

    @property
    def age_s(self) -> float | None:
        """The time since the last keepalive, or None if monitord has not connected yet."""
        return None if self._last_contact_at is None else self._clock() - self._last_contact_at

    @property
    def is_hung(self) -> bool:
        return self.is_connected and (self.age_s or 0.0) > host_speed.scale(SILENT_AFTER_S)

    def add_age(self, group: str, name: str, row: dict[str, Any]) -> dict[str, Any]:
        """Add the age of the result to a row of the status. The results of a hung monitord become unknown."""
        if not self.is_connected or row["state"] == OFF:
            return row
        checked_at = self._checked_at.get(f"{group}.{name}")
        row = {**row, "age_s": None if checked_at is None else round(self._clock() - checked_at, 1)}
        if self.is_hung:
            row.update(
                state=UNKNOWN,
                said=msg("monitord does not respond; its last result was {state}", state=row["state"]),
                for_s=round((self.age_s or 0.0) - host_speed.scale(SILENT_AFTER_S), 1),
            )
        return row
