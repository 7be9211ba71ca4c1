"""Splits a body that is too large for one datagram into fragments, one per frame, and reassembles it.

The fragments have consecutive sequence numbers, so the index and count in one fragment identify all the others. They
may arrive in any order and on any link; the replay filter admits each of them once.
"""

import struct
from typing import Sequence

from sundog.errors import SundogError
from sundog.link.codec import ROOM, garbage

MARK = b"p"  # no encoded body begins with this byte
#: The size limit of an encoded body.
LARGEST = 60_000
_HEAD = struct.Struct(">cBB")  # MARK, index, count
_SIZE = ROOM - _HEAD.size
#: The number of fragments buffered per run, enough for two bodies of the maximum size. The oldest is then dropped.
MOST = 128


class FrameTooLarge(SundogError):
    """A body exceeds the size limit even after compression."""


def cut(packed: bytes) -> Sequence[bytes]:
    """Return the payload of each frame: the body itself if it fits, else its fragments. Raises `FrameTooLarge`."""
    if len(packed) <= ROOM:
        return (packed,)
    if len(packed) > LARGEST:
        raise FrameTooLarge(
            f"a message of {len(packed)} bytes is larger than {LARGEST} bytes",
            "reduce the number of groups in the cluster",
        )
    count = -(-len(packed) // _SIZE)
    return [_HEAD.pack(MARK, index, count) + packed[index * _SIZE : (index + 1) * _SIZE] for index in range(count)]


class Parts:
    """Buffers the fragments from one run of a sender until their body is complete."""

    def __init__(self) -> None:
        self.waiting: dict[int, bytes] = {}  # by sequence number

    def join(self, seq: int, part: bytes) -> bytes:
        """Add a fragment. Return the body that it completes, or b"" while others are missing. Raises FrameError."""
        if not _HEAD.size < len(part) <= ROOM:
            raise garbage(f"a fragment of {len(part)} bytes")
        _, index, count = _HEAD.unpack_from(part)
        self.waiting[seq] = part[_HEAD.size :]
        if len(self.waiting) > MOST:
            del self.waiting[next(iter(self.waiting))]
        numbers = range(seq - index, seq - index + count)
        if not all(number in self.waiting for number in numbers):
            return b""
        return b"".join(map(self.waiting.pop, numbers))
