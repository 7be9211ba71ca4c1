"""Reads and validates the pid file of a server that an `exec` resource starts.

The server writes the file, unless it is the start command itself (`background`). A pid counts only while that process
belongs to the resource's unit. A stale file therefore never makes a resource look healthy, and no
unrelated process gets a signal.
"""

import contextlib
import os
import re
import time
from typing import NamedTuple

from sundog import platforms
from sundog.kinds import CommandStatus
from sundog.messages import join, msg, strerror
from sundog.platforms.processes import is_process_alive
from sundog.resource.parts import unit_processes
from sundog.solaris import process_contracts
from sundog.system import _untrusted_files
from sundog.system.run import CommandFailed, Run

_MAX_BYTES = 64  # bytes that are read
_POLL_INTERVAL_S = 0.05
_MAX_LISTING_INTERVAL_S = 2.0
_CLOCK_SKEW_S = 30.0  # between this host's clock and that of a file server
_ELAPSED = re.compile(r"(?:(\d+)-)?(?:(\d+):)?(\d+):(\d+)")  # ps -o etime: [[dd-]hh:]mm:ss


class PidFileContent(NamedTuple):
    """The content of a pid file.

    `pid` is 0 if the file names no process, and `problem` then gives the reason. `version` changes with every write.
    """

    pid: int
    problem: str = ""
    version: tuple[int, int] | None = None
    has_more: bool = False  # the file has more lines, as PostgreSQL's does


def read_pidfile(path: str) -> PidFileContent:
    """Read the pid on the file's first line. Raises OSError if the file exists but cannot be read."""
    try:
        data, status = _untrusted_files.read_start(path, _MAX_BYTES)
    except (FileNotFoundError, NotADirectoryError):
        return PidFileContent(0, msg("pid file {path} does not exist", path=path))
    except _untrusted_files.NotRegularFile:
        return PidFileContent(0, msg("pid file {path} is not a regular file", path=path))
    return parse_pidfile(path, data, (status.st_ino, status.st_mtime_ns))


def _read_through_links(path: str) -> PidFileContent:
    """Like `read_pidfile`, but the user who deploys a server may own a link on the way, and yet not read the file.

    Such a file counts only while it names a running process, which ps(1) shows to that user too.
    """
    try:
        return read_pidfile(path)
    except _untrusted_files.LinkRefused as refusal:
        with contextlib.suppress(OSError):
            data, status = _untrusted_files.read_start(path, _MAX_BYTES, trusts_links=True)
            content = parse_pidfile(path, data, (status.st_ino, status.st_mtime_ns))
            if content.pid and is_process_alive(content.pid):
                return content
        return PidFileContent(0, join(": ", [path, strerror(refusal)]))


def parse_pidfile(path: str, data: bytes, version: tuple[int, int] | None = None) -> PidFileContent:
    first, _, rest = data[:_MAX_BYTES].lstrip().partition(b"\n")
    number = first.strip()
    if not number.isdigit() or not 0 < int(number) < 2**31:
        return PidFileContent(0, msg("pid file {path} does not begin with a process id", path=path), version)
    return PidFileContent(int(number), "", version, bool(rest.strip()))


def find_main_process(run: Run, fmri: str, path: str) -> PidFileContent:
    """Like `read_pidfile`, but accept only a running process of the instance. Raises OSError, CommandFailed."""
    content = _read_through_links(path)
    if content.pid and (content.pid == os.getpid() or content.pid not in unit_processes.list_members(run, fmri)):
        problem = (
            msg(
                "pid file {path} names process {pid}, which was not started by this resource",
                path=path,
                pid=content.pid,
            )
            if is_process_alive(content.pid)
            else msg("pid file {path} names process {pid}, which is not running", path=path, pid=content.pid)
        )
        return content._replace(
            pid=0,
            problem=problem,
        )
    return content


def remove_if_reused(run: Run, fmri: str, path: str) -> None:
    """Remove the file if its pid now belongs to a process that started after the file was written, as after a reboot.

    A start script would mistake that process for its server, and a stop script would kill it. Raises OSError,
    SundogError.
    """
    content = _read_through_links(path)
    if not content.pid or content.has_more or content.version is None or not is_process_alive(content.pid):
        return
    asked_at = time.time()
    result = run(
        [process_contracts.PS, "-o", "etime=", "-p", str(content.pid)], timeout_s=process_contracts.QUERY_TIMEOUT_S
    )
    if result.timed_out:
        raise CommandFailed(result)
    elapsed = _ELAPSED.fullmatch(result.out.strip())
    if elapsed is None:
        return
    age_s = sum(int(number or 0) * unit_s for number, unit_s in zip(elapsed.groups(), (86400, 3600, 60, 1)))
    is_younger = asked_at - age_s > content.version[1] / 1e9 + _CLOCK_SKEW_S
    if (
        is_younger
        and content.pid not in unit_processes.list_members(run, fmri)
        and _read_through_links(path) == content
    ):
        _untrusted_files.remove_file(path)


def remove_if_stale(path: str) -> PidFileContent:
    """Remove a stale pid file, which makes many start scripts refuse, and return the content that remains.

    A file with anything but the pid of an exited process may be a lock or a wrong path, and is kept. Raises OSError.
    """
    content = _read_through_links(path)
    if content.pid and not content.has_more and not is_process_alive(content.pid):
        with contextlib.suppress(OSError):
            _untrusted_files.remove_file(path)
    return _read_through_links(path)


def wait_until_written(run: Run, fmri: str, path: str, stale: PidFileContent, deadline: float) -> None:
    """Wait until the file is rewritten and names a process of the instance. Raises CommandStatus, OSError."""
    version = stale.version
    list_at = 0.0
    pause_s = _POLL_INTERVAL_S
    while True:
        now = time.monotonic()
        content = _read_through_links(path)
        if content.version != version or now >= min(list_at, deadline):
            has_processes = bool(unit_processes.signal_members(run, fmri))
            content = find_main_process(run, fmri, path)
            if content.pid and (content.version, content.pid) != (stale.version, stale.pid):
                return
            if not has_processes or now >= deadline:
                log_command = platforms.current().commands.show_log(fmri.rpartition("/")[2])
                raise not_written_error(path, content, has_processes, log_command)
            version = content.version
            pause_s = min(2 * pause_s, _MAX_LISTING_INTERVAL_S)
            list_at = time.monotonic() + pause_s
        time.sleep(_POLL_INTERVAL_S)


def not_written_error(path: str, content: PidFileContent, has_processes: bool, log_command: str) -> CommandStatus:
    problem = content.problem or msg("pid file {path} was not rewritten", path=path)
    return CommandStatus(
        msg("{problem}, and the start timed out", problem=problem)
        if has_processes
        else msg("{problem}, and all its processes have exited", problem=problem),
        msg("see the log of this instance ({command}); correct pidfile, or raise timeout", command=log_command),
    )
