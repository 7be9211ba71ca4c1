"""Reads how much processes have run, and whether the host has work waiting. Nothing here stops or touches a process."""

import mmap
import os
import struct
import sys
from collections.abc import Collection

from sundog.platforms.host_activity import IDLE_LOAD, HostActivity, ProcessActivity
from sundog.solaris import process_contracts
from sundog.system._zone_selector import select_zones
from sundog.system.process_usage import read_usage
from sundog.system.run import CommandFailed, Run

PS = ("/usr/bin/ps", "-e", "-o", "pid=", "-o", "ppid=", "-o", "s=", "-o", "tty=")
PGREP = "/usr/bin/pgrep"
#: The requests that wait for a disk or an NFS server, and those being served (kstat_io_t in kstat(3KSTAT)).
IO_QUEUES = ("/usr/bin/kstat", "-p", ":::wcnt", ":::rcnt")
_MEMORY = ("unix:0:system_pages:physmem", "unix:0:system_pages:freemem", "zfs:0:arcstats:size", "zfs:0:arcstats:c_min")
QUERY_TIMEOUT_S = 5.0
#: psinfo_t of proc(5) up to pr_ttydev: ten counts and ids, an address, three sizes, and the device.
_PSINFO = struct.Struct("@10i4Ll")
_NO_DEVICE = -1  # PRNODEV
#: pr_flags, the first field of pstatus_t, and its flag PR_RLC: the process continues when its /proc files are closed.
_STATUS_FLAGS_BYTES = 4
_RUN_ON_LAST_CLOSE = 0x00200000


def list_zone_pids(run: Run, zone: str) -> list[int]:
    """Return the pids of a zone's processes. Raises CommandFailed."""
    selector = select_zones(run, [zone])
    if not selector:
        return []
    result = run([PGREP, "-z", selector], timeout_s=QUERY_TIMEOUT_S)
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
    return bool(_list_examined(run, proc))


def _list_examined(run: Run, proc: str = "/proc") -> list[int]:
    """Return the processes that a tool such as gcore(1), pstack(1) or pfiles(1) has stopped, and will let continue.

    These tools set PR_RLC (Pgrab in libproc), whereas pstop(1) clears it. Raises CommandFailed, OSError.
    """
    result = run(PS, timeout_s=QUERY_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result)
    rows = map(str.split, result.out.splitlines())
    stopped = [fields[0] for fields in rows if len(fields) == 4 and fields[2] == "T"]
    return [int(pid) for pid in stopped if _read_status_flags(f"{proc}/{pid}") & _RUN_ON_LAST_CLOSE]


def _read_status_flags(directory: str) -> int:
    if not os.path.exists(f"{directory}/usage"):
        return 0  # the process has exited, or this is Linux, where `status` is text
    with open(f"{directory}/status", "rb") as file:
        data = file.read(_STATUS_FLAGS_BYTES)
    return int.from_bytes(data, sys.byteorder)


def is_host_idle(run: Run) -> bool:
    """Return whether the processors are mostly free and no I/O request is outstanding. Without evidence, it is not."""
    if os.getloadavg()[0] >= IDLE_LOAD * (os.cpu_count() or 1):
        return False
    result = run(IO_QUEUES, timeout_s=QUERY_TIMEOUT_S)
    lengths = [line.rpartition("\t")[2].strip() for line in result.out.splitlines()]
    return result.ok and bool(lengths) and all(length == "0" for length in lengths)


class SolarisHostActivity(HostActivity):
    def list_pids(self, run: Run, name: str, zone: str) -> list[int]:
        return list_pids(run, name, zone)

    def read_activity(self, run: Run, pids: Collection[int]) -> dict[int, ProcessActivity]:
        return read_activity(run, pids)

    def is_any_process_examined(self, run: Run) -> bool:
        return is_any_process_examined(run)

    def list_examined(self, run: Run) -> list[int]:
        return _list_examined(run)

    def is_idle(self, run: Run) -> bool:
        return is_host_idle(run)

    def read_os_release(self, run: Run) -> str:
        return run(("/usr/bin/uname", "-v"), timeout_s=QUERY_TIMEOUT_S).out.strip()

    def read_memory(self, run: Run) -> tuple[int, int] | None:
        """`freemem` omits the cache of ZFS, which shrinks to `c_min` when programs need the memory."""
        lines = run(("/usr/bin/kstat", "-p", *_MEMORY), timeout_s=QUERY_TIMEOUT_S).out.splitlines()
        values = {name: value.strip() for name, _, value in (line.partition("\t") for line in lines)}
        if not all(values.get(name, "").isdecimal() for name in _MEMORY):
            return None
        total, free, cache, cache_floor = (int(values[name]) for name in _MEMORY)
        return total * mmap.PAGESIZE, free * mmap.PAGESIZE + max(cache - cache_floor, 0)
