"""The connection between the inviting and the joining host: one JSON object per line, over TLS.

The certificate is temporary, and proves nothing by itself: see joining/authentication.py.
"""

import select
import ssl
import time
from typing import Any

from sundog.config.size_limits import MAX_MESSAGE_BYTES
from sundog.errors import SundogError
from sundog.json_lines import LineBuffer, MalformedLine, decode_line, encode_line
from sundog.message_codec import KEY, attach, restore
from sundog.messages import msg, strerror
from sundog.text import printable, shorten_message

PORT = 3123  # TCP; open only while 'sundog invite' runs
SECOND_PORT = PORT + 1  # used if the console, which has the same default, listens on PORT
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
        self._lines = LineBuffer()

    def send(self, **message: Any) -> None:
        line = encode_line(attach(message))
        if len(line) > MAX_SHORT_MESSAGE_BYTES:
            line = encode_line(message)  # the IDs must not push a message over the peer's limit
        try:
            self.sock.settimeout(_SEND_TIMEOUT_S)
            self.sock.sendall(line)
        except OSError as error:
            raise _connection_error(error) from None

    def receive(self, within_s: float, max_bytes: int = MAX_LONG_MESSAGE_BYTES) -> JoinMessage:
        """Return the next message, which must arrive completely within `within_s`."""
        deadline = time.monotonic() + within_s

        def receive_chunk() -> bytes:
            remaining_s = deadline - time.monotonic()
            if remaining_s <= 0:
                raise TimeoutError
            self.sock.settimeout(remaining_s)
            return self.sock.recv(65536)

        try:
            return decode_line(self._lines.read_line(receive_chunk, max_bytes))
        except TimeoutError:
            raise JoinConnectionLost(
                msg("the other host has sent nothing for {within_s:.0f} s", within_s=within_s)
            ) from None
        except OSError as error:
            raise _connection_error(error) from None
        except EOFError:
            raise JoinConnectionLost(msg("the other host has ended the connection")) from None
        except MalformedLine:
            raise JoinConnectionLost(msg("the other host does not follow Sundog's join protocol")) from None

    def check_alive(self) -> None:
        """Check that a peer that should be waiting has neither disconnected nor sent anything."""
        if select.select([self.sock], [], [], 0)[0]:
            self.receive(_SEND_TIMEOUT_S, MAX_SHORT_MESSAGE_BYTES)
            raise JoinConnectionLost(msg("the other host sent an unexpected message"))

    def close(self) -> None:
        self.sock.close()


def printable_field(message: JoinMessage, key: str) -> str:
    """Return a text field of a peer's message, shortened and safe to show on a terminal."""
    text = restore({key: str(message.get(key, "")), KEY: message.get(KEY)})[key]
    return shorten_message(printable(text), 1000)


def _connection_error(error: OSError) -> JoinConnectionLost:
    return JoinConnectionLost(msg("the connection to the other host broke: {error}", error=strerror(error)))
