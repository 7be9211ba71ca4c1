"""Collects the records of the meters of one group's applications, and writes many of them as one history record."""

import math
from collections.abc import Collection

from sundog import runtime
from sundog.daemon._downtime.outage_findings import OwnerContext
from sundog.incident._application_records import APPLICATION_RECORD, MeterRecord
from sundog.incident._service_records import ServiceRecord
from sundog.incident.entry_fields import SERVICE_DOWN, SERVICE_STOPS, SERVICE_WAITS
from sundog.incident.repeated_attempts import RepeatedAttempts
from sundog.journal.writer import Entry, make_entry
from sundog.messages import msg

#: While applications return one by one, their records are written at this interval.
_INTERVAL_S = 10.0
#: A line of the history has room for this many, whatever their causes say.
_MAX_ROWS = 100
_FINDINGS = (SERVICE_DOWN, SERVICE_STOPS, SERVICE_WAITS)


class ApplicationRecords:
    """Follows one epoch of one group. Each application's repeated attempts are left out, as those of a group are."""

    def __init__(self, owner: OwnerContext, group: str) -> None:
        self._owner = owner
        self._group = group
        self._attempts = RepeatedAttempts(self._accept, remind=lambda group: None)
        self._pending: list[Entry] = []
        self._serials: dict[str, int] = {}
        self._names: list[str] = []  # as last written
        self._written_at = -math.inf
        self._is_urgent = False

    def add(self, application: str, entry: Entry) -> None:
        if ServiceRecord(*entry["meter"]).serial == 1:
            self._serials[application] = 0
        self._attempts.offer(self._owner.daemon.loop.time(), {**entry, "group": application})

    def _accept(self, entry: Entry) -> None:
        record = ServiceRecord(*entry["meter"])
        if record.serial > self._serials[entry["group"]]:  # otherwise a later record has overtaken it
            self._serials[entry["group"]] = record.serial
            self._pending.append(entry)
            # A finding must precede the records of the recovery, and a reset leaves no time.
            self._is_urgent |= entry["code"] in _FINDINGS or record.reset_in_s > 0

    def write_due(self, now: float, names: Collection[str], is_settled: bool, is_idle: bool) -> None:
        """`names` are the applications that have a meter. `is_settled` means that no further record is expected."""
        has_new_names = list(names) != self._names
        self._attempts.release_due(math.inf if is_idle or has_new_names else now)
        is_due = self._is_urgent or is_settled or is_idle or now >= self._written_at + _INTERVAL_S
        if not (has_new_names or (self._pending and is_due)):
            return
        self._names = list(names)
        self._written_at = now
        self._is_urgent = False
        while len(self._pending) > _MAX_ROWS:
            self._write(None)
        self._write(self._names if has_new_names else None)

    def _write(self, names: list[str] | None) -> None:
        node = self._owner.daemon.name
        text = msg("{node} records the downtime of the applications of group {group}", group=self._group, node=node)
        entry = make_entry(APPLICATION_RECORD, "notice", text, self._group, node)
        entry["meters"] = [_to_row(item) for item in self._pending[:_MAX_ROWS]]
        del self._pending[:_MAX_ROWS]
        self._owner.history_recorder.record_evidence(entry if names is None else {**entry, "applications": names})


def _to_row(entry: Entry) -> list[object]:
    age_s = round(runtime.current().monotonic() - entry["at"], 3)
    fields = entry["fields"] if entry["code"] in _FINDINGS else {}
    return list(MeterRecord(entry["group"], entry["code"], age_s, entry["silent_s"], entry["meter"], fields))
