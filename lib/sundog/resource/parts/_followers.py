"""Records the follower of each server in the global zone (application/_follower.py), and the processes that it follows.

A server that an operator has restarted is not among the processes of its unit, and the follower is no part of a server.
A record outlasts its follower, so it counts only while that process belongs to the unit.
"""

import contextlib
from collections.abc import Iterable, Mapping

from sundog.atomic_files import write_atomically
from sundog.directories import PRIVATE, RUN, make_directory
from sundog.resource.parts.unit_processes import split_unit_name
from sundog.solaris.process_contracts import PS, QUERY_TIMEOUT_S
from sundog.system.run import CommandFailed, Run

DIRECTORY = f"{RUN}/{PRIVATE}/followers"


def record_follower(unit: str, pid: int, followed: Iterable[int] = ()) -> None:
    """`followed` are the processes of a restarted server, without their descendants. Raises OSError."""
    make_directory(DIRECTORY, 0o700)
    write_atomically(_locate_record(unit), " ".join(map(str, [pid, *followed])).encode(), sync=False)


def find_follower(unit: str) -> int:
    return _read_record(unit)[0]


def map_followed_processes(run: Run, units_by_pid: Mapping[int, str]) -> dict[int, str]:
    """Map the processes of restarted servers to their units. Raises CommandFailed."""
    units: dict[int, str] = {}
    for unit in {unit for unit in units_by_pid.values() if split_unit_name(unit)[0]}:
        follower, *followed = _read_record(unit)
        units.update(dict.fromkeys(followed if units_by_pid.get(follower) == unit else (), unit))
    parents = _read_parents(run) if units else {}
    while children := {pid: units[parent] for pid, parent in parents.items() if parent in units and pid not in units}:
        units.update(children)
    return units


def _read_parents(run: Run) -> dict[int, int]:
    result = run([PS, "-e", "-o", "pid=", "-o", "ppid="], timeout_s=QUERY_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result)
    return {int(pid): int(parent) for pid, parent in map(str.split, result.out.splitlines())}


def _read_record(unit: str) -> list[int]:
    with contextlib.suppress(OSError, ValueError), open(_locate_record(unit), encoding="ascii") as file:
        return [int(word) for word in file.read().split(" ")]
    return [0]


def _locate_record(unit: str) -> str:
    _, group, resource = split_unit_name(unit)
    return f"{DIRECTORY}/{group}.{resource}"
