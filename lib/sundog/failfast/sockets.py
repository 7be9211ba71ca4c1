"""Binds the datagram sockets of failfast and the coordinator in a directory that only root can access.

Any user of illumos could send to a socket in /var/run/sundog itself. The coordinator finds failfast's socket through a
symbolic link there.
"""

from __future__ import annotations

import _socket
import os

from sundog.directories import make_run_directory

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable

COORDINATOR = "coordinator"


def create_standard_socket(family: int, kind: int) -> _socket.socket:
    """Return a `socket.socket`. failfast itself uses `_socket.socket`, and so avoids this import."""
    import socket

    return socket.socket(family, kind)


def bind_privately(
    path: str, create_socket: Callable[[int, int], _socket.socket] = create_standard_socket
) -> tuple[_socket.socket, str]:
    """Bind a socket with the name of `path` in the private directory beside it. Return the socket and its path.

    Raises OSError.
    """
    private_path = _private_path(path)
    remove_if_exists(private_path)
    sock = create_socket(_socket.AF_UNIX, _socket.SOCK_DGRAM)
    sock.setblocking(False)
    try:
        sock.bind(private_path)
    except OSError:
        sock.close()
        raise
    return sock, private_path


def publish(path: str, private_path: str) -> None:
    """Atomically make `path` a link to the socket `private_path`, so that no sender finds it missing. Raises
    OSError.
    """
    new = f"{private_path}.link"
    remove_if_exists(new)
    os.symlink(private_path, new)
    os.replace(new, path)


def remove_if_exists(path: str) -> None:
    try:
        os.unlink(path)
    except FileNotFoundError:
        pass


def _private_path(path: str) -> str:
    directory, name = os.path.split(os.path.abspath(path))
    return os.path.join(make_run_directory(directory), name)
