"""Copies the last output of a failed resource to the cluster history, before a later start supersedes it."""

import asyncio
from collections import deque
from functools import partial

from sundog.config.model import Group
from sundog.control.replies.groups import MethodLog
from sundog.daemon._history.cluster_history import HistoryRecorder
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.health_reports.exception_guard import HISTORY, InternalErrors
from sundog.daemon.operations.method_logs import read_logs
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.incident import entry_fields
from sundog.incident.timestamps import format_timestamp
from sundog.journal.writer import Entry
from sundog.platforms.service_manager import ServiceManager

#: Every node keeps the history in memory, so an excerpt has at most this many characters.
MAX_EXCERPT_LENGTH = 2000
#: A group that keeps failing must not push other incidents out of the history.
MAX_EXCERPTS_PER_HOUR = 30
_METHOD_FAILURES = ("GROUP-FAILED", "STOP-FAILED", "RESTART-FAILED", "RESOURCE-NOT-CHANGED", "STARTED-AGAIN")
#: A method reports its failure before it exits, and so before the service manager logs the result.
_SECOND_READ_AFTER_S = 1.0


class FailureOutputRecorder:
    """Follows the journal. Recovery never waits for it, and a log that cannot be read is left out."""

    def __init__(
        self,
        daemon: Coordinator,
        manager: ServiceManager,
        recorder: HistoryRecorder,
        defects: InternalErrors,
    ) -> None:
        self._daemon = daemon
        self._manager = manager
        self._recorder = recorder
        self._internal_errors = defects
        self._in_progress: set[tuple[str, str]] = set()  # group and journal code
        self._written_at: dict[str, deque[float]] = {}

    def on_journal_entry(self, entry: Entry) -> None:
        key = entry["group"], entry["code"]
        if entry["code"] not in (*_METHOD_FAILURES, "RESOURCE-ILL") or key in self._in_progress:
            return
        if entry.get("deferred"):
            return  # A later start may have superseded that output.
        group = self._daemon.cluster.groups.get(entry["group"])
        if group is not None and self._has_room(group.name):
            self._in_progress.add(key)
            self._daemon.start_task(self._record(group, entry))

    async def _record(self, group: Group, entry: Entry) -> None:
        with self._internal_errors.suppress(HISTORY):
            failed = format_timestamp(self._recorder.clock.time_of_day())
            resource = entry_fields.entry_check_result(entry).resource
            logs = await self._read(group, resource)
            if entry["code"] in _METHOD_FAILURES and not any(log["result"] for log in logs):
                await asyncio.sleep(_SECOND_READ_AFTER_S)
                later = await self._read(group, resource)
                logs = later if any(log["result"] for log in later) else logs
            for log in logs:
                if log["lines"] and self._has_room(group.name):
                    self._written_at[group.name].append(self._daemon.loop.time())
                    self._recorder.record_output(group.name, {**log, "lines": _shorten(log["lines"]), "failed": failed})
        self._in_progress.remove((group.name, entry["code"]))

    async def _read(self, group: Group, resource: str) -> list[MethodLog]:
        read = partial(read_logs, self._manager, group, self._daemon.name, resource)
        try:
            return list(await in_thread(self._daemon.loop, read))
        except (OSError, ValueError, SundogError):
            return []

    def _has_room(self, group: str) -> bool:
        times = self._written_at.setdefault(group, deque(maxlen=MAX_EXCERPTS_PER_HOUR))
        return len(times) < MAX_EXCERPTS_PER_HOUR or self._daemon.loop.time() >= times[0] + 3600


def _shorten(lines: list[str]) -> list[str]:
    while sum(map(len, lines)) > MAX_EXCERPT_LENGTH:
        lines = lines[1:]
    return lines
