"""Checks that a zone which a node has can move with a group, and finds the pools that must move with it."""

import shlex
from collections.abc import Sequence

from sundog.console.builder.wizards import _zone_moves, zone_storage
from sundog.console.builder.wizards.findings import Findings
from sundog.console.builder.wizards.offers import Offers, ZoneOffer
from sundog.console.builder.wizards.zone_storage import DATASET, PATH, ZONEPATH, StorageUse
from sundog.resource.parts._zone import zone_file
from sundog.solaris.storage.dataset_trees import is_in_tree

#: The obstacles of storage that stays with its host.
_LOCAL = ("no-pool", "root-pool", "local-pools")


def check_zone(zone: ZoneOffer, findings: Findings) -> None:
    """Check what does not depend on the choice of storage."""
    # Only the start that adopts a running zone turns its autoboot off.
    if idle := [node for node in zone.autoboot_on if node not in zone.running_on]:
        command = f"zonecfg -z {zone.name} set autoboot=false"
        findings.refuse("zone", "autoboot", zone=zone.name, nodes=", ".join(idle), run=command)
    elif zone.autoboot_on:
        findings.warn("zone", "autoboot-off", zone=zone.name, node=zone.node)
    if len(zone.running_on) > 1:
        findings.refuse("zone", "runs-twice", zone=zone.name, nodes=", ".join(zone.running_on))
    elif zone.also_on:
        findings.warn("zone", "zone-elsewhere", zone=zone.name, nodes=", ".join(zone.also_on))
    if zone_storage.has_own_pools(zone.config):
        findings.refuse("zone", "own-pools", zone=zone.name)


def warn_of_unchecked_needs(zone: ZoneOffer, findings: Findings) -> None:
    """Point out what a standby may lack although it counts as ready."""
    for device in zone_storage.list_unchecked_devices(zone.config):
        findings.warn("zone", "unchecked-device", zone=zone.name, device=device)
    if resource_pool := zone_file.global_properties(zone.config).get("pool"):
        findings.warn("zone", "resource-pool", zone=zone.name, name=resource_pool)


def is_on_root_pool(zone: ZoneOffer, offers: Offers) -> bool:
    """Return whether a running zone is known to be installed on its node's root pool, or outside any pool."""
    if not zone.running_on or zone.node not in offers.reported["pools"]:
        return False
    return any(use.kind != PATH and _find_obstacle(use, offers) in ("no-pool", "root-pool") for use in zone.storage[:1])


def refuse_root_pool(zone: ZoneOffer, offers: Offers, findings: Findings) -> None:
    """Name all that the zone has on the root pool, so that one shutdown is enough to move it."""
    use = zone.storage[0]
    local = _list_local_datasets(zone, offers)
    if use.kind == DATASET:  # the disk of a kernel zone
        findings.refuse("storage", "local-dataset", zone=zone.name, dataset=", ".join(local))
        return
    has_own_dataset = use.pool in offers.pools and offers.pools[use.pool].file_systems.get(use.dataset) == zone.path
    commands = _zone_moves.list_commands(
        zone.name, zone.brand, use.dataset if has_own_dataset else "", zone.config, local
    )
    storage = ", ".join([zone.path, *local])
    run = _zone_moves.join_commands(commands)
    findings.refuse("storage", "zone-on-root", zone=zone.name, path=zone.path, storage=storage, node=zone.node, run=run)


def _list_local_datasets(zone: ZoneOffer, offers: Offers) -> list[str]:
    local = (use.name for use in zone.storage if use.kind == DATASET and _find_obstacle(use, offers) in _LOCAL)
    return list(dict.fromkeys(local))


def _refuse_local_datasets(zone: ZoneOffer, offers: Offers, findings: Findings) -> None:
    local = _list_local_datasets(zone, offers)
    home = offers.pools.get(offers.find_dataset(zone.path).partition("/")[0])
    fields = {"zone": zone.name, "dataset": ", ".join(local)}
    if home is not None and home.obstacle in ("", "in-group"):
        commands = _zone_moves.list_dataset_commands(zone.name, zone.config, local, home.name)
        if commands:
            fields["run"] = _zone_moves.join_commands(commands)
    findings.refuse("storage", "local-dataset", **fields)


def find_further_pools(zone: ZoneOffer, first: str, offers: Offers, findings: Findings) -> list[str]:
    """Return the pools of the zone's datasets, volumes and mounts, except `first`. Report those that cannot move."""
    pools = []
    for use in zone.storage:
        if use.kind == ZONEPATH or use.pool == first:
            continue
        obstacle = _find_obstacle(use, offers)
        if not obstacle:
            pools.append(use.pool)
            if use.kind == PATH:
                findings.warn("storage", "mounted-pool", pool=use.pool, path=use.name)
        elif obstacle not in _LOCAL:
            offer = offers.pools[use.pool]
            findings.refuse("storage", obstacle, name=offer.name, group=offer.group, state=offer.state)
        elif use.kind == DATASET and not offers.is_single:
            _refuse_local_datasets(zone, offers, findings)
        elif not offers.is_single:
            findings.warn("storage", "local-path", zone=zone.name, path=use.name)
    return list(dict.fromkeys(pools))


def check_pools(zone: ZoneOffer, pools: Sequence[str], offers: Offers, findings: Findings) -> None:
    """Refuse a pool that could not move with all its data, or whose start could fail and so stop the running zone."""
    for use in zone.storage:
        if use.is_manual and use.pool in pools:
            findings.refuse("storage", "manual-mount", dataset=use.dataset, path=use.name)
    for pool in (offers.pools[name] for name in pools if name in offers.pools):
        others = [name for name in pool.zones if name != zone.name]
        if others:
            findings.refuse("storage", "pool-shared", pool=pool.name, zones=", ".join(others))
        for dataset, group in pool.dataset_groups:
            findings.refuse("storage", "in-group", name=dataset, group=group)
        if pool.unmounted and zone.running_on:
            commands = "\n".join(f"zfs mount {shlex.quote(name)}" for name in pool.unmounted)
            findings.refuse("storage", "unmounted", pool=pool.name, node=zone.node, run=commands)
        if pool.unloaded_keys and zone.running_on:
            findings.refuse("storage", "unloaded-key", dataset=pool.unloaded_keys[0], node=zone.node)
        needed = next((name for name in pool.prompt_keys if _is_used_by(zone, name)), "")
        if needed:
            findings.refuse("storage", "prompt-key", dataset=needed)


def _is_used_by(zone: ZoneOffer, dataset: str) -> bool:
    return any(is_in_tree(use.dataset, dataset) or is_in_tree(dataset, use.dataset) for use in zone.storage)


def _find_obstacle(use: StorageUse, offers: Offers) -> str:
    return offers.pools[use.pool].obstacle if use.pool in offers.pools else "no-pool"
