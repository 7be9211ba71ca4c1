"""The vote file, which holds the state that a node must find again after a crash.

The file has two slots, each with a checksum, which are written in turn. A save is one pwrite and one fdatasync to the
older slot, so a torn write leaves the previous record intact. A second file counts the records, so that a restored
older copy of the vote file is detected.
"""

import errno
import hashlib
import os
import struct
from functools import partial

from sundog.atomic_files import rename, sync_directory
from sundog.config.install import write_failure_hint
from sundog.core.messages.effects import VoteState
from sundog.daemon._vote_file.disk_space_reserve import DiskReserve
from sundog.errors import ConfigProblem, SundogError
from sundog.messages import msg, strerror
from sundog.net.codec import FrameError, pack, unpack
from sundog.system.log import log

SLOT_BYTES = 1 << 20
_MAGIC = b"SUNDOGV1"
_COUNT_FILE_BYTES = 64  # the count file is written in one piece
_HEADER = struct.Struct(">8sQI32s")  # magic, sequence, length, SHA-256 of sequence and text


class StoreFailed(SundogError):
    """The vote file could not be read or written, so the node must not vote."""


class VoteStore:
    """The vote file at `path`, which is opened once and kept open.

    Methods raise StoreFailed. They raise ConfigProblem if both slots are damaged, or if another version of Sundog wrote
    a slot; such a slot is never overwritten.
    """

    def __init__(self, path: str) -> None:
        self.path = path
        self.reserve = DiskReserve(os.path.dirname(path), lambda text: log(f"sundogd: {text}"))
        self._remedy = write_failure_hint(os.path.dirname(path))
        try:
            is_new = not os.path.exists(path)
            self._fd = os.open(path, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
            if is_new:
                sync_directory(os.path.dirname(path))
        except OSError as error:
            raise StoreFailed(msg("{path}: {error}", path=path, error=strerror(error)), self._remedy) from None
        self._sequence = 0
        self._count_fd: int | None = None  # descriptor of the count file

    def load(self) -> VoteState:
        """Return the newest intact record, or an empty one if nothing was ever written."""
        raw = [os.pread(self._fd, SLOT_BYTES, index * SLOT_BYTES) for index in (0, 1)]
        records = [record for record in map(_parse_slot, raw) if record is not None]
        stored: VoteState | None
        if not records:
            if any(slot.strip(b"\0") for slot in raw):
                raise ConfigProblem(
                    msg("{path}: both copies are damaged", path=self.path),
                    msg(
                        "if every other node is healthy, remove {path}; the node then gets the ledger from them",
                        path=self.path,
                    ),
                )
            return VoteState()
        if any(stored is None for _, stored in records):
            raise ConfigProblem(
                msg("{path}: written by another version of Sundog", path=self.path),
                msg(
                    "install that version again; or, if the other voters have quorum, remove {path}, after "
                    "which this node has no vote until the cluster readmits it",
                    path=self.path,
                ),
            )
        self._sequence, stored = max(records, key=lambda record: record[0])
        assert stored is not None
        return stored

    def save(self, stored: VoteState) -> None:
        """Write the record. It is durable when this method returns."""
        text = pack(stored)
        if _HEADER.size + len(text) > SLOT_BYTES:
            raise StoreFailed(
                msg(
                    "{path}: the record has {count} bytes; the limit is {slot_bytes}",
                    path=self.path,
                    count=len(text),
                    slot_bytes=SLOT_BYTES - _HEADER.size,
                ),
                msg("make the configuration smaller: fewer groups in one cluster"),
            )
        sequence = self._sequence + 1
        raw = _HEADER.pack(_MAGIC, sequence, len(text), _digest(sequence, text)) + text
        try:
            self.reserve.write(partial(self._write, raw, (sequence % 2) * SLOT_BYTES))
        except OSError as error:
            raise StoreFailed(msg("{path}: {error}", path=self.path, error=strerror(error)), self._remedy) from None
        self._sequence = sequence
        self._write_count(stored.store_id)

    def _write(self, raw: bytes, offset: int) -> None:
        """Write and sync one slot. Raises OSError."""
        written = os.pwrite(self._fd, raw, offset)
        if written != len(raw):
            # pwrite(2) does not report a short write as an error, and after a restart the older slot would be used.
            raise OSError(
                errno.ENOSPC, msg("only {written} of {count} bytes could be written", written=written, count=len(raw))
            )
        os.fdatasync(self._fd)

    def _write_count(self, store_id: str) -> None:
        """Update the count file without syncing it.

        The count must never be ahead of the record, and is seldom far behind.
        """
        try:
            if self._count_fd is None:
                self._count_fd = os.open(f"{self.path}.count", os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
            os.pwrite(self._count_fd, f"{self._sequence} {store_id}".ljust(_COUNT_FILE_BYTES).encode(), 0)
        except OSError:
            pass  # the record itself is safe; without the count, an older copy is less likely to be detected

    def count_missing_records(self, stored: VoteState) -> int:
        """Return how many records are known to be newer than the one that `load` found.

        More than 0 means an older copy.
        """
        try:
            with open(f"{self.path}.count", encoding="ascii", errors="replace") as file:
                sequence, _, store_id = file.read(_COUNT_FILE_BYTES).strip().partition(" ")
            return max(0, int(sequence) - self._sequence) if store_id == stored.store_id else 0
        except (OSError, ValueError):
            return 0

    def set_aside(self) -> str:
        """Rename the file, so that the next start does not find it. Return the new path. Raises StoreFailed."""
        new_path = f"{self.path}.forked"
        try:
            rename(self.path, new_path)
        except OSError as error:
            raise StoreFailed(msg("{path}: {error}", path=self.path, error=strerror(error)), self._remedy) from None
        return new_path

    def close(self) -> None:
        os.close(self._fd)
        if self._count_fd is not None:
            os.close(self._count_fd)


def _digest(sequence: int, text: bytes) -> bytes:
    return hashlib.sha256(sequence.to_bytes(8, "big") + text).digest()


def _parse_slot(raw: bytes) -> tuple[int, VoteState | None] | None:
    """Return the sequence number and the record of a slot, or None if the slot is damaged.

    The record is None if another version of Sundog wrote it.
    """
    if len(raw) < _HEADER.size:
        return None
    if raw[:7] == _MAGIC[:7] and raw[:8] != _MAGIC:
        return 0, None
    magic, sequence, length, digest = _HEADER.unpack_from(raw)
    text = raw[_HEADER.size : _HEADER.size + length]
    if magic != _MAGIC or _digest(sequence, text) != digest:
        return None
    try:
        return sequence, unpack(VoteState, text)
    except FrameError:
        return sequence, None
