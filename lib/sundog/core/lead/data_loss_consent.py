"""Records an operator's consent to start a group on stale devices or without a log, with loss of data (rule 15).

The consent names the devices and is valid for one start. `Ledger.with_groups` removes it when that start ends, whatever
the result, or when the group is taken offline.
"""

from dataclasses import replace

from sundog.config.model import Group
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.group.pool_device_records import list_pools
from sundog.core.lead.operator_requests import RequestOutcome
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE, Ledger
from sundog.core.ledger.pool_devices import PoolDevices
from sundog.core.messages.requests import AcceptDataLoss
from sundog.core.placement import group_placement, manual_standbys
from sundog.core.recovery import failure_records
from sundog.messages import msg


def accept_data_loss(
    request: AcceptDataLoss, ledger: Ledger, group: Group | None, nodes: group_placement.NodeConditions
) -> RequestOutcome:
    """Record the consent and start the group on the requested node, or refuse."""
    if group is None:
        return RequestOutcome(
            ledger,
            False,
            msg("there is no group {group}", group=request.group),
            msg("sundog status lists the groups"),
            code=codes.UNKNOWN_GROUP,
        )
    entry = ledger.groups.get(request.group, NEW_ENTRY)
    if entry.state != OFFLINE or request.epoch != entry.epoch or request.device_tags.keys() - list_pools(entry):
        return RequestOutcome(
            ledger,
            False,
            msg(
                "group {group} was started again while its devices were checked, so no loss was accepted",
                group=request.group,
            ),
            msg("see 'sundog explain {group}', and repeat the command if necessary", group=request.group),
        )
    pools = {**dict.fromkeys((*request.without_logs, *request.device_tags), PoolDevices(())), **entry.devices}
    records = {
        resource: replace(
            record, accepted=request.device_tags.get(resource, ()), without_log=resource in request.without_logs
        )
        for resource, record in pools.items()
    }
    wanted = replace(
        failure_records.clear_failures(entry, request.node), devices=records, wanted=ONLINE, target=request.node
    )
    wanted = manual_standbys.with_request(group, wanted, request.node)
    accepted = ledger.with_group(request.group, wanted.with_causes(Cause(codes.ONLINE_REQUESTED)))
    objection = group_placement.objection(group, request.node, without_preflight(nodes, accepted), accepted)
    if objection is not None:
        return RequestOutcome(
            ledger,
            False,
            msg(
                "group {group} cannot start on {node}, so no loss was accepted: {objection}",
                group=request.group,
                node=request.node,
                objection=objection,
            ),
            f"sundog explain {request.group}",
        )
    return RequestOutcome(accepted, True, msg("group {group} starts on {node}", group=request.group, node=request.node))


def without_preflight(nodes: group_placement.NodeConditions, ledger: Ledger) -> group_placement.NodeConditions:
    """Return `nodes` without the preflight failure of the node where a loss was accepted.

    That preflight has failed because of the same devices. The start itself finds any other problem, so no consent
    is left over for a later situation.
    """
    accepted = {
        (entry.target, name)
        for name, entry in ledger.groups.items()
        if entry.target and any(record.accepted or record.without_log for record in entry.devices.values())
    }
    if not accepted:
        return nodes
    return replace(
        nodes,
        not_ready={
            node: readiness.without_reasons({name for target, name in accepted if target == node})
            for node, readiness in nodes.not_ready.items()
        },
    )
