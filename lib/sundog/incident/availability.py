"""Computes the availability of each group over the last 30 days, and its downtime on each day."""

import time
from typing import Iterable, Iterator, Optional, Sequence

from sundog import runtime
from sundog.incident import history_files
from sundog.incident.correlate import build_incidents, parse_timestamp
from sundog.incident.downtime_statistics import count_failovers
from sundog.incident.model import OFF, SERVES, Entry, Incident
from sundog.json_types import Plain

DAY_S = 86400
PERIOD_DAYS = 30
_TOTALS = ("failovers", "planned_s", "unplanned_s")
#: With the field `was`, these entries say that a group has been lost with its node, without a stop.
_LOSS_CODES = ("OFFLINE", "ASSIGNED", "TAKEOVER", "WAITS-FOR-FENCE", "SUSPENDED-DOWN")
#: After all nodes have booted, the first leader finds the lost groups within this time.
_COLD_START_S = 600.0


def read_availability(folder: str, groups: Sequence[str]) -> Plain:
    """Return the figures of these groups from the history in a directory. Raises ConfigProblem."""
    now = runtime.current().time()
    history = history_files.read_history(folder)
    figures = compute_availability(groups, history, build_incidents(history, now), now)
    return {"groups": figures, "skipped": history.skipped}


def compute_availability(
    groups: Sequence[str], history: Sequence[Entry], incidents: Sequence[Incident], now: float
) -> dict[str, Plain]:
    """Return the figures of each group. Its period begins with its first record, if that is less than 30 days old."""
    first_seen: dict[str, float] = {}
    for entry in history:
        if entry["group"] not in first_seen:
            first_seen[entry["group"]] = parse_timestamp(entry["time"])
    tallies = {name: _Tally(first_seen.get(name), now) for name in groups}
    unseen = set(_find_unseen_losses(history))
    for incident in incidents:
        failovers = count_failovers(incident)
        cut_short = {entry["group"] for entry in incident.entries if (entry["group"], entry["time"]) in unseen}
        for outcome in incident.groups:
            if outcome.group in tallies:
                ended_at = parse_timestamp(outcome.since) if outcome.state in (SERVES, OFF) else now
                is_measured = outcome.away_s is not None and (incident.asked or outcome.group not in cut_short)
                tallies[outcome.group].add_outage(
                    ended_at, outcome.away_s or 0.0, is_measured, incident.asked, failovers[outcome.group]
                )
    return {name: tally.to_plain() for name, tally in tallies.items()}


def _find_unseen_losses(history: Iterable[Entry]) -> Iterator[tuple[str, str]]:
    """Yield the group and time of each entry that reports a loss from a period in which no node was running.

    The cluster clock lasts as long as any node does, so such a period is followed by a new clock.
    """
    began_at: dict[str, float] = {}  # clock ID -> its reading at its first change of the ledger
    last_clocks: dict[str, str] = {}  # group -> the clock of its last change
    for entry in history:
        if entry.get("own") or "clock" not in entry:
            continue
        clock, seconds = entry["clock"]
        is_new = seconds <= began_at.setdefault(clock, seconds) + _COLD_START_S and clock != next(iter(began_at))
        if is_new and entry.get("was") and entry["code"] in _LOSS_CODES and last_clocks.get(entry["group"]) != clock:
            yield entry["group"], entry["time"]
        last_clocks[entry["group"]] = clock


class _Tally:
    """The outages of one group, by UTC day."""

    def __init__(self, first_seen_at: Optional[float], now: float) -> None:
        self._now = now
        self._since = now if first_seen_at is None else min(max(first_seen_at, now - PERIOD_DAYS * DAY_S), now)
        self._days: dict[int, Plain] = {}

    def add_outage(
        self, ended_at: float, downtime_s: float, is_measured: bool, is_planned: bool, failovers: int
    ) -> None:
        """Add an outage. Unless it is measured, `downtime_s` is a lower bound."""
        if ended_at < self._since:
            return
        ended_at = min(ended_at, self._now)  # the clock may have been set back
        last_day = self._day(int(ended_at // DAY_S))
        last_day["failovers"] += 0 if is_planned else failovers
        last_day["unmeasured"] += 0 if is_measured else 1
        for day, seconds in _split_by_day(max(ended_at - downtime_s, self._since), ended_at):
            self._day(day)["planned_s" if is_planned else "unplanned_s"] += seconds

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
