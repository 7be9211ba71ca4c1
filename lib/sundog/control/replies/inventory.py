"""The reply of the operation `inventory`: what each node could contribute to a group."""

from typing import Annotated, NotRequired, TypedDict

from sundog.control.replies.common import Reply


class HostPool(TypedDict):
    """A pool that a node has imported, or could import."""

    name: Annotated[str, "The pool's name."]
    guid: Annotated[str, "Its GUID, which tells it from other pools of that name."]
    state: Annotated[str, "Its state on this node, such as ONLINE, DEGRADED or UNAVAIL."]
    imported: Annotated[bool, "Whether it is imported on this node."]
    is_root: Annotated[bool, "Whether the node boots from it."]
    is_held: Annotated[bool, "Whether another host has imported it, and has not exported it."]
    file_systems: Annotated[dict[str, str], "The mount points of up to 1,000 file systems, if it is imported."]
    can_split: NotRequired[Annotated[bool, "Whether it has a mirror, if it is imported."]]
    unmounted: NotRequired[Annotated[list[str], "The file systems that a group's start would have to mount."]]
    manual_mounts: NotRequired[Annotated[dict[str, str], "The present mounts that an import would not make."]]
    prompt_keys: NotRequired[Annotated[list[str], "The unlocked datasets whose keys were entered at a prompt."]]
    unloaded_keys: NotRequired[Annotated[list[str], "The datasets whose keys a group's start would have to load."]]


class HostZone(TypedDict):
    """A zone that is configured on a node."""

    name: Annotated[str, "The zone's name."]
    state: Annotated[str, "Its state, as zoneadm lists it."]
    path: Annotated[str, "Its zonepath."]
    brand: Annotated[str, "Its brand."]
    config: Annotated[str, "The output of `zonecfg export`. Empty if a group has the zone."]
    address_checks: NotRequired[
        Annotated[
            dict[str, str],
            "For each address in `config` of a running zone, the first probe that it answers: `ping`, `tcp:PORT`, "
            "`ping-inside` (from the zone itself), or none (empty).",
        ]
    ]


class HostAddress(TypedDict):
    """A node's address in one of its networks."""

    interface: Annotated[str, "The IP interface."]
    address: Annotated[str, "The address, without a prefix length."]
    network: Annotated[str, "The network, with its prefix length."]


class HostInventory(TypedDict):
    """The inventory of one node."""

    pools: Annotated[list[HostPool], "Its pools."]
    zones: Annotated[list[HostZone], "Its zones."]
    addresses: Annotated[list[HostAddress], "One address for each interface."]
    services: Annotated[dict[str, str], "The state of each SMF instance or systemd service that a group could run."]
    errors: Annotated[dict[str, str], "The error for each of these four fields that could not be listed."]


class MissingInventory(TypedDict):
    """Why a node has reported nothing."""

    code: Annotated[str, "`unreachable` or `failed`."]
    error: Annotated[str, "The reason, as a sentence."]


class InventoryReply(Reply):
    """The pools, zones, networks and services of the nodes."""

    nodes: Annotated[dict[str, HostInventory], "The inventory of each node that has replied."]
    missing: Annotated[dict[str, MissingInventory], "The other nodes."]
    traits: NotRequired[
        Annotated[
            dict[str, list[str]],
            "By node: `guest`, `solaris` or `unidentified`. Absent until all nodes have version 0.8.0.",
        ]
    ]
