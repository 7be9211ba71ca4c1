"""Staggers the candidates of an election, so that one of them wins before the next begins.

Candidates that begin ballots at the same time keep overtaking each other. Each node therefore has a fixed delay, given
by its place in an order that all nodes share. A node also waits after it has promised its vote to another candidate,
and backs off after a failed ballot. This module also chooses the nodes that receive heartbeats while there is no
leader.
"""

from collections.abc import Collection, Sequence

from sundog.config.model import Timing

# Fractions of the timeout: the delay between two candidates, and the delay of the last one.
_STAGGER = 0.025
_LONGEST_STAGGER = 0.25
_RECIPIENTS_PER_TURN = 3  # nodes that receive each heartbeat while there is no leader
_YIELD_BEATS = 2  # heartbeat intervals to wait for a candidate that has our promise
_MAX_BACKOFF_BEATS = 4  # longest wait after failed ballots, in heartbeat intervals
WATCHERS = 2  # the first candidates watch the quorum devices; one of them may be the leader that fails


def candidate_order(nodes: Collection[str], voting: Collection[str], remote: Collection[str] = ()) -> list[str]:
    """Return the nodes in the order in which they become candidates: voters first, `remote` ones last, then by name."""
    return sorted(nodes, key=lambda node: (node not in voting, node in remote, node))


def stagger_fraction(
    name: str, nodes: Collection[str], voting: Collection[str], needed: bool, remote: Collection[str] = ()
) -> float:
    """Return how long `name` waits for earlier candidates, as a fraction of the timeout.

    Voters go first, one after another. `needed` means that every majority includes a voting node, so one of them is up
    whenever a leader can be elected. The other nodes then wait a full timeout longer, by which time the voting nodes
    must be unable to reach each other. In a large cluster, simultaneous candidates would only obstruct each other.

    Such a node never becomes a candidate if it is `remote` (core/vote/leader_sites.py). Whenever the WAN is slow it
    misses the leader, and its ballots would obstruct the next election at the main site.
    """
    if needed and name in remote and name not in voting:
        return float("inf")
    place = candidate_order(nodes, voting, remote).index(name)
    if place >= len(voting) and needed:
        return 1 + place * _STAGGER
    count = len(voting) if place < len(voting) else len(nodes)
    return (place + 1) * min(_STAGGER, _LONGEST_STAGGER / count)


def heartbeat_recipients(candidates: Sequence[str], turn: int) -> list[str]:
    """Return the few candidates that receive the heartbeat of this turn.

    Sending to all of them would flood a large cluster as soon as it loses its leader. A new leader announces itself to
    every node in any case.
    """
    first = turn * _RECIPIENTS_PER_TURN % len(candidates) if len(candidates) > _RECIPIENTS_PER_TURN else 0
    return [*candidates, *candidates][first : first + min(_RECIPIENTS_PER_TURN, len(candidates))]


class CandidacyTimer:
    """The earliest time at which this node may become a candidate again, as far as other candidates decide it.

    Times are seconds on this node's clock.
    """

    def __init__(self, timing: Timing) -> None:
        self.retime(timing)
        self.ready_at = float("-inf")
        self.attempts = 0  # failed ballots since a leader was last seen
        self._gave_up_at = float("-inf")
        self._was_isolated = False  # whether no node was heard at the last turn

    def retime(self, timing: Timing) -> None:
        self._beat_s = timing.beat_s
        self._timeout_s = timing.timeout_s

    def take_turn(self, now: float, stagger_s: float, hears: bool) -> bool:
        """Return whether this node may begin a ballot now.

        An isolated node would only raise the ballot number and keep the others from electing a leader, so it checks
        again one heartbeat interval later. A node with the long delay of a non-voter starts that delay again when it
        hears another node.
        """
        was_alone = self._was_isolated
        self._was_isolated = not hears
        if not hears:
            self.ready_at = now + self._beat_s - stagger_s
        elif was_alone and stagger_s > self._timeout_s:
            self.ready_at = now
        return now >= self.ready_at + stagger_s

    def yield_to_candidate(self, now: float) -> None:
        """Wait long enough for the candidate that has our promise to collect its majority."""
        self.ready_at = max(self.ready_at, now + _YIELD_BEATS * self._beat_s)

    def back_off(self, now: float, for_s: float, leader_seen_at: float) -> None:
        """Delay the next ballot after a failed one.

        `for_s` is the least time for which another ballot would fail too.
        """
        self.attempts = 1 if leader_seen_at > self._gave_up_at else self.attempts + 1
        self._gave_up_at = now
        beats = 1 + (self.attempts - 1) % _MAX_BACKOFF_BEATS
        self.ready_at = max(self.ready_at, now + max(for_s, beats * self._beat_s))
