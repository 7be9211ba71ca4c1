"""The connection between the inviting and the joining host: one JSON object per line, over TLS.

The certificate is temporary, and proves nothing by itself: see joining/authentication.py.
"""

import json
import select
import socket
import ssl
import time
from typing import Any

from sundog.config.size_limits import MAX_MESSAGE_BYTES
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.text import printable, shorten_message

PORT = 3123  # TCP; open only while 'sundog invite' runs
MAX_SHORT_MESSAGE_BYTES = 4096  # the limit for a message from an unauthenticated peer
MAX_LONG_MESSAGE_BYTES = MAX_MESSAGE_BYTES  # the limit for a message that may hold a configuration
_SEND_TIMEOUT_S = 30.0

JoinMessage = dict[str, Any]


class JoinConnectionLost(SundogError):
    """The peer has disconnected, or violates the protocol."""


class JoinConnection:
    """One end of an established connection. Every method raises `JoinConnectionLost`."""

    def __init__(self, sock: ssl.SSLSocket) -> None:
        self.sock = sock
        self._buffer = bytearray()

    def send(self, **message: Any) -> None:
        try:
            self.sock.settimeout(_SEND_TIMEOUT_S)
            self.sock.sendall(json.dumps(message).encode() + b"\n")
        except OSError as error:
            raise _connection_error(error) from None

    def receive(self, within_s: float, max_bytes: int = MAX_LONG_MESSAGE_BYTES) -> JoinMessage:
        """Return the next message, which must arrive completely within `within_s`."""
        deadline = time.monotonic() + within_s
        searched = 0
        while self._buffer.find(b"\n", searched) < 0:
            searched = len(self._buffer)
            remaining_s = deadline - time.monotonic()
            if remaining_s <= 0:
                raise JoinConnectionLost(msg("the other host has sent nothing for {within_s:.0f} s", within_s=within_s))
            if len(self._buffer) > max_bytes:
                raise JoinConnectionLost(msg("the other host does not follow Sundog's join protocol"))
            self.sock.settimeout(remaining_s)
            try:
                chunk = self.sock.recv(65536)
            except socket.timeout:
                continue
            except OSError as error:
                raise _connection_error(error) from None
            if not chunk:
                raise JoinConnectionLost(msg("the other host has ended the connection"))
            self._buffer += chunk
        raw, _, self._buffer = self._buffer.partition(b"\n")
        try:
            message = json.loads(raw)
        except (ValueError, RecursionError):
            message = None
        if not isinstance(message, dict):
            raise JoinConnectionLost(msg("the other host does not follow Sundog's join protocol"))
        return message

    def check_alive(self) -> None:
        """Check that a peer that should be waiting has neither disconnected nor sent anything."""
        if select.select([self.sock], [], [], 0)[0]:
            self.receive(_SEND_TIMEOUT_S, MAX_SHORT_MESSAGE_BYTES)
            raise JoinConnectionLost(msg("the other host sent an unexpected message"))

    def close(self) -> None:
        self.sock.close()


def printable_field(message: JoinMessage, key: str) -> str:
    """Return a text field of a peer's message, shortened and safe to show on a terminal."""
    return shorten_message(printable(str(message.get(key, ""))), 1000)


def _connection_error(error: OSError) -> JoinConnectionLost:
    return JoinConnectionLost(msg("the connection to the other host broke: {error}", error=error.strerror or error))
