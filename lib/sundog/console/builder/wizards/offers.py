"""Combines the nodes' inventories and the configuration into the choices of the wizard "Add group"."""

import ipaddress
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from sundog._interfaces.resource_type import load_type_or_defaults
from sundog.config.fields import ROOT_POOL
from sundog.config.model import Cluster
from sundog.config.sections.single_mode import SINGLE
from sundog.console.builder.wizards import zone_storage
from sundog.control.replies.inventory import HostInventory, HostPool, HostZone
from sundog.platforms import SOLARIS
from sundog.resource.parts._zone import zone_file
from sundog.solaris import smf
from sundog.solaris.storage.zpool import WORKING_STATES

#: A host that has ever run a zone may keep its configuration. The one on which the zone is furthest along counts.
_ZONE_STATES = ("running", "ready", "installed", "unavailable", "configured")

Inventories = Mapping[str, HostInventory]


class PoolOffer(NamedTuple):
    """All pools of one name. `obstacle` is a code that says why a new group cannot move this pool between nodes."""

    name: str
    seen_by: list[str]
    imported_on: list[str]
    state: str
    file_systems: dict[str, str]
    group: str
    obstacle: str  # "", in-group, root-pool, local-pools, ambiguous or not-working
    is_held_elsewhere: bool  # by a host that is none of the nodes that have replied
    unmounted: Sequence[str] = ()
    zones: Sequence[str] = ()  # the attached zones that use it
    dataset_groups: Sequence[tuple[str, str]] = ()  # each of its datasets that a group has, with that group
    prompt_keys: Sequence[str] = ()
    unloaded_keys: Sequence[str] = ()


class ZoneOffer(NamedTuple):
    name: str
    node: str  # the node from which `config` was exported
    state: str
    path: str
    brand: str
    config: str
    autoboot_on: list[str]
    group: str
    running_on: Sequence[str] = ()
    also_on: Sequence[str] = ()  # the other nodes that have a configuration for it
    storage: Sequence[zone_storage.StorageUse] = ()


class NetworkOffer(NamedTuple):
    network: str
    name: str  # "" if the configuration does not have it yet
    addresses: dict[str, str]  # by node
    interfaces: list[str]


class ServiceOffer(NamedTuple):
    fmri: str
    nodes: list[str]
    running_on: list[str]
    group: str


class Offers(NamedTuple):
    """`reported` has, for each part of the inventory, the nodes that have listed it. `gaps` explains the others."""

    nodes: list[str]
    is_single: bool
    groups: list[str]
    pools: dict[str, PoolOffer]
    zones: dict[str, ZoneOffer]
    networks: dict[str, NetworkOffer]
    services: dict[str, ServiceOffer]
    reported: dict[str, list[str]]
    gaps: list[dict[str, str]]
    platform: str = SOLARIS.name

    def has_type(self, resource_type: str) -> bool:
        """Return whether the nodes' platform has this type of resource."""
        return self.platform in load_type_or_defaults(resource_type).PLATFORMS

    def plain(self) -> dict[str, Any]:
        """Return the offers for JSON output."""
        tables: dict[str, Mapping[str, Any]] = {
            "pools": self.pools,
            "zones": self.zones,
            "networks": self.networks,
            "services": self.services,
        }
        listed = {name: [offer._asdict() for offer in table.values()] for name, table in tables.items()}
        return {**self._asdict(), **listed}

    def find_dataset(self, path: str) -> str:
        """Return the file system of an imported pool that holds the path, or "" if none is known to."""
        mountpoints = {name: place for pool in self.pools.values() for name, place in pool.file_systems.items()}
        return zone_storage.find_dataset(path, mountpoints)

    def find_network(self, address: str) -> NetworkOffer | None:
        """Return the network that contains the address. One that the configuration has comes first."""
        wanted = ipaddress.ip_address(address)
        return next((offer for cidr, offer in self.networks.items() if wanted in ipaddress.ip_network(cidr)), None)


def build_offers(
    cluster: Cluster, values: Mapping[str, Any], reply: Mapping[str, Any] | None, platform: str = SOLARIS.name
) -> Offers:
    """`values` is cluster.yaml as plain data. `reply` is that of `inventory`, or None without a cluster."""
    reply = reply or {"ok": True}
    inventories: Inventories = {node: found for node, found in reply.get("nodes", {}).items() if node in cluster.nodes}
    owners = {held: group.name for group in cluster.groups.values() for held in group.holds}
    return Offers(
        nodes=list(cluster.nodes),
        is_single=values.get("mode") == SINGLE,
        groups=list(cluster.groups),
        pools=_offer_pools(inventories, owners),
        zones=_offer_zones(inventories, owners),
        networks=_offer_networks(inventories, cluster),
        services=_offer_services(inventories, owners),
        reported={
            part: [node for node, found in inventories.items() if part not in found["errors"]]
            for part in ("pools", "zones", "addresses", "services")
        },
        gaps=_list_gaps(reply, inventories),
        platform=platform,
    )


def _list_gaps(reply: Mapping[str, Any], inventories: Inventories) -> list[dict[str, str]]:
    if not reply["ok"]:
        return [{"node": "", "code": "no-inventory", "error": reply["error"]}]
    return [
        *({"node": node, **reason} for node, reason in reply.get("missing", {}).items()),
        *(
            {"node": node, "code": "incomplete", "error": error}
            for node, found in inventories.items()
            for error in found["errors"].values()
        ),
    ]


def _offer_pools(inventories: Inventories, owners: Mapping[str, str]) -> dict[str, PoolOffer]:
    sightings: dict[str, list[tuple[str, HostPool]]] = {}
    for node, found in inventories.items():
        for pool in found["pools"]:
            sightings.setdefault(pool["name"], []).append((node, pool))
    users: dict[str, set[str]] = {}
    for found in inventories.values():
        for zone in (zone for zone in found["zones"] if zone["state"] != "configured"):
            for use in zone_storage.list_uses(zone, found["pools"]):
                users.setdefault(use.pool, set()).add(zone["name"])
    return {name: _offer_pool(name, sightings[name], owners, sorted(users.get(name, ()))) for name in sorted(sightings)}


def _offer_pool(
    name: str, sightings: list[tuple[str, HostPool]], owners: Mapping[str, str], zones: list[str]
) -> PoolOffer:
    group = owners.get(f"pool {name}", "")
    working = [(node, pool) for node, pool in sightings if pool["state"] in WORKING_STATES]
    imported = [(node, pool) for node, pool in sightings if pool["imported"]]
    obstacles = {
        "in-group": group,
        "root-pool": name == ROOT_POOL or any(pool["is_root"] for _, pool in sightings),
        "local-pools": len({pool["guid"] for _, pool in imported}) > 1,
        "ambiguous": len({pool["guid"] for _, pool in sightings}) > 1,
        "not-working": not working,
    }
    return PoolOffer(
        name=name,
        seen_by=list(dict.fromkeys(node for node, _ in working)),
        imported_on=[node for node, _ in imported],
        state=(imported or working or sightings)[0][1]["state"],
        file_systems={dataset: path for _, pool in imported for dataset, path in pool["file_systems"].items()},
        group=group,
        obstacle=next((code for code, applies in obstacles.items() if applies), ""),
        is_held_elsewhere=not imported and any(pool["is_held"] for _, pool in sightings),
        unmounted=[dataset for _, pool in imported for dataset in pool.get("unmounted", ())],
        prompt_keys=[dataset for _, pool in imported for dataset in pool.get("prompt_keys", ())],
        unloaded_keys=[dataset for _, pool in imported for dataset in pool.get("unloaded_keys", ())],
        zones=zones,
        dataset_groups=[
            (held.removeprefix("dataset "), owner)
            for held, owner in owners.items()
            if held.startswith(f"dataset {name}/")
        ],
    )


def _offer_zones(inventories: Inventories, owners: Mapping[str, str]) -> dict[str, ZoneOffer]:
    sightings = [(node, zone) for node, found in inventories.items() for zone in found["zones"]]
    rank = {state: index for index, state in enumerate(_ZONE_STATES)}
    sightings.sort(key=lambda sighting: (sighting[1]["name"], rank.get(sighting[1]["state"], len(rank))))
    by_name: dict[str, dict[str, HostZone]] = {}
    for node, zone in sightings:
        by_name.setdefault(zone["name"], {})[node] = zone
    return {
        name: _offer_zone(by_node, inventories, owners.get(f"zone {name}", "")) for name, by_node in by_name.items()
    }


def _offer_zone(by_node: Mapping[str, HostZone], inventories: Inventories, group: str) -> ZoneOffer:
    first, zone = next(iter(by_node.items()))
    return ZoneOffer(
        name=zone["name"],
        node=first,
        state=zone["state"],
        path=zone["path"],
        brand=zone["brand"],
        config=zone_file.without_autoboot(zone["config"]),
        autoboot_on=[node for node, found in by_node.items() if zone_file.sets_autoboot(found["config"])],
        group=group,
        running_on=[node for node, found in by_node.items() if found["state"] == "running"],
        also_on=[node for node in by_node if node != first],
        storage=zone_storage.list_uses(zone, inventories[first]["pools"]),
    )


def _offer_networks(inventories: Inventories, cluster: Cluster) -> dict[str, NetworkOffer]:
    offers: dict[str, NetworkOffer] = {}
    for name, cidr in ((name, cidr) for name, subnets in cluster.subnets.items() for cidr in subnets):
        network = ipaddress.ip_network(cidr)
        addresses = {
            node.name: str(address)
            for node in cluster.nodes.values()
            for address in node.addresses
            if ipaddress.ip_address(address) in network
        }
        offers.setdefault(str(network), NetworkOffer(str(network), name, addresses, []))
    floating = {held.removeprefix("address ") for group in cluster.groups.values() for held in group.holds}
    for node, found in inventories.items():
        for entry in (entry for entry in found["addresses"] if entry["address"] not in floating):
            network = ipaddress.ip_network(entry["network"])
            cidr = next((cidr for cidr in offers if ipaddress.ip_network(cidr).overlaps(network)), str(network))
            offer = offers.setdefault(cidr, NetworkOffer(cidr, "", {}, []))
            if ipaddress.ip_address(entry["address"]) in ipaddress.ip_network(cidr):
                offer.addresses.setdefault(node, entry["address"])
            if entry["interface"] not in offer.interfaces:
                offer.interfaces.append(entry["interface"])
    return offers


def _offer_services(inventories: Inventories, owners: Mapping[str, str]) -> dict[str, ServiceOffer]:
    offers: dict[str, ServiceOffer] = {}
    for node, found in inventories.items():
        for fmri, state in found["services"].items():
            offer = offers.setdefault(fmri, ServiceOffer(fmri, [], [], owners.get(f"service {fmri}", "")))
            offer.nodes.append(node)
            if state != smf.DISABLED:
                offer.running_on.append(node)
    # Most services below network/ belong to the operating system, so a site's own come first.
    return dict(sorted(offers.items(), key=lambda item: (item[0].startswith("svc:/network/"), item[0])))
