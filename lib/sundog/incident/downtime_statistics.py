"""Counts the failovers and the downtime of each group, from its outages."""

from collections import Counter
from typing import Iterable, Iterator

from sundog import runtime
from sundog.incident import downtime_totals
from sundog.incident.model import OFF, SERVES, Incident
from sundog.incident.outage_record import Outage
from sundog.incident.recent_history import read_recent_history
from sundog.json_types import Answer

WINDOWS_S = {"1d": 86400, "30d": 30 * 86400}


def sum_by_window(outages: Iterable[Outage], now: float) -> dict[str, Answer]:
    """Return the figures by window and group. Only the part of an outage within a window counts for it. Pure."""
    return _sum_totals(downtime_totals.add_outages({}, outages, now), now)


def _sum_totals(totals: downtime_totals.Totals, now: float) -> dict[str, Answer]:
    sums: dict[str, Answer] = {window: {} for window in WINDOWS_S}
    for window, length_s in WINDOWS_S.items():
        for group, spans in totals.items():
            if within := downtime_totals.clip_spans(spans, now - length_s):
                total = downtime_totals.sum_spans(within)
                row = {"failovers": total.failovers, "planned_s": total.planned_s, "unplanned_s": total.unplanned_s}
                sums[window][group] = {**row, "at_least": True} if total.unmeasured else row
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

    `gaps` is true if the history has the result of an outage, but not its duration. `covered_s` says how much of the
    longest window the history covers for each group.
    """
    now = runtime.current().time()
    summary = read_recent_history(folder, with_totals=True).sum_up(now)
    totals = summary.totals
    longest_s = max(WINDOWS_S.values())
    return {
        "outages": _sum_totals(totals, now),
        "gaps": now - summary.gap_at <= longest_s,
        "covered_s": {
            group: now - downtime_totals.find_period_start(totals.get(group, ()), at, now, longest_s)
            for group, at in summary.first_seen.items()
            if group
        },
    }
