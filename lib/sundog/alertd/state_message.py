"""Builds the message with the cluster's state, for alerts that display it continuously. Pure."""

from typing import Any, Mapping, Sequence

from sundog.alert import DEGRADED, STATE, Message
from sundog.incident import render
from sundog.incident.model import OFF, SERVES, Incident


def build_state_message(
    cluster: str, incidents: Sequence[Incident], status: Mapping[str, Any], groups: Sequence[str]
) -> Message:
    """Return the cluster's state as a message.

    If `groups` is not empty, only those groups count, and no nodes. `status` is empty if no coordinator responds.
    Only then do the incidents count, as the last known state.
    """
    problems = [
        one
        for one in status.get("problems", ())
        if not one.get("planned") and (not groups or one.get("group") in groups or one["code"] == "no-quorum")
    ]
    is_critical = any(one["severity"] == "critical" for one in problems)
    if is_critical or (not status and _was_down(incidents, groups)):
        kind = render.AWAY
        severity = "error"
    elif not groups and any(node["state"] != "up" for node in status.get("nodes", {}).values()):
        kind = render.HOST_LOST
        severity = "warning"
    elif problems or not status:
        kind = DEGRADED
        severity = "warning"
    else:
        kind = render.WELL
        severity = "notice"
    return Message(cluster, STATE, 0, (kind,), severity, kind, "", {"groups": [], "nodes": []})


def _was_down(incidents: Sequence[Incident], groups: Sequence[str]) -> bool:
    lasting = [one for one in incidents if not one.ended and not one.asked]
    down = {one.group for incident in lasting for one in incident.groups if one.state not in (SERVES, OFF)}
    return any(one.leaderless for one in lasting) or not down.isdisjoint(groups or down)
