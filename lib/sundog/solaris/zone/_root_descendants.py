"""Keeps the host from mounting the datasets that an illumos zone has created below its root file system.

A detach, and an attach that fails, set zoned=off on the root (omniosorg/pkg5, src/brand/ipkg). The datasets below it
inherit that, so each import would mount them on the host, at mount points that the zone has chosen.
"""

import re

from sundog.solaris.storage._listing import ZFS, read_listing
from sundog.solaris.storage.zfs import MOUNT_TIMEOUT_S, QUERY_TIMEOUT_S
from sundog.solaris.zone import _brand_datasets
from sundog.system._answers import NO_DATASET_AT_PATH, require_answer
from sundog.system.run import CommandFailed, Run


def list_descendants(run: Run, zonepath: str) -> list[str]:
    """Return the file systems below the zone's roots. Raises CommandFailed."""
    listing = read_listing(
        run, "list", "-H", "-r", "-t", "filesystem", "-o", "name", zonepath, timeout_s=QUERY_TIMEOUT_S
    )
    require_answer(listing.result, *NO_DATASET_AT_PATH)
    names = listing.values  # none if the zonepath is not on ZFS
    return [name for name in names if re.match(f"{re.escape(names[0])}/ROOT/[^/]+/", name)]


def can_detach(run: Run, zonepath: str) -> bool:
    """A zone that is not detached keeps its root, and the next owner attaches it as after a crash."""
    try:
        return not list_descendants(run, zonepath)
    except CommandFailed:
        return False


def confine_descendants(run: Run, zonepath: str, brand: str = "", zonepath_dataset: str = "") -> bool:
    """Run after a failed attach. Return whether its cause may have been removed. Raises CommandFailed."""
    names = list_descendants(run, zonepath)
    of_brand = _brand_datasets.select(brand, zonepath_dataset, names)
    _confine(run, [name for name in names if name not in of_brand])
    return _brand_datasets.reset(run, of_brand)


def _confine(run: Run, names: list[str]) -> None:
    """Set zoned=on where the zone has set a mount point. Raises CommandFailed.

    The brand's scripts could not change the root's mount point if a dataset that inherits it had zoned=on.
    """
    if not names:
        return
    query = ("get", "-H", "-s", "local,received", "-o", "name", "mountpoint", *names)
    for (name,) in read_listing(run, *query, timeout_s=QUERY_TIMEOUT_S).checked_rows():
        result = run([ZFS, "set", "zoned=on", name], timeout_s=MOUNT_TIMEOUT_S)
        if not result.ok:
            raise CommandFailed(result)
