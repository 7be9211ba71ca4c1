"""Finds the datasets of this host that would take a mount point of a pool or a replicated dataset tree."""

from collections.abc import Sequence

from sundog._cautions import interrupting_users
from sundog.messages import msg
from sundog.platforms.problems import CodedProblem
from sundog.replication.store import is_in_copy, store_name
from sundog.resource.parts._pool.pool_mounting import MAX_LISTED
from sundog.solaris.storage import zfs, zpool
from sundog.solaris.storage.dataset_trees import describe_tree
from sundog.solaris.storage.path_sets import PathSet
from sundog.system._answers import require_answer
from sundog.system.run import CommandFailed, Run


def find_mount_conflicts(run: Run, pool: str, mountpoints: Sequence[str]) -> list[CodedProblem]:
    """Report the other datasets that are mounted on these mount points, or that a boot would mount on or below them.

    The copy of another replica is mounted only by its group. pool_mounting.py reports what is already mounted below.
    """
    systems = _list_host_file_systems(run) if mountpoints else []
    names = {system.name for system in systems}
    copies = [name for name in names if store_name(name) in names]
    places = set(mountpoints)
    needed = PathSet(places)
    problems = []
    for other in systems:
        if other.mounted:
            is_in_the_way = other.mountpoint in places
        else:
            is_in_the_way = needed.covers(other.mountpoint) and not is_in_copy(other.name, copies)
        if other.wanted and is_in_the_way and not is_in_copy(other.name, [pool]):
            what = msg(
                "dataset {other} on this host mounts at {mountpoint}, which {tree} needs",
                other=other.name,
                mountpoint=other.mountpoint,
                tree=describe_tree(pool),
            )
            remedy = interrupting_users(f"zfs set mountpoint=none {other.name}")
            problems.append(CodedProblem("mountpoint-in-use", what, remedy, is_latent=not other.mounted))
    return sorted(problems, key=lambda problem: problem.is_latent)[:MAX_LISTED]


def _list_host_file_systems(run: Run) -> list[zfs.ZfsFileSystem]:
    """Return the file systems of all working pools, or none if one of them has just been exported."""
    try:
        working = [name for name, pool in zpool.list_imported(run).items() if pool.health in zpool.WORKING_STATES]
        suspended = zpool.list_suspended(run) if working else ()
        pools = [name for name in working if name not in suspended]
        return zfs.list_file_systems(run, *pools) if pools else []
    except CommandFailed as failed:
        require_answer(failed.done, "does not exist", "no such pool")
        return []
