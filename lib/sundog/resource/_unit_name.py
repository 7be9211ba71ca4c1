"""The host's name of a resource's unit, on any platform."""

from sundog import fmris, platforms
from sundog.linux import unit_names


def split_unit_name(name: str) -> tuple[str, str, str]:
    """Return the type, group and resource in the host's name of a unit; all are empty if it is not a resource's."""
    unit = unit_names.unit_of(name)
    return (unit.type, unit.group, unit.resource) if unit and unit.resource else fmris.split_fmri(name)


def own_unit() -> str:
    """Return the name of the resource's unit whose method this process runs, or "" if it was started in another way."""
    name = platforms.current().own_unit_name()
    return name if split_unit_name(name)[0] else ""
