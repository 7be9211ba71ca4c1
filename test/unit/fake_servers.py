"""Small scripted servers on loopback. A handler runs once for each connection."""

import socket
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

Handler = Callable[[socket.socket], None]


def sends_lines(*lines: bytes) -> Handler:
    """Return a handler that sends the first line at once, and each further line after receiving one."""

    def act(sock: socket.socket) -> None:
        with sock.makefile("rb") as reader:
            for reply in lines:
                sock.sendall(reply)
                reader.readline()

    return act


def sends_http_response(text: bytes) -> Handler:
    """Return a handler that reads an HTTP request, sends `text` and closes the connection."""

    def act(sock: socket.socket) -> None:
        with sock.makefile("rb") as reader:
            while reader.readline().strip():
                pass
            sock.sendall(text)

    return act


def stays_silent(sock: socket.socket) -> None:
    while sock.recv(4096):
        pass


def closes_connection(sock: socket.socket) -> None:
    sock.recv(4096)


def sends_forever(sock: socket.socket) -> None:
    while True:
        sock.sendall(b"x" * 65536)


def http_response(body: bytes, status: str = "200 OK", *more: str) -> bytes:
    head = "\r\n".join([f"HTTP/1.1 {status}", f"Content-Length: {len(body)}", *more, "", ""])
    return head.encode() + body


@contextmanager
def fake_server(act: Handler, context: Any = None, port: int = 0) -> Iterator[int]:
    """Run a server and yield its port. An SSLContext enables TLS, and `port` selects a specific port."""
    connections: list[socket.socket] = []

    def serve(sock: socket.socket) -> None:
        try:
            with context.wrap_socket(sock, server_side=True) if context else sock as ready:
                act(ready)
        except OSError:
            pass  # the client went away

    def accept() -> None:
        while True:
            try:
                sock, _ = listener.accept()
            except OSError:
                return
            connections.append(sock)
            threading.Thread(target=serve, args=(sock,), daemon=True).start()

    with socket.create_server(("127.0.0.1", port)) as listener:
        acceptor = threading.Thread(target=accept, daemon=True)
        acceptor.start()
        try:
            yield listener.getsockname()[1]
        finally:
            listener.shutdown(socket.SHUT_RDWR)
            acceptor.join()
            for sock in connections:
                sock.close()
