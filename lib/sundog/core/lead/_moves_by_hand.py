"""Lets a group follow a resource that has failed on its owner and is active on another node (rule 14).

The owner may not restart such a resource. If the other node can adopt its strays, the group switches over to it, and
the start there takes them over or restarts them (daemon/strays/_early_copies.py). Otherwise the group stays until an
operator stops them. Neither counts as a failure on the owner, and neither leads to a final action.
"""

from dataclasses import replace

from sundog.config.model import Group
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.lead.planning_types import LeaderView, PlanDraft
from sundog.core.ledger import state_change_causes
from sundog.core.ledger.ledger import GroupEntry, Stray
from sundog.core.placement import constraints, state_transitions
from sundog.core.recovery import _applications


def follow_copy(
    view: LeaderView, draft: PlanDraft, group: Group, nodes: constraints.NodeConditions, finding: Cause
) -> GroupEntry:
    """Return the next entry of an online group whose owner reports `finding` for a resource with a copy elsewhere."""
    entry = draft.entry(group.name)
    copy = entry.find_copy(finding.resource)
    if copy is None:
        return entry  # the owner restarts the resource when it learns that the copy has gone
    is_due = not (
        entry.probation or group.name in draft.stop_aborted or view.in_use_backoff.is_waiting(view.now, group.name)
    )
    objection: str | None = str(copy)
    if is_due and entry.strays == (copy,) and _can_replace(group, finding.resource, copy):
        without_strays = draft.ledger.with_group(group.name, replace(entry, strays=()))
        # A critical resource is down until the group follows, so a finding about another must not hold it back.
        conditions = constraints.assume_consent(constraints.assume_switchover(nodes))
        objection = constraints.objection(group, copy.node, conditions, without_strays)
    if objection is None:
        return state_transitions.begin_stop(entry, Cause(codes.MOVED_BY_HAND, copy.node), copy.node, gentle=True)
    return entry.with_causes(*state_change_causes.unhealthy_causes(entry.owner or "", finding, objection))


def _can_replace(group: Group, name: str, copy: Stray) -> bool:
    """Return whether the copy is worth a switchover. A replica's copy that was opened by hand lacks the newest data."""
    if group.find_resource(name) is None or not copy.adoptable or name not in copy.resources:
        return False
    if group.replica is not None and group.replica.resource in copy.resources:
        return False
    return _applications.is_critical(group, name)
