"""Detects that this process was starved of CPU, from the delay of its own timers. Pure; times are in seconds."""

from collections import deque

RETENTION_S = 1300.0  # longer than two checks may take
#: A result does not count against a resource if the stalls add up to this many seconds and to this fraction of the
#: check's duration.
STARVED_S = 0.5
STARVED_FRACTION = 0.05


class StarvationDetector:
    """The recent delays of timers."""

    def __init__(self) -> None:
        self._late: deque[tuple[float, float]] = deque()

    def record_delay(self, now: float, by_s: float) -> None:
        """Record how late a timer has fired. A timer fires at least once a second."""
        if by_s > 0.001:
            self._late.append((now, by_s))
        while self._late and self._late[0][0] < now - RETENTION_S:
            self._late.popleft()

    def was_starved(self, since: float, now: float) -> bool:
        """Return whether the process was stalled for a significant part of the time since `since`."""
        stalled_s = sum(min(by_s, at - since) for at, by_s in self._late if at > since)
        return stalled_s >= max(STARVED_S, STARVED_FRACTION * (now - since))
