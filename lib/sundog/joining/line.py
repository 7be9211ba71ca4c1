"""The line between a host that invites and one that joins: TLS with a throw-away certificate, a JSON object a line.

The certificate proves nothing by itself: see proof.py.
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
SHORT = 4096  # bytes of a line from somebody who has proven nothing
LONG = MAX_MESSAGE_BYTES  # of one that may hold a configuration
_SENT_WITHIN_S = 30.0

Words = dict[str, Any]


class LineLost(SundogError):
    """The other side has gone away, or does not speak as it should."""


class Line:
    """One end of a line that stands. Every method raises LineLost."""

    def __init__(self, sock: ssl.SSLSocket) -> None:
        self.sock = sock
        self._buffer = bytearray()

    def say(self, **words: Any) -> None:
        try:
            self.sock.settimeout(_SENT_WITHIN_S)
            self.sock.sendall(json.dumps(words).encode() + b"\n")
        except OSError as error:
            raise _lost(error) from None

    def hear(self, within_s: float, most: int = LONG) -> Words:
        """The next object, whole `within_s`."""
        until = time.monotonic() + within_s
        searched = 0
        while self._buffer.find(b"\n", searched) < 0:
            searched = len(self._buffer)
            left = until - time.monotonic()
            if left <= 0:
                raise LineLost(f"the other host has said nothing for {within_s:.0f} s")
            if len(self._buffer) > most:
                raise LineLost("the other host does not speak as a host of Sundog does")
            self.sock.settimeout(left)
            try:
                more = self.sock.recv(65536)
            except socket.timeout:
                continue
            except OSError as error:
                raise _lost(error) from None
            if not more:
                raise LineLost("the other host has ended the connection")
            self._buffer += more
        raw, _, self._buffer = self._buffer.partition(b"\n")
        try:
            words = json.loads(raw)
        except (ValueError, RecursionError):
            words = None
        if not isinstance(words, dict):
            raise LineLost("the other host does not speak as a host of Sundog does")
        return words

    def must_stand(self) -> None:
        """For while the other side waits, and has nothing to say."""
        if select.select([self.sock], [], [], 0)[0]:
            self.hear(_SENT_WITHIN_S, SHORT)
            raise LineLost("the other host does not wait")

    def close(self) -> None:
        self.sock.close()


def told(words: Words, key: str) -> str:
    """A text from the other side, as a terminal can show it."""
    return shorten_message(printable(str(words.get(key, ""))), 1000)


def _lost(error: OSError) -> LineLost:
    return LineLost(f"the connection to the other host broke: {error.strerror or error}")
