"""Ends whatever holds a pool or file system that must stop, and names the holders that have no open file.

The alternative is a reset of the host, which would end all of them too. The cluster's zones, its daemons, the mounts
of its resources and the servers of other groups are left to resource/parts/_forced_unmount.py. Each `end_` function
yields a sentence for each holder that it has tried to end, and may raise SundogError. Only the next stop of the storage
shows whether that has helped.
"""

import contextlib
import os
import signal
import time
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from sundog.errors import SundogError
from sundog.messages import msg
from sundog.platforms.processes import send_signal, wait_for_exit
from sundog.resource.parts import _holder_groups as search
from sundog.resource.parts import _zone_holders
from sundog.resource.parts.mount_operations import UMOUNT
from sundog.solaris import process_contracts
from sundog.solaris.host import Host
from sundog.solaris.storage import _kernel_users, _zfs_transfers, comstar, fuser, mnttab
from sundog.solaris.storage.path_sets import PathSet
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
    if everybody:
        senders = dict.fromkeys(commands, "")
        writers = dict.fromkeys(users, "")
    else:
        senders = search.select_staying(host, search.find_process_groups(host, commands))
        writers = search.find_staying_volume_users(host, users)
    return [
        *(search.describe_staying_zones(host, mountpoints, pool) if everybody else ()),
        *_describe_transfers(host, pool, senders).values(),
        *_describe_volume_users(host, pool, writers).values(),
        *(holder.description for holder in _find_kernel_holders(host, mountpoints, devices)),
    ]


def end_pool_holders(host: Host, pool: str, mountpoints: Sequence[str]) -> Iterator[str]:
    yield from _end_transfers(host, pool)
    yield from end_mount_holders(host, mountpoints, pool)
    yield from end_logical_units(host, pool)
    devices = _kernel_users.list_volume_devices(host.run, pool)
    users = _select_expendable(host, _kernel_users.list_device_users(host.run, devices))
    yield from _end_processes(_describe_volume_users(host, pool, dict.fromkeys(users, "")))
    yield from _release(host, _find_kernel_holders(host, (), devices))


def end_direct_users(host: Host, pool: str) -> Iterator[str]:
    """End the processes that hold a pool even after a forced unmount, whichever group they belong to."""
    users = _kernel_users.list_device_users(host.run, _kernel_users.list_volume_devices(host.run, pool))
    groups = search.find_staying_volume_users(host, users - {0, 1, os.getpid()})
    yield from _end_processes(_describe_volume_users(host, pool, groups))
    yield from _end_transfers(host, pool)


def end_mount_holders(host: Host, mountpoints: Sequence[str], tree: str = "") -> Iterator[str]:
    """End the holders of these mounted file systems. `tree` is their pool or dataset, if they have one."""
    for zone, group in search.find_zones(host, mountpoints, tree).items():
        if not group:
            yield search.describe_zone(zone, group)
            yield from _take_down_zone(host, zone)
    groups = search.find_mount_groups(host, search.list_nested_mounts(host, mountpoints, tree))
    trusted = select_trusted(host, [mount.place for mount, group in groups.items() if not group])
    nested = [mount for mount in groups if mount.place in trusted]
    storage = PathSet(mountpoints)
    loopbacks = [mount.place for mount in nested if mount.kind == "lofs" and storage.covers(mount.source)]
    yield from end_file_users(host, [*mountpoints, *loopbacks])
    for mount in reversed(nested):
        yield search.describe_mount(mount)
        # The users of another file system keep running, and only lose their files on it.
        if not host.run([UMOUNT, mount.place], timeout_s=RELEASE_TIMEOUT_S).ok:
            host.run([UMOUNT, "-f", mount.place], timeout_s=RELEASE_TIMEOUT_S)
    yield from _release(host, _find_kernel_holders(host, mountpoints, ()))


def end_file_users(host: Host, mountpoints: Sequence[str]) -> Iterator[str]:
    users = {user.pid: user for user in fuser.find_processes(host.run, select_trusted(host, mountpoints))}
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


def _end_transfers(host: Host, pool: str) -> Iterator[str]:
    pids = _zfs_transfers.list_zfs_processes(host.run)
    groups = {**dict.fromkeys(pids, ""), **search.select_staying(host, search.find_process_groups(host, pids))}
    yield from _end_processes(_describe_transfers(host, pool, groups))


def _describe_transfers(host: Host, pool: str, groups: Mapping[int, str]) -> dict[int, str]:
    transfers = {pid: _zfs_transfers.read_transfer(host.run, pid) for pid in sorted(groups)}
    return {
        pid: search.name_group(
            msg("process {pid} ({command}) uses pool {pool}", pid=pid, command=transfer.command, pool=pool), groups[pid]
        )
        for pid, transfer in transfers.items()
        if transfer is not None and transfer.pool == pool
    }


def _describe_volume_users(host: Host, pool: str, groups: Mapping[int, str]) -> dict[int, str]:
    """A process that has exited meanwhile is left out."""
    return {
        pid: search.name_group(
            msg("process {pid} ({command}) has a volume of pool {pool} open", pid=pid, command=name, pool=pool),
            groups.get(pid, ""),
        )
        for pid, name in fuser.command_names(host.run, sorted(groups)).items()
    }


def _select_expendable(host: Host, pids: set[int]) -> set[int]:
    """Leave out the kernel, init, Sundog's daemons, and the processes of the cluster's zones and of other groups."""
    if not pids:
        return pids
    daemons = {
        pid
        for pid, owner in process_contracts.instances_by_pid(host.run).items()
        if owner.startswith(search.SUNDOG_PREFIX) and not owner.startswith(f"{search.SUNDOG_PREFIX}resource/")
    }
    staying = search.select_staying(host, search.find_process_groups(host, pids))
    in_zones = search.list_zone_processes(host, search.list_cluster_zones(host))
    return {pid for pid in pids - {0, 1, os.getpid()} - daemons - in_zones if not staying.get(pid)}


def _end_processes(descriptions: Mapping[int, str]) -> Iterator[str]:
    yield from descriptions.values()
    pids = list(descriptions)
    for number in (signal.SIGTERM, signal.SIGKILL):
        pids = [pid for pid in pids if send_signal(pid, number)]
        wait_for_exit(pids, time.monotonic() + TERMINATE_S)


# ---- zones


def select_trusted(host: Host, mountpoints: Sequence[str]) -> list[str]:
    """Return the mount points that still lead to their mounts, except those inside a zone that may have processes.

    Whoever can rename a parent of a mount point can put a link to the host's / in its place. fuser(8) would follow the
    link (utssys.c, uts_fusers) and list every process of the host, and umount(8) would follow it too (umount.c, main).
    """
    roots = tuple(f"{zone.path}/root/" for zone in search.list_up_zones(host).values() if zone.state != "down")
    # The mount point of NFS is not examined, because its server may not respond.
    paths = {
        mount.place: os.path.dirname(mount.place) if mount.kind == "nfs" else mount.place
        for mount in mnttab.list_mounts(host.run)
        if not mount.place.startswith(roots)
    }
    return [place for place in mountpoints if place in paths and os.path.realpath(paths[place]) == paths[place]]


def _take_down_zone(host: Host, zone: str) -> Iterator[str]:
    for command, timeout_s in (("shutdown", ZONE_SHUTDOWN_S), ("halt", RELEASE_TIMEOUT_S)):
        with contextlib.suppress(SundogError):  # a halt also waits for the brand's scripts
            zones.run_zoneadm(host.run, zone, command, timeout_s=timeout_s)
    if (remaining := search.list_up_zones(host).get(zone)) is not None:
        yield from end_file_users(host, _zone_holders.list_mountpoints(host, remaining.path))
        yield from _zone_holders.finish_halt(host, zone)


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
