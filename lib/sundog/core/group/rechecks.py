"""Which failures a node has to check itself for, and which resources such a check covers. Pure."""

from typing import Mapping

from sundog.config.model import Group, Resource
from sundog.core.group.ills import needed
from sundog.core.ledger import causes, formats
from sundog.core.ledger.causes import Recheck
from sundog.core.ledger.ledger import OFFLINE, Failure, Ledger


def due(ledger: Ledger, node: str) -> dict[str, Failure]:
    """By group, the failures on `node` that a check could explain or end. The group must have left the node."""
    if ledger.format < formats.THIRD:
        return {}
    return {
        name: failure
        for name, entry in ledger.groups.items()
        for failure in entry.failures
        if failure.node == node
        and failure.cause in causes.RECHECKED
        and (entry.owner != node or entry.state == OFFLINE)
    }


def still_due(results: Mapping[str, Recheck], ledger: Ledger, node: str) -> dict[str, Recheck]:
    """The results that are about failures which the ledger still has."""
    failures = due(ledger, node) if results else {}
    return {
        name: result for name, result in results.items() if name in failures and failures[name].epoch == result.epoch
    }


def covered(group: Group, resource: str) -> tuple[Resource, ...]:
    """The resource and those that it needs; the whole group if the failure names none of its resources."""
    failed = next((one for one in group.resources if one.name == resource), None)
    if failed is None:
        return group.resources
    names = {failed.name, *needed(group, failed)}
    return tuple(one for one in group.resources if one.name in names)
