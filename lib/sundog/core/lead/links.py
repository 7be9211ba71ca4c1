"""Who is silent on which link, while another link shows that it lives. Nothing is decided by it: it is told.

A follower speaks with its leader each beat, and greets the others in turn: so every pair tries every link at least
each (nodes - 1) beats, and what a node sends stays the same however many there are. Instants: this node's clock.
"""

from typing import Iterator, Mapping, Optional

from sundog.config.model import Cluster
from sundog.config.sections import paths
from sundog.core.lead.draft import View
from sundog.core.ledger.effects import Journal
from sundog.core.ledger.findings import Findings
from sundog.core.member.membership import NEVER, Membership

Way = tuple[str, str]  # peer, link
_TURNS = 3  # greetings that must have been missed
_LOOKS = 4  # within L

UP = "up"
LOST = "lost"
DOWN = "down"
UNHEARD = "never"


class Watch:
    def __init__(self, me: str, cluster: Cluster) -> None:
        self.me = me
        self.lost: dict[Way, float] = {}  # since when; NEVER: not heard since this daemon started
        self.unseen: Mapping[Way, float] = {}  # the same of pulses on disks, which the daemon looks after
        self._began_at: Optional[float] = None
        self._look_at = NEVER
        self._turn = 0
        self._links = cluster.links
        self._nodes = cluster.nodes
        self._removed: set[str] = set()
        self.follow(cluster)

    def follow(self, cluster: Cluster) -> None:
        """The nodes and links of a configuration."""
        if cluster.links != self._links or any(
            cluster.nodes.get(name, node).addresses != node.addresses for name, node in self._nodes.items()
        ):
            self._began_at = None  # the peers need time to take a new link into use
        self._removed = {*self._removed, *self._links} - {*cluster.links, *cluster.holders}
        self._links = cluster.links
        self._nodes = cluster.nodes
        self.ways: Mapping[str, tuple[str, ...]] = {
            node: paths.shared(cluster, self.me, node) for node in cluster.nodes if node != self.me
        }
        self._pause_s = cluster.timing.timeout_s / _LOOKS
        self.patience_s = cluster.timing.timeout_s + _TURNS * max(len(self.ways), 1) * cluster.timing.beat_s
        known = {(node, link) for node, links in self.ways.items() for link in links}
        self.lost = {way: since for way, since in self.lost.items() if way in known}

    def to_greet(self, leader: Optional[str]) -> Optional[str]:
        """The peer whose turn it is; None for the leader, who is spoken to by all."""
        others = [node for node in self.ways if node != leader]
        if leader == self.me or not others:
            return None
        self._turn += 1
        return others[self._turn % len(others)]

    def look(self, now: float, peers: Membership) -> list[Journal]:
        """What has changed since the last look, as journal lines; asked more than four times in L it does not look."""
        if now < self._look_at:
            return []
        self._look_at = now + self._pause_s
        if self._began_at is None:
            self._began_at = now
        told: list[Journal] = []
        for peer, links in self.ways.items():
            heard = peers.heard_on(peer)
            alive = any(heard.get(link, NEVER) > now - self.patience_s for link in links)
            for link in links:
                told += self._judge(now, (peer, link), heard.get(link, NEVER), alive)
        return told

    def _judge(self, now: float, way: Way, at: float, alive: bool) -> Iterator[Journal]:
        peer, link = way
        if at > now - self.patience_s:
            if self.lost.pop(way, None) is not None:
                yield Journal("LINK-BACK", "notice", f"{self.me} hears {peer} on link {link} again", "", peer)
        elif alive and way not in self.lost and now - (self._began_at or now) > self.patience_s:
            self.lost[way] = at
            since = f"for {now - at:.1f} s" if at > NEVER else "since this daemon started"
            yield Journal(
                "LINK-LOST",
                "warning",
                f"{self.me} has not heard {peer} on link {link} {since}; it hears it on another",
                "",
                peer,
            )

    def silent(self, now: float) -> Mapping[str, float]:
        """What a heartbeat says of it: "peer/link" -> seconds, -1 where it was never heard."""
        return {
            f"{peer}/{link}": -1.0 if since == NEVER else round(now - since, 1)
            for (peer, link), since in (*self.lost.items(), *self.unseen.items())
        }

    def states(self, now: float, peers: Membership, peer: str) -> Mapping[str, str]:
        """Each link to `peer`: up, lost (another works), down (none works), never."""
        heard = peers.heard_on(peer)
        found = {}
        unseen = [link for other, link in self.unseen if other == peer]
        for link in dict.fromkeys((*self.ways.get(peer, ()), *heard, *unseen)):
            if link.rpartition(":")[2] in self._removed:
                continue
            at = heard.get(link, NEVER)
            if at > now - self.patience_s:
                found[link] = UP
            else:
                found[link] = LOST if (peer, link) in self.lost or link in unseen else UNHEARD if at == NEVER else DOWN
        return found


def findings(view: View) -> Findings:
    """Each node that the leader hears, and what is silent there."""
    since = view.now - 2 * view.cluster.timing.timeout_s
    return Findings(
        silent={
            node: peer.beat.silent
            for node, peer in view.peers.peers.items()
            if peer.beat is not None and view.peers.heard_at(node, peer.beat.boot_id) >= since
        }
    )
