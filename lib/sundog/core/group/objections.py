"""What speaks against running a group on a node, as a sentence. Pure.

Order of tests: may it run there, has it failed there, is the node up and fit, do other groups allow it, is there room.
"""

from dataclasses import dataclass, field
from typing import Mapping, Optional, Sequence

from sundog.config.model import Group
from sundog.core.cause import codes, sentences
from sundog.core.cause.codes import Cause
from sundog.core.group import recovery
from sundog.core.group.load import Load
from sundog.core.ledger.ledger import NEW, OFFLINE, ONLINE, STOP_FAILED, STOPPING, GroupEntry, Ledger
from sundog.core.ledger.upkeep import suspended

_NONE: Mapping[str, str] = {}


@dataclass(frozen=True)
class Nodes:
    """What placement knows of the nodes. `awaited`: a new cluster still waits for them to join."""

    down: Mapping[str, str] = field(default_factory=dict)  # node -> why it cannot take a group now
    unfit: Mapping[str, Mapping[str, str]] = field(default_factory=dict)  # node -> group -> why
    awaited: bool = False
    held: Mapping[str, str] = field(default_factory=dict)  # group -> why no node at all takes it now
    load: Optional[Load] = None  # None: each group is judged alone


def objection(group: Group, node: str, nodes: Nodes, ledger: Ledger) -> Optional[str]:
    """The first thing that speaks against running the group on `node`; None when nothing does."""
    return unable(group, node, nodes, ledger) or by_others(group, node, nodes, ledger)


def unable(group: Group, node: str, nodes: Nodes, ledger: Ledger) -> Optional[str]:
    """What speaks against it wherever other groups are."""
    if node not in group.nodes:
        return f"not among the nodes of {group.name}: {', '.join(group.nodes)}"
    entry = ledger.groups.get(group.name, NEW)
    return (
        (recovery.objection(group.name, node, entry) if entry.failures else None)
        or nodes.down.get(node)
        or nodes.held.get(group.name)
        or active_outside(entry, node)
        or nodes.unfit.get(node, _NONE).get(group.name)
    )


def active_outside(entry: GroupEntry, node: str) -> Optional[str]:
    """Rule 14: strays keep a group from every node, except that an offline group is adopted where all of them are.

    A group that runs stays with its owner.
    """
    if not entry.strays or (entry.state != OFFLINE and entry.owner == node):
        return None
    for stray in entry.strays:
        if stray.node != node or not stray.adoptable or entry.state != OFFLINE:
            return str(stray)
    return None


def by_others(group: Group, node: str, nodes: Nodes, ledger: Ledger) -> Optional[str]:
    """What speaks against it by `after`, `together`, `apart` and capacity. A running group takes its partners along."""
    entry = ledger.groups.get(group.name, NEW)
    if nodes.load is None or group.rules.independent or (entry.state != OFFLINE and entry.owner == node):
        return None
    load = nodes.load.follow(ledger.groups)
    if not group.rules.together:
        return lacking(group, ledger) or load.objection((group,), node)
    partners = placed_partners(group, load, ledger)
    away = [one for one in partners if load.entries[one.name].owner != node]
    if entry.state == OFFLINE:
        if partners and len(away) == len(partners):
            return f"it runs together with {away[0].name}, which is on {load.entries[away[0].name].owner}"
        away = []
    return lacking(group, ledger) or cannot_follow(away, node, nodes, ledger) or load.objection([group, *away], node)


def placed_partners(group: Group, load: Load, ledger: Ledger) -> list[Group]:
    """The groups of its `together` that are on a node and not about to leave it."""
    return [
        load.groups[name]
        for name in group.rules.together
        if load.entries[name].state != OFFLINE and not _departs(load.entries[name], ledger)
    ]


def cannot_follow(partners: Sequence[Group], node: str, nodes: Nodes, ledger: Ledger) -> Optional[str]:
    for one in partners:
        why = (
            unable(one, node, nodes, ledger)
            or lacking(one, ledger, one.rules.together)
            or ("it is suspended" if suspended(ledger.upkeep, one.name) else None)
            or ("it does not stop" if ledger.groups.get(one.name, NEW).state == STOP_FAILED else None)
        )
        if why:
            return f"it runs together with {one.name}: {why}"
    return None


def lacking(group: Group, ledger: Ledger, placed_with: Sequence[str] = ()) -> Optional[str]:
    """Why it starts nowhere: a group of its `after` is down and not on its way."""
    for name in group.rules.after:
        entry = ledger.groups.get(name, NEW)
        homeless = entry.state == OFFLINE and name not in placed_with and entry.cause.code in codes.WITHOUT_NODE
        if homeless or entry.wanted != ONLINE or entry.state == STOP_FAILED:
            return f"it starts after {name}, which is down"
    return None


def awaited(group: Group, ledger: Ledger) -> list[str]:
    """The groups that have to come online, or to leave their node, before this one starts."""
    if not (group.rules.after or group.rules.together):
        return []
    entries = ledger.groups
    first = [
        name for name in group.rules.after if entries.get(name, NEW).state != ONLINE or is_lost(entries[name], ledger)
    ]
    return first + [
        name for name in group.rules.together if name not in first and _departs(entries.get(name, NEW), ledger)
    ]


def is_lost(entry: GroupEntry, ledger: Ledger) -> bool:
    """Is its owner out of the cluster? The group stays assigned until that node is fenced."""
    member = ledger.members.get(entry.owner or "")
    return (
        entry.state != OFFLINE
        and member is not None
        and not member.joined
        and not ledger.is_detached(entry.owner or "", entry.boot_id)
    )


def _departs(entry: GroupEntry, ledger: Ledger) -> bool:
    return entry.state == STOPPING or is_lost(entry, ledger)


def misplaced(group: Group, load: Load) -> str:
    """The rule that a running group breaks where it is, after a change of the configuration; "" if none."""
    entry = load.entries[group.name]
    node = entry.owner or ""
    if entry.state != ONLINE:
        return ""
    if node not in group.nodes:
        return sentences.sentence(Cause(codes.NODE_REMOVED, node))
    if group.rules.independent:
        return ""
    for name in group.rules.together:
        if load.entries[name].state == ONLINE and load.entries[name].owner != node:
            return f"it should run together with {name}, which is on {load.entries[name].owner}"
    if load.objection([group], node) is None:
        return ""
    passing = [name for name in load.on[node] if load.entries[name].state in (OFFLINE, STOPPING)]
    why = load.objection([group], node, passing)
    return f"on {node} {why}" if why else ""
