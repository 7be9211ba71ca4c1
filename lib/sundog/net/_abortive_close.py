"""Keeps TCP from delivering a request after its sender has given up, or has been killed.

After an ordinary close, the kernel sends the remaining data when the network returns, possibly after a newer request.
With a linger time of zero, it discards that data, and resets the connection.
"""

import contextlib
import socket
import struct
from collections.abc import Iterator


def set_abortive_close(connection: socket.socket, is_abortive: bool = True) -> None:
    with contextlib.suppress(OSError):  # the connection has ended already
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", is_abortive, 0))


@contextlib.contextmanager
def discard_if_abandoned(connection: socket.socket) -> Iterator[None]:
    """Send a request and read its reply in this block. A close is abortive unless the block has ended normally."""
    set_abortive_close(connection)
    yield
    set_abortive_close(connection, False)
