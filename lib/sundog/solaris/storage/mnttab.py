"""Lists this host's mounts through mount(8), which reads only mnttab(5) and accesses no file system.

The table includes the mounts that zones have made, and mount(8) prints their sources and mount points as they are. A
zone can thus print any row, and no rule can tell that row from a real one. The kernel ends each such mount with the
option `zone`, so a table that has this word is read again, field by field.
"""

import re
import sys
from functools import lru_cache
from typing import NamedTuple

from sundog.system._answers import require_answer, require_rows
from sundog.system.run import Run

MOUNT = "/usr/sbin/mount"
QUERY_TIMEOUT_S = 20.0
#: SOURCE - MOUNTPOINT FSTYPE - no OPTIONS. Spaces in names are not escaped (mount.c, print_mnttab).
_ROW = re.compile(r"(.+?) - (/.*) (\S+) - no (\S*)$")


class Mount(NamedTuple):
    source: str  # a device, a ZFS file system, or a directory for lofs
    place: str
    kind: str  # zfs, lofs, nfs, …
    in_zone: bool = False  # True if it was mounted from inside a zone, unlike the zone's /dev and `add fs`
    is_read_only: bool = False


def list_mounts(run: Run) -> list[Mount]:
    """Return the mounts in the order in which they were made. Raises CommandFailed."""
    result = run([MOUNT, "-p"], timeout_s=QUERY_TIMEOUT_S)
    require_rows(result, _parse_mounts(require_answer(result).out))
    if "zone=" not in result.out or not sys.platform.startswith("sunos"):
        return list(_parse_mounts(result.out))
    from sundog.solaris.storage import _mount_entries  # imported late: most methods should not pay for ctypes

    entries = _mount_entries.read_mount_entries(_mount_entries.load_libc())
    if not entries:  # no zone can make the call fail, so that must not stop any resource
        return list(_parse_mounts(result.out))
    # mount(8) leaves out the entries with the option `ignore` too.
    return [_build_mount(*entry) for entry in entries if "ignore" not in entry[3].split(",")]


@lru_cache(maxsize=1)  # the health checks of all pools read the same table
def _parse_mounts(table: str) -> list[Mount]:
    return [_build_mount(*row.groups()) for row in filter(None, map(_ROW.match, table.split("\n")))]


def _build_mount(source: str, place: str, kind: str, options: str) -> Mount:
    words = options.split(",")
    return Mount(source, place, kind, any(word.startswith("zone=") for word in words), "ro" in words)
