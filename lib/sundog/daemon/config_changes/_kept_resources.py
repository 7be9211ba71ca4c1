"""Decides which of the resources that a change removes can keep running outside the cluster. All functions are pure.

A resource is written as GROUP.RESOURCE.
"""

from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from sundog._interfaces.resource_type import load_type_or_defaults
from sundog.config.model import Cluster, Group, Resource
from sundog.core.recovery.local import transitive_dependencies
from sundog.daemon.config_changes import impact
from sundog.messages import join, msg


class KeptResources(NamedTuple):
    """`kept` leave the cluster without a stop, and `stopped` really stop.

    `obstacles` says for each resource that was meant to be kept why it would stop.
    """

    kept: tuple[str, ...] = ()
    stopped: tuple[str, ...] = ()
    obstacles: Mapping[str, str] = {}

    def list_stopped(self, group: str) -> list[str]:
        return names_in_group(self.stopped, group)

    def describe_obstacles(self) -> str:
        return join("; ", self.obstacles.values())


def names_in_group(resources: Collection[str], group: str) -> list[str]:
    return [name.partition(".")[2] for name in resources if name.partition(".")[0] == group]


def list_missing(cluster: Cluster, other: Cluster) -> dict[str, Resource]:
    """Return the resources of `cluster` that `other` does not manage, under any name or in any group."""
    held = {claim for group in other.groups.values() for claim in group.holds}
    unclaimed = [resource for group in other.groups.values() for resource in group.resources if not resource.holds]
    return {
        f"{group.name}.{resource.name}": resource
        for group in cluster.groups.values()
        for resource in group.resources
        if (
            held.isdisjoint(resource.holds)
            if resource.holds
            else all(resource.params != same.params for same in unclaimed)
        )
    }


def select_kept(
    old: Cluster, new: Cluster, wanted: Collection[str], stopping: Mapping[str, Sequence[str]]
) -> KeptResources:
    """Keep the `wanted` resources that `new` lacks, together with the removed resources that they need.

    `stopping` has, by group, the resources whose units the change stops.
    """
    removed = list_missing(old, new) if wanted else {}
    kept: set[str] = set()
    obstacles = {}
    for path in filter(removed.__contains__, wanted):
        group = old.groups[path.partition(".")[0]]
        names = {removed[path].name, *transitive_dependencies(group, removed[path])}
        leaving = [
            resource
            for resource in group.resources
            if resource.name in names and f"{group.name}.{resource.name}" in removed
        ]
        restarted = names.intersection(stopping.get(group.name, ())).difference(resource.name for resource in leaving)
        reasons = [reason for resource in leaving if (reason := _find_obstacle(group, resource))]
        reasons += [msg("{path} needs {name}, which stops", path=path, name=name) for name in sorted(restarted)]
        if reasons:
            obstacles[path] = reasons[0]
        else:
            kept.update(f"{group.name}.{resource.name}" for resource in leaving)
    paths = [f"{group}.{name}" for group, names in stopping.items() for name in names]
    return KeptResources(tuple(sorted(kept)), tuple(path for path in paths if path not in kept), obstacles)


def _find_obstacle(group: Group, resource: Resource) -> str:
    path = f"{group.name}.{resource.name}"
    if load_type_or_defaults(resource.type).IN_CONTRACT:
        return msg("the processes of {path} belong to Sundog's own service, and end with it", path=path)
    if group.replica is not None and group.replica.resource == resource.name:
        return msg("{path} is a replica, whose standbys need a last round after its stop", path=path)
    return ""


def correct_impact(forecast: impact.ImpactForecast, resources: KeptResources) -> impact.ImpactForecast:
    """Return the forecast without the stops that do not happen."""
    kept = names_in_group(resources.kept, forecast.group)
    if not kept or forecast.action not in impact.INTERRUPTING:
        return forecast
    why = msg("{why}; left running outside the cluster: {names}", why=forecast.why, names=", ".join(kept))
    stops = tuple(resources.list_stopped(forecast.group))
    if not stops:
        return impact.ImpactForecast(forecast.group, impact.KEEP, forecast.node, forecast.node, why)
    return forecast._replace(why=why, stops=stops, keeps=(*forecast.keeps, *kept))
