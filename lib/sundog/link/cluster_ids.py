"""Which cluster id a frame bears: hosts with two values of L must not hear each other, unless the ledger has L."""

from sundog.config.model import Cluster
from sundog.link.frame import cluster_id


class ClusterIds:
    """`by_ledger`: this node's ledger has the time-outs, so it speaks with hosts of any `timing.timeout`."""

    def __init__(self, cluster: Cluster) -> None:
        self.by_ledger = False
        self._any = cluster_id(f"{cluster.name}, any L")
        # Answers have an id of their own, or two nodes would keep each other on the first one for ever.
        self._answer = cluster_id(f"{cluster.name}, answer")
        self._answered: set[str] = set()
        self.follow(cluster)

    def follow(self, cluster: Cluster) -> None:
        self.own = cluster_id(f"{cluster.name}, L {cluster.timing.timeout_s:g} s")

    def to(self, peer: str) -> bytes:
        return self._any if self.by_ledger else self._answer if peer in self._answered else self.own

    def expected(self, named: bytes) -> bytes:
        """The id by which a frame that bears this one is checked."""
        return named if named in (self._any, self._answer) else self.own

    def heard(self, peer: str, named: bytes) -> None:
        """An authentic frame has borne this id."""
        if named == self._any:
            self._answered.add(peer)
        else:
            self._answered.discard(peer)
