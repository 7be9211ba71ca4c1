"""Ends a mysqld_safe that is between two servers, in a pause that may last for any time.

The script chooses its data directory from its arguments, else from the option files, else from a default in its text
(scripts/mysqld_safe.sh). Its working directory is the operator's, and ps(1) may show only the start of its arguments.
"""

import posixpath
import re
from collections.abc import Callable, Mapping, Sequence

from sundog.errors import SundogError
from sundog.resource.parts.application.processes import (
    ServerProcess,
    list_processes,
    select_in_directory,
    send_signal,
    with_descendants,
)
from sundog.resource.parts.application.server import Application, ServerSetup
from sundog.system._untrusted import Listing
from sundog.system.log import log

_PRINT_ARGUMENTS = r"""pargs -a "$1" 2>/dev/null || tr '\000' '\n' </proc/"$1"/cmdline"""
_PRINT_DEFAULT = r"""sed -n 's|^ *DATADIR=\(/.*\)|\1|p' "$1" """
_OPTION_FILE_ARGUMENTS = ("--no-defaults", "--defaults-file=", "--defaults-extra-file=", "--defaults-group-suffix=")

#: Returns the server's options, given its arguments that choose the option files.
OptionReader = Callable[[ServerSetup, Sequence[str]], Mapping[str, str]]


def find_ancestors(processes: Sequence[ServerProcess], everything: Sequence[ServerProcess]) -> set[int]:
    """Return the pids of these processes, and of all from which they descend."""
    parents = {process.pid: process.parent for process in everything}
    found: set[int] = set()
    for process in processes:
        pid = process.pid
        while pid in parents and pid not in found:
            found.add(pid)
            pid = parents[pid]
    return found


def end_wrappers(
    server: Application, setup: ServerSetup | None, wrappers: Sequence[ServerProcess], read_options: OptionReader
) -> None:
    """Kill those of the wrappers that serve this data. The script ignores every milder signal."""
    shell = server.shell
    for wrapper in _select_able(server, setup, wrappers):
        try:
            if not _serves_data(server, setup, wrapper, read_options):
                continue
        except SundogError as error:  # the files of another instance must not fail a stop
            log(f"sundog: cannot tell which data process {wrapper.pid} serves: {error}")
            continue
        log(f"sundog: killing process {wrapper.pid}, which would start {server.title} again")
        send_signal(shell, "STOP", [wrapper])  # it then starts nothing that the listing lacks
        try:
            # A server among them has only just begun, and may not act on SIGTERM yet.
            send_signal(shell, "KILL", with_descendants([wrapper], list_processes(shell)))
        finally:
            send_signal(shell, "KILL", [wrapper])


def _select_able(
    server: Application, setup: ServerSetup | None, wrappers: Sequence[ServerProcess]
) -> list[ServerProcess]:
    """Leave out the wrappers of other zones, and of users who cannot open the data.

    Any user of any zone can run thousands of processes of that name, so no command is run for each.
    """
    uids = ("0",) if setup is None else ("0", str(setup.user.uid))
    try:
        rows = server.shell.run(Listing(["/usr/bin/ps", "-e", "-o", "pid=", "-o", "uid="])).out
        pids = {row[1] for row in re.finditer(r"(?m)^ *([0-9]+) +([0-9]+)$", rows) if row[2] in uids}
        owned = [wrapper for wrapper in wrappers if str(wrapper.pid) in pids]
        return select_in_directory(server.shell, owned, "root", "/")
    except SundogError as error:
        log(f"sundog: cannot tell which processes may start {server.title} again: {error}")
        return []


def _serves_data(
    server: Application, setup: ServerSetup | None, wrapper: ServerProcess, read_options: OptionReader
) -> bool:
    """Return whether the wrapper would start a server on this data. Raises SundogError."""
    shell = server.shell
    data = _find_data(server, setup, wrapper, read_options)
    if not data:
        return False
    data = posixpath.normpath(data) if data.startswith("/") else f"/proc/{wrapper.pid}/cwd/./{data}"
    return data == server.subject or shell.script('[ "$1" -ef "$2" ]', data, server.subject).ok


def _read_arguments(server: Application, process: ServerProcess) -> list[str]:
    output = server.shell.script(_PRINT_ARGUMENTS, str(process.pid)).out
    return re.findall(r"(?m)^argv\[\d+\]: (.*)", output) or output.splitlines()


def _find_data(
    server: Application, setup: ServerSetup | None, wrapper: ServerProcess, read_options: OptionReader
) -> str:
    """A server that has hardly used the CPU may be a quiet one of another instance. Its own arguments decide."""
    arguments = _read_arguments(server, wrapper)
    children = with_descendants([wrapper], list_processes(server.shell))
    passed = [word for child in children if child.name in server.PROGRAMS for word in _read_arguments(server, child)]
    named = [word.partition("=")[2] for word in arguments + passed if word.startswith(("--datadir=", "--data="))]
    if named or setup is None:
        return named[-1] if named else ""
    configured = read_options(setup, [word for word in arguments if word.startswith(_OPTION_FILE_ARGUMENTS)])
    scripts = [word for word in arguments[:2] if word.endswith("safe")]
    if "datadir" in configured or not scripts:
        return configured.get("datadir", "")
    defaults = server.shell.script(_PRINT_DEFAULT, scripts[0], user=setup.user).out.splitlines()
    return defaults[-1] if defaults else ""
