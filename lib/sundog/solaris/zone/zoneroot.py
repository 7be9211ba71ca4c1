"""Manages the root file systems of an illumos zone: one for each boot environment of a host (beadm(8)).

The brands ipkg, lipkg and sparse keep them as ROOT/NAME below the zonepath's dataset. The root of a detached zone is
mounted with its pool. The root of an attached zone is mounted only by the brand's scripts, and only for the boot
environment to which it belongs (omniosorg/pkg5, src/brand/ipkg/common.ksh).
"""

from typing import NamedTuple

from sundog.errors import SundogError
from sundog.solaris.run import CommandFailed, Run
from sundog.solaris.storage.zfs import LOOK_S, MOUNT_S, ZFS

MOUNT = "/usr/sbin/mount"
ACTIVE = "org.opensolaris.libbe:active"
OWNER = "org.opensolaris.libbe:parentbe"
#: Set on ROOT, and inherited by its children: the boot environment that last attached this zone of the cluster.
LAST = "sundog:parentbe"


class RootUnknown(SundogError):
    """The root on which the zone last ran cannot be determined among several."""


class Root(NamedTuple):
    name: str
    mounted: bool  # at ZONEPATH/root
    active: bool  # True for the root that is booted, among those of its boot environment
    owner: str  # the UUID of a boot environment
    last: str


def roots(run: Run, zonepath: str) -> list[Root]:
    """Return the zone's root file systems: none for another brand, or if the zonepath is missing.

    Raises CommandFailed.
    """
    listed = run([ZFS, "list", "-H", "-o", "name,mountpoint", zonepath, f"{zonepath}/root"], timeout_s=LOOK_S)
    mounts = [line.split("\t") for line in listed.out.splitlines()]  # one line for each file system
    if not mounts or mounts[0][1] != zonepath:
        return []
    zonepath_dataset = mounts[0][0]
    root_dataset = mounts[-1][0]
    result = run(
        [
            ZFS,
            "list",
            "-H",
            "-r",
            "-t",
            "filesystem",
            "-o",
            f"name,{ACTIVE},{OWNER},{LAST}",
            f"{zonepath_dataset}/ROOT",
        ],
        timeout_s=LOOK_S,
    )
    if not result.ok:
        if "does not exist" in result.said:
            return []
        raise CommandFailed(result)
    rows = [line.split("\t") for line in result.out.splitlines()]
    return [
        Root(name, name == root_dataset, active == "on", owner, last)
        for name, active, owner, last in rows
        if name.rpartition("/")[0] == f"{zonepath_dataset}/ROOT"
    ]


def mount_last(run: Run, zonepath: str) -> None:
    """Mount the root on which the zone last ran, as an attach requires. Raises `RootUnknown`, CommandFailed."""
    all_roots = roots(run, zonepath)
    if not all_roots or any(root.mounted for root in all_roots):
        return
    # An update of the host clones the root for the next boot environment, and the clone is active too.
    active = [root for root in all_roots if root.active]
    chosen = [root for root in active if root.owner == root.last] or active
    if len(chosen) != 1:
        raise RootUnknown(
            f"{zonepath}/root could be any of {', '.join(root.name for root in chosen or all_roots)}",
            f"import the zone's pool, and set {ACTIVE} to on for the root on which the zone last ran and to off for "
            "the others",
        )
    _must(run, MOUNT, "-F", "zfs", chosen[0].name, f"{zonepath}/root")


def keep(run: Run, zonepath: str) -> None:
    """After an attach, record the boot environment of the mounted root and deactivate all other roots.

    Raises CommandFailed.
    """
    all_roots = roots(run, zonepath)
    for mounted_root in [root for root in all_roots if root.mounted]:
        _must(run, ZFS, "set", f"{LAST}={mounted_root.owner}", mounted_root.name.rpartition("/")[0])
        for other in [root for root in all_roots if root.active and root != mounted_root]:
            _must(run, ZFS, "set", f"{ACTIVE}=off", other.name)


def _must(run: Run, *argv: str) -> None:
    result = run(argv, timeout_s=MOUNT_S)
    if not result.ok:
        raise CommandFailed(result)
