"""Reduces a group's availability to a calendar month or year in UTC, as a service level report needs it. Pure."""

from __future__ import annotations

import calendar
import re
from typing import TYPE_CHECKING, NamedTuple, cast

from sundog.config.fields import quoted
from sundog.errors import ConfigProblem
from sundog.incident.downtime_totals import compute_percent
from sundog.messages import msg

if TYPE_CHECKING:
    from sundog.control.replies.availability import ApplicationFigures, GroupAvailability


class CalendarPeriod(NamedTuple):
    name: str  # the dates of its days begin with this
    begins_at: float
    ends_at: float


def parse_period(text: str) -> CalendarPeriod:
    """Raises ConfigProblem."""
    match = re.fullmatch(r"([12][0-9]{3})(?:-(0[1-9]|1[0-2]))?", text)
    if not match:
        raise ConfigProblem(
            msg("{text} is not a month or a year", text=quoted(text)), msg("write it like 2026-03 or 2026")
        )
    year = int(match[1])
    last_month = int(match[2] or 12)
    begins_at = calendar.timegm((year, int(match[2] or 1), 1, 0, 0, 0))
    ends_at = calendar.timegm((year + last_month // 12, last_month % 12 + 1, 1, 0, 0, 0))
    return CalendarPeriod(text, begins_at, ends_at)


def restrict_to_period(group: GroupAvailability, until: float, period: CalendarPeriod) -> GroupAvailability | None:
    """Return the part of the figures that lies in the period, or None if they cover none of it."""
    part = _restrict(group, until, period)
    if part and "applications" in group:
        parts = {name: _restrict(figures, until, period) for name, figures in group["applications"].items()}
        part["applications"] = {name: figures for name, figures in parts.items() if figures}
    return part


def _restrict[Figures: "ApplicationFigures"](group: Figures, until: float, period: CalendarPeriod) -> Figures | None:
    since = max(group["since"], period.begins_at)
    length_s = min(until, period.ends_at) - since
    if length_s <= 0:
        return None
    days = [day for day in group["days"] if day["day"].startswith(period.name)]
    planned_s = round(sum((day["planned_s"] for day in days), 0.0), 3)
    unplanned_s = round(sum((day["unplanned_s"] for day in days), 0.0), 3)
    unmeasured = sum(day["unmeasured"] for day in days)
    percent = compute_percent(planned_s + unplanned_s, length_s)
    figures: ApplicationFigures = {
        "since": since,
        "percent": None if unmeasured else percent,
        "percent_at_most": percent,
        "failovers": sum(day["failovers"] for day in days),
        "planned_s": planned_s,
        "unplanned_s": unplanned_s,
        "unmeasured": unmeasured,
        "days": days,
    }
    return cast(Figures, {**group, **figures})
