"""Keeps the retries of a lasting fault from flooding a journal or the history.

The first attempts to recover a group are written as they happen. Once they only repeat each other, the entries of the
current attempt are held, and the next attempt discards them. They are written after all, with the key `deferred`, if
the attempt succeeds, if something new happens to the group, or if no attempt follows.

A server may start well and exit a moment later, again and again. Its start counts as a success only when it has lasted
clearly longer than the earlier ones. Times are seconds on the host's monotonic clock.
"""

import re
from collections import Counter, deque
from collections.abc import Callable
from typing import Any

from sundog.core.cause import codes
from sundog.incident import entry_fields
from sundog.incident._application_records import APPLICATION_RECORD

Entry = dict[str, Any]

#: Entries are held when the trouble has lasted this long, and this many like them have been written.
_HOLD_AFTER_S = 120.0
_REPEATS = 5
#: The trouble is over when the group has run this long, or has had no entry for _IDLE_S.
_RECOVERED_S = 50.0
_IDLE_S = 300.0
#: An entry repeats no earlier one that is older than this.
_FORGET_S = 1800.0
#: So many different errors of methods and checks are written for one trouble. Some commands never print the same twice.
_MAX_ERRORS = 10
_MARGIN_S = 5.0
_REMINDER_S = 3600.0
_MAX_HELD = 100

_ASSIGNMENTS = ("ASSIGNED", "TAKEOVER")
_BEGINNINGS = (*_ASSIGNMENTS, "GROUP-STARTING", "RESTARTING")
_SUCCESSES = ("GROUP-ONLINE", "GROUP-WELL", "RESOURCE-WELL", entry_fields.SERVICE_UP)
_FAILURES = (
    "GROUP-FAILED",
    "GROUP-ILL",
    "GROUP-STOPPING",
    "MOVE",
    "OFFLINE",
    "RESOURCE-ILL",
    "RESTART-FAILED",
    "STOPPING",
    entry_fields.SERVICE_DOWN,
    entry_fields.SERVICE_STOPS,
)
_DETAILS = (
    "FAILURE-CLEARED",
    "GROUP-ANSWERS",
    "GROUP-STOPPED",
    "GROUP-WAITS",
    "METHOD-FAILED",
    "REPLICA-BEHIND",
    "REPLICA-FINAL-FAILED",
    "REPLICA-IN-STEP",
    "RESOURCE-UNAVAILABLE",
    "SERVICE-RECORD",
    "STARTED-AGAIN",
    "STOP-FORCED",
    entry_fields.SERVICE_WAITS,
)
_ATTEMPT_CODES = frozenset((*_BEGINNINGS, *_SUCCESSES, *_FAILURES, *_DETAILS))
_OUTCOMES = ("GROUP-BACK", "BLOCKED", "STOP-FAILED", "SUSPENDED-DOWN", "WAITS-FOR-FENCE")


class _Trouble:
    """The attempts to recover one group."""

    def __init__(self, now: float) -> None:
        self.began_at = now
        self.active_at = now
        self.remind_at = now
        self._counts: Counter[tuple[str, ...]] = Counter()
        self._counted_at: dict[tuple[str, ...], float] = {}
        self._errors: set[str] = set()
        self.held: deque[Entry] = deque(maxlen=_MAX_HELD)
        self.has_failed = True  # the current attempt
        self.up_since: float | None = None
        self.longest_up_s = 0.0
        self.failed_starts = 0  # in a row, each seen to its end

    def count(self, now: float, key: tuple[str, ...]) -> int:
        """Count an entry, and return the length of its series."""
        if now >= self._counted_at.get(key, now) + _FORGET_S:
            self._counts[key] = 0
        self._counted_at[key] = now
        self._counts[key] += 1
        return self._counts[key]

    def count_start(self, entry: Entry) -> Entry:
        """Return the entry as it is held. A start says how many have failed before it, since those may be left out."""
        if entry["code"] in _SUCCESSES or entry.get("skipped") or entry.get("late"):
            self.failed_starts = 0
        if entry["code"] in _ASSIGNMENTS and entry.get("metered"):
            entry = {**entry, "failed_starts": self.failed_starts}
            self.failed_starts += 1
        return entry

    def record_error(self, text: str) -> bool:
        """Return whether an error is new, apart from numbers such as times and process IDs."""
        error = re.sub(r"\d+", "", text)
        is_new = error not in self._errors and len(self._errors) < _MAX_ERRORS
        if is_new:
            self._errors.add(error)
        return is_new

    def advance(self, now: float, code: str) -> bool:
        """Follow the group's state, and return whether this entry is the first of an attempt."""
        self.active_at = now
        if code in _DETAILS:
            return False
        is_first = self.has_failed and code not in _FAILURES
        self.has_failed = code in _FAILURES
        if code in _SUCCESSES and self.up_since is None:
            self.up_since = now
        elif code not in _SUCCESSES and self.up_since is not None:
            self.longest_up_s = max(self.longest_up_s, now - self.up_since)
            self.up_since = None
        return is_first


class RepeatedAttempts:
    """Passes entries on to `write`. `remind` gets a group whose attempts are left out: at once, and then hourly."""

    def __init__(self, write: Callable[[Entry], None], remind: Callable[[str], None]) -> None:
        self._write = write
        self._remind = remind
        self._troubles: dict[str, _Trouble] = {}

    def offer(self, now: float, entry: Entry) -> bool:
        """Write the entry, or hold it. Return whether it was written."""
        if entry["group"] and self._hold(now, entry):
            return False
        self._write(entry)
        return True

    def _hold(self, now: float, entry: Entry) -> bool:
        code = entry["code"]
        group = entry["group"]
        if code in _FAILURES and group not in self._troubles:
            self._troubles[group] = _Trouble(now)
        trouble = self._troubles.get(group)
        if trouble is not None and code in _OUTCOMES:
            self._release(trouble)
        if code == APPLICATION_RECORD and trouble and any(held["code"] in _ASSIGNMENTS for held in trouble.held):
            trouble.held.append(entry)  # it shares the fate of its epoch
            return True
        if trouble is None or code not in _ATTEMPT_CODES:
            return False
        if code == "SERVICE-RECORD" and entry_fields.silent_s(entry) > _IDLE_S:
            return False  # the progress of an outage that outlasts the attempts
        cause = entry_fields.entry_cause(entry)
        if cause.code in codes.PLANNED:
            self._release(self._troubles.pop(group))
            return False
        is_first = trouble.advance(now, code)
        entry = trouble.count_start(entry)
        # It is chance whether a resource's own check or one of its monitors is the first to notice a crash.
        count = trouble.count(now, (code, entry["node"], cause.code, cause.resource or cause.monitor))
        if code in ("METHOD-FAILED", "RESOURCE-UNAVAILABLE") and trouble.record_error(entry["text"]):
            return False
        if trouble.held and is_first and (code in _BEGINNINGS or any(held["code"] == code for held in trouble.held)):
            self._discard(now, group, trouble)
        is_repeated = count > _REPEATS and now >= trouble.began_at + _HOLD_AFTER_S
        has_lost_writes = "lost_writes" in entry.get("fields", {})
        if is_repeated and not has_lost_writes and (trouble.held or is_first):
            trouble.held.append(entry)
            return True
        if code not in _DETAILS:
            self._release(trouble)
        return False

    def _discard(self, now: float, group: str, trouble: _Trouble) -> None:
        trouble.held.clear()
        if now >= trouble.remind_at:
            trouble.remind_at = now + _REMINDER_S
            self._remind(group)

    def release_due(self, now: float) -> None:
        """Write the attempts that have succeeded, or that were the last. Called periodically."""
        for group, trouble in list(self._troubles.items()):
            up_s = 0.0 if trouble.up_since is None else now - trouble.up_since
            if up_s >= _RECOVERED_S or now >= trouble.active_at + _IDLE_S:
                self._release(self._troubles.pop(group))
            elif up_s >= trouble.longest_up_s + _MARGIN_S:
                self._release(trouble)

    def release_all(self) -> None:
        self.release_due(float("inf"))

    def _release(self, trouble: _Trouble) -> None:
        while trouble.held:
            self._write({**trouble.held.popleft(), "deferred": 1})
