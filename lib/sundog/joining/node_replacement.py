"""The inviting host's view of its cluster when a reinstalled host replaces a node."""

from collections.abc import Callable, Sequence

from sundog.config.model import Cluster
from sundog.errors import SundogError
from sundog.joining.admission import JoiningHost, NotAdmitted, missing_addresses
from sundog.joining.inviter_cluster_access import InvitingCluster
from sundog.joining.node_paths import LocalCoordinator, NodePaths
from sundog.messages import msg
from sundog.solaris.host import Host


class ReplacingCluster(InvitingCluster):
    """Admits only the host `node`. `revoke` replaces the node in the cluster, and returns the new version."""

    def __init__(
        self, coordinator: LocalCoordinator, places: NodePaths, host: Host, node: str, revoke: Callable[[], int]
    ) -> None:
        super().__init__(coordinator, places, host)
        self.node = node
        self._revoke = revoke
        self.version: int | None = None

    def with_joiners(self, joiners: Sequence[JoiningHost]) -> tuple[Cluster, Cluster]:
        cluster = self.cluster()
        if self.node not in cluster.nodes:
            raise NotAdmitted(
                msg("{node} has been removed from the cluster meanwhile", node=self.node),
                msg("'sundog invite' adds it"),
            )
        for joiner in joiners:
            if joiner.name != self.node:
                raise NotAdmitted(
                    msg("this code is for {node}, and the host is called {joiner}", node=self.node, joiner=joiner.name),
                    msg("give the host the name {node}; 'sundog invite' adds a host of another name", node=self.node),
                )
            missing = missing_addresses(joiner, cluster)
            if missing:
                raise NotAdmitted(
                    msg(
                        "the host does not have the address {addresses} of node {node}",
                        addresses=", ".join(missing),
                        node=self.node,
                    ),
                    msg(
                        "create it with 'ipadm create-addr', or apply other addresses for {node} first", node=self.node
                    ),
                )
        return super().with_joiners(joiners)

    def apply(self, old: Cluster, new: Cluster) -> str:
        """Replace the node, once the host has staged the files.

        A second attempt with the same code creates no second version.
        """
        if self.cluster().digest != old.digest:
            raise SundogError(msg("the configuration was changed meanwhile"), msg("join again"))
        if self.version is None:
            self.version = self._revoke()
        return msg("node {node} is replaced", node=self.node)
