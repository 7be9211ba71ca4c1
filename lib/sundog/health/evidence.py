"""What the health model judges besides the ledger: a report of each node, and the leader's view of the cluster."""

from typing import Any, Mapping, NamedTuple, Optional, Sequence

from sundog.config.model import Cluster
from sundog.core.ledger.ledger import Ledger
from sundog.health.problem import Problem

#: Why a voter does not vote.
SILENT = "silent"
DISTRUSTED = "distrusted"
REINITIALISED = "reinitialised"
NOT_ADMITTED = "not-admitted"


class FenceTest(NamedTuple):
    """The last test of one device of the node `target`. `error` is empty if the device answered."""

    target: str
    device: str
    error: str
    is_done: bool = True  # False: the node has not tested it yet


class NodeReport(NamedTuple):
    """What only the node itself can know. It changes with the state of the node, and not as time passes."""

    problems: tuple[Problem, ...] = ()  # of its host, daemons and health checks
    reached: tuple[str, ...] = ()  # quorum devices and disk links that answered lately
    unreached: tuple[str, ...] = ()  # those that have been silent for long
    silent_links: tuple[tuple[str, str], ...] = ()  # peer and link
    fence_tests: tuple[FenceTest, ...] = ()
    resources: Mapping[str, Mapping[str, str]] = {}  # group -> resource -> state, where that is not online
    is_distrusted: bool = False  # its vote file has lost data, so it does not vote


class ClusterView(NamedTuple):
    """What the leader knows from heartbeats and votes. Without a leader, only `silent` is known."""

    silent: tuple[str, ...] = ()  # nodes that have not been heard for timing.timeout
    lost_votes: Mapping[str, str] = {}  # voter -> why it does not vote
    no_standby: Mapping[str, str] = {}  # group -> what keeps it from its other nodes
    old_configuration: tuple[str, ...] = ()  # nodes


class Evidence(NamedTuple):
    """`reports` has only the current ones, and `view` is None if there is no current one.

    `has_quorum` stays true through an election, as long as this node's lease lasts. `waits` tells what a node without
    quorum waits for. `older` names the nodes whose version sends no reports.
    """

    cluster: Cluster
    ledger: Ledger
    leader: Optional[str]
    has_quorum: bool
    view: Optional[ClusterView]
    reports: Mapping[str, NodeReport]
    waits: str = ""
    older: tuple[str, ...] = ()
    layout_failures: Sequence[Mapping[str, Any]] = ()  # as in the status

    def is_up(self, node: str) -> bool:
        """Is the node heard and, where there is a quorum to admit it, in the cluster?"""
        if self.view is not None and node in self.view.silent:
            return False
        member = self.ledger.members.get(node)
        return not self.has_quorum or (member is not None and member.joined)
