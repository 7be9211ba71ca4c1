"""Finds the object of a maintenance entry. Earlier releases sent it only as text, whose wording never changes."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from sundog.control.replies.status import MaintenanceEntry, MaintenanceScope


def scope_of(entry: MaintenanceEntry) -> MaintenanceScope:
    return entry["scope"] if "scope" in entry else _parse_legacy_scope(entry)


def _parse_legacy_scope(entry: MaintenanceEntry) -> MaintenanceScope:
    kind, _, name = entry["what"].partition(" ")
    scope: MaintenanceScope = {"node": "", "group": "", "name": ""}
    if "factor" in entry:
        scope["group"] = entry["group"]
    elif kind == "node":
        scope["node"] = name
    elif kind == "group":
        scope["group"] = name
    elif kind == "monitor":
        scope["name"] = name
    elif not name:
        scope["group"], _, scope["name"] = kind.partition(".")
    return scope


def is_about(entry: MaintenanceEntry, node: str = "", group: str = "", name: str = "") -> bool:
    """Return whether the entry suspends or drains exactly this object, by default the cluster."""
    return "factor" not in entry and scope_of(entry) == {"node": node, "group": group, "name": name}
