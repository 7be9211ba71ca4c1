"""Reserves disk space below /var/sundog, and releases it when the vote file cannot be written.

ZFS needs free space even to overwrite a file. A coordinator that cannot write its votes ends, its lease expires, and
failfast resets the host. The reserve is released one piece at a time, because whatever filled the disk may still be
writing.

Removing a file frees no space that a snapshot holds, and each new boot environment creates a snapshot. The pieces are
therefore rewritten in turn, and the newest is released first.
"""

import asyncio
import errno
import itertools
import os
from contextlib import suppress
from functools import partial
from typing import Callable, TypeVar

from sundog import runtime
from sundog.config.install import PRIVATE_MODE
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.messages import msg

PIECE_COUNT = 4
PIECE_BYTES = 1 << 20
#: A piece is written in blocks of this size, because malloc(3C) would keep the memory of a whole piece.
_BLOCK_BYTES = 32 << 10
DISK_FULL_ERRNOS = (errno.ENOSPC, errno.EDQUOT)
_REFILL_INTERVAL_S = 60.0
#: The oldest piece is rewritten at the start, and then once in this many refills.
_REFILLS_PER_RENEWAL = 60
#: ZFS makes freed space available only after the next transaction groups.
_RETRIES_PER_PIECE = 10
_PAUSE_S = 0.05

Result = TypeVar("Result")


class DiskReserve:
    """The files `reserve.N` in one directory. Each release is logged to the SMF log."""

    def __init__(self, directory: str, log_line: Callable[[str], None]) -> None:
        self._directory = directory
        self._log_line = log_line
        self._paths = [os.path.join(directory, f"reserve.{number}") for number in range(1, PIECE_COUNT + 1)]

    def write(self, attempt: Callable[[], Result]) -> Result:
        """Call `attempt`. While it finds the disk full, release space and call it again. Raises its OSError."""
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
                elif self._release_piece():
                    tries_left = _RETRIES_PER_PIECE
                else:
                    raise

    def _release_piece(self) -> bool:
        for path in sorted(filter(_size, self._paths), key=_written_at, reverse=True):
            with suppress(OSError):
                try:
                    os.unlink(path)
                except OSError:
                    os.truncate(path, 0)  # some versions of ZFS need space to remove a file
                self._log_line(
                    msg(
                        "{directory} is full: {path} was released to make space for the vote file; free some space now",
                        directory=self._directory,
                        path=path,
                    )
                )
                return True
        return False

    def _missing_pieces(self) -> list[str]:
        return [path for path in self._paths if _size(path) < PIECE_BYTES]

    def fill(self, renews: bool = False) -> None:
        """Write the missing pieces, or with `renews` rewrite the oldest piece. Raises OSError.

        A piece is written only if twice the size of the whole reserve is free.
        """
        oldest = [min(self._paths, key=_written_at)] if renews else []
        for path in self._missing_pieces() or oldest:
            free = os.statvfs(self._directory)
            if free.f_bavail * free.f_frsize < 2 * PIECE_COUNT * PIECE_BYTES:
                return
            _write_piece(path)

    async def keep_filled(self) -> None:
        """Refill the reserve periodically until the daemon ends."""
        loop = asyncio.get_running_loop()
        for count in itertools.count():
            with suppress(OSError, SundogError):
                await in_thread(loop, partial(self.fill, renews=count % _REFILLS_PER_RENEWAL == 0))
            await asyncio.sleep(_REFILL_INTERVAL_S)


def _write_piece(path: str) -> None:
    """Write random bytes, because ZFS would compress zeros to nothing."""
    with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_CLOEXEC, PRIVATE_MODE), "wb") as file:
        for _ in range(PIECE_BYTES // _BLOCK_BYTES):
            file.write(runtime.current().random_bytes(_BLOCK_BYTES))
        file.flush()
        os.fsync(file.fileno())


def _written_at(path: str) -> float:
    try:
        return os.path.getmtime(path)
    except OSError:
        return 0.0


def _size(path: str) -> int:
    try:
        return os.path.getsize(path)
    except OSError:
        return 0
