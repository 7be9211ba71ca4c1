"""Reconstructs a group's failovers and switchovers, phase by phase, from history and journal entries. Pure.

Every node's history has the leader's decisions. The owner's journal shows how the owner carried them out.
"""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, NamedTuple

from sundog.core.cause import codes
from sundog.incident import entry_fields, timestamps
from sundog.incident.outage_record import Outage, OutageIndex, find_outages
from sundog.messages import msg

NOTICED = "noticed"
STOPPED = "stopped"
PASSED_ON = "passed on"
STARTED = "started"
ANSWERED = "first answer"
PHASE_KINDS = (NOTICED, STOPPED, PASSED_ON, STARTED, ANSWERED)
#: A node's failure explains a group's start on another node for at most this many seconds.
_RECENT_S = 600.0
#: The clocks of two nodes may differ by this much when the steps of one are matched with a phase of the other.
_SKEW_S = 5.0
#: The codes that are only in the owner's journal, and not in the cluster history.
OWNER_CODES = frozenset(
    (
        "GROUP-STOPPING",
        "GROUP-STOPPED",
        "GROUP-STARTING",
        "GROUP-ONLINE",
        "GROUP-KEPT",
        "RESOURCE-ILL",
        "RESOURCE-WELL",
        "GROUP-ANSWERS",
    )
)

Entry = Mapping[str, Any]


class TimelineStep(NamedTuple):
    """One step within a phase, such as the start of a resource. Times are in seconds since 1970."""

    text: str
    begin: float
    end: float

    @property
    def took_s(self) -> float:
        return self.end - self.begin


class TimelinePhase(NamedTuple):
    kind: str
    text: str
    begin: float
    end: float
    steps: tuple[TimelineStep, ...] = ()
    node: str = ""  # of a stop or start. It is not in `GroupMove.plain`

    def shifted(self, by_s: float) -> "TimelinePhase":
        return TimelinePhase(
            self.kind,
            self.text,
            self.begin + by_s,
            self.end + by_s,
            tuple(TimelineStep(step.text, step.begin + by_s, step.end + by_s) for step in self.steps),
            self.node,
        )

    @property
    def took_s(self) -> float:
        return self.end - self.begin


class GroupMove(NamedTuple):
    """One failover, switchover, start or stop of a group.

    `source` is empty if the group was offline before, and `target` if it is offline afterwards. `away_s` is the
    downtime of the outage (outage_record.py) whose last move this is, or None if there is none or it is unknown.
    """

    source: str
    target: str
    why: str
    phases: tuple[TimelinePhase, ...]
    away_s: float | None
    at_least: bool = False

    def lasted(self, kind: str) -> float | None:
        found = [phase.took_s for phase in self.phases if phase.kind == kind]
        return sum(found) if found else None

    def plain(self) -> dict[str, Any]:
        """Return the move as `--json` prints it."""
        begin = self.phases[0].begin

        def span(timed: Any) -> dict[str, Any]:
            return {"text": timed.text, "at_s": round(timed.begin - begin, 3), "took_s": round(timed.took_s, 3)}

        return {
            "begin": begin,
            "from": self.source or None,
            "to": self.target or None,
            "why": self.why,
            "away_s": None if self.away_s is None else round(self.away_s, 3),
            "at_least": self.at_least,
            "phases": [
                {"kind": phase.kind, **span(phase), "steps": [span(step) for step in phase.steps]}
                for phase in self.phases
            ],
        }


def from_plain(data: Mapping[str, Any]) -> GroupMove:
    """Rebuild a move from the result of `GroupMove.plain`."""

    def span(timed: Mapping[str, Any]) -> TimelineStep:
        return TimelineStep(
            timed["text"], data["begin"] + timed["at_s"], data["begin"] + timed["at_s"] + timed["took_s"]
        )

    phases = tuple(
        TimelinePhase(phase["kind"], *span(phase), tuple(map(span, phase["steps"]))) for phase in data["phases"]
    )
    return GroupMove(
        data["from"] or "", data["to"] or "", data["why"], phases, data["away_s"], data.get("at_least", False)
    )


def with_steps(move: GroupMove, node_entries: Sequence[Entry]) -> GroupMove:
    """Add the steps that other nodes logged.

    The phases keep this node's times, so the clocks need not agree exactly. A start that has failed has logged no
    steps, and must not get those of the start after it.
    """
    last_start = next((phase for phase in reversed(move.phases) if phase.kind == STARTED and move.target), None)

    def filled(phase: TimelinePhase) -> TimelinePhase:
        code = {STARTED: "GROUP-ONLINE", STOPPED: "GROUP-STOPPED"}.get(phase.kind)
        node = phase.node or (move.target if phase.kind == STARTED else move.source)
        near = [
            (abs(entry_seconds(node_entry) - phase.end), node_entry)
            for node_entry in node_entries
            if node_entry["code"] == code and node_entry.get("steps") and node_entry["node"] == node
        ]
        if phase.steps or not near or (phase.kind == STARTED and phase is not last_start):
            return phase
        off_s, entry = min(near, key=lambda pair: pair[0])
        return phase._replace(steps=parse_steps(phase.end, entry)) if off_s < _SKEW_S else phase

    return move._replace(phases=tuple(map(filled, move.phases)))


def with_handover(move: GroupMove, node_entries: Sequence[Entry]) -> GroupMove:
    """End the stop when the old owner's journal does, if its clock agrees. The rest of that phase is the handover."""
    phases: list[TimelinePhase] = []
    for phase in move.phases:
        stopped = (
            [
                at
                for entry in node_entries
                if entry["code"] == "GROUP-STOPPED"
                and entry["node"] == (phase.node or move.source)
                and phase.begin < (at := entry_seconds(entry)) < phase.end
            ]
            if phase.kind == STOPPED and move.target
            else []
        )
        if stopped:
            phases += [
                phase._replace(end=stopped[-1]),
                TimelinePhase(PASSED_ON, msg("handover"), stopped[-1], phase.end),
            ]
        elif phases and phases[-1].kind == phase.kind == PASSED_ON:
            phases[-1] = phases[-1]._replace(end=phase.end)
        else:
            phases.append(phase)
    return move._replace(phases=tuple(phases))


def with_first_checks(group_moves: Sequence[GroupMove], entries: Iterable[Entry]) -> list[GroupMove]:
    """Append to each move the time until its monitors first passed. `entries` are the group's entries from any node."""
    answered = list(group_moves)
    for entry in entries:
        waits = parse_steps(0.0, entry) if entry["code"] == "GROUP-ANSWERS" else ()
        if not waits:
            continue
        took_s = -waits[0].begin
        online_at = entry_seconds(entry) - took_s
        off_s, at = min(
            (
                (abs(move.phases[-1].end - online_at), at)
                for at, move in enumerate(group_moves)
                if move.target == entry["node"]
            ),
            default=(_SKEW_S, 0),
        )
        if off_s < _SKEW_S:
            begin = group_moves[at].phases[-1].end
            phase = TimelinePhase(
                ANSWERED, msg("first answer"), begin, begin + took_s, parse_steps(begin + took_s, entry)
            )
            answered[at] = group_moves[at]._replace(phases=(*group_moves[at].phases, phase))
    return answered


def find_moves(entries: Iterable[Entry], group: str, outages: Sequence[Outage] | None = None) -> list[GroupMove]:
    """Return the completed moves since the group was last created, oldest first.

    `outages` are those of the same entries, if the caller has them.
    """
    entries = list(entries)
    index = OutageIndex(find_outages(entries, 0.0) if outages is None else outages)
    reader = _MoveBuilder()
    stopwatch = timestamps.Stopwatch()
    for position, entry in enumerate(entries):
        at = stopwatch.read(entry)
        if entry["code"] == "RESOURCE-ILL" and entry.get("metered") and outages and not index.find(group, position):
            continue  # the failure of an application that was down before the move, and did not cause it
        if entry.get("group") == group or entry.get("code") == "NODE-DOWN":
            reader.read(position, at, entry)
            if entry.get("code") == entry_fields.SERVICE_UP:
                reader.note_service(at, index.find(group, position))
    # The owner may report that the group serves before the ledger has it online.
    found = [index.find(group, last) or index.find(group, before) for _, before, last in reader.moves]
    moves: list[GroupMove] = []
    for (move, _, _), previous, outage, following in zip(reader.moves, [None, *found], found, [*found[1:], None]):
        if outage and outage == previous and not (moves[-1].target or move.source):
            move = _join_stop_and_start(moves.pop(), move)
        elif outage and not move.source:
            move = move._replace(source=outage.source)
        moves.append(_with_outage(move, outage) if outage and outage != following else move)
    return moves


def _join_stop_and_start(stop: GroupMove, start: GroupMove) -> GroupMove:
    """Return one move for a group that had no node for a part of its outage, as during a replica's final round."""
    started_at = start.phases[0].begin
    # The time of day may have been set back in between.
    phases = [phase.shifted(min(started_at - stop.phases[-1].end, 0.0)) for phase in stop.phases]
    handover = TimelinePhase(PASSED_ON, msg("handover"), phases[-1].end, started_at)
    return stop._replace(target=start.target, phases=(*phases, handover, *start.phases))


def _with_outage(move: GroupMove, outage: Outage) -> GroupMove:
    """Add the downtime. An owner that reboots quickly is never declared down, so only the outage has that phase."""
    phases = move.phases
    began = timestamps.parse_timestamp(outage.began)
    lacks_beginning = move.source and move.source == outage.source and phases[0].kind == STARTED
    # The time of day may have been set meanwhile, but the downtime is from a monotonic clock.
    if lacks_beginning and 0 < round(phases[0].begin - began, 2) <= outage.downtime_s:
        phases = (
            TimelinePhase(NOTICED, msg("no service on {source}", source=move.source), began, phases[0].begin),
            *phases,
        )
    return move._replace(phases=phases, away_s=outage.known_s, at_least=outage.is_lower_bound)


class _MoveBuilder:
    """Builds moves from entries. Each entry ends the open phase, and may begin the next."""

    def __init__(self) -> None:
        self.moves: list[tuple[GroupMove, int, int]] = []  # with the positions at which its last phase began and ended
        self._position = self._phase_position = 0
        self._phases: list[TimelinePhase] = []
        self._why = self._source = self._owner = ""
        self._silent: dict[str, tuple[float, float]] = {}  # node -> its last heartbeat, and when it was declared down
        self._released: dict[str, tuple[float, float]] = {}  # the same for an owner whose group awaits a new one
        self._unhealthy_step: TimelineStep | None = None
        self._starts_on = ""
        self._served: tuple[float, int] | None = None  # time and position: the open start ended an outage
        self._is_removed = False
        self._to_wall_s = 0.0  # from the stopwatch to the time of day, at the last entry

    def read(self, position: int, at: float, entry: Entry) -> None:
        self._position = position
        handler = _HANDLERS.get(str(entry.get("code")))
        if handler is None:
            return
        self._to_wall_s = entry_seconds(entry) - at
        if entry.get("group") and entry["code"] not in entry_fields.HEALTH_CHECK_CODES:
            self._follow_existence(entry_fields.entry_cause(entry).code)
        if "heard_s" in entry:  # the owner is lost
            self._finish_served_start()
        if not self._phases and entry.get("was"):
            self._owner = str(entry["was"])
        handler(self, at, str(entry.get("node") or ""), entry)
        if entry.get("late"):  # this node learned of the move after its end, so the duration is unknown
            self._phases = []
            self._silent = {}

    def note_service(self, at: float, outage: Outage | None) -> None:
        """Remember the entry just read, if the new owner ended the outage with it."""
        if outage and outage.last == self._position and outage.target == self._starts_on:
            self._served = self._served or (at, self._position)

    def _finish_served_start(self) -> None:
        """Complete a move whose group has served, although the ledger never had it online."""
        if self._served and self._is_in_phase(STARTED):
            at, position = self._served
            self._close(at)
            self._finish(position, self._starts_on)

    def _follow_existence(self, cause: str) -> None:
        """Forget the moves of a removed group when a new group is created under its name."""
        if not self._phases and cause != codes.REMOVED and self._is_removed:
            self.moves = []
            self._owner = ""
            self._silent = {}
        self._is_removed = cause == codes.REMOVED

    def _open(self, kind: str, text: str, at: float, reason: str = "", node: str = "") -> None:
        self._close(at)
        if not self._phases:
            self._why, self._source = reason, self._owner
        self._phase_position = self._position
        self._served = None
        self._phases.append(TimelinePhase(kind, text, at, at, node=node))

    def _close(self, at: float, entry: Entry | None = None) -> None:
        if self._phases:
            self._phases[-1] = self._phases[-1]._replace(
                end=max(at, self._phases[-1].begin), steps=parse_steps(at, entry)
            )

    def _is_in_phase(self, kind: str) -> bool:
        return bool(self._phases) and self._phases[-1].kind == kind

    def _finish(self, position: int, target: str) -> None:
        """Complete the move, if one is open.

        The leader reports a group as online after its owner has already done so.
        """
        if self._phases:
            phases = tuple(phase.shifted(self._to_wall_s) for phase in self._phases)
            self.moves.append(
                (GroupMove(self._source, target, self._why, phases, None), self._phase_position, position)
            )
        self._phases = []
        self._unhealthy_step = None
        self._silent = {}
        self._released = {}
        self._owner = target

    # ---- entry handlers, which get the time, the entry's node and the entry

    def on_node_down(self, at: float, node: str, entry: Entry) -> None:
        self._silent.pop(node, None)  # the latest comes last
        self._silent[node] = at - entry_fields.silent_s(entry), at

    def on_unhealthy(self, at: float, node: str, entry: Entry) -> None:
        if self._unhealthy_step is None:
            self._unhealthy_step = TimelineStep(
                msg("unhealthy on {node}", node=node), at - entry_fields.silent_s(entry), at
            )

    def on_healthy(self, at: float, node: str, entry: Entry) -> None:
        self._unhealthy_step = None

    def on_stopping(self, at: float, node: str, entry: Entry) -> None:
        """Handle the leader's decision to stop the group, or the start of the stop on its owner."""
        if "heard_s" in entry:
            return  # a lost owner carries out no stop
        self._finish_served_start()
        if self._unhealthy_step is not None and not self._phases:
            self._open(NOTICED, self._unhealthy_step.text, self._unhealthy_step.begin, entry_fields.entry_reason(entry))
        if not self._is_in_phase(STOPPED):
            self._open(STOPPED, msg("stops on {node}", node=node), at, entry_fields.entry_reason(entry), node)
        self._source = self._source or node

    def on_stopped(self, at: float, node: str, entry: Entry) -> None:
        if self._is_in_phase(STOPPED):
            self._close(at, entry)
            self._phases.append(TimelinePhase(PASSED_ON, msg("handover"), at, at))

    def on_assigned(self, at: float, node: str, entry: Entry) -> None:
        """Handle the leader's assignment of the group to a node."""
        if self._is_in_phase(STARTED) and self._starts_on == node:
            return  # several journals report the same start
        if entry_fields.entry_cause(entry).code == codes.FIRST_START and not self._phases:
            self.moves = []
            self._owner = ""
        if self._released and node not in self._released and entry["code"] == "TAKEOVER" and not self._phases:
            self._silent.update(self._released)
            [self._owner] = self._released
        gone = self._owner
        if not gone and entry["code"] == "TAKEOVER" and not self.moves and "ledger" not in entry:
            gone = next(reversed(self._silent), "")  # a journal may begin after the group's last start
        if gone in self._silent and not self._phases and at - self._silent[gone][1] < _RECENT_S:
            heard_at, given_up_at = self._silent[gone]
            self._owner = gone
            self._open(NOTICED, msg("no heartbeat from {node}", node=gone), heard_at, entry_fields.entry_reason(entry))
            self._open(PASSED_ON, msg("failover from {node}", node=gone), given_up_at)
        self.on_starting(at, node, entry)

    def on_starting(self, at: float, node: str, entry: Entry) -> None:
        """Handle the beginning of the start on the new owner."""
        if self._is_in_phase(STARTED) and self._starts_on == node:
            self._phases.pop()
        self._starts_on = node
        self._open(STARTED, msg("starts on {node}", node=node), at, entry_fields.entry_reason(entry), node)

    def on_online(self, at: float, node: str, entry: Entry) -> None:
        self._close(at, entry)
        self._finish(self._position, node)

    def on_online_unhealthy(self, at: float, node: str, entry: Entry) -> None:
        """The ledger may register a start together with the first failed check."""
        if self._is_in_phase(STARTED) and self._starts_on == node:
            self.on_online(at, node, entry)

    def on_offline(self, at: float, node: str, entry: Entry) -> None:
        released = {}
        is_proven_down = entry_fields.entry_cause(entry).code in codes.PROVEN_DOWN
        if self._owner in self._silent and not self._phases and is_proven_down:
            # A new leader may have the proof before it knows which nodes are ready for the group.
            released = {self._owner: self._silent[self._owner]}
        if self._is_in_phase(PASSED_ON) and len(self._phases) > 1:
            self._phases.pop()
        else:
            self._close(at)
        self._finish(self._position, "")
        self._released = released

    def on_stop_aborted(self, at: float, node: str, entry: Entry) -> None:
        """Discard the open phases, because an aborted stop is not a move."""
        self._phases = []
        self._owner = node


_HANDLERS = {
    "NODE-DOWN": _MoveBuilder.on_node_down,
    "RESOURCE-ILL": _MoveBuilder.on_unhealthy,
    "RESOURCE-WELL": _MoveBuilder.on_healthy,
    "GROUP-WELL": _MoveBuilder.on_healthy,
    entry_fields.SERVICE_UP: _MoveBuilder.on_healthy,
    "MOVE": _MoveBuilder.on_stopping,
    "STOPPING": _MoveBuilder.on_stopping,
    "GROUP-STOPPING": _MoveBuilder.on_stopping,
    "GROUP-STOPPED": _MoveBuilder.on_stopped,
    "ASSIGNED": _MoveBuilder.on_assigned,
    "TAKEOVER": _MoveBuilder.on_assigned,
    "GROUP-STARTING": _MoveBuilder.on_starting,
    "GROUP-ONLINE": _MoveBuilder.on_online,
    "GROUP-ILL": _MoveBuilder.on_online_unhealthy,
    "OFFLINE": _MoveBuilder.on_offline,
    "SUSPENDED-DOWN": _MoveBuilder.on_offline,
    "STAYS": _MoveBuilder.on_stop_aborted,
    "GROUP-KEPT": _MoveBuilder.on_stop_aborted,
}


def entry_seconds(entry: Entry) -> float:
    """Return the entry's time in seconds since 1970."""
    return timestamps.parse_timestamp(str(entry["time"]))


def _describe_step(key: str) -> str:
    """Return the text for a stored key of `steps`. The name of a resource's type is not translated."""
    kind, _, name = key.partition(" ")
    if kind == "starting":
        return msg("{step} (still starting)", step=name)
    return msg("monitor {monitor}", monitor=name) if kind == "monitor" else key


def parse_steps(at: float, entry: Entry | None) -> tuple[TimelineStep, ...]:
    """Return the steps of an entry, ordered by their start.

    The field `steps` maps a name such as "zpool data" to the seconds before the entry at which the step began and
    ended.
    """
    recorded = (entry or {}).get("steps")
    if not isinstance(recorded, dict):
        return ()
    return tuple(
        sorted(
            (
                TimelineStep(_describe_step(str(name)), at - began, at - ended)
                for name, (began, ended) in recorded.items()
            ),
            key=lambda step: step.begin,
        )
    )
