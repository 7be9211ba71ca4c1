"""Detects heartbeat links that have failed while another link shows that the peer is alive.

The result is only reported; no decision depends on it. A follower exchanges frames with the leader in every heartbeat
interval, and greets one of the other nodes in turn. Every pair of nodes therefore tests every link at least once in
(nodes - 1) intervals, and the traffic of a node does not grow with the cluster. Times are seconds on this node's clock.

A frame that has come through another node or a quorum device shows that its sender is alive, but not that a link works.
"""

from collections.abc import Iterator, Mapping

from sundog.config.model import Cluster
from sundog.config.sections import heartbeat_links
from sundog.core.lead.planning_types import LeaderView
from sundog.core.member.membership import NEVER, Membership
from sundog.core.messages.effects import JournalMessage
from sundog.core.messages.query_replies import Findings
from sundog.messages import msg

LinkKey = tuple[str, str]  # peer, link
_MISSED_GREETINGS = 3  # before a link counts as lost
_CHECKS_PER_TIMEOUT = 4
#: The link of a frame that has come indirectly is this prefix and the name of the node or quorum device.
INDIRECT_PREFIX = "via:"

UP = "up"
LOST = "lost"
DOWN = "down"
UNHEARD = "never"


class LinkMonitor:
    """The state of this node's heartbeat links to each peer."""

    def __init__(self, me: str, cluster: Cluster) -> None:
        self.me = me
        self.lost: dict[LinkKey, float] = {}  # lost since when; NEVER if not heard since this coordinator started
        self.lost_disk_heartbeats: Mapping[LinkKey, float] = {}  # the same for disk heartbeats; set by the coordinator
        self._began_at: float | None = None
        self._next_check_at = NEVER
        self._heard_at: dict[str, float] = {}  # peer -> its last frame on any link, as of the last check
        self._returned_at: dict[str, float] = {}  # peer -> when it was heard again after a silence on all links
        self._turn = 0
        self._links = cluster.links
        self._nodes = cluster.nodes
        self._removed: set[str] = set()
        self.configure(cluster)

    def configure(self, cluster: Cluster) -> None:
        """Switch to the nodes and links of a configuration."""
        if cluster.links != self._links or any(
            cluster.nodes.get(name, node).addresses != node.addresses for name, node in self._nodes.items()
        ):
            self._began_at = None  # the peers need time to start using a new link
        self._removed = {*self._removed, *self._links} - {*cluster.links, *cluster.holders}
        self._links = cluster.links
        self._nodes = cluster.nodes
        self.links_by_peer: Mapping[str, tuple[str, ...]] = {
            node: heartbeat_links.links_between(cluster, self.me, node) for node in cluster.nodes if node != self.me
        }
        self._pause_s = cluster.timing.timeout_s / _CHECKS_PER_TIMEOUT
        self.patience_s = (
            cluster.timing.timeout_s + _MISSED_GREETINGS * max(len(self.links_by_peer), 1) * cluster.timing.beat_s
        )
        known = {(node, link) for node, links in self.links_by_peer.items() for link in links}
        self.lost = {peer_link: since for peer_link, since in self.lost.items() if peer_link in known}

    def next_to_greet(self, leader: str | None) -> str | None:
        """Return the peer to greet next. The leader greets no peer, because every node sends it heartbeats."""
        others = [node for node in self.links_by_peer if node != leader]
        if leader == self.me or not others:
            return None
        self._turn += 1
        return others[self._turn % len(others)]

    def check_links(self, now: float, peers: Membership) -> list[JournalMessage]:
        """Return journal entries for the links that were lost or restored.

        The check runs at most four times per timeout.
        """
        if now < self._next_check_at:
            return []
        self._next_check_at = now + self._pause_s
        if self._began_at is None:
            self._began_at = now
        entries: list[JournalMessage] = []
        for peer, links in self.links_by_peer.items():
            heard = peers.last_heard_by_link(peer)
            times = [at for link, at in heard.items() if link in links or link.startswith(INDIRECT_PREFIX)]
            alive = self._track_presence(now, peer, max(times, default=NEVER))
            alive |= peer in peers.relayed_nodes and peers.last_heard(peer) > now - self.patience_s / 2
            for link in links:
                entries += self._check_link(now, (peer, link), heard.get(link, NEVER), alive)
        return entries

    def _track_presence(self, now: float, peer: str, heard_at: float) -> bool:
        """Record the peer's last frame. Return whether it has been heard for long enough to blame a silent link.

        The links of a host that boots come up one by one, and its downtime is the fault of none of them.
        """
        gap_s = self.patience_s / 2
        if heard_at > self._heard_at.get(peer, NEVER) + gap_s:
            self._returned_at[peer] = heard_at
        self._heard_at[peer] = heard_at
        return heard_at > now - gap_s and now > self._returned_at[peer] + self.patience_s

    def _check_link(self, now: float, peer_link: LinkKey, at: float, alive: bool) -> Iterator[JournalMessage]:
        peer, link = peer_link
        if at > now - self.patience_s:
            if self.lost.pop(peer_link, None) is not None:
                yield JournalMessage(
                    "LINK-BACK",
                    "notice",
                    msg(
                        "{node} receives heartbeats from {peer} on link {link} again",
                        node=self.me,
                        peer=peer,
                        link=link,
                    ),
                    "",
                    peer,
                )
        elif alive and peer_link not in self.lost and now - (self._began_at or now) > self.patience_s:
            self.lost[peer_link] = at
            since = msg("for {seconds:.1f} s", seconds=now - at) if at > NEVER else msg("since this daemon started")
            yield JournalMessage(
                "LINK-LOST",
                "warning",
                msg(
                    "{node} has received no heartbeat from {peer} on link {link} {since}, but {peer} is still up",
                    node=self.me,
                    peer=peer,
                    link=link,
                    since=since,
                ),
                "",
                peer,
            )

    def silent_links(self, now: float) -> Mapping[str, float]:
        """Return the lost links for a heartbeat: "peer/link" -> seconds of silence, or -1 if the link was
        never heard.
        """
        if not self.lost and not self.lost_disk_heartbeats:
            return {}
        return {
            f"{peer}/{link}": -1.0 if since == NEVER else round(now - since, 1)
            for (peer, link), since in (*self.lost.items(), *self.lost_disk_heartbeats.items())
        }

    def find_carrier(self, now: float, peers: Membership, peer: str) -> str | None:
        """Return the node or quorum device through which the peer is heard, if no link has brought its frames for long.

        Of several, this is the first by name, so that the result does not change with every frame.
        """
        heard = peers.last_heard_by_link(peer)
        indirect = {link: at for link, at in heard.items() if link.startswith(INDIRECT_PREFIX)}
        latest_at = max(indirect.values(), default=NEVER)
        if latest_at <= now - self.patience_s:
            return None
        direct = [heard.get(link, NEVER) for link in self.links_by_peer.get(peer, ())]
        since = latest_at - 2 * self._pause_s
        if max([self._returned_at.get(peer, now), *direct]) > since:
            return None
        return min(link for link, at in indirect.items() if at > since).removeprefix(INDIRECT_PREFIX)

    def states(self, now: float, peers: Membership, peer: str) -> Mapping[str, str]:
        """Return the state of each link to `peer`: up, lost (another link works), down (no link works) or never.

        An indirect path is listed as a link only while it is the only way.
        """
        heard = peers.last_heard_by_link(peer)
        found = {}
        unseen = [link for other, link in self.lost_disk_heartbeats if other == peer]
        for link in dict.fromkeys((*self.links_by_peer.get(peer, ()), *heard, *unseen)):
            if link.rpartition(":")[2] in self._removed or link.startswith(INDIRECT_PREFIX):
                continue
            at = heard.get(link, NEVER)
            if at > now - self.patience_s:
                found[link] = UP
            elif (peer, link) in self.lost or link in unseen:
                found[link] = LOST
            elif at == NEVER:
                found[link] = UNHEARD
            else:
                found[link] = DOWN
        if carrier := self.find_carrier(now, peers, peer):
            found[INDIRECT_PREFIX + carrier] = UP
        return found


def collect_silent_links(view: LeaderView) -> Findings:
    """Return the lost links of each node that the leader hears."""
    since = view.now - 2 * view.cluster.timing.timeout_s
    return Findings(
        silent={
            node: peer.beat.silent
            for node, peer in view.peers.peers.items()
            if peer.beat is not None and view.peers.heard_at(node, peer.beat.boot_id) >= since
        }
    )
