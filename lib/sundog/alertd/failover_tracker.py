"""Sends each failover once, for a cluster of another manager. The incidents of such a cluster raise no alerts."""

import os
from collections.abc import Iterator, Mapping
from typing import Any

from sundog.alertd.messages import DueMessage, failover_message
from sundog.alertd.recorded_downtime import RecordedDowntime
from sundog.alertd.state_files import parse_rows, read_object, write_object

FILE = "failovers"
#: A failover that is this old when alertd first sees it is not sent, as when the first alert is configured.
OLD_S = 600.0


class FailoverTracker:
    def __init__(self, folder: str) -> None:
        self._path = os.path.join(folder, FILE)
        self._seen = parse_rows(read_object(self._path), float)  # the time of each group's last failover
        self._saved = dict(self._seen)

    def due(
        self, cluster: str, status: Mapping[str, Any], recorded: RecordedDowntime | None = None
    ) -> Iterator[DueMessage]:
        for name, group in status.get("groups", {}).items():
            failover = group.get("last_failover")
            if failover is not None and failover["time"] != self._seen.get(name):
                self._seen[name] = failover["time"]
                if failover["age_s"] < OLD_S:
                    downtime = recorded.of_failover(name, failover) if recorded else None
                    yield DueMessage(failover_message(cluster, name, failover, downtime), "moved")

    def save(self) -> None:
        if self._seen != self._saved and write_object(self._path, self._seen):
            self._saved = dict(self._seen)
