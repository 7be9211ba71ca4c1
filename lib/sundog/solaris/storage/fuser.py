"""Finds the processes that use a file system with fuser(8), and their command names with ps(1)."""

import re
from typing import NamedTuple, Sequence

from sundog.errors import SundogError
from sundog.messages import msg
from sundog.system import host_speed
from sundog.system.run import CommandFailed, Run

FUSER = "/usr/sbin/fuser"
PS = "/usr/bin/ps"
QUERY_TIMEOUT_S = 20.0
#: The usage letters and the user of a process, as in "co(ann)" (fuser.c, report_process).
_PROCESS_ENTRY = re.compile(r"([a-z]*)\(([^)]*)\)")
_USAGE_BY_LETTER = {
    "c": msg("sits in"),
    "o": msg("has a file open in"),
    "t": msg("runs a program of"),
    "m": msg("has mapped a file of"),
    "r": msg("has its root in"),
}


class FileSystemUser(NamedTuple):
    pid: int
    login: str
    place: str
    how: str


def find_processes(run: Run, mountpoints: Sequence[str]) -> list[FileSystemUser]:
    """Return the processes that use any of these mounted file systems, each with the first mount point that it uses.

    Raises CommandFailed if fuser does not finish. A path that is no longer mounted is no error.
    """
    if not mountpoints:
        return []
    result = run([FUSER, "-cu", *mountpoints], timeout_s=host_speed.scale(QUERY_TIMEOUT_S))
    # The status is 1 for such a path, but also if fuser runs out of memory before it prints the next (fuser.c, main).
    has_given_up = result.rc != 0 and bool(result.err) and f"{mountpoints[-1]}:" not in result.err
    if result.timed_out or result.rc < 0 or has_given_up:
        raise CommandFailed(result)
    pids = [int(word) for word in result.out.split() if word.isdigit()]
    entries = [
        (mountpoint, letters, login)
        for line in result.err.splitlines()
        for mountpoint, _, rest in [line.partition(": ")]
        for letters, login in _PROCESS_ENTRY.findall(rest)
    ]
    if len(entries) != len(pids):  # a process belongs to a user without a name
        entries = [(mountpoints[0], "", "")] * len(pids)
    processes: dict[int, FileSystemUser] = {}
    for pid, (mountpoint, letters, login) in zip(pids, entries):
        processes.setdefault(
            pid,
            FileSystemUser(
                pid,
                login,
                mountpoint,
                next((_USAGE_BY_LETTER[letter] for letter in _USAGE_BY_LETTER if letter in letters), msg("uses")),
            ),
        )
    return list(processes.values())


def select_interactive(run: Run, pids: Sequence[int]) -> list[int]:
    """Return the processes that have a controlling terminal. Raises CommandFailed."""
    if not pids:
        return []
    result = run([PS, "-o", "pid=", "-o", "tty=", "-p", ",".join(map(str, pids))], timeout_s=QUERY_TIMEOUT_S)
    if result.timed_out:
        raise CommandFailed(result)
    return [int(row[0]) for row in map(str.split, result.out.splitlines()) if len(row) == 2 and row[1] != "?"]


def command_names(run: Run, pids: Sequence[int]) -> dict[int, str]:
    """Map each pid to its command name, such as "sh". Processes that have exited, or that ps does not list, are
    omitted.
    """
    if not pids:
        return {}
    try:
        result = run([PS, "-o", "pid=", "-o", "comm=", "-p", ",".join(map(str, pids))], timeout_s=QUERY_TIMEOUT_S)
    except SundogError:
        return {}
    rows = (line.split(None, 1) for line in result.out.splitlines())
    # A login shell is named -sh.
    return {int(row[0]): row[1].strip().rpartition("/")[2].lstrip("-") for row in rows if len(row) == 2}
