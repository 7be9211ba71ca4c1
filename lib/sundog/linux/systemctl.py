"""Controls and queries systemd through systemctl(1). All functions raise CommandFailed or CommandNotRun."""

import errno
import os
import time
from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from sundog.system.run import CommandFailed, CommandResult, Run

SYSTEMCTL = "/usr/bin/systemctl" if os.path.exists("/usr/bin/systemctl") else "/bin/systemctl"
COMMAND_TIMEOUT_S = 60.0
#: Units and drop-ins in this directory last until the next boot.
RUNTIME_DIRECTORY = "/run/systemd/system"
#: At a shutdown, the resources stop while the network, the remote file systems and the user database still work.
#: The iSCSI initiator and the NFS client are ordered before remote-fs.target; the automounter is not.
HOST_TARGETS = ("network.target", "remote-fs.target", "nss-user-lookup.target", "autofs.service")

ACTIVE_STATES = ("active", "reloading", "refreshing")
STOPPED_STATES = ("inactive", "failed")
_JOB_TYPES = ("start", "stop", "restart", "try-restart", "reload", "reload-or-start", "verify-active")
_TABLE_OPTIONS = ("--full", "--plain", "--no-legend", "--no-pager")
#: systemd closes all connections when it executes itself again, as after an upgrade of its package or of the C library.
_CONNECTION_ERRORS = (
    *map(os.strerror, (errno.ECONNRESET, errno.ECONNREFUSED, errno.ENOTCONN, errno.EPIPE)),
    "Message recipient disconnected",
    "Remote peer disconnected",
)
RETRY_PAUSES_S = (0.1, 0.2, 0.4, 0.8, 1.5, 2.0)

#: The properties of a unit by name, as `systemctl show` prints them.
Properties = Mapping[str, str]


class ListedUnit(NamedTuple):
    """A row of `systemctl list-units`. `job` is the type of the unit's queued or running job, or ""."""

    active_state: str
    job: str = ""


def call(run: Run, *arguments: str, timeout_s: float = COMMAND_TIMEOUT_S) -> CommandResult:
    """Run systemctl, and again if it has lost its connection. systemd merges a repeated start or stop into its job."""
    for pause_s in RETRY_PAUSES_S:
        result = run([SYSTEMCTL, *arguments], timeout_s=timeout_s)
        if result.ok or result.timed_out or not any(text in result.err for text in _CONNECTION_ERRORS):
            return result
        time.sleep(pause_s)
    return run([SYSTEMCTL, *arguments], timeout_s=timeout_s)


def run_systemctl(run: Run, *arguments: str, timeout_s: float = COMMAND_TIMEOUT_S) -> str:
    """Run systemctl, and return its output."""
    result = call(run, *arguments, timeout_s=timeout_s)
    if not result.ok:
        raise CommandFailed(result)
    return result.out


def show(run: Run, names: Sequence[str], properties: Iterable[str]) -> list[Properties]:
    """Return the properties of these units in their order, with `Id` and `LoadState`. A pattern gives the loaded units.

    A unit that does not exist has the LoadState "not-found". The lines of a repeated property are joined by spaces.
    """
    if not names:  # systemctl would show the manager
        return []
    output = run_systemctl(run, "show", f"--property=Id,LoadState,{','.join(properties)}", "--", *names)
    units: list[Properties] = []
    for block in filter(str.strip, output.split("\n\n")):
        values: dict[str, str] = {}
        for line in block.splitlines():
            key, _, value = line.partition("=")
            values[key] = f"{values[key]} {value}" if key in values else value
        units.append(values)
    return units


def list_units(run: Run, patterns: Sequence[str]) -> dict[str, ListedUnit]:
    """Return the matching units that are loaded. systemd may unload an inactive unit that has no job.

    The column of jobs is empty for most units, so no description may begin with the name of a job type.
    """
    output = run_systemctl(run, "list-units", "--all", *_TABLE_OPTIONS, "--", *patterns)
    rows = (line.lstrip("*● ").split() for line in output.splitlines())  # UNIT LOAD ACTIVE SUB [JOB] DESCRIPTION
    return {row[0]: ListedUnit(row[2], row[4] if row[4] in _JOB_TYPES else "") for row in rows if len(row) > 4}


def read_job(run: Run, name: str) -> str:
    """Return the type of the unit's job, such as "stop" or "restart", or "" if it has none."""
    return list_units(run, [name]).get(name, ListedUnit("")).job


def is_shutting_down(run: Run) -> bool:
    """The exit status is 0 only for the state "running"."""
    return run([SYSTEMCTL, "is-system-running"], timeout_s=COMMAND_TIMEOUT_S).out.strip() == "stopping"


def list_ordered_before(run: Run, names: Sequence[str]) -> set[str]:
    """Return all units that start before these, and so stop after them, directly or through other units."""
    found: set[str] = set()
    while names:
        earlier = {name for unit in show(run, names, ("After",)) for name in split_names(unit.get("After", ""))}
        names = sorted(earlier - found)
        found |= earlier
    return found


def find_awaited_unit(run: Run, name: str) -> str:
    """Return the unit at the end of the chain of jobs that this unit's job waits for, which may be the unit itself."""
    rows = (line.split() for line in run_systemctl(run, "list-jobs", *_TABLE_OPTIONS).splitlines())
    with_jobs = {row[1] for row in rows if len(row) == 4}  # JOB UNIT TYPE STATE
    while True:
        with_jobs.discard(name)
        earlier = {other for unit in show(run, [name], ("After",)) for other in split_names(unit.get("After", ""))}
        if earlier.isdisjoint(with_jobs):
            return name
        name = min(earlier & with_jobs)


def split_names(value: str) -> list[str]:
    """Split a property that lists units. systemctl quotes a name with a backslash, as a mount's name often has."""
    return [word[1:-1].replace("\\\\", "\\") if word.startswith('"') else word for word in value.split()]


def request(run: Run, verb: str, names: Sequence[str]) -> None:
    """Queue a start or stop for each unit in this order, and return without waiting for it."""
    if names:
        run_systemctl(run, verb, "--no-block", "--", *names)


def reset_failed(run: Run, names: Sequence[str]) -> None:
    """Clear the failed state and the start limit of these units. A unit that is not loaded has neither."""
    if not names:  # systemctl would reset every unit of the host
        return
    result = call(run, "reset-failed", "--", *names)
    errors = result.err.strip().splitlines()
    if not result.ok and not (errors and all(line.endswith("not loaded.") for line in errors)):
        raise CommandFailed(result)


def reload_units(run: Run) -> None:
    """Have systemd read all unit files again. No unit starts or stops."""
    run_systemctl(run, "daemon-reload")
