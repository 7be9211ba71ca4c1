"""Detaches a node, so that its coordinator can exit while its suspended groups keep running.

The ledger records the detached boot before failfast is disarmed, and keeps the record until a later run of the
coordinator has armed failfast again. In between, neither silence nor the passing of time frees those groups
(core/lead/fencing.py). docs/developer/timing.md has the argument.
"""

from dataclasses import replace

from sundog.core.lead.operator_requests import RequestOutcome
from sundog.core.ledger.ledger import ONLINE, Detached, Ledger
from sundog.core.ledger.maintenance import find_failover_block
from sundog.core.member import join
from sundog.core.messages import request_codec
from sundog.core.messages.requests import AttachNode, DetachNode
from sundog.messages import msg


def may_detach(node: str, boot_id: str, ledger: Ledger) -> bool:
    """Return whether this boot has groups, and all of them are online and suspended without failover."""
    groups = ledger.groups_assigned_to(node, boot_id)
    return bool(groups) and all(
        entry.state == ONLINE and find_failover_block(ledger.maintenance, name) is not None
        for name, entry in groups.items()
    )


def detach_or_attach(request: DetachNode | AttachNode, ledger: Ledger) -> RequestOutcome:
    """Add or remove the node's detached record, or refuse."""
    incarnation = request.incarnation
    if incarnation is None or not join.is_member(request.node, request.boot_id, ledger):
        return RequestOutcome(
            ledger,
            False,
            msg("only the coordinator of a member can {request} its host", request=request_codec.name_of(request)),
        )
    if ledger.is_detached(request.node, request.boot_id) and incarnation <= ledger.detached[request.node].incarnation:
        return RequestOutcome(
            ledger, True, msg("{node} is detached", node=request.node)
        )  # a later request has overtaken this one
    others = {node: record for node, record in ledger.detached.items() if node != request.node}
    if isinstance(request, AttachNode):
        return RequestOutcome(replace(ledger, detached=others), True, msg("{node} is attached", node=request.node))
    if not may_detach(request.node, request.boot_id, ledger):
        return RequestOutcome(
            ledger, False, msg("{node} has groups that are not online and suspended", node=request.node)
        )
    new = Detached(request.boot_id, incarnation, ledger.version + 1)
    return RequestOutcome(
        replace(ledger, detached={**others, request.node: new}), True, msg("{node} is detached", node=request.node)
    )


def prune_detached(ledger: Ledger) -> Ledger:
    """Return the ledger without the detached records of boots that no longer have a group."""
    remaining = {
        node: record for node, record in ledger.detached.items() if ledger.groups_assigned_to(node, record.boot_id)
    }
    return ledger if len(remaining) == len(ledger.detached) else replace(ledger, detached=remaining)
