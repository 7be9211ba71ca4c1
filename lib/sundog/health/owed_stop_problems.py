"""Describes a stop that a node owes, and has not been able to run (daemon/owed_stops.py)."""

from sundog.core.ledger._features import Feature, supports
from sundog.core.ledger.ledger import Ledger
from sundog.health.problem import Problem
from sundog.messages import msg


def describe_owed_stop(
    group: str, resource: str, node: str, reason: str | None, ledger: Ledger, has_group: bool
) -> Problem:
    """`reason` says why a stop after a crash is still owed, and is None for a resource that was removed in this boot.

    `has_group` is false if the group has left the configuration.
    """
    label = f"{group}.{resource}"
    if reason is None:
        message = msg(
            "{resource} was removed without a successful stop, so parts of it may be left on {node}",
            resource=label,
            node=node,
        )
    else:
        message = msg(
            "what {resource} has set up on {node} before its last boot may still be there: {reason}",
            resource=label,
            node=node,
            reason=reason,
        )
    remedy = msg(
        "remove from {node} what its start has left, then run 'sundog resource confirm-stop {resource} --node {node}'",
        node=node,
        resource=label,
    )
    if not supports(ledger.format, Feature.OWED_STOPS):  # nodes of 0.7.0 do not know the code
        return Problem("check-warning", label, node, message, remedy)
    return Problem("stop-owed", label, node, message, remedy, group if has_group else None)
