"""Decides when a message about an incident is due, and remembers the state in the last message.

Bad news is sent within seconds: a group that is down, or a failure that the incident did not have before. Retries
change neither, so they send nothing. Good news waits until the status confirms it.

All delays are measured on the steady clock, from when this node first saw a change. The times in an incident are used
only to skip old history when alertd starts.
"""

import json
import math
import os
from collections.abc import Iterator, Mapping, Sequence
from itertools import takewhile
from typing import Any, NamedTuple

from sundog.alertd._flapping_nodes import FLAP_QUIET_S, FLAPS, FLAPS_WITHIN_S, FlappingNodes
from sundog.alertd.delivery_records import Deliveries
from sundog.alertd.group_states import GroupStates, is_contained, list_recovered_groups, name_applications
from sundog.alertd.messages import (
    DueMessage,
    add_omitted_count,
    closing_message,
    describe_fault,
    digest,
    incident_message,
    mark_flapping,
)
from sundog.alertd.state_files import parse_rows, read_object, write_object
from sundog.incident import render
from sundog.incident._present_causes import RootCauses
from sundog.incident.failure_keys import identify_failures
from sundog.incident.model import DOWN, OFF, SERVES, STARTING, UNKNOWN, Incident
from sundog.incident.timestamps import ClusterClockReading, parse_timestamp

FILE = "incidents"
EARLIER_FILE = "notes"
#: An incident that has ended is sent when no entry has followed for this long.
SETTLES_S = 3.0
#: Bad news about a group is sent after this long, so that one message can describe a quick recovery.
OUTAGE_DELAY_S = 10.0
#: The delay while a failover or the restart of a single application is under way, whose result is the better message.
#: It leaves time for another node to send within 30 s.
_START_DELAY_S = 18.0
#: Any other change of an open incident is sent after this long.
MAX_DELAY_S = 60.0
#: When a failure has caused FLAPS outages within FLAPS_WITHIN_S, the next opens an alert, however short it is. This
#: suffix marks its state.
_FLAPPING = " flapping"
#: An incident that ended this long before alertd first saw it is not sent.
OLD_S = 600.0


class IncidentRecord(NamedTuple):
    state: str  # the last state that was due or skipped; "" if none yet
    at: float  # when that was, or when the incident was first seen
    messages: int = 0  # the number of messages so far
    # While its alert is open: the fields of `_summary`, and the keys "advised" and "fault".
    opened: Mapping[str, Any] | None = None
    only: list[str] | None = None  # the alerts that the next message is for; None: all
    failures: int | None = None  # how many different failures `state` has; None in an older stored record
    down: Sequence[str] = ()  # the groups that the last message reported as down
    relapses: int = 0  # the further outages that `state` has
    omitted: int = 0  # the unsent repetitions after it that are no longer followed


class CurrentTime(NamedTuple):
    """The clock readings from which the age of an entry is computed."""

    reading: ClusterClockReading | None  # of the cluster's monotonic clock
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

    def __init__(self, folder: str, now: float, wall: float, flapping: FlappingNodes | None = None) -> None:
        self._flapping = flapping or FlappingNodes()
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
        self._worse_since: dict[str, float] = {}  # for those of them that have bad news
        self._relapsed_at: dict[str, float] = {}  # for those of them that were reported as flapping, and are down
        self._failures: dict[str, frozenset[str]] = {}  # of each incident
        self._incidents: Sequence[Incident] = ()
        self._vanished: set[str] = set()
        self._once_resolved: set[str] = set()  # incidents that a message has reported as resolved
        self._groups = GroupStates(None)
        self._causes = RootCauses(None)

    def follow_causes(self, causes: RootCauses) -> None:
        self._causes = causes

    def list_advised_causes(self) -> set[str]:
        """Return the IDs of the root causes whose next step is in an open alert, or will be within seconds."""
        sent = {cause for note in self._notes.values() if note.opened for cause in note.opened.get("advised", ())}
        urgent = (incident for name, incident in self._changed.items() if name in self._worse_since)
        return sent.union(*map(self._list_advised, urgent))

    def _list_advised(self, incident: Incident) -> list[str]:
        return [cause["id"] for cause in self._causes.select(incident) if cause["next_step"]]

    def follow_groups(self, groups: GroupStates) -> None:
        self._groups = groups

    def follow_deliveries(self, deliveries: Deliveries) -> None:
        """Count the messages that only other nodes have made, or this node's next one would seem outdated."""
        for name, note in self._notes.items():
            count = deliveries.count_messages(name, note.state)
            if 0 < note.messages < count:
                self._notes[name] = note._replace(messages=count)

    def list_unfinished(self) -> set[str]:
        """Return the IDs of the incidents that await a message or have an open alert.

        The incidents that were reported shortly before an open alert count too, because they show whether it flaps.
        """
        opened = {name: note.at for name, note in self._notes.items() if note.opened is not None}
        precedents = (
            name
            for name, note in self._notes.items()
            if note.messages and any(at - FLAPS_WITHIN_S < note.at <= at for at in opened.values())
        )
        return {*self._changed, *opened, *precedents}

    def follow(self, incidents: Sequence[Incident], now: float, present: CurrentTime) -> None:
        """Update the records from the open, recent and unfinished incidents."""
        self._remember_omitted({incident.id for incident in incidents})
        self._flapping.follow(incidents, [known for known in incidents if not present.is_old(known)], now)
        self._incidents = [known._replace(entries=()) for known in incidents]
        self._failures = {incident.id: identify_failures(incident.entries) for incident in incidents}
        self.states = {incident.id: _state(incident, len(self._failures[incident.id])) for incident in incidents}
        self.late = {incident.id for incident in incidents if incident.late}
        self.unresolved = [incident for incident in incidents if _is_unresolved(incident)]
        self._changed = {}
        # Each node without quorum has its own incident, and the first one represents them all.
        further = [known.id for known in self.unresolved if _is_about_quorum(known) and not known.asked][1:]
        for incident in incidents:
            if self._has_changed(incident, now, present) and (incident.id not in further or self._is_open(incident)):
                self._changed[incident.id] = incident
        marks = {name: (known.changed, len(known.entries), self.states[name]) for name, known in self._changed.items()}
        kept = {name: quiet for name, quiet in self._quiet_since.items() if marks.get(name) == quiet[0]}
        self._quiet_since = {name: kept.get(name, (mark, now)) for name, mark in marks.items()}
        self._worse_since = {
            name: self._worse_since.get(name, now if self._notes[name].state else self._notes[name].at)
            for name, known in self._changed.items()
            if self._is_worse(known)
        }
        self._relapsed_at = {
            name: self._relapsed_at.get(name, now)
            for name, known in self._changed.items()
            if not known.ended and self._notes[name].state.endswith(_FLAPPING)
        }
        self._notes = {name: note for name, note in self._notes.items() if name in self.states or note.opened}
        self._vanished = self._notes.keys() - self.states.keys()
        self._once_resolved &= self.states.keys()

    def _remember_omitted(self, remaining: set[str]) -> None:
        """Count each unsent incident that is no longer followed with the last one of its kind that was sent."""
        for incident in self._incidents:
            note = self._notes.get(incident.id)
            if incident.id in remaining or note is None or note.messages or not note.state or incident.late:
                continue
            reported = [other.id for other in self._list_precedents(incident) if self._notes[other.id].messages]
            for name in reported[-1:]:
                self._notes[name] = self._notes[name]._replace(omitted=self._notes[name].omitted + 1)

    def _is_open(self, incident: Incident) -> bool:
        return incident.id in self._notes and self._notes[incident.id].opened is not None

    def _has_changed(self, incident: Incident, now: float, present: CurrentTime) -> bool:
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
        is_past = is_past or (incident.id in self._flapping.flaps and not (incident.is_open or incident.groups))
        if incident.ended and not was_opened and is_past:
            if note is None or note.state != self.states[incident.id]:
                self._record(incident, now, note.messages if note else 0, is_open=False)
        elif note is None:
            self._notes[incident.id] = IncidentRecord("", now)
        elif note.failures is None and note.state == digest(_signature(incident)):
            self._record(incident, note.at, note.messages, is_open=bool(note.messages) and _is_unresolved(incident))
        return self._notes[incident.id].state != self.states[incident.id]

    def _record(self, incident: Incident, at: float, messages: int, is_open: bool) -> None:
        """Record that the incident's present state needs no further message."""
        fault = describe_fault(incident, self._causes.select(incident))
        opened = {**_summary(incident), "advised": self._list_advised(incident), "fault": fault} if is_open else None
        failures = len(self._failures[incident.id])
        state = self.states[incident.id]
        omitted = self._notes[incident.id].omitted if incident.id in self._notes else 0
        self._notes[incident.id] = IncidentRecord(
            state, at, messages, opened, None, failures, _list_down(incident), _count_relapses(incident), omitted
        )

    def _is_worse(self, incident: Incident) -> bool:
        """Return whether the incident has an outage or a failure that no message has reported."""
        note = self._notes[incident.id]
        is_new = not note.messages or len(self._failures[incident.id]) > (note.failures or 0)
        has_relapsed = not note.down and _count_relapses(incident) > note.relapses
        is_new = is_new or (has_relapsed and not self._find_successor(incident))
        if note.opened is not None:  # a further group may have failed and recovered since
            is_new = is_new or any(outcome.group not in note.opened["groups"] for outcome in incident.groups)
        return bool(incident.groups) and (is_new or not set(_list_down(incident)) <= set(note.down))

    def _find_successor(self, incident: Incident) -> str:
        """Return the ID of a later incident whose message has reported all groups of this one, or ""."""
        groups = {outcome.group for outcome in incident.groups}
        applications = name_applications(incident.applications)
        for later in takewhile(lambda newer: newer.id != incident.id, reversed(self._incidents)) if groups else ():
            note = self._notes.get(later.id)
            if later.applications and not applications <= name_applications(later.applications):
                continue
            if note and note.messages and groups <= {outcome.group for outcome in later.groups}:
                return str(later.id)
        return ""

    def list_recoveries(self, now: float) -> list[str]:
        """Return the IDs of the incidents whose next message is good news, and is due soon."""
        soon = (self._changed[name] for name, at in self._schedule().items() if at <= now + MAX_DELAY_S)
        return [
            incident.id
            for incident in soon
            if not _is_unresolved(incident) or (self._notes[incident.id].down and not _list_down(incident))
        ]

    def has_pending(self) -> bool:
        """Return whether a message will become due without any further event."""
        return any(at < math.inf for at in self._schedule().values())

    def has_due(self, now: float) -> bool:
        return any(now >= at for at in self._schedule().values())

    def due(self, cluster: str, now: float, wall: float) -> Iterator[DueMessage]:
        for repetitions in self._find_repetitions().values():
            for incident in [repetition for repetition in repetitions if not _is_unresolved(repetition)][:-1]:
                if self._changed.pop(incident.id, None):
                    self._record(incident, now, 0, is_open=False)
        for name in [name for name, at in self._schedule().items() if now >= at]:
            yield self._report(cluster, self._changed[name], now)
        yield from self._close_vanished(cluster, wall)

    def _report(self, cluster: str, incident: Incident, now: float) -> DueMessage:
        name = incident.id
        note = self._notes[name]
        presumed = self._groups.presume_recoveries(incident)
        fault = note.opened.get("fault", "") if note.opened else ""
        message = incident_message(cluster, presumed, note.messages, self._causes.select(incident), fault)
        if presumed != incident:
            message = self._groups.keep_open(message)
        if not note.messages:
            message = add_omitted_count(message, self._count_omitted(incident))
        if message.resolved and (successor := self._find_successor(incident)):
            message = message._replace(headline=f"{message.headline} (superseded by incident {successor})")
        is_recent_outage = now < self._worse_since.pop(name, -math.inf) + MAX_DELAY_S
        if is_recent_outage and self._is_flapping(incident):
            message = mark_flapping(message, self._count_recent_outages(incident), FLAP_QUIET_S)
            self._record(incident, now, note.messages + 1, is_open=True)
            self._notes[name] = self._notes[name]._replace(state=self.states[name] + _FLAPPING, down=message.groups)
        elif self._is_unconfirmed(incident):
            starting = self._groups.mark_verifying(incident)
            if starting == incident:
                message = self._groups.keep_open(message)
            else:
                message = incident_message(cluster, starting, note.messages, self._causes.select(incident))
            self._record(incident, now, note.messages + 1, is_open=True)
            self._notes[name] = self._notes[name]._replace(state=f"{self.states[name]} unconfirmed")
        else:
            self._record(incident, now, note.messages + 1, is_open=not message.resolved)
            del self._changed[name]
        if message.resolved:
            self._once_resolved.add(name)
        if not is_contained(incident.applications):
            self._forget_outages(list_recovered_groups(message))
        return DueMessage(message, self._notes[name].state, note.only)

    def list_open(self, cluster: str) -> Iterator[DueMessage]:
        """Yield a message for each unresolved incident that has not changed since its last message."""
        for incident in self.unresolved:
            # Only the operator closes the alert about a double run, which a repetition would open again.
            if self._is_open(incident) and incident.id not in self._changed and not incident.double_run:
                note = self._notes[incident.id]
                presumed = self._groups.presume_recoveries(incident)
                message = incident_message(cluster, presumed, note.messages - 1, self._causes.select(incident))
                yield DueMessage(message if presumed == incident else self._groups.keep_open(message), note.state)

    def _forget_outages(self, groups: Sequence[str]) -> None:
        """Record that a message announces the recovery of these groups, so that no open alert covers a relapse."""
        for name in self._changed:
            note = self._notes[name]
            self._notes[name] = note._replace(down=[group for group in note.down if group not in groups])

    def _is_unconfirmed(self, incident: Incident) -> bool:
        """Return whether the incident is over by the history, while the status does not show its groups serving."""
        groups = [outcome.group for outcome in incident.groups]
        return bool(incident.ended and self._groups.select_unserved(groups, name_applications(incident.applications)))

    def _schedule(self) -> dict[str, float]:
        """Return the time at which each changed incident is due."""
        times = {name: self._due_at(incident) for name, incident in self._changed.items()}
        for name, repetitions in self._find_repetitions().items():
            quiet_since = max(self._quiet_since[related.id][1] for related in (self._changed[name], *repetitions))
            times[name] = max(times[name], quiet_since + FLAP_QUIET_S)
            for repetition in repetitions:  # A repetition that lasts is worse than a flap.
                times[repetition.id] = (
                    self._notes[repetition.id].at + MAX_DELAY_S if _is_unresolved(repetition) else times[name]
                )
        return times

    def _due_at(self, incident: Incident) -> float:
        name = incident.id
        has_outage = name in self._worse_since and any(outcome.state != UNKNOWN for outcome in incident.groups)
        if name in self._flapping.flaps and not (has_outage or self._is_open(incident)):
            return self._quiet_since[name][1] + self._flapping.find_longest_flap_s(incident)
        latest = self._worse_since.get(name, math.inf) + self._choose_delay_s(incident)
        if self._is_unconfirmed(incident):
            return latest
        quiet_since = self._quiet_since[name][1]
        # A node that is lost without groups may rejoin within the minute.
        is_over = incident.ended and (incident.groups or not incident.nodes)
        if is_over and name in self._once_resolved and not _is_unresolved(incident):
            return min(latest, quiet_since + MAX_DELAY_S)  # its last recovery did not hold
        if is_over:
            return min(latest, quiet_since + SETTLES_S)
        return latest if name in self._worse_since else self._relapsed_at.get(name, self._notes[name].at) + MAX_DELAY_S

    def _choose_delay_s(self, incident: Incident) -> float:
        """Return how long bad news waits for a better message."""
        # A loss of quorum is recorded only when it has lasted. The status may need longer to confirm a silent site.
        if incident.leaderless and (not incident.silent_sites or self._list_advised(incident)):
            return SETTLES_S
        states = {outcome.state for outcome in self._groups.mark_verifying(incident).groups}
        is_failing_over = incident.nodes and states - {SERVES, OFF} == {STARTING}
        return _START_DELAY_S if is_failing_over or is_contained(incident.applications) else OUTAGE_DELAY_S

    def _find_repetitions(self) -> dict[str, list[Incident]]:
        """Return each incident whose alert stays open because it flaps, with the unsent incidents that repeat it."""
        unsent = [
            repetition
            for repetition in self._changed.values()
            if repetition.groups and not self._notes[repetition.id].messages
        ]
        return {
            name: [
                repetition
                for repetition in unsent
                if self._failures[repetition.id] == self._failures[name]
                and all(outcome.group in self._notes[name].down for outcome in repetition.groups)
            ]
            for name, incident in self._changed.items()
            if self._notes[name].down and name not in self._worse_since and self._is_flapping(incident)
        }

    def _is_flapping(self, incident: Incident) -> bool:
        """Return whether the incident has ended with a recovery that is unlikely to last."""
        has_recovered = bool(incident.ended) and any(outcome.state == SERVES for outcome in incident.groups)
        return has_recovered and self._count_recent_outages(incident) > FLAPS

    def _count_recent_outages(self, incident: Incident) -> int:
        """Count the incident's outages, and those with the same failures that were reported shortly before it."""
        earlier = [(precedent, self._notes[precedent.id]) for precedent in self._list_precedents(incident)]
        since = self._notes[incident.id].at - FLAPS_WITHIN_S
        recent = [precedent for precedent, note in earlier if note.messages and note.at > since]
        return sum(1 + _count_relapses(counted) for counted in (incident, *recent))

    def _count_omitted(self, incident: Incident) -> int:
        """Count the repetitions between the last one that was sent and this one."""
        notes = [self._notes[precedent.id] for precedent in reversed(self._list_precedents(incident))]
        return next((unsent + note.omitted for unsent, note in enumerate(notes) if note.messages), 0)

    def _list_precedents(self, incident: Incident) -> list[Incident]:
        """Return the earlier incidents with the same groups and failures. The loss of a node is always news."""
        groups = {outcome.group for outcome in incident.groups}
        if incident.nodes or not groups:
            return []
        return [
            other
            for other in takewhile(lambda other: other.id != incident.id, self._incidents)
            if self._failures[other.id] == self._failures[incident.id]
            and {outcome.group for outcome in other.groups} == groups
            and other.id in self._notes
            and not other.late
        ]

    def _close_vanished(self, cluster: str, wall: float) -> Iterator[DueMessage]:
        """Close the open alerts of incidents that were merged into another, or rotated out of the history."""
        for name in sorted(self._vanished):
            note = self._notes[name]
            if note.opened is not None and self._groups.are_back(note.opened["groups"], note.opened.get("nodes", ())):
                self._vanished.remove(name)
                del self._notes[name]
                yield DueMessage(closing_message(cluster, name, note.messages, note.opened, wall), "closed")

    def save(self) -> None:
        """Save the records. Call this after saving the queue, so that a message lost in a crash between the two is due
        again.
        """
        if self._notes != self._saved and write_object(self._path, self._notes):
            self._saved = dict(self._notes)


def _signature(incident: Incident) -> str:
    return json.dumps(render.state_signature(incident))


def _state(incident: Incident, failures: int) -> str:
    """Return a value that changes when a group goes down or serves, a node leaves or returns, or a failure is added."""
    down = set(_list_down(incident))
    groups = tuple(outcome._replace(state=DOWN) if outcome.group in down else outcome for outcome in incident.groups)
    state = digest(_signature(incident._replace(groups=groups)))
    if relapses := _count_relapses(incident):
        state += f"*{relapses}"
    return f"{state}+{failures}" if failures > 1 else state


def _count_relapses(incident: Incident) -> int:
    """Return how many outages have followed the first. They count once the incident has ended."""
    outages = max([1, *(outcome.outages for outcome in incident.groups)])
    return outages - 1 if incident.ended else 0


def _list_down(incident: Incident) -> list[str]:
    return [outcome.group for outcome in incident.groups if outcome.state not in (SERVES, OFF)]


def _is_about_quorum(incident: Incident) -> bool:
    return not (incident.groups or incident.nodes or incident.finding)


def _is_unresolved(incident: Incident) -> bool:
    return not render.incident_kinds(incident).isdisjoint((render.AWAY, render.HOST_LOST))


def _summary(incident: Incident) -> dict[str, Any]:
    return {
        "headline": render.render_headline(incident),
        "groups": [outcome.group for outcome in incident.groups],
        "nodes": [node_outcome.node for node_outcome in incident.nodes],
    }


def _parse(row: Any, now: float) -> IncidentRecord:
    state, at, count, opened, only, failures, down, relapses, omitted = IncidentRecord(*row)
    if opened is not None:
        opened = {
            "headline": str(opened["headline"]),
            "groups": [str(group) for group in opened["groups"]],
            "nodes": [str(node) for node in opened.get("nodes", ())],
            "advised": [str(cause) for cause in opened.get("advised", ())],
            "fault": str(opened.get("fault", "")),
        }
    return IncidentRecord(
        str(state),
        min(float(at), now),
        int(count),
        opened,
        None if only is None else list(map(str, only)),
        None if failures is None else int(failures),
        list(map(str, down)),
        int(relapses),
        int(omitted),
    )


def _parse_earlier(row: Any, now: float, wall: float) -> IncidentRecord:
    """Convert a record that an earlier version has stored.

    Those versions queued a message on one node. The other nodes recorded the alerts for which it still waited there.
    """
    news, at, _, number, waiting, heard_at = row
    if waiting or (waiting is None and abs(wall - max(at, heard_at)) < OLD_S):
        return IncidentRecord("", now - MAX_DELAY_S, int(number), None, waiting and list(map(str, waiting)))
    return IncidentRecord(digest(news), now, int(number) + 1)
