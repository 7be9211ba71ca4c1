"""A coordinator ends while its suspended groups run on: its boot is detached. Pure.

The ledger says so before failfast is disarmed, and until a later run has armed it again. In between no silence and no
clock frees those groups (fencing.py); docs/safety.md has the argument.
"""

from dataclasses import replace

from sundog.core.lead.requests import Outcome
from sundog.core.ledger.frames import Ask
from sundog.core.ledger.ledger import ONLINE, Detached, Ledger
from sundog.core.ledger.upkeep import held
from sundog.core.member import join

#: Both name the node, its boot as `digest`, and `words`.
DETACH = "detach"
ATTACH = "attach"
OPS = (DETACH, ATTACH)


def words(incarnation: int) -> tuple[str, ...]:
    """As a request carries the run of the coordinator that asks."""
    return (str(incarnation),)


def may_detach(node: str, boot_id: str, ledger: Ledger) -> bool:
    """Is all that this boot has online, and suspended without fail-over?"""
    groups = ledger.held(node, boot_id)
    return bool(groups) and all(
        entry.state == ONLINE and held(ledger.upkeep, name) is not None for name, entry in groups.items()
    )


def carry_out(ask: Ask, ledger: Ledger) -> Outcome:
    if not ask.voters or not join.is_member(ask.node, ask.digest, ledger):
        return Outcome(ledger, False, f"only the coordinator of a member can {ask.op} its host")
    run = int(ask.voters[0])
    if ledger.is_detached(ask.node, ask.digest) and run <= ledger.detached[ask.node].incarnation:
        return Outcome(ledger, True, f"{ask.node} is detached")  # the request was overtaken
    others = {node: one for node, one in ledger.detached.items() if node != ask.node}
    if ask.op == ATTACH:
        return Outcome(replace(ledger, detached=others), True, f"{ask.node} is attached")
    if not may_detach(ask.node, ask.digest, ledger):
        return Outcome(ledger, False, f"{ask.node} has groups that are not online and suspended")
    new = Detached(ask.digest, run, ledger.version + 1)
    return Outcome(replace(ledger, detached={**others, ask.node: new}), True, f"{ask.node} is detached")


def followed(ledger: Ledger) -> Ledger:
    """Without the boots that have no group any more."""
    left = {node: one for node, one in ledger.detached.items() if ledger.held(node, one.boot_id)}
    return ledger if len(left) == len(ledger.detached) else replace(ledger, detached=left)
