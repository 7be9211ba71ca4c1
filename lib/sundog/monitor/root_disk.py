"""root-disk: can the root file system be written, has it room, and can each disk of the root pool be read?"""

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
#: Only root can write there, and every zone has it.
WRITTEN = "/var"
DISK = re.compile(r"^\t +(?:/dev/r?dsk/)?(c\d+(?:t[0-9A-Fa-f]+)?d\d+)([sp]\d+)?\s", re.MULTILINE)


class Params(NamedTuple):
    pool: Annotated[Optional[Pool], "the pool whose disks are read", "the one that holds `/`"] = None
    slow: Annotated[Duration, "a longer read or write is a warning"] = Duration("1s")
    warn: Annotated[Percent, "a warning when `/var` is this full"] = Percent("90%")


def ask(p: Params, call: Call) -> str:
    full = _full(call)
    said = [rated(call, f"{WRITTEN} is {full} % full", full, p.warn, None), diskio.write(call, WRITTEN, p.slow)]
    disks = [] if call.zone else _disks(p, call)
    failed = []
    for disk in disks:
        # A hung half of a mirror must leave time for the other half.
        share = Call(call.within_s / (len(disks) + 1))
        try:
            said.append(diskio.read(share, disk, p.slow))
        except (NotServed, NotTold) as error:
            failed.append(error)
            share.warn(error.what)
        if share.warning:
            call.warn(share.warning)
    if disks and len(failed) == len(disks):
        raise failed[0]
    return "; ".join(said)


def _full(call: Call) -> int:
    text = output(call, DF, "-k", WRITTEN, inside=True)
    found = re.search(r"(\d+)\s+(\d+)\s+\d+%", text)
    if found is None:
        raise unreadable("df", text)
    return percent(int(found[1]), int(found[1]) + int(found[2]))


def _disks(p: Params, call: Call) -> list[str]:
    """None where the root file system is not ZFS."""
    pool = p.pool or finished(call, ZFS, "list", "-H", "-o", "name", "/").out.strip().partition("/")[0]
    status = output(call, ZPOOL, "status", pool) if pool else ""
    return [os.path.join("/dev/rdsk", disk + (part or "s0")) for disk, part in DISK.findall(status)]
