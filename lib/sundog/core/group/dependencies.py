"""Checks the groups that a group depends on (`after`).

A dependency that is down or unhealthy explains the group's failures.
"""

from typing import Optional

from sundog.config.model import Group
from sundog.core.ledger.ledger import NEW_ENTRY, ONLINE, Ledger
from sundog.core.placement.constraints import is_owner_lost


def first_down(group: Group, ledger: Ledger) -> Optional[str]:
    """Return the first dependency that is not online, or whose owner has left the cluster, or None."""
    for name in group.rules.after:
        entry = ledger.groups.get(name, NEW_ENTRY)
        if entry.state != ONLINE or is_owner_lost(entry, ledger):
            return name
    return None


def first_failing(group: Group, ledger: Ledger) -> Optional[str]:
    """Return the first dependency that is down, or else the first that is online but unhealthy, or None."""
    return first_down(group, ledger) or next(
        (name for name in group.rules.after if ledger.groups[name].is_unhealthy), None
    )
