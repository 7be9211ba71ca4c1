"""Monitor type `root-disk`: checks that /var is writable and has space, and that each root pool disk is readable."""

import os
import re
from typing import Annotated, NamedTuple, Optional

from sundog.config.fields import Duration
from sundog.monitor.parts import diskio
from sundog.monitor.parts.host import Percent, Pool, finished, output, percent, rated, unreadable
from sundog.monitor.parts.talk import Call
from sundog.monitor.parts.verdicts import NotServed, NotTold

TITLE = "root disk"
EXAMPLE = "{type: root-disk, slow: 2s}"
EVERY_S = 60.0
WITHIN_S = 20.0
RESTARTS = 0
ZFS = "/usr/sbin/zfs"
ZPOOL = "/usr/sbin/zpool"
DF = "/usr/bin/df"
#: Only root can write to this directory, and every zone has it.
WRITTEN = "/var"
DISK = re.compile(r"^\t +(?:/dev/r?dsk/)?(c\d+(?:t[0-9A-Fa-f]+)?d\d+)([sp]\d+)?\s", re.MULTILINE)


class Params(NamedTuple):
    pool: Annotated[Optional[Pool], "the pool whose disks are read", "the one that holds `/`"] = None
    slow: Annotated[Duration, "warn when a read or write takes longer"] = Duration("1s")
    warn: Annotated[Percent, "warn when `/var` is this full"] = Percent("90%")


def ask(p: Params, call: Call) -> str:
    full = _full(call)
    summaries = [rated(call, f"{WRITTEN} is {full} % full", full, p.warn, None), diskio.write(call, WRITTEN, p.slow)]
    disks = [] if call.zone else _disks(p, call)
    failed = []
    for disk in disks:
        # A hung half of a mirror must leave time for the other half.
        disk_call = Call(call.within_s / (len(disks) + 1))
        try:
            summaries.append(diskio.read(disk_call, disk, p.slow))
        except (NotServed, NotTold) as error:
            failed.append(error)
            disk_call.warn(error.what)
        if disk_call.warning:
            call.warn(disk_call.warning)
    if disks and len(failed) == len(disks):
        raise failed[0]
    return "; ".join(summaries)


def _full(call: Call) -> int:
    text = output(call, DF, "-k", WRITTEN, inside=True)
    match = re.search(r"(\d+)\s+(\d+)\s+\d+%", text)
    if match is None:
        raise unreadable("df", text)
    return percent(int(match[1]), int(match[1]) + int(match[2]))


def _disks(params: Params, call: Call) -> list[str]:
    """Return the raw devices of the root pool. The list is empty if the root file system is not ZFS."""
    pool = params.pool or finished(call, ZFS, "list", "-H", "-o", "name", "/").out.strip().partition("/")[0]
    status = output(call, ZPOOL, "status", pool) if pool else ""
    return [os.path.join("/dev/rdsk", disk + (part or "s0")) for disk, part in DISK.findall(status)]
