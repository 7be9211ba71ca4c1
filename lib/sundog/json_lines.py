"""Encodes, splits and decodes streams that carry one JSON object on each line."""

from __future__ import annotations

import json

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable
    from typing import Any


class MalformedLine(ValueError):
    """A line is not one JSON object, or is too long."""


def encode_line(value: object, *, compact: bool = False) -> bytes:
    """Return the JSON in ASCII, with a newline. `compact` leaves out the spaces after commas and colons."""
    return json.dumps(value, separators=(",", ":") if compact else None).encode() + b"\n"


def decode_line(line: bytes | str) -> dict[str, Any]:
    """Parse one line as a JSON object. Raise `MalformedLine` if it is anything else."""
    try:
        value = json.loads(line if isinstance(line, str) else line.decode())
    except (ValueError, RecursionError):
        value = None
    if not isinstance(value, dict):
        raise MalformedLine("not a JSON object")
    return value


class LineBuffer:
    """Collects the pieces of a stream, and returns its complete lines without their newlines."""

    def __init__(self) -> None:
        self._pending = bytearray()

    def feed(self, data: bytes) -> list[bytes]:
        """Add data from a trusted writer, and return all lines that are now complete."""
        self._pending += data
        end = self._pending.rfind(b"\n")
        return self._take(end).split(b"\n") if end >= 0 else []

    def read_line(self, receive: Callable[[], bytes], max_bytes: float = float("inf")) -> bytes:
        """Return the next line, calling `receive` until it is complete. An error of `receive` loses no data.

        Raise EOFError if `receive` returns nothing, and `MalformedLine` if the line exceeds `max_bytes`.
        """
        end = self._pending.find(b"\n")
        while end < 0 and len(self._pending) <= max_bytes:
            searched = len(self._pending)
            data = receive()
            if not data:
                raise EOFError
            self._pending += data
            end = self._pending.find(b"\n", searched)
        if not 0 <= end <= max_bytes:
            raise MalformedLine("line too long")
        return self._take(end)

    def _take(self, end: int) -> bytes:
        taken = bytes(self._pending[:end])
        del self._pending[: end + 1]
        return taken
