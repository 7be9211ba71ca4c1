"""Finds out whether this node has a quorum on its links, and so need not rely on the notes of a node without one.

While a link is late, the node asks all others for an answer. Those that give one are its side. A side of two or more
nodes that is a majority with the quorum devices is a linked quorum. It lets no node outside lead, and leaves such a
node its lease only while a router still answers that node. Claims 160 to 165 of docs/developer/timing.md have the
argument. Times are seconds on this node's clock.
"""

from enum import Enum
from math import inf
from typing import Optional, Sequence

from sundog.core.member.reachability import RETURN_PATIENCE_S
from sundog.core.messages import events
from sundog.core.messages.effects import Effect, PingNeighbours, Send
from sundog.core.messages.frames import AskLink, DiskNote, LinkWorks
from sundog.core.vote import voters
from sundog.core.vote.voting import Voting

# Numbers of heartbeat intervals.
_SIDE_BEATS = 1.25  # for which a node's answer counts, from the question
_NETWORK_BEATS = 3.0  # for which a neighbour's answer counts
_DEVICE_BEATS = 10.0  # for which a read of a quorum device counts
_OUTAGE_BEATS = 4.0  # within which the notes show a linked quorum, if there is one


class Standing(Enum):
    """What this node takes from another through a quorum device."""

    FULL = "full"  # all frames
    OUTSIDE = "outside"  # its heartbeats and requests
    ISOLATED = "isolated"  # nothing


class LinkedQuorum:
    """The answers of the other nodes and of the neighbours, and what follows from them."""

    def __init__(self, name: str, voting: Voting, out: list[Effect]) -> None:
        self._name = name
        self._voting = voting
        self._out = out
        self._beat_s = 0.0
        self._asking_since = inf
        self._answered_at: dict[str, float] = {}  # by node: when the newest question that it has answered was sent
        self._neighbour_answered_at = -inf
        self._quorum_at = -inf  # when the links last needed no test, or a linked quorum was last known
        self._outage_at = -inf  # when the nodes last had only the devices, and no linked quorum

    def run_interval(self, now: float, asked_nodes: Sequence[str], beat_s: float) -> None:
        """Test the links to these nodes. If there are any, test the networks too, unless the links give a quorum."""
        self._beat_s = beat_s
        self._asking_since = min(now, self._asking_since) if asked_nodes else inf
        self._out += [Send(node, AskLink(now)) for node in asked_nodes]
        if asked_nodes and not self.has_quorum(now):
            self._out.append(PingNeighbours())
        else:
            self._quorum_at = now
            self._neighbour_answered_at = -inf  # an answer counts only if it is younger than the fault

    def _ask_link(self, now: float, event: events.FrameReceived, body: AskLink) -> None:
        self._out.append(Send(event.sender, LinkWorks(body.sent_at)))

    def _link_works(self, now: float, event: events.FrameReceived, body: LinkWorks) -> None:
        if self._answered_at.get(event.sender, -inf) < body.asked_at <= now:
            self._answered_at[event.sender] = body.asked_at

    def on_neighbour_answered(self, now: float, event: events.NeighbourAnswered) -> None:
        self._neighbour_answered_at = now

    def has_network(self, now: float) -> bool:
        return now < self._neighbour_answered_at + _NETWORK_BEATS * self._beat_s

    def _is_on_side(self, now: float, node: str) -> bool:
        return now < self._answered_at.get(node, -inf) + _SIDE_BEATS * self._beat_s

    def list_nodes(self, now: float) -> tuple[str, ...]:
        """Return the nodes of this node's linked quorum, if it has one. It knows that only while it tests its links."""
        side = [node for node in self._answered_at if self._is_on_side(now, node)]
        if not side:
            return ()
        since = now - _DEVICE_BEATS * self._beat_s
        devices = [name for name, view in self._voting.disks.by_name.items() if (view.read_at or -inf) > since]
        sets = self._voting.electorate()
        absent = set().union(*sets) - {self._name, *side, *devices}
        return (self._name, *side) if voters.can_reach_quorum(sets, absent) else ()

    def has_quorum(self, now: float) -> bool:
        return bool(self.list_nodes(now))

    def _is_other_side(self, note: DiskNote) -> bool:
        """Return whether the note's writer is in a linked quorum without this node."""
        return bool(note.linked_quorum) and self._name not in note.linked_quorum

    def judge(self, now: float, node: str, note: Optional[DiskNote]) -> Standing:
        """Return the standing of another node, given its newest note."""
        if note is None or self._is_on_side(now, node) or self._is_other_side(note) or not self.has_quorum(now):
            return Standing.FULL
        may_return = now < self._outage_at + RETURN_PATIENCE_S
        return Standing.OUTSIDE if note.has_network or may_return else Standing.ISOLATED

    def record_note(self, now: float, node: str, note: DiskNote) -> None:
        """Make way if a new note shows that this node is outside (claim 162), or else record the outage (claim 164)."""
        if now < self._asking_since + _SIDE_BEATS * self._beat_s or self._is_on_side(now, node) or self.has_quorum(now):
            return
        if note.linked_quorum:
            self._quorum_at = now
        if self._is_other_side(note):
            self._voting.step_aside(now)
        if now > self._quorum_at + _OUTAGE_BEATS * self._beat_s:
            self._outage_at = now
