"""One HTTP request whose reply is limited in time and size. Redirects are never followed.

A socket's timeout starts again with every byte, so it never ends a reply that trickles in. Here each read gets only the
time that is left. That needs no thread, which a host with a full process table could not start.
"""

import contextlib
import io
import socket
from collections.abc import Mapping
from http import HTTPStatus
from http.client import HTTPConnection, HTTPMessage, HTTPResponse
from typing import Any, NamedTuple

from sundog.messages import msg
from sundog.net._abortive_close import discard_if_abandoned
from sundog.polling import time_left

#: The room for headers, interim replies and the framing of chunks.
_MAX_OVERHEAD_BYTES = 1 << 20


class ReplyTooLarge(OSError):
    """The peer has sent more than the reader accepts."""


class HttpReply(NamedTuple):
    status: int
    reason: str
    headers: HTTPMessage
    body: bytes
    is_too_large: bool  # `body` is only the beginning
    missing_bytes: int  # the server closed the connection this far before its Content-Length


class BoundedReader(io.RawIOBase):
    """Reads from a socket. Raises `socket.timeout` at the deadline, and `ReplyTooLarge` after `max_bytes`."""

    def __init__(self, connection: socket.socket, deadline: float, max_bytes: int) -> None:
        self.connection = connection
        self._deadline = deadline
        self._bytes_left = max_bytes

    def makefile(self, *_: object) -> io.BufferedReader:
        """Return a buffered reader, as http.client and smtplib ask of a socket."""
        return io.BufferedReader(self)

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        if self._bytes_left <= 0:
            raise ReplyTooLarge(msg("the reply is too large"))
        usual_timeout_s = self.connection.gettimeout()
        self.connection.settimeout(socket_timeout_s(self._deadline))
        try:
            count = self.connection.recv_into(buffer, min(len(buffer), self._bytes_left))
        finally:
            self.connection.settimeout(usual_timeout_s)
        self._bytes_left -= count
        return count


def request(
    connection: HTTPConnection,
    method: str,
    path: str,
    headers: Mapping[str, str],
    body: bytes | str | None = None,
    *,
    deadline: float,
    max_bytes: int,
) -> HttpReply:
    """Send a request, return the reply whatever its status, and close the connection.

    `deadline` is a time of the monotonic clock. If the connection is not open yet, the lookup of the host name has no
    limit, and connecting and the TLS handshake each get the whole time. Raises OSError, HTTPException or ValueError.
    """
    with contextlib.closing(connection):
        if connection.sock is None:
            connection.timeout = socket_timeout_s(deadline)
            connection.connect()
        connection.sock.settimeout(socket_timeout_s(deadline))
        reader = BoundedReader(connection.sock, deadline, max_bytes + _MAX_OVERHEAD_BYTES)
        with discard_if_abandoned(connection.sock):
            connection.request(method, path, body, dict(headers))
            response = read_head(reader, method)
        with response:
            data = response.read(max_bytes + 1)
            is_too_large = len(data) > max_bytes
            missing_bytes = 0 if is_too_large else response.length or 0
    return HttpReply(response.status, response.reason, response.msg, data[:max_bytes], is_too_large, missing_bytes)


def send_request(sink: Any, method: str, path: str, headers: Mapping[str, str], body: bytes | None = None) -> None:
    """Write a request to an open connection, for a caller that reads the reply itself, with `read_head`.

    `sink` has `sendall`, and enforces the limits. `headers` includes Host. Raises OSError, HTTPException or ValueError.
    """
    writer = HTTPConnection("")
    writer.sock = sink
    writer.request(method, path, body, {name: value.encode() for name, value in headers.items()})


def read_head(source: Any, method: str = "GET") -> HTTPResponse:
    """Read the status and headers of the final reply. `source` has `makefile`, and enforces the limits."""
    response = HTTPResponse(source, method=method)
    try:
        response.begin()
        # http.client skips only status 100 of the interim replies.
        while response.status < 200 and response.status != HTTPStatus.SWITCHING_PROTOCOLS:
            response.headers = None  # type: ignore[assignment]  # otherwise begin() does nothing
            response.begin()
    except BaseException:
        response.close()  # Python 3.13 prints a traceback if it collects the response's file first
        raise
    return response


def socket_timeout_s(deadline: float) -> float:
    """Return the time that is left, or raise `socket.timeout`."""
    left_s = time_left(deadline)
    if left_s <= 0:
        raise TimeoutError(msg("timed out"))
    return left_s
