"""Finds and signals the processes of one server, without trusting a pid file.

A process belongs to a server if it runs the server's program in the server's working directory, or descends from such a
process. That holds for workers whose parent was killed, and for a database that was started by hand. It does not hold
for a second instance, or for a process that has merely received the pid in a stale file. Contracts cannot serve here,
because a process that zlogin(1) starts gets a contract of its own, which SMF does not manage.
"""

import re
from collections.abc import Callable, Iterable, Sequence
from itertools import islice
from typing import NamedTuple

from sundog.errors import SundogError
from sundog.messages import msg
from sundog.resource.parts.application.shell import SH, ServerShell
from sundog.system import _untrusted
from sundog.system._answers import require_answer, require_rows
from sundog.system.run import CommandFailed

#: illumos prints the line breaks in a program's name, but not those in its arguments (ps.c, print_field). The name is
#: too short for a forged row, and comes first, so that the arguments cannot continue one.
PS = ("/usr/bin/ps", "-e", "-o", "fname=", "-o", "pid=", "-o", "ppid=", "-o", "s=", "-o", "time=", "-o", "args=")
#: ps(1) shortens a program's name to this length.
NAME_LENGTH = 8
_NUMBER = "([0-9]{1,10})"
_ROW = re.compile(
    rf"(?m)^(.{{0,16}}?) +{_NUMBER} +{_NUMBER} +([^\s0-9]) +(?:{_NUMBER}-)?(?:{_NUMBER}:)?{_NUMBER}:{_NUMBER}\b(.*)$"
)
#: Takes a width and a command line of ps(1), whose rows it shortens. The last line is its exit status.
_SHORTEN_ROWS = 'width=$1; shift; { "$@"; echo $?; } | tr -s " " | cut -b 1-$width'
_MAX_ZONE_PROCESSES = 20_000
_FIRST_ROWS_LENGTH = 4096
#: Prints the pids whose /proc entry $1 is the directory $2. On illumos, only the final dot leads to the real directory.
_IN_DIRECTORY = 'entry=$1; directory=$2; shift 2; for p; do [ /proc/$p/$entry/. -ef "$directory" ] && echo $p; done; :'


class ServerProcess(NamedTuple):
    pid: int
    parent: int
    is_stopped: bool  # by a signal or a debugger
    cpu_s: int
    name: str
    arguments: str


def list_processes(shell: ServerShell) -> list[ServerProcess]:
    """Return all processes but zombies. In the global zone, they include those of other zones."""
    rows = (row.groups() for row in _ROW.finditer(_read_table(shell)))
    processes = [
        ServerProcess(int(pid), int(parent), state in "Tt", _seconds(time), name, arguments.strip())
        for name, pid, parent, state, *time, arguments in islice(rows, _MAX_ZONE_PROCESSES if shell.zone else None)
        if state != "Z"
    ]
    if next(rows, None) is not None:
        raise SundogError(
            msg("zone {zone} reports more than {limit} processes", zone=shell.zone, limit=_MAX_ZONE_PROCESSES)
        )
    return processes


def _read_table(shell: ServerShell) -> str:
    """Any user can make the table long with long arguments. That must not keep a server from being checked."""
    try:
        result = shell.run(_untrusted.Listing(PS))
    except CommandFailed as error:
        if not error.done.flooded:
            raise
        limits, width = (_untrusted.Listing, "128") if shell.zone else (_untrusted.HostListing, "512")
        result = shell.run(limits([SH, "-c", _SHORTEN_ROWS, "sh", width, *PS]))
        if not result.out.endswith("\n0\n"):
            raise
    require_rows(result, _ROW.findall(require_answer(result).out[:_FIRST_ROWS_LENGTH]))
    return result.out


def _seconds(days_to_seconds: Sequence[str]) -> int:
    return sum(int(number or 0) * unit_s for number, unit_s in zip(days_to_seconds, (86400, 3600, 60, 1)))


def select_in_directory(
    shell: ServerShell, candidates: Sequence[ServerProcess], entry: str, directory: str
) -> list[ServerProcess]:
    """Return the candidates whose working directory (`entry` is "cwd") or root directory ("root") is `directory`."""
    if not candidates:
        return []
    pids = set(shell.require(_IN_DIRECTORY, entry, directory, *(str(process.pid) for process in candidates)).split())
    return [process for process in candidates if str(process.pid) in pids]


def with_descendants(roots: Iterable[ServerProcess], everything: Sequence[ServerProcess]) -> list[ServerProcess]:
    children: dict[int, list[ServerProcess]] = {}
    for process in everything:
        children.setdefault(process.parent, []).append(process)
    found: dict[int, ServerProcess] = {}
    pending = list(roots)
    while pending:
        process = pending.pop()
        if process.pid not in found:
            found[process.pid] = process
            pending += children.get(process.pid, ())
    return sorted(found.values())


def send_signal(shell: ServerShell, name: str, processes: Sequence[ServerProcess]) -> None:
    """Send a signal, such as "TERM". A process that has just exited is no error."""
    if processes:
        shell.script('name=$1; shift; kill -s $name "$@"', name, *(str(process.pid) for process in processes))


class ProcessTracker:
    """Lists a server's processes repeatedly, and keeps track of a child, such as a CGI program, whose parent exits."""

    def __init__(self, shell: ServerShell, select: Callable[[Sequence[ServerProcess]], list[ServerProcess]]) -> None:
        self._shell = shell
        self._select = select
        self._previous: set[tuple[int, str]] = set()

    def follow(self, pid: int) -> None:
        """Include a process that a shell has just forked, and that may not run the server's program yet."""
        self._previous.add((pid, ""))

    def list_current(self) -> list[ServerProcess]:
        everything = list_processes(self._shell)
        launched = [process for process in everything if (process.pid, "") in self._previous]
        remembered = [process for process in everything if (process.pid, process.name) in self._previous]
        current = with_descendants([*self._select(everything), *launched, *remembered], everything)
        self._previous = {(process.pid, process.name) for process in current}
        self._previous.update((process.pid, "") for process in launched)
        return current
