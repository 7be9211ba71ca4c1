"""Checks and prepares the local pool of a replicated dataset.

A host mounts the pools in its cache file at boot, before the cluster has decided whose copy is current. A pool with a
replica is therefore kept out of that file, and the replication service imports it. Other data on the pool is then
mounted later than before, so Sundog makes that change by itself only if there is none.
"""

from collections.abc import Iterator

from sundog._cautions import after_drain
from sundog.config.replica_fields import ReplicatedDataset
from sundog.errors import SundogError
from sundog.kinds import Problem
from sundog.messages import msg
from sundog.platforms.problems import CodedProblem
from sundog.replication._pool_identity import read_pool_guid, select_pool
from sundog.replication.store import store_name
from sundog.resource.parts import stop_blockers
from sundog.resource.parts._pool import mount_conflicts, pool_mounting
from sundog.resource.parts.name_lists import abbreviate_names
from sundog.solaris.host import Host
from sundog.solaris.storage import zfs, zpool
from sundog.solaris.storage.dataset_trees import is_in_tree
from sundog.solaris.storage.path_sets import PathSet
from sundog.system.log import log
from sundog.system.run import CommandFailed, Run

_MAX_LISTED = 3


def is_replicated(host: Host, dataset: str) -> bool:
    """Return whether Sundog has ever sent or received this host's dataset. Raises CommandFailed."""
    return zfs.has_dataset(host.run, store_name(dataset))


def is_read_only(host: Host, dataset: str) -> bool:
    return _run_query(host, zfs.ZFS, "get", "-H", "-o", "value", "readonly", dataset).strip() == "on"


def keep_from_boot(host: Host, dataset: ReplicatedDataset) -> None:
    """Remove the pool from the cache file, unless it has other data. A failure is left for the preflight to report."""
    try:
        if _is_imported_at_boot(host, dataset.pool) and not _list_other_datasets(host, dataset):
            zpool.uncache_pool(host.run, dataset.pool)
            log(f"sundog: pool {dataset.pool} is no longer imported at boot; the replication service imports it")
    except SundogError as error:
        log(f"sundog: cannot keep pool {dataset.pool} from being imported at boot: {error}")


def _is_imported_at_boot(host: Host, pool: str) -> bool:
    rows = (line.split() for line in _run_query(host, zpool.ZPOOL, "get", "cachefile", pool).splitlines())
    return any(row[1:3] in (["cachefile", "-"], ["cachefile", "/etc/zfs/zpool.cache"]) for row in rows)


def _list_other_datasets(host: Host, dataset: ReplicatedDataset) -> list[str]:
    """Return the pool's datasets that belong to no resource, and are not above one that does."""
    tops = {dataset, *filter(None, stop_blockers.configured_values(host, "dataset"))}
    tops.update([store_name(top) for top in tops])
    names = _run_query(host, zfs.ZFS, "list", "-H", "-r", "-t", "filesystem,volume", "-o", "name", dataset.pool)
    return [
        name for name in names.splitlines() if not any(is_in_tree(name, top) or is_in_tree(top, name) for top in tops)
    ]


def _run_query(host: Host, *argv: str) -> str:
    result = host.run(argv, timeout_s=zfs.QUERY_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result)
    return result.out


def pool_problems(host: Host, dataset: ReplicatedDataset) -> Iterator[Problem]:
    """Yield the reasons why this host's pool cannot hold the replica. Raises CommandFailed."""
    pool = dataset.pool
    health = zpool.read_effective_health(host.run, pool)
    if health is None:
        yield from _import_problems(host, dataset)
        return
    if health not in zpool.WORKING_STATES:
        yield CodedProblem(
            "storage-unusable",
            msg("pool {pool} is {health} on this host", pool=pool, health=health),
            f"zpool status {pool}",
        )
        return
    for option in zpool.import_options(host.run, pool):
        # The replication service imports the pool again.
        yield CodedProblem(
            "storage-unusable",
            msg("pool {pool} is imported with {option} on this host", pool=pool, option=option),
            after_drain(f"zpool export {pool}"),
        )
    yield from damage_problems(host.run, dataset)
    parent = dataset.rpartition("/")[0]
    if parent != pool and not zfs.has_dataset(host.run, parent):
        yield CodedProblem(
            "storage-missing",
            msg("this host has no {parent}, the parent of {dataset}", parent=parent, dataset=dataset),
            f"zfs create -p {parent}",
        )
    others = _list_other_datasets(host, dataset) if _is_imported_at_boot(host, pool) else []
    if others:
        yield CodedProblem(
            "starts-outside-cluster",
            msg(
                "this host imports pool {pool} at boot, and would mount {dataset} outside the cluster",
                pool=pool,
                dataset=dataset,
            ),
            msg(
                "run 'zpool set cachefile=none {pool}' if nothing needs {others} before Sundog has started; "
                "otherwise use another pool",
                pool=pool,
                others=abbreviate_names(others, _MAX_LISTED),
            ),
        )


def _import_problems(host: Host, dataset: ReplicatedDataset) -> Iterator[Problem]:
    pool = dataset.pool
    try:
        listed = select_pool(zpool.list_importable(host.run), pool, read_pool_guid(pool))
    except (zpool.PoolNotFound, zpool.PoolForeign) as error:
        if zfs.has_dataset(host.run, pool):
            return  # the replication service has imported the pool between the two listings
        if isinstance(error, zpool.PoolForeign):
            yield CodedProblem("storage-missing", error.what, error.remedy)
        else:
            yield CodedProblem(
                "storage-missing",
                msg("this host has no pool {pool} for its copy of {dataset}", pool=pool, dataset=dataset),
                msg("create one on its local disks: zpool create {pool} DISK", pool=pool),
            )
        return
    if listed.missing_logs:
        missing = zpool.PoolLogMissing(pool, listed.missing_logs)
        yield CodedProblem("log-device-missing", missing.what, missing.remedy)


def damage_problems(run: Run, dataset: str) -> Iterator[Problem]:
    """Keep the group off a standby whose copy may be unreadable in places. Raises CommandFailed."""
    from sundog.replication import damage  # imported late, because health checks and stops do not need the planner
    from sundog.solaris.storage.data_errors import find_errors

    errors = find_errors(run, dataset.partition("/")[0])
    if damage.is_damaged_standby(run, dataset, errors) and not damage.is_damage_accepted(run, dataset):
        store = store_name(dataset)
        yield CodedProblem(
            "storage-unusable",
            msg("this host's copy of {dataset} may have data errors", dataset=dataset),
            msg(
                "see 'sundog health'; if no better copy is left, run 'zfs set sundog:accept-damage=on {store}'",
                store=store,
            ),
        )


def mountpoint_problems(host: Host, dataset: str) -> list[Problem]:
    """Check that the mount points of this host's copy are free. Raises CommandFailed."""
    systems = [
        system
        for system in zfs.list_file_systems(host.run, dataset)
        if system.wanted or (system.name == dataset and system.noauto and system.mountpoint.startswith("/"))
    ]
    places = [system.mountpoint for system in systems]
    rivals = mount_conflicts.find_mount_conflicts(host.run, dataset, places)
    problems: list[Problem] = [*rivals]
    if not all(rival.is_latent for rival in rivals):
        return problems
    parents = PathSet(places)
    topmost = [
        file_system.mountpoint
        for file_system in systems
        if not file_system.mounted and not parents.has_ancestor_of(file_system.mountpoint)
    ]
    for error in pool_mounting.find_occupied(host.run, dataset, topmost, places):
        problems.append(CodedProblem("mountpoint-in-use", error.what, error.remedy))
    return problems


def mount_top(host: Host, dataset: str) -> None:
    """Mount the dataset even if it has canmount=noauto. Raises MountpointNotEmpty, CommandFailed."""
    top = zfs.list_file_systems(host.run, dataset)[:1]
    for system in top:
        if system.noauto and not system.mounted and system.mountpoint.startswith("/"):
            pool_mounting.refuse_occupied(host.run, dataset, system.mountpoint)
            pool_mounting.clear_mountpoint(system.mountpoint)
            zfs.mount(host.run, dataset)
