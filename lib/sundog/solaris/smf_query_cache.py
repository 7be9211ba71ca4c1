"""Remembers the result of an svcs or svcprop call for as long as no instance of the host has changed its state.

svc.startd keeps the state of each instance in the non-persistent property group `restarter` (libscf_priv.h), and
svc.configd writes all such groups to one file in tmpfs (configd/backend.c). While that file is not modified, a query
for states would give the same result. fstat(2) on an open file in tmpfs needs no process and no disk.

The file is no documented interface, so it is only a hint. The query runs again at least every `MAX_AGE_S`. If the file
is missing, or once a state has changed without it, nothing is remembered.
"""

import os
import threading
import time
from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

from sundog.system.log import log

REPOSITORY = "/etc/svc/volatile/svc_nonpersist.db"
MAX_AGE_S = 30.0
#: A result is trusted only if the file was this old when the query began. File times may be coarse, and svc.configd
#: writes the file before it shows the change to its clients.
SETTLE_S = 0.5

FileVersion = tuple[int, int, int]


class Reading(NamedTuple):
    """One run of a query. `version` is that of the file before the query, and was first seen at `version_seen_at`."""

    arguments: object
    result: Mapping[Any, Any]
    began_at: float
    version: FileVersion | None
    version_seen_at: float

    @property
    def is_settled(self) -> bool:
        return self.version is not None and self.began_at >= self.version_seen_at + SETTLE_S


class SmfQueryCache[Key, State]:
    """The last result of one kind of query, which maps instances to states. It is thread-safe."""

    def __init__(self, path: str = REPOSITORY, clock: Callable[[], float] = time.monotonic) -> None:
        self._path = path
        self._clock = clock
        self._open_lock = threading.Lock()
        self._fd: int | None = None
        self._last = Reading(None, {}, 0.0, None, 0.0)
        self._is_reliable = True

    def recall(self, arguments: object = None) -> Mapping[Key, State] | None:
        """Return the last result for these arguments if it is still valid, or else None. Never blocks."""
        last = self._last
        is_valid = self._is_reliable and self._is_unchanged(last, arguments)
        return last.result if is_valid and self._clock() < last.began_at + MAX_AGE_S else None

    def run(self, query: Callable[[], Mapping[Key, State]], arguments: object = None) -> Mapping[Key, State]:
        """Run the query, and remember and return its result. Blocks, and raises what the query raises."""
        self._open_file()
        last = self._last
        version = self._read_version()
        began_at = self._clock()
        try:
            result = query()
        except BaseException:
            self._last = last._replace(version=None)
            raise
        # A new instance has no state yet, so it may appear and disappear without a change of the file.
        has_changed = any(last.result.get(key, state) != state for key, state in result.items())
        if self._is_reliable and has_changed and self._is_unchanged(last, arguments):
            self._is_reliable = False
            log(f"sundog: {self._path} does not show changes of SMF's states, which are polled every second instead")
        seen_at = last.version_seen_at if version == last.version else began_at
        self._last = Reading(arguments, result, began_at, version, seen_at)
        return result

    def _is_unchanged(self, last: Reading, arguments: object) -> bool:
        return last.is_settled and last.arguments == arguments and last.version == self._read_version()

    def _open_file(self) -> None:
        """Open the file, unless it is open and has not been removed. Its path leads through the root disk."""
        with self._open_lock:
            if self._read_version() is not None:
                return
            try:
                fd = os.open(self._path, os.O_RDONLY)
            except OSError:
                return
            old_fd = self._fd
            self._fd = fd
            if old_fd is not None:
                os.close(old_fd)

    def _read_version(self) -> FileVersion | None:
        if self._fd is None:
            return None
        try:
            status = os.fstat(self._fd)
        except OSError:
            return None  # another thread has just replaced the descriptor
        return (status.st_ino, status.st_size, status.st_mtime_ns) if status.st_nlink else None
