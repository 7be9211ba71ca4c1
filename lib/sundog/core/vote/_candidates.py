"""Says which nodes stand for election, so that an election and its forecast agree."""

from math import inf
from typing import Iterable

from sundog.config.model import Cluster
from sundog.core.ledger.ledger import Ledger
from sundog.core.vote import election_staggering, leader_sites, site_votes, voters


def find_voter_names(cluster: Cluster, ledger: Ledger, sets: Iterable[voters.VoterSet]) -> set[str]:
    """Return the nodes and devices that have a vote in these sets or in the configuration, or are to get one."""
    return {*voters.configured_names(cluster), *site_votes.wanted_names(cluster, ledger)}.union(*sets)


def find_barred_nodes(cluster: Cluster, ledger: Ledger) -> set[str]:
    """Return the nodes that never become candidates, even if no other node reaches a majority."""
    sets = voters.active_sets(ledger, voters.configured_set(cluster))
    voting = find_voter_names(cluster, ledger, sets).intersection(cluster.nodes)
    needs_node = voters.is_any_required(sets, cluster.nodes)
    remote = leader_sites.remote_nodes(cluster, ledger)
    return {
        node
        for node in remote
        if election_staggering.stagger_fraction(node, cluster.nodes, voting, needs_node, remote) == inf
    }
