"""Keeps the leader at the site where a slow or broken WAN does least harm.

Every lease passes through the leader and a majority of the voters. If one site has a majority by itself, a leader there
needs no WAN. Otherwise the leader's side keeps the quorum in a cut, so the leader belongs where most groups run.
A site that cannot see a quorum disk comes last, because a leader there could neither use nor readmit that vote.

The nodes of that site become candidates first, and a leader elsewhere steps aside when the cluster is at rest. These
rules only choose who tries to lead, so safety does not depend on them.

With or without sites, a node that has only the quorum disk left makes way in the same manner.
"""

from collections import Counter
from collections.abc import Collection, Iterable

from sundog.config.model import Cluster
from sundog.core.ledger.ledger import OFFLINE, ONLINE, Ledger
from sundog.core.messages.frames import LostNetwork
from sundog.core.vote import site_votes, voters

_REST_TIMEOUTS = 5  # timeouts for which the cluster must be at rest before a remote leader steps aside
_STRANDED_TIMEOUTS = 2  # the same for a stranded leader; the long leases that cover the election have begun by then


def remote_nodes(cluster: Cluster, ledger: Ledger) -> frozenset[str]:
    """Return the nodes outside the sites at which the leader should be."""
    if len(cluster.sites) < 2:
        return frozenset()
    site_of = {**cluster.device_sites, **{name: node.site for name, node in cluster.nodes.items()}}
    wanted = dict.fromkeys(site_votes.wanted_names(cluster, ledger), voters.ANY_STORE)
    electorate = ledger.voters or wanted
    votes = Counter(site_of.get(voter) for voter in wanted)
    groups = Counter(
        site_of.get(entry.origin or entry.owner or "")
        for name, entry in ledger.groups.items()
        if entry.wanted == ONLINE and name in cluster.groups
    )
    ranks = {
        site: (
            any(node in electorate for node in nodes),
            all(cluster.is_attached(nodes[0], device) for device in cluster.holders if device in wanted),
            votes[site] >= voters.majority(wanted),
            groups[site],
        )
        for site, nodes in cluster.sites.items()
    }
    best = max(ranks.values())
    return frozenset(name for name, node in cluster.nodes.items() if ranks[node.site] < best)


def is_excluding_nodes(ledger: Ledger, lost: Collection[LostNetwork], remote: Collection[str]) -> bool:
    """Return whether a node may be evicted only because the leader has lost a network that another voter reaches."""
    successors = _find_successors(ledger, (node for loss in lost for node in loss.better_nodes), remote)
    return bool(successors) and not all(member.joined for member in ledger.members.values())


def is_stranded(ledger: Ledger, better_nodes: Iterable[str], remote: Collection[str], relayed: Iterable[str]) -> bool:
    """Return whether this node hears a voter only through a device, although that voter has the better network.

    As the leader it could reach no fence device, and every lease would rest on the quorum device. A pair gains nothing
    by a change of leader.
    """
    return len(ledger.members) > 2 and not _find_successors(ledger, better_nodes, remote).isdisjoint(relayed)


def _find_successors(ledger: Ledger, better_nodes: Iterable[str], remote: Collection[str]) -> set[str]:
    return {node for node in better_nodes if node in ledger.admitted_voters and node not in remote}


def is_at_rest(cluster: Cluster, ledger: Ledger, responding: Collection[str]) -> bool:
    """Return whether an election would interrupt nothing, and every voting node could take part in it."""
    return (
        not (ledger.next_voters or ledger.detached or cluster.arbiter)
        and all(voter in responding for voter in ledger.voters if voter in cluster.nodes)
        and all(
            entry.state in (ONLINE, OFFLINE) and not (entry.target or entry.restarter or entry.probation)
            for entry in ledger.groups.values()
        )
    )


class HandoverTimer:
    """Times the rest after which a remote leader steps aside. The wait doubles whenever no other node takes over."""

    def __init__(self) -> None:
        self._disturbed_at = float("inf")
        self._attempts = 0

    def is_due(
        self, now: float, is_wanted: bool, has_other_leader: bool, timeout_s: float, is_stranded: bool = False
    ) -> bool:
        """Return whether to step aside now. Call this once per heartbeat interval."""
        if has_other_leader:
            self._attempts = 0
        self._disturbed_at = min(now, self._disturbed_at) if is_wanted else now
        timeouts = _STRANDED_TIMEOUTS if is_stranded else _REST_TIMEOUTS
        if now < self._disturbed_at + (timeouts << self._attempts) * timeout_s:
            return False
        self._attempts += 1
        return True
