"""The moves that mend broken rules and even out the load. Pure.

Each move is possible once those before it are done, and no group moves twice. Groups with `uses` are balanced by the
share of capacity in use, the others by their number. A group that fails back keeps its node.
"""

from dataclasses import dataclass, replace
from typing import Optional

from sundog.config.model import Cluster, Group
from sundog.core.group import objections, placement
from sundog.core.group.load import Load
from sundog.core.group.objections import Nodes
from sundog.core.ledger.ledger import ONLINE, Ledger
from sundog.core.ledger.upkeep import suspended


@dataclass(frozen=True)
class Move:
    group: str
    partners: tuple[str, ...]
    source: str
    target: str
    why: str


def plan(cluster: Cluster, nodes: Nodes, ledger: Ledger) -> tuple[list[Move], Ledger]:
    """The moves in order, and the ledger after them."""
    balancer = _Balancer(cluster, nodes, ledger)
    for group in sorted(cluster.groups.values(), key=lambda group: group.rules.priority):
        balancer.mend(group)
    for sized in (True, False):
        while balancer.even_out(sized):
            pass
    return balancer.moves, balancer.ledger


class _Balancer:
    def __init__(self, cluster: Cluster, nodes: Nodes, ledger: Ledger) -> None:
        self._load = Load(cluster).follow(ledger.groups)
        self._nodes = replace(nodes, load=self._load)
        self.ledger = replace(ledger, groups=self._load.entries)
        self.moves: list[Move] = []
        self._free: set[str] = {
            name
            for name, entry in self._load.entries.items()
            if entry.state == ONLINE
            and suspended(ledger.upkeep, name) is None
            and not objections.is_lost(entry, ledger)
        }

    def _party(self, group: Group) -> list[Group]:
        """The group and its running partners; empty if one of them may not move."""
        party = [group, *objections.placed_partners(group, self._load, self.ledger)]
        return party if all(one.name in self._free for one in party) else []

    def mend(self, group: Group) -> None:
        why = objections.misplaced(group, self._load)
        party = self._party(group)
        if why and party:
            hosts = {self._load.entries[one.name].owner for one in party}
            others = sorted(placement.others(group, self._nodes, self.ledger), key=lambda node: node not in hosts)
            target = next((node for node in others if self._takes(node, group)), None)
            if target is not None:
                self._move(party, target, why)

    def even_out(self, sized: bool) -> bool:
        """One move from the fullest node that can give to the emptiest that can take; False if there is none."""
        load = self._load
        level = {node: load.shares[node] if sized else float(len(load.on[node])) for node in load.on}
        order = sorted((node for node in level if node not in self._nodes.down), key=level.__getitem__)
        for source in reversed(order):
            parties = self._movable(source, sized)
            for target in order[: order.index(source)] if parties else ():
                party = self._best(parties, source, target, sized, level[source])
                if party is not None:
                    self._move(party, target, f"{source} carries {'more load' if sized else 'more groups'}")
                    return True
        return False

    def _movable(self, source: str, sized: bool) -> list[list[Group]]:
        here = self._load.on[source]
        parties = (self._party(self._load.groups[name]) for name in sorted(here & self._free))
        return [
            party
            for party in parties
            if party
            and sized == any(one.rules.uses for one in party)
            and all(one.failback == "manual" and one.name in here for one in party)
        ]

    def _best(
        self, parties: list[list[Group]], source: str, target: str, sized: bool, level: float
    ) -> Optional[list[Group]]:
        """The one that leaves the fuller of both nodes least full; among equals that of the lowest priority."""
        load = self._load
        options = []
        for number, party in enumerate(parties):
            if sized:
                peak = max(
                    load.share(source, load.using(source, going=[one.name for one in party])),
                    load.share(target, load.using(target, party)),
                )
            else:
                peak = max(len(load.on[source]) - len(party), len(load.on[target]) + len(party))
            if peak < level:
                options.append((peak, party[0].rules.priority, number))
        return next(
            (parties[number] for _, _, number in sorted(options) if self._takes(target, parties[number][0])), None
        )

    def _takes(self, node: str, group: Group) -> bool:
        return objections.objection(group, node, self._nodes, self.ledger) is None

    def _move(self, party: list[Group], target: str, why: str) -> None:
        entries = self._load.entries
        first, *partners = names = [one.name for one in party if entries[one.name].owner != target]
        self.moves.append(Move(first, tuple(partners), entries[first].owner or "", target, why))
        for name in names:
            self._free.discard(name)
            self._load.put(name, replace(entries[name], owner=target))
