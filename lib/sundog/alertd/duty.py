"""Whose turn it is to send. Pure.

The nodes stand in line: the leader, then the others by name. A node gives each one ahead of it some seconds to deliver
a message, unless that one is known to be unable. Then it claims the alert in its report, reads the reports of all
others, and sends if nobody else has a claim. Of two nodes that claim at once, at least one sees the other's claim.
A claim counts only while its node's reports are fresh. Where a node cannot be asked, a message may go out twice.
"""

from typing import Any, Mapping, NamedTuple, Optional

from sundog.alertd import report

#: The time that a node ahead gets: one that reports, and one that does not (an earlier version, or no connection).
TURN_S = 10.0
BLIND_TURN_S = 30.0
LONGEST_WAIT_S = 60.0
#: A report of this age says nothing about what its alertd is doing.
STALE_S = 15.0
#: Nothing is sent for so long without a leader, because nodes then do not know who else is up.
ELECTION_S = 30.0
#: While a message waits, so many nodes from the head of the line are asked whether it was delivered.
_WATCHED = 4


class Peer(NamedTuple):
    """`report` is None if the node did not answer, or runs an earlier version."""

    report: Optional[Mapping[str, Any]]
    asked_at: float
    is_older: bool = False

    @property
    def works(self) -> bool:
        return self.report is not None and self.report["state"] == report.OK and self.report["age_s"] < STALE_S

    def channel(self, alert: str) -> Mapping[str, Any]:
        """What a working alertd reports of an alert; else nothing."""
        return self.report["channels"].get(alert, {}) if self.report is not None and self.works else {}


class Duty:
    def __init__(self, now: float) -> None:
        self.me = ""
        self._line: list[str] = []
        self._others: list[str] = []
        self._peers: dict[str, Peer] = {}
        self._has_leader = False
        # What an earlier process left in the queue may have been sent by another node since.
        self._held_until = now + 2 * ELECTION_S

    def follow(self, status: Mapping[str, Any], now: float) -> None:
        self.me = status["node"]
        leader = status["leader"]
        up = [name for name, node in status["nodes"].items() if node["state"] == "up" or name in (self.me, leader)]
        self._line = sorted(up, key=lambda name: (name != leader, name))
        self._others = sorted(name for name in (up if leader else status["nodes"]) if name != self.me)
        self._peers = {name: peer for name, peer in self._peers.items() if name in self._others}
        if leader:
            self._held_until = now
        elif self._has_leader:
            self._held_until = now + ELECTION_S
        self._has_leader = bool(leader)

    def hear(self, asked: list[str], answer: Mapping[str, Any], now: float) -> None:
        """Take the answer of `alert-receipts`."""
        reports = answer.get("reports", {})
        for node in asked:
            self._peers[node] = Peer(reports.get(node), now, node in answer.get("receipts", {}) and node not in reports)

    def is_settled(self, now: float) -> bool:
        return now >= self._held_until

    def others(self) -> list[str]:
        return self._others

    def ahead(self) -> list[str]:
        return self._line[: self._line.index(self.me)] if self._line else []

    def watched(self) -> list[str]:
        busy = [
            name
            for name, peer in self._peers.items()
            if peer.report is not None
            and peer.works
            and any(_is_busy(channel) for channel in peer.report["channels"].values())
        ]
        return sorted({*self._line[:_WATCHED], *busy} - {self.me})

    def wait_s(self, alert: str, is_problem: bool) -> float:
        """How long a message is left to the nodes ahead."""
        return min(sum(self._turn_s(node, alert, is_problem) for node in self.ahead()), LONGEST_WAIT_S)

    def _turn_s(self, node: str, alert: str, is_problem: bool) -> float:
        peer = self._peers.get(node)
        if peer is None:
            return TURN_S
        if peer.report is None:
            return 0.0 if peer.is_older and is_problem else BLIND_TURN_S
        return TURN_S if peer.works and not peer.channel(alert).get("failing") else 0.0

    def rivals(self, alert: str, now: float) -> list[str]:
        """The nodes that claim the alert, or whose receiver has asked for a pause."""
        return [
            name
            for name, peer in self._peers.items()
            if now - peer.asked_at < STALE_S and _is_busy(peer.channel(alert))
        ]

    def is_first_able(self, alert: str) -> bool:
        """For a light or a ping: is none of the nodes ahead known to take care of it?"""
        return not any(self._peers[node].channel(alert).get("able") for node in self.ahead() if node in self._peers)


def _is_busy(channel: Mapping[str, Any]) -> bool:
    return bool(channel.get("claimed") or channel.get("paused"))
