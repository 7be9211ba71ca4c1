"""Carries out the operators' requests for replicated groups: pause, resume, restore, and accept a loss (rule 18)."""

from dataclasses import replace

from sundog.config.model import Group
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.lead import failover, replica_records
from sundog.core.lead.operator_requests import RequestOutcome, describe_entry
from sundog.core.lead.planning_types import LeaderView, PlanDraft
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE, STOP_FAILED, STOPPING, Ledger
from sundog.core.messages.replicas import FOREIGN, INCOMPLETE, MISSING
from sundog.core.messages.requests import AcceptDataLoss, PauseReplica, RestoreKeptData
from sundog.core.placement import constraints, group_placement, manual_standbys, state_transitions
from sundog.core.recovery import failure_records
from sundog.core.replica import data_placement
from sundog.messages import msg


def pause_or_resume(request: PauseReplica, ledger: Ledger, group: Group | None) -> RequestOutcome:
    """Record that the scheduled rounds stop or go on, or refuse."""
    name = request.group
    entry = ledger.groups.get(name, NEW_ENTRY)
    if group is None or entry.replica is None:
        return _refuse_unreplicated(name, ledger, group)
    if entry.replica.paused != request.paused:
        ledger = ledger.with_group(name, replace(entry, replica=replace(entry.replica, paused=request.paused)))
    return RequestOutcome(
        ledger,
        True,
        msg("replication of group {group} is paused", group=name)
        if request.paused
        else msg("replication of group {group} is resumed", group=name),
    )


def accept_replica_loss(
    request: AcceptDataLoss, ledger: Ledger, group: Group | None, nodes: group_placement.NodeConditions
) -> RequestOutcome:
    """Record the consent to one start on the node's copy, or refuse. The reply states an upper bound of the loss."""
    name = request.group
    node = request.node
    entry = ledger.groups.get(name, NEW_ENTRY)
    record = None if group is None else data_placement.record_of(group, entry)
    if group is None or record is None:
        return _refuse_unreplicated(name, ledger, group)
    if entry.state != OFFLINE or request.epoch != entry.epoch:
        return RequestOutcome(
            ledger,
            False,
            msg("group {group} has been started in the meantime, so no loss was accepted", group=name),
            msg("see 'sundog explain {group}', and repeat the command if necessary", group=name),
            code=codes.WRONG_STATE,
        )
    copies = nodes.copies.get(name, {})
    copy = copies.get(node)
    is_foreign = copy is not None and copy.state == FOREIGN
    consented = replace(
        record.without_consent(),
        accepted=node,
        is_original=is_foreign or (record.is_original and node == record.source),
        is_source_changed=record.was_stopped and data_placement.has_changed_source(entry, copies),
    )
    if is_foreign:
        consented = consented.with_other_copies_rejected(node, group.nodes)
    wanted = replace(failure_records.clear_failures(entry, node), replica=consented, wanted=ONLINE, target=node)
    wanted = manual_standbys.with_request(group, wanted, node)
    accepted = ledger.with_group(name, wanted.with_causes(Cause(codes.ONLINE_REQUESTED)))
    objection = group_placement.objection(group, node, constraints.assume_last_resort(group, nodes), accepted)
    if objection is None and copy is not None and copy.state in (MISSING, INCOMPLETE):
        objection = msg("it has no complete replica of {dataset}", dataset=record.dataset)
    if objection is None and copy is None and node in nodes.newcomers:
        # It would become the source even without a copy, and the true source would then need consent too.
        objection = msg("its replication service has not reported on {dataset}", dataset=record.dataset)
    if objection is not None:
        return _refuse_node(name, node, ledger, objection)
    is_lossless = record.has_every_write(node) and not data_placement.has_lost_data(record, copy)
    loss = msg("nothing is lost") if is_lossless else data_placement.describe_loss_on(node, record, copy)
    return RequestOutcome(
        accepted, True, msg("group {group} starts on {node}: {loss}", group=name, node=node, loss=loss)
    )


def accept_loss_or_fail_over(
    request: AcceptDataLoss, view: LeaderView, draft: PlanDraft, nodes: group_placement.NodeConditions
) -> RequestOutcome:
    """Like `accept_replica_loss`, but a group that is online and unhealthy fails over to the node's copy."""
    name = request.group
    node = request.node
    ledger = draft.ledger
    entry = draft.entry(name)
    group = view.cluster.groups.get(name)
    if group is None or entry.replica is None or not entry.is_unhealthy or request.epoch != entry.epoch:
        return accept_replica_loss(request, ledger, group, nodes)
    stopping, objection = failover.plan_consented_failover(view, draft, group, nodes, node)
    if stopping is None:
        return _refuse_node(name, node, ledger, objection)
    copy = replica_records.reported_copies(view, ledger, name).get(node)
    loss = data_placement.describe_loss_on(node, entry.replica, copy)
    return RequestOutcome(
        ledger.with_group(name, stopping),
        True,
        msg("group {group} starts on {node}: {loss}", group=name, node=node, loss=loss),
    )


def restore_kept_data(
    request: RestoreKeptData, ledger: Ledger, group: Group | None, nodes: group_placement.NodeConditions
) -> RequestOutcome:
    """Move the group to the node with the consent to one start on its kept data, or refuse."""
    name = request.group
    node = request.node
    entry = ledger.groups.get(name, NEW_ENTRY)
    record = None if group is None else data_placement.record_of(group, entry)
    if group is None or record is None:
        return _refuse_unreplicated(name, ledger, group)
    remedy = msg("see 'sundog explain {group}', and repeat the command if necessary", group=name)
    if request.epoch != entry.epoch:
        text = msg("group {group} has been started in the meantime, so nothing was restored", group=name)
        return RequestOutcome(ledger, False, text, remedy, code=codes.WRONG_STATE)
    if entry.state in (STOPPING, STOP_FAILED) or (record.restoring and entry.state != OFFLINE):
        return RequestOutcome(ledger, False, describe_entry(name, entry), remedy, code=codes.WRONG_STATE)
    record = replace(record, accepted=node, accepted_restore=(request.kept_guid, request.timeline))
    entry = failure_records.clear_failures(entry, node)
    if entry.state == OFFLINE:
        entry = entry.with_causes(Cause(codes.ONLINE_REQUESTED))
        record = record.with_repeated_final() if node == record.source else record
    entry = state_transitions.begin_stop(entry, Cause(codes.MOVE_REQUESTED, node), node, gentle=True)
    # The findings about the next start concern the data that the restore replaces.
    entry = replace(entry, accepts_outage=True)
    entry = manual_standbys.with_request(group, replace(entry, replica=record, wanted=ONLINE), node)
    accepted = ledger.with_group(name, entry)
    objection = group_placement.objection(group, node, constraints.assume_request(group, node, nodes, ledger), accepted)
    if objection is not None:
        text = msg("group {group} cannot run on {target}: {reason}", group=name, target=node, reason=objection)
        return RequestOutcome(ledger, False, text, remedy, code=codes.CANNOT_PLACE)
    text = msg("group {group} starts on {node}", group=name, node=node)
    return RequestOutcome(ledger if request.dry_run else accepted, True, text)


def _refuse_node(name: str, node: str, ledger: Ledger, objection: str) -> RequestOutcome:
    return RequestOutcome(
        ledger,
        False,
        msg(
            "group {group} cannot start on {node}, so no loss was accepted: {objection}",
            group=name,
            node=node,
            objection=objection,
        ),
        f"sundog explain {name}",
        code=codes.CANNOT_PLACE,
    )


def _refuse_unreplicated(name: str, ledger: Ledger, group: Group | None) -> RequestOutcome:
    if group is None:
        return RequestOutcome(
            ledger,
            False,
            msg("there is no group {group}", group=name),
            msg("sundog status lists the groups"),
            code=codes.UNKNOWN_GROUP,
        )
    return RequestOutcome(
        ledger,
        False,
        msg("group {group} has no replica", group=name),
        msg("'sundog replica list' shows the replicas"),
        code=codes.WRONG_STATE,
    )
