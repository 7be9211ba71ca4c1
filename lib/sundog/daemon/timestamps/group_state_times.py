"""Tracks since when each group has had its state and its reason, for display only.

The times are kept in a file that is deleted at boot, so they survive a restart of the daemon.
"""

import json
import time
from collections.abc import Mapping
from typing import Any, NamedTuple

from sundog import runtime
from sundog.atomic_files import write_atomically
from sundog.control.replies.groups import GroupTimes
from sundog.core.ledger.ledger import GroupEntry


class GroupTimestamp(NamedTuple):
    """A group's state and reason, and when each began.

    `at` is in monotonic seconds of this boot; the other times are UTC.
    """

    state: str
    why: str
    at: float
    since: str
    why_since: str
    earlier: bool = False  # the state began before this node learned of it
    why_earlier: bool = False


class GroupTimestamps:
    """Takes the time of the first ledger that shows a new state or reason as the time of that change."""

    def __init__(self, path: str) -> None:
        self.path = path
        self._groups: Mapping[str, GroupEntry] = {}
        self._rows: dict[str, GroupTimestamp] = _load_rows(path)

    def update(self, now: float, groups: Mapping[str, GroupEntry], late: bool = False) -> None:
        """Record the changes in a new ledger. `late` is true if this node was absent when they happened."""
        if groups is self._groups:
            return
        before = self._groups
        self._groups = groups
        clock = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(runtime.current().time()))
        rows: dict[str, GroupTimestamp] = {}
        for name, entry in groups.items():
            if entry is before.get(name):
                rows[name] = self._rows[name]
                continue
            new = GroupTimestamp(
                f"{entry.state} {entry.owner} {entry.epoch}", entry.reason, now, clock, clock, late, late
            )
            previous = self._rows.get(name, new)
            if previous.state != new.state:
                rows[name] = new
            elif previous.why == new.why:
                rows[name] = previous
            else:
                rows[name] = previous._replace(why=new.why, why_since=clock, why_earlier=late)
        if rows != self._rows:
            self._rows = rows
            self._save()

    def _save(self) -> None:
        try:
            write_atomically(self.path, json.dumps(self._rows).encode(), sync=False)
        except OSError:
            # The only loss is that a restarted daemon does not know the times.
            return

    def status_fields(self, now: float, group: str) -> GroupTimes:
        """Return the group's timestamps for the status."""
        row = self._rows.get(group)
        if row is None:
            return {"since_s": None, "since": None, "why_since": None}
        times: GroupTimes = {"since_s": round(now - row.at, 1), "since": row.since, "why_since": row.why_since}
        if row.earlier:
            times["earlier"] = True
        if row.why_earlier:
            times["why_earlier"] = True
        return times


def _load_rows(path: str) -> dict[str, GroupTimestamp]:
    """Read the rows that an earlier daemon saved in this boot. Return {} if the file is missing or damaged."""
    try:
        with open(path, encoding="utf-8") as file:
            saved: dict[str, list[Any]] = json.load(file)
        return {
            name: GroupTimestamp(str(state), str(why), float(at), str(since), str(why_since), *map(bool, earlier))
            for name, (state, why, at, since, why_since, *earlier) in saved.items()
        }
    except (OSError, ValueError, TypeError, AttributeError):
        return {}
