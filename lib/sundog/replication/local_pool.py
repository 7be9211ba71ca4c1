"""Imports the local pool of a replica, and mounts what does not belong to a replica.

The host does not import such a pool at boot, because it would mount a standby's copy.
"""

from collections.abc import Collection

from sundog.errors import SundogError
from sundog.replication.damage import record_old_errors
from sundog.replication.planning.names import is_within
from sundog.replication.store import store_name
from sundog.solaris.os_release import is_solaris
from sundog.solaris.storage import encryption_keys, mnttab, mountpoints, zfs, zpool
from sundog.solaris.storage.data_errors import may_be_damaged
from sundog.system.log import log
from sundog.system.run import Run, run


def pool_of(dataset: str) -> str:
    return dataset.partition("/")[0]


def is_pool_missing(error: Exception) -> bool:
    """Return whether an import has failed because no disk of this host has the pool."""
    return isinstance(error, zpool.PoolNotFound)


def has_other_hostid(error: Exception) -> bool:
    """Return whether an import has failed because the pool was last used under another hostid."""
    return isinstance(error, zpool.PoolInUse)


def is_pool_suspended(pool: str) -> bool | None:
    """Return whether the kernel has suspended the pool, or None if it does not answer. Raises CommandNotRun."""
    return zpool.is_io_suspended(run, pool)


def may_have_data_errors(dataset: str) -> bool:
    """Raises CommandFailed."""
    return may_be_damaged(run, dataset)


def note_dropped_copy(dataset: str) -> None:
    """A failure is only logged: the new copy then counts as damaged until the pool has been scrubbed."""
    try:
        record_old_errors(run, dataset)
    except SundogError as error:
        log(f"sundog: {error}")


def mount_ancestors(dataset: str, run: Run = run) -> None:
    """Mount the file systems above a replica, which could not be mounted after it. Raises CommandFailed."""
    file_systems = zfs.list_file_systems(run, pool_of(dataset))
    ancestors = [each for each in file_systems if dataset.startswith(f"{each.name}/")]
    _load_keys(run, zfs.find_locked(run, ancestors))
    _mount_wanted(run, pool_of(dataset), ancestors)


def mount_unreplicated(pool: str, replicas: Collection[str], run: Run = run) -> None:
    """Mount and share what an import would, except `replicas` and any other copy. Raises CommandFailed."""
    file_systems = zfs.list_file_systems(run, pool)
    names = {each.name for each in file_systems}
    roots = {*replicas, *(name for name in names if store_name(name) in names)}
    excluded = {*roots, *map(store_name, roots)}
    others = [each for each in file_systems if not any(is_within(each.name, top) for top in excluded)]
    locked = zfs.find_locked(run, others)
    if locked and is_solaris(run):  # Solaris loads keys at boot, and illumos leaves that to the operator
        _load_keys(run, locked)
    _mount_wanted(run, pool, others)


def _mount_wanted(run: Run, pool: str, wanted: list[zfs.ZfsFileSystem]) -> None:
    """Mount the wanted file systems. A failure is only logged: the replica does not depend on them."""
    missing = zfs.find_unmounted(run, wanted)
    mounted = set()
    for file_system in sorted(missing, key=lambda each: each.mountpoint):
        try:
            _clear_if_unused(run, file_system.mountpoint)
            zfs.mount(run, file_system.name)
            mounted.add(file_system.name)
        except (SundogError, OSError) as error:
            log(f"sundog: {file_system.name} is not mounted: {error}")
    if mounted:
        shares = zfs.list_configured_shares(run, pool)
        for message in zfs.share_missing(run, [share for share in shares if share.name in mounted]):
            log(f"sundog: {message}")


def _load_keys(run: Run, file_systems: list[zfs.ZfsFileSystem]) -> None:
    for locked in file_systems:
        try:
            for key in encryption_keys.load_missing_keys(run, locked.name, locked.name.__eq__)[1]:
                log(encryption_keys.describe_locked(key))
        except SundogError as error:
            log(f"sundog: {locked.name} stays locked: {error}")


def _clear_if_unused(run: Run, mountpoint: str) -> None:
    """Remove what a boot without the pool has left in a mount point, such as the log of a zone."""
    has_mounts = any(is_within(mount.place, mountpoint) for mount in mnttab.list_mounts(run))
    if not has_mounts and not mountpoints.list_contents(mountpoint, frozenset()):
        mountpoints.clear_mountpoint(mountpoint)
