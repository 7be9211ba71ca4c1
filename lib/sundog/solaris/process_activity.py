"""Reads how much processes have run, and whether the host has work waiting. Nothing here stops or touches a process."""

import os
import struct
import sys
from typing import Collection, NamedTuple, Optional

from sundog.solaris import process_contracts
from sundog.system.run import CommandFailed, Run

PS = ("/usr/bin/ps", "-e", "-o", "pid=", "-o", "ppid=", "-o", "s=", "-o", "tty=")
PGREP = "/usr/bin/pgrep"
#: The requests that wait for a disk or an NFS server, and those being served (kstat_io_t in kstat(3KSTAT)).
IO_QUEUES = ("/usr/bin/kstat", "-p", ":::wcnt", ":::rcnt")
QUERY_TIMEOUT_S = 5.0
#: A host is idle if its load average for each processor is below this.
IDLE_LOAD = 0.5
#: prusage_t of proc(5) up to pr_sysc: two ids, twenty times of two longs each, and eleven counters.
_USAGE = struct.Struct("@2i40l11L")
_USER_AND_SYSTEM_TIME = slice(10, 14)
_SWITCHES_AND_CALLS = slice(-3, None)
#: psinfo_t of proc(5) up to pr_ttydev: ten counts and ids, an address, three sizes, and the device.
_PSINFO = struct.Struct("@10i4Ll")
_NO_DEVICE = -1  # PRNODEV
#: pr_flags, the first field of pstatus_t, and its flag PR_RLC: the process continues when its /proc files are closed.
_STATUS_FLAGS_BYTES = 4
_RUN_ON_LAST_CLOSE = 0x00200000


class Usage(NamedTuple):
    """What a process has used since its start. `runs` grows whenever one of its threads gets a processor."""

    cpu_s: float
    runs: int


class ProcessActivity(NamedTuple):
    parent: int
    state: str  # the letter that ps(1) shows
    has_terminal: bool
    usage: Usage

    @property
    def is_stopped(self) -> bool:
        return self.state in ("T", "t")

    @property
    def is_sleeping(self) -> bool:
        return self.state == "S"


def list_zone_pids(run: Run, zone: str) -> list[int]:
    """Return the pids of a zone's processes. Raises CommandFailed."""
    result = run([PGREP, "-z", zone], timeout_s=QUERY_TIMEOUT_S)
    if result.timed_out or result.rc not in (0, 1):
        raise CommandFailed(result)
    return [int(word) for word in result.out.split() if word.isdigit()]


def list_pids(run: Run, instance: str, zone: str) -> list[int]:
    """Return the pids in the zone, or without a zone those of the SMF instance. Raises CommandFailed."""
    return list_zone_pids(run, zone) if zone else process_contracts.list_members(run, instance)


def read_activity(run: Run, pids: Collection[int], proc: str = "/proc") -> dict[int, ProcessActivity]:
    """Return the activity of these processes, without those that have exited. Raises CommandFailed, OSError."""
    result = run(PS, timeout_s=QUERY_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result)
    wanted = set(map(str, pids))
    found = {}
    for fields in map(str.split, result.out.splitlines()):
        if len(fields) == 4 and fields[0] in wanted and fields[2] != "Z":
            pid = int(fields[0])
            has_terminal = fields[3] != "?" or _has_terminal_device(pid, proc)
            usage = read_usage(pid, proc)
            if usage is not None:
                found[pid] = ProcessActivity(int(fields[1]), fields[2], has_terminal, usage)
    return found


def _has_terminal_device(pid: int, proc: str) -> bool:
    """Return whether the kernel reports a terminal. ps(1) shows none for any process of another zone (ps.c, gettty)."""
    try:
        with open(f"{proc}/{pid}/psinfo", "rb") as file:
            data = file.read(_PSINFO.size)
    except FileNotFoundError:
        return False
    return len(data) == _PSINFO.size and _PSINFO.unpack(data)[-1] != _NO_DEVICE


def is_any_process_examined(run: Run, proc: str = "/proc") -> bool:
    """Return whether a tool such as gcore(1), pstack(1) or pfiles(1) has stopped a process, and will let it continue.

    These tools set PR_RLC (Pgrab in libproc), whereas pstop(1) clears it. Raises CommandFailed, OSError.
    """
    result = run(PS, timeout_s=QUERY_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result)
    rows = map(str.split, result.out.splitlines())
    stopped = [fields[0] for fields in rows if len(fields) == 4 and fields[2] == "T"]
    return any(_read_status_flags(f"{proc}/{pid}") & _RUN_ON_LAST_CLOSE for pid in stopped)


def _read_status_flags(directory: str) -> int:
    if not os.path.exists(f"{directory}/usage"):
        return 0  # the process has exited, or this is Linux, where `status` is text
    with open(f"{directory}/status", "rb") as file:
        data = file.read(_STATUS_FLAGS_BYTES)
    return int.from_bytes(data, sys.byteorder)


def read_usage(pid: int, proc: str = "/proc") -> Optional[Usage]:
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
        raise OSError(f"{path} is too short")
    fields = _USAGE.unpack(data)
    user_s, user_ns, system_s, system_ns = fields[_USER_AND_SYSTEM_TIME]
    return Usage(user_s + system_s + (user_ns + system_ns) / 1e9, sum(fields[_SWITCHES_AND_CALLS]))


def _read_scheduler_statistics(tasks: str) -> Usage:
    """Return the usage as Linux reports it for each thread."""
    cpu_ns = 0
    runs = 0
    for thread in os.listdir(tasks):
        with open(f"{tasks}/{thread}/schedstat", encoding="ascii") as file:
            fields = file.read().split()
        cpu_ns += int(fields[0])
        runs += int(fields[2])
    if not runs:
        raise OSError(f"{tasks} has no scheduler statistics")
    return Usage(cpu_ns / 1e9, runs)


def is_host_idle(run: Run) -> bool:
    """Return whether the processors are mostly free and no I/O request is outstanding. Without evidence, it is not."""
    if os.getloadavg()[0] >= IDLE_LOAD * (os.cpu_count() or 1):
        return False
    result = run(IO_QUEUES, timeout_s=QUERY_TIMEOUT_S)
    lengths = [line.rpartition("\t")[2].strip() for line in result.out.splitlines()]
    return result.ok and bool(lengths) and all(length == "0" for length in lengths)
