"""Builds and parses the names of the systemd units of groups and resources.

A resource is sundog-resource-TYPE:GROUP.RESOURCE.service, and a group is sundog-group-GROUP.service. The names of
types, groups and resources contain only characters that systemd accepts, and neither a colon nor a dot. They have at
most 32 characters each, so a unit's name stays far below systemd's limit of 255.
"""

from sundog.units import Unit

RESOURCE_PREFIX = "sundog-resource-"
GROUP_PREFIX = "sundog-group-"
SUFFIX = ".service"
PATTERNS = (f"{RESOURCE_PREFIX}*{SUFFIX}", f"{GROUP_PREFIX}*{SUFFIX}")


def name_of(unit: Unit) -> str:
    if not unit.resource:
        return f"{GROUP_PREFIX}{unit.group}{SUFFIX}"
    return f"{RESOURCE_PREFIX}{unit.type}:{unit.group}.{unit.resource}{SUFFIX}"


def unit_of(name: str) -> Unit | None:
    """Return the unit that has this name, or None if the name is not that of a group or resource."""
    stem = name.removesuffix(SUFFIX)
    if name.startswith(GROUP_PREFIX):
        unit = Unit(stem.removeprefix(GROUP_PREFIX))
        parts = [unit.group]
    else:
        type_name, _, rest = stem.removeprefix(RESOURCE_PREFIX).partition(":")
        group, _, resource = rest.partition(".")
        unit = Unit(group, resource, type_name)
        parts = list(unit)
    is_valid = all(part.replace("-", "").replace("_", "").isalnum() for part in parts)
    return unit if is_valid and name_of(unit) == name else None
