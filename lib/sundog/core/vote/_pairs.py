"""Finds the two nodes that can talk through their quorum devices (core/disk_relay.py)."""

from typing import Collection, Optional

from sundog.core.ledger._features import Feature, supports
from sundog.core.ledger.ledger import Ledger


def find_partner(node: str, nodes: Collection[str], ledger: Ledger) -> Optional[str]:
    """Return the other node of a pair, or of the last two members of a larger cluster, if it can read notes."""
    pair = nodes if len(nodes) == 2 else [name for name, member in ledger.members.items() if member.joined]
    if len(pair) != 2 or node not in pair or not supports(ledger.format, Feature.DISK_RELAY):
        return None
    return next(name for name in pair if name != node)
