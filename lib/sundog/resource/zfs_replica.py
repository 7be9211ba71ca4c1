"""Resource type zfs-replica: a dataset tree on local disks, which the replication service copies to the standbys.

The start makes this host's copy the source (replication/takeover.py), and mounts it. The stop only unmounts it; the
final round follows the stop and cannot fail it. A dataset of the same name that Sundog has never replicated is left
alone, unless the permit names it as the original.
"""

import time
from collections.abc import Iterator, Mapping
from typing import Annotated, Any, NamedTuple

from sundog._interfaces.resource_type import FOR_DEPENDENTS
from sundog.config.fields import PoolName
from sundog.config.replica_fields import MaxLoss, ReplicatedDataset, ReplicationLink, RoundInterval, TransferLimit
from sundog.errors import ConfigProblem, NotPermitted
from sundog.kinds import RESET, Activity, Condition, Permit, Problem, State, own_group
from sundog.messages import join, msg
from sundog.platforms.problems import CodedProblem
from sundog.replication._pool_identity import read_pool_guid
from sundog.replication.receive_guard import ReceiveGuard
from sundog.resource import zpool as zpool_type
from sundog.resource.parts import host_dependencies, mount_operations, replica_inheritance, replica_pool, stop_blockers
from sundog.resource.parts._pool import blocked_mounts, pool_mount_check, pool_mounting
from sundog.solaris.host import Host
from sundog.solaris.storage import mnttab, zfs, zpool
from sundog.system.run import CommandFailed, run

TITLE = "replicated ZFS dataset"
DRILL_ROLE = "dataset"
EXAMPLE = "{type: zfs-replica, dataset: tank/shop, max_loss: 60s}"
INSPECT_COMMAND = "zpool status -xv; zfs list -o space"
METHOD_TIMEOUTS_S = (1800, 1800)
RECOVERY_ROLE = "storage"
STARTING_TEXT = msg("is being taken over")
STOPPING_TEXT = msg("is being unmounted")
MAY_STORE_PROGRAMS = True


class Params(NamedTuple):
    """Only `dataset` reaches these functions. The other keys are in `Group.replica` (config/replicas.py)."""

    dataset: Annotated[
        ReplicatedDataset, "the dataset, with all below it; each node has a pool of that name, local or shared"
    ]
    every: Annotated[RoundInterval | None, "the interval between rounds", "`1s`"] = None
    max_loss: Annotated[
        MaxLoss | None,
        "the most that an automatic failover may lose, such as `60s`; `0s`: only an operator may accept a loss",
        "as `0s`, and health is `degraded`",
    ] = None
    link: Annotated[
        ReplicationLink | None, "the LAN link or network that carries the data", "the first LAN link that works"
    ] = None
    limit: Annotated[TransferLimit | None, "the most bytes sent in a second", "no limit"] = None

    @staticmethod
    def nested_keys() -> Mapping[str, Any]:
        from sundog.config.replica_routes import STANDBYS

        return {"standbys": STANDBYS}

    def review_replica(self, spec: Any, timing: Any) -> list[Any]:
        from sundog.resource.parts.replica_size import review_size

        return review_size(run, spec, timing)


def get_smf_properties(params: Params) -> Mapping[str, Mapping[str, str]]:
    """The dataset's pool may be on iSCSI disks."""
    return host_dependencies.stop_before(*host_dependencies.DISK_SERVICES)


def start(host: Host, params: Params, permit: Permit) -> None:
    """Take the copy over, then mount and share it. Raises NotPermitted, and the errors of a takeover and of a mount."""
    from sundog.replication import takeover  # imported late, because health checks and stops do not need the planner

    dataset = params.dataset
    terms = permit.replica
    if terms.get("dataset") != dataset:
        raise NotPermitted(
            msg("the cluster has not chosen this host's copy of {dataset}", dataset=dataset),
            msg("see 'sundog explain {group}'", group=own_group()),
        )
    if not terms["was_source"]:
        for problem in replica_inheritance.inheritance_problems(host, dataset, permit.known):
            raise ConfigProblem(problem.what, problem.remedy)
    takeover.take_over(
        dataset,
        permit.epoch,
        may_adopt=terms["is_original"],
        required_round=terms["base"] if terms["basis"] == "final" else 0,
        received=terms.get("received", ()),
        position=terms.get("position", ()),
        may_import=dataset not in permit.shared_replicas,
        restore=terms.get("restore", ()),
        pool_guid=read_pool_guid(dataset.pool),
    )
    replica_pool.keep_from_boot(host, dataset)
    if zpool.has_encryption(host.run, dataset.pool):
        from sundog.replication.zfs.selection import open_zfs

        open_zfs().load_keys(dataset)
    blocked_mounts.keep_present_mounts(host.run, dataset)
    replica_pool.mount_top(host, dataset)
    pool_mounting.mount_and_share(host.run, dataset)


def stop(host: Host, params: Params) -> None:
    """Unshare and unmount the tree. Raises FileSystemBusy, which names what blocks it, PoolSuspended, CommandFailed."""
    dataset = params.dataset
    guard = ReceiveGuard(dataset)
    if zpool.read_health(host.run, dataset.pool) is not None:
        if zpool_type.is_suspended(host, _pool_params(params), zpool.find_unhealthy(host.run)):
            zpool_type.refuse_broken(dataset.pool, "SUSPENDED")
        if guard.is_claimed(0) or replica_pool.is_replicated(host, dataset):
            _refuse_served_volumes(host, dataset)
            for mount in reversed(list_mounts(host, dataset)):
                _unmount(host, dataset, mount)
            # No export follows that would fail for a dataset which a zone has mounted.
            mounts = [mount for mount in mnttab.list_mounts(host.run) if mount.kind == "zfs"]
            mount_operations.require_unmounted([mount for mount in mounts if dataset.contains(mount.source)])
    guard.drop_claim()


def _refuse_served_volumes(host: Host, dataset: str) -> None:
    """Raise FileSystemBusy if initiators could still write to a volume after the final round."""
    served = stop_blockers.blocking_volumes(host, dataset, everybody=True)
    if served:
        raise mount_operations.FileSystemBusy(
            msg("{dataset} is in use: {served}", dataset=dataset, served=join(", ", served))
        )


def _unmount(host: Host, dataset: str, mount: mnttab.Mount) -> None:
    for pause_s in (*mount_operations.BUSY_RETRY_DELAYS_S, None):
        try:
            zfs.unmount(host.run, mount.source)
            return
        except CommandFailed as failed:
            if failed.done.timed_out:
                raise
            if "busy" not in failed.done.said.lower():
                # zfs(8) refuses a legacy mount, such as the root of a zone that could not be detached.
                mount_operations.unmount(host, mount.source, mount.place)
                return
            if pause_s is None:
                raise mount_operations.busy_error(host, mount.source, mount.place, dataset) from None
        time.sleep(pause_s)


def list_mounts(host: Host, dataset: ReplicatedDataset) -> list[mnttab.Mount]:
    """Return the mounts of the tree in the global zone, from the mount table alone. Raises CommandFailed."""
    return [
        mount
        for mount in mnttab.list_mounts(host.run)
        if mount.kind == "zfs" and not mount.in_zone and dataset.contains(mount.source)
    ]


def _pool_params(params: Params) -> zpool_type.Params:
    return zpool_type.Params(PoolName(params.dataset.pool))


def probe(host: Host, params: Params) -> State:
    """Check the pool and the mounts. Replication has its own problems in the cluster's health, and restarts nothing."""
    dataset = params.dataset
    imported = zpool.list_imported(host.run).get(dataset.pool)
    if imported is None:
        return State(Condition.OFFLINE, msg("pool {pool} is not imported", pool=dataset.pool))
    trouble = zpool.find_unhealthy(host.run)
    health = "SUSPENDED" if zpool_type.is_suspended(host, _pool_params(params), trouble) else imported.health
    if health not in zpool.WORKING_STATES:
        return State(
            Condition.FAILED, msg("pool {pool} is {health} on this host", pool=dataset.pool, health=health), RESET
        )
    if not ReceiveGuard(dataset).is_claimed(0):
        return State(Condition.OFFLINE, msg("{dataset} is not taken over on this host", dataset=dataset))
    mount_health = pool_mount_check.check_mounts(host.run, dataset)
    if mount_health.failure:
        return State(Condition.FAILED, mount_health.failure)
    state = zpool_type.check_working_pool(host, _pool_params(params), health, bool(trouble.suspended))
    return mount_health.add_to(state)


def explain_impossible_stop(host: Host, params: Params) -> str:
    """Return why only a host reset can stop the dataset, or "" if it can be stopped. Raises SundogError."""
    return zpool_type.explain_impossible_stop(host, _pool_params(params))


def list_holders(host: Host, params: Params) -> list[str]:
    """Describe the processes, mounts and logical units that would block the stop."""
    mountpoints = [mount.place for mount in list_mounts(host, params.dataset)]
    return [
        *stop_blockers.describe_holders(host, mountpoints, params.dataset),
        *stop_blockers.blocking_volumes(host, params.dataset),
    ]


def end_holders(host: Host, params: Params) -> Iterator[str]:
    from sundog.resource.parts import _storage_holders

    mountpoints = [mount.place for mount in list_mounts(host, params.dataset)]
    yield from _storage_holders.end_mount_holders(host, mountpoints, params.dataset)
    yield from _storage_holders.end_logical_units(host, params.dataset)


def force_unmount(host: Host, params: Params) -> Iterator[str]:
    from sundog.resource.parts import _forced_unmount

    return _forced_unmount.unmount_all(host, list_mounts(host, params.dataset), params.dataset)


def read_identities(host: Host, params: Params) -> dict[str, str]:
    """Return the key files and inherited properties that every node needs. The copies have no common GUID."""
    from sundog.resource.parts._pool import pool_keys

    return {
        **pool_keys.key_file_identities(host, params.dataset),
        **replica_inheritance.describe_inheritance(host, params.dataset),
    }


def has_outdated_identities(host: Host, params: Params) -> bool:
    """Return whether there may be a new or changed key file, which the standbys need too."""
    from sundog.resource.parts._pool import key_digests, pool_keys

    return pool_keys.has_new_mounts(host, params.dataset) or key_digests.has_changed(params.dataset)


def check_next_start(host: Host, params: Params, known: Mapping[str, str]) -> list[Problem]:
    from sundog.resource.parts._pool import pool_next_start

    return pool_next_start.find_problems(host.run, params.dataset)


def has_other_identity(host: Host, params: Params, known: Mapping[str, str]) -> bool:
    """Return whether an inherited property has changed, so that the standbys are compared with its new value."""
    try:
        return not replica_inheritance.describe_inheritance(host, params.dataset).items() <= known.items()
    except CommandFailed:
        return False


def find_missing_data(host: Host, params: Params) -> list[Problem]:
    """A pool that is not imported may have the dataset."""
    dataset = params.dataset
    if zpool.read_health(host.run, dataset.pool) not in zpool.WORKING_STATES or zfs.has_dataset(host.run, dataset):
        return []
    return [
        Problem(
            msg("no node has the dataset {dataset}", dataset=dataset),
            msg("correct the name, or create the dataset on one node"),
        )
    ]


def recover_after_boot(host: Host, params: Params) -> bool:
    """Return whether the host has mounted its copy at boot, and keep it from doing so at the next boot."""
    if not list_mounts(host, params.dataset) or not replica_pool.is_replicated(host, params.dataset):
        return False
    replica_pool.keep_from_boot(host, params.dataset)
    return True


def clean_up_standby(host: Host, params: Params) -> None:
    """Keep the host from mounting a standby's copy at its next boot."""
    dataset = params.dataset
    if zpool.read_health(host.run, dataset.pool) in zpool.WORKING_STATES:
        replica_pool.keep_from_boot(host, dataset)


def find_activity(host: Host, params: Params, known: Mapping[str, str]) -> Activity | None:
    """Detect a copy that is mounted for writing. An operator may mount and read a standby's read-only copy."""
    dataset = params.dataset
    mounts = list_mounts(host, dataset)
    if not mounts or not (FOR_DEPENDENTS in known or replica_pool.is_replicated(host, dataset)):
        return None
    if replica_pool.is_read_only(host, dataset):
        return None
    return Activity(
        msg("{source} is mounted on {place}", source=mounts[0].source, place=mounts[0].place),
        f"zfs unmount {mounts[0].source}",
        adoptable=True,
    )


def preflight(host: Host, params: Params, known: Mapping[str, str] = {}) -> list[Problem]:
    """Check the pool, key files, inherited properties and mount points. The leader judges the copy's age."""
    from sundog.resource.parts._pool import pool_keys

    problems = [*pool_keys.key_file_problems(params.dataset, known), *replica_pool.pool_problems(host, params.dataset)]
    if not problems:
        problems += replica_inheritance.inheritance_problems(host, params.dataset, known)
    # The listing fails if the copy does not exist yet, and may fail while a round renames datasets.
    try:
        problems += replica_pool.mountpoint_problems(host, params.dataset)
    except CommandFailed as failed:
        if failed.done.timed_out:
            problems.append(CodedProblem("not-checked", failed.what, failed.remedy, is_doubtful=True))
    return problems


def describe_leftovers(params: Params) -> Problem:
    dataset = params.dataset
    return Problem(
        msg(
            "{dataset} is no longer replicated: each node keeps its copy, unmounted, and does not import pool "
            "{pool} at boot",
            dataset=dataset,
            pool=dataset.pool,
        ),
        msg(
            "to use the data, run this on the last owner: zfs mount {dataset}, and likewise for each dataset "
            'below it; if the pool is not shared and has no other replica, also: zpool set cachefile="" {pool}',
            dataset=dataset,
            pool=dataset.pool,
        ),
    )
