"""A coordinator ends while its suspended groups run on: its boot is detached. Pure.

The ledger says so before failfast is disarmed, and until a later run has armed it again. In between no silence and no
clock frees those groups (fencing.py); docs/safety.md has the argument.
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
    """Is all that this boot has online, and suspended without fail-over?"""
    groups = ledger.held(node, boot_id)
    return bool(groups) and all(
        entry.state == ONLINE and held(ledger.upkeep, name) is not None for name, entry in groups.items()
    )


def carry_out(request: Union[DetachNode, AttachNode], ledger: Ledger) -> Outcome:
    run = request.incarnation
    if run is None or not join.is_member(request.node, request.boot_id, ledger):
        return Outcome(ledger, False, f"only the coordinator of a member can {request_codec.name_of(request)} its host")
    if ledger.is_detached(request.node, request.boot_id) and run <= ledger.detached[request.node].incarnation:
        return Outcome(ledger, True, f"{request.node} is detached")  # the request was overtaken
    others = {node: one for node, one in ledger.detached.items() if node != request.node}
    if isinstance(request, AttachNode):
        return Outcome(replace(ledger, detached=others), True, f"{request.node} is attached")
    if not may_detach(request.node, request.boot_id, ledger):
        return Outcome(ledger, False, f"{request.node} has groups that are not online and suspended")
    new = Detached(request.boot_id, run, ledger.version + 1)
    return Outcome(replace(ledger, detached={**others, request.node: new}), True, f"{request.node} is detached")


def followed(ledger: Ledger) -> Ledger:
    """Without the boots that have no group any more."""
    left = {node: one for node, one in ledger.detached.items() if ledger.held(node, one.boot_id)}
    return ledger if len(left) == len(ledger.detached) else replace(ledger, detached=left)
