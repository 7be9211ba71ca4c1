"""kstat(8) with -p: memory and processes, from the machine's /proc. zfs-fuse has no kernel ARC, zones no caps."""

from __future__ import annotations

import mmap
import os
import sys
from fnmatch import fnmatchcase

V_PROC = 30000


def meminfo() -> dict[str, int]:
    """In KiB."""
    with open("/proc/meminfo") as file:
        return {words[0].rstrip(":"): int(words[1]) for words in map(str.split, file)}


def statistics() -> dict[str, int]:
    pages = {name: size * 1024 // mmap.PAGESIZE for name, size in meminfo().items()}
    return {
        "unix:0:system_misc:nproc": sum(name.isdigit() for name in os.listdir("/proc")),
        "unix:0:system_pages:freemem": pages["MemAvailable"],
        "unix:0:system_pages:lotsfree": pages["MemTotal"] // 64,
        "unix:0:system_pages:physmem": pages["MemTotal"],
        "unix:0:var:v_proc": V_PROC,
        "zfs:0:arcstats:c_min": 0,
        "zfs:0:arcstats:size": 0,
    }


def matches(name: str, operand: str) -> bool:
    return all(fnmatchcase(part, pattern or "*") for part, pattern in zip(name.split(":"), operand.split(":")))


def main(argv: list[str]) -> int:
    if argv[:1] != ["-p"] or any(":" not in one for one in argv[1:]):
        sys.stderr.write("kstat: sunlab: only -p [module:instance:name:statistic ...] is modelled in this lab\n")
        return 2
    lines = [
        f"{name}\t{value}\n"
        for name, value in statistics().items()
        if any(matches(name, one) for one in argv[1:] or [":"])
    ]
    sys.stdout.write("".join(lines))
    return 0 if lines else 1
