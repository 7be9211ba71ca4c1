"""Ports for servers that tests start later, or that must refuse connections.

A port that the kernel picks is free only for the moment: any outgoing connection may get it next. These ports are
below the kernel's range (32768 and up), and each test process has a block of its own.
"""

import errno
import socket
from collections.abc import Iterator
from functools import cache
from itertools import cycle, islice

FIRST = 20000
END = 32000
BLOCK = 500


def can_bind(sock: socket.socket, address) -> bool:
    try:
        sock.bind(address)
    except OSError as error:
        if error.errno != errno.EADDRINUSE:
            raise
        return False
    return True


@cache
def own_block() -> tuple[socket.socket, Iterator[int]]:
    """Reserve a block of ports, and return the socket and the ports. The socket's abstract name holds the block."""
    reservation = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
    for first in range(FIRST, END, BLOCK):
        if can_bind(reservation, f"\0sundog-test-ports-{first}"):
            return reservation, cycle(range(first, first + BLOCK))
    raise RuntimeError("all blocks of ports are reserved by other test processes")


def free_port() -> int:
    """Return a port that is unused for TCP and UDP on every address."""
    for port in islice(own_block()[1], BLOCK):
        with socket.socket() as tcp, socket.socket(type=socket.SOCK_DGRAM) as udp:
            if can_bind(tcp, ("", port)) and can_bind(udp, ("", port)):
                return port
    raise RuntimeError("all ports of this test process are in use")
