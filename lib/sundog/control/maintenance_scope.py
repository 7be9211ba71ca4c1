"""Tests what a maintenance entry is about."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from sundog.control.replies.status import MaintenanceEntry


def is_about(entry: MaintenanceEntry, node: str = "", group: str = "", name: str = "") -> bool:
    """Return whether the entry suspends or drains exactly this object, by default the cluster."""
    return "factor" not in entry and entry["scope"] == {"node": node, "group": group, "name": name}
