"""Computes the availability of each group over a period, and its downtime on each day."""

import time
from collections.abc import Iterable, Mapping, Sequence

from sundog import runtime
from sundog.incident import downtime_totals
from sundog.incident._history_gaps import describe_completeness
from sundog.incident.checkpoint import Checkpoint
from sundog.incident.downtime_totals import DAY_S, PERIOD_DAYS, Span
from sundog.incident.model import Entry
from sundog.incident.outage_record import Outage
from sundog.incident.recent_history import read_recent_history
from sundog.json_types import Plain


def read_availability(
    folder: str, groups: Sequence[str], days: int = PERIOD_DAYS, not_before: Mapping[str, float] = {}
) -> Plain:
    """Return the figures of these groups from the history in a directory. Raises ConfigProblem.

    The figures of a group in `not_before` omit every outage that has begun before that time.
    """
    now = runtime.current().time()
    recent = read_recent_history(folder, with_totals=True)
    figures = tally_outages(groups, (), (), now, recent.sum_up(now), days, not_before)
    return {"groups": figures, **describe_completeness(folder, recent.records, recent.records.skipped)}


def tally_outages(
    groups: Sequence[str],
    history: Sequence[Entry],
    outages: Iterable[Outage],
    now: float,
    earlier: Checkpoint | None = None,
    days: int = PERIOD_DAYS,
    not_before: Mapping[str, float] = {},
) -> dict[str, Plain]:
    """Return the figures of each group, for the last `days` or as many as the history covers."""
    earlier = earlier or Checkpoint()
    first_seen = downtime_totals.find_first_seen(earlier.first_seen, history)
    totals = downtime_totals.add_outages(earlier.totals, outages, now)
    figures = {}
    for name in groups:
        earliest = not_before.get(name, 0.0)
        spans = [span for span in totals.get(name, []) if span.began_at >= earliest]
        figures[name] = _tally_group(spans, max(first_seen.get(name, now), earliest), now, days)
    return figures


def _tally_group(spans: list[Span], first_seen_at: float, now: float, days: int) -> Plain:
    since = downtime_totals.find_period_start(spans, first_seen_at, now, days * DAY_S)
    spans = downtime_totals.clip_spans(spans, since)
    total = _describe(spans)
    percent = downtime_totals.compute_percent(total["planned_s"] + total["unplanned_s"], now - since)
    return {
        "since": since,
        "percent": percent if since < now and not total["unmeasured"] else None,
        "percent_at_most": percent,
        **total,
        "days": [
            {"day": time.strftime("%Y-%m-%d", time.gmtime(day * DAY_S)), **_describe(of_day)}
            for day, of_day in downtime_totals.group_by_day(spans).items()
        ],
    }


def _describe(spans: Sequence[Span]) -> Plain:
    total = downtime_totals.sum_spans(spans)
    return {name: getattr(total, name) for name in ("failovers", "planned_s", "unplanned_s", "unmeasured")}
