"""Tells whether a node's last takeover can still be abandoned, while the sites may be apart."""

from sundog.core.ledger.ledger import Ledger
from sundog.core.vote.former_generation import FormerGeneration

REVERSIBLE = "reversible"
FINAL = "final"
ABANDONED = "abandoned"


def find_takeover_state(ledger: Ledger, former: FormerGeneration) -> str:
    """Return one of the states above, or "" if every node has been admitted since, or there was no takeover."""
    if any(one.generation > ledger.generation for one in former.list_unrecorded(ledger)):
        return ABANDONED
    if not ledger.written_off:
        return ""
    vote = former.vote
    if vote is None or vote.contact or ledger.rejoined or (vote.ledger.written_off and not vote.ledger.rejoined):
        return FINAL
    return REVERSIBLE
