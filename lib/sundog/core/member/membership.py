"""Records when each node was heard, on which link and from which boot, and the content of its last heartbeat.

Times are seconds on this node's clock.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import NamedTuple

from sundog.core.ledger._node_readiness import (
    NodeReadiness,
    decode_readiness,
)
from sundog.core.ledger.failure_causes import Recheck
from sundog.core.ledger.ledger import Ledger, Member
from sundog.core.messages.frames import GroupReport, Heartbeat, LostNetwork, StrayReport
from sundog.core.messages.replicas import ReplicaBeat

NEVER = float("-inf")
_MAX_RETURNS = 16  # remembered for each node
#: Fraction of the timeout for which a frame counts as recent. It is shorter than a promise, so a node that was cut off
#: right after the leader's last frame knows that it is isolated before its turn as a candidate.
_RECENT_FRACTION = 0.3


class LastHeartbeat(NamedTuple):
    """The content of a node's newest heartbeat."""

    boot_id: str
    incarnation: int
    seq: int
    version: int
    hostid: str
    groups: Mapping[str, GroupReport]
    unfit: NodeReadiness
    config: str
    vote: str
    silent: Mapping[str, float]  # changes with time alone, so it never triggers a new plan
    rechecks: Mapping[str, Recheck] = {}
    strays: tuple[StrayReport, ...] | None = None
    replicas: Mapping[str, ReplicaBeat] = {}
    sent_at: float = NEVER  # by the sender's clock
    lost_networks: tuple[LostNetwork, ...] = ()
    lease_shortened_in: int = 0
    saw_succession: bool = False
    has_panicked: bool = False

    def has_same_content(self, other: "LastHeartbeat") -> bool:
        return (
            self.boot_id == other.boot_id
            and self.version == other.version
            and self.groups == other.groups
            and self.unfit == other.unfit
            and self.hostid == other.hostid
            and self.config == other.config
            and self.vote == other.vote
            and self.rechecks == other.rechecks
            and self.lease_shortened_in == other.lease_shortened_in
            and self.saw_succession == other.saw_succession
            and self.has_panicked == other.has_panicked
            and self.strays == other.strays
            and self.lost_networks == other.lost_networks
            and (
                not (self.replicas or other.replicas) or self.list_replica_summaries() == other.list_replica_summaries()
            )
        )

    def list_replica_summaries(self) -> list[object]:
        return [beat.summary for beat in self.replicas.values()]


@dataclass
class PeerRecord:
    """Everything that this node has heard from one node."""

    links: dict[str, float] = field(default_factory=dict)  # link -> when it last delivered a frame
    boots: dict[str, float] = field(default_factory=dict)  # boot ID -> when it was last heard on any link
    # boot ID -> since when it has been heard without a gap of one timeout
    since: dict[str, float] = field(default_factory=dict)
    returns: list[float] = field(default_factory=list)  # times at which it appeared, or returned after such a gap
    disk_heartbeat_at: float = NEVER  # when its counter on a quorum disk last advanced
    beat: LastHeartbeat | None = None
    caught_up_at: float = NEVER  # when its heartbeat last showed the newest ledger, or progress towards it
    leased_at: float = NEVER  # when it was last granted a lease, whether or not the grant arrived
    leased_from: tuple[str, float] = ("", NEVER)  # the boot, and the latest time on its clock from which a lease counts
    leaving_run: tuple[str, int] | None = None  # the boot and incarnation that has announced its shutdown


class Membership:
    """The records of all known nodes.

    `peers` has the nodes of the configuration and any further members of the ledger. A node can be a member before
    every possible leader has a configuration that names it.
    """

    def __init__(self, names: Iterable[str], timeout_s: float) -> None:
        self.peers = {name: PeerRecord() for name in names}
        self._configured: tuple[str, ...] = tuple(self.peers)
        self._members: tuple[str, ...] = ()
        self._timeout_s = timeout_s
        self._version = 0  # of the newest ledger
        self.relayed_nodes: frozenset[str] = frozenset()  # the nodes that are heard only through a quorum device
        self.outside_nodes: frozenset[str] = frozenset()  # the nodes that a linked quorum does without
        self.nodes_denied_long_lease: frozenset[str] = frozenset()  # the outside and the nearly isolated nodes
        self._boots: dict[str, list[str]] = {}  # node -> the boots that the ledger has named, oldest first

    def list_relayed_members(self, ledger: Ledger) -> set[str]:
        """Return those of `relayed_nodes` that have joined. A node that has died stays in that set."""
        return {node for node in self.relayed_nodes if node in ledger.members and ledger.members[node].joined}

    def set_nodes(self, names: Iterable[str]) -> None:
        """Switch to the nodes of a new configuration. Nodes that remain keep their records."""
        self._configured = tuple(names)
        self._update_peers()

    def retime(self, timeout_s: float) -> None:
        self._timeout_s = timeout_s

    def record_frame(self, now: float, link: str, node: str, boot_id: str) -> None:
        """Record that a frame has arrived from this boot of the node."""
        peer = self.peers[node]
        peer.links[link] = now
        if boot_id not in peer.boots or now - peer.boots[boot_id] > self._timeout_s:
            peer.returns = [*peer.returns[1 - _MAX_RETURNS :], now]
        if boot_id not in peer.boots:
            peer.since[boot_id] = now
            for old in [known_boot for known_boot, at in peer.boots.items() if at < now - 10 * self._timeout_s]:
                if old not in self._boots.get(node, [])[-1:]:  # the member's lease may be longer than that
                    del peer.boots[old], peer.since[old]
        elif now - peer.boots[boot_id] > self._timeout_s:
            peer.since[boot_id] = now
        peer.boots[boot_id] = now

    def record_heartbeat(self, node: str, boot_id: str, incarnation: int, body: Heartbeat) -> bool:
        """Record a heartbeat, and return whether its content is new.

        A heartbeat that was overtaken by a later one is ignored.
        """
        peer = self.peers[node]
        old = peer.beat
        if old is not None and old.boot_id == boot_id and (old.incarnation, old.seq) >= (incarnation, body.seq):
            return False
        new = LastHeartbeat(
            boot_id,
            incarnation,
            body.seq,
            body.version,
            body.hostid,
            {report.group: report for report in body.groups} if body.groups else {},
            decode_readiness(body.not_ready or {}, None if old is None else old.unfit),
            body.config,
            body.vote,
            body.silent or {},
            rechecks=body.rechecks,
            strays=body.strays,
            replicas={beat.group: beat for beat in body.replicas},
            sent_at=body.sent_at,
            lease_shortened_in=body.lease_shortened_in,
            lost_networks=body.lost_networks,
            saw_succession=body.saw_succession,
            has_panicked=body.has_panicked,
        )
        peer.beat = new
        peer.leaving_run = (boot_id, incarnation) if new.unfit.is_leaving else None
        if old is None or old.boot_id != boot_id or new.version > old.version or new.version >= self._version:
            peer.caught_up_at = peer.boots.get(boot_id, NEVER)
        return old is None or not new.has_same_content(old)

    def record_lease(self, now: float, node: str, boot_id: str, sent_at: float) -> None:
        """Record that the heartbeat which this boot sent at `sent_at`, by its own clock, has earned a lease."""
        peer = self.peers[node]
        peer.leased_at = now
        peer.leased_from = (boot_id, max(sent_at, self.leased_from(node, boot_id)))

    def leased_from(self, node: str, boot_id: str) -> float:
        """Return the latest time, on the boot's own clock, from which a lease of ours counts."""
        leased_boot, sent_at = self.peers[node].leased_from
        return sent_at if leased_boot == boot_id else NEVER

    def runs_configuration(self, node: str, boot_id: str, digest: str) -> bool:
        """Return whether this boot of the node has reported the configuration `digest` as active."""
        peer = self.peers.get(node)
        return peer is not None and peer.beat is not None and (peer.beat.boot_id, peer.beat.config) == (boot_id, digest)

    def has_announced_shutdown(self, node: str, member: Member) -> bool:
        """Return whether this run of the node's coordinator has announced its shutdown, even before an election."""
        peer = self.peers.get(node)
        return peer is not None and peer.leaving_run == (member.boot_id, member.incarnation)

    def forget_heartbeats(self, now: float, but: str) -> None:
        """Discard the other nodes' heartbeats, which may be arbitrarily old.

        Each node has one timeout to send a new one.
        """
        for name, peer in self.peers.items():
            if name != but:
                peer.beat = None
                peer.caught_up_at = now

    def forget_ledgers(self, now: float, me: str) -> None:
        """Discard the heartbeats and the admitted boots, because a new generation of the ledger begins."""
        self._boots.clear()
        self.forget_heartbeats(now, me)

    def learn_ledger(self, ledger: Ledger) -> None:
        """Record a chosen ledger: a new one, or the stored one when the coordinator starts."""
        self._version = ledger.version
        for node, member in ledger.members.items():
            known = self._boots.setdefault(node, [])
            if known[-1:] != [member.boot_id]:
                known.append(member.boot_id)
        self._members = tuple(ledger.members)
        if self.peers.keys() != {*self._configured, *self._members}:
            self._update_peers()

    def _update_peers(self) -> None:
        self.peers = {name: self.peers.get(name) or PeerRecord() for name in (*self._configured, *self._members)}

    def is_replaced(self, node: str, boot_id: str) -> bool:
        """Return whether another boot of the node has replaced this one in the ledger.

        If so, its frames are late ones.
        """
        return boot_id in self._boots.get(node, [])[:-1]

    def unresponsive_at(self, node: str, boot_id: str) -> float:
        """Return the time from which this boot is assumed not to receive frames, although it sends them.

        The evidence is an outdated ledger that has not advanced for one timeout. From then on the boot gets no lease.
        Return infinity if its ledger is current.
        """
        peer = self.peers.get(node)
        beat = None if peer is None else peer.beat
        if peer is None or (beat is not None and (beat.boot_id != boot_id or beat.version >= self._version)):
            return float("inf")
        return max(peer.caught_up_at + self._timeout_s, peer.leased_at)

    def record_disk_heartbeat(self, now: float, link: str, node: str) -> None:
        """Record a disk heartbeat, which shows that the node is alive but not which boot."""
        peer = self.peers[node]
        peer.links[link] = peer.disk_heartbeat_at = now

    def heard_at(self, node: str, boot_id: str) -> float:
        """Return when this boot of the node was last heard on any link. A disk heartbeat counts for every boot."""
        peer = self.peers.get(node)
        return max(peer.boots.get(boot_id, NEVER), peer.disk_heartbeat_at) if peer is not None else NEVER

    def last_frame_at(self, node: str, boot_id: str) -> float:
        """Return when the last signed frame from this boot of the node arrived."""
        peer = self.peers.get(node)
        return peer.boots.get(boot_id, NEVER) if peer is not None else NEVER

    def heard_since(self, node: str, boot_id: str) -> float:
        """Return since when this boot has been heard without a gap of one timeout, or infinity if it is unknown."""
        peer = self.peers.get(node)
        return peer.since.get(boot_id, float("inf")) if peer is not None else float("inf")

    def count_returns(self, node: str, after: float) -> int:
        """Return how often the node has appeared, or returned after a gap of one timeout, since `after`."""
        peer = self.peers.get(node)
        return 0 if peer is None else sum(at > after for at in peer.returns)

    def last_heard(self, node: str) -> float:
        """Return when anything last arrived from any boot of the node, on any link."""
        peer = self.peers.get(node)
        return max(peer.links.values(), default=NEVER) if peer is not None else NEVER

    def hears_any(self, now: float, me: str) -> bool:
        """Return whether a frame from any other node has arrived recently. Disk heartbeats do not count."""
        return any(
            now < at + _RECENT_FRACTION * self._timeout_s
            for node, peer in self.peers.items()
            if node != me
            for at in peer.boots.values()
        )

    def last_heard_by_link(self, node: str) -> Mapping[str, float]:
        return dict(self.peers[node].links) if node in self.peers else {}
