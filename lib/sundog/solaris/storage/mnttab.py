"""What is mounted on this host, by mount(8). It reads mnttab(5) alone, and touches no file system."""

import re
from typing import NamedTuple

from sundog.solaris.run import CommandFailed, Run

MOUNT = "/usr/sbin/mount"
LOOK_S = 20.0
#: SOURCE - PLACE KIND - no OPTIONS, with blanks in names as they are (mount.c, print_mnttab).
_ROW = re.compile(r"(.+?) - (/.*) (\S+) - no (\S*)$")


class Mount(NamedTuple):
    source: str  # a device, a file system of ZFS, for lofs a folder
    place: str
    kind: str  # zfs, lofs, nfs, …
    in_zone: bool = False  # it came with a zone, and goes with it


def mounts(run: Run) -> list[Mount]:
    """In the order in which they were mounted. Raises CommandFailed."""
    done = run([MOUNT, "-p"], timeout_s=LOOK_S)
    if not done.ok:
        raise CommandFailed(done)
    rows = filter(None, map(_ROW.match, done.out.splitlines()))
    return [Mount(row[1], row[2], row[3], any(word.startswith("zone=") for word in row[4].split(","))) for row in rows]
