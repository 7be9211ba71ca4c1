"""The directory above a zonepath, which the brands ipkg, lipkg, sparse and pkgsrc look at when they attach a zone.

It must be the mount point of a dataset outside the boot environment (omniosorg/pkg5, ipkg/attach). Install and detach
do not check that, so a wrong layout would otherwise show only at the first start, or at a failover.
"""

import os
from typing import Optional, Sequence

from sundog.kinds import Problem
from sundog.solaris import smf
from sundog.solaris.host import Host
from sundog.solaris.storage import mnttab
from sundog.solaris.zone.brands import BRANDS

REMEDY = "make the zonepath a dataset below the pool's own, as /POOL/ZONE"


def is_checked_by(brand: str) -> bool:
    return brand in BRANDS and BRANDS[brand].roots


def parent(zonepath: str) -> str:
    return os.path.dirname(os.path.normpath(zonepath))


def problem(zone: str, zonepath: str) -> Problem:
    above = parent(zonepath)
    otherwise = f", or give each host a dataset there: zfs create -o mountpoint={above} rpool/NAME"
    return Problem(
        f"zone {zone} cannot be attached: {above}, the parent of its zonepath, is not the mount point of a "
        "dataset outside the boot environment",
        REMEDY if above == "/" else REMEDY + otherwise,
    )


def dataset_at(mounts: Sequence[mnttab.Mount], place: str) -> str:
    return next((one.source for one in reversed(mounts) if one.kind == "zfs" and one.place == place), "")


def is_hosts_own(host: Host, zonepath: str) -> bool:
    """On the host that runs the zone: does the parent stay here when the zone's pool moves? Raises CommandFailed."""
    from sundog.resource.parts.holding import POOLS

    mounts = mnttab.mounts(host.run)
    own, above, root = (
        dataset_at(mounts, place).partition("/")[0] for place in (os.path.normpath(zonepath), parent(zonepath), "/")
    )
    if not own or own == above:
        return False
    return above in ("", root) or above not in smf.each(host.run, "sundog/pool", POOLS).values()


def check(host: Host, zone: str, zonepath: str) -> Optional[Problem]:
    """For a parent that is on this host already, as no pool brings it. Raises CommandFailed."""
    if parent(zonepath) == "/":
        return problem(zone, zonepath)
    dataset = dataset_at(mnttab.mounts(host.run), parent(zonepath))
    return problem(zone, zonepath) if not dataset or dataset.startswith("rpool/ROOT/") else None
