"""Since when each group is in its state, and for its present reason: for the operator's eyes, nothing is decided by it.

Kept in a file that a boot empties, so that it is known after a restart of the daemon too.
"""

import json
import os
import time
from typing import Any, Mapping, NamedTuple

from sundog.control.replies.groups import GroupTimes
from sundog.core.ledger.ledger import GroupEntry


class Row(NamedTuple):
    """What was seen of a group, and since when. `at` is a monotonic second of this boot, the others are UTC."""

    state: str
    why: str
    at: float
    since: str
    why_since: str
    earlier: bool = False  # it was so already when this host learned of it
    why_earlier: bool = False


class Since:
    """`follow` is told of every ledger; the first one that shows something else is taken for the instant of it."""

    def __init__(self, path: str) -> None:
        self.path = path
        self._groups: Mapping[str, GroupEntry] = {}
        self._rows: dict[str, Row] = _read(path)

    def follow(self, now: float, groups: Mapping[str, GroupEntry], late: bool = False) -> None:
        """`late`: this host was not there when it came about."""
        if groups is self._groups:
            return
        before = self._groups
        self._groups = groups
        clock = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
        rows: dict[str, Row] = {}
        for name, entry in groups.items():
            if entry is before.get(name):
                rows[name] = self._rows[name]
                continue
            new = Row(f"{entry.state} {entry.owner} {entry.epoch}", entry.why, now, clock, clock, late, late)
            was = self._rows.get(name, new)
            rows[name] = (
                new
                if was.state != new.state
                else was
                if was.why == new.why
                else was._replace(why=new.why, why_since=clock, why_earlier=late)
            )
        if rows != self._rows:
            self._rows = rows
            self._keep()

    def _keep(self) -> None:
        beside = f"{self.path}.{os.getpid()}"
        try:
            with open(os.open(beside, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w", encoding="utf-8") as file:
                file.write(json.dumps(self._rows))
            os.replace(beside, self.path)
        except OSError:
            # It is only lost to the next run of the daemon.
            return

    def told(self, now: float, group: str) -> GroupTimes:
        row = self._rows.get(group)
        if row is None:
            return {"since_s": None, "since": None, "why_since": None}
        times: GroupTimes = {"since_s": round(now - row.at, 1), "since": row.since, "why_since": row.why_since}
        if row.earlier:
            times["earlier"] = True
        if row.why_earlier:
            times["why_earlier"] = True
        return times


def _read(path: str) -> dict[str, Row]:
    """What the run before has kept in this boot; nothing if there is none, or it is no such file."""
    try:
        with open(path, encoding="utf-8") as file:
            kept: dict[str, list[Any]] = json.load(file)
        return {
            name: Row(str(state), str(why), float(at), str(since), str(why_since), *map(bool, earlier))
            for name, (state, why, at, since, why_since, *earlier) in kept.items()
        }
    except (OSError, ValueError, TypeError, AttributeError):
        return {}
