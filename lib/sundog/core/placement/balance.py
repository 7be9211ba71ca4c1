"""Plans the switchovers that fix violated constraints and balance the load.

Each move is possible once the previous ones are done, and no group moves twice. Groups with `uses` are balanced by the
share of capacity in use, and the others by their number. A group with automatic failback is not moved for balance.
"""

from dataclasses import replace

from sundog.config.model import Cluster, Group
from sundog.core.ledger.ledger import ONLINE, Ledger
from sundog.core.ledger.maintenance import find_suspension
from sundog.core.placement import constraints, group_placement
from sundog.core.placement.constraints import NodeConditions
from sundog.core.placement.node_load import LoadIndex
from sundog.messages import msg
from sundog.records import dataclass


@dataclass(frozen=True)
class PlannedMove:
    """One switchover of a group and its affinity partners."""

    group: str
    partners: tuple[str, ...]
    source: str
    target: str
    reason: str


def plan_moves(cluster: Cluster, nodes: NodeConditions, ledger: Ledger) -> tuple[list[PlannedMove], Ledger]:
    """Return the moves in order, and the ledger as it would be after them."""
    balancer = _Balancer(cluster, nodes, ledger)
    for group in sorted(cluster.groups.values(), key=lambda group: group.rules.priority):
        balancer.fix_violation(group)
    for sized in (True, False):
        while balancer.balance_once(sized):
            pass
    return balancer.moves, balancer.ledger


class _Balancer:
    def __init__(self, cluster: Cluster, nodes: NodeConditions, ledger: Ledger) -> None:
        self._load = LoadIndex(cluster).update(ledger.groups)
        self._nodes = replace(constraints.assume_switchover(nodes), load=self._load)
        self.ledger = replace(ledger, groups=self._load.entries)
        self.moves: list[PlannedMove] = []
        self._unmoved: set[str] = {
            name
            for name, entry in self._load.entries.items()
            if entry.state == ONLINE
            and find_suspension(ledger.maintenance, name) is None
            and not constraints.is_owner_lost(entry, ledger)
        }

    def _with_partners(self, group: Group) -> list[Group]:
        """Return the group and its running affinity partners, or an empty list if one of them may not move."""
        unit = [group, *constraints.placed_partners(group, self._load, self.ledger)]
        return unit if all(member.name in self._unmoved for member in unit) else []

    def fix_violation(self, group: Group) -> None:
        """Plan a move for a group that violates a constraint where it runs, if another node can run it."""
        reason = constraints.violated_constraint(group, self._load)
        unit = self._with_partners(group)
        if reason and unit:
            owners = {self._load.entries[member.name].owner for member in unit}
            targets = group_placement.find_targets(group, self._nodes, self.ledger)
            target = min(targets, key=lambda node: node not in owners, default=None)
            if target is not None:
                self._move(unit, target, reason)

    def balance_once(self, sized: bool) -> bool:
        """Plan one move from the fullest possible source to the emptiest possible target.

        Return False if there is none.
        """
        load = self._load
        level = {node: load.shares[node] if sized else float(len(load.groups_on[node])) for node in load.groups_on}
        order = sorted((node for node in level if node not in self._nodes.down), key=level.__getitem__)
        for source in reversed(order):
            units = self._movable(source, sized)
            for target in order[: order.index(source)] if units else ():
                unit = self._choose_best(units, source, target, sized, level[source])
                if unit is not None:
                    self._move(
                        unit,
                        target,
                        msg("{source} carries more load", source=source)
                        if sized
                        else msg("{source} carries more groups", source=source),
                    )
                    return True
        return False

    def _movable(self, source: str, sized: bool) -> list[list[Group]]:
        here = self._load.groups_on[source]
        units = (self._with_partners(self._load.groups[name]) for name in sorted(here & self._unmoved))
        return [
            unit
            for unit in units
            if unit
            and sized == any(member.rules.uses for member in unit)
            and not any(member.pool_group or member.pool_users for member in unit)
            and all(member.failback == "manual" and member.name in here for member in unit)
        ]

    def _choose_best(
        self, units: list[list[Group]], source: str, target: str, sized: bool, level: float
    ) -> list[Group] | None:
        """Choose the groups whose move minimises the higher load of the two nodes. Ties go to the lowest priority."""
        load = self._load
        options = []
        for number, unit in enumerate(units):
            if sized:
                peak = max(
                    load.share(source, load.projected_usage(source, going=[member.name for member in unit])),
                    load.share(target, load.projected_usage(target, unit)),
                )
            else:
                peak = max(len(load.groups_on[source]) - len(unit), len(load.groups_on[target]) + len(unit))
            if peak < level:
                options.append((peak, unit[0].rules.priority, number))
        return next(
            (units[number] for _, _, number in sorted(options) if self._can_run(target, units[number][0])), None
        )

    def _can_run(self, node: str, group: Group) -> bool:
        is_separated = self._nodes.are_separated(node, self._load.entries[group.name].owner)
        return not is_separated and constraints.objection(group, node, self._nodes, self.ledger) is None

    def _move(self, unit: list[Group], target: str, reason: str) -> None:
        entries = self._load.entries
        first, *partners = names = [member.name for member in unit if entries[member.name].owner != target]
        self.moves.append(PlannedMove(first, tuple(partners), entries[first].owner or "", target, reason))
        for name in names:
            self._unmoved.discard(name)
            self._load.put(name, replace(entries[name], owner=target))
