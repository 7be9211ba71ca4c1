"""Counts the failovers and the downtime of each group, from its outages."""

from collections import Counter
from typing import Iterable, Iterator

from sundog import runtime
from sundog.incident import history_files
from sundog.incident.model import OFF, SERVES, Incident
from sundog.incident.outage_record import Outage, find_outages
from sundog.incident.timestamps import parse_timestamp
from sundog.json_types import Answer

WINDOWS_S = {"1d": 86400, "30d": 30 * 86400}


def sum_by_window(outages: Iterable[Outage], now: float) -> dict[str, Answer]:
    """Return the figures by window and group. Only the part of an outage within a window counts for it. Pure."""
    sums: dict[str, Answer] = {window: {} for window in WINDOWS_S}
    for outage in outages:
        age_s = now - parse_timestamp(outage.ended) if outage.ended else 0
        for window in (name for name, length_s in WINDOWS_S.items() if age_s <= length_s):
            row = sums[window].setdefault(outage.group, {"failovers": 0, "planned_s": 0.0, "unplanned_s": 0.0})
            row["failovers"] += outage.failovers
            kind = "planned_s" if outage.is_planned else "unplanned_s"
            row[kind] = round(row[kind] + min(outage.downtime_s, WINDOWS_S[window] - max(age_s, 0)), 3)
            if outage.is_lower_bound:
                row["at_least"] = True
    return sums


def sum_outages(found: Iterable[Incident], now: float) -> dict[str, Answer]:
    """Like `sum_by_window`, for callers that have incidents."""
    return sum_by_window(outages_of_incidents(found), now)


def outages_of_incidents(incidents: Iterable[Incident]) -> Iterator[Outage]:
    """Yield the downtime of each group in each incident as one outage."""
    for incident in incidents:
        failovers = Counter() if incident.asked else count_failovers(incident)
        for one in incident.groups:
            ended = one.since if one.state in (SERVES, OFF) else ""
            is_lower_bound = one.at_least or one.away_s is None
            yield Outage(one.group, "", ended, one.away_s or 0.0, is_lower_bound, incident.asked, failovers[one.group])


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
    history = history_files.read_history(folder)
    late = (parse_timestamp(entry["time"]) for entry in history if entry.get("late") and entry["group"])
    return {
        "outages": sum_by_window(find_outages(history, now), now),
        "gaps": any(now - at <= max(WINDOWS_S.values()) for at in late),
    }
