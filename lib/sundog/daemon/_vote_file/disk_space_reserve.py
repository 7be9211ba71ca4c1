"""Reserves disk space below /var/sundog, and releases it when the vote file cannot be written.

ZFS needs free space even to overwrite a file. A coordinator that cannot write its votes ends, its lease expires, and
failfast resets the host. system/reserve_files.py releases the pieces, and this module writes them.

Removing a file frees no space that a snapshot holds, and each new boot environment creates a snapshot. The pieces are
therefore rewritten in turn, and the newest is released first.
"""

import asyncio
import itertools
import os
from collections.abc import Callable
from contextlib import suppress
from functools import partial

from sundog import runtime
from sundog.config.install import PRIVATE_MODE
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.system.reserve_files import PIECE_COUNT, ReserveFiles, read_size, read_write_time

PIECE_BYTES = 1 << 20
#: A piece is written in blocks of this size, because malloc(3C) would keep the memory of a whole piece.
_BLOCK_BYTES = 32 << 10
_REFILL_INTERVAL_S = 60.0
#: The oldest piece is rewritten at the start, and then once in this many refills.
_REFILLS_PER_RENEWAL = 60


class DiskReserve(ReserveFiles):
    """The coordinator's view of the reserve. Each release is logged to the SMF log."""

    def __init__(self, directory: str, log_line: Callable[[str], None]) -> None:
        text = msg("{directory} is full: {path} was released to make space for the vote file; free some space now")
        super().__init__(directory, lambda path: log_line(text.format(directory=directory, path=path)))
        self._directory = directory

    def _missing_pieces(self) -> list[str]:
        return [path for path in self.paths if read_size(path) < PIECE_BYTES]

    def fill(self, renews: bool = False) -> None:
        """Write the missing pieces, or with `renews` rewrite the oldest piece. Raises OSError.

        A piece is written only if twice the size of the whole reserve is free.
        """
        oldest = [min(self.paths, key=read_write_time)] if renews else []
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
