"""The leader's part of an unproven stop (rule 10): nothing of a resource is seen to run, but its own stop has failed.

The group must not start on another node, and its owner is not reset. The owner reports such resources until their stop
succeeds or an operator confirms it (`GroupEntry.unproven`). The blocked stop is then repeated. Meanwhile a group that
should be online starts again on its owner, in the same epoch, because that needs no proof.

The group waits only while its host is healthy. If the owner reports that it has lost the group's network or storage, or
that a host monitor fails, and a standby is ready, the owner is reset as after any failed stop.
"""

from dataclasses import replace

from sundog.config.model import Group
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.lead import _host_loss_records, failover, fence_requests
from sundog.core.lead.planning_types import LeaderView, PlanDraft
from sundog.core.ledger import failure_causes
from sundog.core.ledger.ledger import ONLINE, STARTING, STOP_FAILED, STOPPING, GroupEntry, Ledger
from sundog.core.ledger.maintenance import find_suspension, suspended_parts
from sundog.core.placement import constraints, state_transitions
from sundog.core.recovery import failure_records, retries
from sundog.messages import msg


def leave_faulty_host(view: LeaderView, draft: PlanDraft, group: Group, nodes: constraints.NodeConditions) -> None:
    """Order the reset of a faulty host on which an unproven stop keeps the group down, if that lets it fail over."""
    entry = draft.entry(group.name)
    is_blocked = entry.state == STOP_FAILED and entry.cause.code == codes.STOP_UNPROVEN
    if not entry.unproven or entry.wanted != ONLINE or not (is_blocked or entry.state == STARTING):
        return
    owner = entry.owner or ""
    report = failover.find_owner_report(view, group.name, entry)
    if report is None or (report.epoch, report.cause) != (entry.epoch, failure_causes.HOST_FAULT):
        return
    nodes = constraints.assume_failover(group, nodes, draft.ledger, view.cluster)
    has_standby = any(
        node != owner and not constraints.takeover_objection(group, node, nodes, draft.ledger) for node in group.nodes
    )
    if (
        not has_standby
        or constraints.is_owner_lost(entry, draft.ledger)
        or not _host_loss_records.may_reset_owner(view, draft, group.name)
        or fence_requests.would_lose_quorum(view, draft.ledger, owner)
    ):
        return
    resource = entry.unproven[0]
    detail = msg("the stop of {resource} is unproven, and the host has a fault", resource=resource)
    if is_blocked:
        draft.put(group.name, entry.with_causes(Cause(codes.STOP_FAILED_RESET, owner, detail=detail)))
    else:
        stopping = state_transitions.begin_stop(entry, Cause(codes.FAILOVER, owner, resource=resource, detail=detail))
        draft.put(group.name, replace(stopping, stops_by_reset=True))


def restart_in_place(view: LeaderView, draft: PlanDraft, group: Group, nodes: constraints.NodeConditions) -> None:
    """Start a group again on the owner on which an unproven stop blocks it, if that is due."""
    entry = draft.entry(group.name)
    if entry.state != STOP_FAILED or entry.cause.code != codes.STOP_UNPROVEN or not _wants_restart(group, entry):
        return
    if group.name not in draft.blocked:
        return  # an owner that has not seen the block would take the order for the start that has just failed
    pauses = view.retries[group.name].restarts_in_place
    is_able = not (
        constraints.absence_objection(entry.owner or "", nodes)
        or constraints.is_owner_lost(entry, draft.ledger)
        or constraints.dependency_objection(group, draft.ledger)
        or entry.strays
        or not suspended_parts(draft.ledger.maintenance, group.name).isdisjoint(entry.unproven)
    )
    if is_able and pauses.is_due(view.now):
        pauses.record_retry(view.now)
        cause = Cause(codes.RESTARTED_IN_PLACE, entry.owner or "")
        draft.put(group.name, replace(entry, state=STARTING, target=None).with_causes(cause))


def _wants_restart(group: Group, entry: GroupEntry) -> bool:
    """An operator's move waits for that operator. A failure is retried unless its limits forbid that."""
    if entry.wanted != ONLINE:
        return False
    for failure in entry.failures:
        if (failure.node, failure.epoch) == (entry.owner, entry.epoch):
            steps = failure_records.recovery_settings(group, failure.resource, failure.finding.monitor)
            return retries.can_retry_restart(steps)
    return entry.target is None


def is_retried(group: Group, resource: str, ledger: Ledger) -> bool:
    """Return whether Sundog may start the resource by itself, and so set up again what an operator has removed."""
    entry = ledger.groups[group.name]
    records = ledger.maintenance
    is_suspended = find_suspension(records, group.name) is not None or resource in suspended_parts(records, group.name)
    if is_suspended or resource in entry.find_stopped(group) or entry.find_copy(resource):
        return False
    return entry.state != STOP_FAILED or _wants_restart(group, entry)


def repeat_proven_stop(entry: GroupEntry) -> GroupEntry:
    """Return the entry of a blocked group whose stop goes on, because its owner no longer lacks any proof."""
    is_proven = entry.state == STOP_FAILED and entry.cause.code == codes.STOP_UNPROVEN and not entry.unproven
    if not is_proven:
        return entry
    return replace(entry, state=STOPPING).with_causes(Cause(codes.STOP_PROVEN, entry.owner or ""))
