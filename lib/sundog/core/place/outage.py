"""Which nodes go on when hosts, links or vote holders fail. Pure.

A leader needs a majority of the votes. Every other node needs a network or a serial line to that leader.
"""

from dataclasses import dataclass
from typing import AbstractSet, Iterable, Mapping, Optional

from sundog.config.fields import quoted
from sundog.config.model import Cluster, SerialLink
from sundog.config.sections import paths
from sundog.config.shape import nearest
from sundog.core.ledger.ledger import Ledger
from sundog.core.vote import voters
from sundog.errors import ConfigProblem

UP = "up"
FAILED = "failed"
DOWN = "down"
CUT_OFF = "cut-off"
NO_QUORUM = "no-quorum"


@dataclass(frozen=True)
class Present:
    """Who leads, and what is out of order already."""

    leader: Optional[str] = None
    silent_votes: frozenset[str] = frozenset()
    silent_ways: frozenset[tuple[str, str, str]] = frozenset()  # node, peer, link


@dataclass(frozen=True)
class Outage:
    states: Mapping[str, str]  # by node
    votes: int  # that the best leader has
    needed: int
    of: int
    notes: tuple[str, ...]


def kinds(cluster: Cluster, names: Iterable[str]) -> dict[str, str]:
    """What each name is: node, vote, link, or path (NODE:LINK, NODE:HOLDER). Raises ConfigProblem."""
    known = {
        **dict.fromkeys(cluster.links, "link"),
        **dict.fromkeys(voters.wanted(cluster), "vote"),
        **dict.fromkeys(cluster.nodes, "node"),
    }
    found = {}
    for name in names:
        node, _, way = name.partition(":")
        if name not in known and (node not in cluster.nodes or known.get(way, "node") == "node"):
            near = nearest(name, known)
            raise ConfigProblem(
                f"{quoted(name)} is no host, link or vote holder of this cluster",
                (f"did you mean '{near}'? " if near else "") + f"name one of {', '.join(sorted(known))}"
                ", or one host's path as HOST:LINK",
            )
        found[name] = known.get(name, "path")
    return found


def outage(cluster: Cluster, ledger: Ledger, present: Present, failing: Iterable[str]) -> Outage:
    failed = set(failing)
    joined = [name for name in cluster.nodes if name in ledger.members and ledger.members[name].joined]
    alive = [name for name in joined if name not in failed]
    electorate = ledger.voters or voters.configured(cluster)
    reach = _reach(cluster, alive, failed, present)
    votes = {
        node: sum(
            one in reach[node] if one in cluster.nodes else _works(node, one, failed)
            for one in electorate
            if one not in present.silent_votes
        )
        for node in alive
    }
    needed = voters.majority(electorate)
    able = [node for node in alive if votes[node] >= needed]
    leader = present.leader if present.leader in able else max(able, key=lambda node: len(reach[node]), default=None)
    states = {
        name: FAILED
        if name in failed
        else DOWN
        if name not in joined
        else NO_QUORUM
        if leader is None
        else UP
        if name in reach[leader]
        else CUT_OFF
        for name in cluster.nodes
    }
    notes = []
    if any(states[node] == CUT_OFF for node in able):
        notes.append(
            "both hosts still reach the ping targets: both may carry on, and a group may get two owners"
            if voters.ARBITER in electorate
            else f"either side of the cut could get a majority; this assumes that {leader} leads"
        )
    return Outage(
        states, votes[leader] if leader else max(votes.values(), default=0), needed, len(electorate), tuple(notes)
    )


def _works(node: str, way: str, failed: AbstractSet[str]) -> bool:
    return way not in failed and f"{node}:{way}" not in failed


def _reach(cluster: Cluster, alive: list[str], failed: AbstractSet[str], present: Present) -> dict[str, set[str]]:
    """Node -> the nodes that it exchanges frames with, itself too."""
    lines = [link for link in cluster.links.values() if isinstance(link, SerialLink)]
    links = {
        node: {
            link
            for link in (*paths.seats(cluster, node), *(one.name for one in lines if node in one.devices))
            if _works(node, link, failed)
        }
        for node in alive
    }
    return {
        node: {
            peer
            for peer in alive
            if peer == node
            or any(
                present.silent_ways.isdisjoint({(node, peer, link), (peer, node, link)})
                for link in links[node] & links[peer]
            )
        }
        for node in alive
    }
