"""Turns the sequence of readings into records of the cluster history, from which outages and incidents follow. Pure.

The records have the codes that a coordinator writes (incident/history_merge.py). There is no ledger, so the agent
numbers the readings that changed something. Without a DC and quorum, a reading is no evidence of anything.
"""

import zlib
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any

from sundog.core.cause import codes, sentences
from sundog.core.cause.codes import Cause
from sundog.incident import entry_fields
from sundog.incident.model import Entry
from sundog.journal.writer import make_entry
from sundog.messages import msg
from sundog.pacemaker import group_states
from sundog.pacemaker.cluster_view import STALE_S, ClusterView
from sundog.pacemaker.failovers import find_serving_node, is_move_planned
from sundog.pacemaker.group_states import GroupState
from sundog.pacemaker.model import FailedAction, TopResource
from sundog.pacemaker.reader import Reading
from sundog.pacemaker.status import explain_no_leader

#: By node and primitive, a checksum of the last start, or 0 if Pacemaker has found it running.
_Starts = dict[str, dict[str, int]]
_UNSEEN = msg("it was interrupted while the agent could not read the cluster")


@dataclass
class _RecordedGroup:
    """The last recorded state of a group."""

    node: str = ""  # where it serves, or last served
    cause: Cause | None = codes.NO_CAUSE  # why it is down; None while it serves
    starts: _Starts | None = None
    is_migrating: bool = False
    double_run: dict[str, Any] | None = None  # the fields of its DOUBLE-OWNER, while that lasts


class HistoryDeriver:
    """Continues the history `stored`."""

    def __init__(self, stored: Sequence[Entry]) -> None:
        self._version = max((record["ledger"] for record in stored), default=0)
        self._groups: dict[str, _RecordedGroup] = {}
        self._lost: dict[str, Cause] = {}
        self._previous: Reading | None = None
        self._previous_at = 0.0
        self._elapsed_s = 0.0  # since the previous reading
        self._is_late = False  # the reading follows a gap
        for record in stored:
            cause = entry_fields.entry_cause(record)
            if record["code"] in ("GROUP-ONLINE", "OFFLINE"):
                is_down = record["code"] == "OFFLINE"
                self._groups[record["group"]] = _RecordedGroup(
                    record["node"], cause if is_down else None, record.get("starts")
                )
            elif record["code"] == "NODE-DOWN":
                self._lost[record["node"]] = cause
            elif record["code"] in ("JOINED", "NODE-REMOVED"):
                self._lost.pop(record["node"], None)

    def derive_records(self, view: ClusterView) -> list[Entry]:
        """Return the records of the changes since the previous call."""
        reading = view.reading
        if reading is None or view.read_at is None or explain_no_leader(view):
            return []
        self._elapsed_s = view.read_at - self._previous_at if self._previous else 0.0
        self._is_late = self._elapsed_s > STALE_S if self._previous else self._version > 0
        records = list(self._follow_nodes(reading))
        for name, group in view.groups.items():
            known = self._groups.setdefault(name, _RecordedGroup())
            records += self._follow_group(reading, reading.report.resources[name], group, known)
            records += _follow_double_run(name, group, known)
        for name in sorted(self._groups.keys() - view.groups.keys()):
            records += _record_down(name, self._groups.pop(name), Cause(codes.REMOVED), {})
        self._previous = reading
        self._previous_at = view.read_at
        self._version += bool(records)
        marks = {"ledger": self._version, "manager": "pacemaker", **({"late": 1} if self._is_late else {})}
        return [{**record, **marks} for record in records]

    def _follow_nodes(self, reading: Reading) -> Iterator[Entry]:
        nodes = reading.report.nodes
        for name in sorted(self._lost.keys() - nodes.keys()):
            del self._lost[name]
            yield make_entry("NODE-REMOVED", "notice", msg("{node} is removed from the cluster", node=name), "", name)
        for name, node in nodes.items():
            before = self._previous.report.nodes.get(name) if self._previous else None
            if node.is_up and name in self._lost:
                del self._lost[name]
                yield make_entry("JOINED", "notice", msg("{node} has joined the cluster", node=name), "", name)
            elif not node.is_up and before is not None and before.is_up and node.kind != "guest":
                flags = node.flags | before.flags
                is_planned = bool(flags & {"shutdown", "standby"}) and not flags & {"unclean", "standby_onfail"}
                cause = self._lost[name] = Cause(codes.SHUTDOWN if is_planned else codes.NODE_SILENT, name)
                text = msg("{node} has left the cluster", node=name)
                entry = make_entry("NODE-DOWN", "warning", text, "", name, {"cause": cause.as_json()})
                yield {**entry, "silent_s": round(self._elapsed_s, 3)}

    def _follow_group(
        self, reading: Reading, resource: TopResource, group: GroupState, known: _RecordedGroup
    ) -> Iterator[Entry]:
        if group.condition == group_states.MULTIPLE_ACTIVE:
            return
        if group.condition == group_states.CHANGING and any(
            primitive.role == "migrating" or len(primitive.nodes) > 1 for primitive in resource.primitives
        ):
            known.is_migrating = True  # A live migration interrupts nothing.
            return
        failure = self._find_new_failure(reading, resource)
        is_running = group.condition == group_states.RUNNING
        only_node = find_serving_node(resource, group)
        # A whole move or restart may lie between two readings.
        has_moved = only_node not in (None, known.node) and not known.is_migrating
        has_restarted = failure is not None and failure.node == only_node
        starts = _find_starts(reading, resource, only_node)
        if self._is_late and known.starts is not None:  # Otherwise a new start may well be a reload.
            has_restarted = has_restarted or _has_started_again(known.starts, starts)
        if known.cause is None:
            is_down = resource.is_managed and (not is_running or has_moved or has_restarted)
        else:
            is_down = not is_running or failure is not None
        if is_down or group.condition == group_states.OWNER_LOST:
            cause = self._find_cause(reading, resource, group, known, failure)
            yield from _record_down(resource.id, known, cause, self._find_beginning(reading, known, failure))
        if is_running and (known.cause is not None or known.node != group.owner or known.starts != starts):
            known.starts = starts
            known.node = group.owner or ""
            known.cause = None
            text = msg("group {group} is online on {node}", group=resource.id, node=known.node)
            fields = {"cause": codes.NO_CAUSE.as_json()}
            yield {**make_entry("GROUP-ONLINE", "notice", text, resource.id, known.node, fields), "starts": starts}
        known.is_migrating = False

    def _find_new_failure(self, reading: Reading, resource: TopResource) -> FailedAction | None:
        earlier = {
            (failure.resource, failure.node, failure.call) for failure in (self._previous or reading).report.failures
        }
        failures = reading.report.failures_of(resource)
        return next(
            (
                failure
                for failure in failures
                if failure.call and (failure.resource, failure.node, failure.call) not in earlier
            ),
            None,
        )

    def _find_cause(
        self,
        reading: Reading,
        resource: TopResource,
        group: GroupState,
        known: _RecordedGroup,
        failure: FailedAction | None,
    ) -> Cause:
        if group.wanted == "offline" and group.condition != group_states.STOP_FAILED:
            return Cause(codes.OFFLINE_REQUESTED)
        if failure is not None:
            detail = group_states.describe_failure(failure)
            return Cause(codes.FAILED, failure.node, resource=failure.resource, detail=detail)
        if known.cause is not None:
            is_stuck = reading.is_idle and resource.is_managed and group.condition != group_states.CHANGING
            return Cause(codes.NO_NODE, detail=group.why) if is_stuck else known.cause
        if self._lost.get(known.node, codes.NO_CAUSE).code == codes.NODE_SILENT:
            return Cause(codes.OTHER, detail=msg("{node} has left the cluster", node=known.node))
        if any(
            is_move_planned(compared, resource, group, known.node) for compared in (reading, self._previous or reading)
        ):
            return Cause(codes.MOVED, known.node)
        if self._is_late and group.condition == group_states.RUNNING:
            return Cause(codes.OTHER, detail=_UNSEEN)
        return Cause(
            codes.OTHER, detail=group.why or msg("Pacemaker has moved it because of its constraints or scores")
        )

    def _find_beginning(self, reading: Reading, known: _RecordedGroup, failure: FailedAction | None) -> dict[str, Any]:
        """Return the fields that date the last evidence of service.

        A recurring monitor last passed one interval before it failed. Pacemaker does not tell when a node was lost.
        """
        node = reading.report.nodes.get(known.node)
        heard = {"heard_s": round(self._elapsed_s + (failure.interval_s if failure else 0.0), 3)}
        return heard if node is not None and node.is_up else {**heard, "unseen": 1}


def _find_starts(reading: Reading, resource: TopResource, only_node: str | None) -> _Starts:
    starts: _Starts = {}
    for primitive in resource.primitives:
        for node in (candidate for candidate in primitive.nodes if only_node in (None, candidate)):
            start = reading.cib.last_starts.get((node, primitive.id), "")
            starts.setdefault(node, {})[primitive.id] = zlib.crc32(start.encode())
    return starts


def _has_started_again(before: _Starts, after: _Starts) -> bool:
    """Return whether no node has served throughout. The start of a new member interrupts nothing."""
    return all(
        any(start not in (0, before[node].get(name, start)) for name, start in after[node].items())
        for node in before.keys() & after.keys()
    )


def _record_down(name: str, known: _RecordedGroup, cause: Cause, beginning: Entry) -> Iterator[Entry]:
    if cause != known.cause:
        text = msg("group {group} is offline: {cause}", group=name, cause=sentences.render_cause(cause))
        entry = make_entry("OFFLINE", "notice", text, name, known.node, {"cause": cause.as_json()})
        yield {**entry, "was": known.node, **beginning} if known.cause is None else entry
        known.cause = cause


def _follow_double_run(name: str, group: GroupState, known: _RecordedGroup) -> Iterator[Entry]:
    """Record the beginning and the end of a period in which a resource is active on several nodes."""
    is_double = group.condition == group_states.MULTIPLE_ACTIVE
    if is_double != (known.double_run is not None):
        text = group.why if is_double else msg("group {group} is no longer active on several nodes", group=name)
        entry = make_entry("DOUBLE-OWNER", "error", text, name, known.node)
        fields = known.double_run or {"nodes": sorted(group.active_on), "since": entry["time"]}
        known.double_run = fields if is_double else None
        yield {**entry, "fields": fields, "own": 1}
