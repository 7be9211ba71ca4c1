"""The groups that a group needs (`after`): while one of them does not serve, that explains its failures. Pure."""

from typing import Optional

from sundog.config.model import Group
from sundog.core.group.objections import is_lost
from sundog.core.ledger.ledger import NEW, ONLINE, Ledger


def first_down(group: Group, ledger: Ledger) -> Optional[str]:
    """A group that it needs and that is not online, or whose node is out of the cluster."""
    for name in group.rules.after:
        entry = ledger.groups.get(name, NEW)
        if entry.state != ONLINE or is_lost(entry, ledger):
            return name
    return None


def first_failing(group: Group, ledger: Ledger) -> Optional[str]:
    """A group that it needs and that is down, or stays online with a failed health check."""
    return first_down(group, ledger) or next(
        (name for name in group.rules.after if ledger.groups[name].is_unhealthy), None
    )
