"""Limits the time and the size of a receiver's answer.

A socket's timeout starts again with every byte, so it never ends an answer that comes one byte at a time.
"""

import io
import socket
import time
from typing import Any

from sundog.errors import SundogError
from sundog.messages import msg

#: The maximum size of one reply, in bytes.
ANSWER_BYTES = 64 << 10


class AnswerCutOff(SundogError):
    """A reply took too long, or was too large. This is not an OSError, so protocol libraries do not catch it."""


class LimitedSocket(io.RawIOBase):
    """Reads from a socket until the deadline or ANSWER_BYTES is reached, and then raises AnswerCutOff."""

    def __init__(self, connection: socket.socket, peer: str, timeout_s: float) -> None:
        self.connection = connection
        self._peer = peer
        self.restart(timeout_s)

    def restart(self, timeout_s: float) -> None:
        """Reset the deadline and the byte count for the next reply."""
        self._timeout_s = timeout_s
        self._deadline = time.monotonic() + timeout_s
        self._bytes_left = ANSWER_BYTES

    def makefile(self, *_: object) -> io.BufferedReader:
        """Return a buffered reader, as http.client and smtplib ask of a socket."""
        return io.BufferedReader(self)

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        if self._bytes_left <= 0:
            raise AnswerCutOff(
                msg(
                    "the answer of {peer} is larger than {answer_bytes} KiB",
                    peer=self._peer,
                    answer_bytes=ANSWER_BYTES >> 10,
                ),
                msg("check the address and port of the alert"),
            )
        time_left_s = self._deadline - time.monotonic()
        if time_left_s <= 0:
            raise self._timed_out()
        usual_timeout_s = self.connection.gettimeout()
        self.connection.settimeout(time_left_s)
        try:
            count = self.connection.recv_into(buffer, min(len(buffer), self._bytes_left))
        except socket.timeout:
            raise self._timed_out() from None
        finally:
            self.connection.settimeout(usual_timeout_s)
        self._bytes_left -= count
        return count

    def _timed_out(self) -> AnswerCutOff:
        return AnswerCutOff(
            msg("{peer} has not answered within {timeout_s:g} s", peer=self._peer, timeout_s=self._timeout_s)
        )
