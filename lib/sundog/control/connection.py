"""One connection to the control socket, which carries one JSON object a line in each direction.

Only the C modules behind `socket` and `json` are imported. With their Python wrappers, a group's SMF method would take
twice as long.
"""

from __future__ import annotations

from sundog import json_lines, message_codec, runtime
from sundog.messages import msg

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Mapping
    from typing import Any

CONTROL = "/var/run/sundog/control"
#: The name of a file beside the socket. While a timeout multiplier is active, it has a line "GROUP FACTOR" for each.
TIMEOUT_MULTIPLIER_FILE = "stretch"


class ConnectionClosed(OSError):
    """The coordinator has closed the connection."""


class MalformedReply(ConnectionClosed):
    """The reply is not a JSON object. The socket may belong to another program."""


def ask_for_ids(request: Mapping[str, Any]) -> dict[str, Any]:
    """Return the request with the key that asks for the message IDs of its replies."""
    return {**request, message_codec.KEY: []}


def encode_line(request: dict[str, Any]) -> bytes:
    return json_lines.encode_line(request)


def decode_line(line: bytes) -> dict[str, Any]:
    """Parse one line as a JSON object. Raise `MalformedReply` if it is anything else."""
    try:
        return json_lines.decode_line(line)
    except json_lines.MalformedLine:
        raise MalformedReply(msg("malformed reply: {output}", output=repr(line[:60]))) from None


class Connection:
    """A connected socket. Methods raise OSError as the socket does, and `socket.timeout` on a timeout."""

    def __init__(self, path: str, within_s: float | None) -> None:
        self._lines = json_lines.LineBuffer()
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
        try:
            line = self._lines.read_line(lambda: self._socket.recv(65536))
        except EOFError:
            raise ConnectionClosed(msg("the connection was closed")) from None
        return dict(message_codec.restore(decode_line(line)))

    def close(self) -> None:
        self._socket.close()
