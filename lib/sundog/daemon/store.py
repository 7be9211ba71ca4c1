"""What a node must find again after a crash: one file with two places, written in turn, each with a checksum.

Writing is one pwrite and one fdatasync into the older place, so a torn write leaves the one before. A second file tells
how many records there were, so that an older copy of the first that is put back is known.
"""

import errno
import hashlib
import os
import struct
from functools import partial
from typing import Optional

from sundog.config.install import sync_directory, to_look_at
from sundog.core.ledger.effects import Stored
from sundog.daemon.reserve import Reserve
from sundog.errors import ConfigProblem, SundogError
from sundog.link.codec import FrameError, pack, unpack
from sundog.solaris.log import log

PLACE = 1 << 20
_MAGIC = b"SUNDOGV1"
_COUNT = 64  # bytes of the second file, written at once
_HEAD = struct.Struct(">8sQI32s")  # magic, sequence, length, SHA-256 of sequence and text


class StoreFailed(SundogError):
    """The node's own record could not be read or written: it must not take part as a vote holder."""


class Store:
    """The file `path`, opened once and kept open.

    Raises StoreFailed; ConfigProblem when both places are damaged, or when another version of Sundog wrote one: that
    is never overwritten.
    """

    def __init__(self, path: str) -> None:
        self.path = path
        self.reserve = Reserve(os.path.dirname(path), lambda text: log(f"sundogd: {text}"))
        self._remedy = to_look_at(os.path.dirname(path))
        try:
            fresh = not os.path.exists(path)
            self._fd = os.open(path, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
            if fresh:
                sync_directory(os.path.dirname(path))
        except OSError as error:
            raise StoreFailed(f"{path}: {error.strerror}", self._remedy) from None
        self._sequence = 0
        self._count: Optional[int] = None  # descriptor of the second file

    def load(self) -> Stored:
        """The newest whole record; an empty one when nothing was ever written."""
        raw = [os.pread(self._fd, PLACE, side * PLACE) for side in (0, 1)]
        found = [one for one in map(_whole, raw) if one is not None]
        stored: Optional[Stored]
        if not found:
            if any(place.strip(b"\0") for place in raw):
                raise ConfigProblem(
                    f"{self.path}: both copies are damaged",
                    f"if every other node is healthy, remove {self.path}: the node then learns everything from them",
                )
            return Stored()
        if any(stored is None for _, stored in found):
            raise ConfigProblem(
                f"{self.path}: written by another version of Sundog",
                f"install that version again; or, if a majority of the other votes is there, remove "
                f"{self.path}: this node then has no vote until the cluster takes it in again",
            )
        self._sequence, stored = max(found, key=lambda one: one[0])
        assert stored is not None
        return stored

    def save(self, stored: Stored) -> None:
        """Durable when it returns."""
        text = pack(stored)
        if _HEAD.size + len(text) > PLACE:
            raise StoreFailed(
                f"{self.path}: a record of {len(text)} bytes; {PLACE - _HEAD.size} fit",
                "make the configuration smaller: fewer groups in one cluster",
            )
        sequence = self._sequence + 1
        raw = _HEAD.pack(_MAGIC, sequence, len(text), _digest(sequence, text)) + text
        try:
            self.reserve.write(partial(self._write, raw, (sequence % 2) * PLACE))
        except OSError as error:
            raise StoreFailed(f"{self.path}: {error.strerror}", self._remedy) from None
        self._sequence = sequence
        self._tell(stored.life)

    def _write(self, raw: bytes, place: int) -> None:
        """Raises OSError."""
        written = os.pwrite(self._fd, raw, place)
        if written != len(raw):
            # Cut short is no error to pwrite(2), and after a restart the older place would count.
            raise OSError(errno.ENOSPC, f"only {written} of {len(raw)} bytes could be written")
        os.fdatasync(self._fd)

    def _tell(self, life: str) -> None:
        """Not durable at once: what counts is that it is never ahead of the record, and seldom long behind."""
        try:
            if self._count is None:
                self._count = os.open(f"{self.path}.count", os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
            os.pwrite(self._count, f"{self._sequence} {life}".ljust(_COUNT).encode(), 0)
        except OSError:
            pass  # the record itself is safe; without this an older copy is found out less often

    def lacks(self, stored: Stored) -> int:
        """How many records came after the one that `load` found, as far as is known: more than 0 in an older copy."""
        try:
            with open(f"{self.path}.count", encoding="ascii", errors="replace") as file:
                sequence, _, life = file.read(_COUNT).strip().partition(" ")
            return max(0, int(sequence) - self._sequence) if life == stored.life else 0
        except (OSError, ValueError):
            return 0

    def set_aside(self) -> str:
        """Give the file another name, under which nothing looks for it; returns that. Raises StoreFailed."""
        aside = f"{self.path}.forked"
        try:
            os.replace(self.path, aside)
            sync_directory(os.path.dirname(self.path))
        except OSError as error:
            raise StoreFailed(f"{self.path}: {error.strerror}", self._remedy) from None
        return aside

    def close(self) -> None:
        os.close(self._fd)
        if self._count is not None:
            os.close(self._count)


def _digest(sequence: int, text: bytes) -> bytes:
    return hashlib.sha256(sequence.to_bytes(8, "big") + text).digest()


def _whole(raw: bytes) -> Optional[tuple[int, Optional[Stored]]]:
    """(sequence, record) of a place that is whole; the record is None when another version of Sundog wrote it."""
    if len(raw) < _HEAD.size:
        return None
    if raw[:7] == _MAGIC[:7] and raw[:8] != _MAGIC:
        return 0, None
    magic, sequence, length, digest = _HEAD.unpack_from(raw)
    text = raw[_HEAD.size : _HEAD.size + length]
    if magic != _MAGIC or _digest(sequence, text) != digest:
        return None
    try:
        return sequence, unpack(Stored, text)
    except FrameError:
        return sequence, None
