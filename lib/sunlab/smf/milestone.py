"""Milestones: decides which instances a boot or `svcadm milestone` leaves enabled (smf(7), startd/graph.c
dgraph_set_milestone).
"""

from collections.abc import Collection
from typing import TYPE_CHECKING

from sunlab.smf.configd.fmri import GOALS, MASTER, parse
from sunlab.smf.configd.properties import Group, Prop, first_value
from sunlab.smf.configd.repository import Instance, Repository
from sunlab.smf.restarter import instance_spec
from sunlab.smf.restarter.graph import RUNNING, Graph, Vertex
from sunlab.smf.restarter.messages import Enabled

if TYPE_CHECKING:
    from sunlab.smf.startd_interface import Startd

NAMES = (
    "all",
    "none",
    "svc:/milestone/single-user:default",
    "svc:/milestone/multi-user:default",
    "svc:/milestone/multi-user-server:default",
)
UP = (*RUNNING, "offline")
INSTALLED_GOALS = ("svc:/milestone/multi-user-server:default",)


def resolve_milestone(text: str) -> str | None:
    """Return the milestone that a full or partial FMRI names, or None.

    A partial FMRI begins after a slash, and ends before the instance name or at the end.
    """
    for name in NAMES:
        at = name.find(text)
        if text == name or (at >= 0 and (at == 0 or name[at - 1] == "/") and name[at + len(text) :][:1] in ("", ":")):
            return name
    return None


def find_master_restarter(repository: Repository) -> Instance | None:
    name = parse(MASTER)
    return repository.instance(name) if name is not None else None


def find_goals_milestone(repository: Repository) -> Instance | None:
    name = parse(GOALS)
    return repository.instance(name) if name is not None else None


def milestone_subgraph(graph: Graph, milestone: str) -> set[str] | None:
    """Return the milestone's subgraph, which is the milestone and all that it depends on. None means every instance."""
    if milestone == "all":
        return None
    subgraph = {MASTER}
    pending = [milestone] if milestone in graph.vertices else []
    while pending:
        fmri = pending.pop()
        if fmri not in subgraph:
            subgraph.add(fmri)
            pending += graph.list_dependencies(fmri)
    return subgraph


def write_override(instance: Instance, enabled: Prop) -> None:
    """Set the temporary enabled state, and keep the other properties of its group."""
    group = instance.groups.get("general_ovr", Group("framework", {}, persistent=False))
    instance.groups["general_ovr"] = group._replace(props={**group.props, "enabled": enabled})


def clear_override(instance: Instance) -> bool:
    """Remove the temporary enabled state and its comment, but keep the group.

    Return whether the group had any properties.
    """
    old = instance.groups.get("general_ovr")
    if old is None or not old.props:
        return False
    instance.groups["general_ovr"] = old._replace(
        props={n: p for n, p in old.props.items() if n not in ("enabled", "comment")}
    )
    return True


def set_override(instance: Instance, keep: bool) -> bool:
    """Remove the temporary enabled state if `keep` is set; otherwise set it to false and keep any comment.

    Return whether anything changed.
    """
    old = instance.groups.get("general_ovr")
    if keep:
        return clear_override(instance)
    write_override(instance, Prop("boolean", ("false",)))
    return old != instance.groups["general_ovr"]


def record_milestone(repository: Repository, restarter: Instance, milestone: str, group: str = "options_ovr") -> None:
    """Record the target milestone, before any instance is changed for it.

    In the group `options` it applies to every boot.
    """
    if group not in restarter.groups:
        repository.put_group(restarter, group, Group("framework", {}, persistent=group == "options"))
    repository.put(restarter, group, "milestone", Prop("astring", (milestone,)))


def enter_milestone(startd: "Startd", milestone: str) -> None:
    """Give the milestone's instances their configured enabled state, and disable the others, leaves first
    (`disable_leaves`).
    """
    keep = milestone_subgraph(startd.machine.graph, milestone)
    units = set(startd.machine.units) - {MASTER}
    startd.outside_milestone = set() if keep is None else units - keep
    set_overrides(startd, units - startd.outside_milestone, True)
    disable_leaves(startd)


def disable_leaves(startd: "Startd") -> None:
    """Temporarily disable the instances outside the milestone that have no dependent that is up.

    They stay disabled until the next boot or milestone. Until the last of them is down, an instance that somebody
    enables is disabled again.
    """
    graph = startd.machine.graph
    startd.outside_milestone.intersection_update(graph.vertices)
    set_overrides(startd, find_leaves(graph, startd.outside_milestone), False)
    if not any(graph.vertices[fmri].state in UP for fmri in startd.outside_milestone):
        startd.outside_milestone.clear()


def find_leaves(graph: Graph, outside: Collection[str]) -> list[str]:
    """Return the instances in `outside` that have no dependent that is up or waiting to start (is_nonsubgraph_leaf).
    exclude_all dependencies do not count.
    """
    return [
        fmri
        for fmri in sorted(outside)
        if not any(
            vertex.state in UP and dependency.grouping != "exclude_all" for vertex, dependency in graph.dependents(fmri)
        )
    ]


def set_overrides(startd: "Startd", fmris: Collection[str], keep: bool) -> None:
    for fmri in fmris:
        name = parse(fmri)
        instance = startd.repository.instance(name) if name is not None else None
        if instance is not None and set_override(instance, keep):
            startd.queue.append(Enabled(fmri, is_enabled(instance)))


def apply_boot_milestone(startd: "Startd") -> None:
    """Apply the boot milestone before anything starts.

    The boot argument `-m milestone=` overrides the restarter's options/milestone.
    """
    restarter = find_master_restarter(startd.repository)
    milestone = first_value(restarter.current(), "options", "milestone", "all") if restarter is not None else "all"
    if startd.milestone:
        requested = resolve_milestone(startd.milestone)
        if requested is None:
            startd.write_console(f'svc.startd: ignoring unknown milestone "{startd.milestone}"')
        elif restarter is not None:  # without the scheme (startd.c, read_startd_config)
            record_milestone(startd.repository, restarter, requested.removeprefix("svc:/"))
        milestone = requested or milestone
    if milestone == "all":
        return
    graph = Graph(lambda path: False)
    for instance in startd.repository.instances():
        graph.put(Vertex(str(instance.fmri), instance_spec.read_spec(instance.running()), is_enabled(instance)))
    keep = milestone_subgraph(graph, milestone) or set()
    for instance in startd.repository.instances():
        set_override(instance, str(instance.fmri) in keep)


def is_enabled(instance: Instance) -> bool:
    """Return whether the instance is enabled; general_ovr overrides general (smf(7))."""
    general = first_value(instance.groups, "general", "enabled", "false")
    return first_value(instance.groups, "general_ovr", "enabled", general) == "true"
