"""Reads how much a process has run from proc(5), in the format of Solaris or of Linux."""

import os
import struct
from typing import NamedTuple

from sundog.messages import msg

#: prusage_t of proc(5) up to pr_sysc: two ids, twenty times of two longs each, and eleven counters.
_USAGE = struct.Struct("@2i40l11L")
_USER_AND_SYSTEM_TIME = slice(10, 14)
_SWITCHES_AND_CALLS = slice(-3, None)


class Usage(NamedTuple):
    """What a process has used since its start. `runs` grows whenever one of its threads gets a processor."""

    cpu_s: float
    runs: int


def read_usage(pid: int, proc: str = "/proc") -> Usage | None:
    """Return the usage of a process, or None if it has exited. Raises OSError if the system does not report it."""
    directory = f"{proc}/{pid}"
    try:
        if os.path.exists(f"{directory}/usage"):
            return _read_prusage(f"{directory}/usage")
        return _read_scheduler_statistics(f"{directory}/task")
    except OSError:
        if os.path.exists(directory):
            raise
        return None


def _read_prusage(path: str) -> Usage:
    with open(path, "rb") as file:
        data = file.read(_USAGE.size)
    if len(data) < _USAGE.size:
        raise OSError(msg("{path} is too short", path=path))
    fields = _USAGE.unpack(data)
    user_s, user_ns, system_s, system_ns = fields[_USER_AND_SYSTEM_TIME]
    return Usage(user_s + system_s + (user_ns + system_ns) / 1e9, sum(fields[_SWITCHES_AND_CALLS]))


def _read_scheduler_statistics(tasks: str) -> Usage:
    """Return the usage as Linux reports it for each thread."""
    cpu_ns = 0
    runs = 0
    for thread in os.listdir(tasks):
        try:
            with open(f"{tasks}/{thread}/schedstat", encoding="ascii") as file:
                fields = file.read().split()
        except (FileNotFoundError, ProcessLookupError):
            continue  # the thread has exited
        cpu_ns += int(fields[0])
        runs += int(fields[2])
    if not runs:
        raise OSError(msg("{tasks} has no scheduler statistics", tasks=tasks))
    return Usage(cpu_ns / 1e9, runs)
