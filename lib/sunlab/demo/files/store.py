#!/usr/bin/python3 -IS
"""The shop's service: serves a page with the host's name, and acknowledges each write after an fsync.

Usage: store.py PORT FILE. GET / returns the page. POST /N appends N to FILE and calls fsync before it responds.
"""

import os
import socket
import sys
import threading

STORE_LOCK = threading.Lock()


def serve_request(connection: socket.socket, store: int, page: bytes) -> None:
    """Serve one request and close the connection. A client that stalls for a second is disconnected."""
    with connection:
        connection.settimeout(1)
        request = b""
        while b"\r\n\r\n" not in request:
            part = connection.recv(4096)
            if not part:
                return
            request += part
        method, path = request.split(b" ", 2)[:2]
        if method == b"POST":
            with STORE_LOCK:
                os.write(store, path.strip(b"/") + b"\n")
                os.fsync(store)
        connection.sendall(b"HTTP/1.0 200 OK\r\nContent-Type: text/plain\r\nConnection: close\r\n\r\n" + page)


def handle_connection(connection: socket.socket, store: int, page: bytes) -> None:
    try:
        serve_request(connection, store, page)
    except (OSError, ValueError) as problem:
        print(f"store: {problem}", file=sys.stderr, flush=True)


def main(port: str, path: str) -> None:
    store = os.open(path, os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o644)
    page = f"{os.uname().nodename}\n".encode()
    listener = socket.socket()
    listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    listener.bind(("", int(port)))
    listener.listen(128)
    while True:
        connection, _ = listener.accept()
        threading.Thread(target=handle_connection, args=(connection, store, page), daemon=True).start()


if __name__ == "__main__":
    main(*sys.argv[1:])
