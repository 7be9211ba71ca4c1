"""Who stands for leader when, and who is beaten to meanwhile: in turns, so that one candidate gets through."""

from typing import Collection, Sequence

from sundog.config.model import Timing

# of L: from one candidate to the next, and of the last
_STAGGER = 0.025
_LONGEST_STAGGER = 0.25
_AT_ONCE = 3  # nodes that a heartbeat goes to while there is no leader
_YIELD = 2  # beats, for a candidate that has our promise
_LONGEST_WAIT = 4  # beats, after attempts that came to nothing
WATCHERS = 2  # the first in the order; one of them may be the leader that dies


def order(nodes: Collection[str], voting: Collection[str]) -> list[str]:
    """Those with a vote first, by name."""
    return sorted(nodes, key=lambda node: (node not in voting, node))


def stagger(name: str, nodes: Collection[str], voting: Collection[str], needed: bool) -> float:
    """How long to wait for candidates before `name`, of L. Those with a vote go first, one after the other.

    `needed`: no majority does without them, so one of them is up whenever anybody can lead. Then the rest waits until
    they must be out of each other's reach. All nodes of a large cluster at once would be in each other's way.
    """
    place = order(nodes, voting).index(name)
    if place >= len(voting) and needed:
        return 1 + place * _STAGGER
    count = len(voting) if place < len(voting) else len(nodes)
    return (place + 1) * min(_STAGGER, _LONGEST_STAGGER / count)


def electors(who: Sequence[str], turn: int) -> list[str]:
    """Those of `who` that are beaten to at this turn.

    More would drown a large cluster in heartbeats as soon as it loses its leader. Who leads tells everybody.
    """
    first = turn * _AT_ONCE % len(who) if len(who) > _AT_ONCE else 0
    return [*who, *who][first : first + min(_AT_ONCE, len(who))]


class Turn:
    """When this node may stand again, as far as that depends on other candidates. Seconds of its own clock."""

    def __init__(self, timing: Timing) -> None:
        self.retime(timing)
        self.comes_at = float("-inf")
        self.attempts = 0  # that came to nothing, since a leader was last seen
        self._gave_up_at = float("-inf")
        self._alone = False  # nobody was heard when it was time

    def retime(self, timing: Timing) -> None:
        self._beat_s = timing.beat_s
        self._timeout_s = timing.timeout_s

    def has_come(self, now: float, stagger_s: float, hears: bool) -> bool:
        """It would be time. Who hears nobody only raises ballots, and keeps others from electing one.

        It looks again a beat later. Those who wait for the others to be out of reach wait anew once they hear somebody.
        """
        was_alone = self._alone
        self._alone = not hears
        if not hears:
            self.comes_at = now + self._beat_s - stagger_s
        elif was_alone and stagger_s > self._timeout_s:
            self.comes_at = now
        return now >= self.comes_at + stagger_s

    def yields(self, now: float) -> None:
        """Another candidate has our promise: stand in nobody's way until it must have what it needs."""
        self.comes_at = max(self.comes_at, now + _YIELD * self._beat_s)

    def gives_up(self, now: float, for_s: float, leader_seen_at: float) -> None:
        """A ballot of ours came to nothing. `for_s`: for how long at least another would, too."""
        self.attempts = 1 if leader_seen_at > self._gave_up_at else self.attempts + 1
        self._gave_up_at = now
        beats = 1 + (self.attempts - 1) % _LONGEST_WAIT
        self.comes_at = max(self.comes_at, now + max(for_s, beats * self._beat_s))
