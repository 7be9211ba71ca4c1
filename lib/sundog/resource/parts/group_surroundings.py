"""What the health check of an application must know about the rest of its group."""

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

if TYPE_CHECKING:
    from sundog.config.model import Group, Resource

#: These types run commands that may mount storage or create files.
_SCRIPT_TYPES = ("exec", "ocf", "service")
_COMMAND_TYPES = ("exec", "ocf")
#: These types serve no clients.
_PASSIVE_TYPES = ("zpool", "zfs-replica", "dataset", "filesystem", "nas", "floating-ip", "vnic", "hostname")


class GroupSurroundings(NamedTuple):
    """Storage is given as the names of pools and datasets, and as mount points. The defaults claim nothing."""

    has_standbys: bool = False
    storage: Sequence[str] = ()
    foreign_storage: Sequence[str] = ()  # of the other groups
    addresses: Sequence[str] = ()  # the floating addresses in the server's zone
    is_only_server: bool = False  # no other resource could serve clients at these addresses
    follows_script: bool = False  # it needs a resource of one of the script types
    has_foreign_scripts: bool = False


def parse_surroundings(fields: Mapping[str, Any]) -> GroupSurroundings:
    return GroupSurroundings(**{name: fields[name] for name in GroupSurroundings._fields if name in fields})


def describe_surroundings(groups: Mapping[str, "Group"], group: "Group", server: "Resource") -> GroupSurroundings:
    foreign = [resource for other in groups.values() if other.name != group.name for resource in other.resources]
    return GroupSurroundings(
        has_standbys=len(group.nodes) > 1,
        storage=list_storage(group.resources),
        foreign_storage=list_storage(foreign),
        addresses=[
            address.partition("/")[0]
            for resource in group.resources
            for address in resource.exclusive_names("address")
            if getattr(resource.params, "zone", None) == server.params.zone
        ],
        is_only_server=all(
            resource.name == server.name or resource.type in _PASSIVE_TYPES for resource in group.resources
        ),
        follows_script=any(resource.type in _SCRIPT_TYPES for resource in _list_needed(group, server)),
        has_foreign_scripts=any(resource.type in _SCRIPT_TYPES for resource in foreign),
    )


def may_be_prepared(group: "Group", resource: "Resource") -> bool:
    """Return whether the resource needs one that runs commands or enables services."""
    return any(needed.type not in _PASSIVE_TYPES for needed in _list_needed(group, resource)[1:])


def follows_commands(group: "Group", resource: "Resource") -> bool:
    """Return whether the resource needs one that runs an operator's commands or an agent."""
    return any(needed.type in _COMMAND_TYPES for needed in _list_needed(group, resource)[1:])


def find_enclosing_zone(resource: "Resource") -> str:
    """Return the zone in which the resource runs, or "" for the global zone."""
    return "" if resource.exclusive_names("zone") else getattr(resource.params, "zone", None) or ""


def list_storage(resources: Sequence["Resource"]) -> list[str]:
    kinds = ("pool", "dataset", "mountpoint")
    return [name.rstrip("/") for resource in resources for kind in kinds for name in resource.exclusive_names(kind)]


def _list_needed(group: "Group", server: "Resource") -> list["Resource"]:
    """Return the server and everything that it needs, directly or not."""
    remaining = {configured.name: configured for configured in group.resources}
    needed = [server]
    for resource in needed:
        needed.extend(remaining.pop(name) for name in resource.needs if name in remaining)
    return needed
