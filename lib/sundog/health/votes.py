"""Counts the votes that are present, for the status and for the diagnosis of a lost quorum."""

from collections.abc import Sequence
from typing import NamedTuple

from sundog.config.model import Cluster
from sundog.core.vote import voters
from sundog.health.evidence import Evidence
from sundog.health.problem import Problem


class VoteCount(NamedTuple):
    names: tuple[str, ...]
    missing: tuple[str, ...]
    needed: int

    @property
    def present(self) -> int:
        return len(self.names) - len(self.missing)


def count_votes(evidence: Evidence, problems: Sequence[Problem]) -> VoteCount:
    """Count the voters in the ledger. A new cluster has none there yet, and needs all configured ones."""
    admitted = evidence.ledger.voters
    names = tuple(sorted(admitted or voters.configured_names(evidence.cluster)))
    codes = {"node-down", "node-detached", "vote-lost"}
    lost = {problem.name for problem in problems if problem.code in codes}
    if not evidence.has_quorum:
        lost.update(evidence.missing_votes)
    needed = voters.majority(admitted) if admitted else len(names)
    return VoteCount(names, tuple(name for name in names if name in lost), needed)


def find_site(cluster: Cluster, voter: str) -> str:
    """Return the site of a node or a quorum device, or "" if it is unknown."""
    return cluster.nodes[voter].site if voter in cluster.nodes else cluster.device_sites.get(voter, "")
