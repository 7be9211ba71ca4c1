"""Where failfast and the coordinator bind the datagram sockets by which they talk: in a folder for root alone.

Earlier releases bound both in /var/run/sundog, where any user of illumos could send to them. During an upgrade either
process may still be of such a release. So the coordinator goes on sending to the old name of failfast's socket, which
is now a symbolic link, and whichever process is restarted first moves the other's socket into the private folder.
"""

from __future__ import annotations

import os
import socket
import stat

from sundog.folders import make_run_folder

COORDINATOR = "coordinator"


def bind_privately(path: str) -> tuple[socket.socket, str]:
    """Bind a socket that has the name of `path` in the private folder beside it; also return where. Raises OSError."""
    hidden = _private_path(path)
    remove(hidden)
    sock = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
    sock.setblocking(False)
    try:
        sock.bind(hidden)
    except OSError:
        sock.close()
        raise
    return sock, hidden


def publish(path: str, hidden: str) -> None:
    """Make `path` a link to the socket `hidden` in one step, so that no sender finds it missing. Raises OSError."""
    new = f"{hidden}.link"
    remove(new)
    os.symlink(hidden, new)
    os.replace(new, path)


def hide_earlier(path: str) -> None:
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
            os.replace(moved, path)  # /var/run is full: a socket that nobody reaches would reset the host


def remove(path: str) -> None:
    try:
        os.unlink(path)
    except FileNotFoundError:
        pass


def _private_path(path: str) -> str:
    folder, name = os.path.split(os.path.abspath(path))
    return os.path.join(make_run_folder(folder), name)
