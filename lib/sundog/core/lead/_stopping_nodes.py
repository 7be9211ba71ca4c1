"""Tells an owner whose shutdown is under way from one that keeps serving, for example while a group is in use."""

from typing import Iterable

from sundog.core.ledger.ledger import OFFLINE, STOPPING, Ledger


def find_stopping_owners(leaving: Iterable[str], ledger: Ledger) -> set[str]:
    """Return those of the nodes in `leaving` that have groups, all of which are stopping."""
    serving = {entry.owner for entry in ledger.groups.values() if entry.state not in (OFFLINE, STOPPING)}
    return {node for node in leaving if node in ledger.active_owners() and node not in serving}
