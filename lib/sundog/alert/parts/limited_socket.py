"""Limits the time and the size of a receiver's answer."""

import socket
from typing import Any

from sundog import runtime
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.net.bounded_http import BoundedReader, ReplyTooLarge

#: The maximum size of one reply, in bytes.
ANSWER_BYTES = 64 << 10


class AnswerCutOff(SundogError):
    """A reply took too long, or was too large. This is not an OSError, so protocol libraries do not catch it."""


class LimitedSocket(BoundedReader):
    """Reads from a socket until the deadline or ANSWER_BYTES is reached, and then raises AnswerCutOff."""

    def __init__(self, connection: socket.socket, peer: str, timeout_s: float) -> None:
        self.connection = connection
        self._peer = peer
        self.restart(timeout_s)

    def restart(self, timeout_s: float) -> None:
        """Reset the deadline and the byte count for the next reply."""
        self._timeout_s = timeout_s
        super().__init__(self.connection, runtime.current().monotonic() + timeout_s, ANSWER_BYTES)

    def readinto(self, buffer: Any) -> int:
        try:
            return super().readinto(buffer)
        except ReplyTooLarge:
            raise AnswerCutOff(
                msg(
                    "the answer of {peer} is larger than {limit} KiB",
                    peer=self._peer,
                    limit=ANSWER_BYTES >> 10,
                ),
                msg("check the address and port of the alert"),
            ) from None
        except TimeoutError:
            raise AnswerCutOff(
                msg("{peer} has not answered within {timeout_s:g} s", peer=self._peer, timeout_s=self._timeout_s)
            ) from None
