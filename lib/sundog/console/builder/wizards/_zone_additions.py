"""Adds running zones to the definition of a group, with their pools and a monitor for each address.

The group may be an existing one, or one that the wizard has just written for its first zone. Nothing that the group
has is changed in a way that would restart it.
"""

from collections.abc import Iterable, Mapping, Sequence
from copy import deepcopy
from itertools import count
from typing import Any

from sundog.config.model import Group
from sundog.config.sections._monitor_targets import MonitorTargets
from sundog.config.yaml_editor import Change, Keyword
from sundog.console.builder.wizards import _zone_names, zone_checks, zone_storage
from sundog.console.builder.wizards.findings import Findings
from sundog.console.builder.wizards.offers import Offers, ZoneOffer
from sundog.resource.parts._zone.zone_addresses import list_numeric
from sundog.solaris.storage.dataset_trees import is_in_tree
from sundog.solaris.zone.brands import get_brand

#: A firewall that begins to drop the check is no fault of the zone, so the monitor only reports. It must not inherit
#: the final action of its group either.
_NO_RECOVERY = {"restarts": "0", "moves": "0", "final": "nothing"}
#: A guest counts as running long before its own system has booted.
_GUEST_START_WAIT = "5m"
#: The key with which each type of storage resource names its tree of datasets.
_STORAGE_KEYS = {"zpool": "pool", "dataset": "dataset", "zfs-replica": "dataset"}

#: The result of each address's probe, by zone. control/replies/inventory.py describes the values.
AddressChecks = Mapping[str, Mapping[str, str]]


class ZoneAdditions:
    """`group` is the resulting definition, as plain data. `files` are the new files of the zones."""

    def __init__(self, group: Mapping[str, Any], paths: Iterable[str], offers: Offers, findings: Findings) -> None:
        self._before = group
        self._paths = list(paths)
        self._offers = offers
        self._findings = findings
        self.group = deepcopy(dict(group))
        self.group["monitors"] = self.group.get("monitors") or {}
        self._resources: dict[str, Any] = self.group["resources"]
        self._monitors: dict[str, Any] = self.group["monitors"]
        self.files: dict[str, str] = {}

    def add_zones(self, zones: Sequence[ZoneOffer], is_new_group: bool) -> None:
        """Add the zones, with the pools that the group lacks."""
        earlier = self._list_resources("zone")
        is_shared = len(earlier) + len(zones) > 1
        # Where several zones share a group already, the operator has decided which of them are critical.
        if is_shared and len(earlier) == 1 and "critical" not in self._resources[earlier[0]]:
            self._resources[earlier[0]]["critical"] = Keyword("false")
            if not is_new_group:
                self._findings.warn("zone", "no-longer-critical", zone=self._resources[earlier[0]]["zone"])
        for zone in zones:
            zone_checks.check_zone(zone, self._findings)
            if not self._offers.is_single:
                zone_checks.warn_of_unchecked_needs(zone, self._findings)
            file = _zone_names.name_file(zone.name, [*self._paths, *self.files])
            self.files[file] = zone.config
            keys: dict[str, Any] = {"type": "zone", "zone": zone.name, "config": file}
            if needs := self._add_storage(zone):
                keys["needs"] = needs
            if is_shared:
                keys["critical"] = Keyword("false")
            self._resources[_zone_names.name_resource(zone.name, self._list_names())] = keys

    def add_address_checks(self, zone: ZoneOffer, checks: AddressChecks) -> None:
        """Add a monitor for each address of a zone that the group has by now, if its probe has found one that works."""
        resource = next(name for name in self._list_resources("zone") if self._resources[name]["zone"] == zone.name)
        for address in list_numeric(zone.config):
            check, _, port = checks.get(zone.name, {}).get(address, "").partition(":")
            by_check: dict[str, dict[str, Any]] = {
                "ping": {"type": "ping", "targets": [address]},
                "ping-inside": {"type": "ping", "targets": [address], "zone": zone.name},
                "tcp": {"type": "tcp", "host": address, "port": port},
            }
            if check not in by_check:
                self._findings.warn("zone", "unchecked-address", zone=zone.name, address=address)
                continue
            keys = {**by_check[check], "resource": resource, "recovery": dict(_NO_RECOVERY)}
            if not get_brand(zone.brand).smf:
                keys["start_wait"] = _GUEST_START_WAIT
            self._monitors[_zone_names.make_unique(f"{resource}-{keys['type']}", self._list_names())] = keys

    def list_new(self, section: str) -> dict[str, Any]:
        """Return the resources or monitors that were added."""
        before = self._before.get(section) or {}
        return {name: keys for name, keys in self.group[section].items() if name not in before}

    def list_changes(self, group: str) -> list[list[Change]]:
        """Return the edits of the existing group's text, in batches that do not overlap."""
        batches: list[list[Change]] = []
        for section in ("resources", "monitors"):
            path = ("groups", group, section)
            batches.append(
                [
                    ((*path, name, key), value)
                    for name, keys in (self._before.get(section) or {}).items()
                    for key, value in self.group[section][name].items()
                    if value != keys.get(key)
                ]
            )
            batches.append([((*path, name), keys) for name, keys in self.list_new(section).items()])
        return batches

    def _list_names(self) -> list[str]:
        return [*self._resources, *self._monitors]

    def _list_resources(self, kind: str) -> list[str]:
        return [name for name, keys in self._resources.items() if keys["type"] == kind]

    def pin_monitors(self, present: Group, files: Mapping[str, str]) -> None:
        """Write out the resource of each monitor that is certain so far, because new zones would make it ambiguous."""
        targets = MonitorTargets(present.resources, files)
        for monitor in (monitor for monitor in present.monitors if not monitor.members):
            candidates = targets.find(monitor.type, monitor.params, monitor.zone).candidates
            if candidates and not targets.has_neighbours(candidates):
                self._monitors[monitor.name].setdefault("resource", monitor.resource)

    def _find_storage(self, dataset: str) -> str:
        """Return the group's resource that has the dataset, or "". A key may have a value for each site."""
        for name, keys in self._resources.items():
            value = keys.get(_STORAGE_KEYS.get(keys["type"], ""), {})
            trees = value.values() if isinstance(value, dict) else [value]
            if any(is_in_tree(dataset, tree) for tree in trees):
                return name
        return ""

    def _add_storage(self, zone: ZoneOffer) -> list[str]:
        """Add the zone's pools that the group lacks. Return the resources that the zone needs."""
        offers = self._offers
        if zone.node not in offers.reported["pools"]:
            self._findings.refuse("zone", "pools-unlisted", node=zone.node)
            return []
        is_on_root_pool = zone_checks.is_on_root_pool(zone, offers) and not self._find_storage(zone.storage[0].dataset)
        if is_on_root_pool and not offers.is_single:
            zone_checks.refuse_root_pool(zone, offers, self._findings)
            return []
        uses = [
            use._replace(kind=zone_storage.DATASET) if use.kind == zone_storage.ZONEPATH else use
            for use in zone.storage
            if not self._find_storage(use.dataset)
        ]
        pools = zone_checks.find_further_pools(zone._replace(storage=uses), "", offers, self._findings)
        zone_checks.check_pools(zone, pools, offers, self._findings)
        for use in (use for use in zone.storage if use.is_manual and use not in uses):
            self._findings.refuse("storage", "manual-mount", dataset=use.dataset, path=use.name)
        for pool in pools:
            self._add_pool(pool)
        return list(dict.fromkeys(filter(None, (self._find_storage(use.dataset) for use in zone.storage))))

    def _add_pool(self, pool: str) -> None:
        offer = self._offers.pools[pool]
        number = next(n for n in count(2) if {f"data{n}", f"space{n}"}.isdisjoint(self._list_names()))
        name = f"data{number}"
        keys: dict[str, Any] = {"type": "zpool", "pool": pool}
        for other in self._list_resources("zpool"):
            neighbour = self._offers.pools.get(str(self._resources[other]["pool"]))
            if neighbour and _is_mounted_in(offer.file_systems, neighbour.file_systems):
                keys.setdefault("needs", []).append(other)
            elif neighbour and _is_mounted_in(neighbour.file_systems, offer.file_systems):
                self._resources[other]["needs"] = [*self._resources[other].get("needs", ()), name]
        self._resources[name] = keys
        self._monitors[f"space{number}"] = {"type": "pool", "pool": pool, "resource": name}
        for node in self.group.get("nodes", ()):
            if node in self._offers.reported["pools"] and node not in offer.seen_by:
                self._findings.warn("zone", "pool-unseen", node=node, pool=pool)


def _is_mounted_in(inner: Mapping[str, str], outer: Mapping[str, str]) -> bool:
    return any(zone_storage.find_dataset(place, outer) for place in inner.values())
