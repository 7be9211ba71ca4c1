"""What a process costs, as the kernel counts it (proc(5)): seconds of CPU time, and MB of memory."""

import os
from pathlib import Path

TICK = os.sysconf("SC_CLK_TCK")
PAGE = os.sysconf("SC_PAGE_SIZE")


def cpu_s(pid: int) -> float:
    return sum(_times(pid)[:2])


def children_cpu_s(pid: int) -> float:
    """Of its children that have ended."""
    return sum(_times(pid)[2:])


def _times(pid: int) -> list[float]:
    """User and system time: its own, then its children's."""
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return [int(ticks) / TICK for ticks in fields[11:15]]


def resident_mb(pid: int) -> float:
    return int(Path(f"/proc/{pid}/statm").read_text().split()[1]) * PAGE / (1 << 20)


def memory_mb(pid: int, what: str) -> float:
    """From smaps_rollup: `Rss:`, `Pss:` (with its share of what it shares), or `Private_`: what is its alone."""
    rows = Path(f"/proc/{pid}/smaps_rollup").read_text().splitlines()
    return sum(int(row.split()[1]) for row in rows if row.startswith(what)) / 1024
