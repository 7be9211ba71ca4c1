"""Binds the datagram sockets of failfast and the coordinator in a directory that only root can access.

Earlier releases bound both in /var/run/sundog, where any user of illumos could send to them. During an upgrade, either
process may still run such a release. So the coordinator keeps sending to the old name of failfast's socket, which is
now a symbolic link, and the process that is restarted first moves the other's socket into the private directory.
"""

from __future__ import annotations

import _socket
import os
import stat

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


def hide_legacy_socket(path: str) -> None:
    """If an earlier release has bound a socket at `path`, move it out of users' reach and leave a link.

    The socket keeps working, because a sender finds it by its file and not by the name that it was bound to. Its owner
    may be restarted at the same moment: a link that the new process publishes is never replaced here, and it still
    leads to that process if it is moved in place of the socket. Raises OSError.
    """
    moved = f"{_private_path(path)}.earlier"
    try:
        if stat.S_ISSOCK(os.lstat(path).st_mode):
            os.replace(path, moved)
    except FileNotFoundError:
        pass
    if os.path.lexists(moved) and not os.path.lexists(path):
        try:
            os.symlink(moved, path)
        except FileExistsError:
            pass
        except OSError:
            os.replace(moved, path)  # /var/run is full, and an unreachable socket would cause a host reset


def remove_if_exists(path: str) -> None:
    try:
        os.unlink(path)
    except FileNotFoundError:
        pass


def _private_path(path: str) -> str:
    directory, name = os.path.split(os.path.abspath(path))
    return os.path.join(make_run_directory(directory), name)
