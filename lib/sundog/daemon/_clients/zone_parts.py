"""Finds the resources and monitors of a group that the administrator of some of its zones may operate or see."""

from collections.abc import Collection, Mapping
from typing import NamedTuple

from sundog.config.model import Cluster, Group
from sundog.incident.journal_order import format_entry_time


class PartTimes(NamedTuple):
    """Since when the parts have belonged to their zones, in seconds since 1970. Older history may be another tenant's.

    `by_key` has the keys of `list_part_keys`. Any other part counts from `default`.
    """

    by_key: Mapping[str, float]
    default: float

    def find(self, key: str) -> float:
        return self.by_key.get(key, self.default)

    def date_visible_parts(self, group: Group, zones: Collection[str]) -> dict[str, str]:
        """Return the time of each part that the administrator of these zones sees, as the journal writes times."""
        return {
            part: format_entry_time(min(self.find(name_part(group.name, zone, part)) for zone in zones))
            for part in list_visible_parts(group, zones)
        }


def list_operable_parts(group: Group, zones: Collection[str]) -> set[str]:
    """Return the zones' resources, the resources that run in them, and the monitors of those."""
    return _add_monitors(group, {resource.name for resource in group.resources if resource.zone_name in zones})


def list_visible_parts(group: Group, zones: Collection[str]) -> set[str]:
    """Return the operable parts, and what serves these zones alone. The checks of a pool may name any dataset."""
    own = {resource.name for resource in group.resources if resource.zone_name in zones}
    used = group.with_dependencies(own)
    shared = {resource.name for resource in group.resources if resource.exclusive_names("pool")}
    for name, application in group.applications.items():
        (used if name in own else shared).update(application.resources)
    return _add_monitors(group, own | (used - shared))


def list_part_keys(cluster: Cluster) -> list[str]:
    """Return a key for each zone and each part that its administrator sees."""
    return [
        name_part(group.name, zone, part)
        for group in cluster.groups.values()
        for zone in {resource.zone_name for resource in group.resources} - {""}
        for part in list_visible_parts(group, [zone])
    ]


def name_part(group: str, zone: str, part: str) -> str:
    return f"{group} {zone} {part}"


def _add_monitors(group: Group, resources: set[str]) -> set[str]:
    return resources | {monitor.name for monitor in group.monitors if monitor.resource in resources}
