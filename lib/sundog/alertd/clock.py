"""The clock for all of alertd's delays and limits. It is never set, and continues across restarts and reboots.

The clock is the host's monotonic clock plus an offset, which a file passes to the next process. Time during which the
host was off is not counted, so a limit may last longer by that time, but never ends early.
"""

import os
import time
from collections.abc import Callable

from sundog.alertd.state_files import parse_rows, read_object, write_object

FILE = "clock"
_SAVE_EACH_S = 60.0


class SteadyClock:
    """A persistent monotonic clock. `last_wall` is the wall-clock time of the previous process's last save, if any."""

    def __init__(self, folder: str, monotonic: Callable[[], float] = time.monotonic) -> None:
        self._path = os.path.join(folder, FILE)
        self._monotonic = monotonic
        saved = parse_rows(read_object(self._path), float)
        present = monotonic()
        previous = saved.get("monotonic", present)
        # After a reboot either figure is less than the time that has really passed.
        elapsed_s = present - previous if present >= previous else present
        self._offset = saved.get("steady", 0.0) + elapsed_s - present
        self._saved_at = float("-inf")
        self.last_wall: float | None = saved.get("wall")

    def now(self) -> float:
        return self._monotonic() + self._offset

    def save(self, wall: float) -> None:
        """Write the file, at most once a minute."""
        present = self._monotonic()
        if present >= self._saved_at + _SAVE_EACH_S:
            self._saved_at = present
            write_object(self._path, {"steady": present + self._offset, "monotonic": present, "wall": wall})
