"""Which of the possible nodes a group gets, and which groups make room for it. Pure."""

from dataclasses import dataclass, replace
from typing import Optional, Sequence

from sundog.config.model import Group
from sundog.core.cause import codes
from sundog.core.group import objections, recovery
from sundog.core.group.load import Load
from sundog.core.group.objections import Nodes
from sundog.core.ledger.ledger import NEW, OFFLINE, ONLINE, Ledger
from sundog.core.ledger.upkeep import suspended

_BY_POLICY = {
    "order": "the first of its nodes that can take it",
    "spread": "the node with the least load",
    "ready": "the node with the fewest faults and starts",
}


@dataclass(frozen=True)
class Choice:
    node: str
    reason: str
    partners: tuple[str, ...] = ()  # go there too
    victims: tuple[str, ...] = ()  # leave it first


def ranked(group: Group, nodes: Nodes, ledger: Ledger) -> Sequence[str]:
    """The group's nodes, the best first according to its `place`. Equals keep the order of `nodes`."""
    if group.rules.place == "order" or nodes.load is None:
        return group.nodes
    load = nodes.load.follow(ledger.groups)
    order = sorted(group.nodes, key=load.counts.__getitem__)
    if group.rules.uses:
        order.sort(key=load.shares.__getitem__)
    if group.rules.place == "ready":
        faults = {node: len(unfit.keys() & load.groups.keys()) for node, unfit in nodes.unfit.items()}
        order.sort(key=lambda node: (load.failures[node] + faults.get(node, 0), load.starting[node]))
    return order


def choose(group: Group, nodes: Nodes, ledger: Ledger) -> Optional[Choice]:
    """The target of its move if that still fits, else the best node; None if no node can take it."""
    entry = ledger.groups.get(group.name, NEW)
    order = ranked(group, nodes, ledger)
    if entry.target is not None and entry.target in order:
        order = [entry.target, *order]
    if entry.state == OFFLINE and nodes.load is not None and not group.rules.independent:
        found = _among_others(group, order, nodes, nodes.load.follow(ledger.groups), ledger)
    else:
        found = next(
            (
                Choice(node, _BY_POLICY[group.rules.place])
                for node in order
                if objections.objection(group, node, nodes, ledger) is None
            ),
            None,
        )
    if found is None and entry.state == OFFLINE and group.name not in nodes.held:
        # What it lacks there it may have lacked before: a start tells.
        return next(
            (
                Choice(node, "the last node where it ran")
                for node in recovery.last_resort(group, entry)
                if node not in nodes.down
                and objections.active_outside(entry, node) is None
                and objections.by_others(group, node, nodes, ledger) is None
            ),
            None,
        )
    return found


def is_early(group: Group, found: Optional[Choice], nodes: Nodes, ledger: Ledger) -> bool:
    """Should its first start wait, because a better node may still join a new cluster?"""
    if not nodes.awaited or ledger.groups.get(group.name, NEW).epoch:
        return False
    better = group.nodes[: group.nodes.index(found.node)] if found and group.rules.place == "order" else group.nodes
    return any(node in nodes.down for node in better)


def _among_others(group: Group, order: Sequence[str], nodes: Nodes, load: Load, ledger: Ledger) -> Optional[Choice]:
    if objections.lacking(group, ledger):
        return None
    reason = _BY_POLICY[group.rules.place]
    if not group.rules.together:
        return _fit([group], order, reason, nodes, load, ledger)
    placed = objections.placed_partners(group, load, ledger)
    if placed:
        hosts = {load.entries[one.name].owner for one in placed}
        if load.entries[group.name].cause.code == codes.DRAINED:
            # A drain must not force the stop of a partner that is in use: the group returns to it.
            used = {
                load.entries[one.name].owner
                for one in placed
                if load.entries[one.name].cause.code == codes.STOP_ABORTED
            }
            nodes = replace(nodes, down={node: why for node, why in nodes.down.items() if node not in used})
        beside = _fit(
            [group], [node for node in order if node in hosts], f"together with {placed[0].name}", nodes, load, ledger
        )
        if beside is not None or not _may_disturb(group, load):
            return beside
        return _fit([group, *placed], [node for node in order if node not in hosts], reason, nodes, load, ledger)
    partners = [load.groups[name] for name in group.rules.together if load.entries[name].wanted == ONLINE]
    for_all = _fit([group, *partners], order, reason, nodes, load, ledger) if partners else None
    return for_all or _fit([group], order, reason, nodes, load, ledger)


def _may_disturb(group: Group, load: Load) -> bool:
    """May running groups be stopped for it? Not for a change of the configuration, nor when it keeps failing."""
    entry = load.entries[group.name]
    return not entry.reconfigured and len(recovery.blamed(entry)) < 2


def _fit(
    party: list[Group], order: Sequence[str], reason: str, nodes: Nodes, load: Load, ledger: Ledger
) -> Optional[Choice]:
    """The first node with room for all of the party; else the one where making room costs least."""
    group = party[0]
    partners = tuple(one.name for one in party[1:])
    full = []
    for node in order:
        if (
            node in nodes.down
            or objections.unable(group, node, nodes, ledger)
            or (partners and objections.cannot_follow(party[1:], node, nodes, ledger))
        ):
            continue
        if load.objection(party, node) is None:
            return Choice(node, reason, partners)
        full.append(node)
    below = group.rules.priority if _may_disturb(group, load) else 0
    options = []
    for node in full:
        may_stop = load.yielding(node, below)
        if partners or ledger.upkeep:
            may_stop = [name for name in may_stop if name not in partners and suspended(ledger.upkeep, name) is None]
        victims = load.victims(party, node, may_stop) if may_stop else None
        if victims:
            options.append(Choice(node, f"in place of {', '.join(victims)}", partners, tuple(victims)))
            cost = _cost(options[-1], load)
            if not cost:
                break
            # Only lower priorities can cost less, or fewer groups of this one.
            below = cost[0] + (len(cost) > 1)
    return min(options, key=lambda one: _cost(one, load)) if options else None


def _cost(option: Choice, load: Load) -> list[int]:
    """Compared as lists: the highest priority that suffers decides, then the next."""
    return sorted(
        (load.groups[name].rules.priority for name in option.victims if not load.leaves(name, option.node)),
        reverse=True,
    )
