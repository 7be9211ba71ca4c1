"""Finds the records that a full or read-only disk has not accepted, and the gap that their loss leaves.

The coordinator keeps such records in the overflow file, which is in memory, until the history can be written again.
"""

import contextlib
import os
from collections.abc import Sequence
from datetime import datetime
from typing import Any

from sundog.directories import PRIVATE, RUN
from sundog.incident.history_merge import Entry
from sundog.incident.timestamps import format_timestamp, parse_timestamp
from sundog.messages import msg

_OVERFLOW_FILES = {"/var/sundog": os.path.join(RUN, PRIVATE, "history")}
_SERVING_CODES = ("GROUP-ONLINE", "GROUP-WELL", "STAYS")


def find_overflow_file(folder: str) -> str:
    """Return the path of the overflow file of the history in `folder`, or "" if that history is a copy."""
    return _OVERFLOW_FILES.get(os.path.normpath(folder), "")


def describe_completeness(folder: str, records: Sequence[Entry], skipped: list[str]) -> dict[str, Any]:
    """Return the fields `incomplete_since` and `skipped` of a reply that is made from these records."""
    since = _find_gap(folder, records)
    if since is not None:
        time = f"{datetime.fromtimestamp(parse_timestamp(since)):%Y-%m-%d %H:%M:%S}"
        skipped = [msg("the history is incomplete since {time}: outages may be missing", time=time), *skipped]
    return {"incomplete_since": since, "skipped": skipped}


def _find_gap(folder: str, records: Sequence[Entry]) -> str | None:
    """Return the time after which records are known to be missing, or None.

    A gap shows where a group that was last recorded as online on one node leaves another. An empty overflow file means
    that the memory is full too.
    """
    latest: dict[tuple[str, int], Entry] = {}
    for record in records:
        if record.get("own"):
            continue
        key = record["group"], record.get("generation", 0)
        previous = latest.get(key)
        latest[key] = record
        is_exact = "was" in record and record.keys().isdisjoint(("late", "skipped", "deferred"))
        if is_exact and previous and previous["code"] in _SERVING_CODES and previous["node"] != record["was"]:
            return str(previous["time"])
    with contextlib.suppress(OSError):
        overflow = os.stat(find_overflow_file(folder))
        if not overflow.st_size:
            return format_timestamp(parse_timestamp(records[-1]["time"]) if records else overflow.st_mtime)
    return None
