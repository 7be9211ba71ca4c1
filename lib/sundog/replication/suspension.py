"""Works out for how long a pool is known to have been suspended. Pure; times are seconds on the host's clock.

A suspended pool accepts no write, whatever its `failmode` (dmu_tx.c, dmu_tx_try_assign), so a standby falls no further
behind meanwhile. Only the kernel's answer counts. A pool that merely hangs proves nothing: it still accepts writes into
memory, and a log device may still make them durable.
"""

from collections import deque

#: The pool is taken to have stayed suspended between two readings that together span no more than this. It would
#: otherwise have had to be resumed by `zpool clear`, and to fail again, in that time.
MAX_GAP_S = 3.0
_MAX_PERIODS = 64


class SuspensionLog:
    """The latest periods for which one pool was suspended. Each lies between two readings, and none is extrapolated."""

    def __init__(self) -> None:
        self.is_suspended = False  # at the last reading that gave an answer
        self._periods: deque[tuple[float, float]] = deque(maxlen=_MAX_PERIODS)

    def note_reading(self, began_at: float, ended_at: float, is_suspended: bool | None) -> None:
        """Record a reading, which shows the state at some moment between its two times. None means no answer."""
        if is_suspended is None:
            return
        if is_suspended:
            is_continued = self.is_suspended and ended_at - self._periods[-1][1] <= MAX_GAP_S
            since = self._periods.pop()[0] if is_continued else ended_at
            self._periods.append((since, began_at))
        self.is_suspended = is_suspended

    def seconds_since(self, moment: float | None) -> float:
        """Return for how long the pool has been suspended after this moment, at least. Return 0 for None."""
        if moment is None:
            return 0.0
        return sum((max(0.0, until - max(since, moment)) for since, until in self._periods), 0.0)
