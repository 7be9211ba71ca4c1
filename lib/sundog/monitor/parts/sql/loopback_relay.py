"""A loopback relay for drivers that open their own sockets.

It can lead into a zone, and checks a server's first bytes.
"""

import os
import select
import socket
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress

from sundog.errors import SundogError
from sundog.monitor.parts.connection import CheckContext, ServerConnection

#: Raises SundogError if the first bytes belong to another protocol.
Check = Callable[[bytes], None] | None


@contextmanager
def relay(call: CheckContext, host: str, port: int, check: Check) -> Iterator[tuple[str, int]]:
    """Yield the address to connect to.

    The relay listens only within the block; connections last until one side closes.
    """
    errors: list[SundogError] = []
    stop, stopped = socket.socketpair()
    with socket.create_server(("127.0.0.1", 0)) as listener, stopped:

        def accept() -> None:
            while stopped not in select.select([listener, stopped], [], [])[0]:
                client = listener.accept()[0]
                try:
                    threading.Thread(
                        target=_copy, args=(client, call.to(host, port), check, errors), daemon=True
                    ).start()
                except SundogError as error:
                    errors.append(error)
                    client.close()

        acceptor = threading.Thread(target=accept, daemon=True)
        acceptor.start()
        try:
            yield listener.getsockname()
        except Exception:
            if errors:  # the driver only saw its connection close
                raise errors[0] from None
            raise
        finally:
            stop.close()
            acceptor.join()


def _copy(client: socket.socket, conn: ServerConnection, check: Check, errors: list[SundogError]) -> None:
    with conn, client, socket.socket(fileno=os.dup(conn.fileno())) as server, suppress(OSError):
        server.setblocking(True)
        while True:
            for source in select.select([server, client], [], [])[0]:
                data = source.recv(65536)
                if not data:
                    return
                if check and source is server:
                    try:
                        check(data)
                    except SundogError as error:
                        errors.append(error)
                        return
                    check = None
                (server if source is client else client).sendall(data)
