"""Who may lead, and until when (rule 2). Instants and durations in seconds, each on the clock that it was read from."""

from typing import Iterable

from sundog.config.model import Timing
from sundog.core.ledger.frames import Ballot, Block
from sundog.core.vote import paxos


def refuses_for(now: float, same_leader: bool, acknowledged_at: float, promise_s: float) -> float:
    """Rule 2: how much longer a holder refuses this ballot, because it acknowledged another leader lately.

    `same_leader`: the asking writer is the very run of a host that was acknowledged. `acknowledged_at` is the holder's
    own start when it has acknowledged nobody since, or later by what the last leader's leases outlast ours.
    """
    return max(0.0, acknowledged_at + (0.0 if same_leader else promise_s) - now)


def disk_free_at(moved_at: float, promise_s: float) -> float:
    """Rule 2 on a passive disk: until then a challenger must see the leader's counter stand still.

    `moved_at` is when the leader's block was last seen to change, by the challenger's own reads.
    """
    return moved_at + promise_s


def outlasts(blocks: Iterable[Block], timeout_s: float) -> float:
    """Rule 2: how much longer than by our own L the leases of the last leader may last, by what a holder keeps.

    A node that was forgotten when L changed, or has the new one alone, is heard by nobody with another L; what its
    leadership left at the holders is all that tells of it.
    """
    last = paxos.newest(blocks)
    return 0.0 if last is None or has_timeouts(last) else max(0.0, last.timeout_s - timeout_s)


def has_timeouts(block: Block) -> bool:
    """Does its ledger tell every later leader how long to wait for leases?"""
    return block.ledger is not None and block.ledger.timeouts is not None


def promised_by(blocks: Iterable[Block], configured: Timing) -> Timing:
    """Rule 2: the pace by which the last leader counts on a holder, where `outlasts` does not cover it."""
    last = paxos.newest(blocks)
    return Timing(last.timeout_s) if last is not None and has_timeouts(last) else configured


def until(sent_at: float, authority_s: float) -> float:
    """A leader leads until then, by the send time of its newest write that a majority acknowledged."""
    return sent_at + authority_s


def next_ballot(node: str, *seen: Ballot) -> Ballot:
    """A ballot above all that were seen."""
    return (max((number for number, _ in seen), default=0) + 1, node)
