"""A packed body that is too large for one datagram travels in parts, each in a frame of its own.

The sequence numbers of these frames follow each other, so a part that says which of how many it is names all others.
They may come in any order and over any links: the gate lets each of them in once.
"""

import struct
from typing import Sequence

from sundog.errors import SundogError
from sundog.link.codec import ROOM, garbage

MARK = b"p"  # no packed body begins so
#: The largest packed body.
LARGEST = 60_000
_HEAD = struct.Struct(">cBB")  # MARK, index, count
_SIZE = ROOM - _HEAD.size
#: So many parts of one run wait for others, two of the largest bodies; then the oldest is given up.
MOST = 128


class FrameTooLarge(SundogError):
    """A body that is not sent even when compressed."""


def cut(packed: bytes) -> Sequence[bytes]:
    """What goes into one frame each: the body itself if it has room there. Raises FrameTooLarge."""
    if len(packed) <= ROOM:
        return (packed,)
    if len(packed) > LARGEST:
        raise FrameTooLarge(
            f"a message of {len(packed)} bytes is larger than {LARGEST} bytes",
            "make the configuration smaller: fewer groups in one cluster",
        )
    count = -(-len(packed) // _SIZE)
    return [_HEAD.pack(MARK, index, count) + packed[index * _SIZE : (index + 1) * _SIZE] for index in range(count)]


class Parts:
    """Those of one run of a sender that wait for others."""

    def __init__(self) -> None:
        self.waiting: dict[int, bytes] = {}  # by sequence number

    def join(self, seq: int, part: bytes) -> bytes:
        """The body that this part makes whole; empty while others are missing. Raises FrameError."""
        if not _HEAD.size < len(part) <= ROOM:
            raise garbage(f"a part of {len(part)} bytes")
        _, index, count = _HEAD.unpack_from(part)
        self.waiting[seq] = part[_HEAD.size :]
        if len(self.waiting) > MOST:
            del self.waiting[next(iter(self.waiting))]
        numbers = range(seq - index, seq - index + count)
        if not all(number in self.waiting for number in numbers):
            return b""
        return b"".join(map(self.waiting.pop, numbers))
