"""One connection to the control socket: JSON objects out, JSON objects in, one on each line.

Only the C halves of socket and json are imported: with the Python halves a group's method takes twice as long.
"""

from __future__ import annotations

import _socket

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

CONTROL = "/var/run/sundog/control"
#: Beside the socket while time-outs are stretched: a line "GROUP FACTOR" for each.
STRETCH = "stretch"


class HungUp(OSError):
    """The coordinator has closed the connection."""


class NoAnswer(HungUp):
    """What came is no JSON object: another program's socket, perhaps."""


class _Decoding:
    """What the scanner reads of a json.JSONDecoder."""

    strict = True
    object_hook = object_pairs_hook = None
    parse_float = parse_constant = float
    parse_int = int


def _not_json(value: object) -> None:
    raise TypeError(f"a {type(value).__name__} cannot be sent as JSON")


try:
    from _json import encode_basestring_ascii, make_encoder, make_scanner

    _scan: Any = make_scanner(_Decoding)  # type: ignore[arg-type]
    _encode: Any = make_encoder(None, _not_json, encode_basestring_ascii, None, ": ", ", ", False, False, True)
except ImportError:  # PyPy, under which the simulation runs
    import json

    _scan = json.JSONDecoder().raw_decode
    _encode = json.JSONEncoder().iterencode


def line_of(request: dict[str, Any]) -> bytes:
    return "".join(_encode(request, 0)).encode() + b"\n"


def object_in(line: bytes) -> dict[str, Any]:
    """Raises NoAnswer."""
    try:
        text = line.decode().strip()
        told, end = _scan(text, 0)
    except (ValueError, StopIteration, SystemError):  # the last: its error class is in json, which is not imported
        told = None
    if not isinstance(told, dict) or end != len(text):
        raise NoAnswer(f"this is not an answer: {line[:60]!r}")
    return told


class Connection:
    """All methods raise OSError as the socket does; TimeoutError's kin is socket.timeout."""

    def __init__(self, path: str, within_s: float | None) -> None:
        self._rest = b""
        self._socket = _socket.socket(_socket.AF_UNIX, _socket.SOCK_STREAM)
        self._socket.settimeout(within_s)
        try:
            self._socket.connect(path)
        except OSError:
            self.close()
            raise

    def say(self, request: dict[str, Any]) -> None:
        self._socket.sendall(line_of(request))

    def hear(self, within_s: float | None) -> dict[str, Any]:
        """The next object; None: wait for ever. Raises HungUp, NoAnswer, socket.timeout, which loses nothing."""
        self._socket.settimeout(within_s)
        parts = [self._rest]
        while b"\n" not in parts[-1]:
            try:
                parts.append(self._socket.recv(65536))
            except OSError:
                self._rest = b"".join(parts)
                raise
            if not parts[-1]:
                raise HungUp("it hung up")
        line, _, self._rest = b"".join(parts).partition(b"\n")
        return object_in(line)

    def close(self) -> None:
        self._socket.close()
