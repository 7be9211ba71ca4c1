"""Selects the cluster ID that a frame carries.

Nodes with different values of `timing.timeout` must not accept each other's frames, so the timeout is part of the ID.
Once the ledger stores the timeouts, a node uses an ID that does not depend on its configured timeout.
"""

from sundog.config.model import Cluster
from sundog.net.frame import cluster_id


class ClusterIdSelector:
    """The cluster IDs that this node sends and accepts.

    `by_ledger` is True if this node's ledger stores the timeouts. The node then communicates with nodes that have any
    `timing.timeout`.
    """

    def __init__(self, cluster: Cluster) -> None:
        self.by_ledger = False
        self._any = cluster_id(f"{cluster.name}, any L")
        # Replies have an ID of their own. Otherwise two nodes would keep each other on the timeout-independent ID
        # forever.
        self._answer = cluster_id(f"{cluster.name}, answer")
        self._answered: set[str] = set()
        self.reconfigure(cluster)

    def reconfigure(self, cluster: Cluster) -> None:
        self.own = cluster_id(f"{cluster.name}, L {cluster.timing.timeout_s:g} s")

    def id_for_peer(self, peer: str) -> bytes:
        """Return the ID to put into frames for `peer`."""
        if self.by_ledger:
            return self._any
        return self._answer if peer in self._answered else self.own

    def expected_id(self, named: bytes) -> bytes:
        """Return the ID against which to verify a frame that carries the ID `named`."""
        return named if named in (self._any, self._answer) else self.own

    def record_received_id(self, peer: str, named: bytes) -> None:
        """Record the ID that an authenticated frame from `peer` carried."""
        if named == self._any:
            self._answered.add(peer)
        else:
            self._answered.discard(peer)
