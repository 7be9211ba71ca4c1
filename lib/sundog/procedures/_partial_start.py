"""Fails a request for a group that has come online without a resource. Pure."""

from __future__ import annotations

from typing import TYPE_CHECKING, Optional

from sundog.messages import msg
from sundog.procedures.group_outcome import PARTLY_ACTIVE, GoalOutcome, GroupGoal
from sundog.terminal.formatting import describe_service_cause, has_service_state

if TYPE_CHECKING:
    from sundog.control.replies.groups import GroupStatus


def find_partial_start(goal: GroupGoal, now: Optional[GroupStatus]) -> Optional[GoalOutcome]:
    """Return a failure if a resource has not started, else None.

    A resource that was already down in the running group does not fail a move or restart.
    """
    if now is None or now["state"] != "online" or not has_service_state(now, "failed"):
        return None
    known = _list_stopped(goal.before) if goal.before["state"] == "online" else set()
    if _list_stopped(now) <= known:
        return None
    why = describe_service_cause(now["service"])
    return GoalOutcome(
        False,
        msg("{group} runs only in part on {owner}: {why}", group=goal.group, owner=now["owner"], why=why),
        msg("see 'sundog explain {group}' and 'sundog log'", group=goal.group),
        PARTLY_ACTIVE,
    )


def _list_stopped(group: GroupStatus) -> set[str]:
    stopped = {name for name, state in group["resources"].items() if state != "online"}
    # The ledger has the failure before the owner's report reaches other nodes.
    failed = group["cause"].get("resource") if group["ill"] else None
    return stopped | {failed} if failed else stopped
