"""Releases reserved disk space for a write that finds the disk full.

The reserve is released one piece at a time, because whatever filled the disk may still be writing. The newest piece
goes first, because a snapshot may hold the others. daemon/_vote_file/disk_space_reserve.py writes the pieces.
"""

import errno
import os
from collections.abc import Callable
from contextlib import suppress
from typing import TypeVar

from sundog import runtime

PIECE_COUNT = 4
DISK_FULL_ERRNOS = (errno.ENOSPC, errno.EDQUOT)
#: ZFS makes freed space available only after the next transaction groups.
_RETRIES_PER_PIECE = 10
_PAUSE_S = 0.05

Result = TypeVar("Result")


class ReserveFiles:
    """The files `reserve.N` in one directory. `on_release` is called with the path of each that is released."""

    def __init__(self, directory: str, on_release: Callable[[str], None]) -> None:
        self._on_release = on_release
        self.paths = [os.path.join(directory, f"reserve.{number}") for number in range(1, PIECE_COUNT + 1)]

    def write(self, attempt: Callable[[], Result], spared: int = 0) -> Result:
        """Call `attempt`. While it finds the disk full, release space and call it again. Raises its OSError.

        The last `spared` pieces are left for other writers.
        """
        tries_left = 0
        while True:
            try:
                return attempt()
            except OSError as error:
                if error.errno not in DISK_FULL_ERRNOS:
                    raise
                if tries_left:
                    tries_left -= 1
                    runtime.current().sleep(_PAUSE_S)
                elif self._release_piece(spared):
                    tries_left = _RETRIES_PER_PIECE
                else:
                    raise

    def _release_piece(self, spared: int) -> bool:
        oldest_first = sorted(filter(read_size, self.paths), key=read_write_time)
        for path in reversed(oldest_first[spared:]):
            with suppress(OSError):
                try:
                    os.unlink(path)
                except OSError:
                    os.truncate(path, 0)  # some versions of ZFS need space to remove a file
                self._on_release(path)
                return True
        return False


def read_write_time(path: str) -> float:
    try:
        return os.path.getmtime(path)
    except OSError:
        return 0.0


def read_size(path: str) -> int:
    try:
        return os.path.getsize(path)
    except OSError:
        return 0
