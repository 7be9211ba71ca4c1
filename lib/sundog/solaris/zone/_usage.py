"""Measures what zones use of the processors, the memory and their pools. Nothing is run or read inside a zone."""

import mmap
from typing import NamedTuple

from sundog.solaris.storage._listing import read_listing
from sundog.solaris.zone import zones
from sundog.system._answers import require_end
from sundog.system.run import CommandFailed, Run

KSTAT = "/usr/bin/kstat"
TIMEOUT_S = 10.0
#: The instance of each is the zone's ID (uts/common/os/zone.c; uts/common/disp/cpucaps.c). Only the kernels of OmniOS
#: and SmartOS count a zone's pages. The kstat `cpucaps` exists only while the zone has a cap.
_STATISTICS = (
    *(f"zones:::{name}" for name in ("zonename", "nsec_user", "nsec_sys", "snaptime")),
    "memory_cap:::rss",
    "memory_cap:::physcap",
    "caps::cpucaps_zone_*:value",
)
#: The cap of a zone that has none (zone.c, zone_phys_mem_set).
_UNLIMITED_BYTES = (2**32 - 1) * mmap.PAGESIZE
_NOTHING_MATCHED = 1


class ZoneCounters(NamedTuple):
    """`cpu_s` is the processor time since the zone's boot, read when the host's monotonic clock showed `clock_s`."""

    zone_id: int
    clock_s: float
    cpu_s: float
    cpu_cap: float | None
    memory_bytes: int | None
    memory_cap_bytes: int | None


class ZoneSpace(NamedTuple):
    used_bytes: int
    available_bytes: int
    quota_bytes: int | None


def read_counters(run: Run) -> dict[str, ZoneCounters]:
    """Return the counters of all zones that are up, or none if the kernel keeps none. Raises CommandFailed."""
    result = require_end(run([KSTAT, "-p", *_STATISTICS], timeout_s=TIMEOUT_S))
    if result.rc not in (0, _NOTHING_MATCHED):
        raise CommandFailed(result)
    by_id: dict[int, dict[str, str]] = {}
    for line in result.out.splitlines():
        key, _, value = line.partition("\t")
        parts = key.split(":")
        if len(parts) == 4 and parts[1].isdecimal():
            by_id.setdefault(int(parts[1]), {})[parts[3]] = value
    # The name of a kstat has only the first 30 characters of the zone's name, so the statistic `zonename` decides.
    complete = {"zonename", "nsec_user", "nsec_sys", "snaptime"}
    return {found["zonename"]: _parse(number, found) for number, found in by_id.items() if complete <= found.keys()}


def _parse(zone_id: int, found: dict[str, str]) -> ZoneCounters:
    memory_cap = int(found.get("physcap", 0))
    return ZoneCounters(
        zone_id,
        float(found["snaptime"]),
        (int(found["nsec_user"]) + int(found["nsec_sys"])) / 1e9,
        int(found["value"]) / 100 if "value" in found else None,
        int(found["rss"]) if "rss" in found else None,
        memory_cap if 0 < memory_cap < _UNLIMITED_BYTES else None,
    )


def read_space(run: Run, zone: str) -> ZoneSpace | None:
    """Return the space of the zonepath's dataset and all below it. Raises CommandFailed.

    Return None unless the zonepath has a dataset of its own, because the figures would include the zone's neighbours.
    """
    found = zones.list_zones(run).get(zone)
    if found is None or not found.path.startswith("/"):
        return None
    rows, result = read_listing(run, "list", "-H", "-o", "name,mountpoint", found.path, timeout_s=TIMEOUT_S)
    require_end(result)
    if not rows or rows[0][1] != found.path:
        return None
    query = ("get", "-Hp", "-o", "value", "used,available,quota", rows[0][0])
    used, available, quota = (value for (value,) in read_listing(run, *query, timeout_s=TIMEOUT_S).checked_rows())
    has_quota = quota.isdecimal() and int(quota) > 0
    return ZoneSpace(int(used), int(available), int(quota) if has_quota else None)
