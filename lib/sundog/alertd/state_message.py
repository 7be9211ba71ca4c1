"""Builds the message with the cluster's state, for alerts that display it continuously. Pure."""

from collections.abc import Mapping, Sequence
from typing import Any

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
        problem
        for problem in status.get("problems", ())
        if not problem.get("planned")
        and (not groups or problem.get("group") in groups or problem["code"] == "no-quorum")
    ]
    is_critical = any(problem["severity"] == "critical" for problem in problems)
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
    lasting = [incident for incident in incidents if not incident.ended and not incident.asked]
    down = {outcome.group for incident in lasting for outcome in incident.groups if outcome.state not in (SERVES, OFF)}
    return any(incident.leaderless for incident in lasting) or not down.isdisjoint(groups or down)
