"""Selects the settings of a resource that every user who sees its group may read."""

from sundog._interfaces.resource_type import load_type
from sundog.config.fields import AbsPath, Command
from sundog.config.model import Cluster, Group, Resource
from sundog.control.replies.groups import ZoneFacts
from sundog.core.ledger.ledger import NEW_ENTRY, Ledger
from sundog.text import clean

#: The keys that say what a resource is. Any other key, such as `options` or `params`, may hold a password.
_PUBLIC_KEYS = """
address pool zone dataset fmri unit agent sid listener target volumes vnic name source device path data home mountpoint
interface over vlan server port user
"""
_MAX_LENGTH = 200


def group_at_owner(cluster: Cluster, ledger: Ledger, name: str) -> Group:
    """Return the group with the settings of its owner's site, or without an owner those of its first node.

    A coordinator's own configuration has the settings of its own site, wherever the group runs.
    """
    return cluster.group_at_node(name, ledger.groups.get(name, NEW_ENTRY).owner or cluster.groups[name].nodes[0])


def describe_zones(cluster: Cluster, group: Group) -> dict[str, ZoneFacts]:
    """Return the group's zones by resource. Nothing is asked of a host."""
    if not any(held.startswith("zone ") for held in group.holds):
        return {}
    zone_resources = [resource for resource in group.resources if resource.exclusive_names("zone")]
    floating: dict[str, list[str]] = {}
    for resource in group.resources:
        for address in resource.exclusive_names("address"):
            floating.setdefault(resource.zone_name, []).append(address.partition("/")[0])
    zones: dict[str, ZoneFacts] = {}
    for resource in zone_resources:
        summary = load_type(resource.type).summarise_file(cluster.files.get(resource.params.config, ""))
        zones[resource.name] = {
            "zone": resource.zone_name,
            "brand": clean(summary.brand, _MAX_LENGTH),
            "addresses": list(dict.fromkeys((*summary.addresses, *floating.get(resource.zone_name, ())))),
            "memory_bytes": summary.memory_bytes,
        }
    return zones


def public_settings(resource: Resource) -> dict[str, str]:
    """Return the settings by key, the most telling first. Of a start command, only the program is included."""
    settings = {}
    start = getattr(resource.params, "start", None)
    if isinstance(start, Command):
        program = (start.split() or [""])[0]
        # A command line may also begin with an assignment, such as that of a password.
        if not AbsPath.objection(program) and "=" not in program:
            settings["program"] = clean(program, _MAX_LENGTH)
    for key in _PUBLIC_KEYS.split():
        value = getattr(resource.params, key, None)
        values = value if isinstance(value, tuple) else (value,)
        if values and all(isinstance(item, str) and not isinstance(item, Command) for item in values):
            settings[key] = clean(", ".join(map(str, values)), _MAX_LENGTH)
    return settings
