"""Encodes, splits and decodes streams that carry one JSON object on each line.

Only the C module behind `json` is imported, because its Python wrapper would slow down every SMF method.
"""

from __future__ import annotations

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any, Callable


class MalformedLine(ValueError):
    """A line is not one JSON object, or is too long."""


class _DecoderOptions:
    """The attributes of a `json.JSONDecoder` that the C scanner reads."""

    strict = True
    object_hook = object_pairs_hook = None
    parse_float = parse_constant = float
    parse_int = int


def _reject_value(value: object) -> None:
    raise TypeError(f"a {type(value).__name__} cannot be sent as JSON")


try:
    from _json import encode_basestring_ascii, make_encoder, make_scanner

    _scan: Any = make_scanner(_DecoderOptions)  # type: ignore[arg-type]
    _encode: Any = make_encoder(None, _reject_value, encode_basestring_ascii, None, ": ", ", ", False, False, True)
    _compact: Any = make_encoder(None, _reject_value, encode_basestring_ascii, None, ":", ",", False, False, True)
except ImportError:  # PyPy, under which the simulation runs
    import json

    _scan = json.JSONDecoder().raw_decode
    _encode = json.JSONEncoder().iterencode
    _compact = json.JSONEncoder(separators=(",", ":")).iterencode


def encode_line(value: object, *, compact: bool = False) -> bytes:
    """Return the JSON in ASCII, with a newline. `compact` leaves out the spaces after commas and colons."""
    encode = _compact if compact else _encode
    return "".join(encode(value, 0)).encode() + b"\n"


def decode_line(line: bytes | str) -> dict[str, Any]:
    """Parse one line as a JSON object. Raise `MalformedLine` if it is anything else."""
    try:
        text = (line if isinstance(line, str) else line.decode()).strip()
        value, end = _scan(text, 0)
    # SystemError: the scanner's error class is in json, which may not be imported
    except (ValueError, StopIteration, SystemError, RecursionError):
        value = None
    if not isinstance(value, dict) or end != len(text):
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
