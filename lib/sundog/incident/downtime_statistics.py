"""Counts the failovers and the downtime of each group, from the cluster history."""

from collections import Counter
from typing import Iterable

from sundog import runtime
from sundog.incident import history_files
from sundog.incident.correlate import OFF, SERVES, Incident, build_incidents, parse_timestamp
from sundog.json_types import Answer

WINDOWS_S = {"1d": 86400, "30d": 30 * 86400}


def sum_outages(found: Iterable[Incident], now: float) -> dict[str, Answer]:
    """Return the figures by window and group. An outage counts in full in every window that it overlaps. Pure."""
    sums: dict[str, Answer] = {window: {} for window in WINDOWS_S}
    for incident in found:
        failovers = Counter() if incident.asked else count_failovers(incident)
        for outcome in incident.groups:
            age_s = now - parse_timestamp(outcome.since) if outcome.state in (SERVES, OFF) else 0
            for window in (name for name, length_s in WINDOWS_S.items() if age_s <= length_s):
                row = sums[window].setdefault(outcome.group, {"failovers": 0, "planned_s": 0.0, "unplanned_s": 0.0})
                row["failovers"] += failovers[outcome.group]
                row["planned_s" if incident.asked else "unplanned_s"] += outcome.away_s or 0.0
    return sums


def count_failovers(incident: Incident) -> "Counter[str]":
    """Return how often each group came online on another node during the incident."""
    hosts = {fared.group: fared.was for fared in incident.groups}
    changes: "Counter[str]" = Counter()
    for entry in incident.entries:
        if entry["code"] == "GROUP-ONLINE":
            changes[entry["group"]] += hosts.get(entry["group"]) not in ("", entry["node"])
            hosts[entry["group"]] = entry["node"]
    return changes


def read_outages(folder: str) -> Answer:
    """Return the outage figures from the history in a directory. Raises ConfigProblem.

    `gaps` is true if the history has the result of an outage, but not its duration.
    """
    now = runtime.current().time()
    found = build_incidents(history_files.read_history(folder), now)
    return {
        "outages": sum_outages(found, now),
        "gaps": any(one.late and now - parse_timestamp(one.changed) <= max(WINDOWS_S.values()) for one in found),
    }
