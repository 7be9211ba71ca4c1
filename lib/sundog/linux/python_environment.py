"""Checks that systemd can run Sundog from the Python environment in which pip has installed it."""

import hashlib
import os
import pwd
import stat
import sys
from functools import cache
from pathlib import Path

from sundog.errors import SundogError
from sundog.messages import msg
from sundog.system.run import Run

PACKAGE = Path(__file__).resolve().parents[1]
REINSTALL_REMEDY = msg("as root and with umask 022, install Sundog into a virtual environment such as /opt/sundog")
_PROBE_TIMEOUT_S = 60.0
_FIND_PACKAGE = "import os, click, yaml, sundog.version as v; print(os.path.dirname(os.path.realpath(v.__file__)))"


@cache
def package_digest() -> str:
    """Return a digest of the installed code. The version is not enough: a rebuilt package has the same one."""
    digest = hashlib.sha256()
    for path in sorted(PACKAGE.rglob("*.py")):
        digest.update(str(path.relative_to(PACKAGE)).encode() + b"\0" + path.read_bytes())
    return digest.hexdigest()


def require_usable(run: Run) -> None:
    """Raise SundogError unless the units can start this Python, and it then finds this installation."""
    if not sys.executable.isprintable() or any(character in sys.executable for character in "\"'\\$"):
        raise SundogError(
            msg(
                "systemd cannot run {executable}, because the path has a quote, a backslash or a dollar sign",
                executable=sys.executable,
            ),
            REINSTALL_REMEDY,
        )
    result = run([sys.executable, "-I", "-c", _FIND_PACKAGE], timeout_s=_PROBE_TIMEOUT_S)
    if result.out.strip() != str(PACKAGE):
        raise SundogError(
            msg(
                "the services would not find Sundog in {package}, because they ignore PYTHONPATH and 'pip "
                "install --user'",
                package=PACKAGE,
            ),
            REINSTALL_REMEDY,
        )


def find_closed_path() -> str | None:
    """Return a directory or file of this installation that unprivileged accounts cannot read, or None."""
    for file in _list_files():
        for path in (*reversed(file.parents), file):
            needed = stat.S_IROTH if path == file else stat.S_IXOTH
            if not path.stat().st_mode & needed:
                return str(path)
    return None


def describe_closed_path(path: str, user: str) -> str:
    return msg(
        "user {user} cannot run Sundog from {prefix}, because {path} is closed to other users",
        user=user,
        prefix=sys.prefix,
        path=path,
    )


def require_readable_by(user: str) -> None:
    """Raise SundogError if the account of a service could not load Sundog."""
    closed = find_closed_path()
    if closed is not None:
        raise SundogError(describe_closed_path(closed, user), REINSTALL_REMEDY)


def describe_foreign_owner() -> str:
    """Return a warning if a user other than root can change the code that the services run as root, or else ""."""
    for path in dict.fromkeys(path for file in _list_files() for path in (file, *file.parents)):
        status = path.stat()
        if status.st_uid != 0:
            user = _user_name(status.st_uid)
            return msg(
                "{path} belongs to user {user}, who can change the code that Sundog runs as root", path=path, user=user
            )
        is_shared = status.st_mode & stat.S_IWOTH or status.st_mode & stat.S_IWGRP and status.st_gid != 0
        # In a sticky directory, others can only add files. Inside the environment that is enough to add code.
        if is_shared and (not status.st_mode & stat.S_ISVTX or path.is_relative_to(sys.prefix)):
            return msg("{path} is writable by other users, who can change the code that Sundog runs as root", path=path)
    return ""


def _list_files() -> tuple[Path, ...]:
    """Return one file of each part of the installation: the environment, its interpreter, Python's library, Sundog."""
    return Path(sys.executable), Path(sys.executable).resolve(), Path(os.__file__), PACKAGE / "version.py"


def _user_name(uid: int) -> str:
    try:
        return pwd.getpwuid(uid).pw_name
    except KeyError:
        return str(uid)
