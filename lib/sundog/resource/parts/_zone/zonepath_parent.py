"""Checks the parent directory of a zonepath, as the brands ipkg, lipkg, sparse and pkgsrc do at an attach.

The parent must be the mount point of a dataset outside the boot environment (omniosorg/pkg5, ipkg/attach). Install and
detach do not check that, so a wrong layout would otherwise show only at the first start, or at a failover.
"""

import os
from collections.abc import Sequence

from sundog.kinds import Problem
from sundog.messages import msg
from sundog.platforms._ratings import FailsBecauseOf, rate
from sundog.platforms.problems import CodedProblem
from sundog.solaris.host import Host
from sundog.solaris.storage import mnttab
from sundog.solaris.zone.brands import BRANDS

REMEDY = msg("make the zonepath a dataset below the pool's own, as /POOL/ZONE")


def is_checked_by(brand: str) -> bool:
    return brand in BRANDS and BRANDS[brand].roots


def parent_directory(zonepath: str) -> str:
    return os.path.dirname(os.path.normpath(zonepath))


def parent_problem(zone: str, zonepath: str) -> Problem:
    above = parent_directory(zonepath)
    either_remedy = msg(
        "{remedy}, or give each host a dataset there: zfs create -o mountpoint={above} rpool/NAME",
        remedy=REMEDY,
        above=above,
    )
    return rate(
        CodedProblem(
            "zone-unusable",
            msg(
                "zone {zone} cannot be attached: {above}, the parent of its zonepath, is not the mount point of a "
                "dataset outside the boot environment",
                zone=zone,
                above=above,
            ),
            REMEDY if above == "/" else either_remedy,
        ),
        FailsBecauseOf(above),
    )


def dataset_at(mounts: Sequence[mnttab.Mount], path: str) -> str:
    return next((mount.source for mount in reversed(mounts) if mount.kind == "zfs" and mount.place == path), "")


def is_parent_local(host: Host, zonepath: str) -> bool:
    """On the owner, return whether the parent stays on this host when the zone's pool moves. Raises CommandFailed."""
    from sundog.resource.parts.stop_blockers import POOL_INSTANCES
    from sundog.solaris import smf

    mounts = mnttab.list_mounts(host.run)
    zone_pool, parent_pool, root_pool = (
        dataset_at(mounts, path).partition("/")[0]
        for path in (os.path.normpath(zonepath), parent_directory(zonepath), "/")
    )
    if not zone_pool or zone_pool == parent_pool:
        return False
    return (
        parent_pool in ("", root_pool)
        or parent_pool not in smf.read_property_of_instances(host.run, "sundog/pool", POOL_INSTANCES).values()
    )


def check_local_parent(host: Host, zone: str, zonepath: str) -> Problem | None:
    """Check a parent that is on the host's own storage, and so exists without the pool. Raises CommandFailed."""
    if parent_directory(zonepath) == "/":
        return parent_problem(zone, zonepath)
    dataset = dataset_at(mnttab.list_mounts(host.run), parent_directory(zonepath))
    return parent_problem(zone, zonepath) if not dataset or dataset.startswith("rpool/ROOT/") else None
