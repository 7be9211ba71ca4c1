"""The pid file of a server that an `exec` starts.

The server writes the file; Sundog never does. A number in it counts only while that process is in a contract of the
resource's instance. So a stale file never makes a resource look healthy, and no other process gets a signal.
"""

import contextlib
import os
import re
import stat
import time
from typing import NamedTuple, Optional

from sundog.kinds import CommandStatus
from sundog.solaris import contract
from sundog.solaris.run import Run

_LONGEST = 64  # bytes that are read
_PAUSE_S = 0.05
_LONGEST_LISTING_PAUSE_S = 2.0
_SKEW_S = 30.0  # between this host's clock and that of a file server
_ELAPSED = re.compile(r"(?:(\d+)-)?(?:(\d+):)?(\d+):(\d+)")  # ps -o etime: [[dd-]hh:]mm:ss


class Content(NamedTuple):
    """`pid` is 0 if the file names none, and `problem` says why. `version` changes whenever the file is written."""

    pid: int
    problem: str = ""
    version: Optional[tuple[int, int]] = None
    has_more: bool = False  # than the number, as PostgreSQL's file has


def read(path: str) -> Content:
    """The number on its first line. Raises OSError if the file is there and cannot be read."""
    try:
        fd = os.open(path, os.O_RDONLY | os.O_NONBLOCK | os.O_NOCTTY)
    except (FileNotFoundError, NotADirectoryError):
        return Content(0, f"pid file {path} does not exist")
    try:
        found = os.fstat(fd)
        if not stat.S_ISREG(found.st_mode):
            return Content(0, f"pid file {path} is not a regular file")
        first, _, rest = os.read(fd, _LONGEST).lstrip().partition(b"\n")
    finally:
        os.close(fd)
    version = (found.st_ino, found.st_mtime_ns)
    number = first.strip()
    if not number.isdigit() or not 0 < int(number) < 2**31:
        return Content(0, f"pid file {path} does not begin with a process id", version)
    return Content(int(number), "", version, bool(rest.strip()))


def main_process(run: Run, fmri: str, path: str) -> Content:
    """As `read`, but only a running process of the instance counts. Raises OSError, CommandFailed."""
    found = read(path)
    if found.pid and (found.pid == os.getpid() or found.pid not in contract.members(run, fmri)):
        what = "was not started by this resource" if contract.exists(found.pid) else "does not run"
        return found._replace(pid=0, problem=f"pid file {path} names process {found.pid}, which {what}")
    return found


def remove_if_reused(run: Run, fmri: str, path: str) -> None:
    """Remove a file whose number now belongs to a process that began after it was written, as after a reboot.

    A start script would take that process for its server, and a stop script would kill it. Raises OSError, SundogError.
    """
    found = read(path)
    if not found.pid or found.has_more or found.version is None or not contract.exists(found.pid):
        return
    asked_at = time.time()
    elapsed = _ELAPSED.fullmatch(
        run([contract.PS, "-o", "etime=", "-p", str(found.pid)], timeout_s=contract.LOOK_S).out.strip()
    )
    if elapsed is None:
        return
    age_s = sum(int(number or 0) * unit_s for number, unit_s in zip(elapsed.groups(), (86400, 3600, 60, 1)))
    is_younger = asked_at - age_s > found.version[1] / 1e9 + _SKEW_S
    if is_younger and found.pid not in contract.members(run, fmri) and read(path) == found:
        os.unlink(path)


def remove_if_stale(path: str) -> Content:
    """Before a start: many start scripts refuse while the file exists. Returns what is left. Raises OSError.

    A file that holds anything but the number of an ended process may be a lock or a wrong path, and stays.
    """
    found = read(path)
    if found.pid and not found.has_more and not contract.exists(found.pid):
        with contextlib.suppress(OSError):
            os.unlink(path)
    return read(path)


def wait_until_written(run: Run, fmri: str, path: str, stale: Content, deadline: float) -> None:
    """Until the file is written anew and names a process of the instance. Raises CommandStatus, OSError."""
    version = stale.version
    list_at = 0.0
    pause_s = _PAUSE_S
    while True:
        now = time.monotonic()
        found = read(path)
        if found.version != version or now >= min(list_at, deadline):
            has_processes = bool(contract.left(run, fmri))
            found = main_process(run, fmri, path)
            if found.pid and (found.version, found.pid) != (stale.version, stale.pid):
                return
            if not has_processes or now >= deadline:
                when = "when all its processes had ended" if not has_processes else "when its time was over"
                raise CommandStatus(
                    f"{found.problem or f'pid file {path} was not written anew'}, {when}",
                    "see the log of this instance (svcs -L); correct pidfile, or raise timeout",
                )
            version = found.version
            pause_s = min(2 * pause_s, _LONGEST_LISTING_PAUSE_S)
            list_at = time.monotonic() + pause_s
        time.sleep(_PAUSE_S)
