"""Tells the operator how to put a node to use that has just been added to the cluster."""

from collections.abc import Iterable

from sundog.config.model import Cluster
from sundog.terminal.node_roles import describe_unused_node


def advise_on_new_nodes(cluster: Cluster, nodes: Iterable[str]) -> list[str]:
    has_zones = {
        name: any(resource.exclusive_names("zone") for resource in group.resources)
        for name, group in cluster.groups.items()
    }
    return [describe_unused_node(node, has_zones) for node in nodes if cluster.is_unused(node)]
