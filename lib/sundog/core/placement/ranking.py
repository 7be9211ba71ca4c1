"""Chooses the best node for a group, and the groups that must make room for it there.

`rank_nodes` alone orders a group's nodes, for starts, failovers, failbacks, moves and forecasts. The group gets the
first node that passes all constraints (core/placement/constraints.py). An offline group with affinity goes to the node
of its running partners, or else takes them along. If no node has room, the group may displace groups of lower priority,
on the node where that costs least. If no node passes at all, the last resort is a node where the group was online
before it failed, and then a node whose check gave no result.
"""

from collections.abc import Container, Iterator, Sequence
from dataclasses import replace

from sundog.config.model import Group
from sundog.core.cause import codes
from sundog.core.ledger._node_readiness import NO_FACTS
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE, GroupEntry, Ledger
from sundog.core.ledger.maintenance import find_suspension
from sundog.core.placement import _start_outlook, constraints, cut_off_nodes, manual_standbys, pool_ties
from sundog.core.placement.constraints import NodeConditions
from sundog.core.placement.node_load import LoadIndex, reserved_node
from sundog.core.recovery import failure_records
from sundog.core.replica import data_placement
from sundog.messages import msg
from sundog.records import dataclass

_POLICY_REASONS = {
    "order": msg("the first of its nodes that can take it"),
    "spread": msg("the node with the least load"),
    "ready": msg("the node with the fewest faults and starts"),
}


@dataclass(frozen=True)
class NodeChoice:
    """The node chosen for a group, with the reason and the effects on other groups."""

    node: str
    reason: str
    partners: tuple[str, ...] = ()  # the affinity partners that also go to the node
    displaced: tuple[str, ...] = ()  # the groups that must leave the node first


def rank_nodes(group: Group, nodes: NodeConditions, ledger: Ledger) -> Sequence[str]:
    """Return the group's nodes, best first. Each step takes precedence over those before it."""
    entry = ledger.groups.get(group.name, NEW_ENTRY)
    partners = [nodes.load.groups[name] for name in group.rules.together] if nodes.load is not None else []
    order = _rank_by_policy(group, nodes, ledger)
    for partner in partners:
        if partner.failback != "manual":  # it would take the group there anyway
            order = [node for node in (*partner.nodes, *order) if node in group.nodes]
    if any(report.starts for report in nodes.not_ready.values()):
        order = sorted(order, key=lambda node: _count_lost_applications([group, *partners], node, nodes))
    if entry.failures:  # a retry begins with the nodes that have no failure, and then with the oldest failure
        positions = {failure.node: position for position, failure in enumerate(entry.failures)}
        order = sorted(order, key=lambda node: positions.get(node, -1))
    if entry.state == OFFLINE and entry.cause.code == codes.NODE_REBOOTED:
        # The group goes where a slower boot would have sent it, because the cause of the reboot may still be there.
        order = sorted(order, key=lambda node: node in nodes.last_arrivals)
    if nodes.relayed:
        order = _rank_by_links(order, entry, nodes, ledger)
    if nodes.lost_networks:
        order = sorted(order, key=lambda node: cut_off_nodes.find_loss(group, node, nodes.lost_networks) is not None)
    copies = nodes.copies.get(group.name, {})
    order = data_placement.rank_for_start(group, entry, order, copies)
    if entry.target is not None and entry.target in order:
        order = [entry.target, *order]
    order = data_placement.rank_by_history(entry, order, copies)
    if group.pool_group:
        order = pool_ties.rank_by_pool(group, order, ledger)
    for partner in partners if group.replica is None and entry.state == OFFLINE else ():
        other = ledger.groups.get(partner.name, NEW_ENTRY)
        if other.wanted == ONLINE:
            order = data_placement.rank_by_history(other, order, nodes.copies.get(partner.name, {}))
    return list(dict.fromkeys(order))


def find_able_nodes(group: Group, nodes: NodeConditions, ledger: Ledger, among: Container[str]) -> Iterator[str]:
    """Yield those of the nodes in `among` that can take the group without displacing another, best first."""
    ranked = (node for node in rank_nodes(group, nodes, ledger) if node in among)
    return (node for node in ranked if constraints.objection(group, node, nodes, ledger) is None)


def _rank_by_policy(group: Group, nodes: NodeConditions, ledger: Ledger) -> Sequence[str]:
    """Return the group's nodes, best first according to its `place` policy. Ties keep the configured order."""
    if group.rules.place == "order" or nodes.load is None:
        return group.nodes
    load = nodes.load.update(ledger.groups)
    order = sorted(group.nodes, key=load.counts.__getitem__)
    if group.rules.uses:
        order.sort(key=load.shares.__getitem__)
    if group.rules.place == "ready":
        faults = {
            node: len(readiness.objections.keys() & load.groups.keys()) for node, readiness in nodes.not_ready.items()
        }
        order.sort(key=lambda node: (load.failures[node] + faults.get(node, 0), load.starting[node]))
    return order


def _count_lost_applications(groups: Sequence[Group], node: str, nodes: NodeConditions) -> tuple[int, int]:
    """Count the applications that would not start on the node: first those that serve, and then all."""
    serving = 0
    total = 0
    for group in groups:
        of_node = nodes.find_start_facts(group.name, node)
        if of_node.fails_here:
            down = nodes.find_owner_facts(group.name).down
            lost = _start_outlook.list_outages(group, of_node, NO_FACTS)
            serving += len(lost.keys() - down)
            total += len(lost)
    return serving, total


def _rank_by_links(order: Sequence[str], entry: GroupEntry, nodes: NodeConditions, ledger: Ledger) -> Sequence[str]:
    """Sort the nodes of a cluster that only a quorum device holds together. None is ruled out.

    A switchover needs a target that the owner can check. Otherwise the fault is more likely on the smaller side.
    """
    if nodes.is_switchover and entry.state != OFFLINE:
        return sorted(order, key=lambda node: nodes.are_separated(node, entry.owner))
    return sorted(order, key=lambda node: sum(nodes.are_separated(node, other) for other in ledger.members))


def choose_node(group: Group, nodes: NodeConditions, ledger: Ledger) -> NodeChoice | None:
    """Choose the target of a pending move if it can still run the group, or else the best node.

    Return None if no node can.
    """
    entry = ledger.groups.get(group.name, NEW_ENTRY)
    if entry.state == OFFLINE and entry.cause.code == codes.FINAL_ROUND_FAILED and entry.owner in nodes.drained:
        # The group could not leave a drained node, where it is better off than offline.
        nodes = constraints.assume_available(nodes, [entry.owner])
    is_named = entry.target in group.nodes and entry.cause.code in (codes.ONLINE_REQUESTED, codes.FAILOVER)
    if entry.state == OFFLINE and is_named:
        nodes = constraints.assume_last_resort(group, nodes)  # an operator or a retry has chosen the node
    if group.pool_group:
        pool = ledger.groups.get(group.pool_group, NEW_ENTRY)
        is_kept = pool.cause.code == codes.STOP_ABORTED and pool.owner == entry.owner and pool.owner in nodes.drained
        if is_kept and entry.state == OFFLINE and entry.cause.code == codes.DRAINED:
            # A drain must not force the stop of a pool that is in use, so the group returns to it.
            nodes = constraints.assume_available(nodes, [pool.owner])
    if entry.state == OFFLINE and nodes.load is not None and not group.rules.is_independent:
        order = rank_nodes(group, nodes, ledger)
        chosen = _choose_with_constraints(group, order, nodes, nodes.load.update(ledger.groups), ledger)
    else:
        best = next(find_able_nodes(group, nodes, ledger, group.nodes), None)
        chosen = None if best is None else NodeChoice(best, _POLICY_REASONS[group.rules.place])
    if chosen is None and entry.state == OFFLINE and group.name not in nodes.blocked_groups:
        # The node may have lacked the same prerequisite when the group last ran there. Only a start can show whether it
        # matters.
        chosen = next(
            (
                NodeChoice(node, msg("the last node where it ran"))
                for node in failure_records.last_resort_nodes(group, entry)
                if constraints.objection(group, node, replace(nodes, last_resort=(group.name, node)), ledger) is None
            ),
            None,
        )
        lenient = constraints.assume_last_resort(group, nodes)
        if chosen is None and lenient is not nodes:
            chosen = choose_node(group, lenient, ledger)
            # No group that has a node gives it up for a start that may fail.
            affected = (*chosen.partners, *chosen.displaced) if chosen else ()
            if any(ledger.groups.get(name, NEW_ENTRY).state != OFFLINE for name in affected):
                return None
    return chosen


def should_wait_for_node(group: Group, chosen: NodeChoice | None, nodes: NodeConditions, ledger: Ledger) -> bool:
    """Return whether the group's first start should wait, because a better node may still join a new cluster."""
    if not nodes.awaited or ledger.groups.get(group.name, NEW_ENTRY).epoch or group.replica is not None:
        return False
    order = rank_nodes(group, nodes, ledger)
    better = order[: order.index(chosen.node)] if chosen and group.rules.place == "order" else order
    automatic = manual_standbys.automatic_nodes(group, ledger.groups.get(group.name, NEW_ENTRY))
    return any(node in nodes.down and node in automatic for node in better)


def list_disruptive_retries(group: Group, nodes: NodeConditions, ledger: Ledger) -> list[NodeChoice]:
    """Return where an unplaced group could start but for its failures, if other groups stopped or moved for it."""
    if nodes.load is None or group.rules.is_independent or constraints.groups_to_wait_for(group, ledger):
        return []
    entry = ledger.groups[group.name]
    order = rank_nodes(group, nodes, ledger)
    cleared = ledger.with_group(group.name, failure_records.clear_failures(entry))
    load = nodes.load.update(cleared.groups)
    choices = [
        _choose_with_constraints(group, [node], nodes, load, cleared)
        for node in order
        if constraints.constraint_objection(group, node, nodes, cleared)
        and not data_placement.is_lossy_failover(entry, node)
    ]
    load.update({**ledger.groups, group.name: entry})
    return [choice for choice in choices if choice is not None]


def _choose_with_constraints(
    group: Group, order: Sequence[str], nodes: NodeConditions, load: LoadIndex, ledger: Ledger
) -> NodeChoice | None:
    """Choose a node for an offline group that has ordering, affinity, anti-affinity or capacity constraints."""
    if constraints.dependency_objection(group, ledger):
        return None
    reason = _POLICY_REASONS[group.rules.place]
    if not group.rules.together:
        return _find_room([group], order, reason, nodes, load, ledger)
    placed = constraints.placed_partners(group, load, ledger)
    if placed:
        owners = {load.entries[partner.name].owner for partner in placed}
        if load.entries[group.name].cause.code == codes.DRAINED:
            # A drain must not force the stop of a partner that is in use, so the group returns to that partner's node.
            in_use = {
                load.entries[partner.name].owner
                for partner in placed
                if load.entries[partner.name].cause.code == codes.STOP_ABORTED
            }
            nodes = constraints.assume_available(nodes, in_use)
        with_partners = _find_room(
            [group],
            [node for node in order if node in owners],
            msg("together with {group}", group=placed[0].name),
            nodes,
            load,
            ledger,
        )
        if with_partners is not None or not _may_displace(group, load) or _has_followed_in_vain(group, placed, load):
            return with_partners
        return _find_room([group, *placed], [node for node in order if node not in owners], reason, nodes, load, ledger)
    partners = [load.groups[name] for name in group.rules.together if load.entries[name].wanted == ONLINE]
    for_all = _find_room([group, *partners], order, reason, nodes, load, ledger) if partners else None
    reserved = {reserved_node(load.entries[partner.name]) for partner in partners} - {None}
    beside = [node for node in order if node in reserved or not reserved]
    return for_all or _find_room([group], beside, reason, nodes, load, ledger)


def _may_displace(group: Group, load: LoadIndex) -> bool:
    """Return whether running groups may be stopped for this one.

    They may not after a configuration change or repeated failures. Only a retry stops them after the latter.
    """
    entry = load.entries[group.name]
    return not entry.reconfigured and len(failure_records.counted_failures(entry)) < 2


def _has_followed_in_vain(group: Group, partners: Sequence[Group], load: LoadIndex) -> bool:
    """Return whether a partner has moved for the group, which keeps failing there. Older failures may have expired."""
    failing = {
        failure.node for failure in failure_records.counted_failures(load.entries[group.name]) if failure.count > 1
    }
    entries = (load.entries[partner.name] for partner in partners)
    return any(entry.cause.code == codes.FOLLOWS_PARTNER and entry.owner in failing for entry in entries)


def _find_room(
    groups: list[Group], order: Sequence[str], reason: str, nodes: NodeConditions, load: LoadIndex, ledger: Ledger
) -> NodeChoice | None:
    """Choose the first node with room for all the groups, or else the node where making room costs least."""
    group = groups[0]
    partners = tuple(partner.name for partner in groups[1:])
    full = []
    for node in order:
        if constraints.node_objection(group, node, nodes, ledger) or (
            partners and constraints.partner_objection(groups[1:], node, nodes, ledger)
        ):
            continue
        if load.objection(groups, node) is None:
            return NodeChoice(node, reason, partners)
        full.append(node)
    below = group.rules.priority if _may_displace(group, load) else 0
    options = []
    for node in full:
        may_stop = load.displaceable_groups(node, below)
        if partners or ledger.maintenance:
            may_stop = [
                name for name in may_stop if name not in partners and find_suspension(ledger.maintenance, name) is None
            ]
        displaced = load.groups_to_displace(groups, node, may_stop) if may_stop else None
        if displaced:
            options.append(
                NodeChoice(
                    node, msg("in place of {displaced}", displaced=", ".join(displaced)), partners, tuple(displaced)
                )
            )
            cost = _displacement_cost(options[-1], load)
            if not cost:
                break
            # Another node can be cheaper only by displacing lower priorities, or fewer groups of this priority.
            below = cost[0] + (len(cost) > 1)
    return min(options, key=lambda option: _displacement_cost(option, load)) if options else None


def _displacement_cost(option: NodeChoice, load: LoadIndex) -> list[int]:
    """Return the priorities of the displaced groups, highest first.

    Costs compare as lists, so the highest priority decides.
    """
    return sorted(
        (load.groups[name].rules.priority for name in option.displaced if not load.is_leaving(name, option.node)),
        reverse=True,
    )
