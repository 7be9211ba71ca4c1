"""Decides when a message about an incident is due, and remembers what the last one said.

All delays count from when this node first saw something, by the steady clock. The times in an incident only serve
to leave out old history when alertd starts.
"""

import json
import os
from typing import Any, Iterator, Mapping, NamedTuple, Optional, Sequence

from sundog.alertd.files import parse_rows, read_object, write_object
from sundog.alertd.messages import Due, closing_message, digest, incident_message
from sundog.incident import words
from sundog.incident.model import Incident
from sundog.incident.times import Reading, seconds

FILE = "incidents"
EARLIER_FILE = "notes"
#: An incident that is over is sent when nothing has followed for so long.
SETTLES_S = 3.0
#: One that goes on is sent after so long, and so is what has changed since.
AT_MOST_S = 60.0
#: An incident that was over for so long before alertd first saw it is not sent.
OLD_S = 600.0


class Note(NamedTuple):
    state: str  # the last one that was due or passed over; "": none yet
    at: float  # when that was, or when the incident was first seen
    messages: int = 0  # how many were due so far
    opened: Optional[Mapping[str, Any]] = None  # `headline` and `groups`, while the last one is unresolved
    only: Optional[list[str]] = None  # the alerts that the next message is for; None: all


class Present(NamedTuple):
    """What tells the age of an entry."""

    reading: Optional[Reading]  # of the cluster's monotonic clock
    walls: tuple[float, ...]  # the wall clock now and at the previous look, as it may have been set since

    def is_old(self, incident: Incident) -> bool:
        clock, shown = incident.entries[-1].get("clock", (None, 0.0))
        if self.reading is not None and clock == self.reading.id:
            return bool(self.reading.seconds - shown >= OLD_S)
        return all(abs(wall - seconds(incident.changed)) >= OLD_S for wall in self.walls)


class Notes:
    """`states` has the present state of each incident, and `late` those that this node learned of afterwards."""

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
        self._changed: dict[str, Incident] = {}  # those whose state differs from their note
        self._quiet_since: dict[str, tuple[Any, float]] = {}  # for each of them: its last entry, and since when
        self._vanished: set[str] = set()

    def follow(self, found: Sequence[Incident], now: float, present: Present) -> None:
        """Take the whole history."""
        self.states = {incident.id: _state(incident) for incident in found}
        self.late = {incident.id for incident in found if incident.late}
        self.unresolved = [incident for incident in found if _is_unresolved(incident)]
        self._changed = {}
        # Each node that has no quorum has an incident of its own, and the first stands for all.
        further = [one.id for one in self.unresolved if _is_about_quorum(one) and not one.asked][1:]
        for incident in found:
            if self._has_changed(incident, now, present) and (incident.id not in further or self._is_open(incident)):
                self._changed[incident.id] = incident
        marks = {name: (one.changed, len(one.entries), self.states[name]) for name, one in self._changed.items()}
        kept = {name: quiet for name, quiet in self._quiet_since.items() if marks.get(name) == quiet[0]}
        self._quiet_since = {name: kept.get(name, (mark, now)) for name, mark in marks.items()}
        self._notes = {name: note for name, note in self._notes.items() if name in self.states or note.opened}
        self._vanished = self._notes.keys() - self.states.keys()

    def _is_open(self, incident: Incident) -> bool:
        return incident.id in self._notes and self._notes[incident.id].opened is not None

    def _has_changed(self, incident: Incident, now: float, present: Present) -> bool:
        state = self.states[incident.id]
        note = self._notes.get(incident.id)
        was_opened = self._is_open(incident)
        if incident.asked and not was_opened:
            return False
        is_past = incident.late or (note is None and present.is_old(incident))
        if _is_about_quorum(incident) and incident.ended and not was_opened:
            # A node that was cut off may have opened an alert that no other knows of, and may be off by now.
            if note is None and not is_past and (incident.lasted_s or 0.0) >= AT_MOST_S:
                note = self._notes[incident.id] = Note("", now, 1)
            is_past = note is None or not note.messages
        if incident.ended and not was_opened and is_past:
            if note is None or note.state != state:
                self._notes[incident.id] = Note(state, now, note.messages if note else 0)
            return False
        if note is None:
            note = self._notes[incident.id] = Note("", now)
        elif note.state == state and note.opened is None and note.messages and _is_unresolved(incident):
            self._notes[incident.id] = note._replace(opened=_summary(incident))  # noted by an earlier version
        return note.state != state

    def waits(self) -> bool:
        """Will something be due although nothing else happens?"""
        return bool(self._changed)

    def is_ripe(self, now: float) -> bool:
        return any(self._is_due(incident, now) for incident in self._changed.values())

    def due(self, cluster: str, now: float, wall: float) -> Iterator[Due]:
        for incident in [one for one in self._changed.values() if self._is_due(one, now)]:
            note = self._notes[incident.id]
            state = self.states[incident.id]
            message = incident_message(cluster, incident, note.messages)
            opened = None if message.resolved else _summary(incident)
            self._notes[incident.id] = Note(state, now, note.messages + 1, opened)
            del self._changed[incident.id]
            yield Due(message, state, note.only, json.dumps(words.news(incident)))
        yield from self._close_vanished(cluster, wall)

    def _is_due(self, incident: Incident, now: float) -> bool:
        # A host that is lost alone may be back within the minute.
        is_over = incident.ended and (incident.groups or not incident.nodes)
        if is_over and now >= self._quiet_since[incident.id][1] + SETTLES_S:
            return True
        return now >= self._notes[incident.id].at + AT_MOST_S

    def _close_vanished(self, cluster: str, wall: float) -> Iterator[Due]:
        """An incident may be merged into another, or rotated out of the history, while its alert is open."""
        troubled = {one.group for incident in self.unresolved if not incident.ended for one in incident.groups}
        for name in sorted(self._vanished):
            note = self._notes[name]
            if note.opened is not None and troubled.isdisjoint(note.opened["groups"]):
                self._vanished.remove(name)
                del self._notes[name]
                yield Due(closing_message(cluster, name, note.messages, note.opened, wall), "closed")

    def save(self) -> None:
        """Call this after the queue is saved: what a crash loses in between is due again."""
        if self._notes != self._saved and write_object(self._path, self._notes):
            self._saved = dict(self._notes)


def _state(incident: Incident) -> str:
    return digest(json.dumps(words.news(incident)))


def _is_about_quorum(incident: Incident) -> bool:
    return not (incident.groups or incident.nodes or incident.finding)


def _is_unresolved(incident: Incident) -> bool:
    return not words.kinds(incident).isdisjoint((words.AWAY, words.HOST_LOST))


def _summary(incident: Incident) -> dict[str, Any]:
    return {"headline": words.headline(incident), "groups": [one.group for one in incident.groups]}


def _parse(row: Any, now: float) -> Note:
    state, at, count, opened, only = row
    if opened is not None:
        opened = {"headline": str(opened["headline"]), "groups": [str(group) for group in opened["groups"]]}
    return Note(str(state), min(float(at), now), int(count), opened, None if only is None else list(map(str, only)))


def _parse_earlier(row: Any, now: float, wall: float) -> Note:
    """Earlier versions queued a message on one node. The others noted for which alerts it still waited there."""
    news, at, _, number, waiting, heard_at = row
    if waiting or (waiting is None and abs(wall - max(at, heard_at)) < OLD_S):
        return Note("", now - AT_MOST_S, int(number), None, waiting and list(map(str, waiting)))
    return Note(digest(news), now, int(number) + 1)
