"""Builds clusters whose groups have placement rules, given with the keys of cluster.yaml."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from random import Random
from typing import Any

from simulation.world_builder import with_group
from sundog.config.model import Cluster, Rules
from sundog.config.sections.placement import resolve_rules


def with_rules(cluster: Cluster, groups: Mapping[str, Mapping[str, Any]], capacity: Mapping[str, float]) -> Cluster:
    """Return the cluster with exactly these groups, and with this capacity on every node."""
    built = {}
    for name, settings in groups.items():
        keys = {key: tuple(value) if isinstance(value, list) else value for key, value in settings.items()}
        nodes = keys.pop("nodes", tuple(cluster.nodes))
        if nodes == "any":
            nodes = tuple(cluster.nodes)
            keys = {"place": "spread", **keys}
        group = with_group(cluster, name, nodes, True, keys.pop("failback", "manual")).groups[name]
        built[name] = replace(group, rules=Rules(**keys))
    return replace(
        cluster,
        groups=resolve_rules(built),
        nodes={name: replace(node, capacity=capacity) for name, node in cluster.nodes.items()},
    )


def with_random_rules(cluster: Cluster, names: Sequence[str], draw: Random) -> Cluster:
    """Return the cluster with groups that use every kind of rule.

    The groups fill all nodes but one, so a second fault leaves some of them without a node.
    """
    groups: dict[str, dict[str, Any]] = {}
    for number in range(3 * (len(names) - 1)):
        place = draw.choice(("order", "spread", "ready"))
        groups[f"g{number}"] = {
            "nodes": draw.sample(names, len(names)),
            "place": place,
            "uses": {"cpu": 1},
            "failback": draw.choice(("manual", "automatic")) if place == "order" else "manual",
        }
    groups["g1"].update(together=["g0"], after=draw.choice(([], ["g0"])), priority=9)
    groups["g2"].update(apart=["g3"], priority=5)
    groups["g3"].update(priority=4, after=draw.choice(([], ["g1"])))
    groups["g5"].update(after=[draw.choice(("g1", "g3", "g4"))])
    return with_rules(cluster, groups, {"cpu": 3})
