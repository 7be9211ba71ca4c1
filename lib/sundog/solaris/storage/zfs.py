"""Manages ZFS file systems through zfs(8)."""

from collections.abc import Sequence
from typing import NamedTuple

from sundog.errors import SundogError
from sundog.messages import msg
from sundog.solaris.storage import shares
from sundog.solaris.storage._listing import ZFS as ZFS
from sundog.solaris.storage._listing import read_listing
from sundog.solaris.storage.path_sets import PathSet
from sundog.system._answers import require_answer
from sundog.system.run import CommandFailed, Run

QUERY_TIMEOUT_S = 60.0
MOUNT_TIMEOUT_S = 300.0
SHARE_PROPERTIES = "name,mounted,zoned,mountpoint,sharenfs,sharesmb"
SPACE_TIMEOUT_S = 5.0
#: An import silently skips a file system in these states, and an explicit mount fails with these messages (zfs_main.c,
#: share_mount_one).
NOT_MOUNTABLE_ERRORS = ("encryption key not loaded", "partially-completed state")


class NotMountable(SundogError):
    """A file system cannot be mounted yet, because its key is not loaded or it is not completely received."""


class ZfsFileSystem(NamedTuple):
    name: str
    mountpoint: str
    mounted: bool
    wanted: bool  # True if an import mounts it: canmount=on, a mount point that ZFS manages, and not zoned
    noauto: bool = False  # canmount=noauto


class ConfiguredShare(NamedTuple):
    """A share that the property sharenfs or sharesmb of a mounted file system configures."""

    name: str
    mountpoint: str
    protocol: str  # nfs, smb


def list_file_systems(run: Run, pool: str, *more_pools: str) -> list[ZfsFileSystem]:
    """Return the file systems of imported pools, parents first. Raises CommandFailed.

    A zone's file system shows the mount point `none` in place of a path. The zone has chosen that path, and the host's
    directory of the same name has nothing to do with it.
    """
    query = ("list", "-H", "-r", "-t", "filesystem", "-o", "name,mounted,canmount,zoned,mountpoint")
    listing = read_listing(run, *query, pool, *more_pools, timeout_s=QUERY_TIMEOUT_S)
    systems = []
    for name, mounted, canmount, zoned, shown in listing.checked_rows():
        mountpoint = "none" if zoned == "on" and shown != "legacy" else shown
        is_auto_mounted = canmount == "on" and mountpoint.startswith("/")
        systems.append(ZfsFileSystem(name, mountpoint, mounted == "yes", is_auto_mounted, canmount == "noauto"))
    return systems


def find_unmounted(run: Run, systems: Sequence[ZfsFileSystem]) -> list[ZfsFileSystem]:
    """Return the file systems that an import would mount but that are not mounted. `systems` comes from
    `list_file_systems`.

    An import skips a file system that has canmount=noauto, is locked, or is not completely received, together with all
    its descendants (libzfs_mount.c, zfs_iter_cb). Raises CommandFailed.
    """
    skipped = PathSet(system.name for system in systems[1:] if system.noauto and not system.mounted)
    return find_mountable(run, [system for system in systems if not skipped.covers(system.name)])


def find_mountable(run: Run, systems: Sequence[ZfsFileSystem]) -> list[ZfsFileSystem]:
    """Like `find_unmounted`, but include the descendants of a file system with canmount=noauto. Raises
    CommandFailed.
    """
    missing = [system for system in systems if system.wanted and not system.mounted]
    if not missing:
        return []
    top = systems[0].name
    locked = _datasets_with_property(run, top, "keystatus", "unavailable")
    skipped = PathSet([*locked, *_datasets_with_property(run, top, "inconsistent", "1")])
    return [system for system in missing if not skipped.covers(system.name)]


def find_locked(run: Run, systems: Sequence[ZfsFileSystem]) -> list[ZfsFileSystem]:
    """Return the file systems that `find_unmounted` leaves out because a key is not loaded. Raises CommandFailed."""
    skipped = PathSet(system.name for system in systems[1:] if system.noauto and not system.mounted)
    missing = [system for system in systems if system.wanted and not system.mounted and not skipped.covers(system.name)]
    locked = PathSet(_datasets_with_property(run, systems[0].name, "keystatus", "unavailable") if missing else ())
    return [system for system in missing if locked.covers(system.name)]


def _datasets_with_property(run: Run, top: str, prop: str, value: str) -> list[str]:
    """Return the datasets from `top` down whose property has this value, or none if this ZFS does not know the
    property.
    """
    listing = read_listing(run, "get", "-H", "-r", "-o", "name,value", prop, top, timeout_s=QUERY_TIMEOUT_S)
    require_answer(listing.result, "invalid property")
    return [name for name, actual in listing.rows if actual == value]


def pool_usage_percent(run: Run) -> dict[str, int]:
    """Map each pool to its used space, in percent of the space that ZFS lets users write. Raises CommandFailed."""
    result = run(
        [ZFS, "get", "-H", "-p", "-d", "0", "-o", "name,property,value", "used,available"], timeout_s=SPACE_TIMEOUT_S
    )
    require_answer(result, "does not exist")  # another pool is being exported
    space: dict[str, dict[str, int]] = {}
    for line in result.out.splitlines():
        name, prop, value = (line.split("\t") + [""] * 3)[:3]
        if value.isdigit():
            space.setdefault(name, {})[prop] = int(value)
    return {
        name: 100 * sizes["used"] // max(1, sizes["used"] + sizes["available"])
        for name, sizes in space.items()
        if len(sizes) == 2
    }


def dataset_of_path(run: Run, path: str) -> str:
    """Return the name of the file system that holds `path`, or "" if that is not ZFS. Raises CommandFailed."""
    result = run([ZFS, "list", "-H", "-o", "name", path], timeout_s=QUERY_TIMEOUT_S)
    require_answer(result, "not a ZFS")
    return result.out.removesuffix("\n") if result.ok else ""


def has_dataset(run: Run, name: str) -> bool:
    """Return whether this host has a file system of that name. Raises CommandFailed."""
    result = run([ZFS, "list", "-H", "-o", "name", name], timeout_s=QUERY_TIMEOUT_S)
    return require_answer(result, "does not exist").ok


def creation_time(run: Run, path: str) -> str:
    """Return the creation time of the file system that holds `path`, in seconds since 1970, or "" if that is not ZFS.

    A clone, such as a boot environment (beadm(8)), has a different creation time. Raises CommandFailed.
    """
    name = dataset_of_path(run, path)
    result = run([ZFS, "get", "-H", "-p", "-o", "value", "creation", name], timeout_s=QUERY_TIMEOUT_S) if name else None
    return result.out.strip() if result is not None and result.ok else ""


def mount(run: Run, name: str) -> None:
    """Mount one file system. Raises `NotMountable`, CommandFailed."""
    result = run([ZFS, "mount", name], timeout_s=MOUNT_TIMEOUT_S)
    if not result.ok and any(message in result.said for message in NOT_MOUNTABLE_ERRORS):
        raise NotMountable(
            result.last_line,
            msg("'zfs get all {name}' shows the key location, or the token to resume the receive", name=name),
        )
    if not result.ok and "already mounted" not in result.said:
        raise CommandFailed(result, msg("'zfs get mountpoint,canmount {name}'; the directory must be empty", name=name))


def list_configured_shares(run: Run, top: str) -> list[ConfiguredShare]:
    """Return the shares that are configured for a file system and its descendants. Raises CommandFailed."""
    query = ("list", "-H", "-r", "-t", "filesystem", "-o", SHARE_PROPERTIES, top)
    listing = read_listing(run, *query, timeout_s=QUERY_TIMEOUT_S)
    configured = []
    for name, mounted, zoned, mountpoint, *values in listing.checked_rows():
        if mounted == "yes" and zoned != "on" and mountpoint.startswith("/"):
            configured += [
                ConfiguredShare(name, mountpoint, protocol)
                for protocol, value in zip(("nfs", "smb"), values)
                if value not in ("", "-", "off")
            ]
    return configured


def find_unshared(wanted: Sequence[ConfiguredShare]) -> list[ConfiguredShare]:
    """Return the shares in `wanted` that are missing from sharetab(5)."""
    active = {(entry.path, entry.protocol) for entry in shares.list_shares()} if wanted else set()
    return [entry for entry in wanted if (entry.mountpoint, entry.protocol) not in active]


def share_missing(run: Run, wanted: Sequence[ConfiguredShare]) -> list[str]:
    """Create the shares in `wanted` that are missing. A failed export has unshared everything (zpool_disable_datasets).

    Returns an error message for each share that is still missing. The result is read from sharetab, because `zfs share`
    exits with status 0 if the SMB server does not come online (libshare_smb.c, smb_enable_share).
    """
    errors = {
        name: run([ZFS, "share", name], timeout_s=MOUNT_TIMEOUT_S).last_line
        for name in dict.fromkeys(entry.name for entry in find_unshared(wanted))
    }
    return [
        errors.get(entry.name)
        or msg("{dataset} is not shared by {protocol}", dataset=entry.name, protocol=entry.protocol.upper())
        for entry in find_unshared(wanted)
    ]


def share_pool(run: Run, pool: str) -> list[str]:
    """Call `share_missing` for all shares that are configured in a pool. Raises CommandFailed."""
    return share_missing(run, list_configured_shares(run, pool))


def unmount(run: Run, name: str) -> None:
    """Unmount a file system if it is mounted. Raises CommandFailed."""
    result = run([ZFS, "unmount", name], timeout_s=MOUNT_TIMEOUT_S)
    if not result.ok and "not currently mounted" not in result.said:
        raise CommandFailed(result)
