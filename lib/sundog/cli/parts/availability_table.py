"""Renders the availability of groups as a table."""

from __future__ import annotations

import math
import time
from collections.abc import Sequence
from typing import TYPE_CHECKING

from sundog.incident.render import format_duration
from sundog.language.translation import translate
from sundog.messages import join, msg
from sundog.terminal import formatting

if TYPE_CHECKING:
    from sundog.control.replies.availability import GroupAvailability, GroupStandbys, PeriodFigures

COLUMNS = ("GROUP", "SINCE", "AVAILABILITY", "UNPLANNED", "PLANNED", "FAILOVERS", "STANDBYS")


def render_availability(groups: Sequence[GroupAvailability], is_utc: bool = False) -> str:
    """Return the table, and below it a line for each standby that is not ready."""
    rows = []
    for group in groups:
        rows.append((group["group"], *_format_figures(group, is_utc), _count_ready(group["standbys"])))
        for name, figures in group.get("applications", {}).items():
            rows.append((f"{group['group']}.{name}", *_format_figures(figures, is_utc), "-"))
    reasons = [
        msg(
            "{group} cannot run on {node}: {reason}",
            group=group["group"],
            node=node,
            reason=translate(reason),
        )
        for group in groups
        if group["standbys"]
        for node, reason in group["standbys"]["not_ready"].items()
    ]
    return join("\n\n", filter(None, [formatting.table(COLUMNS, rows), join("\n", reasons), _explain(groups)]))


def _explain(groups: Sequence[GroupAvailability]) -> str:
    """Without this note, a zone that was off for a week would seem to have served."""
    if not any(group.get("applications") for group in groups):
        return ""
    of_group = msg("a group counts as down while any of its applications is down")
    of_stop = msg("the time for which an application is off on request is not counted as downtime")
    return join("\n", (of_group, of_stop))


def _format_figures(figures: PeriodFigures, is_utc: bool) -> tuple[str, ...]:
    return (
        time.strftime("%Y-%m-%d", (time.gmtime if is_utc else time.localtime)(figures["since"])),
        format_availability(figures),
        _format_downtime(figures["unplanned_s"], figures["unmeasured"] > 0),
        format_duration(figures["planned_s"]),
        str(figures["failovers"]),
    )


def format_percent(percent: float | None) -> str:
    """Round down, so that a group that had an outage never shows 100 %."""
    return msg("unknown") if percent is None else f"{math.floor(percent * 1000) / 1000:.3f} %"


def format_availability(group: PeriodFigures) -> str:
    if group["percent"] is None and group.get("percent_at_most", 100) < 100:
        return msg("at most {percent}", percent=format_percent(group["percent_at_most"]))
    return format_percent(group["percent"])


def _format_downtime(seconds: float, is_lower_bound: bool) -> str:
    age = format_duration(seconds)
    return msg("at least {age}", age=age) if is_lower_bound else age


def _count_ready(standbys: GroupStandbys | None) -> str:
    if standbys is None:
        return msg("unknown")
    return f"{len(standbys['ready'])}/{len(standbys['ready']) + len(standbys['not_ready'])}"
