"""Decides which failed resources a group starts without, and which of them never move it."""

from collections.abc import Collection

from sundog.config.model import Group
from sundog.core.recovery.retries import has_working_part, transitive_dependencies


def is_critical(group: Group, name: str) -> bool:
    """Return whether the resource's own failure may move the group. That of the group as a whole always may."""
    resource = group.find_resource(name)
    return resource is None or resource.critical


def list_optional_resources(group: Group) -> tuple[str, ...]:
    """Return the resources whose failed start need not fail the start of the group.

    That excludes storage and its dependencies: a start must have taken over its data before the group is online.
    """
    storage = [resource for resource in group.resources if resource.recovery_role == "storage"]
    required = {name for resource in storage for name in (resource.name, *transitive_dependencies(group, resource))}
    return tuple(resource.name for resource in group.resources if resource.name not in required)


def can_start_without(group: Group, failed: Collection[str]) -> bool:
    """Return whether the group goes online although these optional resources have failed to start."""
    return has_working_part(group, failed) or not any(is_critical(group, name) for name in failed)
