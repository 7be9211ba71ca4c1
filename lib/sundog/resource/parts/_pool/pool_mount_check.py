"""The health check of the mounts and shares of a pool, or of a replicated dataset tree.

A start records which file systems it has left mounted and shared. A health check compares that record with the mount
table and sharetab(5), which touches no disk. Only if they differ does it query ZFS, because an operator may have
destroyed, renamed or reconfigured the file system since. It also does so after any change of sharetab, to
find new shares. blocked_mounts.py checks the other file systems that were created after the start.

The pool has failed only if its root file system is not mounted, or none of the recorded ones is. Anything less is a
warning, because a restart would interrupt the whole group for a change that an operator probably made on purpose.

A file system that was locked makes the service unavailable until it is mounted. It never fails the pool, because its
key can be entered only while the pool stays imported, and an export would unload the key again.
"""

import contextlib
import json
import os
from collections.abc import Sequence
from typing import NamedTuple

from sundog.atomic_files import write_atomically
from sundog.kinds import State
from sundog.messages import join, msg, msg_plural
from sundog.replication.store import is_in_copy, store_name
from sundog.resource.parts._pool.mount_record import record_path
from sundog.resource.parts.name_lists import abbreviate_names
from sundog.solaris.storage import mnttab, pool_disk_cache, zfs, zpool
from sundog.solaris.storage import shares as sharetab
from sundog.system.run import CommandFailed, Run

MAX_LISTED = 3


class ExpectedMounts(NamedTuple):
    """The names of the file systems that should be mounted, and the shares that should exist."""

    mounts: list[str]
    shares: list[zfs.ConfiguredShare]
    #: The modification time of sharetab before `shares` was read. A start leaves it 0.
    sharetab_ns: int = 0
    locked: tuple[str, ...] = ()  # these should be mounted too, but have not been since they were found locked


class MountHealth(NamedTuple):
    """The result of the check. All texts are empty if the mounts and shares are as expected."""

    failure: str = ""
    warning: str = ""
    outage: str = ""  # why NFS clients cannot work, although the pool does
    is_unavailable: bool = False  # the warning names data that the group has started without
    read_only: str = ""  # why no client can write

    def add_to(self, state: State) -> State:
        """Return the state of a working pool with the warning and the outage of its mounts and shares."""
        state = state._replace(warning=join("; ", filter(None, (self.outage, self.warning, state.warning))))
        if self.read_only:
            return state.as_unavailable("read-only", self.read_only)
        if self.is_unavailable:
            return state.as_unavailable("not-ready", self.warning)
        return state.as_unavailable("not-listening", self.outage) if self.outage and not state.unavailable else state


def save_expected(pool: str, expected: ExpectedMounts) -> None:
    """Record the expected mounts and shares. If this fails, each health check queries ZFS instead."""
    path = record_path(pool)
    with contextlib.suppress(OSError):
        os.makedirs(pool_disk_cache.CACHE_DIRECTORY, 0o700, exist_ok=True)
        write_atomically(path, json.dumps(expected._asdict()).encode(), sync=False)


def delete_expected(pool: str) -> None:
    with contextlib.suppress(OSError):
        os.unlink(record_path(pool))


def check_mounts(run: Run, pool: str) -> MountHealth:
    """Check the mounts and shares of a pool that is imported and not suspended. Raises CommandFailed."""
    recorded = _load_expected(pool)
    sharetab_ns = _read_sharetab_time()
    if recorded is not None and not recorded.locked and recorded.sharetab_ns == sharetab_ns and _is_met(run, recorded):
        shares, health = recorded.shares, MountHealth()
    else:
        shares, health = _check_with_zfs(run, pool, recorded, sharetab_ns)
    if health.failure:
        return health
    expected = recorded or _load_expected(pool)
    if expected is not None and expected.mounts:
        health = health._replace(read_only=_describe_read_only_import(run, pool.partition("/")[0]))
    return _add_nfs_health(run, pool, shares, health)


def _describe_read_only_import(run: Run, pool: str) -> str:
    """Sundog never imports a pool read-only, but it adopts one. A dataset with readonly=on may well be intended.

    Such an import makes every mount read-only (libzfs_mount.c), so other pools cost no further command.
    """
    mounts = [
        mount for mount in mnttab.list_mounts(run) if mount.kind == "zfs" and mount.source.partition("/")[0] == pool
    ]
    with contextlib.suppress(CommandFailed):  # that is no reason to doubt the pool
        if (
            mounts
            and all(mount.is_read_only for mount in mounts)
            and zpool.READ_ONLY in zpool.import_options(run, pool)
        ):
            return msg("pool {pool} is imported read-only; stop its group, and import it for writing", pool=pool)
    return ""


def _read_sharetab_time() -> int:
    try:
        return os.stat(sharetab.SHARETAB).st_mtime_ns
    except OSError:
        return 0


def _add_nfs_health(run: Run, pool: str, shares: "Sequence[zfs.ConfiguredShare]", health: MountHealth) -> MountHealth:
    shared = [share.name for share in shares if share.protocol == "nfs"]
    if not shared:
        return health
    from sundog.resource.parts._pool.pool_nfs_check import check_uncovered  # imported late: most pools share nothing

    nfs = check_uncovered(run, pool, shared)
    return health._replace(warning=join("; ", filter(None, (health.warning, nfs.warning))), outage=nfs.outage)


def _check_with_zfs(
    run: Run, pool: str, recorded: ExpectedMounts | None, sharetab_ns: int
) -> "tuple[list[zfs.ConfiguredShare], MountHealth]":
    """Query ZFS and update the record. Return the configured shares and the result."""
    file_systems = zfs.list_file_systems(run, pool)
    names = {entry.name for entry in file_systems}
    replicas = [name for name in names if store_name(name) in names]  # their own resources mount and check them
    file_systems = [entry for entry in file_systems if not is_in_copy(entry.name, replicas)]
    unmounted = [entry.name for entry in zfs.find_unmounted(run, file_systems)]
    mounted = [entry.name for entry in file_systems if entry.wanted and entry.mounted]
    shares = [share for share in zfs.list_configured_shares(run, pool) if not is_in_copy(share.name, replicas)]
    unlocked = []
    if recorded is not None:
        unlocked = [name for name in unmounted if name in recorded.locked]
        unmounted = [name for name in unmounted if name in recorded.mounts]
    locked = [entry.name for entry in zfs.find_locked(run, file_systems)]
    current = ExpectedMounts(sorted([*mounted, *unmounted]), shares, sharetab_ns, tuple(sorted([*locked, *unlocked])))
    if current != recorded and (recorded is not None or not unmounted):
        save_expected(pool, current)
    # Without a record (an earlier version started the pool), it is unknown whether they were ever mounted.
    if pool in unmounted or unmounted and not mounted and recorded is not None:
        failure = (
            msg(
                "dataset {dataset} is taken over, but its data is not mounted: {names}",
                dataset=pool,
                names=_format_names(unmounted),
            )
            if "/" in pool
            else msg(
                "pool {pool} is imported, but its data is not mounted: {names}",
                pool=pool,
                names=_format_names(unmounted),
            )
        )
        return shares, MountHealth(failure=failure)
    if locked or unlocked:
        return shares, _report_waiting(locked, unlocked)
    if unmounted:
        return shares, MountHealth(warning=_describe_unmounted(unmounted))
    unshared = list(dict.fromkeys(entry.name for entry in zfs.find_unshared(shares)))
    if unshared and not _is_share_changing():
        return shares, MountHealth(
            warning=msg_plural(
                "{names} is not shared as sharenfs or sharesmb asks: run 'zfs share {dataset}'",
                "{names} are not shared as sharenfs or sharesmb asks: run 'zfs share {dataset}'",
                len(unshared),
                names=_format_names(unshared),
                dataset=unshared[0],
            )
        )
    return shares, MountHealth()


def _is_share_changing() -> bool:
    """Return whether a share is starting, which may restart the NFS server and so remove all shares for a moment."""
    from sundog.resource.parts.nfs_server import is_share_changing  # imported late: most pools share nothing

    return is_share_changing()


def record_locked(run: Run, top: str, file_systems: Sequence[zfs.ZfsFileSystem]) -> None:
    """Record the file systems that the start of a dataset has left locked. Raises CommandFailed."""
    save_expected(
        top, ExpectedMounts([], [], locked=tuple(entry.name for entry in _find_locked_below(run, file_systems)))
    )


def check_locked(run: Run, top: str) -> MountHealth:
    """Check whether the file systems of `record_locked` have been mounted since. Raises CommandFailed."""
    recorded = _load_expected(top)
    if recorded is None or not recorded.locked:
        return MountHealth()
    file_systems = zfs.list_file_systems(run, top)
    was_locked = set(recorded.locked)
    waiting = [entry.name for entry in file_systems if entry.name in was_locked and entry.wanted and not entry.mounted]
    if tuple(waiting) != recorded.locked:
        save_expected(top, ExpectedMounts([], [], locked=tuple(waiting)))
    if not waiting:
        return MountHealth()
    return _report_waiting([entry.name for entry in _find_locked_below(run, file_systems)], waiting)


def _report_waiting(locked: Sequence[str], unlocked: Sequence[str]) -> MountHealth:
    warning = _describe_locked(locked) if locked else _describe_unmounted(unlocked)
    return MountHealth(warning=warning, is_unavailable=True)


def _find_locked_below(run: Run, file_systems: Sequence[zfs.ZfsFileSystem]) -> list[zfs.ZfsFileSystem]:
    """Unlike an import, the start of a dataset also mounts the descendants of one with canmount=noauto."""
    return zfs.find_locked(run, [entry._replace(noauto=False) for entry in file_systems])


def _describe_locked(names: Sequence[str]) -> str:
    return msg_plural(
        "{names} is locked and not mounted: load its key and run 'zfs mount {dataset}', or set canmount=noauto if "
        "that is intended",
        "{names} are locked and not mounted: load their keys and run 'zfs mount {dataset}', or set canmount=noauto if "
        "that is intended",
        len(names),
        names=_format_names(names),
        dataset=names[0],
    )


def _describe_unmounted(names: Sequence[str]) -> str:
    return msg_plural(
        "{names} is not mounted: run 'zfs mount {dataset}', or set canmount=noauto if that is intended",
        "{names} are not mounted: run 'zfs mount {dataset}', or set canmount=noauto if that is intended",
        len(names),
        names=_format_names(names),
        dataset=names[0],
    )


def _is_met(run: Run, expected: ExpectedMounts) -> bool:
    mounted = {entry.source for entry in mnttab.list_mounts(run) if entry.kind == "zfs"} if expected.mounts else set()
    return mounted.issuperset(expected.mounts) and not zfs.find_unshared(expected.shares)


def _load_expected(pool: str) -> ExpectedMounts | None:
    try:
        with open(record_path(pool), encoding="utf-8") as file:
            stored = json.load(file)
        return ExpectedMounts(
            list(stored["mounts"]),
            [zfs.ConfiguredShare(*entry) for entry in stored["shares"]],
            stored.get("sharetab_ns", 0),
            tuple(stored.get("locked", ())),
        )
    except (OSError, ValueError, KeyError, TypeError):
        return None


def _format_names(names: Sequence[str]) -> str:
    return abbreviate_names(names, MAX_LISTED)
