"""Reads and removes files on the host that a zone or an application's user controls.

No function follows a link to a file that the link's owner cannot reach. system/_untrusted.py has the limits.
"""

import contextlib
import errno
import os
import stat
from collections.abc import Iterator
from typing import NamedTuple

from sundog.messages import msg
from sundog.system._untrusted import START_BYTES

MAX_LINKS = 40
#: Without O_PATH, opening a directory needs the right to list it.
_DIRECTORY_FLAGS = getattr(os, "O_PATH", os.O_RDONLY) | getattr(os, "O_DIRECTORY", 0) | os.O_NOFOLLOW | os.O_NONBLOCK


class NotRegularFile(OSError):
    """The path leads to a directory, a FIFO, a socket or a device."""

    def __init__(self, path: str) -> None:
        super().__init__(errno.EINVAL, msg("it is not a regular file"), path)


class LinkRefused(PermissionError):
    """A user's link leads to a file to which that user has no access."""

    def __init__(self, path: str) -> None:
        super().__init__(errno.EACCES, msg("a user's link leads to a file to which that user has no access"), path)


class _Entry(NamedTuple):
    """A name in an open directory. `users` are those whose links have led there."""

    directory: int
    name: str
    status: os.stat_result
    parent: os.stat_result
    users: set[int]


def read_start(
    path: str, count: int = START_BYTES, trusts_links: bool = False, uid: int = 0
) -> tuple[bytes, os.stat_result]:
    """Return the first `count` bytes of a regular file, and its status. Raises OSError.

    With `trusts_links`, the file may be one of root's, so neither its text nor the error may be shown. The modes must
    also let the user `uid` read it.
    """
    with _open_file(path, trusts_links, uid) as (fd, status):
        return read_open_file(path, fd, count), status


def read_end(path: str, count: int) -> bytes:
    """Return the last `count` bytes of a regular file. Raises OSError."""
    with _open_file(path) as (fd, status):
        os.lseek(fd, max(status.st_size - count, 0), os.SEEK_SET)
        return read_open_file(path, fd, count)


@contextlib.contextmanager
def _open_file(path: str, trusts_links: bool = False, uid: int = 0) -> Iterator[tuple[int, os.stat_result]]:
    with _look_up(os.path.realpath(path) if trusts_links else path, follows_last=True, uid=uid) as entry:
        if not stat.S_ISREG(entry.status.st_mode):
            raise NotRegularFile(path)  # opening a device may already have an effect
        fd = os.open(entry.name, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK | os.O_NOCTTY, dir_fd=entry.directory)
        try:
            status = os.fstat(fd)
            # On Solaris, a user can create a hard link to any file.
            linker = [entry.parent.st_uid] if status.st_nlink > 1 else []
            _require_access(path, status, {*entry.users, *linker}, os.R_OK)
            yield fd, status
        finally:
            os.close(fd)


@contextlib.contextmanager
def open_below(top: str, path: str, flags: int = os.O_RDONLY) -> Iterator[int]:
    """Open a file or directory by its relative path, without following a link, even a new one. Raises OSError."""
    with contextlib.ExitStack() as stack, _naming(f"{top}/{path}"):
        fd = os.open(top, os.O_RDONLY)
        stack.callback(os.close, fd)
        names = path.split("/")
        for number, name in enumerate(names, 1):
            if stat.S_IFMT(os.lstat(name, dir_fd=fd).st_mode) not in (stat.S_IFREG, stat.S_IFDIR, stat.S_IFLNK):
                raise NotRegularFile(path)
            mode = flags if number == len(names) else os.O_RDONLY
            fd = os.open(name, mode | os.O_NOFOLLOW | os.O_NONBLOCK | os.O_NOCTTY, dir_fd=fd)
            stack.callback(os.close, fd)
        yield fd


def read_open_file(path: str, fd: int, count: int) -> bytes:
    """Return at most `count` bytes of a file that was opened with O_NONBLOCK. Raises OSError."""
    if not stat.S_ISREG(os.fstat(fd).st_mode):
        raise NotRegularFile(path)
    return os.read(fd, count)


def remove_file(path: str) -> None:
    """Remove a file, unless a link has led to a directory that the link's owner cannot change. Raises OSError."""
    with _look_up(path, follows_last=False) as entry:
        _require_access(path, entry.parent, entry.users, os.W_OK)
        if entry.parent.st_mode & stat.S_ISVTX and entry.users - {entry.status.st_uid}:
            raise LinkRefused(path)
        os.unlink(entry.name, dir_fd=entry.directory)


@contextlib.contextmanager
def _look_up(path: str, follows_last: bool, uid: int = 0) -> Iterator[_Entry]:
    """Resolve a path one name at a time, so that nobody can replace a directory that has been checked."""
    pending = (path if path.startswith("/") else f"{os.getcwd()}/{path}").split("/")
    users = {uid}
    links = 0
    with contextlib.ExitStack() as stack, _naming(path):

        def enter(name: str, parent: int | None = None) -> int:
            fd = os.open(name, _DIRECTORY_FLAGS, dir_fd=parent)
            stack.callback(os.close, fd)
            return fd

        directory = root = enter("/")
        parent = os.fstat(root)
        unlisted = ""  # directories below `directory` that this process may only search, as on NFS
        while True:
            name = unlisted + (pending.pop(0) or ".")
            _require_access(path, parent, users, os.X_OK)
            status = os.lstat(name, dir_fd=directory)
            if stat.S_ISLNK(status.st_mode) and (pending or follows_last):
                links += 1
                if links > MAX_LINKS:
                    raise OSError(errno.ELOOP, os.strerror(errno.ELOOP))
                users.add(status.st_uid)
                target = os.readlink(name, dir_fd=directory)
                pending[:0] = target.split("/")
                if target.startswith("/"):
                    directory, parent, unlisted = root, os.fstat(root), ""
            elif not pending:
                yield _Entry(directory, name, status, parent, users - {0})
                return
            elif not stat.S_ISDIR(status.st_mode):
                raise NotADirectoryError(errno.ENOTDIR, os.strerror(errno.ENOTDIR))
            elif not os.path.samestat(status, parent):
                try:
                    directory = enter(name, directory)
                    parent, unlisted = os.fstat(directory), ""
                except PermissionError:
                    parent, unlisted = status, f"{name}/"


@contextlib.contextmanager
def _naming(path: str) -> Iterator[None]:
    """Let an error name the whole path instead of one of its parts."""
    try:
        yield
    except OSError as error:
        error.filename = path
        raise


def _require_access(path: str, status: os.stat_result, users: set[int], access: int) -> None:
    """Raise PermissionError unless the mode gives this access to each user. An ACL that gives more is ignored."""
    for uid in users - {0, status.st_uid}:
        if not status.st_mode & access and not (status.st_mode & access << 3 and _is_in_group(uid, status.st_gid)):
            raise LinkRefused(path)


def _is_in_group(uid: int, gid: int) -> bool:
    from sundog.system._accounts import list_groups

    return gid in list_groups(uid)
