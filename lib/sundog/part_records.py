"""Tells whether a journal entry or a cause is about some resources and monitors of a group, and no others."""

from collections.abc import Mapping
from datetime import datetime
from typing import Any

_PART_FIELDS = ("resource", "monitor", "application")
_ENTRY_KEYS = ("time", "code", "severity", "group", "node", "text", "at", "seq", "host", "remedy")


def list_named_parts(fields: Mapping[str, Any]) -> set[str]:
    """Return the resources and monitors that a cause, or the fields of a journal entry, are about."""
    return {str(fields[key]) for key in _PART_FIELDS if fields.get(key)}


def is_only_about(fields: Mapping[str, Any], parts: frozenset[str]) -> bool:
    named = list_named_parts(fields)
    return bool(named) and named <= parts


def list_parts_at(time: str, part_times: Mapping[str, str]) -> frozenset[str]:
    """Return the parts that existed at the time of an entry. Until then, their names may have been those of others."""
    return frozenset(part for part, since in part_times.items() if since <= time)


def is_part_older(part: str, wall_s: float, part_times: Mapping[str, str]) -> bool:
    """Return whether the part is known to have existed at that time, in seconds since 1970."""
    return part in part_times and datetime.fromisoformat(part_times[part]).timestamp() <= wall_s


def predates_parts(entry: Mapping[str, Any], part_times: Mapping[str, Mapping[str, str]]) -> bool:
    """Return whether the entry is about one of these groups, but not about parts that existed at its time."""
    times = part_times.get(entry.get("group", ""))
    return times is not None and not is_only_about(entry.get("fields") or {}, list_parts_at(entry["time"], times))


def view_entry(entry: Mapping[str, Any], parts: Mapping[str, frozenset[str]]) -> dict[str, Any] | None:
    """Return the entry, or None if it is about one of these groups, but not about its `parts` alone."""
    if entry.get("group") not in parts:
        return dict(entry)
    fields = entry.get("fields") or {}
    if not is_only_about(fields, parts[entry["group"]]):
        return None
    view = {key: entry[key] for key in _ENTRY_KEYS if key in entry}
    return {**view, "fields": {key: fields[key] for key in _PART_FIELDS if key in fields}}
