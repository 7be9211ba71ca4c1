"""Parses the device states of imported pools from `zpool status`."""

import re
from collections.abc import Sequence
from itertools import takewhile
from typing import NamedTuple

from sundog.solaris.storage.zpool import SUSPENDED_MESSAGE, ZPOOL
from sundog.system._answers import require_answer
from sundog.system.run import Run

_ROW = re.compile(r"( +)(\S+) +([A-Z]+) +\d\S* +(\d\S*) +\d\S*(.*)")
_RAIDZ = re.compile(r"raidz(\d)?")
_SCAN = re.compile(r"^ *scan: (.*)", re.MULTILINE)
_RESILVERING = re.compile(r"\((?:resilvering|awaiting resilver)\)")
_FAILED_RESILVER = re.compile(r"resilver.* with [1-9]\d* errors")
#: Unlike the message ZFS-8000-8A, this line is also printed during a resilver (zpool_main.c, status_callback).
_DATA_ERRORS = re.compile(r"^errors: [1-9]\d* data errors", re.MULTILINE)


class DeviceRow(NamedTuple):
    """A data or log device. `name` is its GUID if it was missing at the import."""

    name: str
    state: str
    write_errors: str  # as printed: "0", "1.2K"
    is_resilvering: bool


class PoolStatus(NamedTuple):
    devices: tuple[DeviceRow, ...]
    is_redundant: bool  # True with a mirror, a raidz, a spare in use or a replacement in progress
    is_suspended: bool
    scan: str  # the first line about the last scrub or resilver
    has_data_errors: bool = False
    can_split: bool = False  # the devices of some vdev form two sets that could each run it, as those of a mirror do

    @property
    def needs_resilver(self) -> bool:
        """Whether a device may be missing data. A device is marked as resilvering only once data was copied to it."""
        return self.scan.startswith("resilver in progress") or _FAILED_RESILVER.match(self.scan) is not None


def read_pools(run: Run, pools: Sequence[str], timeout_s: float) -> dict[str, PoolStatus]:
    """Return the status of these pools by name, omitting those that are not imported. Raises CommandFailed."""
    return _read_status(run, pools, timeout_s)


def read_unhealthy_pools(run: Run, timeout_s: float, among: Sequence[str] = ()) -> dict[str, PoolStatus]:
    """Return the status of the unhealthy pools, without opening any disk of a healthy pool. Raises CommandFailed."""
    return _read_status(run, ["-x", *among], timeout_s)


def _read_status(run: Run, args: Sequence[str], timeout_s: float) -> dict[str, PoolStatus]:
    result = run([ZPOOL, "status", *args], timeout_s=timeout_s)
    require_answer(result, "no such pool", "no pools available")
    blocks = re.split(r"^ *pool: ", result.out, flags=re.MULTILINE)[1:]
    return {block.partition("\n")[0].strip(): parse_status(block) for block in blocks}


def parse_status(block: str) -> PoolStatus:
    """Parse the status of one pool. A device is a row below the pool's row that is not followed by a deeper row."""
    rows = _parse_rows(block)
    depths = [depth for depth, _ in rows]
    devices = tuple(row for (depth, row), after in zip(rows, [*depths[1:], 0]) if after <= depth)
    scan = _SCAN.search(block)
    is_suspended = SUSPENDED_MESSAGE.search(block) is not None or "state: SUSPENDED" in block
    return PoolStatus(
        devices,
        len(devices) < len(rows),
        is_suspended,
        scan[1] if scan else "",
        bool(_DATA_ERRORS.search(block)),
        any(_can_split(row.name, depth, depths[at + 1 :]) for at, (depth, row) in enumerate(rows)),
    )


def _can_split(name: str, depth: int, later_depths: Sequence[int]) -> bool:
    below = list(takewhile(lambda later: later > depth, later_depths))
    raidz = _RAIDZ.match(name)
    if below and raidz:
        return below.count(below[0]) <= 2 * int(raidz[1] or 1)
    return bool(below) and name.startswith("mirror")


def _parse_rows(block: str) -> list[tuple[int, DeviceRow]]:
    """Return each vdev with its indentation. Unused spares have no error counts, so they do not match."""
    rows = []
    is_cache = False
    for line in block.partition("config:")[2].expandtabs().splitlines():
        match = _ROW.fullmatch(line)
        if len(line.split()) == 1:
            is_cache = line.strip() == "cache"
        elif match is not None and not is_cache:
            indent, name, state, write_errors, note = match.groups()
            rows.append((len(indent), DeviceRow(name, state, write_errors, _RESILVERING.search(note) is not None)))
    return rows[1:]
