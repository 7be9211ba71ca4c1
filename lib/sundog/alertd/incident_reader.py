"""Reads the incidents that may need a message: the open ones, the recent ones, and those with an open alert."""

from collections.abc import Collection

from sundog.incident.correlate import build_incidents
from sundog.incident.history_files import read_history
from sundog.incident.history_merge import BEFORE_ALL, record_mark
from sundog.incident.model import Incident
from sundog.incident.recent_history import read_recent_history, read_sealed_ids
from sundog.incident.timestamps import ClusterClockReading


class IncidentReader:
    def __init__(self, folder: str) -> None:
        self._folder = folder
        self._previous: dict[str, Incident] = {}
        self._vanished: set[str] = set()

    def read(self, wall: float, wanted: Collection[str]) -> tuple[list[Incident], ClusterClockReading | None]:
        """Return the incidents and the cluster's clock. Raises SundogError.

        The incidents in `wanted` stay when the checkpoint passes them, as the first one of a flapping group must. If
        that has happened while this process could not see their end, the whole history is searched once.
        """
        recent = read_recent_history(self._folder)
        cut = recent.checkpoint.cut
        incidents = list(filter(recent.is_complete, build_incidents(recent.records, wall, True, recent.continue_ids())))
        missing = set(wanted).difference(incident.id for incident in incidents)
        passed = [
            incident
            for incident in self._previous.values()
            if incident.id in missing and record_mark(incident.entries[0]) <= cut
        ]
        is_unknown = missing - self._previous.keys() - self._vanished or any(incident.is_open for incident in passed)
        if is_unknown and cut != BEFORE_ALL:
            everything = build_incidents(read_history(self._folder), wall, True, read_sealed_ids(self._folder))
            passed = [incident for incident in everything if incident.id in missing and not incident.is_open]
        self._previous = {incident.id: incident for incident in (*passed, *incidents)}
        self._vanished = missing - self._previous.keys()
        return [*passed, *incidents], recent.records.now
