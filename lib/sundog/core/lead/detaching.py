"""Detaches a node, so that its coordinator can exit while its suspended groups keep running.

The ledger records the detached boot before failfast is disarmed, and keeps the record until a later run of the
coordinator has armed failfast again. In between, neither silence nor the passing of time frees those groups
(core/lead/fencing.py). docs/safety.md has the argument.
"""

from dataclasses import replace
from typing import Union

from sundog.core.lead.requests import Outcome
from sundog.core.ledger import request_codec
from sundog.core.ledger.ledger import ONLINE, Detached, Ledger
from sundog.core.ledger.requests import AttachNode, DetachNode
from sundog.core.ledger.upkeep import held
from sundog.core.member import join


def may_detach(node: str, boot_id: str, ledger: Ledger) -> bool:
    """Return whether this boot has groups, and all of them are online and suspended without failover."""
    groups = ledger.held(node, boot_id)
    return bool(groups) and all(
        entry.state == ONLINE and held(ledger.upkeep, name) is not None for name, entry in groups.items()
    )


def carry_out(request: Union[DetachNode, AttachNode], ledger: Ledger) -> Outcome:
    """Add or remove the node's detached record, or refuse."""
    incarnation = request.incarnation
    if incarnation is None or not join.is_member(request.node, request.boot_id, ledger):
        return Outcome(ledger, False, f"only the coordinator of a member can {request_codec.name_of(request)} its host")
    if ledger.is_detached(request.node, request.boot_id) and incarnation <= ledger.detached[request.node].incarnation:
        return Outcome(ledger, True, f"{request.node} is detached")  # a later request has overtaken this one
    others = {node: record for node, record in ledger.detached.items() if node != request.node}
    if isinstance(request, AttachNode):
        return Outcome(replace(ledger, detached=others), True, f"{request.node} is attached")
    if not may_detach(request.node, request.boot_id, ledger):
        return Outcome(ledger, False, f"{request.node} has groups that are not online and suspended")
    new = Detached(request.boot_id, incarnation, ledger.version + 1)
    return Outcome(replace(ledger, detached={**others, request.node: new}), True, f"{request.node} is detached")


def followed(ledger: Ledger) -> Ledger:
    """Return the ledger without the detached records of boots that no longer have a group."""
    remaining = {node: record for node, record in ledger.detached.items() if ledger.held(node, record.boot_id)}
    return ledger if len(remaining) == len(ledger.detached) else replace(ledger, detached=remaining)
