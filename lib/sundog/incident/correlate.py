"""Correlates the entries of the cluster history into incidents. Pure: the same entries give the same incidents on any
node.

A failure opens an incident: a node is lost, or a group becomes unavailable. The incident tracks each of its groups
until the group is available again, or is offline on request. A new failure within a minute of the last entry joins the
incident if it has the same origin (failure_origins.py). Planned work is tracked in the same way but separately, and
becomes an incident only if it goes wrong.

The downtime of a group, and whether it serves again, come from its outages (outage_record.py). While one
application of a group stays down, each further failure or move has its own incident (_outage_parts.py).

A loss of quorum (quorum_losses.py) is one incident with the nodes and groups that the next leader finds lost.

An incident's ID is the ledger version of its first entry, with the node's name if that entry is local to the node.
Instants (`at`) are on the scale of `timestamps.Stopwatch`.
"""

from collections.abc import Iterable, Sequence
from heapq import merge

from sundog.core.cause import codes
from sundog.incident import entry_fields
from sundog.incident._outage_parts import OutageParts, Part, find_all_outages
from sundog.incident._stopped_groups import ALL_STOPPED
from sundog.incident.drafts import IncidentDraft, OutcomeDraft
from sundog.incident.entry_fields import QUORUM_LOST, SERVICE_DOWN, SERVICE_STOPS, SERVICE_UP, SERVICE_WAITS
from sundog.incident.failure_origins import CHECK, METHOD, find_origin
from sundog.incident.group_details import add_group_details
from sundog.incident.history_merge import CONSEQUENCES, find_superseded
from sundog.incident.incident_ids import IncidentIds
from sundog.incident.model import (
    BLOCKED,
    DOWN,
    ILL,
    NOWHERE,
    OFF,
    SERVES,
    STARTING,
    STOPPING,
    UNKNOWN,
    WAITS,
    Entry,
    Incident,
    LostNode,
)
from sundog.incident.node_incidents import NodeIncidents
from sundog.incident.outage_record import Outage, OutageIndex
from sundog.incident.quorum_losses import ELECTION_S, QuorumLoss, TimedRecord, find_quorum_losses
from sundog.incident.timestamps import Stopwatch, format_timestamp, parse_timestamp
from sundog.messages import msg

CORRELATION_WINDOW_S = 60.0
#: A node whose groups have left for its shutdown is expected to stop its heartbeats within this time.
_SHUTDOWN_WINDOW_S = 600.0
_NEVER = float("-inf")

_STATES = {
    "ASSIGNED": STARTING,
    "TAKEOVER": STARTING,
    "MOVE": STOPPING,
    "STOPPING": STOPPING,
    "OFFLINE": DOWN,
    "SUSPENDED-DOWN": DOWN,
    "WAITS-FOR-FENCE": WAITS,
    "BLOCKED": BLOCKED,
    "GROUP-ILL": ILL,
    "GROUP-WELL": SERVES,
    "STAYS": SERVES,
    "GROUP-ONLINE": SERVES,
    "RESOURCE-ILL": ILL,
    "RESTARTING": ILL,
    "RESOURCE-WELL": SERVES,
    SERVICE_DOWN: ILL,
    SERVICE_STOPS: STOPPING,
    SERVICE_UP: SERVES,
}


def build_incidents(
    entries: Iterable[Entry], now: float, warnings: bool = False, ids: IncidentIds | None = None
) -> list[Incident]:
    """Return all incidents and planned work, oldest first.

    `now` is in seconds since 1970. With `warnings`, each warning is returned as an incident too. `ids` continues the
    numbering of a checkpoint.
    """
    entries = entries if isinstance(entries, list) else list(entries)
    stopwatch = Stopwatch()
    superseded = find_superseded(entries)
    records = [
        TimedRecord(place, stopwatch.read(entry), entry)
        for place, entry in enumerate(entries)
        if place not in superseded
    ]
    losses = [loss for loss in find_quorum_losses(records) if not loss.is_cold_start]
    loss_of_report = {report.position: loss for loss in losses for report in loss.reports}
    parts = OutageParts(entries, find_all_outages(entries, now))
    outages = parts.of_groups
    ids = ids or IncidentIds()
    correlator = _Correlator(parts, ids)
    of_nodes = NodeIncidents(ids)
    effects = _find_effects_of_failed_stops(records)
    for record in records:
        loss = loss_of_report.get(record.position)
        if loss is not None and record is loss.reports[0]:
            reporter = min(report.entry["node"] for report in loss.reports)
            correlator.open_quorum_loss(loss, reporter, of_nodes.allocate_quorum_id(record.entry, reporter))
        elif loss is None and record.position not in effects:
            correlator.add_entry(*record)
            of_nodes.add_entry(*record)
    if ids.skip_rotated():
        return build_incidents(entries, now, warnings, ids)
    correlator.add_presumed_outages([outage for outage in outages if outage.is_presumed])
    of_groups = [(draft.place, _take_snapshot(draft, parts)) for draft in correlator.incidents if draft.is_reportable()]
    others = [
        (position, draft)
        for position, draft in of_nodes.found
        if warnings or not (draft.finding and draft.finding.warning)
    ]
    return add_group_details([incident for _, incident in merge(of_groups, others, key=lambda pair: pair[0])], entries)


def _take_snapshot(draft: IncidentDraft, parts: OutageParts) -> Incident:
    incident = draft.snapshot()
    applications = [item for group in draft.groups.values() for item in parts.describe_applications(group.outages)]
    return incident._replace(applications=applications) if applications else incident


def _find_effects_of_failed_stops(records: Sequence[TimedRecord]) -> set[int]:
    """Return the positions at which an owner reports as failed what its own unfinished stop has stopped."""
    found: set[int] = set()
    during_stop: dict[str, list[int]] = {}
    for position, _, entry in records:
        group = entry.get("group", "")
        if entry["code"] in ("MOVE", "STOPPING"):
            during_stop[group] = []
        elif entry["code"] == SERVICE_DOWN and group in during_stop and not entry_fields.names_in(entry, "checks"):
            during_stop[group].append(position)
        elif entry["code"] == "BLOCKED":
            found.update(during_stop.pop(group, ()))
        elif not entry.get("own"):
            during_stop.pop(group, None)
    return found


class _Correlator:
    def __init__(self, parts: OutageParts, ids: IncidentIds) -> None:
        self._outages = OutageIndex(parts.of_groups)
        self._steps = parts.steps
        self._part: Part | None = None  # of the current entry, if its group's outage is divided
        self._of_part: dict[Part, IncidentDraft] = {}  # only the open parts
        self._counted: set[Outage] = set()
        self.incidents: list[IncidentDraft] = []
        self._place = 0
        self._ids = ids
        self._recent: list[IncidentDraft] = []  # the unplanned incidents that a new failure may join
        self._planned: IncidentDraft | None = None
        self._of_group: dict[str, IncidentDraft] = {}  # group -> its latest incident
        self._lost: dict[str, IncidentDraft] = {}  # node -> its incident
        self._expected_until: dict[str, float] = {}  # node -> until when its silence is planned
        self._shut_down: set[str] = set()  # groups that have stopped without the ledger's knowledge
        self._final_lines: dict[str, tuple[float, Entry]] = {}
        self._leaderless: IncidentDraft | None = None  # only in a history that an earlier release has stored
        self._quorum_loss: tuple[QuorumLoss, IncidentDraft] | None = None  # the latest

    def add_entry(self, position: int, at: float, entry: Entry) -> None:
        code = str(entry["code"])
        node = str(entry["node"])
        self._place = position
        for part, own_entry in self._steps.get(position, ()):
            self._on_entry_of_part(part, at, own_entry)
        if entry.get("group") and position in self._steps:
            return
        if entry.get("group") and code in _STATES:
            self._on_group_entry(str(entry["group"]), at, entry)
        elif code == SERVICE_WAITS:
            self._on_bad_start(str(entry["group"]), at, entry)
        elif code == "LAST-WORDS":
            self._final_lines[node] = at, entry
        elif code == "NODE-LEAVES":
            self._on_node_shutdown(node, at, entry)
        elif code == "NODE-DOWN":
            self._on_node_down(node, at, entry)
        elif code in ("JOINED", "NODE-REMOVED"):
            self._expected_until.pop(node, None)
            self._on_node_back(node, entry)
        elif code == entry_fields.STILL_HEARD:
            self._on_still_heard(entry)
        elif code == "ADOPTED":
            self._forget_checks(node, at, entry)
        elif code == "NO-LEADER":
            self._on_quorum_lost(node, at, entry)
        elif code == "LEADER-BACK":
            self._on_quorum_regained(node, at, entry)

    # ---- nodes

    def _on_node_shutdown(self, node: str, at: float, entry: Entry) -> None:
        """Handle a clean shutdown.

        The last node to shut down has no quorum, so the ledger records its stopped groups only later.
        """
        self._expected_until[node] = float("inf")
        if self._planned is not None and self._planned.asked:
            # A group that waits for a node after another's shutdown stays off until the cluster boots.
            for name in sorted(self._planned.away):
                if self._planned.groups[name].state == DOWN and not self._has_lasting_outage(name):
                    self._change(self._planned, name, OFF, at, entry, "")
        for name in entry_fields.names_in(entry, "stopped"):
            self._shut_down.add(name)
            incident = self._of_group.get(name)
            if incident is None or name not in incident.away:
                incident = self._incident_for(node, at, entry, True, str(entry["text"]))
            self._change(incident, name, OFF, at, entry, "")

    def _on_node_down(self, node: str, at: float, entry: Entry) -> None:
        if node in self._lost:
            return
        planned = entry_fields.entry_cause(entry).code in codes.PLANNED
        cause = str(entry["text"])
        if at < self._expected_until.pop(node, _NEVER) and not planned:
            planned = True
            cause = msg("{node} left the cluster: its coordinator was shut down", node=node)
        logged_at, final_line = self._final_lines.pop(node, (_NEVER, entry))
        if abs(at - logged_at) < CORRELATION_WINDOW_S:
            planned = False
            cause = msg("{text}; its last log line: {line}", text=entry["text"], line=final_line["text"])
        incident = self._incident_for(node, at, entry, planned, cause)
        incident.node_causes[node] = str(entry["text"]), cause
        incident.add_origin(find_origin(entry, at))
        silent_s = entry_fields.silent_s(entry)
        incident.nodes[node] = LostNode(node, format_timestamp(parse_timestamp(str(entry["time"])) - silent_s), "")
        self._lost[node] = incident
        self._add(incident, at, entry)

    def _on_node_back(self, node: str, entry: Entry) -> None:
        if node in self._lost:
            incident = self._lost.pop(node)
            incident.nodes[node] = incident.nodes[node]._replace(
                back=str(entry["time"]), removed=entry["code"] == "NODE-REMOVED"
            )
            incident.entries.append(entry)

    def _on_still_heard(self, entry: Entry) -> None:
        """Blame the leader's network for the loss of a node that another node hears."""
        fields = entry.get("fields", {})
        node = str(fields.get("peer"))
        incident = self._lost.get(node)
        if incident is None or incident.asked or incident.nodes[node].cut_off_leader:
            return
        incident.nodes[node] = incident.nodes[node]._replace(cut_off_leader=str(fields.get("leader", "")))
        if not incident.groups and incident.entries[0]["node"] == node:
            incident.cause = str(entry["text"])
        incident.entries.append(entry)

    # ---- quorum

    def open_quorum_loss(self, loss: QuorumLoss, reporter: str, name: str) -> None:
        first = loss.reports[0]
        incident = IncidentDraft(*first, name, False, str(loss.explanation["text"]))
        incident.begin_earlier(first.at - first.began_at)
        incident.missing_votes = tuple(entry_fields.names_in(loss.explanation, "missing_votes"))
        incident.silent_sites = tuple(entry_fields.names_in(loss.explanation, "silent_sites"))
        incident.by = reporter
        incident.entries += [report.entry for report in loss.reports]
        if loss.end is None:
            incident.leaderless = reporter
        else:
            incident.update_end(loss.end.at, loss.end.entry)
        self.incidents.append(incident)
        self._quorum_loss = loss, incident

    def add_presumed_outages(self, outages: Sequence[Outage]) -> None:
        """Add the groups that may have stopped for lack of quorum, and whose loss no leader has recorded yet."""
        if self._quorum_loss is None:
            return
        loss, incident = self._quorum_loss
        for name, owner, _ in loss.list_reported_groups() if loss.end is None else ():
            group = incident.groups.setdefault(name, OutcomeDraft(name, owner))
            group.change_state(UNKNOWN, {"code": QUORUM_LOST, "node": owner, "time": incident.began}, "")
            incident.group_causes[name] = incident.cause
        for outage in (candidate for candidate in outages if loss.end is None or candidate.first < loss.end.position):
            group = incident.groups.setdefault(outage.group, OutcomeDraft(outage.group, outage.source))
            group.outages.append(outage)
            group.change_state(DOWN, {"code": QUORUM_LOST, "node": outage.source, "time": outage.began}, "")
            incident.group_causes[outage.group] = incident.cause
            incident.ended = ""

    def _find_quorum_incident(self, at: float, entry: Entry) -> IncidentDraft | None:
        """Return the loss of quorum, if the entry is about a node or an owner that has not been heard since."""
        if self._quorum_loss is None or not ("heard_s" in entry or entry["code"] == "NODE-DOWN"):
            return None
        loss, incident = self._quorum_loss
        heard_at = at - entry.get("heard_s", entry_fields.silent_s(entry))
        return incident if heard_at <= loss.ended_at or at <= loss.ended_at + ELECTION_S else None

    def _on_quorum_lost(self, node: str, at: float, entry: Entry) -> None:
        if not entry.get("own"):
            self._leaderless = self._leaderless or self._incident_for(node, at, entry, False, str(entry["text"]))
            self._leaderless.leaderless = node
            self._add(self._leaderless, at, entry)

    def _on_quorum_regained(self, node: str, at: float, entry: Entry) -> None:
        self._expected_until.pop(node, None)  # its coordinator runs again
        if self._quorum_loss is not None and entry.get("elected"):
            loss, incident = self._quorum_loss
            if abs(at - loss.ended_at) <= ELECTION_S:
                incident.entries.append(entry)
        if self._leaderless is not None:
            self._leaderless.leaderless = ""
            self._add(self._leaderless, at, entry)
            self._leaderless = None

    # ---- groups

    def _on_entry_of_part(self, part: Part, at: float, entry: Entry) -> None:
        """Handle the entry as if the part were the group's only outage."""
        name = str(entry["group"])
        incident = self._of_part.pop(part, None)
        has_ended = part.last == self._place
        if incident is not None and has_ended and incident in self._list_incidents_of_parts(name):
            return  # another part keeps the incident open
        if incident is not None:
            self._of_group[name] = incident
        elif name in self._of_group and self._of_group[name] in self._list_incidents_of_parts(name):
            del self._of_group[name]
        self._part = part
        if entry["code"] in _STATES:
            self._on_group_entry(name, at, entry)
        elif entry["code"] == SERVICE_WAITS:
            self._on_bad_start(name, at, entry)
        self._part = None
        incident = self._of_group.get(name)
        if incident is not None and name in incident.away:
            self._of_part[part] = incident

    def _list_incidents_of_parts(self, group: str) -> list[IncidentDraft]:
        return [incident for part, incident in self._of_part.items() if part.outage.group == group]

    def _find_outage(self, group: str) -> Outage | None:
        return self._part.outage if self._part else self._outages.find(group, self._place)

    def _on_group_entry(self, name: str, at: float, entry: Entry) -> None:
        cause = (
            entry_fields.entry_cause(entry) if entry["code"] not in entry_fields.HEALTH_CHECK_CODES else codes.NO_CAUSE
        )
        state = _state(entry, cause.code)
        entry = self._add_unregistered_owner(name, entry)
        was = str(entry.get("was", ""))
        reason = entry_fields.entry_reason(entry)
        if cause.code in codes.SHUTDOWNS and was:
            self._expected_until.setdefault(was, at + _SHUTDOWN_WINDOW_S)
        if name in self._shut_down:  # It was off, wherever the ledger had it.
            was = ""
            entry = {key: value for key, value in entry.items() if key != "was"}
            if entry["code"] in ("OFFLINE", "ASSIGNED", "TAKEOVER", "GROUP-ONLINE"):
                self._shut_down.remove(name)
        planned = entry["code"] == SERVICE_STOPS or self._is_planned(name, cause)
        incident = self._of_group.get(name)
        if incident is not None and name in incident.away:
            group = incident.groups[name]
            outage = self._count_outage(group)
            if _adds_nothing(entry, group, outage is not None and outage.last == self._place, incident.asked):
                return
            if state == SERVES and outage is not None and outage.last > self._place:
                if not entry.get("own"):  # It is online, but does not serve yet.
                    reason = group.why if group.code == SERVICE_WAITS else incident.group_causes.get(name, reason)
                    self._change(incident, name, STARTING if incident.asked else ILL, at, entry, reason)
                return
            if state == SERVES and entry.get(ALL_STOPPED) and not incident.asked:
                state = OFF
            elif state not in (SERVES, OFF) and not planned:
                self._mark_unplanned(incident, reason)
            elif state == OFF and "heard_s" in entry and outage is not None and not outage.is_planned:
                self._mark_unplanned(incident, reason)  # its owner was lost before it could follow the order
        elif _is_interrupted(state, was, str(entry["node"])):
            incident = self._incident_for(was, at, entry, planned, reason or str(entry["text"]))
        else:
            incident = None
        if incident is not None:
            if planned:
                incident.group_causes.setdefault(name, reason)
            elif state not in (SERVES, OFF) or name not in incident.away:
                incident.add_group_failure(find_origin(entry, at), reason or str(entry["text"]))
            self._change(incident, name, state, at, entry, reason)

    def _add_unregistered_owner(self, name: str, entry: Entry) -> Entry:
        """Return the entry with `was`, if its group leaves an owner that served before the ledger had it online."""
        is_leaving = "heard_s" in entry or entry["code"] in ("MOVE", "STOPPING")
        outage = self._find_outage(name) if is_leaving else None
        if outage is not None and outage.first == self._place and outage.source:
            return {"was": outage.source, **entry}
        return entry

    def _on_bad_start(self, name: str, at: float, entry: Entry) -> None:
        """Add to the group's last incident why its start has not restored the service. That may reopen it."""
        incident = self._of_group.get(name)
        if incident is None or not self._find_outage(name):
            return
        group = incident.groups[name]
        follows_start = group.state == STARTING or group.code == "GROUP-ONLINE"
        if group.is_settled or (follows_start and not incident.asked):
            state = STARTING if incident.asked else ILL
            self._change(incident, name, state, at, entry, entry_fields.entry_reason(entry))

    def _is_planned(self, name: str, cause: codes.Cause) -> bool:
        if cause.code in CONSEQUENCES and cause.group in self._of_group:
            first = self._of_group[cause.group]
            return first.asked and (not first.ended or first is self._of_group.get(name))
        if cause.code == codes.FAILBACK:  # A failback concludes the incident that took the group off its node.
            return name not in self._of_group or self._of_group[name].asked
        return cause.code in codes.PLANNED

    def _change(self, incident: IncidentDraft, name: str, state: str, at: float, entry: Entry, reason: str) -> None:
        group = incident.groups.setdefault(name, OutcomeDraft(name, str(entry.get("was", ""))))
        outage = self._count_outage(group)
        if not incident.entries and entry_fields.silent_s(entry):
            began = outage.began if outage else incident.began
            incident.began_at -= parse_timestamp(incident.began) - parse_timestamp(began)
            incident.began = began
        if incident.missing_votes and outage is not None:
            incident.begin_earlier(parse_timestamp(incident.began) - parse_timestamp(outage.began))
        group.change_state(state, entry, reason)
        (incident.away.discard if group.is_settled else incident.away.add)(name)
        self._of_group[name] = incident
        self._add(incident, at, entry)

    def _has_lasting_outage(self, group: str) -> bool:
        outage = self._find_outage(group)
        return outage is not None and outage.last > self._place

    def _count_outage(self, group: OutcomeDraft) -> Outage | None:
        """Return the group's outage at the current entry. It counts for the first incident that meets it."""
        outage = self._find_outage(group.name)
        if outage is not None and outage not in self._counted:
            self._counted.add(outage)
            group.outages.append(outage)
        return outage

    def _forget_checks(self, node: str, at: float, entry: Entry) -> None:
        """Mark the unhealthy groups of a new coordinator as recovered, unless their outages last."""
        for name, incident in list(self._of_group.items()):
            group = incident.groups[name]
            is_unhealthy_here = group.node == node and group.code in entry_fields.HEALTH_CHECK_CODES
            if is_unhealthy_here and not group.is_settled and not self._has_lasting_outage(name):
                self._change(incident, name, SERVES, at, entry, "")

    # ---- incidents

    def _incident_for(self, node: str, at: float, entry: Entry, planned: bool, cause: str) -> IncidentDraft:
        """Return the incident to which a new failure or planned work on `node` belongs, opening one if necessary."""
        if planned:
            last = self._planned
            if last is None or last.ended or not last.asked or at - last.active_at > CORRELATION_WINDOW_S:
                last = self._planned = self._open(at, entry, True, cause)
                # A failure after an operator's action is a separate incident.
                self._recent = [draft for draft in self._recent if draft.own or not draft.ended]
            return last
        without_quorum = self._find_quorum_incident(at, entry)
        if without_quorum is not None:
            return without_quorum
        with_node = self._lost.get(node)
        for known in (with_node, self._leaderless):
            if known is not None and (known.leaderless or at - known.active_at <= CORRELATION_WINDOW_S):
                self._mark_unplanned(known, cause)
                return known
        self._recent = [draft for draft in self._recent if at - draft.active_at <= CORRELATION_WINDOW_S]
        origin = find_origin(entry, at)
        contained = [incident for part, incident in self._of_part.items() if not part.has_move]
        for known in reversed(self._recent):
            if known in contained and origin.kind not in (CHECK, METHOD):
                continue  # a failure of the node or the whole group does not join one application's incident
            if entry["code"] == "NO-LEADER" or known.is_continued_by(origin):
                return known
        return self._open(at, entry, False, cause)

    def _open(self, at: float, entry: Entry, asked: bool, cause: str) -> IncidentDraft:
        incident = IncidentDraft(self._place, at, entry, self._allocate_id(entry), asked, cause)
        self.incidents.append(incident)
        return incident

    def _allocate_id(self, entry: Entry) -> str:
        name = f"{entry.get('ledger', len(self.incidents) + 1)}" + (f"-{entry['node']}" if entry.get("own") else "")
        return self._ids.allocate(name, entry)

    def _add(self, incident: IncidentDraft, at: float, entry: Entry) -> None:
        if incident.own and not entry.get("own"):
            incident.own = False
            # The leader may have reported the incident before the node's own entries arrived. The ID that it used must
            # stay.
            if not incident.missing_votes and entry.get("seen", _NEVER) < incident.entries[0].get("order", 0):
                incident.id = self._allocate_id(entry)
        if not incident.asked and incident not in self._recent:
            self._recent.append(incident)
        incident.entries.append(entry)
        incident.update_end(at, entry)

    @staticmethod
    def _mark_unplanned(incident: IncidentDraft, cause: str) -> None:
        """Turn planned work into an unplanned incident with this cause."""
        if incident.asked:
            incident.asked = False
            incident.cause = cause


def _adds_nothing(entry: Entry, group: OutcomeDraft, ends_outage: bool, is_planned: bool) -> bool:
    """Return whether an owner's entry about a group that is already unavailable leaves its incident as it is."""
    code = entry["code"]
    if code in (SERVICE_STOPS, SERVICE_UP):
        return not ends_outage
    if code == SERVICE_DOWN:
        # No other entry says why clients cannot work, because no recovery follows.
        is_diagnosis = "unavailable" in entry.get("fields", {}) and group.state in (ILL, STARTING)
        return not (is_planned or is_diagnosis)
    # A move supersedes a health check on the former owner.
    return code in entry_fields.HEALTH_CHECK_CODES and group.state != ILL and group.code != SERVICE_STOPS


def _state(entry: Entry, cause: str) -> str:
    state = _STATES[entry["code"]]
    if state != DOWN:
        return state
    if entry.get("planned") or cause in codes.WANTED_OFFLINE:
        return OFF
    return NOWHERE if cause in codes.UNPLACED else DOWN


def _is_interrupted(state: str, was: str, node: str) -> bool:
    """Return whether this change of a group that was available or offline means downtime."""
    if state == SERVES:
        return was not in ("", node)
    return bool(was) or state in (NOWHERE, BLOCKED, ILL)
