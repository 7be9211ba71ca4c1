"""Unmounts storage by force, which is the last step before a reset of the host.

The holders keep running, and get I/O errors from their files. ZFS and UFS first write their pending data, and accept no
write afterwards. ZFS also releases the dataset, so its pool can be exported (zfs_vfsops.c, zfs_umount; ufs_vfsops.c,
ufs_unmount). Each generator yields a sentence for each holder, and may raise SundogError. Only the next stop of the
storage shows whether it is gone.
"""

from collections.abc import Iterator, Sequence

from sundog import polling
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.replication.shared_pool import excluding_replication
from sundog.resource.parts import _holder_groups as search
from sundog.resource.parts import _storage_holders, stop_blockers
from sundog.resource.parts.mount_operations import UMOUNT, UNMOUNT_TIMEOUT_S
from sundog.solaris.host import Host
from sundog.solaris.storage import mnttab, zfs, zpool
from sundog.solaris.storage.path_sets import PathSet
from sundog.solaris.storage.pool_disk_cache import is_below
from sundog.system.run import CommandFailed, CommandResult

#: A backup script may begin its next transfer when one has been ended.
EXPORT_RETRY_PERIOD_S = 20.0
EXPORT_RETRY_INTERVAL_S = 0.01


def export_pool(host: Host, pool: str, timeout_s: float) -> Iterator[str]:
    """zpool(8) passes the names in the mount table to the kernel, which looks no path up (umount.c, umount2)."""
    mountpoints = stop_blockers.pool_mountpoints(host, pool)
    if _has_unstopped_zone(host, mountpoints, pool):
        return
    yield from _describe_holders(host, mountpoints, pool)
    with excluding_replication(pool):
        for _ in polling.attempts(EXPORT_RETRY_PERIOD_S, EXPORT_RETRY_INTERVAL_S):
            if "busy" not in _run(host, [zpool.ZPOOL, "export", "-f", pool], timeout_s).said:
                return
            yield from _storage_holders.end_direct_users(host, pool)


def unmount_all(host: Host, mounts: Sequence[mnttab.Mount], tree: str = "") -> Iterator[str]:
    """Unmount these file systems, the deepest first. `tree` is their dataset, if they have one."""
    mountpoints = [mount.place for mount in mounts]
    if not mounts or _has_unstopped_zone(host, mountpoints, tree):
        return
    yield from _describe_holders(host, mountpoints, tree)
    topmost = {mount.place: mount for mount in mnttab.list_mounts(host.run)}
    for mount in sorted(mounts, key=lambda mount: mount.place, reverse=True):
        if topmost.get(mount.place) != mount:  # either command would unmount the file system that covers it
            continue
        # zfs(8) also removes the shares, and looks no path up. It refuses a legacy mount. It would skip a zone's
        # root, which has zoned=on, and still exit with 0 (libzfs_changelist.c, changelist_prefix).
        if tree and _run(host, [zfs.ZFS, "unmount", "-f", mount.source], UNMOUNT_TIMEOUT_S).ok:
            continue
        if _storage_holders.select_trusted(host, [mount.place]):
            _run(host, [UMOUNT, "-f", mount.place], UNMOUNT_TIMEOUT_S)


def unmount_zone_root(host: Host, zonepath: str) -> Iterator[str]:
    """Unmount the root of a halted zone, which keeps the zone from being detached."""
    mounts = [mount for mount in mnttab.list_mounts(host.run) if is_below(mount.place, f"{zonepath}/root")]
    return unmount_all(host, mounts)


def _has_unstopped_zone(host: Host, mountpoints: Sequence[str], tree: str) -> bool:
    """Return whether a zone runs from the storage, or uses it although it should have stopped."""
    users = search.find_zones(host, mountpoints, tree)
    places = PathSet(mountpoints)
    has_root = any(places.covers(f"{zone.path}/root") for zone in search.list_up_zones(host).values())
    return has_root or search.select_staying(host, users) != users


def _describe_holders(host: Host, mountpoints: Sequence[str], tree: str) -> list[str]:
    try:
        holders = stop_blockers.describe_holders(host, _storage_holders.select_trusted(host, mountpoints), tree)
    except SundogError as error:
        return [msg("cannot list the blocking processes: {what}", what=error.what)]
    return holders or [msg("no open file was found")]


def _run(host: Host, argv: Sequence[str], timeout_s: float) -> CommandResult:
    """Raises CommandFailed after a timeout, because further commands would wait for the same device."""
    result = host.run(argv, timeout_s=timeout_s)
    if result.timed_out:
        raise CommandFailed(result)
    return result
