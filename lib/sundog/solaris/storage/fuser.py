"""Finds the processes that use a file system with fuser(8), and their command names with ps(1)."""

import re
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from sundog.errors import SundogError
from sundog.messages import msg
from sundog.system import host_speed
from sundog.system._answers import require_end
from sundog.system.run import CommandFailed, Run

FUSER = "/usr/sbin/fuser"
PS = "/usr/bin/ps"
QUERY_TIMEOUT_S = 20.0
_NAMES_TIMEOUT_S = 3.0
#: The usage letters and the user of a process, as in "co(ann)" (fuser.c, report_process).
_PROCESS_ENTRY = re.compile(r"([a-z]*)\(([^)]*)\)")
#: Nothing follows the letters if the user has no name, so only their fixed order shows where the next entry begins.
_ORDERED_ENTRY = re.compile(r"(c?r?t?o?m?y?a?n?)(?:\(([^)]*)\))?")
#: A kernel module, or an error.
_NO_PROCESS = re.compile(r"\[[^]]*\]|fuser: .*")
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
    result = run([FUSER, "-cu", *mountpoints], timeout_s=host_speed.scale(_NAMES_TIMEOUT_S))
    if result.timed_out:  # the names of the users may come from a name service that hangs
        result = run([FUSER, "-c", *mountpoints], timeout_s=host_speed.scale(QUERY_TIMEOUT_S))
    # The status is 1 for such a path, but also if fuser runs out of memory before it prints the next (fuser.c, main).
    has_given_up = result.rc != 0 and bool(result.err) and f"{mountpoints[-1]}:" not in result.err
    if result.timed_out or result.rc < 0 or has_given_up:
        raise CommandFailed(result)
    pids = [int(word) for word in result.out.split() if word.isdigit()]
    usage = {
        mountpoint: text
        for mountpoint, _, rest in (line.partition(": ") for line in result.err.splitlines())
        if (text := _NO_PROCESS.sub("", rest).strip()) and mountpoint != "fuser"
    }
    users = _match_entries(pids, usage)
    if users is None:
        busy = [mountpoint for mountpoint in mountpoints if mountpoint in usage] or mountpoints[:1]
        if len(busy) > 1:
            users = [user for mountpoint in dict.fromkeys(busy) for user in find_processes(run, [mountpoint])]
        else:
            users = [FileSystemUser(pid, "", busy[0], _describe_usage("")) for pid in pids]
    processes: dict[int, FileSystemUser] = {}
    for user in users:
        processes.setdefault(user.pid, user)
    return list(processes.values())


def _match_entries(pids: Sequence[int], usage: Mapping[str, str]) -> list[FileSystemUser] | None:
    """Pair the pids with the entries of each mount point. Return None if the entries cannot be told apart."""
    for pattern in (_PROCESS_ENTRY, _ORDERED_ENTRY):
        entries = [(place, *entry) for place, text in usage.items() for entry in pattern.findall(text) if any(entry)]
        if len(entries) == len(pids):
            return [
                FileSystemUser(pid, login, place, _describe_usage(letters))
                for pid, (place, letters, login) in zip(pids, entries)
            ]
    return None


def _describe_usage(letters: str) -> str:
    return next((text for letter, text in _USAGE_BY_LETTER.items() if letter in letters), msg("uses"))


def select_interactive(run: Run, pids: Sequence[int]) -> list[int]:
    """Return the processes that have a controlling terminal. Raises CommandFailed."""
    if not pids:
        return []
    result = run([PS, "-o", "pid=", "-o", "tty=", "-p", ",".join(map(str, pids))], timeout_s=QUERY_TIMEOUT_S)
    if require_end(result).rc and result.err:  # ps fails silently if all of them have exited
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
