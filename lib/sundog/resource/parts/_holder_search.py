"""Tells the processes and mounts that stop with the cluster's resources from those that do not."""

from typing import Collection, Mapping, Sequence

from sundog.messages import msg
from sundog.method_args import decode_value
from sundog.solaris import process_contracts, smf
from sundog.solaris.host import Host
from sundog.solaris.storage import fuser, mnttab
from sundog.solaris.storage.dataset_trees import is_in_tree
from sundog.solaris.storage.path_sets import PathSet
from sundog.solaris.storage.pool_disk_cache import is_below
from sundog.solaris.zone import zones
from sundog.system._zone_selector import select_zones
from sundog.system.run import CommandFailed

SUNDOG_PREFIX = "svc:/system/sundog/"
SERVICE_INSTANCES = SUNDOG_PREFIX + "resource/service:*"
POOL_INSTANCES = SUNDOG_PREFIX + "resource/zpool:*"
RESOURCE_INSTANCES = SUNDOG_PREFIX + "resource/*"
ZONE_INSTANCES = SUNDOG_PREFIX + "resource/zone:*"
PGREP = "/usr/bin/pgrep"
UP_STATES = ("ready", "running", "shutting_down", "down")


def select_unmanaged(host: Host, pids: set[int]) -> set[int]:
    """Return the processes that do not stop with a resource. Raises SundogError."""
    if pids:
        # A process in a zone stops with the zone. A process without any service was started by the kernel.
        owners = process_contracts.instances_by_pid(host.run)
        pids = pids - {pid for pid, owner in owners.items() if not owner or owner.startswith(SUNDOG_PREFIX)}
        managed_services = _list_host_services(host) if pids else []
        pids = {pid for pid in pids if owners.get(pid) not in managed_services}
    return pids - list_zone_processes(host) if pids else pids


def _list_host_services(host: Host) -> list[str]:
    """Return the services of the global zone that are resources. Raises CommandFailed."""
    services = smf.read_property_of_instances(host.run, "sundog/fmri", SERVICE_INSTANCES)
    try:
        zone_names = smf.read_property_of_instances(host.run, "sundog/zone", SERVICE_INSTANCES) if services else {}
    except CommandFailed as failed:
        if failed.done.timed_out:
            raise
        zone_names = {}  # the instances of an earlier release do not have the property
    return [fmri for instance, fmri in services.items() if not zone_names.get(instance)]


def list_cluster_zones(host: Host) -> dict[str, zones.Zone]:
    """Return the zones of the cluster that are up on this host. Raises CommandFailed."""
    names = smf.read_property_of_instances(host.run, "sundog/zone", ZONE_INSTANCES).values()
    listed = zones.list_zones(host.run) if names else {}
    return {name: zone for name, zone in listed.items() if name in names and zone.state in UP_STATES}


def describe_process(user: fuser.FileSystemUser, names: Mapping[int, str]) -> str:
    process = f"{user.pid} ({names[user.pid]})" if user.pid in names else user.pid
    if user.login:
        return msg(
            "process {process} of {user} {how} {place}",
            process=process,
            user=user.login,
            how=user.how,
            place=user.place,
        )
    return msg("process {process} {how} {place}", process=process, how=user.how, place=user.place)


def list_zone_processes(host: Host) -> set[int]:
    """Return the processes in the cluster's zones, and the zoneadmd of each. Raises CommandFailed.

    Their contracts do not show this: zlogin creates its contract in the global zone, before it enters the zone.
    """
    names = sorted(list_cluster_zones(host))
    alternatives = "|".join(names).replace(".", "[.]")
    pids: set[int] = set()
    # pgrep accepts the name of a zone that has halted meanwhile (libzonecfg.c, zone_get_id).
    selections = {"-z": select_zones(host.run, names), "-f": alternatives and f"zoneadmd -z ({alternatives})$"}
    for selection in (one for one in selections.items() if one[1]):
        result = host.run([PGREP, *selection], timeout_s=process_contracts.QUERY_TIMEOUT_S)
        if result.timed_out or result.rc not in (0, 1):
            raise CommandFailed(result)
        pids.update(map(int, result.out.split()))
    return pids


def configured_values(host: Host, key: str) -> set[str]:
    """Return the values that the cluster's resources have for a key of cluster.yaml. Raises CommandFailed.

    NFS shares are left out, because they name a dataset without owning it.
    """
    try:
        return {
            decode_value(value)
            for fmri, value in smf.read_property_of_instances(host.run, f"sundog/{key}", RESOURCE_INSTANCES).items()
            if not fmri.startswith(f"{SUNDOG_PREFIX}resource/nfs-share:")
        }
    except CommandFailed as failed:
        if failed.done.timed_out or "Couldn't find property" not in failed.done.err:
            raise
        return set()


def find_nested_mounts(host: Host, mountpoints: Sequence[str], pool: str, everybody: bool) -> list[mnttab.Mount]:
    """Return the other mounts below these mount points, and loopback mounts of them. Raises SundogError."""
    places = set(mountpoints)
    parents = PathSet(places)
    nested = [
        mount
        for mount in mnttab.list_mounts(host.run)
        if mount.place not in places
        and not mount.in_zone
        and parents.covers(mount.source if mount.kind == "lofs" else mount.place)
    ]
    if nested and not everybody:
        # A halt unmounts everything below a zone's root. zoneadmd mounts /dev and each `add fs` from the global zone,
        # so these are not marked as the zone's.
        roots = [f"{zone.path}/root" for zone in list_cluster_zones(host).values()]
        nested = [mount for mount in nested if not any(is_below(mount.place, root) for root in roots)]
    should_skip_managed = nested and not everybody
    pools = [
        pool,
        *(
            smf.read_property_of_instances(host.run, "sundog/pool", POOL_INSTANCES).values()
            if should_skip_managed
            else ()
        ),
    ]
    managed_mountpoints: Collection[str] = configured_values(host, "mountpoint") if should_skip_managed else ()
    return [
        mount
        for mount in nested
        if (mount.kind != "zfs" or not any(is_in_tree(mount.source, top) for top in pools))
        and mount.place not in managed_mountpoints
    ]


def describe_mount(mount: mnttab.Mount) -> str:
    return msg("{source} is mounted on {place} ({kind})", source=mount.source, place=mount.place, kind=mount.kind)
