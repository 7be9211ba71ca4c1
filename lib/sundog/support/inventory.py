"""Lists what this host could contribute to a group: its pools, zones, networks and services.

The operation `inventory` calls this in a child process. Nothing on the host is changed. A part that cannot be listed
has an error, so that nobody mistakes it for an empty one.
"""

from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Any

from sundog import platforms
from sundog.control.replies.inventory import HostAddress, HostPool, HostZone
from sundog.errors import SundogError
from sundog.joining.host_discovery import find_primary_addresses
from sundog.linux import unit_inventory
from sundog.solaris import smf
from sundog.solaris.storage import encryption_keys, mnttab, pool_status, zfs, zpool
from sundog.solaris.storage.path_sets import PathSet
from sundog.solaris.zone import zones
from sundog.support._address_probes import add_address_checks
from sundog.system.run import Run
from sundog.system.run import run as run_command

_STATUS_TIMEOUT_S = 20.0
MAX_FILE_SYSTEMS = 1000
#: The services of the operating system itself, and those of Sundog. They belong to one host, and never to a group.
_HOST_SERVICES = ("svc:/system/", "svc:/milestone/", "svc:/platform/")


def of_this_host(clustered_zones: Sequence[str], run: Run = run_command) -> dict[str, Any]:
    """Return the fields of a `HostInventory`. The configurations of `clustered_zones` are not exported.

    A Linux host lists only services, because it has no resource type for the rest.
    """
    solaris_parts: dict[str, Callable[[], Any]] = {
        "pools": lambda: list_pools(run),
        "zones": lambda: list_zones(run, clustered_zones),
        "addresses": lambda: list_addresses(run),
        "services": lambda: list_services(run),
    }
    parts = {"solaris": solaris_parts, "linux": {"services": lambda: unit_inventory.list_services(run)}}
    inventory: dict[str, Any] = {"pools": [], "zones": [], "addresses": [], "services": {}, "errors": {}}
    for name, list_part in parts[platforms.current().name].items():
        try:
            inventory[name] = list_part()
        except SundogError as error:
            inventory["errors"][name] = str(error)
    return inventory


def list_pools(run: Run) -> list[HostPool]:
    """Return the pools that are imported here, and those that `zpool import` finds. Raises SundogError."""
    mounts = mnttab.list_mounts(run)
    root_pools = {mount.source.partition("/")[0] for mount in mounts if mount.place == "/" and mount.kind == "zfs"}
    imported = [
        HostPool(
            name=name,
            guid=pool.guid,
            state=pool.health,
            imported=True,
            is_root=name in root_pools,
            is_held=False,
            file_systems={},
        )
        for name, pool in zpool.list_imported(run).items()
    ]
    for found in imported:
        if found["state"] in zpool.WORKING_STATES:
            _add_file_systems(run, found, mounts)
            _add_layout(run, found)
    importable = [
        HostPool(
            name=pool.name,
            guid=pool.guid,
            # With multihost=on, a healthy pool that another host has imported is listed as UNAVAIL.
            state="ONLINE" if pool.is_imported_elsewhere else pool.state,
            imported=False,
            is_root=False,
            is_held=pool.is_imported_elsewhere or "last accessed by another system" in pool.status,
            file_systems={},
        )
        for pool in zpool.list_importable(run)
    ]
    return imported + importable


def _add_layout(run: Run, pool: HostPool) -> None:
    with suppress(SundogError):
        if not pool["is_root"]:
            found = pool_status.read_pools(run, [pool["name"]], _STATUS_TIMEOUT_S)
            pool["can_split"] = any(status.can_split for status in found.values())


def _add_file_systems(run: Run, pool: HostPool, mounts: Sequence[mnttab.Mount]) -> None:
    # The pool may have been exported or suspended in the meantime, which says nothing about the other pools.
    with suppress(SundogError):
        systems = zfs.list_file_systems(run, pool["name"])
        taken = {mount.place for mount in mounts if not mount.in_zone}  # a received backup has its original's place
        wanted = [system for system in systems if system.wanted and (system.mounted or system.mountpoint not in taken)]
        wanted.sort(key=lambda system: system.name.count("/"))
        pool["file_systems"] = {system.name: system.mountpoint for system in wanted[:MAX_FILE_SYSTEMS]}
        pool["unmounted"] = [system.name for system in zfs.find_unmounted(run, systems)[:MAX_FILE_SYSTEMS]]
        if not pool["is_root"]:
            pool["manual_mounts"] = _find_manual_mounts(systems, mounts)
        if zpool.has_encryption(run, pool["name"]):
            keys = encryption_keys.list_keys(run, pool["name"])
            own = [key for key in keys if key.place != "none" and not (key.is_zoned and key.is_locked)]
            pool["prompt_keys"] = [key.name for key in own if key.place == "prompt" and not key.is_locked]
            pool["unloaded_keys"] = [key.name for key in own if key.place != "prompt" and key.is_locked]


def _find_manual_mounts(systems: Sequence[zfs.ZfsFileSystem], mounts: Sequence[mnttab.Mount]) -> dict[str, str]:
    skipped = PathSet(system.name for system in systems[1:] if system.noauto)  # see `zfs.find_unmounted`
    names = {system.name for system in systems if not system.wanted or skipped.covers(system.name)}
    manual = [mount for mount in mounts if mount.kind == "zfs" and mount.source in names]
    return {mount.source: mount.place for mount in manual[:MAX_FILE_SYSTEMS]}


def list_zones(run: Run, clustered_zones: Sequence[str]) -> list[HostZone]:
    """Return the zones that are configured here. Raises SundogError."""
    found = [
        HostZone(
            name=name,
            state=zone.state,
            path=zone.path,
            brand=zone.brand,
            config="" if name in clustered_zones else zones.export_config(run, name),
        )
        for name, zone in zones.list_zones(run).items()
    ]
    add_address_checks(run, found)
    return found


def list_addresses(run: Run) -> list[HostAddress]:
    return [
        HostAddress(interface=found.interface, address=found.address, network=found.network)
        for found in find_primary_addresses(run)
    ]


def list_services(run: Run) -> dict[str, str]:
    """Return the state of each SMF instance that a group could run. Raises SundogError."""
    return {
        fmri: instance.state
        for fmri, instance in smf.read_states(run, "svc:/*").items()
        if not fmri.startswith(_HOST_SERVICES)
    }
