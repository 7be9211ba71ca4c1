"""Reports lost and restored disk heartbeats, as core/lead/link_health.py does for network links. No decision depends on
it.

Every node with a lease writes and reads each shared partition once per heartbeat interval. A missing disk heartbeat is
blamed on the peer only while three conditions hold:
* This node's own reads succeed. Otherwise this node logs DISK-FAILED.
* The cluster has a leader.
* The peer is a member and is heard on another link. A node without a lease writes no disk heartbeat.

Points in time are seconds on this node's clock.
"""

from collections.abc import Callable, Mapping

from sundog.config.model import Cluster
from sundog.config.sections import heartbeat_links
from sundog.core.member.membership import NEVER
from sundog.core.node import Node
from sundog.messages import msg

#: The prefix of a partition's name in the list of links.
DISK_PREFIX = "disk:"

_CHECKS_PER_TIMEOUT = 4  # per `timing.timeout`
PeerLink = tuple[str, str]  # peer, link
Log = Callable[[str, str, str, str, str], None]  # code, severity, text, group, node


def disk_links(cluster: Cluster, *nodes: str) -> tuple[str, ...]:
    """Return the link names of the heartbeat partitions to which all of `nodes` are attached."""
    return tuple(
        DISK_PREFIX + name
        for name in heartbeat_links.disk_heartbeat_names(cluster)
        if all(cluster.is_attached(node, name) for node in nodes)
    )


class DiskHeartbeatWatch:
    """Reads from `node` when each disk heartbeat was last seen, and sets `links.unseen`, which the node's heartbeats
    report.
    """

    def __init__(self, node: Node, log: Log) -> None:
        self.node = node
        self.log = log
        self._next_check_at = NEVER
        self._due_since: dict[str, float] = {}  # peer -> since when a disk heartbeat has been due without a break
        self._reads_since: dict[str, float] = {}  # link -> since when this node has read it without a break
        self._lost: set[PeerLink] = set()  # logged as lost

    def check_heartbeats(self, now: float, cluster: Cluster) -> None:
        """Log the changes since the last check. Check at most four times per `timing.timeout`."""
        if now < self._next_check_at:
            return
        self._next_check_at = now + cluster.timing.timeout_s / _CHECKS_PER_TIMEOUT
        disks = disk_links(cluster, self.node.name)
        heard = (
            {peer: self.node.last_heard_by_link(peer) for peer in cluster.nodes if peer != self.node.name}
            if disks
            else {}
        )
        due = [peer for peer, at in heard.items() if self._is_heartbeat_due(now, peer, at)]
        reads = [link for link in disks if self._can_read(now, link, cluster.timing.timeout_s)]
        self._due_since = {peer: self._due_since.get(peer, now) for peer in due}
        self._reads_since = {link: self._reads_since.get(link, now) for link in reads}
        patience_s = self.node.links.patience_s + cluster.timing.timeout_s
        unseen: dict[PeerLink, float] = {}
        for peer_link in ((peer, link) for peer in heard for link in disk_links(cluster, self.node.name, peer)):
            at = heard[peer_link[0]].get(peer_link[1], NEVER)
            if at > now - patience_s:
                self._report_restored(peer_link)
            elif peer_link in self._lost or now - self._due_since.get(peer_link[0], now) > patience_s:
                unseen[peer_link] = at
                self._report_lost(now, peer_link, at, patience_s)
        self._lost &= unseen.keys()
        self.node.links.lost_disk_heartbeats = unseen

    def _is_heartbeat_due(self, now: float, peer: str, heard: Mapping[str, float]) -> bool:
        """Return whether the peer has a lease, as far as this node knows, and is heard on a link other than a disk."""
        member = self.node.ledger.members.get(peer)
        return (
            self.node.leader is not None
            and member is not None
            and member.joined
            and any(
                at > now - self.node.links.patience_s for link, at in heard.items() if not link.startswith(DISK_PREFIX)
            )
        )

    def _can_read(self, now: float, link: str, within_s: float) -> bool:
        disk = self.node.voting.disks.by_name.get(link[len(DISK_PREFIX) :])
        at: float | None = None if disk is None else disk.read_at
        return at is not None and at > now - within_s

    def _report_restored(self, peer_link: PeerLink) -> None:
        if peer_link in self._lost:
            self._lost.remove(peer_link)
            self.log(
                "LINK-BACK",
                "notice",
                msg(
                    "{node} sees the disk heartbeat of {peer} on link {link} again",
                    node=self.node.name,
                    peer=peer_link[0],
                    link=peer_link[1],
                ),
                "",
                peer_link[0],
            )

    def _report_lost(self, now: float, peer_link: PeerLink, at: float, patience_s: float) -> None:
        peer, link = peer_link
        since = max(self._due_since.get(peer, now), self._reads_since.get(link, now))
        if peer_link in self._lost or now - since <= patience_s:
            return
        self._lost.add(peer_link)
        silent = msg("for {seconds:.1f} s", seconds=now - at) if at > NEVER else msg("since this daemon started")
        self.log(
            "LINK-LOST",
            "warning",
            msg(
                "{node} has not seen the disk heartbeat of {peer} on link {link} {silent}, but another link "
                "still works; look for DISK-FAILED in 'sundog log' on {peer}, and check that both nodes use "
                "the same partition",
                node=self.node.name,
                peer=peer,
                link=link,
                silent=silent,
            ),
            "",
            peer,
        )
