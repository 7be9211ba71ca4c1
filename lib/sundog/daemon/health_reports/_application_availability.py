"""Keeps the availability of each application for the status, which must not wait for the history to be read."""

import math
import os
from contextlib import suppress
from typing import Protocol

from sundog import runtime
from sundog.control.replies.groups import RecentAvailability
from sundog.core.group.service_verdict import FAILED
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.health_reports.aggregator import HealthAggregator
from sundog.daemon.offload.child_process import ChildRunner
from sundog.errors import SundogError
from sundog.incident._application_records import name_subject
from sundog.incident.downtime_totals import compute_percent
from sundog.journal.audit_journal import AuditedJournal

#: The owner's records of a change reach this node within this time.
_SETTLE_S = 15.0
#: The figures are read at these intervals: while an application is down or changes its state, and otherwise.
_TROUBLED_INTERVAL_S = 60.0
_QUIET_INTERVAL_S = 3600.0


class AvailabilityContext(Coordinator, Protocol):
    health_aggregator: HealthAggregator
    child_runner: ChildRunner
    journal: AuditedJournal


class ApplicationAvailability:
    def __init__(self, daemon: AvailabilityContext) -> None:
        self._daemon = daemon
        self._figures: dict[str, RecentAvailability] = {}
        self._read_at = -math.inf
        self._counted_at = -math.inf

    def find(self, group: str, application: str) -> RecentAvailability | None:
        figures = self._figures.get(name_subject(group, application))
        if figures is None:
            return None
        now = runtime.current().time()
        percent = compute_percent(figures["planned_s"] + figures["unplanned_s"], now - figures["since"])
        exact = None if figures["percent"] is None else percent
        return {**figures, "percent": exact, "percent_at_most": percent}

    def _count_downtime(self, now: float) -> None:
        """Count the downtime of failed applications until the history is read again."""
        times = self._daemon.health_aggregator.applications
        for subject, figures in self._figures.items() if times.is_any_down else ():
            service = times.describe(subject, now) if times.has(subject) else None
            if service is not None and service["state"] == FAILED:
                figures["unplanned_s"] += min(now - self._counted_at, service["since_s"])
        self._counted_at = now

    def refresh_if_due(self, now: float) -> None:
        """Called at each tick."""
        self._count_downtime(now)
        times = self._daemon.health_aggregator.applications
        if now < self._read_at + _TROUBLED_INTERVAL_S or times.changed_at is None:
            return
        settled_at = times.changed_at + _SETTLE_S
        if times.is_any_down or self._read_at < settled_at <= now or self._read_at + _QUIET_INTERVAL_S <= now:
            self._read_at = now
            self._daemon.start_task(self._refresh())

    async def _refresh(self) -> None:
        daemon = self._daemon
        groups = daemon.cluster.groups.values()
        subjects = [name_subject(group.name, name) for group in groups for name in group.applications]
        if not subjects:
            return
        with suppress(SundogError):  # `until` shows the age of the last figures
            past = await daemon.child_runner.call(
                "sundog.incident.availability:read_availability",
                folder=os.path.dirname(daemon.journal.path),
                groups=subjects,
            )
            for figures in past["groups"].values():
                del figures["days"]
                figures["until"] = runtime.current().time()
            self._figures = past["groups"]
