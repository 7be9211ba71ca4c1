"""What is different between two configurations, told apart by what can change while the cluster runs."""

from dataclasses import dataclass, field, replace
from typing import Mapping, Union

from sundog.config.model import Cluster, DiskLink, Group, LanLink, Monitor, Rules, SerialLink, Steps, Watch

Link = Union[LanLink, Monitor, SerialLink, DiskLink]


@dataclass(frozen=True)
class Diff:
    """Names of groups, and of the file's sections; all empty if the two mean the same."""

    added: tuple[str, ...]
    removed: tuple[str, ...]
    changed: tuple[str, ...]  # resources, their parameters or the files they name
    preference: tuple[str, ...]  # only where it runs: nothing to stop for
    live: tuple[str, ...]  # sections besides groups that take effect at once
    fixed: tuple[str, ...]  # sections that cannot change while the cluster runs, in this version
    coming: tuple[str, ...] = ()  # nodes
    going: tuple[str, ...] = ()
    extended: tuple[str, ...] = ()  # of `changed`: resources are added, and the others stay as they are
    # Of `changed`: some resources have to stop, and others can run on.
    partial: tuple[str, ...] = field(default=(), compare=False)

    @property
    def heartbeats(self) -> tuple[str, ...]:
        """Those of `live` on which it depends whether hosts hear each other."""
        return tuple(section for section in self.live if section in ("timing", "nodes", "links"))

    def __str__(self) -> str:
        parts = (
            ("added", self.added),
            ("removed", self.removed),
            ("changed", self.changed),
            ("placed differently", self.preference),
            ("nodes added", self.coming),
            ("nodes taken out", self.going),
            ("settings", self.live + self.fixed),
        )
        return "; ".join(f"{what}: {', '.join(names)}" for what, names in parts if names) or "nothing changed"


def diff(old: Cluster, new: Cluster) -> Diff:
    """What changes from `old` to `new`. Comments, order of keys and the way a value is written do not count."""
    both = [name for name in new.groups if name in old.groups]
    same_work = {name for name in both if work(old, old.groups[name]) == work(new, new.groups[name])}
    stopping = {name: len(affected(old, new, name)) for name in both if name not in same_work}
    fixed = {
        "cluster": old.name != new.name,
        "mode": old.single != new.single,
        "key_file": old.key_file != new.key_file,
    }
    heartbeats = {
        "timing": old.timing != new.timing,
        "nodes": any(
            replace(node, votes=0) != replace(new.nodes[name], votes=0)
            for name, node in old.nodes.items()
            if name in new.nodes
        ),
        "links": _links(old, new) != _links(new, old),
    }
    live = {
        "votes": any(node.votes != new.nodes[name].votes for name, node in old.nodes.items() if name in new.nodes),
        "capacity": any(node.capacity != new.nodes.get(name, node).capacity for name, node in old.nodes.items()),
        "quorum": (old.holders, old.arbiter) != (new.holders, new.arbiter),
        "on_double_owner": old.on_double_owner != new.on_double_owner,
        "recovery": old.recovery != new.recovery,
        "watch": any(
            _looked_after(old.groups[name]).get(resource, care) != care
            for name in both
            for resource, care in _looked_after(new.groups[name]).items()
        ),
        "monitors": old.monitors != new.monitors
        or {name: _monitors(old.groups[name]) for name in both} != {name: _monitors(new.groups[name]) for name in both},
        "protection": old.protection != new.protection,
        "cluster_links": old.cluster_links != new.cluster_links,
        "alerts": old.alerts != new.alerts,
        "networks": old.networks != new.networks,
        "fence": old.fence != new.fence,
    }
    return Diff(
        added=tuple(name for name in new.groups if name not in old.groups),
        removed=tuple(name for name in old.groups if name not in new.groups),
        changed=tuple(name for name in both if name not in same_work),
        extended=tuple(name for name, count in stopping.items() if not count),
        partial=tuple(name for name, count in stopping.items() if 0 < count < len(old.groups[name].resources)),
        preference=tuple(
            name for name in both if name in same_work and placing(old.groups[name]) != placing(new.groups[name])
        ),
        live=tuple(section for section, differs in {**heartbeats, **live}.items() if differs),
        fixed=tuple(section for section, differs in fixed.items() if differs),
        coming=tuple(name for name in new.nodes if name not in old.nodes),
        going=tuple(name for name in old.nodes if name not in new.nodes),
    )


def affected(old: Cluster, new: Cluster, name: str) -> list[str]:
    """The resources of a group of `old` that have to stop: those that change or are removed, and their dependents."""
    before = old.groups[name].resources
    after = new.groups[name].resources
    found = {
        one.name
        for one in before
        if one not in after or any(word in old.files and old.files[word] != new.files.get(word) for word in one.words)
    }
    while True:
        dependents = {one.name for one in before if found.intersection(one.needs)} - found
        if not dependents:
            return [one.name for one in before if one.name in found]
        found |= dependents


def _looked_after(group: Group) -> Mapping[str, tuple[Watch, Steps]]:
    return {one.name: (one.watch, one.steps) for one in group.resources}


def _monitors(group: Group) -> Mapping[str, Monitor]:
    return {one.name: one for one in group.monitors}


def _links(cluster: Cluster, other: Cluster) -> Mapping[str, Link]:
    """The links without what concerns only nodes that the other configuration does not have."""
    found: dict[str, Link] = {}
    for name, link in cluster.links.items():
        if not isinstance(link, LanLink):
            devices = {node: device for node, device in link.devices.items() if node in other.nodes}
            if isinstance(link, SerialLink) and len(devices) < len(link.devices):
                continue
            link = replace(link, devices=devices)
        found[name] = link
    return found


def work(cluster: Cluster, group: Group) -> tuple[Group, Mapping[str, str]]:
    """What a group runs, without where: its resources as a set, and the texts of the files that they name."""
    resources = tuple(sorted(group.resources, key=lambda resource: resource.name))
    named = {word for resource in resources for word in resource.words}
    files = {name: cluster.files[name] for name in named if name in cluster.files}
    return replace(group, nodes=(), failback="", resources=resources), files


def placing(group: Group) -> tuple[tuple[str, ...], str, Rules]:
    return group.nodes, group.failback, group.rules
