"""Where groups end up if every start and stop succeeds. Pure; the decisions are the leader's own (decide.py)."""

from dataclasses import replace
from typing import Mapping, Optional

from sundog.config.model import Cluster
from sundog.core.group.objections import Nodes
from sundog.core.ledger.ledger import NEW, OFFLINE, ONLINE, STARTING, STOPPING, GroupState, Ledger, Member
from sundog.core.place import decide, manual

_DONE: dict[GroupState, GroupState] = {STARTING: ONLINE, STOPPING: OFFLINE}


def settled(cluster: Cluster, ledger: Optional[Ledger] = None, down: Optional[Mapping[str, str]] = None) -> Ledger:
    """The ledger at rest; by default that of a new cluster with all its nodes."""
    return played(cluster, Nodes(down or {}), ledger or Ledger())[0]


def played(cluster: Cluster, nodes: Nodes, ledger: Ledger) -> tuple[Ledger, dict[str, str]]:
    """The ledger at rest, and the reason for each group that was decided on."""
    ledger, stopped, placed = played_in_steps(cluster, nodes, ledger)
    both = {name: f"{reason}; {placed[name]}" for name, reason in stopped.items() if name in placed}
    return ledger, {**placed, **both}


def played_in_steps(cluster: Cluster, nodes: Nodes, ledger: Ledger) -> tuple[Ledger, dict[str, str], dict[str, str]]:
    """The ledger at rest, why groups have stopped on the way, and why they are where they end up."""
    members = {name: ledger.members.get(name, Member("", 0, "")) for name in cluster.nodes}
    entries = {name: ledger.groups.get(name, NEW) for name in cluster.groups}
    ledger = manual.held_back(cluster, replace(ledger, members=members, groups=entries), set())
    stopped: dict[str, str] = {}
    placed: dict[str, str] = {}
    for _ in range(4 * len(entries) + 2):
        before = ledger
        ledger = ledger.with_groups(
            {
                name: replace(entry, state=_DONE[entry.state])
                for name, entry in ledger.groups.items()
                if entry.state in _DONE
            }
        )
        decisions = decide.decide(cluster, nodes, ledger, {})
        for name, one in decisions.items():
            if one.entry.state == STOPPING:
                stopped[name] = one.reason
            elif one.entry.state != STARTING or one.entry.owner != ledger.groups[name].target or name not in placed:
                placed[name] = one.reason  # a start on a reserved node keeps the reason of the reservation
        ledger = ledger.with_groups({name: one.entry for name, one in decisions.items()})
        if ledger.groups == before.groups:
            break
    return ledger, stopped, placed
