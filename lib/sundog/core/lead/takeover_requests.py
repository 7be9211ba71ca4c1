"""Withdraws the requests to start on a manual standby that cannot be carried out promptly.

An operator decides on a takeover in view of the present situation, so the request must not take effect in a later one.
It ends with the start, or with any change of the group's target (`Ledger.with_groups`). It is withdrawn if the node
cannot run the group, if the start would lose writes that the operator expects to keep, or if it waits for a repair.
A leader also withdraws the requests that it inherits, because it cannot tell how long the cluster had no quorum.
"""

from dataclasses import replace

from sundog.core.cause import codes
from sundog.core.lead.planning_types import LeaderView, PlanDraft
from sundog.core.ledger import state_change_causes
from sundog.core.ledger.ledger import NEW_ENTRY, STOP_FAILED, GroupEntry, Ledger
from sundog.core.ledger.pool_devices import without_accepted
from sundog.core.placement import constraints
from sundog.core.replica import data_placement
from sundog.messages import msg

_BLOCKED_TIMEOUTS = 5  # timeouts for which a request may wait for a fence operation or a failed stop


def note_accepted(view: LeaderView, ledger: Ledger) -> None:
    """Remember the open requests as this leader's own. Call `withdraw_lapsed` first."""
    view.takeover_requests.update(name for name, entry in ledger.groups.items() if entry.requested_node)


def withdraw_lapsed(view: LeaderView, draft: PlanDraft) -> None:
    """Withdraw each request that has lapsed, together with any consent to a loss that came with it."""
    for name, entry in draft.ledger.groups.items():
        reason = _lapse_reason(view, draft.ledger, name) if entry.requested_node else ""
        if reason:
            draft.put(name, _withdraw(entry, reason))


def _lapse_reason(view: LeaderView, ledger: Ledger, name: str) -> str:
    entry = ledger.groups[name]
    if name not in view.takeover_requests:
        return msg("the request has lapsed, because the leader has changed")
    if data_placement.is_lossy_failover(entry, entry.requested_node):
        return msg("the request has lapsed, because writes would be lost")
    blocked_s = view.evidence.age_s(view.now, ("takeover", name)) if _is_blocked(name, ledger) else 0.0
    if entry.cause.code in codes.UNPLACED or blocked_s > _BLOCKED_TIMEOUTS * view.cluster.timing.timeout_s:
        return msg("the request has lapsed, because the start is blocked")
    return ""


def _is_blocked(name: str, ledger: Ledger) -> bool:
    """Return whether the group, or one that it waits for, is held up by something that has no time limit."""
    awaited = [name]
    for group in awaited:
        entry = ledger.groups.get(group, NEW_ENTRY)
        if entry.state == STOP_FAILED or constraints.is_owner_lost(entry, ledger):
            return True
        awaited += [other for other in entry.waits_for if other not in awaited]
    return False


def _withdraw(entry: GroupEntry, reason: str) -> GroupEntry:
    if entry.cause.code in (codes.MOVE_REQUESTED, codes.ONLINE_REQUESTED):
        entry = entry.with_causes(*state_change_causes.diverted_causes(entry, reason))
    return replace(entry, target=None, devices=without_accepted(entry.devices))
