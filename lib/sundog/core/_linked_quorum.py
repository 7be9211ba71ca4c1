"""Finds out whether this node has a quorum on its links, and so need not rely on the notes of a node without one.

While a link is late, the node asks all others for an answer. Those that give one are its side. A side of two or more
nodes that is a majority with the quorum devices is a linked quorum. It lets no node outside lead. If such a node alone
has lost its routers, it keeps its lease only for a grace, in which a short fault can pass and its groups can stop in
order. Claims 160 to 168 of docs/developer/timing.md have the argument. Times are seconds on this node's clock.
"""

from collections.abc import Iterable, Mapping, Sequence
from enum import Enum
from math import inf
from typing import NamedTuple

from sundog.core.member.reachability import RETURN_PATIENCE_S
from sundog.core.messages import events
from sundog.core.messages.effects import Effect, JournalMessage, PingNeighbours, Send
from sundog.core.messages.frames import AskLink, DiskNote, LinkWorks
from sundog.core.vote import voters
from sundog.core.vote.voting import Voting
from sundog.messages import msg

# Numbers of heartbeat intervals.
_SIDE_BEATS = 1.25  # for which a node's answer counts, from the question
_LOSSY_BEATS = 10.0  # for which a link counts that has answered after a loss
_NETWORK_BEATS = 3.0  # for which a neighbour's answer counts
_DEVICE_BEATS = 10.0  # for which a read of a quorum device counts
_OUTSIDE_BEATS = 2.0  # for which a node asks before it makes way
_STALL_BEATS = 1.5  # without a question, after which the asking begins anew
_OUTAGE_BEATS = 4.0  # within which the notes show a linked quorum, if there is one
_GRACE_BEATS = 30.0  # three timeouts, for which an isolated node keeps its lease
_DEPOSED_BEATS = 4.0  # after the end of its authority, within which a leader with a lossy link makes way

_OUTSIDE = msg("{node} has no heartbeat link to {nodes}, which continue without its vote")
_ISOLATED = msg(
    "{node} is isolated: it has no heartbeat link to {nodes}, and no router in a watched network answers it"
)


class Standing(Enum):
    """Which frames this node accepts from another node through a quorum device."""

    FULL = "full"  # all frames
    OUTSIDE = "outside"  # its heartbeats and requests
    ISOLATED = "isolated"  # none


class _Grace(NamedTuple):
    """The time for which a node keeps its lease if it is isolated from now on."""

    until: float
    awaits_port: bool = False  # the ports of a restarted switch return one by one


_NO_GRACE = _Grace(-inf)


class LinkedQuorum:
    """The answers of the other nodes and of the neighbours, and what follows from them."""

    def __init__(self, name: str, voting: Voting, out: list[Effect]) -> None:
        self._name = name
        self._voting = voting
        self._out = out
        self._beat_s = 0.0
        self._asking_since = inf
        self._answers: dict[str, LinkWorks] = {}  # by node, to the newest question
        self._asked_at = -inf  # at the last interval
        self._missed: set[str] = set()  # the nodes whose links had lost a frame by then
        self._lossy_until: dict[str, float] = {}  # by node
        self._sides: dict[str, tuple[float, tuple[str, ...]]] = {}  # by node: until when its note counts, and its side
        self._neighbour_answered_at = -inf
        self._knows_neighbours = True
        self._other_side: tuple[str, ...] = ()  # the linked quorum for which this node has last made way
        self._was_isolated = False  # at that time
        self._graces: dict[str, _Grace] = {}  # by node

    def run_interval(self, now: float, asked_nodes: Sequence[str], failing: Iterable[str], beat_s: float) -> None:
        """Test the links to these nodes. If there are any, test the groups' networks too.

        `failing` has the nodes whose links have lost a write, heartbeats or grants.
        """
        self._beat_s = beat_s
        self._missed = {node for node in asked_nodes if self._find_answer_at(node) < self._asked_at}.union(failing)
        if not self._is_asking(now):
            self._asking_since = now
        self._asked_at = now if asked_nodes else -inf
        if asked_nodes:
            self._out += [*(Send(node, AskLink(now)) for node in asked_nodes), PingNeighbours()]
        else:
            self._neighbour_answered_at = -inf  # an answer counts only if it is younger than the fault
            for node in self._graces:
                self._renew_grace(now, node)

    def _is_asking(self, now: float) -> bool:
        """Return whether the last interval had questions. A node that has stalled since cannot judge its links."""
        return now < self._asked_at + _STALL_BEATS * self._beat_s

    @property
    def _own_vote(self) -> str:
        return voters.NO_STORE if self._voting.roll.distrust else self._voting.store_id

    def _ask_link(self, now: float, event: events.FrameReceived, body: AskLink) -> None:
        self._out.append(Send(event.sender, LinkWorks(body.sent_at, self._own_vote)))

    def _link_works(self, now: float, event: events.FrameReceived, body: LinkWorks) -> None:
        if self._find_answer_at(event.sender) < body.asked_at <= now:
            self._answers[event.sender] = body
        if event.sender in self._missed:
            self._lossy_until[event.sender] = now + _LOSSY_BEATS * self._beat_s
        elif event.sender in self._other_side:
            self._voting.outside_until = -inf  # the voters may still be bound to this node

    def on_neighbours_pinged(self, now: float, event: events.NeighboursPinged) -> None:
        self._knows_neighbours = event.has_answer
        self._neighbour_answered_at = now if event.has_answer else -inf

    def has_network(self, now: float) -> bool:
        return now < self._neighbour_answered_at + _NETWORK_BEATS * self._beat_s

    def _find_answer_at(self, node: str) -> float:
        return self._answers[node].asked_at if node in self._answers else -inf

    def _has_answered(self, now: float, node: str, within_beats: float = _SIDE_BEATS) -> bool:
        return now < self._find_answer_at(node) + within_beats * self._beat_s

    def list_side(self, now: float) -> tuple[str, ...]:
        """Return the other nodes to which this one has a link, even a lossy one. It knows them only while it asks."""
        lossy = self._lossy_until
        return tuple(node for node in self._answers if self._has_answered(now, node) or now < lossy.get(node, -inf))

    def has_quorum(self, now: float, within_beats: float = _SIDE_BEATS) -> bool:
        """Return whether the nodes that have just answered are a linked quorum with this one."""
        votes = {
            node: self._answers[node].store_id for node in self._answers if self._has_answered(now, node, within_beats)
        }
        if not votes:
            return False
        since = now - _DEVICE_BEATS * self._beat_s
        views = self._voting.disks.by_name
        votes.update({name: view.store_id for name, view in views.items() if (view.read_at or -inf) > since})
        return voters.has_quorum(self._voting.electorate(), {**votes, self._name: self._own_vote})

    def _can_serve(self, now: float, within_beats: float = _SIDE_BEATS) -> bool:
        """Return whether this node is in a linked quorum, and has no sign that it has lost the clients."""
        return (self.has_network(now) or not self._knows_neighbours) and self.has_quorum(now, within_beats)

    def _is_connected(self, now: float, node: str) -> bool:
        """Return whether the node's side overlaps with that of this node, or with one that does."""
        sides = [side for until, side in self._sides.values() if now < until]
        connected = {self._name, *self.list_side(now)}
        for side in sides * 2:
            if not connected.isdisjoint(side):
                connected.update(side)
        return node in connected

    def judge(self, now: float, node: str, note: DiskNote | None) -> Standing:
        """Return the standing of another node, given its newest note."""
        if note is None or note.has_quorum or not self.has_quorum(now) or self._is_connected(now, node):
            return Standing.FULL
        may_return = now < self._graces.get(node, _NO_GRACE).until or not self._can_serve(now)
        return Standing.OUTSIDE if note.has_network or may_return else Standing.ISOLATED

    def list_nearly_isolated(self, now: float, notes: Mapping[str, DiskNote]) -> frozenset[str]:
        """Return which of this node and the writers of the notes are isolated as soon as no link counts as lossy."""
        if self.has_quorum(now):
            return frozenset(node for node, note in notes.items() if not (note.has_quorum or note.has_network))
        has_other_side = any(note.has_quorum for note in notes.values())
        return frozenset([self._name] if has_other_side and not self.has_network(now) else [])

    def record_note(self, now: float, node: str, note: DiskNote) -> None:
        """Make way if a new note shows that this node is outside (claim 162), and renew the writer's grace."""
        self._sides[node] = (now + _OUTAGE_BEATS * self._beat_s, (node, *note.side))
        is_connected = self._is_connected(now, node)
        is_outside = not is_connected and not self.has_quorum(now)
        is_deposed = node in self._missed and self._has_just_lost_authority(now)
        if note.has_quorum and (is_outside or is_deposed) and self._has_asked_for(now, _OUTSIDE_BEATS):
            self._make_way(now, tuple(sorted({node, *note.side} - {self._name})))
        if not is_connected and self._is_in_outage(now):
            self._renew_grace(now, node, awaits_port=True)
        elif is_connected or note.has_quorum or note.has_network or node not in self._graces:
            self._renew_grace(now, node)

    def _has_asked_for(self, now: float, beats: float) -> bool:
        return self._is_asking(now) and now >= self._asking_since + beats * self._beat_s

    def _is_in_outage(self, now: float) -> bool:
        """Return whether this node has long known of no linked quorum that serves, as while the switches restart."""
        is_served = self._can_serve(now, _OUTAGE_BEATS) or self.list_other_side(now)
        return self._has_asked_for(now, _OUTAGE_BEATS) and not is_served

    def _renew_grace(self, now: float, node: str, awaits_port: bool = False) -> None:
        length_s = max(_GRACE_BEATS * self._beat_s, RETURN_PATIENCE_S if awaits_port else 0.0)
        self._graces[node] = max(self._graces.get(node, _NO_GRACE), _Grace(now + length_s, awaits_port))

    def end_grace(self, node: str) -> None:
        """End a node's grace until its next renewal, unless the node's port may still be returning."""
        if not self._graces.get(node, _NO_GRACE).awaits_port:
            self._graces[node] = _NO_GRACE

    def _has_just_lost_authority(self, now: float) -> bool:
        return 0 <= now - self._voting.leads_until < _DEPOSED_BEATS * self._beat_s

    def list_other_side(self, now: float) -> tuple[str, ...]:
        """Return the nodes of the linked quorum that continues without this node, if this node is outside."""
        return self._other_side if now < self._voting.outside_until else ()

    def _make_way(self, now: float, other_side: tuple[str, ...]) -> None:
        is_isolated = not self.has_network(now)
        if not self.list_other_side(now) or is_isolated != self._was_isolated:
            template = _ISOLATED if is_isolated else _OUTSIDE
            text = template.format(node=self._name, nodes=", ".join(other_side))
            self._out.append(JournalMessage("NODE-OUTSIDE", "warning", text, "", self._name))
        self._other_side = other_side
        self._was_isolated = is_isolated
        self._voting.make_way(now)
