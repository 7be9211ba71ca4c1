"""Finds out whether a pool's permanent data errors may concern a tree of datasets."""

from collections.abc import Sequence

from sundog.solaris.storage import mnttab
from sundog.solaris.storage.pool_status import read_unhealthy_pools
from sundog.solaris.storage.zpool import QUERY_TIMEOUT_S, ZPOOL
from sundog.system.run import Run

#: Stands for errors that cannot be listed, and so may be anywhere.
_UNLISTED = "<unknown>"


def may_be_damaged(run: Run, top: str) -> bool:
    """Return whether the pool has a data error that is not known to be in another dataset. Raises CommandFailed."""
    return bool(select_errors(find_errors(run, top.partition("/")[0]), top))


def find_errors(run: Run, pool: str) -> list[str]:
    """Like `list_errors`, for a pool that may have none."""
    status = read_unhealthy_pools(run, QUERY_TIMEOUT_S, among=[pool]).get(pool)  # another pool may hang
    return list_errors(run, pool) if status is not None and status.has_data_errors else []


def list_errors(run: Run, pool: str) -> list[str]:
    """Return the errors of a damaged pool. Each begins with its dataset, if that is known. Raises CommandFailed."""
    result = run([ZPOOL, "status", "-v", pool], timeout_s=QUERY_TIMEOUT_S)
    entries = [line.strip() for line in result.out.partition("in the following files:")[2].splitlines() if line.strip()]
    if not result.ok or not entries:
        return [_UNLISTED]
    mounts = mnttab.list_mounts(run)
    return [_name_dataset(entry, mounts) for entry in entries]


def select_errors(errors: Sequence[str], top: str) -> list[str]:
    """Return the errors that are not known to be outside the tree.

    An error in a snapshot loses its name when the snapshot is destroyed, although later snapshots may share the block.
    """
    return [error for error in errors if _is_in(error, top) or not _is_in(error, top.partition("/")[0])]


def is_in_destroyed_dataset(error: str) -> bool:
    return error.startswith("<0x")


def _name_dataset(entry: str, mounts: Sequence[mnttab.Mount]) -> str:
    """An entry begins with its dataset's name, or with its mount point (libzfs_pool.c, zpool_obj_to_path)."""
    above = [mount for mount in mounts if entry.startswith(f"{mount.place}/")]
    return f"{max(above, key=lambda mount: len(mount.place)).source}:" if above else entry


def _is_in(entry: str, top: str) -> bool:
    return entry.startswith((f"{top}:", f"{top}@", f"{top}/"))
