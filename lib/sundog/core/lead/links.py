"""Detects heartbeat links that have failed while another link shows that the peer is alive.

The result is only reported; no decision depends on it. A follower exchanges frames with the leader in every heartbeat
interval, and greets one of the other nodes in turn. Every pair of nodes therefore tests every link at least once in
(nodes - 1) intervals, and the traffic of a node does not grow with the cluster. Times are seconds on this node's clock.
"""

from typing import Iterator, Mapping, Optional

from sundog.config.model import Cluster
from sundog.config.sections import paths
from sundog.core.lead.draft import View
from sundog.core.ledger.effects import Journal
from sundog.core.ledger.findings import Findings
from sundog.core.member.membership import NEVER, Membership

Way = tuple[str, str]  # peer, link
_TURNS = 3  # before a link counts as lost
_LOOKS = 4

UP = "up"
LOST = "lost"
DOWN = "down"
UNHEARD = "never"


class Watch:
    """The state of this node's heartbeat links to each peer."""

    def __init__(self, me: str, cluster: Cluster) -> None:
        self.me = me
        self.lost: dict[Way, float] = {}  # lost since when; NEVER if not heard since this coordinator started
        self.unseen: Mapping[Way, float] = {}  # the same for disk heartbeats; set by the coordinator
        self._began_at: Optional[float] = None
        self._look_at = NEVER
        self._turn = 0
        self._links = cluster.links
        self._nodes = cluster.nodes
        self._removed: set[str] = set()
        self.follow(cluster)

    def follow(self, cluster: Cluster) -> None:
        """Switch to the nodes and links of a configuration."""
        if cluster.links != self._links or any(
            cluster.nodes.get(name, node).addresses != node.addresses for name, node in self._nodes.items()
        ):
            self._began_at = None  # the peers need time to start using a new link
        self._removed = {*self._removed, *self._links} - {*cluster.links, *cluster.holders}
        self._links = cluster.links
        self._nodes = cluster.nodes
        self.ways: Mapping[str, tuple[str, ...]] = {
            node: paths.links_between(cluster, self.me, node) for node in cluster.nodes if node != self.me
        }
        self._pause_s = cluster.timing.timeout_s / _LOOKS
        self.patience_s = cluster.timing.timeout_s + _TURNS * max(len(self.ways), 1) * cluster.timing.beat_s
        known = {(node, link) for node, links in self.ways.items() for link in links}
        self.lost = {peer_link: since for peer_link, since in self.lost.items() if peer_link in known}

    def to_greet(self, leader: Optional[str]) -> Optional[str]:
        """Return the peer to greet next. The leader greets no peer, because every node sends it heartbeats."""
        others = [node for node in self.ways if node != leader]
        if leader == self.me or not others:
            return None
        self._turn += 1
        return others[self._turn % len(others)]

    def look(self, now: float, peers: Membership) -> list[Journal]:
        """Return journal entries for the links that were lost or restored.

        The check runs at most four times per timeout.
        """
        if now < self._look_at:
            return []
        self._look_at = now + self._pause_s
        if self._began_at is None:
            self._began_at = now
        entries: list[Journal] = []
        for peer, links in self.ways.items():
            heard = peers.heard_on(peer)
            alive = any(heard.get(link, NEVER) > now - self.patience_s for link in links)
            for link in links:
                entries += self._judge(now, (peer, link), heard.get(link, NEVER), alive)
        return entries

    def _judge(self, now: float, peer_link: Way, at: float, alive: bool) -> Iterator[Journal]:
        peer, link = peer_link
        if at > now - self.patience_s:
            if self.lost.pop(peer_link, None) is not None:
                yield Journal("LINK-BACK", "notice", f"{self.me} hears {peer} on link {link} again", "", peer)
        elif alive and peer_link not in self.lost and now - (self._began_at or now) > self.patience_s:
            self.lost[peer_link] = at
            since = f"for {now - at:.1f} s" if at > NEVER else "since this daemon started"
            yield Journal(
                "LINK-LOST",
                "warning",
                f"{self.me} has not heard {peer} on link {link} {since}; it hears it on another",
                "",
                peer,
            )

    def silent(self, now: float) -> Mapping[str, float]:
        """Return the lost links for a heartbeat: "peer/link" -> seconds of silence, or -1 if the link was
        never heard.
        """
        return {
            f"{peer}/{link}": -1.0 if since == NEVER else round(now - since, 1)
            for (peer, link), since in (*self.lost.items(), *self.unseen.items())
        }

    def states(self, now: float, peers: Membership, peer: str) -> Mapping[str, str]:
        """Return the state of each link to `peer`: up, lost (another link works), down (no link works) or never."""
        heard = peers.heard_on(peer)
        found = {}
        unseen = [link for other, link in self.unseen if other == peer]
        for link in dict.fromkeys((*self.ways.get(peer, ()), *heard, *unseen)):
            if link.rpartition(":")[2] in self._removed:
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
        return found


def findings(view: View) -> Findings:
    """Return the lost links of each node that the leader hears."""
    since = view.now - 2 * view.cluster.timing.timeout_s
    return Findings(
        silent={
            node: peer.beat.silent
            for node, peer in view.peers.peers.items()
            if peer.beat is not None and view.peers.heard_at(node, peer.beat.boot_id) >= since
        }
    )
