"""Where the nodes have a shared disk: `device`, one path for all, or `devices`, one for each.

Each host numbers its controllers by itself, as it finds them (illumos: devfsadm/disk_link.c).
"""

from typing import Any, Mapping

from sundog.config.fields import RawPartition, quoted
from sundog.config.shape import Found, Key, Named, Record, Report, Scalar

#: A node, and the path of a device there.
Place = tuple[str, str]

KEYS: Mapping[str, Key] = {"device": Key(Scalar(RawPartition)), "devices": Key(Named(Scalar(RawPartition), least=1))}


def check(what: str, spec: Record, nodes: Mapping[str, Any], report: Report, one: str = "device") -> None:
    """Is it one of both, and has every node a path? `one`: the key with what all nodes have."""
    if one in spec.names and "devices" in spec.names:
        report.say(
            spec.names["devices"],
            f"{what} has both {one} and devices",
            f"keep {one} if all nodes have the same path, else devices",
        )
    elif not {one, "devices"} & set(spec.names):
        report.say(
            spec.mark,
            f"{what} has no {quoted(one)}",
            f"add '{one}: …', or 'devices: {{NODE: …}}' where the nodes have other paths",
        )
    elif "devices" in spec:
        named = spec.record("devices").names
        for node, mark in named.items():
            if nodes and node not in nodes:
                report.say(mark, f"{what}: there is no node {node}", f"nodes are {', '.join(nodes)}")
        absent = [node for node in nodes if node not in named]
        if absent:
            report.say(
                spec["devices"].key,
                f"{what} has no device on {', '.join(absent)}",
                f"add '{absent[0]}: …': 'format' lists the disks there",
            )


def places(spec: Record, nodes: Mapping[str, Any]) -> dict[Place, Found]:
    """Where it is, on each node."""
    if "device" in spec:
        return {(node, str(spec.value("device"))): spec["device"] for node in nodes}
    return {(node, str(found.value)): found for node, found in spec.record("devices").items()}


def told(spec: Record) -> str:
    """As messages call it."""
    return str(spec.value("device", "")) or ", ".join(
        f"{found.value} of {node}" for node, found in spec.record("devices").items()
    )


def of(spec: Record) -> tuple[str, Mapping[str, str]]:
    """For the model, of a file without errors: the path of all nodes, or "" and that of each."""
    own = {node: str(found.value) for node, found in spec.record("devices").items()}
    same = set(own.values())
    return (str(spec.value("device", "")) or same.pop(), {}) if len(same) < 2 else ("", own)
