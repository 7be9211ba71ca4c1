"""Builds the message with the cluster's state, for alerts that display it continuously. Pure."""

from typing import Any, Mapping, Sequence

from sundog.alert import DEGRADED, STATE, Message
from sundog.incident import render
from sundog.incident.correlate import OFF, SERVES, Incident


def build_state_message(
    cluster: str, incidents: Sequence[Incident], status: Mapping[str, Any], groups: Sequence[str]
) -> Message:
    """Return the cluster's state as a message.

    If `groups` is not empty, only those groups count, and no nodes. `status` is empty if no coordinator responds.
    """
    open_incidents = [one for one in incidents if not one.ended and not one.asked]
    down = {one.group for incident in open_incidents for one in incident.groups if one.state not in (SERVES, OFF)}
    if "groups" in status:
        down &= set(status["groups"])  # A group may be removed while it is down.
    problems = [
        one
        for one in status.get("problems", ())
        if not one.get("planned") and (not groups or one.get("group") in groups)
    ]
    is_critical = any(one["severity"] == "critical" for one in problems) or any(
        one.leaderless or one.finding and not groups for one in open_incidents
    )
    if is_critical or down.intersection(groups or down):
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
