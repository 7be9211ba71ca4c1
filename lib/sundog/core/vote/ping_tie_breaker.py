"""The ping tie-breaker, for two nodes without a quorum device (rule 9).

The tie-breaker is an extra vote without storage. A node casts that vote for itself while it reaches the ping targets
and the other node is silent. Since the tie-breaker cannot pass a ledger on, every ledger chosen with its vote is marked
as made alone.

This is weaker than a real majority, and rests on an assumption. Of two nodes that have not heard each other for
SILENT_BEATS heartbeat intervals, at most one reaches the targets; and targets that change sides miss at least one round
of pings. If the assumption fails, both nodes continue, and core/lead/split_brain.py resolves the split brain when they
meet again.

Times are seconds on this node's clock.
"""

from dataclasses import replace

from sundog.config.model import Cluster
from sundog.core.ledger.ledger import Ledger
from sundog.core.member.membership import NEVER, Membership
from sundog.core.vote.voters import ARBITER

#: Heartbeat intervals for which the other node must be silent on every link before the ping targets vote in its place.
SILENT_BEATS = 3
#: A longer gap between two successful rounds, in heartbeat intervals, means that the targets were unreachable.
_GAP_BEATS = 1.5

#: ARP may query an address only once a second (RFC 1122, 2.3.2.1). When a network returns, the other node may therefore
#: be found this much later than a ping target.
_ARP_DELAY_S = 1.0

#: Vote states in a heartbeat. NONE: the sender has no vote. ALONE: it has changed the ledger without the other node.
#: LED_ALONE: it has also led in this run of its coordinator. GAVE_WAY: it has since yielded to the other node.
NONE = "none"
ALONE = "alone"
LED_ALONE = "led-alone"
GAVE_WAY = "gave-way"
DIVERGED = (ALONE, LED_ALONE, GAVE_WAY)


def is_entitled(reached_at: float, silent_from: float) -> bool:
    """Return whether the round of pings began after the other node had been silent for long enough (rule 9)."""
    return reached_at >= silent_from


def is_timeout_shared(last_timeout_s: float, timeout_s: float) -> bool:
    """Return whether the last leader used our timeout (rule 9).

    If not, the other node may still use the old timeout, and would then seem silent while it runs. The first leader
    with a new timeout therefore needs the votes of both nodes.
    """
    return last_timeout_s == timeout_s


def is_fresh(now: float, reached_at: float, promise_s: float) -> bool:
    """Return whether a round of pings still counts. It lasts as long as the promise of any other voter."""
    return now < reached_at + promise_s


def acknowledgement_time(now: float, reached_at: float) -> float:
    """Return the time from which the tie-breaker's vote counts for a write sent now.

    The vote is as old as the pings (rule 9).
    """
    return min(now, reached_at)


def removes_arbiter(ledger: Ledger | None) -> bool:
    """Return whether the ledger begins a change to a voter set without the tie-breaker."""
    return ledger is not None and bool(ledger.next_voters) and ARBITER not in ledger.next_voters


def may_choose(ledger: Ledger | None, me: str, committed: int) -> bool:
    """Return whether the tie-breaker may help to choose this ledger (rule 9).

    The ledger must be marked as made alone, unless it was chosen before. The mark separates changes that only this node
    knows from those that both nodes know. The tie-breaker never helps to choose a voter set without itself, because the
    other node would still count on it when it returns.
    """
    return ledger is not None and (
        ledger.chosen_alone_by == me and not removes_arbiter(ledger) or 0 < ledger.version <= committed
    )


def mark_alone(ledger: Ledger, me: str) -> Ledger:
    """Return the ledger marked as made alone by `me`. Adding the mark makes a new version."""
    return ledger if ledger.chosen_alone_by == me else replace(ledger, chosen_alone_by=me, version=ledger.version + 1)


class ArbiterTracker:
    """Tracks the ping results and the other node's silence.

    `absent` is true if the other node has been silent and has acknowledged nothing since.
    """

    def __init__(self, cluster: Cluster, me: str, peers: Membership) -> None:
        self._me = me
        self._peers = peers
        self.absent = False
        self.reached_at = NEVER  # start of the newest round of pings that reached the targets
        self._found_by = NEVER  # a live peer is reachable by this time, because the targets are
        self._started_at: float | None = None
        self.configure(cluster)

    def configure(self, cluster: Cluster, ledger: Ledger | None = None) -> None:
        """Find the other node of the pair. While the tie-breaker votes, the configuration may name the next voters."""
        self._timing = cluster.timing
        pair = ledger.voters if ledger is not None and ARBITER in ledger.voters else ()
        others = [node for node, spec in cluster.nodes.items() if (spec.votes or node in pair) and node != self._me]
        self.other = others[0] if len(others) == 1 else ""

    def start(self, now: float) -> None:
        """Record the time of the first step. Later calls do nothing."""
        if self._started_at is None:
            self._started_at = now

    def record_round(self, now: float, began_at: float) -> None:
        """Record a round of pings that reached the targets.

        Rounds that began while the network was down have waited for ARP, and may all be answered at once when it
        returns.
        """
        gap_s = _GAP_BEATS * self._timing.beat_s
        if began_at > self.reached_at + gap_s:
            at_once = self._started_at is not None and now <= self._started_at + gap_s
            self._found_by = now if at_once else now + _ARP_DELAY_S
        self.reached_at = max(self.reached_at, began_at)

    def silent_from(self) -> float:
        """Return the time from which the other node counts as silent, unless it is heard before then.

        If the targets have only just become reachable, so has the network, and the other node gets the full time from
        that moment.
        """
        since = NEVER if self._started_at is None else self._started_at
        return max(since, self._peers.last_heard(self.other), self._found_by) + SILENT_BEATS * self._timing.beat_s

    def try_promise(self, now: float, leads: bool, voteless: bool) -> float | None:
        """Decide whether the tie-breaker promises a new ballot.

        Return the latest time until which the other node may have led, or None if there is no promise. `voteless` means
        that the other node is present but currently has no vote.
        """
        if not self.other or not is_fresh(now, self.reached_at, self._timing.promise_s):
            return None
        if is_entitled(self.reached_at, self.silent_from()):
            # Before the targets came within our reach, the other node may have reached them and held leases by their
            # vote.
            return self.silent_from()
        self.absent = self.absent and leads
        return now if voteless or self.absent else None

    def try_acknowledge(self, now: float, voteless: bool) -> bool:
        """Return whether the tie-breaker acknowledges a write sent now.

        The acknowledgement is as old as the last round of pings.
        """
        if not self.other or not is_fresh(now, self.reached_at, self._timing.promise_s):
            return False
        self.absent = self.absent or voteless or is_entitled(self.reached_at, self.silent_from())
        return self.absent
