"""Computes the load of each node from the ledger, and checks capacity and anti-affinity.

A group counts on its owner until its stop is confirmed. It also counts on the node to which it is moving.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence

from sundog.config.model import Cluster, Group
from sundog.core.cause import codes
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE, STARTING, STOP_FAILED, STOPPING, GroupEntry
from sundog.messages import msg

_DIGITS = 3  # amounts have at most this many decimals, so rounding keeps sums exact
_TOLERANCE = 1e-4


def reserved_node(entry: GroupEntry) -> str | None:
    """Return the node that reserves capacity for a group that is moving or restarting, or None."""
    if entry.restarter:
        return entry.owner
    is_moving = entry.state == STOPPING or (entry.state == OFFLINE and entry.cause.code not in codes.UNPLACED)
    return entry.target if is_moving and entry.wanted == ONLINE else None


class LoadIndex:
    """An index of the ledger's groups by node. Without it, placing one group would have to read all the others."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.groups = cluster.groups
        self.capacity = {name: node.capacity for name, node in cluster.nodes.items()}
        self.groups_on: dict[str, set[str]] = {name: set() for name in cluster.nodes}
        self.used: dict[str, dict[str, float]] = {name: {} for name in cluster.nodes}
        self.shares = dict.fromkeys(cluster.nodes, 0.0)
        self.counts = dict.fromkeys(cluster.nodes, 0)
        self.starting = dict.fromkeys(cluster.nodes, 0)
        self.failures = dict.fromkeys(cluster.nodes, 0)
        self.entries: dict[str, GroupEntry] = dict.fromkeys(cluster.groups, NEW_ENTRY)
        self._indexed_entries: Mapping[str, GroupEntry] = self.entries
        self._displaceable_cache: dict[str, dict[int, list[str]]] = {}
        self._total_demand: dict[str, float] = {}

    def update(self, entries: Mapping[str, GroupEntry]) -> "LoadIndex":
        """Bring the index up to date with a ledger's groups, and return it."""
        if entries is not self._indexed_entries and entries is not self.entries:
            for name in self.groups:
                if entries.get(name, NEW_ENTRY) is not self.entries[name]:
                    self.put(name, entries.get(name, NEW_ENTRY))
            self._indexed_entries = entries
        return self

    def put(self, name: str, entry: GroupEntry) -> None:
        """Replace the entry of one group in the index."""
        self._count(name, self.entries[name], -1)
        self._count(name, entry, 1)
        self.entries[name], self._indexed_entries = entry, self.entries

    def _count(self, name: str, entry: GroupEntry, sign: int) -> None:
        """Add a group to the totals of its nodes if `sign` is 1, or subtract it if `sign` is -1."""
        for failure in entry.failures:
            if failure.node in self.failures:
                self.failures[failure.node] += sign
        if entry.state == OFFLINE and entry.target is None and not entry.restarter:
            return
        for node in {None if entry.state == OFFLINE else entry.owner, reserved_node(entry)}:
            if node is None or node not in self.groups_on:
                continue
            if sign > 0:
                self.groups_on[node].add(name)
            else:
                self.groups_on[node].discard(name)
            self.counts[node] += sign
            self._displaceable_cache.pop(node, None)
            if entry.state == STARTING or node == entry.target:
                self.starting[node] += sign
            used = self.used[node]
            for unit, amount in self.groups[name].rules.uses.items():
                used[unit] = round(used.get(unit, 0.0) + sign * amount, _DIGITS)
            self.shares[node] = self.share(node, used)

    def share(self, node: str, amounts: Mapping[str, float]) -> float:
        """Return the largest fraction of the node's capacity that these amounts take in any unit."""
        capacity = self.capacity[node]
        largest = 0.0
        for unit, amount in amounts.items():
            part = amount and amount / (capacity.get(unit) or self._total(unit))
            if part > largest:
                largest = part
        return largest

    def _total(self, unit: str) -> float:
        """Return the demand of all groups in this unit. It stands in for the capacity of a node that has no limit."""
        if unit not in self._total_demand:
            self._total_demand[unit] = sum(group.rules.uses.get(unit, 0.0) for group in self.groups.values())
        return self._total_demand[unit]

    def projected_usage(self, node: str, coming: Iterable[Group] = (), going: Iterable[str] = ()) -> dict[str, float]:
        """Return the node's usage after the `coming` groups have arrived and the `going` groups have left."""
        used = dict(self.used[node])
        here = self.groups_on[node]
        changes = [(group, 1) for group in coming if group.name not in here] + [
            (self.groups[name], -1) for name in going
        ]
        for group, sign in changes:
            for unit, amount in group.rules.uses.items():
                used[unit] = round(used.get(unit, 0.0) + sign * amount, _DIGITS)
        return used

    def objection(self, coming: Sequence[Group], node: str, going: Collection[str] = ()) -> str | None:
        """Return the reason why these groups cannot all run on the node after the `going` groups have left, or None."""
        for group in coming:
            for other in group.rules.apart:
                if other in self.groups_on[node] and other not in going:
                    return msg("{other} runs there, and has anti-affinity with {group}", other=other, group=group.name)
        for unit, free in self._spare(coming, node, going).items():
            if free < -_TOLERANCE:
                return msg("not enough {unit} is free", unit=unit)
        return None

    def _spare(self, coming: Sequence[Group], node: str, going: Collection[str]) -> dict[str, float]:
        """Return the capacity that would remain in each limited unit that the coming groups use."""
        capacity = self.capacity[node]
        used = self.used[node]
        spare: dict[str, float] = {}
        for group in coming:
            counted = group.name in self.groups_on[node]
            for unit, amount in group.rules.uses.items():
                if unit in capacity:
                    spare[unit] = spare.get(unit, capacity[unit] - used.get(unit, 0.0)) - (0.0 if counted else amount)
        for name in going:
            for unit, amount in self.groups[name].rules.uses.items():
                if unit in spare:
                    spare[unit] += amount
        return spare

    def groups_to_displace(self, coming: Sequence[Group], node: str, may_stop: Collection[str]) -> list[str] | None:
        """Return the groups that must leave the node so that the coming groups fit, or None if that is not possible.

        Groups that are already stopping are chosen first, then those with the lowest priority. No group is displaced
        unnecessarily.
        """
        if self.objection(coming, node, may_stop) is not None:
            return None
        apart = {name for group in coming for name in group.rules.apart}
        spare = self._spare(coming, node, may_stop)
        going = []
        for name in sorted(may_stop, key=lambda name: self._keep_rank(name, node), reverse=True):
            uses = self.groups[name].rules.uses
            if_it_stays = {unit: free - uses.get(unit, 0.0) for unit, free in spare.items()}
            if name in apart or (spare and min(if_it_stays.values()) < -_TOLERANCE):
                going.append(name)
            else:
                spare = if_it_stays
        return going

    def displaceable_groups(self, node: str, priority: int) -> list[str]:
        """Return the groups on the node that are already leaving, or that have a lower priority and can be stopped."""
        cache = self._displaceable_cache.setdefault(node, {})
        if priority not in cache:
            cache[priority] = [
                name
                for name in self.groups_on[node]
                if self.is_leaving(name, node)
                or (self.groups[name].rules.priority < priority and self.entries[name].state != STOP_FAILED)
            ]
        return cache[priority]

    def _keep_rank(self, name: str, node: str) -> tuple[bool, int, str]:
        """Return a sort key that is higher for a group that should rather stay on the node."""
        return not self.is_leaving(name, node), self.groups[name].rules.priority, name

    def is_leaving(self, name: str, node: str) -> bool:
        """Return whether the group is stopping on the node and will not start there again."""
        entry = self.entries[name]
        return entry.state == STOPPING and entry.owner == node and entry.target != node and not entry.restarter
