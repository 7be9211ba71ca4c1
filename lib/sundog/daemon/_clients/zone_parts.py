"""Finds the resources and monitors of a group that the administrator of some of its zones may operate or see."""

from typing import Collection

from sundog.config.model import Group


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


def _add_monitors(group: Group, resources: set[str]) -> set[str]:
    return resources | {monitor.name for monitor in group.monitors if monitor.resource in resources}
