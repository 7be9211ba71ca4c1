"""Recognises that the cluster has evicted a host whose groups are still active (rule 12).

The leader evicts a node only when its lease has expired, and failfast has then reset a host with active groups. A host
that sees its own eviction has therefore been paused together with its clock, whether or not any clock shows that. Its
groups may run on another node by now. It must reset at once, because a stop method would write to their pools.
"""

from collections.abc import Iterable

from sundog.core.ledger.ledger import Ledger
from sundog.core.member import join
from sundog.core.member.follower import FollowerState
from sundog.core.messages.frames import Block


def has_outlived_lease(
    now: float, node: str, boot_id: str, ledger: Ledger, following: FollowerState, has_earlier_lease: bool
) -> bool:
    """Return whether this chosen ledger has evicted a boot that still relies on a lease (rule 12).

    A restarted coordinator has no lease yet, but its groups may run under the lease of an earlier run.
    """
    if join.is_member(node, boot_id, ledger) or ledger.version < following.granted_version:
        return False  # a grant can overtake the ledger that admits the node
    if following.is_lease_in_doubt:
        return True
    if ledger.is_detached(node, boot_id):
        return False
    if following.lease_until is not None:
        return following.has_lease(now)
    member = ledger.members.get(node)
    return has_earlier_lease and member is not None and member.boot_id == boot_id


def newest_chosen_ledger(blocks: Iterable[Block], known: Ledger) -> Ledger:
    """Return the newest ledger that the writer of one of these blocks knew to be chosen, or else `known`."""
    for block in blocks:
        ledger = block.ledger
        if (
            ledger is not None
            and block.committed == ledger.version > known.version
            and ledger.generation == known.generation
        ):
            known = ledger
    return known
