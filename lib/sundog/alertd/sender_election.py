"""Decides which node sends an alert. Pure.

The nodes are ordered: first the leader, then the others by name. A node gives each node ahead of it some seconds to
deliver a message, unless that node is known to be unable to. It then claims the alert in its report, reads the reports
of all other nodes, and sends if no other node has a claim. If two nodes claim at once, at least one sees the other's
claim. A claim counts only while its node's reports are fresh. If a node cannot be queried, a message may go out twice.

A message about an outage is urgent: it had better arrive twice than late.
"""

from collections.abc import Mapping
from typing import Any, NamedTuple

from sundog.alertd import status_report

#: The time allowed for a node ahead that reports, and for one that does not (no connection).
TURN_S = 10.0
UNREPORTED_TURN_S = 30.0
LONGEST_WAIT_S = 60.0
#: For an urgent message: the time allowed for a node ahead, or for an attempt that another node has begun.
URGENT_TURN_S = 4.0
LONGEST_URGENT_WAIT_S = 8.0
#: A report of this age no longer shows the state of its alertd.
STALE_S = 15.0
#: After the leader is lost, only urgent messages are sent for this long: the nodes do not know who is up.
ELECTION_S = 30.0
#: While a message waits, this many nodes from the head of the order are asked whether it was delivered.
_WATCHED = 4


class PeerReport(NamedTuple):
    """`report` is None if the node did not answer."""

    report: Mapping[str, Any] | None
    asked_at: float

    @property
    def is_working(self) -> bool:
        return self.report is not None and self.report["state"] == status_report.OK and self.report["age_s"] < STALE_S

    def channel(self, alert: str) -> Mapping[str, Any]:
        """Return the peer's report on an alert, or an empty one if its alertd does not work."""
        return self.report["channels"].get(alert, {}) if self.report is not None and self.is_working else {}


class SenderElection:
    def __init__(self, now: float) -> None:
        self.me = ""
        self._order: list[str] = []
        self._others: list[str] = []
        self._members: list[str] = []  # the other nodes, whether or not they are up
        self._peers: dict[str, PeerReport] = {}
        self._has_leader = False
        self.has_had_leader = False
        # Another node may have sent the messages that an earlier process left in the queue.
        self._held_until = now + 2 * ELECTION_S

    def follow(self, status: Mapping[str, Any], now: float) -> None:
        self.me = status["node"]
        if "manager" in status:  # The agent's node is the only one that runs Sundog.
            self._order = [self.me]
            self._held_until = now
            return
        leader = status["leader"]
        self._members = [name for name in status["nodes"] if name != self.me]
        up = [name for name, node in status["nodes"].items() if node["state"] == "up" or name in (self.me, leader)]
        self._order = sorted(up, key=lambda name: (name != leader, name))
        self._others = sorted(name for name in (up if leader else status["nodes"]) if name != self.me)
        self._peers = {name: peer for name, peer in self._peers.items() if name in self._others}
        if leader:
            self.has_had_leader = True
            self._held_until = now
        elif self._has_leader:
            self._held_until = now + ELECTION_S
        self._has_leader = bool(leader)

    def record_reports(self, asked: list[str], answer: Mapping[str, Any], now: float) -> None:
        """Record the reply to `alert-receipts`."""
        reports = answer.get("reports", {})
        for node in asked:
            self._peers[node] = PeerReport(reports.get(node), now)

    def has_peer_with_leader(self, alert: str, now: float) -> bool:
        fresh = (peer for peer in self._peers.values() if now - peer.asked_at < STALE_S)
        return any(peer.channel(alert).get("has_leader") for peer in fresh)

    def has_heard_all(self) -> bool:
        """Return whether the deliveries of every node are known."""
        return all(name in self._peers and self._peers[name].is_working for name in self._members)

    def is_settled(self, now: float) -> bool:
        return now >= self._held_until

    def others(self) -> list[str]:
        return self._others

    def ahead(self) -> list[str]:
        return self._order[: self._order.index(self.me)] if self._order else []

    def nodes_to_poll(self) -> list[str]:
        busy = [
            name
            for name, peer in self._peers.items()
            if peer.report is not None
            and peer.is_working
            and any(_is_busy(channel) for channel in peer.report["channels"].values())
        ]
        return sorted({*self._order[:_WATCHED], *busy} - {self.me})

    def wait_s(self, alert: str) -> float:
        """Return how long this node leaves a message to the nodes ahead of it."""
        return min(sum(self._turn_s(node, alert) for node in self.ahead()), LONGEST_WAIT_S)

    def urgent_wait_s(self, alert: str) -> float:
        """Return `wait_s` for an urgent message. It does not wait for a node that cannot be queried."""
        peers = {node: self._peers[node] for node in self.ahead() if node in self._peers}
        able = sum(peer.is_working and not peer.channel(alert).get("failing") for peer in peers.values())
        return min(able * URGENT_TURN_S, LONGEST_URGENT_WAIT_S)

    def _turn_s(self, node: str, alert: str) -> float:
        peer = self._peers.get(node)
        if peer is None:
            return TURN_S
        if peer.report is None:
            return UNREPORTED_TURN_S
        return TURN_S if peer.is_working and not peer.channel(alert).get("failing") else 0.0

    def competing_nodes(self, alert: str, now: float, is_critical: bool = False) -> list[str]:
        """Return the nodes that claim the alert, or whose receiver has asked for a pause.

        A critical message disregards the claim of a node whose attempt hangs, as when its network drops all traffic.
        """
        return [
            name
            for name, peer in self._peers.items()
            if now - peer.asked_at < STALE_S and _is_busy(peer.channel(alert))
            if not (is_critical and peer.channel(alert).get("sending_s", 0.0) >= URGENT_TURN_S)
        ]

    def is_first_able(self, alert: str) -> bool:
        """Return whether no node ahead is known to be able to send this periodic alert."""
        return not any(self._peers[node].channel(alert).get("able") for node in self.ahead() if node in self._peers)


def _is_busy(channel: Mapping[str, Any]) -> bool:
    return bool(channel.get("claimed") or channel.get("paused"))
