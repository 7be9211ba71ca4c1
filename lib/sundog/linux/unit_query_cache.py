"""Remembers the result of a systemctl query for as long as no service of the host has started or stopped.

systemd creates a link in /run/systemd/units when a unit runs its first command, and removes it when the unit becomes
inactive or fails (unit_export_state_files). While that directory is not modified, a query about units that were at rest
would give the same result. stat(2) in tmpfs needs no process and no disk.

The directory is no documented interface, so it is only a hint. The query runs again at least every `MAX_AGE_S`.
"""

import os
import time
from collections.abc import Callable
from typing import NamedTuple

STATE_DIRECTORY = "/run/systemd/units"
MAX_AGE_S = 30.0
#: A result is trusted only if the directory was this old when the query began, because file times are coarse.
SETTLE_S = 0.1


class _Validity(NamedTuple):
    arguments: object
    modified_ns: int
    expires_at: float


class UnitQueryCache[Result]:
    """The last result of one kind of query. It is thread-safe."""

    def __init__(self, path: str = STATE_DIRECTORY, clock: Callable[[], float] = time.monotonic) -> None:
        self._path = path
        self._clock = clock
        self._last: tuple[_Validity, Result] | None = None

    def recall(self, arguments: object = None) -> Result | None:
        """Return the last result for these arguments if it is still valid, or else None."""
        last = self._last
        if last is None:
            return None
        validity, result = last
        is_unchanged = (validity.arguments, validity.modified_ns) == (arguments, self._read_modified_ns())
        return result if is_unchanged and self._clock() < validity.expires_at else None

    def run(self, query: Callable[[], tuple[Result, bool]], arguments: object = None) -> Result:
        """Run a query, which returns its result and whether all its units are at rest. Return the result."""
        self.forget()
        modified_ns = self._read_modified_ns()
        is_settled = abs(time.time() - modified_ns / 1e9) >= SETTLE_S
        validity = _Validity(arguments, modified_ns, self._clock() + MAX_AGE_S)
        result, is_at_rest = query()
        if modified_ns and is_settled and is_at_rest:
            self._last = (validity, result)
        return result

    def forget(self) -> None:
        self._last = None

    def _read_modified_ns(self) -> int:
        try:
            return os.stat(self._path).st_mtime_ns
        except OSError:
            return 0
