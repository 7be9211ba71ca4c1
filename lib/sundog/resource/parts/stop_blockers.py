"""Finds the processes, mounts and logical units that would block the stop of a pool, file system or zone.

Before a stop, those of `Host.stopping_groups` are omitted, and those of another group are named with it. After a
failed stop, the caller passes `everybody` to list them all. The processes and system mounts of `named_zones` are
omitted before a stop too: a zone has so many that they would displace the other holders from a truncated reason.
"""

from collections.abc import Collection, Sequence

from sundog.errors import SundogError
from sundog.messages import join, msg
from sundog.resource.parts import _holder_groups as search
from sundog.resource.parts._holder_groups import POOL_INSTANCES as POOL_INSTANCES
from sundog.resource.parts._holder_groups import ZONE_INSTANCES as ZONE_INSTANCES
from sundog.resource.parts._holder_groups import configured_values as configured_values
from sundog.resource.parts.iscsi import coverage
from sundog.solaris.host import Host
from sundog.solaris.storage import comstar, fuser, mnttab
from sundog.solaris.storage.path_sets import PathSet
from sundog.system.run import Run
from sundog.system.shared_queries import ask_together

MAX_LISTED = 5


def blocking_processes(
    host: Host, mountpoints: Sequence[str], everybody: bool = False, named_zones: Collection[str] = ()
) -> list[str]:
    """Describe each process that uses one of the mount points, with its ID, name and user. Raises SundogError."""
    suspects: dict[int, str] = {}
    if everybody or not mountpoints:
        blockers = fuser.find_processes(host.run, mountpoints)
    else:
        suspects = search.select_staying(host, ask_together(host.run, _find_user_groups, mountpoints))
        # A suspect may use the file systems of another group. It may also have exited, as a health check's process
        # does, and be unmanaged only because the later lists do not have it.
        users = fuser.find_processes(host.run, mountpoints) if suspects else []
        pids = suspects.keys() - search.list_zone_processes(host, named_zones if users else ())
        blockers = [user for user in users if user.pid in pids]
        blockers.sort(key=lambda user: not suspects[user.pid])  # the list is cut, and must still name another group
    names = fuser.command_names(host.run, [user.pid for user in blockers])
    descriptions = [
        search.name_group(search.describe_process(user, names), suspects.get(user.pid, "")) for user in blockers
    ]
    return (
        [*descriptions[:MAX_LISTED], msg("{count} more processes use it", count=len(descriptions) - MAX_LISTED)]
        if len(descriptions) > MAX_LISTED + 1
        else descriptions
    )


def _find_user_groups(run: Run, mountpoints: Sequence[str]) -> dict[int, str]:
    """Map the processes that use one of the mount points to their groups. Raises SundogError."""
    return search.find_process_groups(Host(run), {user.pid for user in fuser.find_processes(run, mountpoints)})


def blocking_mounts(
    host: Host, mountpoints: Sequence[str], pool: str, everybody: bool = False, named_zones: Collection[str] = ()
) -> list[str]:
    """Describe the other mounts below these mount points, and loopback mounts of them. Raises SundogError."""
    nested = search.list_nested_mounts(host, mountpoints, pool)
    if everybody:
        return list(map(search.describe_mount, nested))
    if named_zones:
        roots = PathSet(f"{zone.path}/root" for name, zone in search.list_up_zones(host).items() if name in named_zones)
        storage = PathSet(mountpoints)
        nested = [mount for mount in nested if storage.covers(mount.source) or not roots.covers(mount.place)]
    staying = search.select_staying(host, search.find_mount_groups(host, nested))
    return [search.name_group(search.describe_mount(mount), group) for mount, group in staying.items()]


def describe_holders(host: Host, mountpoints: Sequence[str], tree: str, everybody: bool = False) -> list[str]:
    """Describe the zones, processes and mounts that would block these unmounts. Raises SundogError."""
    zones = {} if everybody else search.select_staying(host, search.find_zones(host, mountpoints, tree))
    return [
        *(search.describe_zone(zone, group) for zone, group in zones.items()),
        *blocking_processes(host, mountpoints, everybody, zones),
        *blocking_mounts(host, mountpoints, tree, everybody, zones),
    ]


def blocking_volumes(host: Host, pool: str, everybody: bool = False) -> list[str]:
    """Describe the pool's volumes that COMSTAR serves, each with the command that frees it. Raises SundogError."""
    served = comstar.logical_units_of_pool(host.run, pool)
    blocking = served if everybody else coverage.select_uncovered(host, served)
    return [
        msg(
            "{volume} is served as logical unit {unit} (to disconnect its initiators: stmfadm delete-lu -k {unit})",
            volume=volume,
            unit=unit,
        )
        for volume, unit in blocking.items()
    ]


def pool_mountpoints(host: Host, pool: str) -> list[str]:
    """Return the pool's mount points in the global zone, from the mount table. Raises SundogError.

    zfs(8) would show the mount point of a delegated dataset relative to its zone, and the host may have a directory of
    the same name, such as /export/home.
    """
    return [
        mount.place
        for mount in mnttab.list_mounts(host.run)
        if mount.kind == "zfs" and mount.source.partition("/")[0] == pool and not mount.in_zone
    ]


def format_blocking_processes(host: Host, mountpoints: Sequence[str]) -> str:
    """Return the blocking processes as a suffix for an error message, or "" if there are none."""
    try:
        descriptions = blocking_processes(host, mountpoints, everybody=True)
    except SundogError as error:
        # Do not let this error hide the more important one, that the file system is busy.
        return msg(" (cannot list the blocking processes: {what})", what=error.what)
    return msg(" ({blockers})", blockers=join(", ", descriptions)) if descriptions else ""
