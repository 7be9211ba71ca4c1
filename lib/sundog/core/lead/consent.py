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
from sundog.core.ledger.ledger import NEW, OFFLINE, ONLINE, Ledger
from sundog.core.ledger.requests import AcceptDataLoss


def carry_out(request: AcceptDataLoss, ledger: Ledger, group: Optional[Group], nodes: placement.Nodes) -> Outcome:
    if group is None:
        return Outcome(ledger, False, f"there is no group {request.group}", "sundog status lists the groups")
    entry = ledger.groups.get(request.group, NEW)
    if entry.state != OFFLINE or request.epoch != entry.epoch or not request.device_tags.keys() <= entry.devices.keys():
        return Outcome(
            ledger,
            False,
            f"group {request.group} was started again while its devices were checked, so no loss was accepted",
            f"see 'sundog explain {request.group}', and repeat the command if need be",
        )
    records = {
        thing: replace(record, accepted=request.device_tags.get(thing, ())) for thing, record in entry.devices.items()
    }
    wanted = replace(recovery.cleared(entry, request.node), devices=records, wanted=ONLINE, target=request.node)
    accepted = ledger.with_group(request.group, wanted.because(Cause(codes.ONLINE_REQUESTED)))
    objection = placement.objection(group, request.node, without_preflight(nodes, accepted), accepted)
    if objection is not None:
        return Outcome(
            ledger,
            False,
            f"group {request.group} cannot start on {request.node}, so no loss was accepted: {objection}",
            f"sundog explain {request.group}",
        )
    return Outcome(accepted, True, f"group {request.group} starts on {request.node}")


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
