"""One connection to the control socket, which carries one JSON object a line in each direction.

Only the C modules behind `socket` and `json` are imported. With their Python wrappers, a group's SMF method would take
twice as long.
"""

from __future__ import annotations

from sundog import message_codec, runtime
from sundog.messages import msg

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any, Mapping

CONTROL = "/var/run/sundog/control"
#: The name of a file beside the socket. While a timeout multiplier is active, it has a line "GROUP FACTOR" for each.
TIMEOUT_MULTIPLIER_FILE = "stretch"


class ConnectionClosed(OSError):
    """The coordinator has closed the connection."""


class MalformedReply(ConnectionClosed):
    """The reply is not a JSON object. The socket may belong to another program."""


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
except ImportError:  # PyPy, under which the simulation runs
    import json

    _scan = json.JSONDecoder().raw_decode
    _encode = json.JSONEncoder().iterencode


def ask_for_ids(request: Mapping[str, Any]) -> dict[str, Any]:
    """Return the request with the key that asks for the message IDs of its replies. Earlier releases ignore the key."""
    return {**request, message_codec.KEY: []}


def encode_line(request: dict[str, Any]) -> bytes:
    return "".join(_encode(request, 0)).encode() + b"\n"


def decode_line(line: bytes) -> dict[str, Any]:
    """Parse one line as a JSON object. Raise `MalformedReply` if it is anything else."""
    try:
        text = line.decode().strip()
        reply, end = _scan(text, 0)
    # SystemError: the scanner's error class is in json, which is not imported
    except (ValueError, StopIteration, SystemError):
        reply = None
    if not isinstance(reply, dict) or end != len(text):
        raise MalformedReply(msg("malformed reply: {line!r}", line=line[:60]))
    return reply


class Connection:
    """A connected socket. Methods raise OSError as the socket does, and `socket.timeout` on a timeout."""

    def __init__(self, path: str, within_s: float | None) -> None:
        self._rest = b""
        self._socket = runtime.current().create_control_socket()
        self._socket.settimeout(within_s)
        try:
            self._socket.connect(path)
        except OSError:
            self.close()
            raise

    def say(self, request: dict[str, Any]) -> None:
        self._socket.sendall(encode_line(message_codec.attach(request)))

    def hear(self, within_s: float | None) -> dict[str, Any]:
        """Return the next object. If `within_s` is None, wait without a limit.

        Raise `ConnectionClosed`, `MalformedReply` or `socket.timeout`. A timeout loses no data.
        """
        self._socket.settimeout(within_s)
        parts = [self._rest]
        while b"\n" not in parts[-1]:
            try:
                parts.append(self._socket.recv(65536))
            except OSError:
                self._rest = b"".join(parts)
                raise
            if not parts[-1]:
                raise ConnectionClosed(msg("the connection was closed"))
        line, _, self._rest = b"".join(parts).partition(b"\n")
        return dict(message_codec.restore(decode_line(line)))

    def close(self) -> None:
        self._socket.close()
