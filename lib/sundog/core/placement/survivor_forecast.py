"""Forecasts which nodes stay in the cluster when nodes, links or quorum devices fail.

A leader needs a majority of the votes. Every other node needs a network or a serial line to that leader.
"""

from typing import AbstractSet, Iterable, Mapping, Optional

from sundog.config.fields import quoted
from sundog.config.model import Cluster, SerialLink
from sundog.config.schema_shapes import closest_match
from sundog.config.sections import heartbeat_links
from sundog.core.ledger.ledger import Ledger
from sundog.core.vote import owner_priority, voters
from sundog.errors import ConfigProblem
from sundog.messages import msg
from sundog.records import dataclass

UP = "up"
FAILED = "failed"
DOWN = "down"
CUT_OFF = "cut-off"
NO_QUORUM = "no-quorum"


@dataclass(frozen=True)
class ClusterCondition:
    """The current leader, and the voters and heartbeat paths that have already failed."""

    leader: Optional[str] = None
    silent_voters: frozenset[str] = frozenset()
    silent_paths: frozenset[tuple[str, str, str]] = frozenset()  # node, peer, link


@dataclass(frozen=True)
class OutageForecast:
    """The state of each node after an outage, and the votes that remain."""

    states: Mapping[str, str]  # by node
    votes: int  # the votes that the best-placed leader has
    needed: int
    total: int
    notes: tuple[str, ...]


def classify_names(cluster: Cluster, names: Iterable[str]) -> dict[str, str]:
    """Classify each name as "node", "vote", "link" or "path" (NODE:LINK or NODE:DEVICE).

    Raise ConfigProblem if it is unknown.
    """
    known = {
        **dict.fromkeys(cluster.links, "link"),
        **dict.fromkeys(voters.configured_names(cluster), "vote"),
        **dict.fromkeys(cluster.nodes, "node"),
    }
    kinds_by_name = {}
    for name in names:
        node, _, component = name.partition(":")
        if name not in known and (node not in cluster.nodes or known.get(component, "node") == "node"):
            near = closest_match(name, known)
            raise ConfigProblem(
                msg("{name} is not a node, link or quorum device of this cluster", name=quoted(name)),
                (msg("did you mean '{near}'? ", near=near) if near else "")
                + msg("name one of {known}, or one node's path as NODE:LINK", known=", ".join(sorted(known))),
            )
        kinds_by_name[name] = known.get(name, "path")
    return kinds_by_name


def forecast_outage(
    cluster: Cluster, ledger: Ledger, present: ClusterCondition, failing: Iterable[str]
) -> OutageForecast:
    """Forecast the node states and the quorum if everything in `failing` fails at once."""
    failed = set(failing)
    joined = [name for name in cluster.nodes if name in ledger.members and ledger.members[name].joined]
    alive = [name for name in joined if name not in failed]
    electorate = ledger.voters or voters.configured_set(cluster)
    reach = _reachable_nodes(cluster, alive, failed, present)
    votes = {
        node: sum(
            voter in reach[node]
            if voter in cluster.nodes
            else _is_path_up(node, voter, failed) and cluster.is_attached(node, voter)
            for voter in electorate
            if voter not in present.silent_voters
        )
        for node in alive
    }
    needed = voters.majority(electorate)
    able = [node for node in alive if votes[node] >= needed]
    leader = present.leader if present.leader in able else max(able, key=lambda node: len(reach[node]), default=None)
    owner = owner_priority.find_sole_owner(ledger)
    if owner in able and owner not in reach.get(leader or "", ()) and voters.ARBITER not in electorate:
        leader = owner
    states = {}
    for name in cluster.nodes:
        if name in failed:
            states[name] = FAILED
        elif name not in joined:
            states[name] = DOWN
        elif leader is None:
            states[name] = NO_QUORUM
        else:
            states[name] = UP if name in reach[leader] else CUT_OFF
    notes = []
    if any(states[node] == CUT_OFF for node in able):
        notes.append(
            msg("both nodes still reach the ping targets: a split brain is possible, with a group active on both")
            if voters.ARBITER in electorate
            else msg(
                "either partition could get quorum; this forecast assumes that {leader} is the leader", leader=leader
            )
        )
    return OutageForecast(
        states, votes[leader] if leader else max(votes.values(), default=0), needed, len(electorate), tuple(notes)
    )


def _is_path_up(node: str, component: str, failed: AbstractSet[str]) -> bool:
    return component not in failed and f"{node}:{component}" not in failed


def _reachable_nodes(
    cluster: Cluster, alive: list[str], failed: AbstractSet[str], present: ClusterCondition
) -> dict[str, set[str]]:
    """Return, for each node, the nodes with which it can exchange frames, including itself."""
    lines = [link for link in cluster.links.values() if isinstance(link, SerialLink)]
    links = {
        node: {
            link
            for link in (
                *heartbeat_links.lan_endpoints(cluster, node),
                *(line.name for line in lines if node in line.devices),
            )
            if _is_path_up(node, link, failed)
        }
        for node in alive
    }
    return {
        node: {
            peer
            for peer in alive
            if peer == node
            or any(
                present.silent_paths.isdisjoint({(node, peer, link), (peer, node, link)})
                for link in links[node] & links[peer]
            )
        }
        for node in alive
    }
