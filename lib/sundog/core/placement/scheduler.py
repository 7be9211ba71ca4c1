"""Decides where each offline group that should be online starts. The leader and the forecasts use the same function.

Groups are placed in order of priority, then in dependency order (`after`), then those with the fewest nodes first, and
then the largest first. A group that must wait for a dependency, a displaced group or a final round reserves its node in
the meantime.
"""

from collections.abc import Mapping
from dataclasses import replace

from sundog.config.model import Cluster, Group
from sundog.core.cause import codes, sentences
from sundog.core.cause.codes import Cause
from sundog.core.ledger import state_change_causes
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE, GroupEntry, Ledger
from sundog.core.placement import constraints, group_placement, manual_standbys, pool_ties, ranking, state_transitions
from sundog.core.placement.constraints import NodeConditions
from sundog.core.placement.node_load import LoadIndex
from sundog.core.recovery import _host_losses
from sundog.core.replica import data_placement
from sundog.messages import msg
from sundog.records import dataclass


@dataclass(frozen=True)
class PlacementDecision:
    """A group's next entry in the ledger. `reason` says why this node was chosen, or why none was."""

    entry: GroupEntry
    reason: str


def groups_to_place(cluster: Cluster, ledger: Ledger) -> list[Group]:
    """Return the groups that are offline and should be online."""
    entries = ((group, ledger.groups.get(name, NEW_ENTRY)) for name, group in cluster.groups.items())
    return [group for group, entry in entries if entry.state == OFFLINE and entry.wanted == ONLINE]


def place_groups(
    cluster: Cluster, nodes: NodeConditions, ledger: Ledger, barred: Mapping[str, Cause]
) -> dict[str, PlacementDecision]:
    """Return a decision for each group that needs a node, and for each group that must stop because of one.

    `barred` maps each group that must not start anywhere to the cause.
    """
    placer = _Placer(cluster, nodes, ledger, barred)
    for group in sorted(groups_to_place(cluster, ledger), key=placer.sort_key):
        placer.place(group)
    return placer.decisions


def assign_group(
    cluster: Cluster, nodes: NodeConditions, ledger: Ledger, group: Group, chosen: ranking.NodeChoice
) -> dict[str, PlacementDecision]:
    """Return the decisions that bring one offline group to a node that the caller has chosen."""
    placer = _Placer(cluster, nodes, ledger, {})
    placer.assign(group, chosen)
    return placer.decisions


class _Placer:
    """Places groups one by one.

    Each decision goes into a private copy of the ledger, so that later ones take it into account.
    """

    def __init__(self, cluster: Cluster, nodes: NodeConditions, ledger: Ledger, barred: Mapping[str, Cause]) -> None:
        self.decisions: dict[str, PlacementDecision] = {}
        self._load = LoadIndex(cluster).update(ledger.groups)
        held = {name: state_change_causes.render_unplaced(cause) for name, cause in barred.items()}
        self._nodes = replace(nodes, load=self._load, blocked_groups={**nodes.blocked_groups, **held})
        self._ledger = replace(ledger, groups=self._load.entries)
        self._barred = barred
        self._original_entries = ledger.groups

    def sort_key(self, group: Group) -> tuple[bool, int, int, int, float]:
        rules = group.rules
        return (
            self._needs_last_resort(group),
            -rules.priority,
            rules.depth,
            len(group.nodes),
            -self._load.share(group.nodes[0], rules.uses),
        )

    def _needs_last_resort(self, group: Group) -> bool:
        """Return whether only an unchecked node is left. Such a group must not take what another was promised."""
        if constraints.assume_last_resort(group, self._nodes) is self._nodes:
            return False
        return ranking.choose_node(group, replace(self._nodes, tries_unchecked=False), self._ledger) is None

    def place(self, group: Group) -> None:
        name = group.name
        nodes = self._nodes
        ledger = self._ledger
        entry = ledger.groups[name]
        chosen = ranking.choose_node(group, nodes, ledger)
        if name in self._barred:
            self._mark_unplaced(name, self._barred[name])
        elif group.pool_group and pool_ties.is_stopped_with_pool(group, ledger):
            self._put(name, entry, entry.reason)
        elif chosen is not None and not ranking.should_wait_for_node(group, chosen, nodes, ledger):
            newcomers = (node for node in nodes.newcomers if not manual_standbys.is_manual_standby(group, entry, node))
            if not data_placement.awaits_standby_report(entry, chosen.node, nodes.copies.get(name, {}), newcomers):
                self.assign(group, chosen)
        elif entry.cause.code == codes.DEPENDENCY_OFFLINE and constraints.dependency_objection(group, ledger):
            self._put(
                name, replace(entry, target=None), entry.reason
            )  # an operator caused this, so it is not an incident
        elif entry.epoch or not nodes.awaited:
            objection = (
                constraints.dependency_objection(group, ledger)
                or group_placement.evaluate_nodes(group, None, nodes, ledger).reasons
            )
            self._mark_unplaced(name, Cause(codes.NO_NODE, detail=objection))

    def _mark_unplaced(self, name: str, cause: Cause) -> None:
        self._put(
            name,
            replace(self._ledger.groups[name], waits_for=()).with_causes(cause),
            state_change_causes.render_unplaced(cause),
        )

    def assign(self, group: Group, chosen: ranking.NodeChoice) -> None:
        """Stop the displaced groups and move the partners. Start the group, or reserve the node if it must wait."""
        entries = self._ledger.groups
        node = chosen.node
        leaving = [name for name in chosen.displaced if entries[name].state != OFFLINE and entries[name].owner == node]
        for name in chosen.displaced:
            if not self._load.is_leaving(name, node):
                self._stop(name, Cause(codes.DISPLACED, group=group.name), None)
        for name in chosen.partners:
            original = self._original_entries.get(name, NEW_ENTRY)
            if original.state == OFFLINE:
                # Withdraw any start that was decided earlier in this round. No node has learned of it yet.
                waiting = entries[name] if entries[name].state == OFFLINE else original
                self._put(
                    name,
                    _reserve_node(self._redirected(name, waiting, node), node),
                    msg("together with {group}", group=group.name),
                )
            elif not constraints.is_owner_lost(entries[name], self._ledger):
                self._stop(name, Cause(codes.FOLLOWS_PARTNER, group=group.name), node)
        if node in group.pool_nodes:
            pool = entries[group.pool_group]
            if pool.state == ONLINE and pool.owner != node and not constraints.is_owner_lost(pool, self._ledger):
                self._stop(group.pool_group, Cause(codes.FOLLOWS_PARTNER, group=group.name), node)
        entry = self._redirected(group.name, entries[group.name], node)
        waits_for = (
            *constraints.groups_to_wait_for(group, self._ledger),
            *pool_ties.start_waits_for(group, node, self._ledger),
            *leaving,
        )
        waits_for += tuple(
            name for name in _host_losses.list_awaited_partners(group, self._ledger) if name not in waits_for
        )
        if waits_for or data_placement.awaits_final(entry, node) or data_placement.awaits_source(entry, node):
            entry = replace(_reserve_node(entry, node), waits_for=waits_for)
        else:
            boot_id = self._ledger.members[node].boot_id
            entry = manual_standbys.with_origin(group, entry)
            entry = state_transitions.begin_start(
                entry, node, boot_id, state_change_causes.start_causes(entry, node), group.holds
            )
        self._put(group.name, entry, chosen.reason)

    def _redirected(self, name: str, entry: GroupEntry, node: str) -> GroupEntry:
        """Return the entry of a group that goes to `node`.

        If its target was another node, add the reason for the diversion.
        """
        if entry.target in (None, node) or _is_outdated(entry):
            return entry
        objection = constraints.objection(self._load.groups[name], entry.target or "", self._nodes, self._ledger)
        if objection is None and data_placement.is_lossy_failover(entry, entry.target or ""):
            objection = msg("its copy may be older than that of {node}", node=node)
        return entry.with_causes(
            *state_change_causes.diverted_causes(entry, objection or msg("an affinity partner cannot run there"))
        )

    def _stop(self, name: str, cause: Cause, target: str | None) -> None:
        self._put(
            name, state_transitions.begin_stop(self._ledger.groups[name], cause, target), sentences.render_cause(cause)
        )

    def _put(self, name: str, entry: GroupEntry, reason: str) -> None:
        self._load.put(name, entry)
        self.decisions[name] = PlacementDecision(entry, reason)


def _reserve_node(entry: GroupEntry, node: str) -> GroupEntry:
    reserving = replace(entry, target=node)
    return reserving.with_causes(*state_change_causes.start_causes(entry, node)) if _is_outdated(entry) else reserving


def _is_outdated(entry: GroupEntry) -> bool:
    """Return whether the entry's cause stops being true once the group has a node."""
    return entry.cause.code in codes.NEVER_STARTED or entry.cause.code in codes.WITHOUT_NODE
