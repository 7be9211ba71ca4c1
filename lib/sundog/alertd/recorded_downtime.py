"""Finds the downtime for the alerts of another manager's cluster, whose incidents raise no alerts themselves."""

from collections.abc import Mapping, Sequence
from functools import cached_property
from typing import Any, NamedTuple

from sundog.errors import SundogError
from sundog.incident.outage_record import Outage
from sundog.incident.recent_history import read_recent_history
from sundog.incident.render import format_duration
from sundog.incident.timestamps import parse_timestamp

#: The status and the history give times this close to one reading of the cluster.
_SAME_READING_S = 1.0


class Downtime(NamedTuple):
    away_s: float | None  # None if the agent saw none of it
    at_least: bool

    def describe(self) -> str:
        if self.away_s is None:
            return "Downtime: unknown"
        duration = format_duration(self.away_s)
        return f"Downtime: at least {duration}" if self.at_least else f"Downtime: {duration}"


class RecordedDowntime:
    """Reads the history at most once, when it is first needed. The methods return None if it has no such outage."""

    def __init__(self, folder: str, now: float) -> None:
        self._folder = folder
        self._now = now

    def of_failover(self, group: str, failover: Mapping[str, Any]) -> Downtime | None:
        found = self._ended_between(group, failover["time"] - _SAME_READING_S, failover["time"] + _SAME_READING_S)
        return _add_up([outage for outage in found if outage.source != outage.target == failover["target"]][-1:])

    def of_problem(self, problem: Mapping[str, Any]) -> Downtime | None:
        if problem["severity"] != "critical" or not problem.get("group"):
            return None
        return _add_up(self._ended_between(problem["group"], problem["since"], self._now))

    def _ended_between(self, group: str, since: float, until: float) -> list[Outage]:
        return [
            outage
            for outage in self._outages
            if outage.group == group and since <= parse_timestamp(outage.ended) <= until
        ]

    @cached_property
    def _outages(self) -> list[Outage]:
        try:
            return [outage for outage in read_recent_history(self._folder).find_outages(self._now) if outage.ended]
        except SundogError:
            return []  # The alert matters more than its figure.


def _add_up(outages: Sequence[Outage]) -> Downtime | None:
    if not outages:
        return None
    known = [outage.known_s for outage in outages if outage.known_s is not None]
    return Downtime(round(sum(known), 1) if known else None, any(outage.is_lower_bound for outage in outages))
