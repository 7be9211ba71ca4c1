"""Decides which voters a cluster can do without (claims 140 and 142 of docs/developer/timing.md).

Four votes tolerate one failure, as three do. Every majority of the four also contains a majority of any three of them.
An even set can therefore set the vote of a silent voter aside, which lets it survive one more failure and loses
nothing if that voter returns. An odd set has no vote to spare.

The leader, `sundog check` and `sundog simulate` all ask here.
"""

from collections.abc import Collection

from sundog.config.model import Cluster, DiskHolder
from sundog.config.sections import ping_tie_breaker


def list_dispensable(cluster: Cluster, voters: Collection[str]) -> list[str]:
    """Return those of the voters whose vote may be set aside while they are silent, one at a time."""
    if len(voters) % 2 or len(voters) < 4 or ping_tie_breaker.NAME in voters:
        return []
    halves = [side for side in _list_sides(cluster, voters) if 2 * len(side) == len(voters)]
    return [name for name in sorted(voters) if all(name in half for half in halves)]


def _list_sides(cluster: Cluster, voters: Collection[str]) -> list[set[str]]:
    """Return the sets of voters that must not gain a majority of their own."""
    sides = [
        {name for name in voters if name in nodes or cluster.device_sites.get(name) == site}
        for site, nodes in cluster.sites.items()
        if len(cluster.sites) > 1
    ]
    voting_nodes = [name for name in voters if name in cluster.nodes]
    if len(voting_nodes) > 3:
        # A leader that has lost its networks still reaches the disks, and would exclude two or more healthy nodes.
        disks = {name for name in voters if isinstance(cluster.holders.get(name), DiskHolder)}
        sides += [{node, *disks} for node in voting_nodes]
    return sides
