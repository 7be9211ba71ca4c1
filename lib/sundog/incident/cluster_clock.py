"""The cluster clock, which stamps the entries of the history. The cluster's safety does not depend on it.

Durations come from a monotonic clock that all nodes share. Each node keeps the offset from its own monotonic clock to
the leader's reading, and continues with that offset if it becomes the leader. Times of day come from the leader's wall
clock.
"""

import contextlib
import json
from collections.abc import Callable

from sundog import runtime
from sundog.atomic_files import write_atomically
from sundog.incident.timestamps import ClusterClockReading

#: The file is in a directory that is emptied at boot, when the monotonic clock restarts too.
FILE = "history-clock"
#: Clocks that differ by less than this count as equal: the difference is the delay of the leader's reply.
_AGREE_S = 1.0


class ClusterClock:
    """This node's copy of the cluster clock.

    The file `path` stores the offset for readers, and for the next coordinator of this boot.
    """

    def __init__(
        self,
        path: str = "",
        monotonic: Callable[[], float] = lambda: runtime.current().monotonic(),
        wall: Callable[[], float] = lambda: runtime.current().time(),
    ) -> None:
        self._path = path
        self.monotonic = monotonic
        self._wall = wall
        self._leader_wall_offset: float | None = None
        kept = _load_offset(path)
        self._offset = kept or ClusterClockReading(runtime.current().random_bytes(4).hex(), wall() - monotonic())
        if kept is None:
            self._save_offset()

    def reading(self) -> ClusterClockReading:
        return ClusterClockReading(self._offset.id, round(self.monotonic() + self._offset.seconds, 3))

    def time_of_day(self) -> float:
        """Return the seconds since 1970 by the leader's wall clock."""
        own = self._wall()
        leaders = own if self._leader_wall_offset is None else self.monotonic() + self._leader_wall_offset
        return own if abs(leaders - own) < _AGREE_S else leaders

    def lead(self) -> None:
        self._leader_wall_offset = None

    def follow(self, reading: ClusterClockReading, time_of_day: float) -> None:
        """Adopt the clock readings from the leader's latest reply."""
        now = self.monotonic()
        self._leader_wall_offset = time_of_day - now
        offset = ClusterClockReading(reading.id, reading.seconds - now)
        # A delayed reply makes the leader's clock look slow, so the highest offset is the most accurate.
        was_delayed = offset.id == self._offset.id and -_AGREE_S < offset.seconds - self._offset.seconds < 0.001
        if not was_delayed:
            self._offset = offset
            self._save_offset()

    def _save_offset(self) -> None:
        if not self._path:
            return
        with contextlib.suppress(OSError):  # Without the file, readers use the wall clock.
            write_atomically(self._path, json.dumps(self._offset).encode(), sync=False)


def read_cluster_clock(path: str) -> ClusterClockReading | None:
    """Return the current reading for a process other than the coordinator, or None if it is unknown."""
    offset = _load_offset(path)
    return offset and ClusterClockReading(offset.id, runtime.current().monotonic() + offset.seconds)


def _load_offset(path: str) -> ClusterClockReading | None:
    try:
        with open(path, encoding="ascii") as file:
            clock, offset = json.load(file)
        return ClusterClockReading(str(clock), float(offset))
    except (OSError, ValueError, TypeError):
        return None
