"""Cuts incidents down to what they meant for one zone. Their own reports may quote the zone's neighbours."""

from collections.abc import Mapping

from sundog import runtime
from sundog.incident import correlate, history_files
from sundog.incident.model import DOWN, OFF, SERVES, GroupOutcome, Incident
from sundog.incident.outcome_sentences import join_names
from sundog.incident.recent_history import read_sealed_ids
from sundog.json_types import Answer
from sundog.messages import msg
from sundog.part_records import list_named_parts, list_parts_at, view_entry

_ORIGIN_KEYS = ("time", "code", "severity", "node")


def read_incidents(folder: str, group: str, part_times: Mapping[str, str], lines: int) -> Answer:
    """Return the latest incidents of the zone that has these resources and monitors, with planned work."""
    history = history_files.read_history(folder)
    every = correlate.build_incidents(history, runtime.current().time(), False, read_sealed_ids(folder))
    views = filter(None, (restrict_to_zones(incident, group, part_times) for incident in every))
    return {"incidents": [_summarise(view) for view in views if view.groups][-lines:]}


def _summarise(view: Incident) -> Answer:
    outcome = view.groups[0]
    return {
        "id": view.id,
        "asked": view.asked,
        "was": outcome.was,
        "node": outcome.node,
        "began": view.began,
        "open": not view.ended and outcome.state not in (SERVES, OFF),
        "away_s": outcome.away_s,
        "at_least": outcome.at_least,
        "cause": view.cause,
    }


def restrict_to_zones(incident: Incident, group: str, part_times: Mapping[str, str]) -> Incident | None:
    """Return what the incident has meant for these resources and monitors of the group, or None if it was nothing.

    The records decide whether the group had other applications, because a neighbour may have left it since.
    `part_times` has the time at which each part was added.
    """
    parts = list_parts_at(incident.began, part_times)
    if not parts:
        return None
    if incident.finding:
        return incident if incident.finding.group == group and incident.finding.name in parts else None
    outcome = next((outcome for outcome in incident.groups if outcome.group == group), None)
    applications = [application for application in incident.applications if application["group"] == group]
    own = [application for application in applications if application["application"] in parts]
    if outcome is None or (applications and not own):
        return None
    records = [entry for entry in incident.entries if entry.get("group") == group]
    named = {name for entry in records for name in list_named_parts(entry.get("fields") or {})}
    is_own_fault = bool(named) and named <= parts and not incident.nodes
    if not own and named and named.isdisjoint(parts) and outcome.was == outcome.node:
        return None
    cause = (outcome.cause if is_own_fault else "") or _describe_shared_cause(incident)
    view = GroupOutcome(
        group,
        outcome.state,
        outcome.was,
        outcome.node,
        outcome.since,
        outcome.away_s,
        why="",
        code=outcome.code,
        cause=cause,
        at_least=outcome.at_least,
        output=[log for log in outcome.output if log["resource"] in parts],
        lost_writes=outcome.lost_writes,
    )
    began = incident.began
    ended = incident.ended
    if own:
        # An application also fails with a pool or a neighbour that it needs, and then has the cause of that.
        own = [{**row, "cause": row["cause"] if row["cause"] and named <= parts else ""} for row in own]
        began = min(row["began"] for row in own)
        ended = max(row["ended"] for row in own) if all(row["ended"] for row in own) else ""
        worst = max(own, key=lambda row: (row["state"] == DOWN, row["away_s"]))
        view = view._replace(
            state=worst["state"],
            was=outcome.was if worst["with_group"] else outcome.node,
            since=worst["ended"] or worst["began"],
            away_s=worst["away_s"],
            at_least=worst["at_least"],
            cause=worst["cause"] or cause,
        )
    entries = tuple(filter(None, (view_entry(entry, {group: parts}) for entry in records)))
    first = {**{key: incident.entries[0].get(key, "") for key in _ORIGIN_KEYS}, "group": group, "text": view.cause}
    return Incident(
        incident.id,
        began,
        ended,
        incident.changed,
        incident.asked,
        view.cause,
        (view,),
        incident.nodes,
        incident.leaderless,
        incident.late,
        incident.own,
        entries or (first,),
        lasted_s=view.away_s if ended else None,
        missing_votes=incident.missing_votes,
        applications=own,
    )


def _describe_shared_cause(incident: Incident) -> str:
    """Return a cause that names only nodes, whose states every user with a right can see."""
    if incident.asked:
        return msg("planned work")
    if incident.nodes:
        return msg("the loss of {nodes}", nodes=join_names([lost.node for lost in incident.nodes]))
    if incident.missing_votes:
        return msg("the loss of quorum")
    return msg("a failure outside this zone")
