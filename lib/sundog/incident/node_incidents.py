"""Builds the incidents of a single node: a failed host monitor, a warning, a reset, or the loss of quorum. Pure.

Each of these is a separate incident, so that a full disk does not keep the incident of a failover open. A node that is
cut off opens its incident alone, so the ID does not depend on anything that the other nodes do meanwhile.
"""

from sundog.core.cause import sentences
from sundog.incident import entry_fields
from sundog.incident.entry_fields import WARNING_SOURCES
from sundog.incident.incident_ids import IncidentIds
from sundog.incident.model import Entry, Incident, NodeFinding
from sundog.incident.timestamps import format_timestamp, parse_timestamp
from sundog.messages import msg

#: An end time may be this much earlier than expected before the clock counts as set back.
_CLOCK_SLACK_S = 1.0


def end_time(began: str, lasted_s: float, recorded: str) -> str:
    """Return the recorded end time, or the start plus the duration if the clock was set back in between."""
    expected = parse_timestamp(began) + lasted_s
    return format_timestamp(expected) if parse_timestamp(recorded) < expected - _CLOCK_SLACK_S else recorded


class NodeIncidents:
    """Collects the incidents of single nodes.

    `found` has each incident with the position of its first entry in the history.
    """

    def __init__(self, ids: IncidentIds | None = None) -> None:
        self.found: list[tuple[int, Incident]] = []
        self._began_at: list[float] = []
        self._monitors: dict[str, dict[str, int]] = {}  # node -> monitor -> its open incident, as an index of `found`
        self._no_quorum: dict[str, int] = {}  # node -> its open loss of quorum, as an index of `found`
        self._taken: dict[tuple[str, int], int] = {}  # node and number of a used ID -> the next number to try
        self._ids = ids or IncidentIds()

    def add_entry(self, position: int, at: float, entry: Entry) -> None:
        code = str(entry["code"])
        node = str(entry["node"])
        if code in WARNING_SOURCES or code in ("HOST-MONITOR-BAD", "HOST-MONITOR-GOOD", "HOST-WAS-RESET"):
            self._add_finding(position, at, entry)
        elif code == "NO-LEADER" and entry.get("own"):
            self._record_quorum_loss(position, at, entry)
        elif code in ("LEADER-BACK", "NODE-LEAVES", "NODE-REMOVED"):
            self._close(self._no_quorum.pop(node, None), at, entry)
        for index in self._no_quorum.values() if code in ("NODE-DOWN", "LEADER-BACK") else ():
            # The other nodes have quorum again. If this node is alive, it reports later when it regained quorum itself.
            if at > self._began_at[index] and not self.found[index][1].ended:
                self._close(index, at, entry)
        still_bad = [] if code == "NODE-REMOVED" else entry.get("fields", {}).get("bad_monitors")
        if isinstance(still_bad, list):
            monitors = self._monitors.get(node, {})
            for name in [name for name in monitors if name not in still_bad]:
                self._close(monitors.pop(name), at, entry)

    def _add_finding(self, position: int, at: float, entry: Entry) -> None:
        code = str(entry["code"])
        node = str(entry["node"])
        time = str(entry["time"])
        result = entry_fields.entry_check_result(entry)
        monitors = self._monitors.setdefault(node, {})
        monitor = result.monitor or result.resource
        if code == "HOST-MONITOR-GOOD":
            self._close(monitors.pop(monitor, None), at, entry)
            return
        is_warning = code in WARNING_SOURCES
        is_over = is_warning or code == "HOST-WAS-RESET"
        if not is_over and monitor in monitors:
            return
        if WARNING_SOURCES.get(code):
            name = WARNING_SOURCES[code]
            reason = str(entry["text"])
        elif code == "HOST-WAS-RESET":
            name = "Sundog"
            reason = str(entry["text"])
        elif result.resource:
            name = result.resource
            reason = sentences.render_check_result(result)
        else:
            name = msg("monitor {monitor}", monitor=result.monitor)
            reason = result.detail
        if not is_over:
            monitors[monitor] = len(self.found)
        self._open(
            position,
            at,
            Incident(
                self._allocate_id(node, int(parse_timestamp(time))),
                time,
                time if is_over else "",
                time,
                False,
                reason,
                (),
                (),
                "",
                False,
                True,
                (entry,),
                NodeFinding(node, str(entry.get("group") or ""), name, is_warning),
                node,
                0.0 if is_over else None,
            ),
        )

    def _record_quorum_loss(self, position: int, at: float, entry: Entry) -> None:
        node = str(entry["node"])
        time = str(entry["time"])
        if node in self._no_quorum and not self.found[self._no_quorum[node]][1].ended:
            return  # its coordinator was restarted meanwhile
        self._no_quorum[node] = len(self.found)
        self._open(
            position,
            at,
            Incident(
                self.allocate_quorum_id(entry, node),
                time,
                "",
                time,
                bool(entry.get("planned")),
                str(entry["text"]),
                (),
                (),
                node,
                False,
                True,
                (entry,),
                by=node,
            ),
        )

    def allocate_quorum_id(self, entry: Entry, node: str) -> str:
        return self._ids.allocate(f"{entry.get('ledger', 0)}-{node}-quorum", entry)

    def _open(self, position: int, at: float, incident: Incident) -> None:
        self.found.append((position, incident))
        self._began_at.append(at)

    def _close(self, index: int | None, at: float, entry: Entry) -> None:
        if index is None:
            return
        position, old = self.found[index]
        time = str(entry["time"])
        lasted_s = max(at - self._began_at[index], 0.0)
        self.found[index] = (
            position,
            old._replace(
                ended=end_time(old.began, lasted_s, time),
                changed=time,
                leaderless="",
                entries=(*old.entries, entry),
                lasted_s=round(lasted_s, 3),
            ),
        )

    def _allocate_id(self, node: str, number: int) -> str:
        """Return an ID made of the node and the second of the event, or the next unused second."""
        passed = []
        while (node, number) in self._taken:
            passed.append(number)
            number = self._taken[node, number]
        for passed_number in (*passed, number):
            self._taken[node, passed_number] = number + 1
        return f"{node}-{number}"
