"""Moves a group whose start has waited too long for a service of its host, as soon as another node can run it.

The start has not failed. No failure is recorded, and without another node the group keeps waiting where it is.
"""

from sundog.config.model import Group
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.lead.planning_types import PlanDraft
from sundog.core.ledger._node_readiness import NO_OBJECTIONS
from sundog.core.ledger.ledger import ONLINE, STARTING
from sundog.core.placement import group_placement, state_transitions


def move_if_stalled(draft: PlanDraft, group: Group, nodes: group_placement.NodeConditions) -> None:
    """The entry may also be online: a restarted coordinator completes a group that it finds partly running."""
    entry = draft.entry(group.name)
    owner = entry.owner or ""
    readiness = nodes.not_ready.get(owner, NO_OBJECTIONS)
    if entry.state not in (STARTING, ONLINE) or group.name not in readiness.stalled:
        return
    target = group_placement.choose_target(group, nodes, draft.ledger)
    if target is not None:
        cause = Cause(codes.CANNOT_START, owner, detail=readiness.objections.get(group.name, ""))
        draft.put(group.name, state_transitions.begin_stop(entry, cause, target))
