"""Tells whether a node's last takeover can still be abandoned, while the sites may be apart."""

from sundog.core.ledger.ledger import Ledger
from sundog.core.vote.former_generation import FormerGeneration

REVERSIBLE = "reversible"
FINAL = "final"
ABANDONED = "abandoned"


def find_takeover_state(ledger: Ledger, former: FormerGeneration) -> str:
    """Return one of the states above, or "" if every node has been admitted since, or there was no takeover.

    A takeover is final if this node alone gives `check_abandon` (core/lead/abandoned_takeover.py) a reason to refuse.
    """
    if any(abandoned.generation > ledger.generation for abandoned in former.list_unrecorded(ledger)):
        return ABANDONED  # the node is back in an earlier generation, whose ledger does not record that yet
    if not ledger.written_off:
        return ""
    vote = former.vote
    if vote is None:
        return FINAL  # the node has kept no vote with which it could return
    if vote.contact or ledger.rejoined:
        return FINAL  # a node or quorum device of the lost side may have seen the new generation
    if vote.ledger.written_off and not vote.ledger.rejoined:
        return FINAL  # quorum was forced twice, and the generation before this one would still reset the lost side
    return REVERSIBLE
