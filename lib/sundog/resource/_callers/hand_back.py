"""Undoes on one host what Sundog has set for resources that have left the cluster while they run. All calls block.

The owner gets its pools and zones back, so that it starts them at boot. The other hosts forget the zones. Each function
returns notes for the operator, which say what was done and what remains to do.
"""

import contextlib
import os
from collections.abc import Callable, Sequence
from typing import Any

from sundog import resource
from sundog._interfaces.resource_type import load_type
from sundog.config._zone_file_meaning import has_same_meaning
from sundog.config.implied_dependencies import implied_uses
from sundog.config.model import Cluster, Group, Resource
from sundog.config.sections import scsi_fencing
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.resource.parts._zone import host_config, zone_address, zone_file, zone_vnic_cleanup
from sundog.resource.parts._zone.unmanaged_zones import list_unmanaged
from sundog.solaris.host import Host
from sundog.solaris.net import ipadm
from sundog.solaris.storage import pool_disk_cache, zpool
from sundog.solaris.zone import zones
from sundog.system.run import CommandFailed

_COMMAND_TIMEOUT_S = 30.0


class HandBack:
    """`group` is from the configuration `old`. The resources `names` have left it, and `new` is active."""

    def __init__(self, host: Host, old: Cluster, new: Cluster, group: Group, names: Sequence[str]) -> None:
        self._host = host
        self._old = old
        self._new = new
        self._group = group
        self._released = [released for released in group.resources if released.name in names]

    def give_to_host(self, boots: bool) -> list[str]:
        steps: dict[str, Callable[[Resource], list[str]]] = {
            "zpool": self._cache_pool,
            "zone": lambda released: [*self._describe_dropped_change(released), *self._give_zone(released, boots)],
            "floating-ip": self._describe_address,
        }
        return [
            note
            for released in self._released
            for note in _attempt(steps.get(released.type, _describe_other), released)
        ]

    def forget(self) -> list[str]:
        released_zones = [released for released in self._released if released.exclusive_names("zone")]
        return [note for released in released_zones for note in _attempt(self._forget_zone, released)]

    def _run(self, *argv: str) -> None:
        result = self._host.run(argv, timeout_s=_COMMAND_TIMEOUT_S)
        if not result.ok:
            raise CommandFailed(result)

    def _cache_pool(self, released: Resource) -> list[str]:
        pool = str(released.params.pool)
        imported = zpool.list_imported(self._host.run).get(pool)
        if imported is None:
            return [msg("pool {pool} is not imported", pool=pool)]
        for group in self._new.groups.values():
            if any(claim.startswith(f"dataset {pool}/") for claim in group.holds):
                return [msg("pool {pool} is not imported at boot: group {group} uses it", pool=pool, group=group.name)]
        self._run(zpool.ZPOOL, "set", "cachefile=", pool)
        notes = [msg("pool {pool} is imported at boot again", pool=pool), *self._rename_disks(pool, imported.guid)]
        if any(scsi_fencing.disks_to_register(self._new, node) for node in self._new.nodes):
            notes.append(
                msg(
                    "SCSI fencing may still cut this host off from pool {pool}; remove the pool's disks from 'fence', "
                    "and clear their reservations as docs/leave.md describes",
                    pool=pool,
                )
            )
        return [*notes, *map(_describe_manual_boot, self._list_zones_left_on(released))]

    def _rename_disks(self, pool: str, guid: str) -> list[str]:
        """Have ZFS forget the links through which the pool was imported. Warn of a disk that keeps such a path."""
        pool_disk_cache.record_imported_disks(self._host.run, pool, guid)
        status = self._host.run([zpool.ZPOOL, "status", pool], timeout_s=_COMMAND_TIMEOUT_S)
        if status.ok and f"{pool_disk_cache.CACHE_DIRECTORY}/" not in status.out:
            return []
        text = msg(
            "pool {pool} may name a disk below {directory}, and then needs that directory at boot; "
            "see 'Remove Sundog' in docs/leave.md"
        )
        return [text.format(pool=pool, directory=pool_disk_cache.CACHE_DIRECTORY)]

    def _list_zones_left_on(self, pool: Resource) -> list[str]:
        """Return the pool's running zones that nothing would boot, such as those that were released before it."""
        run = self._host.run
        groups = list(self._new.groups.values())
        running = list_unmanaged(run, self._group, groups).get((pool.name, True), [])
        names = {name for name in running if not zones.has_autoboot(run, name)}
        for group in groups if names else ():  # a zone must not boot by itself on the storage of a group
            names.difference_update(*list_unmanaged(run, group, groups).values())
        return sorted(names)

    def _describe_dropped_change(self, released: Resource) -> list[str]:
        name = str(released.params.zone)
        copy = zone_file.read_text(host_config.copy_path(name))
        if copy is None or has_same_meaning(copy, self._old.files[released.params.config]):
            return []
        text = msg("{file} has a change that zone {zone} has not booted with; if you need it, make it with zonecfg")
        return [text.format(file=released.params.config, zone=name)]

    def _give_zone(self, released: Resource, boots: bool) -> list[str]:
        name = str(released.params.zone)
        _delete_copies(name)
        user = self._find_group_with_storage(released)
        if user:
            return [
                msg(
                    "zone {zone} still uses resources of group {group}: it blocks a switchover of that group, and "
                    "no host boots it after a failover; move it to storage of its own",
                    zone=name,
                    group=user,
                )
            ]
        if not boots:
            return [_describe_manual_boot(name)]
        self._run(zones.ZONECFG, "-z", name, "set autoboot=true")
        return [msg("zone {zone} boots with this host", zone=name)]

    def _find_group_with_storage(self, zone_resource: Resource) -> str:
        """Return a group of the cluster on which the released zone depends, or ""."""
        group = self._group
        released = {each.name for each in self._released}
        needed = [zone_resource]
        for each in needed:
            needed += [other for other in group.resources if other.name in each.needs and other not in needed]
        if not released.issuperset(each.name for each in needed):
            return group.name
        uses = implied_uses(zone_resource.params.config, self._old.files)
        claims = {f"{kind} {name}" for use in uses for kind, name in use.beneath}
        return next((other.name for other in self._new.groups.values() if claims.intersection(other.holds)), "")

    def _forget_zone(self, released: Resource) -> list[str]:
        name = str(released.params.zone)
        with resource.module("zone").zone_lock(name, wait=True):
            existing = zones.list_zones(self._host.run).get(name)
            recorded = zone_file.read_text(host_config.copy_path(name))
            is_from_cluster = existing and recorded and not zone_file.mismatch_problem(name, recorded, existing)
            is_edited = host_config.is_edited(self._host, name, host_config.copy_path(name))
            if existing is not None and (is_edited or not (is_from_cluster and existing.state == "configured")):
                command = f"zonecfg -z {name} delete -F"
                return [
                    msg("zone {zone} is still configured here; to forget it: {command}", zone=name, command=command)
                ]
            if existing is not None:
                zone_vnic_cleanup.delete_vnics(self._host, name, [self._old.files[released.params.config]])
                zones.delete_config(self._host.run, name)
            _delete_copies(name)
        return []

    def _describe_address(self, released: Resource) -> list[str]:
        params = released.params
        if params.zone and zone_address.is_exclusive_ip(self._host, params.zone):
            return []  # the zone configures it
        objects = ipadm.list_addresses(self._host.run)
        name = next((each.name for each in objects if each.address == params.address.address), "")
        interface = params.interface or name.partition("/")[0] or "INTERFACE"
        if params.zone:
            net = f"add net; set physical={interface}; set address={params.address}; end"
            return [_describe_temporary(released, f"zonecfg -z {params.zone} '{net}'")]
        label = "".join(filter(str.isalnum, released.name))[:32]  # as the name of an address object allows
        delete = f"ipadm delete-addr {name} && " if name else ""
        create = f"ipadm create-addr -T static -a {params.address} {interface}/{label}"
        return [
            msg(
                "{name} lasts only until the next reboot; with a brief interruption, to keep it: {command}",
                name=released.name,
                command=delete + create,
            )
        ]


def _attempt(step: Callable[[Resource], list[str]], released: Resource) -> list[str]:
    """The resource has already left the cluster, so an error only becomes a note."""
    try:
        return step(released)
    except (SundogError, OSError) as error:
        return [
            msg("{name}: {error}; follow 'Finish a release by hand' in docs/leave.md", name=released.name, error=error)
        ]


def _delete_copies(name: str) -> None:
    """Without its copy, the zone counts as configured by hand, and a later group can adopt it as it is."""
    copy = host_config.copy_path(name)
    host_config.delete_baseline(copy)
    with contextlib.suppress(FileNotFoundError):
        os.unlink(copy)


def _describe_manual_boot(zone: str) -> str:
    command = f"zonecfg -z {zone} set autoboot=true"
    return msg("zone {zone} does not boot with this host until you run: {command}", zone=zone, command=command)


def _describe_temporary(released: Resource, command: str) -> str:
    return msg("{name} lasts only until the next reboot; to keep it: {command}", name=released.name, command=command)


def _describe_other(released: Resource) -> list[str]:
    params: Any = released.params
    resource_type = load_type(released.type)
    note = resource_type.describe_released_resource(params, released.name)
    if note is not None:
        return [note]
    notes = [msg("{name} ({type}) is not started at boot; see docs/leave.md", name=released.name, type=released.type)]
    leftover = resource_type.describe_leftovers(params)
    return [*notes, str(leftover)] if leftover else notes
