"""Manages the root file systems of an illumos zone: one for each boot environment of a host (beadm(8)).

The brands ipkg, lipkg and sparse keep them as ROOT/NAME below the zonepath's dataset. The root of a detached zone is
mounted with its pool. The root of an attached zone is mounted only by the brand's scripts, and only for the boot
environment to which it belongs (omniosorg/pkg5, src/brand/ipkg/common.ksh).
"""

from typing import NamedTuple

from sundog.errors import SundogError
from sundog.messages import msg
from sundog.solaris.storage._listing import read_listing
from sundog.solaris.storage.zfs import MOUNT_TIMEOUT_S, QUERY_TIMEOUT_S, ZFS
from sundog.system._answers import NO_DATASET_AT_PATH, require_answer
from sundog.system.run import CommandFailed, Run

MOUNT = "/usr/sbin/mount"
ACTIVE_PROPERTY = "org.opensolaris.libbe:active"
PARENT_BE_PROPERTY = "org.opensolaris.libbe:parentbe"
#: Set on ROOT, and inherited by its children: the boot environment that last attached this zone of the cluster.
LAST_PARENT_BE_PROPERTY = "sundog:parentbe"


class ZoneRootAmbiguous(SundogError):
    """The root on which the zone last ran cannot be determined among several."""


class ZoneRoot(NamedTuple):
    name: str
    mounted: bool  # at ZONEPATH/root
    active: bool  # True for the root that is booted, among those of its boot environment
    parent_be: str  # the UUID of a boot environment
    last_parent_be: str


def list_roots(run: Run, zonepath: str) -> list[ZoneRoot]:
    """Return the zone's root file systems: none for another brand, or if the zonepath is missing.

    Raises CommandFailed.
    """
    return list_roots_below(run, *find_datasets(run, zonepath))


def find_datasets(run: Run, zonepath: str) -> tuple[str, str]:
    """Return the file systems that hold the zonepath and its root. Both are "" unless the zonepath has its own.

    Raises CommandFailed.
    """
    query = ("list", "-H", "-o", "name,mountpoint", zonepath, f"{zonepath}/root")
    mounts, result = read_listing(run, *query, timeout_s=QUERY_TIMEOUT_S)  # one row for each file system
    require_answer(result, *NO_DATASET_AT_PATH)
    if not mounts or mounts[0][1] != zonepath:
        return "", ""
    return mounts[0][0], mounts[-1][0]


def list_roots_below(run: Run, zonepath_dataset: str, root_dataset: str = "") -> list[ZoneRoot]:
    """Like `list_roots`, for the result of `find_datasets`."""
    if not zonepath_dataset:
        return []
    columns = f"name,{ACTIVE_PROPERTY},{PARENT_BE_PROPERTY},{LAST_PARENT_BE_PROPERTY}"
    query = ("list", "-H", "-r", "-t", "filesystem", "-o", columns, f"{zonepath_dataset}/ROOT")
    rows, result = read_listing(run, *query, timeout_s=QUERY_TIMEOUT_S)
    if not result.ok:
        if "does not exist" in result.said:
            return []
        raise CommandFailed(result)
    return [
        ZoneRoot(name, name == root_dataset, active == "on", owner, last)
        for name, active, owner, last in rows
        if name.rpartition("/")[0] == f"{zonepath_dataset}/ROOT"
    ]


def mount_last_root(run: Run, zonepath: str) -> str:
    """Mount the root on which the zone last ran, as an attach requires. Return the zonepath's file system, or "".

    Raises SundogError, such as `ZoneRootAmbiguous`.
    """
    zonepath_dataset, root_dataset = find_datasets(run, zonepath)
    is_mounted = root_dataset.rpartition("/")[0] == f"{zonepath_dataset}/ROOT"
    all_roots = [] if is_mounted else list_roots_below(run, zonepath_dataset)
    if not all_roots:
        return zonepath_dataset
    # An update of the host clones the root for the next boot environment, and the clone is active too.
    active = [root for root in all_roots if root.active]
    chosen = [root for root in active if root.parent_be == root.last_parent_be] or active
    if len(chosen) != 1:
        raise ZoneRootAmbiguous(
            msg(
                "{zonepath}/root could be any of {dataset}",
                zonepath=zonepath,
                dataset=", ".join(root.name for root in chosen or all_roots),
            ),
            msg(
                "import the zone's pool, and set {active_property} to on for the root on which the zone last "
                "ran and to off for the others",
                active_property=ACTIVE_PROPERTY,
            ),
        )
    try:
        _run_checked(run, MOUNT, "-F", "zfs", chosen[0].name, f"{zonepath}/root")
    except CommandFailed as failed:
        if failed.done.timed_out or (mountpoint := _read_mountpoint(run, chosen[0].name)) == "legacy":
            raise
        if mountpoint != f"{zonepath}/root":  # a detached zone was renamed, or copied to another pool
            raise SundogError(
                msg(
                    "the zone's root {dataset} has the mount point {mountpoint}, but its zonepath is {zonepath}",
                    dataset=chosen[0].name,
                    mountpoint=mountpoint,
                    zonepath=zonepath,
                ),
                msg(
                    "run 'zfs set mountpoint={zonepath}/root {dataset}', and correct the datasets below it too",
                    zonepath=zonepath,
                    dataset=chosen[0].name,
                ),
            ) from failed
        # An interrupted attach has set canmount=noauto, but has not made the mount point legacy yet.
        _run_checked(run, ZFS, "mount", chosen[0].name)
    return zonepath_dataset


def reclaim_mounted_root(run: Run, zonepath: str) -> bool:
    """After a failed attach, make the root bootable. Return False if it last ran in another boot environment.

    The attach script claims the root before it checks the packages. If it then fails, it gives the root a mount point
    of its own (trap_exit), with which the `mount -F zfs` of a boot is refused. Raises CommandFailed.
    """
    for root in [root for root in list_roots(run, zonepath) if root.mounted]:
        if root.parent_be != root.last_parent_be:
            return False
        if _read_mountpoint(run, root.name) != "legacy":
            _run_checked(run, ZFS, "set", "canmount=noauto", root.name)
            _run_checked(run, ZFS, "inherit", "mountpoint", root.name)
            _run_checked(run, ZFS, "inherit", "zoned", root.name)
    return True


def record_mounted_root(run: Run, zonepath: str) -> None:
    """After an attach, record the boot environment of the mounted root and deactivate all other roots.

    Raises CommandFailed.
    """
    all_roots = list_roots(run, zonepath)
    for mounted_root in [root for root in all_roots if root.mounted]:
        if mounted_root.last_parent_be != mounted_root.parent_be:  # each change waits for a transaction group
            parent = mounted_root.name.rpartition("/")[0]
            _run_checked(run, ZFS, "set", f"{LAST_PARENT_BE_PROPERTY}={mounted_root.parent_be}", parent)
        for other in [root for root in all_roots if root.active and root != mounted_root]:
            _run_checked(run, ZFS, "set", f"{ACTIVE_PROPERTY}=off", other.name)


def _read_mountpoint(run: Run, dataset: str) -> str:
    return read_listing(run, "list", "-H", "-o", "mountpoint", dataset, timeout_s=QUERY_TIMEOUT_S).checked_rows()[0][0]


def _run_checked(run: Run, *argv: str) -> None:
    result = run(argv, timeout_s=MOUNT_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result)
