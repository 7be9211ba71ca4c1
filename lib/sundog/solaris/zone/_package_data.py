"""Copies and checks the package data (var/pkg) of a zone, whose root user is not trusted.

`pkg -R` runs as root of the global zone. It checks some paths for links before it uses them, but a running zone can
replace a path after that check. The functions here follow no link below a zone's root, even one that has just appeared.
"""

import errno
import os
from collections.abc import Iterator

from sundog.system._untrusted_files import open_below, read_open_file

MAX_COPY_BYTES = 1 << 30
MAX_COPY_DEPTH = 9
MAX_COPY_FILES = 50_000
#: These directories hold caches, or data about a host. pkg needs none of them to plan an update.
_NOT_COPIED = ("cache", "file", "history", "linked", "lost+found")


def copy_package_data(root: str, target: str) -> None:
    """Make `target` an image that has the packages of `root` in its records, but none of their files.

    Raises OSError.
    """
    left_bytes = MAX_COPY_BYTES
    left_files = MAX_COPY_FILES
    pending = ["var/pkg"]
    while pending:
        path = pending.pop()
        with open_below(root, path) as directory, os.scandir(directory) as entries:
            os.makedirs(f"{target}/{path}")
            for entry in entries:
                left_files -= 1
                if left_files < 0 or path.count("/") > MAX_COPY_DEPTH:
                    raise OSError(errno.EFBIG, os.strerror(errno.EFBIG), f"{root}/var/pkg")
                is_package = path.startswith("var/pkg/") and path.endswith("/pkg")
                if entry.is_file(follow_symlinks=False):
                    left_bytes -= _copy_file(root, f"{path}/{entry.name}", target, left_bytes)
                elif entry.is_dir(follow_symlinks=False) and (is_package or entry.name not in _NOT_COPIED):
                    pending.append(f"{path}/{entry.name}")


def _copy_file(root: str, path: str, target: str, max_bytes: int) -> int:
    """Return the size of the copy."""
    with open_below(root, path) as source, open(f"{target}/{path}", "xb") as copy:
        while block := read_open_file(path, source, 1 << 20):
            copy.write(block)
            if copy.tell() > max_bytes:
                raise OSError(errno.EFBIG, os.strerror(errno.EFBIG), f"{root}/{path}")
        return copy.tell()


def find_escaping_link(root: str) -> str:
    """Return a link that leads out of a halted zone from a place where pkg writes without a check, or else "".

    pkg checks the parent directories of packaged files, but not its own data and the account files.
    """
    root = os.path.realpath(root)
    accounts = ("passwd", "shadow", "group", "user_attr", "ftpd", "ftpd/ftpusers")
    paths = [f"{root}/{relative}" for relative in ("var", "var/pkg", "etc", *(f"etc/{name}" for name in accounts))]

    def list_paths() -> Iterator[str]:
        yield from paths
        for parent, directories, files in os.walk(f"{root}/var/pkg"):
            yield from (f"{parent}/{name}" for name in (*directories, *files))

    links = filter(os.path.islink, list_paths())
    return next((link for link in links if not os.path.realpath(link).startswith(f"{root}/")), "")
