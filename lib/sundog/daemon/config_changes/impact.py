"""Forecasts what a new configuration does to each group, and for how long. All functions are pure."""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace
from typing import NamedTuple

from sundog.config._next_boot import pair_zone_files
from sundog.config._zone_file_meaning import has_same_meaning
from sundog.config.diff import ConfigDiff, resources_to_stop
from sundog.config.model import Cluster, Group, Resource
from sundog.config.zone_config_field import ZoneDescription
from sundog.core.lead import cluster_stop, failback
from sundog.core.lead._dry_run import complete_conditions
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE, GroupEntry, Ledger
from sundog.core.placement import pending_restart_marks
from sundog.core.placement.constraints import NodeConditions, assume_repaired
from sundog.core.placement.forecast import run_forecast, run_forecast_with_stops
from sundog.incident.start_stop_durations import GroupDurations
from sundog.messages import join, msg, msg_in

STOP, RESTART, MOVE, EXTEND, START, KEEP = ACTIONS = "stop", "restart", "move", "extend", "start", "keep"
INTERRUPTING = (STOP, RESTART, MOVE)


class ImpactForecast(NamedTuple):
    """The effect of a change on one group. The field names are JSON keys.

    `node` is where the group runs now, and `to` where it runs afterwards. `seconds` is an estimate from the cluster
    history, or None without one. `stops` and `starts` are the resources that a restart affects, and `keeps` are those
    that keep running.
    """

    group: str
    action: str
    node: str | None
    to: str | None
    why: str
    seconds: float | None = None
    stops: tuple[str, ...] = ()
    starts: tuple[str, ...] = ()
    keeps: tuple[str, ...] = ()


def owner(ledger: Ledger, group: str) -> str | None:
    """Return the node that runs the group, or None if the group is offline."""
    entry = ledger.groups.get(group, GroupEntry())
    return None if entry.state == OFFLINE else entry.owner


def list_wanted_resources(ledger: Ledger, group: Group) -> tuple[str, ...]:
    """Return the group's resources, except those that are off on request."""
    return tuple(
        resource.name for resource in ledger.groups.get(group.name, NEW_ENTRY).without_stopped(group).resources
    )


def groups_to_stop(change: ConfigDiff, ledger: Ledger, extended: Collection[str]) -> list[str]:
    """Return the groups that must be offline for the change, and are not."""
    return [name for name in change.removed + change.changed if name not in extended and owner(ledger, name)]


def running_dependents(cluster: Cluster, ledger: Ledger, groups: Collection[str]) -> list[str]:
    """Return the running groups that must stop with `groups`, because they are ordered `after` one of them."""
    closure = set(groups)
    while True:
        more = {name for name, group in cluster.groups.items() if closure.intersection(group.rules.after)} - closure
        more |= {
            name
            for name, group in cluster.groups.items()
            if group.pool_group in closure and owner(ledger, name) in group.pool_nodes
        } - closure
        if not more:
            return [name for name in cluster.groups if name in closure and name not in groups and owner(ledger, name)]
        closure |= more


def forecast_impacts(
    old: Cluster,
    new: Cluster,
    change: ConfigDiff,
    ledger: Ledger,
    extended: Collection[str],
    times: Mapping[str, GroupDurations],
    conditions: NodeConditions | None = None,
) -> list[ImpactForecast]:
    """Return the impact on each affected group, the most disruptive first. `conditions` are the leader's."""
    known = conditions or NodeConditions()
    stopped = groups_to_stop(change, ledger, extended)
    waiting = running_dependents(old, ledger, stopped)
    displaced = [
        name
        for name, group in new.groups.items()
        if owner(ledger, name) not in (None, *group.nodes) and (name in stopped or owner(ledger, name) in change.going)
    ]
    freed = {
        name: GroupEntry(wanted=cluster_stop.default_wanted_state(ledger), reconfigured=True) for name in change.added
    }
    entries = failback.mark_reconfigured(old, ledger).groups
    freed.update(
        (name, pending_restart_marks.request_start(entries[name]))
        for name in (*displaced, *stopped, *waiting)
        if entries[name].wanted == ONLINE
    )
    freed.update(
        (name, replace(freed.get(name, entries[name]), failures=(), exclusive_resources=new.groups[name].holds))
        for name in change.changed
        if name in entries and name not in extended
    )
    unchanged, _ = run_forecast(old, complete_conditions(known, old, ledger), ledger)
    # A change may repair its group, and node_checks.py reports what the new resources lack.
    later, stop_reasons, placement_reasons = run_forecast_with_stops(
        _with_former_sites(old, new, displaced),
        complete_conditions(assume_repaired(known, change.changed), new, ledger),
        replace(ledger, groups={**entries, **freed}),
    )

    def impact(name: str) -> ImpactForecast:
        node = owner(ledger, name)
        to = owner(later, name)
        durations = times.get(name, GroupDurations())
        if name in change.removed:
            return ImpactForecast(
                name, STOP if node else KEEP, node, None, msg("it is removed"), durations.stop_s if node else None
            )
        if name in change.added:
            return ImpactForecast(
                name, START if to else KEEP, None, to, msg("it is new") if to else msg("it is new, and stays offline")
            )
        reason = join("; ", _describe_differences(old, new, old.groups[name], new.groups[name]))
        if name in displaced:
            return ImpactForecast(
                name,
                MOVE if to else STOP,
                node,
                to,
                msg("{node} is no longer among its nodes", node=node),
                durations.away_s,
            )
        if name in stopped or name in waiting:
            reason = reason if name in stopped else msg("it runs after a group that stops")
            if to == node:
                return ImpactForecast(
                    name,
                    RESTART,
                    node,
                    node,
                    reason,
                    durations.away_s,
                    *(list_wanted_resources(ledger, cluster.groups[name]) for cluster in (old, new)),
                )
            reason += (
                msg("; it cannot start on {node} again", node=node)
                if to
                else msg("; {reason}", reason=later.groups[name].reason)
            )
            return ImpactForecast(
                name, MOVE if to else STOP, node, to, reason, durations.away_s if to else durations.stop_s
            )
        if entries.get(name, NEW_ENTRY).state == ONLINE and to != node == owner(unchanged, name):
            return ImpactForecast(
                name,
                MOVE if to else STOP,
                node,
                to,
                stop_reasons.get(name) or placement_reasons[name],
                durations.away_s if to else durations.stop_s,
            )
        if to and not node and (reason or not owner(unchanged, name)):
            return ImpactForecast(name, START, None, to, reason or msg("{to} can run it now", to=to), durations.start_s)
        if name in extended and name in change.partial:
            return _partial_restart(old, new, name, node, reason, durations, ledger)
        return ImpactForecast(name, EXTEND if name in extended else KEEP, node, node, reason)

    results = (item for item in map(impact, {**old.groups, **new.groups}) if item.why)
    return sorted(results, key=lambda item: ACTIONS.index(item.action))


def _partial_restart(
    old: Cluster, new: Cluster, name: str, node: str | None, reason: str, durations: GroupDurations, ledger: Ledger
) -> ImpactForecast:
    """Only whole groups are measured, so the estimate includes the resources that keep running."""
    running = list_wanted_resources(ledger, old.groups[name])
    stops = tuple(resource for resource in resources_to_stop(old, new, name, node) if resource in running)
    if not stops:
        return ImpactForecast(name, EXTEND, node, node, reason)
    keeps = tuple(resource for resource in running if resource not in stops)
    starts = tuple(resource for resource in list_wanted_resources(ledger, new.groups[name]) if resource not in keeps)
    return ImpactForecast(name, RESTART, node, node, reason, durations.away_s, stops, starts, keeps)


def _with_former_sites(old: Cluster, new: Cluster, displaced: Collection[str]) -> Cluster:
    """A group leaves a node before that is removed, so the node's site still decides where it may go."""
    sites = {name: node.site for name, node in old.nodes.items()}
    groups = {
        name: replace(group, node_sites={**sites, **group.node_sites})
        for name, group in new.groups.items()
        if name in displaced and group.node_sites
    }
    return replace(new, groups={**new.groups, **groups})


def changed_resources(old: Cluster, new: Cluster, group: Group) -> list[str]:
    """Return the resources of a group in `new` that are added, have other parameters, or name a file that
    has changed.
    """
    before = [resource.canonical for resource in old.groups[group.name].resources] if group.name in old.groups else []
    files = [name for name, text in new.files.items() if old.files.get(name) != text]

    def has_changed(file: str) -> bool:
        is_zone_file = isinstance(file, ZoneDescription) and file in old.files
        return file in files and not (is_zone_file and has_same_meaning(old.files[file], new.files[file]))

    return [
        resource.name
        for resource in group.resources
        if resource.canonical not in before or any(map(has_changed, resource.param_values))
    ]


def _waits_for_boot(old: Cluster, new: Cluster, before: Resource, after: Resource, group: str) -> bool:
    return any(
        not has_same_meaning(old.files[old_file], new.files[new_file])
        for old_file, new_file in pair_zone_files(before, after)
    ) and before.name not in resources_to_stop(old, new, group)


def _canonical_by_site(resource: Resource) -> dict[str, Resource]:
    return {site: resource.at_site(site).canonical for site in resource.site_params}


def _describe_differences(old: Cluster, new: Cluster, before: Group, after: Group) -> Iterator[str]:
    old_resources, new_resources = (
        {resource.name: resource for resource in group.resources} for group in (before, after)
    )
    changed = changed_resources(old, new, after)
    changed += [
        name
        for name, resource in new_resources.items()
        if name not in changed and _canonical_by_site(resource) != _canonical_by_site(old_resources[name])
    ]
    for name in changed:
        if name not in old_resources:
            yield msg("{name} is added", name=name)
        elif _waits_for_boot(old, new, old_resources[name], new_resources[name], before.name):
            yield msg("{name} changes at its next boot", name=name)
        else:
            yield msg("{name} changes", name=name)
    yield from (
        msg_in("forecast", "{name} is removed", name=name) for name in old_resources if name not in new_resources
    )
    # `before` and `depth` are derived from the ordering of other groups, so they are not a change of this one.
    rules = replace(before.rules, before=after.rules.before, depth=after.rules.depth)
    have_nodes_changed = (before.nodes, before.manual_nodes) != (after.nodes, after.manual_nodes)
    if have_nodes_changed or (before.failback, rules) != (after.failback, after.rules):
        yield msg("its placement changes")
    if has_monitoring_changed(before, after):
        yield msg("its monitoring or recovery changes")


def has_monitoring_changed(before: Group, after: Group) -> bool:
    """Return whether the group's monitors, health checks or recovery scripts differ."""
    settings = {resource.name: (resource.watch, resource.steps) for resource in after.resources}
    return before.monitors != after.monitors or any(
        settings[resource.name] != (resource.watch, resource.steps)
        for resource in before.resources
        if resource.name in settings
    )


def unified_diff_lines(old: Cluster, new: Cluster) -> list[str]:
    """Return the unified diff of cluster.yaml and of the files that it names."""
    from sundog.config.text_diff import unified_diff  # imported late: only an operator's request needs difflib

    before, after = ({"cluster.yaml": config.source, **config.files} for config in (old, new))
    return [
        line
        for name in {**before, **after}
        for line in unified_diff(before.get(name, ""), after.get(name, ""), f"old/{name}", f"new/{name}")
    ]
