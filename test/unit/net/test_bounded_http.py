"""HTTP requests to a local server that is slow, verbose or breaks off."""

import contextlib
import socket
import threading
import time
from http.client import HTTPConnection
from itertools import chain, repeat

import pytest

from sundog.net import bounded_http

OK = b"HTTP/1.1 200 OK\r\n"


def fetch(pieces, pause_s=0.0, within_s=30.0):
    def serve():
        with contextlib.suppress(OSError), listener.accept()[0] as client:
            client.recv(4096)
            for piece in pieces:
                client.sendall(piece)
                time.sleep(pause_s)

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=serve, daemon=True).start()
        connection = HTTPConnection(*listener.getsockname())
        try:
            return bounded_http.request(connection, "GET", "/", {}, deadline=time.monotonic() + within_s, max_bytes=4)
        finally:
            assert connection.sock is None


@pytest.mark.parametrize(
    ("sent", "expected"),
    [
        (OK + b"Content-Length: 4\r\n\r\nbody", (200, b"body", False, 0)),
        (OK + b"Content-Length: 6\r\n\r\nbodies", (200, b"bodi", True, 0)),
        (OK + b"Content-Length: 4\r\n\r\nb", (200, b"b", False, 3)),
        (OK + b"Transfer-Encoding: chunked\r\n\r\n2\r\nbo\r\n2\r\ndy\r\n0\r\n\r\n", (200, b"body", False, 0)),
        (b"HTTP/1.1 103 Early Hints\r\n\r\n" + OK + b"\r\nbody", (200, b"body", False, 0)),
        (b"HTTP/1.1 302 Found\r\nLocation: /other\r\n\r\n", (302, b"", False, 0)),
    ],
)
def test_final_reply_says_whether_it_is_complete(sent, expected):
    reply = fetch([sent])
    assert (reply.status, reply.body, reply.is_too_large, reply.missing_bytes) == expected


def test_reply_that_trickles_in_ends_at_the_deadline():
    with pytest.raises(socket.timeout):
        fetch(chain([OK], repeat(b"x")), pause_s=0.02, within_s=0.2)


def test_endless_interim_replies_end_at_the_size_limit():
    with pytest.raises(bounded_http.ReplyTooLarge):
        fetch(repeat(b"HTTP/1.1 102 Processing\r\nPadding: " + b"x" * 50000 + b"\r\n\r\n"))


def test_request_that_has_timed_out_does_not_arrive_later():
    """A fence device would power off a host that has rejoined meanwhile. Here a full window delays the request."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        connection = HTTPConnection(*listener.getsockname())
        connection.connect()
        connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 1 << 20)
        with listener.accept()[0] as server:
            with pytest.raises(socket.timeout):
                deadline = time.monotonic() + 0.2
                bounded_http.request(connection, "POST", "/", {}, b"x" * 150_000, deadline=deadline, max_bytes=4)
            with pytest.raises(ConnectionResetError):
                while server.recv(1 << 16):
                    pass
