"""Computes the availability of each group over the last 30 days, and its downtime on each day."""

import time
from typing import Iterable, Iterator, Optional, Sequence

from sundog import runtime
from sundog.incident import history_files
from sundog.incident.downtime_statistics import outages_of_incidents
from sundog.incident.model import Entry, Incident
from sundog.incident.outage_record import Outage, find_outages
from sundog.incident.timestamps import parse_timestamp
from sundog.json_types import Plain

DAY_S = 86400
PERIOD_DAYS = 30
_TOTALS = ("failovers", "planned_s", "unplanned_s")


def read_availability(folder: str, groups: Sequence[str]) -> Plain:
    """Return the figures of these groups from the history in a directory. Raises ConfigProblem."""
    now = runtime.current().time()
    history = history_files.read_history(folder)
    figures = tally_outages(groups, history, find_outages(history, now), now)
    return {"groups": figures, "skipped": history.skipped}


def compute_availability(
    groups: Sequence[str], history: Sequence[Entry], incidents: Sequence[Incident], now: float
) -> dict[str, Plain]:
    """Like `tally_outages`, for callers that have incidents."""
    return tally_outages(groups, history, outages_of_incidents(incidents), now)


def tally_outages(
    groups: Sequence[str], history: Sequence[Entry], outages: Iterable[Outage], now: float
) -> dict[str, Plain]:
    """Return the figures of each group. Its period begins with its first record, if that is less than 30 days old."""
    first_seen: dict[str, float] = {}
    for entry in history:
        if entry["group"] not in first_seen:
            first_seen[entry["group"]] = parse_timestamp(entry["time"])
    outages = list(outages)
    for outage in outages:
        if outage.ended and outage.group in first_seen:  # the clock may have been set back since the first record
            began_at = min(parse_timestamp(outage.ended), now) - outage.downtime_s
            first_seen[outage.group] = min(first_seen[outage.group], began_at)
    tallies = {name: _Tally(first_seen.get(name), now) for name in groups}
    for outage in outages:
        if outage.group in tallies:
            tallies[outage.group].add_outage(outage)
    return {name: tally.to_plain() for name, tally in tallies.items()}


class _Tally:
    """The outages of one group, by UTC day."""

    def __init__(self, first_seen_at: Optional[float], now: float) -> None:
        self._now = now
        self._earliest = now - PERIOD_DAYS * DAY_S
        self._since = now if first_seen_at is None else min(max(first_seen_at, self._earliest), now)
        self._days: dict[int, Plain] = {}

    def add_outage(self, outage: Outage) -> None:
        ended_at = parse_timestamp(outage.ended) if outage.ended else self._now
        if ended_at < self._earliest:
            return
        ended_at = min(ended_at, self._now)  # the clock may have been set back
        began_at = max(ended_at - outage.downtime_s, self._earliest)
        self._since = min(self._since, began_at)  # An outage begins before the record that reports it.
        last_day = self._day(int(ended_at // DAY_S))
        last_day["failovers"] += outage.failovers
        last_day["unmeasured"] += outage.is_lower_bound
        for day, seconds in _split_by_day(began_at, ended_at):
            self._day(day)["planned_s" if outage.is_planned else "unplanned_s"] += seconds

    def _day(self, day: int) -> Plain:
        blank = {"day": time.strftime("%Y-%m-%d", time.gmtime(day * DAY_S)), **dict.fromkeys(_TOTALS, 0)}
        return self._days.setdefault(day, {**blank, "unmeasured": 0})

    def to_plain(self) -> Plain:
        days = [self._days[day] for day in sorted(self._days)]
        for day in days:
            day.update(planned_s=round(day["planned_s"], 3), unplanned_s=round(day["unplanned_s"], 3))
        totals = {key: round(sum(day[key] for day in days), 3) for key in (*_TOTALS, "unmeasured")}
        period_s = self._now - self._since
        percent = None
        if period_s > 0 and not totals["unmeasured"]:
            percent = max(100 * (1 - (totals["planned_s"] + totals["unplanned_s"]) / period_s), 0.0)
        return {"since": self._since, "percent": percent, **totals, "days": days}


def _split_by_day(began_at: float, ended_at: float) -> Iterator[tuple[int, float]]:
    """Yield each day that the interval touches, with the seconds that fall on it."""
    for day in range(int(began_at // DAY_S), int(ended_at // DAY_S) + 1):
        yield day, min(ended_at, (day + 1) * DAY_S) - max(began_at, day * DAY_S)
