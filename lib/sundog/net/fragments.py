"""Splits a body that is too large for one datagram into fragments, one per frame, and reassembles it.

The fragments have consecutive sequence numbers, so the index and count in one fragment identify all the others. They
may arrive in any order and on any link; the replay filter admits each of them once.
"""

import struct
from collections.abc import Sequence

from sundog.errors import SundogError
from sundog.messages import msg
from sundog.net.codec import MAX_PAYLOAD_BYTES, malformed_frame_error

FRAGMENT_MARK = b"p"  # no encoded body begins with this byte
#: The size limit of an encoded body.
MAX_BODY_BYTES = 60_000
_HEADER = struct.Struct(">cBB")  # MARK, index, count
#: The number of fragments buffered per run, enough for two bodies of the maximum size. The oldest is then dropped.
MAX_PENDING = 192


class FrameTooLarge(SundogError):
    """A body exceeds the size limit even after compression."""


def split_body(packed: bytes, payload_bytes: int = MAX_PAYLOAD_BYTES) -> Sequence[bytes]:
    """Return the payload of each frame: the body itself if it fits, else its fragments. Raises `FrameTooLarge`."""
    if len(packed) <= payload_bytes:
        return (packed,)
    if len(packed) > MAX_BODY_BYTES:
        raise FrameTooLarge(
            msg(
                "a message of {count} bytes is larger than {max_body_bytes} bytes",
                count=len(packed),
                max_body_bytes=MAX_BODY_BYTES,
            ),
            msg("reduce the number of groups in the cluster"),
        )
    size = payload_bytes - _HEADER.size
    count = -(-len(packed) // size)
    return [
        _HEADER.pack(FRAGMENT_MARK, index, count) + packed[index * size : (index + 1) * size] for index in range(count)
    ]


class Reassembler:
    """Buffers the fragments from one run of a sender until their body is complete."""

    def __init__(self) -> None:
        self.waiting: dict[int, bytes] = {}  # by sequence number

    def join(self, seq: int, part: bytes) -> bytes:
        """Add a fragment. Return the body that it completes, or b"" while others are missing. Raises FrameError."""
        if not _HEADER.size < len(part) <= MAX_PAYLOAD_BYTES:
            raise malformed_frame_error(f"a fragment of {len(part)} bytes")
        _, index, count = _HEADER.unpack_from(part)
        self.waiting[seq] = part[_HEADER.size :]
        if len(self.waiting) > MAX_PENDING:
            del self.waiting[next(iter(self.waiting))]
        numbers = range(seq - index, seq - index + count)
        if not all(number in self.waiting for number in numbers):
            return b""
        return b"".join(map(self.waiting.pop, numbers))
