"""The cluster's clock, by which entries of the history are stamped. Nothing in the cluster's safety depends on it.

Durations come from a monotonic clock that all nodes share: each keeps the offset from its own monotonic clock to the
leader's reading, and goes on with it if it becomes the leader. Times of day are those of the leader's wall clock.
"""

import contextlib
import json
import os
import time
from typing import Callable, Optional

from sundog.incident.times import Reading

#: In the folder that a boot empties, as it does the monotonic clock.
FILE = "history-clock"
#: Clocks that are closer than this agree: the rest is the delay of the leader's answer.
_AGREE_S = 1.0


class ClusterClock:
    """`path` keeps the offset for readers, and for the next coordinator of this boot."""

    def __init__(
        self, path: str = "", monotonic: Callable[[], float] = time.monotonic, wall: Callable[[], float] = time.time
    ) -> None:
        self._path = path
        self._monotonic = monotonic
        self._wall = wall
        self._leader_wall_offset: Optional[float] = None
        kept = _kept_offset(path)
        self._offset = kept or Reading(os.urandom(4).hex(), wall() - monotonic())
        if kept is None:
            self._keep()

    def reading(self) -> Reading:
        return Reading(self._offset.id, round(self._monotonic() + self._offset.seconds, 3))

    def time_of_day(self) -> float:
        """Return the seconds since 1970 by the leader's wall clock."""
        own = self._wall()
        leaders = own if self._leader_wall_offset is None else self._monotonic() + self._leader_wall_offset
        return own if abs(leaders - own) < _AGREE_S else leaders

    def lead(self) -> None:
        self._leader_wall_offset = None

    def follow(self, reading: Reading, time_of_day: float) -> None:
        """Take over what the leader has just answered."""
        now = self._monotonic()
        self._leader_wall_offset = time_of_day - now
        offset = Reading(reading.id, reading.seconds - now)
        # A slow answer makes the leader's clock look late, so the highest offset is the best one.
        was_delayed = offset.id == self._offset.id and -_AGREE_S < offset.seconds - self._offset.seconds < 0.001
        if not was_delayed:
            self._offset = offset
            self._keep()

    def _keep(self) -> None:
        if not self._path:
            return
        with contextlib.suppress(OSError):  # Without the file, readers go by the wall clock.
            descriptor = os.open(f"{self._path}.new", os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600)
            with open(descriptor, "w", encoding="ascii") as file:
                json.dump(self._offset, file)
            os.replace(f"{self._path}.new", self._path)


def present(path: str) -> Optional[Reading]:
    """Return what the clock shows now, for a process other than the coordinator. None if it is not known."""
    offset = _kept_offset(path)
    return offset and Reading(offset.id, time.monotonic() + offset.seconds)


def _kept_offset(path: str) -> Optional[Reading]:
    try:
        with open(path, encoding="ascii") as file:
            clock, offset = json.load(file)
        return Reading(str(clock), float(offset))
    except (OSError, ValueError, TypeError):
        return None
