"""Computes how long starts and stops may take, from the `timeout` and `stop_timeout` of the resources.

Code that waits for a start or a stop adds these times to its own default, so that it does not time out before the
resource does.
"""

from collections.abc import Callable, Iterable

from sundog.config.model import Cluster, Group, Resource

#: svc.startd kills a coordinator that takes a day to stop.
LONGEST_SHUTDOWN_S = 23 * 3600
#: A stop without a `stop_timeout` counts as hung after this time (daemon/groups/progress.py).
DEFAULT_STOP_S = 600.0
#: The time in which a hung stop is noticed and forced.
_FORCED_STOP_S = 60.0


def start_s(resource: Resource) -> float:
    return resource.startup_timeout_s


def stop_s(resource: Resource) -> float:
    stop_timeout = getattr(resource.params, "stop_timeout", None)
    return resource.startup_timeout_s if stop_timeout is None else float(stop_timeout.seconds)


def restart_s(group: Group) -> float:
    """Return the time allowed for a stop and a start of the group."""
    return _longest_resource_chain(group, stop_s) + _longest_resource_chain(group, start_s)


def ordered_restart_s(cluster: Cluster, names: Iterable[str]) -> float:
    """Return the time allowed for a stop and a start of these groups, which wait for each other as `after` requires."""
    return _longest_group_chain([cluster.groups[name] for name in names if name in cluster.groups], restart_s)


def shutdown_s(cluster: Cluster) -> float:
    """Return the time that a node may take to stop its groups at shutdown: `protection.shutdown`, or its default."""
    if cluster.protection.is_shutdown_given:
        return cluster.protection.shutdown_s
    stops_s = _longest_group_chain(
        cluster.groups.values(), lambda group: _longest_resource_chain(group, _slowest_stop_s)
    )
    return min(cluster.protection.shutdown_s + stops_s, LONGEST_SHUTDOWN_S)


def _slowest_stop_s(resource: Resource) -> float:
    is_given = getattr(resource.params, "stop_timeout", None) is not None
    return max(stop_s(resource), 0.0 if is_given else DEFAULT_STOP_S) + _FORCED_STOP_S


def _longest_group_chain(groups: Iterable[Group], seconds: Callable[[Group], float]) -> float:
    total: dict[str, float] = {}
    for group in sorted(groups, key=lambda item: item.rules.depth):
        total[group.name] = seconds(group) + max((total.get(name, 0.0) for name in group.rules.after), default=0.0)
    return max(total.values(), default=0.0)


def _longest_resource_chain(group: Group, seconds: Callable[[Resource], float]) -> float:
    """Return the time of the longest dependency chain. Resources that do not depend on each other run in parallel."""
    if not any(map(seconds, group.resources)):
        return 0.0
    from graphlib import TopologicalSorter

    by_name = {resource.name: resource for resource in group.resources}
    total: dict[str, float] = {}
    for name in TopologicalSorter({resource.name: resource.needs for resource in group.resources}).static_order():
        total[name] = seconds(by_name[name]) + max((total[need] for need in by_name[name].needs), default=0.0)
    return max(total.values())
