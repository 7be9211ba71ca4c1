"""Remembers since when each group's service has had its state, and what was last known of it. For display only."""

import time
from collections.abc import Callable, Mapping
from typing import NamedTuple

from sundog.control.replies.groups import LastKnownService, ServiceStatus
from sundog.core.group.service_verdict import FAILED, INTERRUPTED, SERVING
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE, GroupEntry, Ledger
from sundog.health.problem_start_times import Onset
from sundog.health.service_state import UNKNOWN, ServiceState, read_ledger_entry


class _Knowledge(NamedTuple):
    service: ServiceState
    entry: GroupEntry
    at: float | None  # seconds since 1970


class ServiceTimes:
    """`find_recorded_time(group, owner)` dates a ledger entry that is older than this coordinator."""

    def __init__(self, find_recorded_time: Callable[[str, str], float | None]) -> None:
        self._find_recorded_time = find_recorded_time
        self._ledger = Ledger()
        self._services: Mapping[str, ServiceState] = {}
        self._onsets: dict[str, Onset] = {}
        self._resumed: dict[str, Onset] = {}
        self._last_known: dict[str, _Knowledge] = {}
        self.changed_at: float | None = None  # when any service last changed its state
        self.is_any_down = False

    def update(
        self, services: Mapping[str, ServiceState], ledger: Ledger, now: Onset, reported_at: Mapping[str, float]
    ) -> None:
        """Record an assessment. `reported_at` has the monotonic time of each node's report."""
        for name in self._services.keys() - services.keys():
            del self._onsets[name]
            self._resumed.pop(name, None)
            self._last_known.pop(name, None)
        for name, service in services.items():
            if name not in self._services or self._services[name].state != service.state:
                self._onsets[name] = now
                self.changed_at = now.at
                if name in self._services and self._services[name].state in (FAILED, INTERRUPTED):
                    self._resumed[name] = now
            if service.state != UNKNOWN:
                entry = ledger.groups.get(name, NEW_ENTRY)
                known_at = reported_at.get(entry.owner or "", now.at) if entry.state == ONLINE else now.at
                self._last_known[name] = _Knowledge(service, entry, now.since - (now.at - known_at))
        self._services = services
        self._ledger = ledger
        self.is_any_down = any(service.state in (FAILED, INTERRUPTED) for service in services.values())

    def has(self, name: str) -> bool:
        return name in self._services

    def describe(self, group: str, now: float) -> ServiceStatus:
        """Return the group's `service` for a reply, as of the last update."""
        service = self._services[group]
        onset = self._onsets[group]
        status: ServiceStatus = {
            "state": service.state,
            "label": service.label,
            "code": service.code,
            "reason": service.reason,
            "resource": service.resource,
            "planned": service.is_planned,
            "since": format_utc(onset.since),
            "since_s": round(now - onset.at, 1),
        }
        if service.only_reports:
            status["only_reports"] = True
        if service.applications:
            status["applications"] = dict(service.applications)
        if service.state == SERVING and group in self._resumed:
            status["resumed"] = format_utc(self._resumed[group].since)
            status["resumed_s"] = round(now - self._resumed[group].at, 1)
        if service.state == UNKNOWN and group in self._ledger.groups:
            status["last_known"] = self._describe_last_known(group)
        return status

    def _describe_last_known(self, group: str) -> LastKnownService:
        entry = self._ledger.groups[group]
        known = self._last_known.get(group)
        if known is None or (known.entry.epoch, known.entry.state) != (entry.epoch, entry.state):
            at = self._find_recorded_time(group, entry.owner or "")
            known = _Knowledge(read_ledger_entry(entry, self._ledger), entry, at)
        return {
            "state": known.service.state,
            "label": known.service.label,
            "node": None if entry.state == OFFLINE else entry.owner,
            "time": None if known.at is None else format_utc(int(known.at)),
        }


def format_utc(seconds: int) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(seconds))
