"""Mounts the file systems that a pool's import has missed, and checks and clears their mount points.

The parameter `pool` may also be the top of a replicated dataset tree.
"""

from collections.abc import Iterator, Sequence

from sundog._cautions import interrupting_users
from sundog.errors import ConfigProblem, SundogError
from sundog.messages import msg
from sundog.replication.store import is_in_copy
from sundog.resource.parts._pool import blocked_mounts, pool_mount_check
from sundog.resource.parts.name_lists import abbreviate_names
from sundog.solaris.storage import mnttab, zfs
from sundog.solaris.storage.dataset_trees import describe_tree
from sundog.solaris.storage.mountpoints import clear_mountpoint as clear_mountpoint
from sundog.solaris.storage.mountpoints import list_contents
from sundog.solaris.storage.path_sets import PathSet, list_enclosing
from sundog.system.log import log
from sundog.system.run import Run

MAX_LISTED = 3


class MountpointNotEmpty(ConfigProblem):
    """The mount point is not empty. ZFS refuses a mount that would hide its contents."""


def mount_and_share(run: Run, pool: str, replicas: Sequence[str] = ()) -> None:
    """Mount and share the pool's file systems, except `replicas`. A failed share is only logged: the data is there."""
    pool_mount_check.delete_expected(pool)
    mounted, locked = mount_missing(run, pool, replicas)
    try:
        wanted = [share for share in zfs.list_configured_shares(run, pool) if not is_in_copy(share.name, replicas)]
        pool_mount_check.save_expected(pool, pool_mount_check.ExpectedMounts(mounted, wanted, locked=locked))
        errors = zfs.share_missing(run, wanted)
    except SundogError as error:
        errors = [str(error)]
    for text in errors:
        log(f"sundog: {describe_tree(pool)} is mounted, but not all of its file systems are shared: {text}")


def mount_missing(run: Run, pool: str, replicas: Sequence[str]) -> tuple[list[str], tuple[str, ...]]:
    """Return the sorted names of the file systems that are mounted afterwards, and of those that lack their key."""
    file_systems = [entry for entry in zfs.list_file_systems(run, pool) if not is_in_copy(entry.name, replicas)]
    file_systems = blocked_mounts.set_aside(run, file_systems)
    mounted = {entry.name for entry in file_systems if entry.wanted and entry.mounted}
    missing = zfs.find_unmounted(run, file_systems)
    mountable = {entry.name for entry in missing}
    as_mounted = [entry._replace(mounted=True) if entry.name in mountable else entry for entry in file_systems]
    locked = tuple(sorted(entry.name for entry in zfs.find_locked(run, as_mounted)))
    if not missing:
        return sorted(mounted), locked
    mountpoints = [entry.mountpoint for entry in missing]
    needed = PathSet(mountpoints)
    # If a parent could not be mounted, ZFS has created directories in its mount point and mounted the children there.
    descendants = [entry for entry in file_systems if entry.mounted and needed.covers(entry.mountpoint)]
    mounts = mnttab.list_mounts(run)
    other_pool_mounts = [
        entry for entry in mounts if needed.covers(entry.place) and _is_other_cluster_pool(run, pool, entry)
    ]
    own = [*(entry.mountpoint for entry in file_systems), *(entry.place for entry in other_pool_mounts)]
    for error in _find_occupied_in(mounts, pool, mountpoints, own):
        raise error
    moved: list[str] = []
    try:
        for other_mount in sorted(other_pool_mounts, key=lambda entry: entry.place, reverse=True):
            zfs.unmount(run, other_mount.source)
            moved.insert(0, other_mount.source)
        for entry in sorted(descendants, key=_mountpoint_of, reverse=True):
            zfs.unmount(run, entry.name)
        for entry in sorted([*missing, *descendants], key=_mountpoint_of):
            clear_mountpoint(entry.mountpoint)
            try:
                zfs.mount(run, entry.name)
                mounted.add(entry.name)
            except zfs.NotMountable as skipped:
                log(f"sundog: skipping {entry.name}: {skipped.what}")
    finally:
        for name in moved:
            zfs.mount(run, name)
    return sorted(mounted), locked


def _is_other_cluster_pool(run: Run, pool: str, mount: mnttab.Mount) -> bool:
    """Return whether the mount belongs to another pool of the cluster, which happened to start first."""
    # imported late, because nearly every import of a pool mounts everything
    from sundog.resource.parts.stop_blockers import POOL_INSTANCES
    from sundog.solaris import smf

    other = mount.source.partition("/")[0]
    return (
        mount.kind == "zfs"
        and other != pool
        and other in smf.read_property_of_instances(run, "sundog/pool", POOL_INSTANCES).values()
    )


def _mountpoint_of(file_system: zfs.ZfsFileSystem) -> str:
    return file_system.mountpoint


def refuse_occupied(run: Run, pool: str, mountpoint: str, own: Sequence[str] = ()) -> None:
    """Raise MountpointNotEmpty if the mount point contains anything but empty directories and the mounts in `own`."""
    for error in find_occupied(run, pool, [mountpoint], own):
        raise error


def find_occupied(run: Run, pool: str, mountpoints: Sequence[str], own: Sequence[str] = ()) -> list[MountpointNotEmpty]:
    """Return the errors of `refuse_occupied` for many mount points, from one reading of the mount table."""
    return list(_find_occupied_in(mnttab.list_mounts(run), pool, mountpoints, own)) if mountpoints else []


def _find_occupied_in(
    mounted: Sequence[mnttab.Mount], pool: str, mountpoints: Sequence[str], own: Sequence[str]
) -> Iterator[MountpointNotEmpty]:
    places = {mount.place for mount in mounted}
    foreign = places.difference(own)
    first_below: dict[str, mnttab.Mount] = {}
    for mount in mounted:
        if mount.place in foreign:
            for directory in list_enclosing(mount.place)[1:]:
                first_below.setdefault(directory, mount)
    for mountpoint in mountpoints:
        if nested := first_below.get(mountpoint.rstrip("/")):
            yield _describe_nested_mount(pool, mountpoint, nested)
        elif entries := list_contents(mountpoint, places):
            yield _describe_contents(pool, mountpoint, entries, blocked_mounts.find_holder(mounted, mountpoint))


def _describe_contents(pool: str, mountpoint: str, entries: Sequence[str], holder: mnttab.Mount) -> MountpointNotEmpty:
    """Files in the pool itself, or in a dataset that is mounted there, are no leftovers of this host."""
    is_in_pool = holder.source.partition("/")[0] == pool.partition("/")[0]
    if holder.kind == "zfs" and (is_in_pool or holder.place == mountpoint):
        what = msg("{mountpoint}, a mount point of {tree}, contains files of dataset {other}: {entries}")
        remedy = msg(
            "'zfs list -r -o name,mountpoint,mounted {pool}' shows which dataset is not mounted there; set "
            "canmount=noauto on it, or give it another mount point",
            pool=pool,
        )
    else:
        what = msg("{mountpoint}, a mount point of {tree}, is not empty on this host: it contains {entries}")
        remedy = msg("inspect it and move it away: ls -la {mountpoint}", mountpoint=mountpoint)
    listed = abbreviate_names(entries, MAX_LISTED)
    return MountpointNotEmpty(
        what.format(mountpoint=mountpoint, tree=describe_tree(pool), other=holder.source, entries=listed), remedy
    )


def _describe_nested_mount(pool: str, mountpoint: str, mount: mnttab.Mount) -> MountpointNotEmpty:
    is_zfs = mount.kind == "zfs"
    return MountpointNotEmpty(
        msg(
            "{mountpoint}, a mount point of {tree}, contains the mount {place} of {other}",
            mountpoint=mountpoint,
            tree=describe_tree(pool),
            place=mount.place,
            other=msg("pool {pool}", pool=mount.source.partition("/")[0]) if is_zfs else mount.source,
        ),
        interrupting_users(
            msg("change one of the mount points: zfs set mountpoint=PLACE {source}", source=mount.source)
        )
        if is_zfs
        else interrupting_users(f"umount {mount.place}"),
    )
