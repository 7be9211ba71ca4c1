"""The one way to read what a zone or an application's user controls, with limits (docs/reference/untrusted-input.md).

**Output.** system/run.py limits every command by `find_limits`. A command that enters or asks a zone is
limited without its caller's help. The caller chooses other limits by the class of the command line, which passes
through every wrapper of `run`.

**Files of an application or a zone** are read by the scripts here, because a command has a timeout, can run as the
server's user, and follows a zone's links inside that zone.

**Other files on the host** are read by `read_start`, which follows no link to a file that the link's owner cannot read.

Parsing multiplies the size of a text by up to 80. The limits are chosen so that a process grows by less than 10 MB.
"""

import contextlib
import errno
import os
import stat
from typing import Iterator, NamedTuple, Optional, Sequence

from sundog.errors import SundogError
from sundog.messages import msg
from sundog.text import clean, format_bytes

#: Enough for a pid file, a lock file or a version file.
START_BYTES = 4096
MAX_LINKS = 40
_MAX_NAME_LENGTH = 300


class InputTooLarge(SundogError):
    """A file that a zone or a user controls exceeds its limit."""

    def __init__(self, path: str, limit: str = "") -> None:
        super().__init__(
            msg(
                "{path} cannot be read within the limit of {limit}",
                path=clean(path, _MAX_NAME_LENGTH),
                limit=limit or format_bytes(Files.MAX_BYTES),
            ),
            msg("make the file, and those that are read with it, smaller"),
        )


# ---- the output of commands


class Reply(tuple[str, ...]):
    """A command line whose output is untrusted, and is parsed.

    The command is killed when both of its streams together reach `MAX_BYTES`. Of each, the first and the last
    `KEPT_BYTES` are kept.
    """

    MAX_BYTES = 128 << 10
    KEPT_BYTES = MAX_BYTES


class Listing(Reply):
    """A command line whose output may be long. Its parser must keep a limited number of items, and not split it."""

    MAX_BYTES = 1 << 20
    KEPT_BYTES = MAX_BYTES


class Files(Listing):
    """A command line that prints files. The limit also applies to all files of one configuration together."""

    MAX_BYTES = 512 << 10
    KEPT_BYTES = MAX_BYTES


class Report(Reply):
    """A command line whose exit status counts, such as an operator's. The middle of its output is discarded.

    Its output thus costs no memory. The limit only ends a command that prints without end.
    """

    MAX_BYTES = 256 << 20
    KEPT_BYTES = 32 << 10


class HostListing(Reply):
    """A command line whose output comes from the host, and grows with the number of its datasets or processes."""

    MAX_BYTES = 256 << 20
    KEPT_BYTES = MAX_BYTES


_ASK_ZONES = ("svcs", "svcprop")


def find_limits(argv: Sequence[str], most: Optional[int] = None) -> type[Reply]:
    """Return the class with the limits of a command. `most` is the argument of `run`."""
    if isinstance(argv, Reply):
        return type(argv)
    if most is not None:
        return Report
    program = os.path.basename(argv[0])
    asks_zone = program in _ASK_ZONES and ("-z" in argv or "-Z" in argv)
    return Reply if asks_zone or program == "zlogin" else HostListing


def describe_flood(command: str, argv: Sequence[str]) -> str:
    """Return the problem of a command that was killed for its output. `argv` is that of its result."""
    limit = format_bytes(find_limits(argv).MAX_BYTES)
    return msg("'{command}' printed more than {limit}, and was killed", command=command, limit=limit)


# ---- files that a command reads. Scripts are one line each, because a user's login shell may be csh.

#: Defines `may_read`, which accepts only a regular file. Root follows only a link of root or of the file's owner.
_MAY_READ = (
    'owner() { /bin/ls -ldn$1 "$2" | { read -r mode links uid rest; echo "$uid"; }; }; '
    'may_read() { [ -f "$1" ] && [ -r "$1" ] || return; [ -h "$1" ] && [ -O / ] || return 0; '
    'case $(owner "" "$1") in 0|"$(owner L "$1")") ;; *) return 1;; esac; }; LC_ALL=C; export LC_ALL; '
)
_FOR_EACH_FILE = _MAY_READ + 'count=$1; shift; for f; do may_read "$f" || continue; '
#: These take a number of bytes, and paths. The default tail(1) of Solaris has only the second syntax.
READ_STARTS = _FOR_EACH_FILE + 'dd if="$f" bs=$count count=1 2>/dev/null; done; :'
READ_ENDS = _FOR_EACH_FILE + 'tail -c $count "$f" || tail -${count}c "$f"; done; :'
#: Takes a number of bytes and a shell pattern. Only the null byte can separate the files, because a name may contain
#: any other.
READ_MATCHING = (
    _MAY_READ + 'IFS=; set -- "$1" $2; unset IFS; count=$1; shift; for f; do may_read "$f" || continue; '
    'printf "\\000%s\\000" "$f"; dd if="$f" bs=$count count=1 2>/dev/null | tr "\\000" " "; done; :'
)
#: Takes a number of bytes, a regular expression, and paths. Searches the first 64 MiB of each file. fold(1) keeps an
#: endless line out of the memory of egrep(1).
READ_MATCHING_LINES = (
    _MAY_READ + 'count=$1; words=$2; shift 2; for f; do may_read "$f" || continue; dd if="$f" bs=65536 count=1024; '
    'echo; done 2>/dev/null | tr "\\000" " " | fold -b -w 4096 | egrep -i "$words" 2>/dev/null | '
    "dd obs=4096 2>/dev/null | dd bs=4096 count=$((count / 4096)) 2>/dev/null; :"
)
#: Takes a path. Root stays in the directory that it has checked, to which only links of root or of its owner may lead.
REMOVE_FILE = (
    _MAY_READ + 'd=${1%/*}; cd -P "$d/" || exit; while [ -n "$d" ]; do if [ -h "$d" ]; then '
    'case $(owner "" "$d") in 0|"$(owner "" .)") ;; *) exit 1;; esac; fi; d=${d%/*}; done; rm -f "./${1##*/}"'
)


def split_files(output: str) -> Iterator[tuple[str, str]]:
    """Yield the name and the text of each file in the output of `READ_MATCHING`, unless the name is unprintable."""
    import re

    for file in re.finditer("\0([^\0]*)\0([^\0]*)", output):
        if file[1].isprintable():
            yield file[1], file[2]


# ---- files that this process reads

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

        def enter(name: str, parent: Optional[int] = None) -> int:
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
