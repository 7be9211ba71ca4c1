"""Compares two configurations, and classifies each difference by whether it can be applied while the cluster runs."""

from collections.abc import Callable, Mapping
from dataclasses import field, replace

from sundog.config._next_boot import may_keep_running, pair_zone_files
from sundog.config._zone_file_meaning import has_same_meaning
from sundog.config.model import Cluster, DiskLink, Group, LanLink, Monitor, Resource, Rules, SerialLink
from sundog.config.zone_config_field import ZoneDescription
from sundog.messages import join, msg
from sundog.records import dataclass

Link = LanLink | Monitor | SerialLink | DiskLink


@dataclass(frozen=True)
class ConfigDiff:
    """The names of the groups, nodes and sections that differ.

    All fields are empty if the configurations are equivalent.
    """

    added: tuple[str, ...]
    removed: tuple[str, ...]
    changed: tuple[str, ...]  # groups whose resources, parameters or referenced files differ
    preference: tuple[str, ...]  # groups in which only the placement differs, so nothing has to stop
    live: tuple[str, ...]  # sections other than `groups` whose changes take effect at once
    fixed: tuple[str, ...]  # sections that this version cannot change while the cluster runs
    coming: tuple[str, ...] = ()  # added nodes
    # removed nodes
    going: tuple[str, ...] = ()
    extended: tuple[str, ...] = ()  # the `changed` groups that only gain resources, or change live keys
    # The `changed` groups in which some resources have to stop while others keep running.
    partial: tuple[str, ...] = field(default=(), compare=False)
    # For each group that changes only at some sites, the nodes on which nothing has to stop.
    unaffected_nodes: Mapping[str, tuple[str, ...]] = field(default_factory=dict, compare=False, repr=False)

    def with_owners(self, owners: Mapping[str, str | None]) -> "ConfigDiff":
        """Return the differences in which a group counts as extended if nothing has to stop on its owner."""
        spared = [name for name, nodes in self.unaffected_nodes.items() if owners.get(name) in nodes]
        if not spared:
            return self
        partial = tuple(name for name in self.partial if name not in spared)
        return replace(self, extended=(*self.extended, *spared), partial=partial)

    @property
    def heartbeat_sections(self) -> tuple[str, ...]:
        """The sections in `live` that affect the heartbeats between nodes."""
        return tuple(section for section in self.live if section in ("timing", "nodes", "links"))

    def __str__(self) -> str:
        parts = (
            (msg("added"), self.added),
            (msg("removed"), self.removed),
            (msg("changed"), self.changed),
            (msg("placement changed"), self.preference),
            (msg("nodes added"), self.coming),
            (msg("nodes removed"), self.going),
            (msg("settings"), self.live + self.fixed),
        )
        return join(
            "; ", (msg("{what}: {names}", what=what, names=", ".join(names)) for what, names in parts if names)
        ) or msg("nothing changed")


def diff(old: Cluster, new: Cluster) -> ConfigDiff:
    """Return the differences from `old` to `new`. Comments, key order and the notation of values are ignored.

    That also holds for a zone's file. Each node computes for itself what has to stop, so the previous release must
    find the same differences.
    """
    common = [name for name in new.groups if name in old.groups]
    same_work = {name for name in common if _has_same_workload(old, new, name)}
    stopping = {name: len(resources_to_stop(old, new, name)) for name in common if name not in same_work}
    fixed = {
        "cluster": old.name != new.name,
        "mode": old.single != new.single,
        "key_file": old.key_file != new.key_file,
    }
    heartbeats = {
        "timing": old.timing != new.timing,
        "nodes": any(
            node.addresses != new.nodes[name].addresses for name, node in old.nodes.items() if name in new.nodes
        ),
        "links": _comparable_links(old, new) != _comparable_links(new, old),
    }
    live = {
        "votes": any(node.votes != new.nodes[name].votes for name, node in old.nodes.items() if name in new.nodes),
        "capacity": any(node.capacity != new.nodes.get(name, node).capacity for name, node in old.nodes.items()),
        "sites": any(node.site != new.nodes.get(name, node).site for name, node in old.nodes.items())
        or old.device_sites != new.device_sites,
        "site_failover": old.site_failover != new.site_failover,
        "silent_site": old.silent_site != new.silent_site,
        "quorum": (old.holders, old.arbiter) != (new.holders, new.arbiter),
        "on_double_owner": old.on_double_owner != new.on_double_owner,
        "recovery": old.recovery != new.recovery,
        "watch": any(
            _check_and_recovery_settings(old.groups[name]).get(resource, policy) != policy
            for name in common
            for resource, policy in _check_and_recovery_settings(new.groups[name]).items()
        ),
        "monitors": old.monitors != new.monitors
        or {name: _monitors_by_name(old.groups[name]) for name in common}
        != {name: _monitors_by_name(new.groups[name]) for name in common},
        "replication": any(old.groups[name].replica != new.groups[name].replica for name in same_work),
        "drill": any(old.groups[name].drill != new.groups[name].drill for name in common),
        "protection": old.protection != new.protection,
        "cluster_links": old.cluster_links != new.cluster_links,
        "alerts": old.alerts != new.alerts,
        "networks": (old.networks, old.routed_networks) != (new.networks, new.routed_networks),
        "fence": old.fence != new.fence,
        "unfenced_vms": old.unfenced_vms != new.unfenced_vms,
        "no_tie_breaker": old.no_tie_breaker != new.no_tie_breaker,
        "scripts": _script_texts(old) != _script_texts(new),
        "clusterpro": old.clusterpro != new.clusterpro,
    }
    return ConfigDiff(
        added=tuple(name for name in new.groups if name not in old.groups),
        removed=tuple(name for name in old.groups if name not in new.groups),
        changed=tuple(name for name in common if name not in same_work),
        extended=tuple(name for name, count in stopping.items() if not count),
        partial=tuple(name for name, count in stopping.items() if 0 < count < len(old.groups[name].resources)),
        unaffected_nodes={
            name: tuple(node for node in new.groups[name].nodes if not resources_to_stop(old, new, name, node))
            for name, count in stopping.items()
            if count and _depends_on_site(old, new, name)
        },
        preference=tuple(
            name for name in common if name in same_work and _has_placement_changed(old.groups[name], new.groups[name])
        ),
        live=tuple(section for section, differs in {**heartbeats, **live}.items() if differs),
        fixed=tuple(section for section, differs in fixed.items() if differs),
        coming=tuple(name for name in new.nodes if name not in old.nodes),
        going=tuple(name for name in old.nodes if name not in new.nodes),
    )


def _depends_on_site(old: Cluster, new: Cluster, name: str) -> bool:
    return old.groups[name].depends_on_site or new.groups[name].depends_on_site


def _has_same_workload(old: Cluster, new: Cluster, name: str) -> bool:
    if not _depends_on_site(old, new, name):
        return _has_same_resources(old, new, old.groups[name], new.groups[name])
    return old.groups[name].holds == new.groups[name].holds and all(
        _has_same_resources(old, new, old.group_at_node(name, node), new.group_at_node(name, node))
        for node in old.nodes.keys() & new.nodes.keys()
    )


def resources_to_stop(old: Cluster, new: Cluster, name: str, node: str | None = None) -> list[str]:
    """Return the resources of a group in `old` that have to stop: the changed or removed ones, and their dependents.

    Without `node`, return those that have to stop on any node of the group.
    """
    if node is None and _depends_on_site(old, new, name):
        anywhere = {
            resource_name
            for each in old.groups[name].nodes
            for resource_name in resources_to_stop(old, new, name, each)
        }
        return [resource.name for resource in old.groups[name].resources if resource.name in anywhere]
    before = old.group_at_node(name, node or "").resources
    after = {resource.name: resource for resource in new.group_at_node(name, node or "").resources}
    stopping = {
        resource.name
        for resource in before
        if resource.name not in after or not _can_keep_running(old, new, resource, after[resource.name])
    }
    while True:
        dependents = {resource.name for resource in before if stopping.intersection(resource.needs)} - stopping
        if not dependents:
            return [resource.name for resource in before if resource.name in stopping]
        stopping |= dependents


def _can_keep_running(old: Cluster, new: Cluster, before: Resource, after: Resource) -> bool:
    """A zone depends on the contents of its file, and not on the file's name."""
    if not _have_same_files(old, new, before, after, may_keep_running):
        return False
    old_names = {new_file: old_file for old_file, new_file in pair_zone_files(before, after) if old_file != new_file}
    if old_names and hasattr(after.params, "_make"):
        values = (
            old_names.get(value, value) if isinstance(value, ZoneDescription) else value for value in after.params
        )
        after = replace(after, params=after.params._make(values))
    return before.can_change_live(after)


def _have_same_files(
    old: Cluster, new: Cluster, before: Resource, after: Resource, is_same_zone: Callable[[str, str], bool]
) -> bool:
    zone_files = dict(pair_zone_files(before, after))
    return all(
        is_same_zone(old.files[file], new.files[zone_files[file]])
        if file in zone_files
        else old.files[file] == new.files.get(file)
        for file in _files_read_at_start(old, before)
    )


def _check_and_recovery_settings(group: Group) -> Mapping[str, tuple[object, ...]]:
    return {
        resource.name: (
            resource.watch,
            resource.steps,
            resource.critical,
            resource.only_processes,
            resource.on_unproven_stop,
            resource.lost_half,
        )
        for resource in group.resources
    }


def _files_read_at_start(cluster: Cluster, resource: Resource) -> list[str]:
    """Return the files whose change restarts the resource. A changed script takes effect at its next run instead."""
    return [value for value in resource.param_values if value in cluster.files and value not in cluster.scripts]


def _script_texts(cluster: Cluster) -> Mapping[str, str]:
    return {name: cluster.files[name] for name in cluster.scripts}


def _monitors_by_name(group: Group) -> Mapping[str, Monitor]:
    return {monitor.name: monitor for monitor in group.monitors}


def _comparable_links(cluster: Cluster, other: Cluster) -> Mapping[str, Link]:
    """Return the links of `cluster` without the parts that concern only nodes which `other` does not have."""
    links: dict[str, Link] = {}
    for name, link in cluster.links.items():
        if not isinstance(link, LanLink):
            devices = {node: device for node, device in link.devices.items() if node in other.nodes}
            if isinstance(link, SerialLink) and len(devices) < len(link.devices):
                continue
            link = replace(link, devices=devices)
        links[name] = link
    return links


def group_workload(cluster: Cluster, group: Group) -> tuple[Group, Mapping[str, str]]:
    """Return the group without its placement and with sorted resources, and the contents of the files that it
    references.
    """
    resources = tuple(sorted(group.resources, key=lambda resource: resource.name))
    files = {name: cluster.files[name] for resource in resources for name in _files_read_at_start(cluster, resource)}
    return replace(group, nodes=(), failback="", resources=resources), files


def _has_same_resources(old: Cluster, new: Cluster, old_group: Group, new_group: Group) -> bool:
    before = group_workload(old, old_group)[0].resources
    after = group_workload(new, new_group)[0].resources
    return [resource.canonical for resource in before] == [resource.canonical for resource in after] and all(
        _have_same_files(old, new, *pair, has_same_meaning) for pair in zip(before, after)
    )


def _has_placement_changed(old: Group, new: Group) -> bool:
    return placement_settings(old) != placement_settings(new) or old.manual_nodes != new.manual_nodes


def placement_settings(group: Group) -> tuple[tuple[str, ...], str, Rules]:
    return group.nodes, group.failback, group.rules
