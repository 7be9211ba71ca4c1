"""Decides whether a node is isolated: most members have kept reaching each other since its own links fell silent.

The evidence is the time at which a link last connected each pair of nodes, as this node has seen it or has read it in
the notes on the quorum disk. Claims 131 and 132 of docs/developer/timing.md have the argument. Times are seconds on
this node's clock.
"""

from math import inf
from typing import Collection, NamedTuple, Optional

from sundog.core.member.reachability import RETURN_PATIENCE_S

#: The last frames before a common failure are up to an interval apart.
_OUTLASTING_BEATS = 1.5
#: A majority counts as connected for this many intervals.
_CONNECTED_BEATS = 6.0
#: After a relay has begun, the notes take up to this many intervals to show a majority that is connected.
_REPORTING_BEATS = 4.0


class Isolation(NamedTuple):
    since: float  # when a link last connected the node with the majority
    outlasted_s: float  # for how long the majority is known to have been connected since then
    majority: tuple[str, ...]


class LinkGraph:
    """When the pairs of nodes last had a link. It finds no node isolated while `members` is empty."""

    def __init__(self) -> None:
        self.members: Collection[str] = ()
        self._linked_at: dict[frozenset[str], float] = {}
        self._beat_s = 0.0
        self._began_at = inf  # of this record
        self._calm_at = -inf  # when no node was last known to relay
        self._outage_at = -inf  # when no majority was last connected

    def record_link(self, first: str, second: str, at: float) -> None:
        pair = frozenset((first, second))
        self._linked_at[pair] = max(at, self._linked_at.get(pair, -inf))

    def list_links(self, node: str) -> dict[str, float]:
        """Return when a link last connected the node with each other member."""
        times = {other: self._linked_at.get(frozenset((node, other))) for other in self.members}
        return {other: at for other, at in times.items() if at is not None}

    def update(self, now: float, members: Collection[str], beat_s: float, has_relay: bool) -> None:
        """Call this once in each interval. `has_relay` means that some node relays."""
        self.members = members
        self._beat_s = beat_s
        self._began_at = min(self._began_at, now)
        if not has_relay:
            self._calm_at = now
        elif now > self._calm_at + _REPORTING_BEATS * beat_s and not self._list_majorities(now):
            self._outage_at = now

    def find_isolation(self, now: float, node: str) -> Optional[Isolation]:
        """Return the evidence that the node is isolated, or None if there is none or its port may yet return."""
        majorities = self._list_majorities(now) if node in self.members else []
        if not majorities:
            return None
        connected_at = majorities[0][0]
        since = max((at for at, nodes in majorities if node in nodes), default=-inf)
        outage_at = self._outage_at
        if since < self._began_at:
            since = self._began_at
            outage_at = max(outage_at, since)  # an outage before the record began is unknown
        if connected_at < since + _OUTLASTING_BEATS * self._beat_s or now < outage_at + RETURN_PATIENCE_S:
            return None
        # Leave out the nodes that have lost their links at about the same time as this one.
        majority = [nodes for at, nodes in majorities if at > (since + connected_at) / 2][-1]
        return Isolation(since, connected_at - since, tuple(sorted(majority)))

    def _list_majorities(self, now: float) -> list[tuple[float, frozenset[str]]]:
        """Return each time since which the links have connected a majority, newest first, with that majority.

        Return nothing unless the newest is recent.
        """
        sides = {node: frozenset([node]) for node in self.members}
        majorities = []
        for pair, at in sorted(self._linked_at.items(), key=lambda link: -link[1]):
            if pair <= sides.keys():
                side = frozenset(other for node in pair for other in sides[node])
                sides.update(dict.fromkeys(side, side))
                if 2 * len(side) > len(sides):
                    majorities.append((at, side))
        return majorities if majorities and now < majorities[0][0] + _CONNECTED_BEATS * self._beat_s else []
