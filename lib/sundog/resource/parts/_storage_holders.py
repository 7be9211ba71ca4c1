"""Ends whatever holds a pool or file system that must stop, and names the holders that have no open file.

The alternative is a reset of the host, which would end all of them too. The cluster's zones, its daemons and the mounts
of its resources are never touched. Each `end_` function yields a sentence for each holder that it has tried to end, and
may raise SundogError. Only the next stop of the storage shows whether that has helped.
"""

import contextlib
import os
import signal
import time
from typing import Collection, Iterable, Iterator, Mapping, NamedTuple, Sequence

from sundog.errors import SundogError
from sundog.messages import msg
from sundog.platforms.processes import send_signal, wait_for_exit
from sundog.resource.parts import _holder_search as search
from sundog.resource.parts.mount_operations import UMOUNT
from sundog.solaris import process_contracts, smf
from sundog.solaris.host import Host
from sundog.solaris.storage import _kernel_users, _zfs_transfers, comstar, fuser, mnttab
from sundog.solaris.storage.dataset_trees import is_in_tree
from sundog.solaris.storage.path_sets import PathSet
from sundog.solaris.storage.pool_disk_cache import is_below
from sundog.solaris.zone import zones

#: From SIGTERM to SIGKILL.
TERMINATE_S = 5.0
#: A zone that has not shut down within this time is halted.
ZONE_SHUTDOWN_S = 60.0
RELEASE_TIMEOUT_S = 120.0


class KernelHolder(NamedTuple):
    description: str
    release_command: tuple[str, ...]  # empty if the release would change the host's configuration


def describe_pool_holders(host: Host, pool: str, mountpoints: Sequence[str], everybody: bool) -> list[str]:
    """Describe the holders that resource/parts/stop_blockers.py does not find. Raises SundogError."""
    devices = _kernel_users.list_volume_devices(host.run, pool)
    commands = _zfs_transfers.list_zfs_processes(host.run)
    users = _kernel_users.list_device_users(host.run, devices)
    pids = commands | users if everybody else search.select_unmanaged(host, commands | users)
    return [
        *map(_describe_zone, _find_foreign_zones(host, mountpoints, pool)),
        *_describe_transfers(host, pool, commands & pids).values(),
        *_describe_volume_users(host, pool, users & pids).values(),
        *(holder.description for holder in _find_kernel_holders(host, mountpoints, devices)),
    ]


def end_pool_holders(host: Host, pool: str, mountpoints: Sequence[str]) -> Iterator[str]:
    yield from _end_processes(_describe_transfers(host, pool, _zfs_transfers.list_zfs_processes(host.run)))
    yield from end_mount_holders(host, mountpoints, pool)
    yield from end_logical_units(host, pool)
    devices = _kernel_users.list_volume_devices(host.run, pool)
    users = _select_expendable(host, _kernel_users.list_device_users(host.run, devices))
    yield from _end_processes(_describe_volume_users(host, pool, users))
    yield from _release(host, _find_kernel_holders(host, (), devices))


def end_mount_holders(host: Host, mountpoints: Sequence[str], tree: str = "") -> Iterator[str]:
    """End the holders of these mounted file systems. `tree` is their pool or dataset, if they have one."""
    for zone in _find_foreign_zones(host, mountpoints, tree):
        yield _describe_zone(zone)
        _take_down_zone(host, zone)
    trusted = _list_trusted_mountpoints(host)
    nested = [one for one in search.find_nested_mounts(host, mountpoints, tree, False) if one.place in trusted]
    yield from end_file_users(host, [*mountpoints, *(mount.place for mount in nested if mount.kind == "lofs")])
    for mount in reversed(nested):
        yield search.describe_mount(mount)
        # The users of another file system keep running, and only lose their files on it.
        if not host.run([UMOUNT, mount.place], timeout_s=RELEASE_TIMEOUT_S).ok:
            host.run([UMOUNT, "-f", mount.place], timeout_s=RELEASE_TIMEOUT_S)
    yield from _release(host, _find_kernel_holders(host, mountpoints, ()))


def end_file_users(host: Host, mountpoints: Sequence[str]) -> Iterator[str]:
    trusted = _list_trusted_mountpoints(host)
    places = [place for place in mountpoints if place in trusted]
    users = {user.pid: user for user in fuser.find_processes(host.run, places)}
    pids = sorted(_select_expendable(host, set(users)))
    names = fuser.command_names(host.run, pids)
    yield from _end_processes({pid: search.describe_process(users[pid], names) for pid in pids})


def end_logical_units(host: Host, tree: str) -> Iterator[str]:
    """Delete the logical units on the volumes of a pool or dataset. Their views and data are kept."""
    holders = [
        KernelHolder(
            msg("{volume} is served as logical unit {unit}", volume=volume, unit=unit),
            (comstar.STMFADM, "delete-lu", "-k", unit),
        )
        for volume, unit in comstar.logical_units_of_pool(host.run, tree).items()
    ]
    yield from _release(host, holders)


# ---- processes


def _describe_transfers(host: Host, pool: str, pids: Collection[int]) -> dict[int, str]:
    transfers = (_zfs_transfers.read_transfer(host.run, pid) for pid in sorted(pids))
    return {
        one.pid: msg("process {pid} ({command}) uses pool {pool}", pid=one.pid, command=one.command, pool=pool)
        for one in transfers
        if one is not None and one.pool == pool
    }


def _describe_volume_users(host: Host, pool: str, pids: Collection[int]) -> dict[int, str]:
    """A process that has exited meanwhile is left out."""
    return {
        pid: msg("process {pid} ({command}) has a volume of pool {pool} open", pid=pid, command=name, pool=pool)
        for pid, name in fuser.command_names(host.run, sorted(pids)).items()
    }


def _select_expendable(host: Host, pids: set[int]) -> set[int]:
    """Leave out the kernel, init, Sundog's daemons, and the processes of the cluster's zones."""
    if not pids:
        return pids
    daemons = {
        pid
        for pid, owner in process_contracts.instances_by_pid(host.run).items()
        if owner.startswith(search.SUNDOG_PREFIX) and not owner.startswith(f"{search.SUNDOG_PREFIX}resource/")
    }
    return pids - {0, 1, os.getpid()} - daemons - search.list_zone_processes(host)


def _end_processes(descriptions: Mapping[int, str]) -> Iterator[str]:
    yield from descriptions.values()
    pids = list(descriptions)
    for number in (signal.SIGTERM, signal.SIGKILL):
        pids = [pid for pid in pids if send_signal(pid, number)]
        wait_for_exit(pids, time.monotonic() + TERMINATE_S)


# ---- zones


def _find_foreign_zones(host: Host, mountpoints: Sequence[str], tree: str) -> list[str]:
    """Return the zones outside the cluster that are up, and have their files or one of their mounts on this storage."""
    places = PathSet(mountpoints)
    up = {name: zone for name, zone in zones.list_zones(host.run).items() if zone.state in search.UP_STATES}
    if not up:
        return []
    managed = smf.read_property_of_instances(host.run, "sundog/zone", search.ZONE_INSTANCES).values()
    # A zone's own loopback mounts are no evidence: their sources are directories of the zone.
    borrowed = [
        mount.place
        for mount in mnttab.list_mounts(host.run)
        if (mount.kind == "lofs" and not mount.in_zone and places.covers(mount.source))
        or (mount.kind == "zfs" and tree and is_in_tree(mount.source, tree))
    ]
    return [
        name
        for name, zone in up.items()
        if name not in managed
        and (places.covers(zone.path) or any(is_below(place, f"{zone.path}/root") for place in borrowed))
    ]


def _list_trusted_mountpoints(host: Host) -> set[str]:
    """Return the present mount points, except those inside the root of a zone that is up.

    The zone's root can rename a parent of such a mount point, and put a link to the host's / in its place. The halt
    then fails, and fuser(8) would follow the link (utssys.c, uts_fusers) and list every process of the host.
    """
    up = [zone for zone in zones.list_zones(host.run).values() if zone.state in search.UP_STATES]
    roots = tuple(f"{zone.path}/root/" for zone in up)
    return {mount.place for mount in mnttab.list_mounts(host.run) if not mount.place.startswith(roots)}


def _describe_zone(zone: str) -> str:
    return msg("zone {zone} runs on this storage, and is not a resource", zone=zone)


def _take_down_zone(host: Host, zone: str) -> None:
    for command, timeout_s in (("shutdown", ZONE_SHUTDOWN_S), ("halt", RELEASE_TIMEOUT_S)):
        # A halt also waits for the brand's scripts. It fails while the zone's files are in use, which is ended next.
        with contextlib.suppress(SundogError):
            zones.run_zoneadm(host.run, zone, command, timeout_s=timeout_s)


# ---- the kernel


def _find_kernel_holders(host: Host, mountpoints: Sequence[str], devices: Collection[str]) -> list[KernelHolder]:
    """Return the lofi, swap and dump devices on these file systems and volumes. ZFS has no swap files."""
    places = PathSet(mountpoints)
    holders = [
        KernelHolder(
            msg("{path} is attached as {device}", path=path, device=device), (_kernel_users.LOFIADM, "-d", device)
        )
        for device, path in _kernel_users.list_lofi_devices(host.run).items()
        if path in devices or places.covers(path)
    ]
    if not devices:
        return holders
    for device in _kernel_users.list_swap_devices(host.run):
        if device in devices:
            description = msg("{device} is a swap device", device=device)
            holders.append(KernelHolder(description, (_kernel_users.SWAP, "-d", device)))
    if (device := _kernel_users.read_dump_device(host.run)) in devices:
        holders.append(KernelHolder(msg("{device} is the dump device", device=device), ()))
    return holders


def _release(host: Host, holders: Iterable[KernelHolder]) -> Iterator[str]:
    for holder in holders:
        if holder.release_command:
            yield holder.description
            host.run(holder.release_command, timeout_s=RELEASE_TIMEOUT_S)
