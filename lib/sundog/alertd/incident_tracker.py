"""Decides when a message about an incident is due, and remembers the state in the last message.

All delays are measured on the steady clock, from when this node first saw a change. The times in an incident are used
only to skip old history when alertd starts.
"""

import json
import os
from typing import Any, Iterator, Mapping, NamedTuple, Optional, Sequence

from sundog.alertd.messages import DueMessage, closing_message, digest, incident_message
from sundog.alertd.state_files import parse_rows, read_object, write_object
from sundog.incident import render
from sundog.incident.model import Incident
from sundog.incident.timestamps import ClusterClockReading, parse_timestamp

FILE = "incidents"
EARLIER_FILE = "notes"
#: An incident that has ended is sent when no entry has followed for this long.
SETTLES_S = 3.0
#: An open incident is sent after this long, and so is each later change.
MAX_DELAY_S = 60.0
#: An incident that ended this long before alertd first saw it is not sent.
OLD_S = 600.0


class IncidentRecord(NamedTuple):
    state: str  # the last state that was due or skipped; "" if none yet
    at: float  # when that was, or when the incident was first seen
    messages: int = 0  # the number of messages so far
    opened: Optional[Mapping[str, Any]] = None  # `headline` and `groups`, while the last one is unresolved
    only: Optional[list[str]] = None  # the alerts that the next message is for; None: all


class CurrentTime(NamedTuple):
    """The clock readings from which the age of an entry is computed."""

    reading: Optional[ClusterClockReading]  # of the cluster's monotonic clock
    walls: tuple[float, ...]  # the wall clock now and in the previous pass, because it may have been set since

    def is_old(self, incident: Incident) -> bool:
        clock, shown = incident.entries[-1].get("clock", (None, 0.0))
        if self.reading is not None and clock == self.reading.id:
            return bool(self.reading.seconds - shown >= OLD_S)
        return all(abs(wall - parse_timestamp(incident.changed)) >= OLD_S for wall in self.walls)


class IncidentTracker:
    """Tracks which incidents need a message.

    `states` has the current state of each incident, and `late` the incidents that this node learned of only afterwards.
    """

    def __init__(self, folder: str, now: float, wall: float) -> None:
        self._path = os.path.join(folder, FILE)
        self._notes = parse_rows(read_object(self._path), lambda row: _parse(row, now))
        self._saved = dict(self._notes)
        if not os.path.exists(self._path):
            earlier = read_object(os.path.join(folder, EARLIER_FILE))
            self._notes = parse_rows(earlier, lambda row: _parse_earlier(row, now, wall))
        self.states: dict[str, str] = {}
        self.late: set[str] = set()
        self.unresolved: list[Incident] = []
        self._changed: dict[str, Incident] = {}  # incidents whose state differs from their record
        self._quiet_since: dict[str, tuple[Any, float]] = {}  # for each of them: its last entry, and since when
        self._vanished: set[str] = set()
        self._once_resolved: set[str] = set()  # incidents that a message has reported as resolved

    def follow(self, incidents: Sequence[Incident], now: float, present: CurrentTime) -> None:
        """Update the records from the complete list of incidents."""
        self.states = {incident.id: _state(incident) for incident in incidents}
        self.late = {incident.id for incident in incidents if incident.late}
        self.unresolved = [incident for incident in incidents if _is_unresolved(incident)]
        self._changed = {}
        # Each node without quorum has its own incident, and the first one represents them all.
        further = [one.id for one in self.unresolved if _is_about_quorum(one) and not one.asked][1:]
        for incident in incidents:
            if self._has_changed(incident, now, present) and (incident.id not in further or self._is_open(incident)):
                self._changed[incident.id] = incident
        marks = {name: (one.changed, len(one.entries), self.states[name]) for name, one in self._changed.items()}
        kept = {name: quiet for name, quiet in self._quiet_since.items() if marks.get(name) == quiet[0]}
        self._quiet_since = {name: kept.get(name, (mark, now)) for name, mark in marks.items()}
        self._notes = {name: note for name, note in self._notes.items() if name in self.states or note.opened}
        self._vanished = self._notes.keys() - self.states.keys()
        self._once_resolved &= self.states.keys()

    def _is_open(self, incident: Incident) -> bool:
        return incident.id in self._notes and self._notes[incident.id].opened is not None

    def _has_changed(self, incident: Incident, now: float, present: CurrentTime) -> bool:
        state = self.states[incident.id]
        note = self._notes.get(incident.id)
        was_opened = self._is_open(incident)
        if incident.asked and not was_opened:
            return False
        is_past = incident.late or (note is None and present.is_old(incident))
        if _is_about_quorum(incident) and incident.ended and not was_opened:
            # A node that was cut off may have opened an alert that no other knows of, and may be off by now.
            if note is None and not is_past and (incident.lasted_s or 0.0) >= MAX_DELAY_S:
                note = self._notes[incident.id] = IncidentRecord("", now, 1)
            is_past = note is None or not note.messages
        if incident.ended and not was_opened and is_past:
            if note is None or note.state != state:
                self._notes[incident.id] = IncidentRecord(state, now, note.messages if note else 0)
            return False
        if note is None:
            note = self._notes[incident.id] = IncidentRecord("", now)
        elif note.state == state and note.opened is None and note.messages and _is_unresolved(incident):
            self._notes[incident.id] = note._replace(opened=_summary(incident))  # noted by an earlier version
        return note.state != state

    def has_pending(self) -> bool:
        """Return whether a message will become due without any further event."""
        return bool(self._changed)

    def has_due(self, now: float) -> bool:
        return any(self._is_due(incident, now) for incident in self._changed.values())

    def due(self, cluster: str, now: float, wall: float) -> Iterator[DueMessage]:
        for incident in [one for one in self._changed.values() if self._is_due(one, now)]:
            note = self._notes[incident.id]
            state = self.states[incident.id]
            message = incident_message(cluster, incident, note.messages)
            opened = None if message.resolved else _summary(incident)
            self._notes[incident.id] = IncidentRecord(state, now, note.messages + 1, opened)
            del self._changed[incident.id]
            if message.resolved:
                self._once_resolved.add(incident.id)
            yield DueMessage(message, state, note.only, json.dumps(render.state_signature(incident)))
        yield from self._close_vanished(cluster, wall)

    def _is_due(self, incident: Incident, now: float) -> bool:
        # A node that is lost without groups may rejoin within the minute.
        is_over = incident.ended and (incident.groups or not incident.nodes)
        if is_over and incident.id in self._once_resolved and not _is_unresolved(incident):
            return now >= self._quiet_since[incident.id][1] + MAX_DELAY_S  # its last recovery did not hold
        if is_over and now >= self._quiet_since[incident.id][1] + SETTLES_S:
            return True
        return now >= self._notes[incident.id].at + MAX_DELAY_S

    def _close_vanished(self, cluster: str, wall: float) -> Iterator[DueMessage]:
        """Close the open alerts of incidents that were merged into another, or rotated out of the history."""
        troubled = {one.group for incident in self.unresolved if not incident.ended for one in incident.groups}
        for name in sorted(self._vanished):
            note = self._notes[name]
            if note.opened is not None and troubled.isdisjoint(note.opened["groups"]):
                self._vanished.remove(name)
                del self._notes[name]
                yield DueMessage(closing_message(cluster, name, note.messages, note.opened, wall), "closed")

    def save(self) -> None:
        """Save the records. Call this after saving the queue, so that a message lost in a crash between the two is due
        again.
        """
        if self._notes != self._saved and write_object(self._path, self._notes):
            self._saved = dict(self._notes)


def _state(incident: Incident) -> str:
    return digest(json.dumps(render.state_signature(incident)))


def _is_about_quorum(incident: Incident) -> bool:
    return not (incident.groups or incident.nodes or incident.finding)


def _is_unresolved(incident: Incident) -> bool:
    return not render.incident_kinds(incident).isdisjoint((render.AWAY, render.HOST_LOST))


def _summary(incident: Incident) -> dict[str, Any]:
    return {"headline": render.render_headline(incident), "groups": [one.group for one in incident.groups]}


def _parse(row: Any, now: float) -> IncidentRecord:
    state, at, count, opened, only = row
    if opened is not None:
        opened = {"headline": str(opened["headline"]), "groups": [str(group) for group in opened["groups"]]}
    return IncidentRecord(
        str(state), min(float(at), now), int(count), opened, None if only is None else list(map(str, only))
    )


def _parse_earlier(row: Any, now: float, wall: float) -> IncidentRecord:
    """Convert a record of an earlier version.

    Those versions queued a message on one node. The other nodes recorded the alerts for which it still waited there.
    """
    news, at, _, number, waiting, heard_at = row
    if waiting or (waiting is None and abs(wall - max(at, heard_at)) < OLD_S):
        return IncidentRecord("", now - MAX_DELAY_S, int(number), None, waiting and list(map(str, waiting)))
    return IncidentRecord(digest(news), now, int(number) + 1)
