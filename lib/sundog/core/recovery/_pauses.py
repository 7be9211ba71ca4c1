"""The growing pauses between the retries of one resource or group (core/recovery/retries.py)."""

from sundog.core.recovery.retries import FIRST_PAUSE_S, NEVER, pause_s

#: The pauses begin anew after this long without a retry.
_FORGET_S = 300.0


class Pauses:
    def __init__(self) -> None:
        self._count = 0
        self._began_at = NEVER

    def record_retry(self, now: float) -> None:
        self._count = self._count + 1 if now < self._began_at + _FORGET_S else 1
        self._began_at = now

    def is_due(self, now: float, failed_at: float = NEVER) -> bool:
        """The rest after a failure lets the leader move the group first, and lets commands report the failure."""
        return now >= max(self._began_at + pause_s(self._count), failed_at + FIRST_PAUSE_S)
