"""Selects the failures that a node must recheck, and the resources that such a recheck covers."""

from collections.abc import Mapping

from sundog.config.model import Group, Resource
from sundog.core.ledger import failure_causes
from sundog.core.ledger.failure_causes import Recheck
from sundog.core.ledger.ledger import OFFLINE, Failure, Ledger
from sundog.core.recovery.local import transitive_dependencies


def failures_to_recheck(ledger: Ledger, node: str) -> dict[str, Failure]:
    """Return the failures on `node` that a recheck could explain or clear, by group.

    The group must have left the node.
    """
    return {
        name: failure
        for name, entry in ledger.groups.items()
        for failure in entry.failures
        if failure.node == node
        and failure.cause in failure_causes.RECHECKED
        and (entry.owner != node or entry.state == OFFLINE)
    }


def current_results(results: Mapping[str, Recheck], ledger: Ledger, node: str) -> dict[str, Recheck]:
    """Return the recheck results that refer to failures which the ledger still has."""
    failures = failures_to_recheck(ledger, node) if results else {}
    return {
        name: result for name, result in results.items() if name in failures and failures[name].epoch == result.epoch
    }


def resources_to_recheck(group: Group, resource: str) -> tuple[Resource, ...]:
    """Return the resource and its dependencies, or all resources of the group if it has none with that name."""
    failed = group.find_resource(resource)
    if failed is None:
        return group.resources
    names = {failed.name, *transitive_dependencies(group, failed)}
    return tuple(candidate for candidate in group.resources if candidate.name in names)
