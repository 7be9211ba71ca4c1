"""Small servers on loopback that say what a test wants, once for each connection."""

import socket
import threading
from contextlib import contextmanager
from typing import Any, Callable, Iterator

Act = Callable[[socket.socket], None]


def says(*lines: bytes) -> Act:
    """One line at once, then one for each that comes."""

    def act(line: socket.socket) -> None:
        with line.makefile("rb") as heard:
            for said in lines:
                line.sendall(said)
                heard.readline()

    return act


def answers(text: bytes) -> Act:
    """To an HTTP request: `text`, and an end."""

    def act(line: socket.socket) -> None:
        with line.makefile("rb") as heard:
            while heard.readline().strip():
                pass
            line.sendall(text)

    return act


def keeps_silent(line: socket.socket) -> None:
    while line.recv(4096):
        pass


def hangs_up(line: socket.socket) -> None:
    line.recv(4096)


def goes_on_for_ever(line: socket.socket) -> None:
    while True:
        line.sendall(b"x" * 65536)


def page(body: bytes, status: str = "200 OK", *more: str) -> bytes:
    head = "\r\n".join([f"HTTP/1.1 {status}", f"Content-Length: {len(body)}", *more, "", ""])
    return head.encode() + body


@contextmanager
def server(act: Act, context: Any = None, port: int = 0) -> Iterator[int]:
    """The port of one; by TLS with an SSLContext. `port`: a certain one."""
    open_lines: list[socket.socket] = []

    def serve(line: socket.socket) -> None:
        try:
            with context.wrap_socket(line, server_side=True) if context else line as ready:
                act(ready)
        except OSError:
            pass  # the client went away

    def accept() -> None:
        while True:
            try:
                line, _ = listener.accept()
            except OSError:
                return
            open_lines.append(line)
            threading.Thread(target=serve, args=(line,), daemon=True).start()

    with socket.create_server(("127.0.0.1", port)) as listener:
        taker = threading.Thread(target=accept, daemon=True)
        taker.start()
        try:
            yield listener.getsockname()[1]
        finally:
            listener.shutdown(socket.SHUT_RDWR)
            taker.join()
            for line in open_lines:
                line.close()
