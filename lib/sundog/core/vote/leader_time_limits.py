"""The time limits that allow only one leader at a time (rule 2).

A voter that acknowledges a leader promises to refuse all other candidates for `promise_s`. The leader's authority lasts
`authority_s` from the send time of its newest write that a majority acknowledged. The authority is shorter than the
promise by more than two clocks can drift, and any two majorities share a voter. The old leader has therefore stopped
leading before a new one can be elected.

A quorum device cannot refuse anything. A candidate keeps the promise on the device's behalf, by waiting until the
leader's counter there has stood still for `promise_s`.

Times and durations are seconds. A time is compared only on the clock that it was read from.
"""

from collections.abc import Iterable

from sundog.config.model import Timing
from sundog.core.messages.frames import Ballot, Block
from sundog.core.vote import paxos


def refusal_remaining_s(now: float, same_leader: bool, acknowledged_at: float, promise_s: float) -> float:
    """Return how much longer a voter refuses this ballot because it recently acknowledged another leader (rule 2).

    `same_leader` means that the writer is the same node and boot that was acknowledged. `acknowledged_at` is the
    voter's own start time if it has acknowledged no leader since. The caller adds the time by which the last leader's
    leases outlast ours.
    """
    return max(0.0, acknowledged_at + (0.0 if same_leader else promise_s) - now)


def disk_free_at(moved_at: float, promise_s: float) -> float:
    """Return the time until which a candidate must see the leader's counter stand still on a quorum device (rule 2).

    `moved_at` is when the candidate's own reads last showed a change in the leader's block.
    """
    return moved_at + promise_s


def extra_lease_s(blocks: Iterable[Block], timeout_s: float) -> float:
    """Return by how much the last leader's leases may outlast leases based on our timeout (rule 2).

    Nodes with different timeouts do not hear each other. That happens if a node was missed when the timeout changed, or
    is the only one with the new value. The blocks that such a leader left with the voters are then the only evidence of
    its leases.
    """
    last = paxos.newest_block(blocks)
    return 0.0 if last is None or has_timeouts(last) else max(0.0, last.timeout_s - timeout_s)


def has_timeouts(block: Block) -> bool:
    """Return whether the block's ledger holds the timeouts, which tell every later leader how long to wait
    for leases.
    """
    return block.ledger is not None and block.ledger.timeouts is not None


def promise_timing(blocks: Iterable[Block], configured: Timing) -> Timing:
    """Return the timing on which the last leader relies for a voter's promise, where `extra_lease_s` does not cover it
    (rule 2).
    """
    last = paxos.newest_block(blocks)
    return Timing(last.timeout_s) if last is not None and has_timeouts(last) else configured


def authority_end(sent_at: float, authority_s: float) -> float:
    """Return when a leader's authority ends.

    `sent_at` is the send time of its newest write that a majority acknowledged.
    """
    return sent_at + authority_s


def next_ballot(node: str, *seen: Ballot) -> Ballot:
    """Return a ballot of `node` that is higher than all of `seen`."""
    return (max((number for number, _ in seen), default=0) + 1, node)
