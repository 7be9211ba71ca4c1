"""Tells the processes, zones and mounts that stop with `Host.stopping_groups` from those that stay.

Each search maps a holder to its group, or to "" if it belongs to none.
"""

from collections.abc import Collection, Mapping, Sequence

from sundog.fmris import split_fmri
from sundog.messages import msg
from sundog.method_args import decode_value
from sundog.resource.parts import _followers
from sundog.solaris import process_contracts, smf
from sundog.solaris.host import Host
from sundog.solaris.storage import fuser, mnttab
from sundog.solaris.storage.dataset_trees import is_in_tree
from sundog.solaris.storage.path_sets import PathSet
from sundog.solaris.storage.pool_disk_cache import is_below
from sundog.solaris.zone import zones
from sundog.system._answers import require_answer
from sundog.system._zone_selector import select_zones
from sundog.system.run import CommandFailed

SUNDOG_PREFIX = "svc:/system/sundog/"
SERVICE_INSTANCES = SUNDOG_PREFIX + "resource/service:*"
POOL_INSTANCES = SUNDOG_PREFIX + "resource/zpool:*"
RESOURCE_INSTANCES = SUNDOG_PREFIX + "resource/*"
ZONE_INSTANCES = SUNDOG_PREFIX + "resource/zone:*"
PGREP = "/usr/bin/pgrep"
UP_STATES = ("ready", "running", "shutting_down", "down")


def select_staying[Holder](host: Host, groups: Mapping[Holder, str]) -> dict[Holder, str]:
    """Leave out the holders whose group stops."""
    stopping = host.stopping_groups
    return {
        holder: group for holder, group in groups.items() if not group or stopping is not None and group not in stopping
    }


def name_group(description: str, group: str) -> str:
    return msg("group {group}: {holder}", group=group, holder=description) if group else description


def find_process_groups(host: Host, pids: set[int]) -> dict[int, str]:
    """Leave out Sundog's daemons, and the processes of zones, which `find_zones` covers. Raises SundogError."""
    owners = process_contracts.instances_by_pid(host.run) if pids else {}
    ours = {pid: split_fmri(owners[pid])[1] for pid in pids if owners.get(pid, "").startswith(SUNDOG_PREFIX)}
    # A process without any service is in a zone, or was started by the kernel.
    rest = {pid for pid in pids - ours.keys() if owners.get(pid) != ""}
    services = _list_host_services(host) if rest else {}
    groups = {pid: services.get(owners.get(pid, ""), "") for pid in rest}
    if not all(groups.values()):
        groups = {pid: groups[pid] for pid in rest - list_zone_processes(host, list_cluster_zones(host))}
    if not all(groups.values()):
        followed = _followers.map_followed_processes(host.run, owners)
        groups.update({pid: split_fmri(followed[pid])[1] for pid in groups.keys() & followed.keys()})
    return {**groups, **{pid: group for pid, group in ours.items() if group}}


def find_staying_volume_users(host: Host, pids: set[int]) -> dict[int, str]:
    """Include the processes of other groups' zones, which can use a volume without any mount. Raises SundogError."""
    if not pids:
        return {}
    staying = select_staying(host, find_process_groups(host, pids))
    zone_groups = select_staying(host, list_cluster_zones(host))
    if pids & list_zone_processes(host, zone_groups):
        for zone, group in zone_groups.items():
            staying.update(dict.fromkeys(pids & list_zone_processes(host, [zone]), group))
    return staying


def _list_host_services(host: Host) -> dict[str, str]:
    """Return the services of the global zone that are resources. Raises CommandFailed."""
    services = smf.read_property_of_instances(host.run, "sundog/fmri", SERVICE_INSTANCES)
    try:
        zone_names = smf.read_property_of_instances(host.run, "sundog/zone", SERVICE_INSTANCES) if services else {}
    except CommandFailed as failed:
        require_answer(failed.done, "Couldn't find property")
        zone_names = {}  # the instances of an earlier release do not have the property
    return {fmri: split_fmri(instance)[1] for instance, fmri in services.items() if not zone_names.get(instance)}


def _read_groups(host: Host, key: str, instances: str) -> dict[str, str]:
    """Map each value that these resources have for a key of cluster.yaml to its group. Raises CommandFailed.

    NFS shares are left out, because they name a dataset without owning it.
    """
    try:
        return {
            decode_value(value): split_fmri(fmri)[1]
            for fmri, value in smf.read_property_of_instances(host.run, f"sundog/{key}", instances).items()
            if not fmri.startswith(f"{SUNDOG_PREFIX}resource/nfs-share:")
        }
    except CommandFailed as failed:
        require_answer(failed.done, "Couldn't find property")
        return {}


def list_up_zones(host: Host) -> dict[str, zones.Zone]:
    return {name: zone for name, zone in zones.list_zones(host.run).items() if zone.state in UP_STATES}


def list_cluster_zones(host: Host) -> dict[str, str]:
    """Return the zones of the cluster that are up on this host. Raises CommandFailed."""
    groups = _read_groups(host, "zone", ZONE_INSTANCES)
    return {name: groups[name] for name in list_up_zones(host) if name in groups} if groups else {}


def find_zones(host: Host, mountpoints: Sequence[str], tree: str) -> dict[str, str]:
    """Return the zones that are up, and have their files or one of their mounts on this storage."""
    places = PathSet(mountpoints)
    up = list_up_zones(host)
    if not up:
        return {}
    groups = _read_groups(host, "zone", ZONE_INSTANCES)
    # A zone's own loopback mounts are no evidence: their sources are directories of the zone.
    borrowed = [
        mount.place
        for mount in mnttab.list_mounts(host.run)
        if (mount.kind == "lofs" and not mount.in_zone and places.covers(mount.source))
        or (mount.kind == "zfs" and tree and is_in_tree(mount.source, tree))
    ]
    return {
        name: groups.get(name, "")
        for name, zone in up.items()
        if places.covers(zone.path) or any(is_below(place, f"{zone.path}/root") for place in borrowed)
    }


def describe_zone(zone: str, group: str) -> str:
    if group:
        return name_group(msg("zone {zone} uses this storage", zone=zone), group)
    return msg("zone {zone} runs on this storage, and is not a resource", zone=zone)


def describe_staying_zones(host: Host, mountpoints: Sequence[str], tree: str) -> list[str]:
    staying = select_staying(host, find_zones(host, mountpoints, tree))
    return [describe_zone(zone, group) for zone, group in staying.items()]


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


def list_zone_processes(host: Host, zone_names: Collection[str]) -> set[int]:
    """Return the processes in these zones, and the zoneadmd of each. Raises CommandFailed.

    Their contracts do not show this: zlogin creates its contract in the global zone, before it enters the zone.
    """
    names = sorted(zone_names)
    alternatives = "|".join(names).replace(".", "[.]")
    pids: set[int] = set()
    # pgrep accepts the name of a zone that has halted meanwhile (libzonecfg.c, zone_get_id).
    selections = {"-z": select_zones(host.run, names), "-f": alternatives and f"zoneadmd -z ({alternatives})$"}
    for selection in (pair for pair in selections.items() if pair[1]):
        result = host.run([PGREP, *selection], timeout_s=process_contracts.QUERY_TIMEOUT_S)
        if result.timed_out or result.rc not in (0, 1):
            raise CommandFailed(result)
        pids.update(map(int, result.out.split()))
    return pids


def configured_values(host: Host, key: str) -> set[str]:
    """Return the values that the cluster's resources, except NFS shares, have for a key. Raises CommandFailed."""
    return set(_read_groups(host, key, RESOURCE_INSTANCES))


def list_nested_mounts(host: Host, mountpoints: Sequence[str], tree: str) -> list[mnttab.Mount]:
    """Return the other mounts below these mount points, and loopback mounts of them. Raises SundogError."""
    places = set(mountpoints)
    parents = PathSet(places)
    return [
        mount
        for mount in mnttab.list_mounts(host.run)
        if mount.place not in places
        and not mount.in_zone
        and (parents.covers(mount.place) or mount.kind == "lofs" and parents.covers(mount.source))
        and not (mount.kind == "zfs" and is_in_tree(mount.source, tree))
    ]


def find_mount_groups(host: Host, mounts: Sequence[mnttab.Mount]) -> dict[mnttab.Mount, str]:
    """Leave out the mounts of the cluster's zones, which `find_zones` covers. Raises SundogError."""
    # zoneadmd mounts /dev and each `add fs` from the global zone, so these are not marked as the zone's.
    managed = _read_groups(host, "zone", ZONE_INSTANCES) if mounts else {}
    roots = [f"{zone.path}/root" for name, zone in list_up_zones(host).items() if name in managed] if managed else []
    mounts = [mount for mount in mounts if not any(is_below(mount.place, root) for root in roots)]
    if not mounts:
        return {}
    places = _read_groups(host, "mountpoint", RESOURCE_INSTANCES)
    trees = {**_read_groups(host, "pool", POOL_INSTANCES), **_read_groups(host, "dataset", RESOURCE_INSTANCES)}

    def find_group(mount: mnttab.Mount) -> str:
        tops = [top for top in trees if mount.kind == "zfs" and is_in_tree(mount.source, top)]
        return trees[max(tops, key=len)] if tops else ""

    return {mount: places.get(mount.place) or find_group(mount) for mount in mounts}


def describe_mount(mount: mnttab.Mount) -> str:
    return msg("{source} is mounted on {place} ({kind})", source=mount.source, place=mount.place, kind=mount.kind)
