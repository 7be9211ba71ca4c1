"""Monitor type `memory`: checks the use of physical memory. Memory that the ZFS cache can release counts as free."""

import mmap
from typing import Annotated, NamedTuple

from sundog.linux import host_statistics
from sundog.messages import msg
from sundog.monitor.parts.connection import CheckContext
from sundog.monitor.parts.host_checks import Percent, apply_thresholds, percent, read_kstats
from sundog.monitor.parts.linux_checks import read_linux

TITLE = "physical memory"
EXAMPLE = "{type: memory, warn: 90%}"
INSPECT_COMMAND = "prstat -s rss 1 1"
EVERY_S = 60.0
IS_GAUGE = True
PAGES = "unix:0:system_pages"
ARC = "zfs:0:arcstats"


class Params(NamedTuple):
    warn: Annotated[Percent, "warn when this much is in use"] = Percent("90%")
    bad: Annotated[Percent | None, "bad when this much is in use", "never"] = None


def probe(p: Params, call: CheckContext) -> str:
    total, free, lotsfree, cache, cache_floor = read_kstats(
        call, f"{PAGES}:physmem", f"{PAGES}:freemem", f"{PAGES}:lotsfree", f"{ARC}:size", f"{ARC}:c_min"
    )
    if free < lotsfree:
        call.warn(msg("free memory is below lotsfree, so the host is paging: prstat -s rss"))
    used = percent(total - free - max(cache - cache_floor, 0) // mmap.PAGESIZE, total)
    return apply_thresholds(
        call,
        msg("{used} % of {total} MiB of memory are in use", used=used, total=total * mmap.PAGESIZE >> 20),
        used,
        p.warn,
        p.bad,
    )


def probe_on_linux(p: Params, call: CheckContext) -> str:
    total, available = read_linux(_read_linux_memory)
    used = percent(max(total - available, 0), total)
    return apply_thresholds(
        call, msg("{used} % of {total} MiB of memory are in use", used=used, total=total >> 20), used, p.warn, p.bad
    )


def _read_linux_memory() -> tuple[int, int]:
    memory = host_statistics.read_memory()
    return memory["MemTotal"], memory["MemAvailable"] + host_statistics.read_releasable_zfs_cache()
