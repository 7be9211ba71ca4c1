"""The connection between the inviting and the joining host: one JSON object per line, over TLS.

The certificate is temporary, and proves nothing by itself: see joining/proof.py.
"""

import json
import select
import socket
import ssl
import time
from typing import Any

from sundog.config.limits import MAX_MESSAGE_BYTES
from sundog.errors import SundogError
from sundog.text import printable, shorten_message

PORT = 3123  # TCP; open only while 'sundog invite' runs
SHORT = 4096  # the limit for a message from an unauthenticated peer
LONG = MAX_MESSAGE_BYTES  # the limit for a message that may hold a configuration
_SENT_WITHIN_S = 30.0

Words = dict[str, Any]


class LineLost(SundogError):
    """The peer has disconnected, or violates the protocol."""


class Line:
    """One end of an established connection. Every method raises `LineLost`."""

    def __init__(self, sock: ssl.SSLSocket) -> None:
        self.sock = sock
        self._buffer = bytearray()

    def say(self, **message: Any) -> None:
        try:
            self.sock.settimeout(_SENT_WITHIN_S)
            self.sock.sendall(json.dumps(message).encode() + b"\n")
        except OSError as error:
            raise _lost(error) from None

    def hear(self, within_s: float, max_bytes: int = LONG) -> Words:
        """Return the next message, which must arrive completely within `within_s`."""
        deadline = time.monotonic() + within_s
        searched = 0
        while self._buffer.find(b"\n", searched) < 0:
            searched = len(self._buffer)
            remaining_s = deadline - time.monotonic()
            if remaining_s <= 0:
                raise LineLost(f"the other host has sent nothing for {within_s:.0f} s")
            if len(self._buffer) > max_bytes:
                raise LineLost("the other host does not follow Sundog's join protocol")
            self.sock.settimeout(remaining_s)
            try:
                chunk = self.sock.recv(65536)
            except socket.timeout:
                continue
            except OSError as error:
                raise _lost(error) from None
            if not chunk:
                raise LineLost("the other host has ended the connection")
            self._buffer += chunk
        raw, _, self._buffer = self._buffer.partition(b"\n")
        try:
            message = json.loads(raw)
        except (ValueError, RecursionError):
            message = None
        if not isinstance(message, dict):
            raise LineLost("the other host does not follow Sundog's join protocol")
        return message

    def must_stand(self) -> None:
        """Check that a peer that should be waiting has neither disconnected nor sent anything."""
        if select.select([self.sock], [], [], 0)[0]:
            self.hear(_SENT_WITHIN_S, SHORT)
            raise LineLost("the other host sent an unexpected message")

    def close(self) -> None:
        self.sock.close()


def told(message: Words, key: str) -> str:
    """Return a text field of a peer's message, shortened and safe to show on a terminal."""
    return shorten_message(printable(str(message.get(key, ""))), 1000)


def _lost(error: OSError) -> LineLost:
    return LineLost(f"the connection to the other host broke: {error.strerror or error}")
