"""Lists the configuration's objects under their former names, for the clp commands. Pure.

An object without an entry in the section `clusterpro` appears under its own name.
"""

from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence

from sundog.config.fields import Cidr
from sundog.config.model import Cluster, DiskLink, FormerName, LanLink, Monitor, Resource
from sundog.json_types import Plain

_HEARTBEAT_COMMENTS = {
    "lanhb": "LAN Heartbeat",
    "lankhb": "LAN Heartbeat",
    "diskhb": "DISK Heartbeat",
    "comhb": "COM Heartbeat",
    "pingnp": "ping resolution",
}
#: The parameters that any reader of the status may see. Commands are not among them.
_PARAMETER_LABELS = {
    "pool": "Target Name",
    "dataset": "Dataset",
    "device": "Device Name",
    "mountpoint": "Mount Point",
    "fstype": "File System",
    "zone": "Zone",
}
_FINAL_ACTIONS = {"nothing": "No Operation", "stop-group": "Stop Group", "reset-host": "Reset Host"}


def describe_objects(cluster: Cluster, node: str) -> Plain:
    """Return the fields of the reply to `clusterpro-names`."""
    former = cluster.clusterpro
    resources = {
        f"{group.name}.{resource.name}": resource for group in cluster.groups.values() for resource in group.resources
    }
    monitors = {
        f"{group.name}.{monitor.name}": monitor for group in cluster.groups.values() for monitor in group.monitors
    }
    monitors.update((monitor.name, monitor) for monitor in cluster.monitors)
    checks: Mapping[str, Resource | Monitor] = {**resources, **monitors}
    servers = _complete(former.servers, dict.fromkeys(cluster.nodes, ""))
    server_names = {entry.targets[0]: entry.name for entry in servers}
    return {
        "cluster": former.cluster or cluster.name,
        "node": node,
        "servers": [_describe_server(entry, cluster) for entry in servers],
        "heartbeats": list(_describe_heartbeats(cluster)),
        "groups": [
            _describe_group(entry, cluster, server_names)
            for entry in _complete(former.groups, dict.fromkeys(cluster.groups, ""))
        ],
        "resources": [
            _describe_resource(entry, resources[entry.targets[0]])
            for entry in _complete(former.resources, {name: resource.type for name, resource in resources.items()})
        ],
        "monitors": [
            _describe_monitor(entry, checks)
            for entry in _complete(
                former.monitors, {name: monitor.type for name, monitor in monitors.items()}, resources
            )
        ],
        "remote_clusters": {name: list(link.addresses) for name, link in cluster.cluster_links.items()},
    }


def _complete(entries: Sequence[FormerName], types: Mapping[str, str], also: Collection[str] = ()) -> list[FormerName]:
    """Drop the entries of removed objects, and add one for each object in `types` that has none.

    An entry may also refer to the objects in `also`.
    """
    kept = []
    for entry in entries:
        targets = tuple(target for target in entry.targets if target in types or target in also)
        if targets or not entry.targets:
            kept.append(FormerName(entry.name, targets, entry.type, entry.comment))
    covered = {target for entry in kept for target in entry.targets}
    short_names = {target: target.rpartition(".")[2] for target in types if target not in covered}
    uses = Counter([*short_names.values(), *(entry.name for entry in kept)])
    return kept + [
        FormerName(short if uses[short] == 1 else target, (target,), types[target])
        for target, short in short_names.items()
    ]


def _describe(entry: FormerName, settings: Mapping[str, str]) -> Plain:
    return {
        "name": entry.name,
        "type": entry.type,
        "comment": entry.comment,
        "targets": list(entry.targets),
        "settings": dict(settings),
    }


def _describe_server(entry: FormerName, cluster: Cluster) -> Plain:
    node = cluster.nodes[entry.targets[0]]
    settings = {"IP Address": ", ".join(node.addresses)}
    return {**_describe(entry, settings), "node": node.name, "addresses": list(node.addresses)}


def _describe_heartbeats(cluster: Cluster) -> Iterator[Plain]:
    link_types: Mapping[type, str] = {LanLink: "lanhb", DiskLink: "diskhb"}
    types = {name: link_types.get(type(link), "comhb") for name, link in cluster.links.items()}
    entries = _complete(cluster.clusterpro.heartbeats, types, cluster.holders)
    if cluster.arbiter is not None and all(entry.type != "pingnp" for entry in entries):
        entries.append(FormerName("ping", (), "pingnp"))
    for entry in entries:
        is_ping = entry.type == "pingnp" and cluster.arbiter is not None
        settings = {"Ping Target": ", ".join(cluster.arbiter.targets)} if is_ping and cluster.arbiter else {}
        yield {**_describe(entry, settings), "comment": entry.comment or _HEARTBEAT_COMMENTS.get(entry.type, "")}


def _describe_group(entry: FormerName, cluster: Cluster, server_names: Mapping[str, str]) -> Plain:
    group = cluster.groups[entry.targets[0]]
    settings = {
        "Startup Attribute": "Manual Startup" if group.rules.start == "manual" else "Auto Startup",
        "Failback Attribute": "Manual Failback" if group.failback == "manual" else "Auto Failback",
        "Servers that can run the Group": ", ".join(server_names[node] for node in group.nodes),
    }
    return {**_describe(entry, settings), "group": group.name, "nodes": list(group.nodes)}


def _describe_resource(entry: FormerName, resource: Resource) -> Plain:
    addresses = [value.address for value in resource.param_values if isinstance(value, Cidr)]
    settings = {"IP Address": ", ".join(addresses)} if addresses else {}
    for key, label in _PARAMETER_LABELS.items():
        if isinstance(getattr(resource.params, key, None), str):
            settings[label] = str(getattr(resource.params, key))
    group = entry.targets[0].partition(".")[0]
    return {**_describe(entry, settings), "group": group, "resource": resource.name, "needs": list(resource.needs)}


def _describe_monitor(entry: FormerName, checks: Mapping[str, Resource | Monitor]) -> Plain:
    settings = {}
    if entry.targets:
        check = checks[entry.targets[0]]
        settings = {
            "Interval (sec)": f"{check.watch.every_s:g}",
            "Timeout (sec)": f"{check.watch.within_s:g}",
            "Maximum Reactivation Count": str(check.steps.restarts),
            "Maximum Failover Count": str(check.steps.moves),
            "Final Action": _FINAL_ACTIONS[check.steps.final],
        }
    groups = {target.rpartition(".")[0] for target in entry.targets}
    return {**_describe(entry, settings), "group": groups.pop() if len(groups) == 1 else ""}
