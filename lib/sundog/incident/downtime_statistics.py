"""Counts the failovers and the downtime of each group, from its outages."""

from sundog import runtime
from sundog.incident import downtime_totals
from sundog.incident._application_records import split_subject
from sundog.incident.recent_history import read_recent_history
from sundog.json_types import Answer

WINDOWS_S = {"1d": 86400, "30d": 30 * 86400}


def sum_totals(totals: downtime_totals.Totals, now: float) -> dict[str, Answer]:
    sums: dict[str, Answer] = {window: {} for window in WINDOWS_S}
    for window, length_s in WINDOWS_S.items():
        for group, spans in totals.items():
            if within := downtime_totals.clip_spans(spans, now - length_s):
                total = downtime_totals.sum_spans(within)
                row = {"failovers": total.failovers, "planned_s": total.planned_s, "unplanned_s": total.unplanned_s}
                sums[window][group] = {**row, "at_least": True} if total.unmeasured else row
    return sums


def read_outages(folder: str) -> Answer:
    """Return the outage figures from the history in a directory. Raises ConfigProblem.

    `gaps` is true if the history has the result of an outage, but not its duration. `covered_s` says how much of the
    longest window the history covers for each group.
    """
    now = runtime.current().time()
    summary = read_recent_history(folder, with_totals=True).sum_up(now)
    totals = {subject: spans for subject, spans in summary.totals.items() if not split_subject(subject)[1]}
    longest_s = max(WINDOWS_S.values())
    return {
        "outages": sum_totals(totals, now),
        "gaps": now - summary.gap_at <= longest_s,
        "covered_s": {
            group: now - downtime_totals.find_period_start(totals.get(group, ()), at, now, longest_s)
            for group, at in summary.first_seen.items()
            if group and not split_subject(group)[1]
        },
    }
