"""Adds up the outages of each group by day, so that the figures outlast the records. Pure.

outage_record.py decides what an outage is. Nothing here expires by a clock, which may be wrong.
"""

from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from typing import NamedTuple

from sundog.incident._application_records import name_subject
from sundog.incident.entry_fields import Entry
from sundog.incident.outage_record import Outage
from sundog.incident.timestamps import parse_timestamp

DAY_S = 86400
PERIOD_DAYS = 30
#: Each group keeps this many days that had an outage, which is at least 13 months.
KEPT_DAYS = 400
#: The newest of them keep each hour apart, because the periods of 1 and 30 days begin within a day.
_HOURLY_DAYS = 32
_HOUR_S = 3600


class Span(NamedTuple):
    """The downtime of a group between two instants of one day in UTC."""

    began_at: float
    ended_at: float
    planned_s: float
    unplanned_s: float
    failovers: int
    unmeasured: int

    @property
    def day(self) -> int:
        return int(self.began_at // DAY_S)

    def move_to(self, ended_at: float) -> "Span":
        return self._replace(began_at=self.began_at + (ended_at - self.ended_at), ended_at=ended_at)


Totals = dict[str, list[Span]]


def split_outage(outage: Outage, now: float) -> Iterator[Span]:
    """Yield a span for each day of an outage. Its failovers count on the last day."""
    ended_at = min(parse_timestamp(outage.ended), now) if outage.ended else now  # the clock may have been set back
    began_at = ended_at - min(outage.downtime_s, KEPT_DAYS * DAY_S)
    last_day = int(ended_at // DAY_S)
    for day in range(int(began_at // DAY_S), last_day + 1):
        start = max(began_at, day * DAY_S)
        end = min(ended_at, (day + 1) * DAY_S)
        seconds = (end - start, 0.0) if outage.is_planned else (0.0, end - start)
        counts = (outage.failovers, int(outage.is_lower_bound)) if day == last_day else (0, 0)
        yield Span(start, end, *seconds, *counts)


def add_outages(totals: Totals, outages: Iterable[Outage], now: float) -> Totals:
    result = {group: list(spans) for group, spans in totals.items()}
    for outage in outages:
        result.setdefault(outage.group, []).extend(split_outage(outage, now))
    return result


def sum_spans(spans: Sequence[Span]) -> Span:
    return Span(
        float(min((span.began_at for span in spans), default=0)),
        float(max((span.ended_at for span in spans), default=0)),
        round(sum((span.planned_s for span in spans), 0.0), 3),
        round(sum((span.unplanned_s for span in spans), 0.0), 3),
        sum(span.failovers for span in spans),
        sum(span.unmeasured for span in spans),
    )


def clip_spans(spans: Iterable[Span], since: float) -> list[Span]:
    """Return the parts from `since` on. The downtime of a span that begins earlier counts in proportion."""
    clipped = []
    for span in spans:
        if span.began_at >= since:
            clipped.append(span)
        elif span.ended_at >= since:
            share = (span.ended_at - since) / (span.ended_at - span.began_at)
            clipped.append(
                span._replace(began_at=since, planned_s=span.planned_s * share, unplanned_s=span.unplanned_s * share)
            )
    return clipped


def group_by_day(spans: Iterable[Span]) -> dict[int, list[Span]]:
    return {day: list(of_day) for day, of_day in groupby(sorted(spans), lambda span: span.day)}


def compact_spans(spans: Iterable[Span]) -> list[Span]:
    """Return one span for each recent hour and each earlier day."""
    days = list(group_by_day(spans).values())[-KEPT_DAYS:]
    hours = [
        list(hour_spans)
        for day in days[-_HOURLY_DAYS:]
        for _, hour_spans in groupby(day, lambda span: span.ended_at // _HOUR_S)
    ]
    return [sum_spans(slot) for slot in (*days[:-_HOURLY_DAYS], *hours)]


def merge_totals(ours: Totals, theirs: Totals) -> Totals:
    """Take each day of each group from the node that has counted more. The order of merging does not matter."""
    merged = {}
    for group in ours.keys() | theirs.keys():
        days = group_by_day(ours.get(group, ()))
        for day, spans in group_by_day(theirs.get(group, ())).items():
            days[day] = max(days.get(day, spans), spans, key=_rank_day)
        merged[group] = compact_spans(span for spans in days.values() for span in spans)
    return merged


def _rank_day(spans: list[Span]) -> tuple[float, int, int, list[Span]]:
    total = sum_spans(spans)
    return total.planned_s + total.unplanned_s, total.failovers, total.unmeasured, spans


def find_first_seen(known: dict[str, float], history: Iterable[Entry]) -> dict[str, float]:
    """Return since when the history covers each group, and under "" the cluster. `known` is from earlier records.

    A group that was online before its first record is older than the history, and has had no outage in between.
    """
    first_seen = dict(known)
    for entry in history:
        if entry["group"] not in first_seen:
            at = parse_timestamp(entry["time"])
            oldest_at = first_seen.setdefault("", at)
            was_online = entry.get("was") and entry.get("epoch", 1)
            first_seen[entry["group"]] = min(oldest_at, at) if was_online else at
        for application in entry.get("applications", ()):
            first_seen.setdefault(name_subject(entry["group"], application), parse_timestamp(entry["time"]))
    return first_seen


def find_period_start(spans: Iterable[Span], first_seen_at: float, now: float, length_s: float) -> float:
    """An outage begins before the record that reports it, and the clock may have been set back since the first one."""
    return max(min(first_seen_at, now, *(span.began_at for span in spans)), now - length_s)


def compute_percent(downtime_s: float, period_s: float) -> float:
    return max(100 * (1 - downtime_s / period_s), 0.0) if period_s > 0 else 100.0
