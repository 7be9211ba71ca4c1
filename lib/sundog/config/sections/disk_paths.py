"""The paths of a shared disk: `device` gives one path for all nodes, and `devices` gives one for each node.

Paths can differ because each host numbers its controllers in the order in which it finds them (illumos:
devfsadm/disk_link.c).
"""

from collections.abc import Collection, Mapping
from typing import Any

from sundog.config.fields import RawPartition, quoted
from sundog.config.schema_shapes import Key, LocatedValue, Named, ParsedSection, ProblemCollector, Scalar
from sundog.config.sections import sites
from sundog.messages import join, msg

#: A node, and the path of a device on that node.
NodeDevice = tuple[str, str]

KEYS: Mapping[str, Key] = {
    "device": Key(Scalar(RawPartition)),
    "devices": Key(Named(Scalar(RawPartition), least=1)),
}


def check(
    what: str,
    spec: ParsedSection,
    nodes: Mapping[str, Any],
    report: ProblemCollector,
    one: str = "device",
    attached: Collection[str] = (),
) -> None:
    """Check that exactly one of the two keys is set, and that every node has a path.

    `what` names the section in messages. `one` is the key whose value applies to all nodes. If `attached` is
    given, only those nodes need a path.
    """
    if one in spec.names and "devices" in spec.names:
        report.say(
            spec.names["devices"],
            msg("{path} has both {key} and devices", path=what, key=one),
            msg("keep {key} if all nodes have the same path, otherwise devices", key=one),
        )
    elif not {one, "devices"} & set(spec.names):
        report.say(
            spec.mark,
            msg("{path} has no {key}", path=what, key=quoted(one)),
            msg("add '{key}: …', or 'devices: {{NODE: …}}' if the paths differ between nodes", key=one),
        )
    elif "devices" in spec:
        named = spec.record("devices").names
        for node, mark in named.items():
            if nodes and node not in nodes:
                report.say(
                    mark,
                    msg("{path}: there is no node {node}", path=what, node=node),
                    msg("nodes are {nodes}", nodes=", ".join(nodes)),
                )
        absent = [node for node in attached or nodes if node not in named]
        if absent:
            report.say(
                spec["devices"].key,
                msg("{path} has no device on {nodes}", path=what, nodes=", ".join(absent)),
                msg("add '{node}: …': 'format' lists the disks on that node", node=absent[0]),
            )


def node_devices(spec: ParsedSection, nodes: Collection[str]) -> dict[NodeDevice, LocatedValue]:
    """Return the disk's path on each node, with the value that sets it."""
    if "device" in spec:
        return {(node, str(spec.value("device"))): spec["device"] for node in nodes}
    return {(node, str(found.value)): found for node, found in spec.record("devices").items()}


def describe_device(spec: ParsedSection) -> str:
    """Return the disk's path or paths for a message."""
    return str(spec.value("device", "")) or join(
        ", ",
        (msg("{device} on {node}", device=found.value, node=node) for node, found in spec.record("devices").items()),
    )


def build_paths(spec: ParsedSection) -> tuple[str, Mapping[str, str]]:
    """Return the model's `device` and `devices`: the common path and {}, or "" and the path of each node."""
    by_node = {node: str(found.value) for node, found in spec.record("devices").items()}
    distinct = set(by_node.values())
    return (str(spec.value("device", "")) or distinct.pop(), {}) if len(distinct) < 2 else ("", by_node)


def build_attached_paths(top: ParsedSection, name: str, spec: ParsedSection) -> tuple[str, Mapping[str, str]]:
    """Like `build_paths`, but a disk that only some sites see has paths only on their nodes."""
    attached = sites.disk_nodes(top, name)
    if len(attached) == len(top.record("nodes")):
        return build_paths(spec)
    return "", dict(node_devices(spec, attached).keys())
