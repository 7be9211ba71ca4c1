"""The names that core/vote/owner_priority.py had in 0.4.0. Only aliases.txt refers to this module.

They accept the released calls, and answer by today's rules: no leader resigns for an owner (core/disk_relay.py).
"""

from typing import Iterable, Optional

from sundog.config.model import Timing
from sundog.core.ledger.ledger import Ledger
from sundog.core.member.membership import Membership
from sundog.core.messages.frames import Block
from sundog.core.vote.paxos import PaxosWriter
from sundog.core.vote.voter_view import VoterView


def find_sole_owner(ledger: Ledger) -> Optional[str]:
    """Return the member that has all active groups under a lease, if there is exactly one other member."""
    joined = [node for node, member in ledger.members.items() if member.joined]
    if len(joined) != 2 or ledger.detached:
        return None
    owners = ledger.active_owners()
    return next((node for node in joined if owners == {node}), None)


class OwnerPriority:
    def __init__(self, roll: VoterView, writer: PaxosWriter, peers: Membership) -> None:
        """Keep nothing."""

    @property
    def has_priority(self) -> bool:
        return False

    def record_blocks(self, device: str, blocks: Iterable[Block], sent_at: Optional[float], beat_s: float) -> None:
        """Record nothing."""

    def find_cut_off_owner(self, now: float, timing: Timing) -> Optional[str]:
        return None
