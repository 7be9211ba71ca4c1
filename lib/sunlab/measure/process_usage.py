"""The CPU time (seconds) and memory (MB) that a process uses, from proc(5)."""

import os
import re
import time
from pathlib import Path

TICK = os.sysconf("SC_CLK_TCK")
PAGE = os.sysconf("SC_PAGE_SIZE")


def cpu_s(pid: int) -> float:
    return sum(_times(pid)[:2])


def exact_cpu_s(pid: int) -> float:
    """Return the CPU time from the process's own clock (clock_getcpuclockid(3)). `cpu_s` counts in ticks of 10 ms."""
    return time.clock_gettime(~pid << 3 | 2)


def wakeups(pid: int) -> int:
    """Return how often the present threads of the process have gone to sleep."""
    total = 0
    for thread in Path(f"/proc/{pid}/task").iterdir():
        try:
            total += int(re.findall(r"(?m)^voluntary_ctxt_switches:\s*(\d+)", (thread / "status").read_text())[0])
        except OSError:
            continue  # the thread has just ended
    return total


def children_cpu_s(pid: int) -> float:
    """Return the CPU time of the process's terminated children."""
    return sum(_times(pid)[2:])


def _times(pid: int) -> list[float]:
    """Return the user and system time of the process, followed by those of its children."""
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return [int(ticks) / TICK for ticks in fields[11:15]]


def resident_mb(pid: int) -> float:
    return int(Path(f"/proc/{pid}/statm").read_text().split()[1]) * PAGE / (1 << 20)


def memory_mb(pid: int, what: str) -> float:
    """Return a figure from smaps_rollup: `Rss:`, `Pss:` (with a proportional part of shared pages) or `Private_`
    (unshared).
    """
    rows = Path(f"/proc/{pid}/smaps_rollup").read_text().splitlines()
    return sum(int(row.split()[1]) for row in rows if row.startswith(what)) / 1024
