"""Resource type zpool: a ZFS pool that moves between hosts.

The pool is imported only with a permit, and by force only if the permit allows that. From its first successful import
on, it is identified by its GUID (`Permit.known`), so another pool of the same name is never mistaken for it. A mirrored
pool is not imported from devices that may lack acknowledged writes (resource/parts/_pool/pool_stale_check.py).

A replicated dataset on the pool may be a stale copy. Only its own resource mounts it.
"""

import contextlib
import os
import time
from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Annotated, Any, NamedTuple, Optional

from sundog._cautions import stopping_groups
from sundog._warning_codes import POOL_FILLING
from sundog.config.fields import PoolName
from sundog.directories import RUN, make_directory
from sundog.errors import ConfigProblem, SundogError
from sundog.kinds import RESET, Activity, Condition, Permit, Problem, State, accept
from sundog.messages import join, msg, msg_in
from sundog.platforms.problems import CodedProblem
from sundog.replication.store import is_in_copy
from sundog.resource.parts import host_dependencies
from sundog.resource.parts._pool import (
    blocked_mounts,
    first_import_after_restore,
    mount_conflicts,
    pool_logs,
    pool_mount_check,
    pool_mounting,
)
from sundog.solaris.host import Host
from sundog.solaris.storage import mnttab, pool_disk_cache, zfs, zpool
from sundog.system import host_speed
from sundog.system._answers import is_cut_off
from sundog.system.run import CommandFailed, CommandNotRun

if TYPE_CHECKING:
    from sundog.resource.parts._pool.pool_stale_check import StaleDeviceCheck
    from sundog.system.prefetch import Query

TITLE = "ZFS pool"
DRILL_ROLE = "other-storage"
EXAMPLE = "{type: zpool, pool: shopweb}"
INSPECT_COMMAND = "zpool status -v {pool}; zfs list -r -o space {pool}"
KEYS_SINCE = {"lost_half": 9}
METHOD_TIMEOUTS_S = (1800, 1800)
RECOVERY_ROLE = "storage"
STARTING_TEXT = msg("is being imported")
STOPPING_TEXT = msg("is being exported")
MAY_STORE_PROGRAMS = IS_CLUSTER_WIDE = True

#: An import may wait for the activity check of multihost (25 s a pool and more) and mount a thousand file systems.
IMPORT_TIMEOUT_S = 1700.0
#: The time allowed for a stop (daemon/groups/progress.py), less the time to report why it failed. An export removes
#: shares and mounts one by one.
EXPORT_TIMEOUT_S = 580.0
BUSY_RETRY_DELAYS_S = (0.05, 0.1, 0.2, 0.4, 0.8, 1.6, 2.0, 2.0, 2.0, 2.0)
WORKING = zpool.WORKING_STATES
#: Oracle's advice: below 90 %, up to 95 % where data is mostly added (Storage Pool Practices for Performance, 11.4).
FULL_WARNING_PERCENTS = (98, 95, 90)
BOOT_CACHE = "/etc/zfs/zpool.cache"
#: Until the next boot, this has a file for each pool that `recover_after_boot` has removed from the cache file.
UNCACHED_DIRECTORY = f"{RUN}/uncached-pools"
DD = "/usr/bin/dd"
READ_TIMEOUT_S = 5.0
TRUE = "/usr/bin/true"
#: On a host that needs longer for a command that does nothing, a read's timeout says nothing about the disk.
RESPONSIVE_WITHIN_S = READ_TIMEOUT_S / 5
MAX_HINT_LENGTH = 200  # characters of mount points in the ledger
MAX_DISKS_READ = 4  # disks of a pool that are read directly when ZFS does not respond


class Params(NamedTuple):
    pool: Annotated[PoolName, "the pool, on disks that all nodes of the group can access"]

    @staticmethod
    def nested_keys() -> Mapping[str, Any]:
        """The coordinator acts on `lost_half` (`Resource.lost_half`), so a change of it restarts nothing."""
        from sundog.config.mirror_keys import LOST_HALF

        return {"lost_half": LOST_HALF}


def identity_key(params: Params) -> str:
    """Return the pool's key among the group's resource identities."""
    return f"pool {params.pool}"


def make_device_check(host: Host, params: Params, known: Mapping[str, str]) -> Optional["StaleDeviceCheck"]:
    """Return the check for stale devices, or None if the pool has neither a record nor a lost owner
    (core/group/pool_device_records.py).
    """
    if f"current {identity_key(params)}" not in known and f"owner lost {identity_key(params)}" not in known:
        return None
    # imported late, so that a pool without redundancy starts sooner
    from sundog.resource.parts._pool.pool_stale_check import StaleDeviceCheck

    return StaleDeviceCheck(host.run, params.pool, known)


def get_smf_properties(params: Params) -> Mapping[str, Mapping[str, str]]:
    """The stop of the iSCSI initiator takes the pool's disks away, even while they are in use."""
    return host_dependencies.stop_before(*host_dependencies.DISK_SERVICES)


def start(host: Host, params: Params, permit: Permit) -> None:
    """Import the pool and verify that its file systems are mounted, which the import's exit status does not show.

    Raises PoolInUse, PoolNotFound, PoolForeign, PoolSuspended, PoolStale, HalfMissing, PoolDiverged, PoolLogMissing,
    PlaceTaken, CommandFailed.
    """
    permit = first_import_after_restore.checked_permit(host, params.pool, permit)
    check = make_device_check(host, params, permit.known)
    with host.prefetching(zpool.list_imported, *(check.first_queries() if check else ())) as prefetched:
        ensure_imported(prefetched, params, permit)
    with host.prefetching(
        *(check.verify_queries() if check else ()),
        lambda run: zpool.has_encryption(run, params.pool),
        *_mount_queries(params),
    ) as prefetched:
        verify_and_mount(prefetched, params, permit)
    if may_lose_log(params, permit):
        pool_logs.remove_dead_logs(host.run, params.pool)


def _mount_queries(params: Params) -> "tuple[Query, ...]":
    return lambda run: zfs.list_file_systems(run, params.pool), lambda run: zfs.list_configured_shares(run, params.pool)


def may_lose_log(params: Params, permit: Permit) -> bool:
    """Return whether an operator has given up the pool's missing logs for this start (core/ledger/pool_devices.py)."""
    return f"without log {identity_key(params)}" in permit.known


def list_replicas(params: Params, permit: Permit) -> list[str]:
    return [dataset for dataset in permit.shared_replicas if dataset.startswith(f"{params.pool}/")]


def ensure_imported(host: Host, params: Params, permit: Permit) -> None:
    guid = permit.known.get(identity_key(params), "")
    imported = zpool.list_imported(host.run).get(params.pool)
    if imported is None:
        for dataset in list_replicas(params, permit):
            from sundog.replication.shared_pool import prepare_import  # imported late: most pools have no replica

            prepare_import(dataset)
        import_from_known_disks(host, params, permit, guid)
    elif guid and imported.guid not in ("", guid):
        raise wrong_guid_error(params, imported.guid, guid)
    else:
        refuse_broken(
            params.pool, "SUSPENDED" if is_suspended(host, params, zpool.find_unhealthy(host.run)) else imported.health
        )
        # The pool is still imported from its creation, or from an import that was interrupted or only partly mounted.
        zpool.uncache_pool(host.run, params.pool)
        blocked_mounts.keep_present_mounts(host.run, params.pool)


def verify_and_mount(host: Host, params: Params, permit: Permit) -> None:
    check = make_device_check(host, params, permit.known)
    if check is not None:
        check.verify_imported(permit.epoch)
    load_encryption_keys(host, params, list_replicas(params, permit))
    # A search for keys, which Solaris always needs, has discarded the listings that the start began.
    with host.prefetching(*_mount_queries(params)) as prefetched:
        mount_all(prefetched, params, list_replicas(params, permit))


def load_encryption_keys(host: Host, params: Params, replicas: Sequence[str] = ()) -> bool:
    """Load the pool's keys, except those of `replicas`. Return True if this makes more datasets mountable."""
    if not zpool.has_encryption(host.run, params.pool):
        return False
    from sundog.resource.parts._pool import pool_keys  # imported late: most pools are not encrypted

    # A replica loads its own keys. Its kept data may have a key that no longer exists.
    return pool_keys.load_keys(host, params.pool, lambda name: not is_in_copy(name, replicas))


def mount_all(host: Host, params: Params, replicas: Sequence[str] = ()) -> None:
    pool_mounting.mount_and_share(host.run, params.pool, replicas)


def import_from_known_disks(host: Host, params: Params, permit: Permit, guid: str) -> None:
    """Import the pool from the disks on which this host last saw it, or else search all disks."""
    known_disks = pool_disk_cache.link_directory(guid)
    check = make_device_check(host, params, permit.known)
    pool_disk_cache.forget_raw_devices(params.pool)
    pool_disk_cache.record_given_up(params.pool, None)
    mounts = not list_replicas(params, permit)
    without_log = may_lose_log(params, permit)
    # A log is given up only after a search of all disks.
    if known_disks and not without_log and (check is None or check.is_complete_in(known_disks)):
        try:
            zpool.import_pool(
                host.run,
                params.pool,
                force=permit.force,
                timeout_s=IMPORT_TIMEOUT_S,
                guid=guid,
                folder=known_disks,
                mounts=mounts,
            )
            pool_disk_cache.mark_imported(guid)
            return
        except (zpool.PoolNotFound, zpool.PoolLogMissing):
            pass
        except CommandFailed as failed:
            if failed.done.timed_out:
                raise
    try:
        if check is None:
            zpool.import_pool(
                host.run,
                params.pool,
                force=permit.force,
                timeout_s=IMPORT_TIMEOUT_S,
                guid=guid,
                mounts=mounts,
                without_log=without_log,
            )
        else:
            check.import_pool(permit.force, IMPORT_TIMEOUT_S, mounts, without_log)
    except zpool.PoolLogMissing as missing:
        raise pool_logs.consent_error(params.pool, missing.devices) from None
    except zpool.PoolNotFound:
        other = (
            next((entry for entry in zpool.list_importable(host.run) if entry.name == params.pool), None)
            if guid
            else None
        )
        if other is None:
            raise
        raise wrong_guid_error(params, other.guid, guid) from None


def wrong_guid_error(params: Params, guid: str, wanted: str) -> zpool.PoolForeign:
    return zpool.PoolForeign(
        msg(
            "the pool {pool} that this host sees is a different pool: its GUID is {guid}, the group's is {wanted}",
            pool=params.pool,
            guid=guid,
            wanted=wanted,
        ),
        msg("connect the disks of the right pool; if it was replaced on purpose: {command}", command=accept()),
    )


def recover_after_boot(host: Host, params: Params) -> bool:
    """Return whether the kernel imported the pool at boot, and keep it from doing so at the next boot."""
    marker = os.path.join(UNCACHED_DIRECTORY, params.pool)
    try:
        if zpool.read_health(host.run, params.pool) is None:
            return False
    except SundogError:
        if not (os.path.exists(marker) or _is_in_boot_cache(params.pool) or _has_mounts(host, params.pool)):
            return False
    with contextlib.suppress(OSError):
        make_directory(UNCACHED_DIRECTORY, 0o700)
        os.close(os.open(marker, os.O_WRONLY | os.O_CREAT, 0o600))
    with contextlib.suppress(SundogError):  # an export also removes the pool from the cache file
        zpool.uncache_pool(host.run, params.pool)
    return True


def _is_in_boot_cache(pool: str) -> bool:
    """Return whether the kernel may have imported the pool at boot. This needs no answer from ZFS.

    The kernel imports only the pools of this file (spa_config.c, spa_config_load). There, a name stands between null
    bytes, or in the encoding XDR after its length.
    """
    try:
        with open(BOOT_CACHE, "rb") as file:
            cache = file.read()
        return any(bytes([before]) + f"{pool}\0".encode() in cache for before in (0, len(pool) % 256))
    except OSError as error:
        return not isinstance(error, FileNotFoundError)


def _has_mounts(host: Host, pool: str) -> bool:
    """An operator may have imported the pool without the cache file."""
    try:
        mounts = mnttab.list_mounts(host.run)
    except SundogError:
        return False
    return any(mount.kind == "zfs" and mount.source.partition("/")[0] == pool for mount in mounts)


def refuse_broken(pool: str, health: str) -> None:
    if health not in WORKING:
        raise zpool.PoolSuspended(
            msg("pool {pool} is {health} on this host", pool=pool, health=health),
            stopping_groups(msg("zpool status {pool}; a suspended pool needs a reboot of this host", pool=pool)),
        )


def is_suspended(host: Host, params: Params, trouble: zpool.UnhealthyPools) -> bool:
    """Return whether the pool is known to be suspended. In doubt, a start or stop lets its own commands decide."""
    return read_suspension(host, params, trouble) is True


def read_suspension(host: Host, params: Params, trouble: zpool.UnhealthyPools) -> bool | None:
    """Return whether the pool is suspended, or None if that is unknown.

    During a resilver, `zpool status` hides a suspension. The kernel is then queried, or failing that the disks are
    read.
    """
    if params.pool in trouble.suspended:
        return True
    if params.pool not in trouble.resilvering:
        return False
    refuses = zpool.is_io_suspended(host.run, params.pool)
    if refuses is not None:
        return refuses
    condition = run_secondary_check(host, params).condition
    return None if condition is Condition.UNKNOWN else condition is Condition.FAILED


def stop(host: Host, params: Params) -> None:
    """Export the pool if it is imported. Raises PoolBusy, which names the blocking processes, or PoolSuspended."""
    health = zpool.read_health(host.run, params.pool)
    if health is None:
        return
    if is_suspended(host, params, zpool.find_unhealthy(host.run)) or health == "SUSPENDED":
        refuse_broken(params.pool, "SUSPENDED")
    from sundog.replication.shared_pool import excluding_replication  # imported late: a start does not need it

    deadline = time.monotonic() + EXPORT_TIMEOUT_S
    with excluding_replication(params.pool):
        export_when_idle(host, params, deadline)


def export_when_idle(host: Host, params: Params, deadline: float) -> None:
    for pause_s in (*BUSY_RETRY_DELAYS_S, None):
        try:
            zpool.export_pool(host.run, params.pool, timeout_s=deadline - time.monotonic())
            return
        except zpool.PoolBusy as busy:
            if pause_s is None:
                busy.what += format_blockers(host, params)
                raise
        # Processes that were just signalled may not have exited yet.
        time.sleep(pause_s)


def format_blockers(host: Host, params: Params) -> str:
    """Return the blocking processes and mounts as a suffix for an error message, or "" if there are none."""
    try:
        blockers = list_holders(host, params, everybody=True)
    except SundogError as error:
        # Do not let this error hide the more important one, that the pool is busy.
        return msg(" (cannot list the blocking processes: {what})", what=error.what)
    return msg(" ({blockers})", blockers=join(", ", blockers)) if blockers else ""


def probe(host: Host, params: Params) -> State:
    """Check the pool's health, mounts and shares.

    Four commands serve all pools of the host, and none of them touches a disk of a healthy pool.
    """
    pool_state, others_hang = _check_pool_itself(host, params)
    if pool_state.condition is not Condition.ONLINE:
        return pool_state
    mount_health = pool_mount_check.check_mounts(host.run, params.pool)
    if mount_health.failure:
        return State(Condition.FAILED, mount_health.failure)
    state = check_working_pool(host, params, pool_state.detail, others_hang)
    return mount_health.add_to(state)


def _check_pool_itself(host: Host, params: Params) -> tuple[State, bool]:
    """Return the pool's state, whose detail is its health if it works, and whether any pool is suspended."""
    imported = zpool.list_imported(host.run).get(params.pool)
    if imported is None:
        return State(Condition.OFFLINE, msg("pool {pool} is not imported", pool=params.pool)), False
    trouble = zpool.find_unhealthy(host.run)
    suspended = read_suspension(host, params, trouble)
    health = "SUSPENDED" if suspended else imported.health
    state = State(Condition.ONLINE, health)
    if health not in WORKING:
        # Even an export cannot succeed then: it waits for a write that never completes.
        state = State(
            Condition.FAILED, msg("pool {pool} is {health} on this host", pool=params.pool, health=health), RESET
        )
    elif suspended is None:
        state = State(Condition.UNKNOWN, msg("pool {pool} does not respond during its resilver", pool=params.pool))
    return state, bool(trouble.suspended)


def check_working_pool(host: Host, params: Params, health: str, others_hang: bool) -> State:
    """Return the state of a pool that works. It warns if the pool is degraded or nearly full.

    Usage is reported in steps, so a pool that fills up causes three warnings instead of one for each percent.
    """
    percent = 0
    warnings = []
    if not others_hang:  # `zfs get` goes through all pools, and would wait for them
        try:
            percent = zfs.pool_usage_percent(host.run).get(params.pool, 0)
        except SundogError:
            warnings.append(
                msg("the free space of pool {pool} could not be checked: zfs list {pool}", pool=params.pool)
            )
    level = next((level for level in FULL_WARNING_PERCENTS if percent >= level), 0)
    if health == "DEGRADED":
        warnings.append(msg("pool {pool} is DEGRADED, not all its disks work: zpool status {pool}", pool=params.pool))
    if level:
        warnings.append(
            msg("pool {pool} is more than {level} % full: free space, or add a disk", pool=params.pool, level=level)
            if percent < 100
            else msg("pool {pool} is full: free space, or add a disk", pool=params.pool)
        )
    state = State(Condition.ONLINE, health, warning=join("; ", warnings), code=POOL_FILLING if level else "")
    if percent < 100:
        return state
    from sundog.monitor.parts.reserved_space import LIST_SPACE, has_reserved_space

    listing = host.run([zfs.ZFS, *LIST_SPACE, params.pool], timeout_s=zfs.SPACE_TIMEOUT_S).out
    return state if has_reserved_space(listing) else state.as_unavailable("no-space", warnings[-1])


def explain_impossible_stop(host: Host, params: Params) -> str:
    """Return why only a host reset can stop the pool, or "" if it can be stopped. Raises SundogError."""
    try:
        state, _ = _check_pool_itself(host, params)
    except SundogError:
        state = run_secondary_check(host, params)
        if state.condition is Condition.UNKNOWN:
            raise
    if state.condition is Condition.UNKNOWN:
        raise SundogError(state.detail, f"zpool status {params.pool}")
    return state.detail if state.condition is Condition.FAILED and state.cure == RESET else ""


def explain_lost_storage(host: Host, params: Params) -> str:
    """A pool that the unproven resource does not need is exported, so only its disks can be checked."""
    reason = explain_impossible_stop(host, params)
    if reason or params.pool in zpool.list_imported(host.run):
        return reason
    state = run_secondary_check(host, params)
    return state.detail if state.condition is Condition.FAILED else ""


def run_secondary_check(host: Host, params: Params) -> State:
    """Read the pool's disks directly. ZFS does not respond while any pool of the host hangs in an export."""
    disks: Sequence[str] = pool_disk_cache.last_raw_devices(params.pool)
    step = max(1, len(disks) // MAX_DISKS_READ)
    sample = disks[::step][:MAX_DISKS_READ]
    if not sample:
        return State(Condition.UNKNOWN, msg("the disks of pool {pool} are unknown", pool=params.pool))
    conditions = {disk: check_disk(host, disk) for disk in sample}
    unreadable = [disk for disk in sample if conditions[disk] is Condition.FAILED]
    if 2 * len(unreadable) > len(sample):
        return State(
            Condition.FAILED,
            msg("pool {pool}: this host cannot read {unreadable}", pool=params.pool, unreadable=", ".join(unreadable)),
            RESET,
        )
    readable = [disk for disk in sample if conditions[disk] is Condition.ONLINE]
    if 2 * len(readable) < len(sample):
        return State(
            Condition.UNKNOWN, msg("this host is too busy to check the disks of pool {pool}", pool=params.pool)
        )
    return State(Condition.ONLINE, msg("zpool does not respond, but the disks can be read"))


def check_disk(host: Host, disk: str) -> Condition:
    """Read a disk's first block. A timeout counts against it only if the host was responsive before and after."""
    was_responsive = is_responsive(host)
    read = host.run([DD, f"if={disk}", "of=/dev/null", "bs=8k", "count=1"], timeout_s=host_speed.scale(READ_TIMEOUT_S))
    if is_cut_off(read) and not (read.timed_out and was_responsive and is_responsive(host)):
        return Condition.UNKNOWN
    return Condition.ONLINE if read.ok else Condition.FAILED


def is_responsive(host: Host) -> bool:
    """Return whether the host promptly runs a command that needs none of the pool's disks."""
    within_s = host_speed.scale(RESPONSIVE_WITHIN_S)
    try:
        result = host.run([TRUE], timeout_s=within_s)
    except CommandNotRun:
        return False
    # A command that ends late has no timeout if this process was kept waiting too.
    return result.ok and result.took_s <= within_s * host.stretch


def read_identities(host: Host, params: Params) -> dict[str, str]:
    """Return the pool's GUID if it is imported here, and record its disks and mount points for later starts."""
    from sundog.resource.parts._pool import pool_keys

    imported = zpool.list_imported(host.run).get(params.pool)
    if imported is None or not imported.guid or imported.health not in WORKING:
        return {}
    pool_disk_cache.record_imported_disks(host.run, params.pool, imported.guid)
    if pool_disk_cache.is_mount_record_stale(imported.guid):
        pool_disk_cache.record_mounts(
            imported.guid,
            [
                file_system.mountpoint
                for file_system in zfs.list_file_systems(host.run, params.pool)
                if file_system.wanted
            ],
        )
    return {
        identity_key(params): imported.guid,
        **pool_keys.key_file_identities(host, params.pool),
        **_describe_mounts(params, imported.guid),
    }


def _mounts_key(params: Params) -> str:
    from sundog.core.group.readiness import hint_key  # imported late: most starts do not need it

    return hint_key(f"mounts {params.pool}")


def _describe_mounts(params: Params, guid: str) -> dict[str, str]:
    """Return as many mount points as fit into a hint for the standbys."""
    lines = "".join(f"{mountpoint}\n" for mountpoint in pool_disk_cache.recorded_mounts(guid))
    return {_mounts_key(params): lines[:MAX_HINT_LENGTH].rpartition("\n")[0]} if lines else {}


def has_outdated_identities(host: Host, params: Params) -> bool:
    """Return whether there may be a new or changed key file, which the standbys need too."""
    from sundog.resource.parts._pool import key_digests, pool_keys

    return pool_keys.has_new_mounts(host, params.pool) or key_digests.has_changed(params.pool)


def check_next_start(host: Host, params: Params, known: Mapping[str, str]) -> list[Problem]:
    from sundog.resource.parts._pool import pool_next_start

    return pool_next_start.find_problems(host.run, params.pool)


def has_other_identity(host: Host, params: Params, known: Mapping[str, str]) -> bool:
    """Return whether the pool's GUID differs from the recorded one. This shares its command with the probe."""
    imported = zpool.list_imported(host.run).get(params.pool)
    return imported is not None and imported.guid not in ("", known.get(identity_key(params), imported.guid))


def list_holders(host: Host, params: Params, everybody: bool = False) -> list[str]:
    """Describe everything that blocks an export; with `everybody`, also what belongs to the cluster's resources."""
    from sundog.resource.parts import _storage_holders, stop_blockers

    mountpoints = stop_blockers.pool_mountpoints(host, params.pool)
    of_mounts = stop_blockers.describe_holders(host, mountpoints, params.pool, everybody)
    of_pool = _storage_holders.describe_pool_holders(host, params.pool, mountpoints, everybody)
    # The list that names the zones comes first, because a truncated reason loses its middle.
    holders = of_pool + of_mounts if everybody else of_mounts + of_pool
    return holders + stop_blockers.blocking_volumes(host, params.pool, everybody)


def end_holders(host: Host, params: Params) -> Iterator[str]:
    from sundog.resource.parts import _storage_holders, stop_blockers

    return _storage_holders.end_pool_holders(host, params.pool, stop_blockers.pool_mountpoints(host, params.pool))


def force_unmount(host: Host, params: Params) -> Iterator[str]:
    from sundog.resource.parts import _forced_unmount

    return _forced_unmount.export_pool(host, params.pool, EXPORT_TIMEOUT_S)


def find_activity(host: Host, params: Params, known: Mapping[str, str]) -> Activity | None:
    """Detect whether the group's pool is imported here, under any name. Another pool with its name does not count."""
    guid = known.get(identity_key(params), "")
    for name, imported in zpool.list_imported(host.run).items():
        if imported.guid == guid if guid and imported.guid else name == params.pool:
            try:
                unusual, options = inspect_import(host, params, name, imported.health, known)
            except SundogError:
                options = []
                unusual = [msg_in("after 'pool is imported'", "and cannot be checked")]
            return Activity(
                join(" ", [msg("pool {pool} is imported", pool=params.pool), *unusual]),
                f"zpool export {name}",
                adoptable=not unusual,
                writes=zpool.READ_ONLY not in options,
            )
    return None


def _describe_import_option(option: str) -> str:
    return msg_in("after 'pool is imported'", "with {option}", option=option)


def inspect_import(
    host: Host, params: Params, name: str, health: str, known: Mapping[str, str]
) -> tuple[list[str], list[str]]:
    """Return the reasons against an adoption, and the unusual options of the import. Raises SundogError."""
    renamed = [msg_in("after 'pool is imported'", "as {name}", name=name)] if name != params.pool else []
    if health not in WORKING:
        return [*renamed, msg_in("after 'pool is imported'", "and {health}", health=health)], []
    options = list(zpool.import_options(host.run, name))
    unusual = [*renamed, *map(_describe_import_option, options)]
    check = None if unusual else make_device_check(host, params, known)
    verdict = None if check is None else check.assess_imported()
    if verdict and verdict.stale:
        unusual.append(msg_in("after 'pool is imported'", "from stale devices alone"))
    elif check and verdict and check.needs_consent(verdict):
        unusual.append(msg_in("after 'pool is imported'", "without a half that may have newer writes"))
    return unusual, options


def preflight(host: Host, params: Params, known: Mapping[str, str] = {}) -> list[Problem]:
    """Check that this host sees the group's pool and has a hostid."""
    from sundog.resource.parts._pool import pool_keys

    problems = [*pool_keys.key_file_problems(params.pool, known)]
    if int(host.hostid(), 16) == 0:
        problems.append(
            CodedProblem(
                "hostid-missing",
                msg("this host has no hostid, by which a pool knows its owner"),
                msg("this host has no hostid, which a pool needs to identify its owner"),
            )
        )
    if zpool.read_health(host.run, params.pool) is not None:
        if has_other_identity(host, params, known):
            what = msg("another pool named {pool} is imported on this host", pool=params.pool)
            remedy = msg(
                "export or rename it, which interrupts its users; if it replaces the group's pool: {command}",
                command=accept(),
            )
            return [*problems, CodedProblem("storage-mismatch", what, remedy)]
        return [
            *problems,
            CodedProblem(
                "active-here",
                msg("pool {pool} is imported here although its group does not run here", pool=params.pool),
                stopping_groups(
                    msg(
                        "zpool export {pool}; but if another host has also imported it, both write to it: halt "
                        "this host at once with 'uadmin 5 1'",
                        pool=params.pool,
                    )
                ),
            ),
        ]
    check = make_device_check(host, params, known)
    try:
        if check is not None and check.select_devices().has_outsiders:
            # A listing would show the pool as a former device remembers it.
            return [*problems, *_check_all_mountpoints(host, params, known)]
    except ConfigProblem as refused:
        from sundog.resource.parts._pool.pool_stale_check import WritesMissing

        code = "mirror-half-missing" if isinstance(refused, WritesMissing) else "storage-unusable"
        return [*problems, CodedProblem(code, refused.what, refused.remedy)]
    try:
        listed = zpool.list_importable(host.run)
    except CommandFailed as failed:
        from sundog.resource.parts._pool.pool_labels import can_replace_listing

        if failed.done.timed_out and can_replace_listing(host.run, params.pool, known.get(identity_key(params), "")):
            return [*problems, *_check_all_mountpoints(host, params, known)]
        raise
    problems += first_import_after_restore.import_problems(params.pool, listed, known)
    return [
        *problems,
        *listing_problems(params, listed, known.get(identity_key(params), "")),
        *_check_all_mountpoints(host, params, known),
    ]


def listing_problems(params: Params, listed: Sequence[zpool.ImportablePool], guid: str) -> list[Problem]:
    """Return the pool's problems in the listing of `zpool import`, and record its disks."""
    named = [entry for entry in listed if entry.name == params.pool]
    matches = [entry for entry in listed if entry.guid == guid] if guid else named
    if not matches and named:
        other = wrong_guid_error(params, named[0].guid, guid)
        return [CodedProblem("storage-mismatch", other.what, other.remedy)]
    if not matches:
        return [
            CodedProblem(
                "storage-missing",
                msg("pool {pool} is not on any device that this host sees", pool=params.pool),
                msg("compare 'zpool import' and 'format' here with a host that sees it"),
            )
        ]
    if len(matches) > 1:
        return [
            CodedProblem(
                "storage-mismatch",
                msg(
                    "this host sees {count} pools named {pool}, and the group's GUID is not known yet: {guids}",
                    count=len(matches),
                    pool=params.pool,
                    guids=", ".join(entry.guid for entry in matches),
                ),
                msg("rename the others: zpool import ID NEWNAME && zpool export NEWNAME"),
            )
        ]
    pool_disk_cache.record_disks(matches[0])
    for entry in listed:
        spare = next((disk for disk in matches[0].spares if disk in entry.spares and entry is not matches[0]), None)
        if spare is not None:
            return [
                CodedProblem(
                    "storage-unusable",
                    msg(
                        "disk {spare} is a spare of pool {pool} and of pool {entry}: two hosts could use it at "
                        "once, and a pool that uses it cannot be exported",
                        spare=spare,
                        pool=params.pool,
                        entry=entry.name,
                    ),
                    msg("zpool remove {pool} {spare}, where the pool is imported", pool=params.pool, spare=spare),
                )
            ]
    if matches[0].is_newer_version:
        return [
            CodedProblem(
                "installation-differs",
                msg("pool {pool} has been upgraded, and the ZFS of this host is too old for it", pool=params.pool),
                msg("update this host; 'zpool import' lists the missing features"),
            )
        ]
    if matches[0].missing_logs:
        missing = pool_logs.consent_error(params.pool, matches[0].missing_logs)
        return [CodedProblem("log-device-missing", missing.what, missing.remedy)]
    if matches[0].state not in WORKING and not matches[0].is_imported_elsewhere:
        return [
            CodedProblem(
                "storage-unusable",
                msg(
                    "pool {pool} would be {state} here: {output}",
                    pool=params.pool,
                    state=matches[0].state or msg("unreadable"),
                    output=_explain_unusable(matches[0]),
                ),
                msg("'zpool import' shows which devices are missing"),
            )
        ]
    return []


def _explain_unusable(listed: zpool.ImportablePool) -> str:
    """ZFS gives only one reason, and the owner's hostid comes before any device (libzfs_status.c, check_status)."""
    if listed.dead_disks:
        return msg("this host cannot use {disks}", disks=", ".join(listed.dead_disks))
    if "last accessed by another system" in listed.status:
        return msg("not all of its devices are available")
    return listed.status


def _check_all_mountpoints(host: Host, params: Params, known: Mapping[str, str]) -> list[Problem]:
    """The owner's mount points may have changed since its report, so they leave this host as a last resort."""
    guid = known.get(identity_key(params), "")
    reported = set(known.get(_mounts_key(params), "").splitlines()).difference(pool_disk_cache.recorded_mounts(guid))
    return mountpoint_problems(host, params, guid) + [
        CodedProblem(problem.code, problem.what, problem.remedy, is_latent=problem.is_latent, is_doubtful=True)
        for problem in _find_occupied(host, params, sorted(reported))
    ]


def mountpoint_problems(host: Host, params: Params, guid: str) -> list[Problem]:
    """Check that the mount points that the pool last had on this host are free."""
    return [*_find_occupied(host, params, pool_disk_cache.recorded_mounts(guid))]


def _find_occupied(host: Host, params: Params, mountpoints: Sequence[str]) -> list[CodedProblem]:
    rivals = mount_conflicts.find_mount_conflicts(host.run, params.pool, mountpoints)
    problems = [*rivals]
    if not all(rival.is_latent for rival in rivals):
        return problems
    for error in pool_mounting.find_occupied(host.run, params.pool, mountpoints):
        problems.append(CodedProblem("mountpoint-in-use", error.what, error.remedy))
    return problems
