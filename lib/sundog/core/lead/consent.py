"""An operator's consent to start a group on stale devices (rule 15).

The consent names the devices, and holds for one start: Ledger.with_groups drops it when that start ends, however it
ends, or when the group is taken offline.
"""

from dataclasses import replace
from typing import Optional

from sundog.config.model import Group
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.group import placement, recovery
from sundog.core.lead.requests import Outcome
from sundog.core.ledger.frames import Ask
from sundog.core.ledger.ledger import NEW, OFFLINE, ONLINE, Ledger

#: `node` sees the devices, `extends` has their tags by pool, and `digest` is the epoch at which they were found stale.
ACCEPT_LOSS = "accept-loss"


def carry_out(ask: Ask, ledger: Ledger, group: Optional[Group], nodes: placement.Nodes) -> Outcome:
    if group is None:
        return Outcome(ledger, False, f"there is no group {ask.group}", "sundog status lists the groups")
    entry = ledger.groups.get(ask.group, NEW)
    if entry.state != OFFLINE or ask.digest != str(entry.epoch) or not ask.extends.keys() <= entry.devices.keys():
        return Outcome(
            ledger,
            False,
            f"group {ask.group} was started again while its devices were checked, so no loss was accepted",
            f"see 'sundog explain {ask.group}', and repeat the command if need be",
        )
    records = {thing: replace(record, accepted=ask.extends.get(thing, ())) for thing, record in entry.devices.items()}
    wanted = replace(recovery.cleared(entry, ask.node), devices=records, wanted=ONLINE, target=ask.node)
    accepted = ledger.with_group(ask.group, wanted.because(Cause(codes.ONLINE_REQUESTED)))
    objection = placement.objection(group, ask.node, without_preflight(nodes, accepted), accepted)
    if objection is not None:
        return Outcome(
            ledger,
            False,
            f"group {ask.group} cannot start on {ask.node}, so no loss was accepted: {objection}",
            f"sundog explain {ask.group}",
        )
    return Outcome(accepted, True, f"group {ask.group} starts on {ask.node}")


def without_preflight(nodes: placement.Nodes, ledger: Ledger) -> placement.Nodes:
    """Ignore the preflight of the node where a loss is accepted: it has failed because of those very devices.

    The start finds whatever else is wrong there, and so no consent is left waiting for a later situation.
    """
    accepted = {
        (entry.target, name)
        for name, entry in ledger.groups.items()
        if entry.target and any(record.accepted for record in entry.devices.values())
    }
    if not accepted:
        return nodes
    return replace(
        nodes,
        unfit={
            node: {name: why for name, why in unfit.items() if (node, name) not in accepted}
            for node, unfit in nodes.unfit.items()
        },
    )
