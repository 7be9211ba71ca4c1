"""Decides whether a request for a group counts as a change, for the field `changed` of a command's JSON."""

from __future__ import annotations

from sundog.procedures.group_outcome import GroupGoal, is_restarting


def is_change(goal: GroupGoal, anyway: bool = False) -> bool:
    """Return whether the request asks for a state that was neither reached nor in progress before."""
    before = goal.before
    if goal.request == "restart":
        return True
    if goal.request == "offline":
        forces_stop = anyway and before["state"] == "stopping"
        return bool(before.get("wanted") != "offline" or is_restarting(before) or forces_stop)
    if goal.request == "move":
        return bool(goal.node != before["owner"])
    is_elsewhere = goal.node != before["owner"] or before["state"] not in ("starting", "online")
    return bool(before["wanted"] != "online" or goal.node and is_elsewhere)
