"""Cuts incidents down to what the administrator of single groups may see. Pure."""

from collections.abc import Sequence

from sundog.incident.model import Incident

#: These entries tell only the states of nodes, which the status shows to every user with a right.
_NODE_CODES = ("NODE-DOWN", "JOINED", "NODE-REMOVED", "NO-LEADER", "LEADER-BACK")


def restrict_to_groups(incidents: list[Incident], groups: Sequence[str] | None) -> list[Incident]:
    """Return the incidents that concern these groups, without the parts about other groups. None means all groups."""
    if groups is None:
        return incidents
    return [
        _restrict(incident, groups)
        for incident in incidents
        if incident.list_named_groups().intersection(groups) or (incident.finding and incident.finding.group in groups)
    ]


def _restrict(incident: Incident, groups: Sequence[str]) -> Incident:
    if incident.finding:
        return incident
    incident = incident._replace(applications=[item for item in incident.applications if item["group"] in groups])
    if incident.takeover:
        runs = [run for run in incident.takeover.double_runs if run.group in groups]
        takeover = incident.takeover._replace(double_runs=runs)
        incident = incident._replace(takeover=takeover, double_run=next(iter(runs), None))
    outcomes = tuple(outcome for outcome in incident.groups if outcome.group in groups)
    entries = tuple(entry for entry in incident.entries if entry.get("group") in groups or entry["code"] in _NODE_CODES)
    if not entries:  # Only a loss of quorum is known so far, whose fields name other groups.
        return incident._replace(groups=outcomes, entries=({**incident.entries[0], "fields": {}},))
    if len(entries) == len(incident.entries) and not incident.nodes:
        return incident
    # The cause may be another group's failure, or may quote a node's last log line.
    return incident._replace(groups=outcomes, entries=entries, cause=outcomes[0].cause)
