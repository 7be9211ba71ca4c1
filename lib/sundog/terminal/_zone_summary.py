"""Formats the zones in `sundog status`: a table of a few zones, or the counts of many."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection
from typing import TYPE_CHECKING

from sundog.messages import join, msg
from sundog.terminal import formatting
from sundog.terminal._resource_states import label_application
from sundog.terminal.vocabulary import word

if TYPE_CHECKING:
    from sundog.control.replies.status import ClusterStatus

_COLUMNS = ("ZONE", "STATE", "NODE", "GROUP")
_MAX_ROWS = 10


def zone_lines(
    status: ClusterStatus, page: formatting.TerminalSize, every: bool, zones: Collection[str] | None
) -> list[str]:
    """`zones` has the GROUP.RESOURCE of each zone to show, or is None for all."""
    rows = sorted(
        (facts["zone"], label_application(group, resource), group["state"] != "offline" and group["owner"] or "-", name)
        for name, group in status["groups"].items()
        for resource, facts in group.get("zones", {}).items()
        if zones is None or f"{name}.{resource}" in zones
    )
    if not rows:
        return []
    max_rows = min(_MAX_ROWS, page.height // 4) if page.height else _MAX_ROWS
    if every or len(rows) <= max_rows:
        return ["", *formatting.table(_COLUMNS, rows, page).split("\n")]
    states = Counter(row[1] for row in rows).most_common()
    counts = join(", ", (msg("{count} {state}", count=count, state=word(state)) for state, count in states))
    return ["", *formatting.wrap_text(msg("zones: {counts}; see 'sundog zone list'", counts=counts), page.width, "  ")]
