"""The datasets svc and fm, which the brands sparse and pkgsrc keep below a zone's root.

The attach gives up unless it can make them inherit their mount points, which ZFS refuses with zoned=on (omniosorg/pkg5,
src/brand/sparse/attach). They must therefore not be confined like the zone's own datasets (_root_descendants.py).
"""

import re

from sundog.solaris.storage._listing import ZFS, read_listing
from sundog.solaris.storage.zfs import MOUNT_TIMEOUT_S, QUERY_TIMEOUT_S
from sundog.system.run import CommandFailed, Run


def select(brand: str, zonepath_dataset: str, names: list[str]) -> list[str]:
    """Leave out one with children. They would inherit the zone's mount point, and can make `reset` fail halfway."""
    pattern = f"{re.escape(zonepath_dataset)}/ROOT/[^/]+/(svc|fm)"
    parents = {name.rpartition("/")[0] for name in names}
    of_brand = [name for name in names if brand in ("sparse", "pkgsrc") and re.fullmatch(pattern, name)]
    return [name for name in of_brand if name not in parents]


def reset(run: Run, names: list[str]) -> bool:
    """Give the datasets the properties of an attached zone, with which no import mounts them. Raises CommandFailed.

    Return whether one had a `zoned` of its own, as 0.5.0 left it after a refused attach.
    """
    if not names:
        return False
    query = ("get", "-H", "-s", "local,received", "-o", "name,property", "mountpoint,zoned", *names)
    rows = read_listing(run, *query, timeout_s=QUERY_TIMEOUT_S).checked_rows()
    for name in sorted({name for name, _ in rows}):
        for change in ("set canmount=noauto", "set zoned=off", "inherit mountpoint", "inherit zoned"):
            result = run([ZFS, *change.split(), name], timeout_s=MOUNT_TIMEOUT_S)
            if not result.ok:
                raise CommandFailed(result)
    return any(key == "zoned" for _, key in rows)
