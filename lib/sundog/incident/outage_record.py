"""Folds the cluster history into the outages of each group. Pure. Nothing else computes a downtime.

docs/reference/alerts.md defines downtime. The ledger's records say what was ordered, and the owner's records say what
happened (daemon/service_evidence.py), so the owner's take precedence. A history without them, such as that of an
earlier release, gives outages from the ledger and the health checks alone.

Instants (`at`) are on the scale of `timestamps.Stopwatch`.
"""

from bisect import bisect_left
from typing import Any, Iterator, NamedTuple, Optional, Sequence

from sundog.core.cause import codes
from sundog.incident import entry_fields
from sundog.incident.entry_fields import SERVICE_DOWN, SERVICE_STOPS, SERVICE_UP, SERVICE_WAITS, Entry
from sundog.incident.history_files import History
from sundog.incident.history_merge import CONSEQUENCES, find_superseded
from sundog.incident.owner_losses import Beginning, OwnerLosses
from sundog.incident.quorum_losses import TimedRecord, find_quorum_losses
from sundog.incident.timestamps import Stopwatch, format_timestamp, parse_timestamp

#: A start that waits for a node is an outage only if it waits this long, by when an alert may have reported it.
REPORTED_AFTER_S = 55.0
#: Checks begin within this time after a start, and an outage that has ended is not yet reported within it.
_AT_ONCE_S = 1.0
_NEVER = float("-inf")
#: The codes that begin with GROUP-ST, and GROUP-KEPT, occur only in journals. The first release kept no history.
_STOP_ORDERS = ("MOVE", "STOPPING", "GROUP-STOPPING")
_ABORTED_STOPS = ("STAYS", "GROUP-KEPT")
_STARTS = ("ASSIGNED", "TAKEOVER", "GROUP-STARTING")
_NOT_RUNNING = ("OFFLINE", "SUSPENDED-DOWN", "WAITS-FOR-FENCE", "BLOCKED")
_FAILURES = (
    *(codes.FAILED, codes.FAILOVER, codes.FINAL_RESET, codes.STOP_FAILED, codes.STOP_FAILED_RESET),
    *(codes.NODE_SILENT, codes.NODE_OFF, codes.NODE_BARRED, codes.NODE_RESET, codes.NODE_REBOOTED),
)


class Outage(NamedTuple):
    """One period in which a group did not serve. Times are in UTC."""

    group: str
    began: str
    ended: str  # "" while it lasts
    downtime_s: float  # up to now while it lasts
    is_lower_bound: bool = False  # no node saw its beginning, or its end
    is_planned: bool = False
    failovers: int = 0
    source: str = ""  # the node that served before
    target: str = ""  # the node that serves afterwards; "" while it lasts, or if the group was taken offline
    failed_checks: frozenset[str] = frozenset()  # these must pass before it ends
    awaits_owner: bool = False  # it lasts until the owner reports that the group serves
    first: int = 0  # the positions of its first and last record in the history
    last: int = 0
    is_presumed: bool = False  # only a node without quorum reports it so far
    failure: Optional[codes.Cause] = None  # the latest failure of the group or its owner, while it lasts

    @property
    def known_s(self) -> Optional[float]:
        """The downtime, or None if no node saw any of it."""
        return None if self.is_lower_bound and not self.downtime_s else self.downtime_s

    def to_plain(self) -> dict[str, Any]:
        return {
            "began": self.began,
            "ended": self.ended or None,
            "away_s": self.downtime_s,
            "at_least": self.is_lower_bound,
            "planned": self.is_planned,
        }


def find_outages(history: Sequence[Entry], now: float) -> list[Outage]:
    """Return the outages of all groups, the oldest first. `now` is in seconds since 1970."""
    stopwatch = Stopwatch()
    losses = OwnerLosses()
    groups: dict[str, _GroupState] = {}
    steps = list(_read_steps(history, stopwatch))
    for step in steps:
        entry = step.entry
        losses.add_entry(step.at, entry)
        if entry.get("group"):
            names = [entry["group"]]
        else:
            names = list(groups) if entry["code"] in ("ADOPTED", "NODE-LEAVES") else []
        for name in names:
            if name not in groups:
                groups[name] = _GroupState(name, losses, groups)
            groups[name].advance(step, stopwatch.doubts_s.get(entry_fields.clock_id(entry), 0.0))
    now_at = stopwatch.now(now, history.now if isinstance(history, History) else None)
    found = [outage for group in groups.values() for outage in group.outages(now_at, len(history))]
    for loss in find_quorum_losses(steps)[-1:]:
        for name, (owner, report) in loss.find_stopped_groups(now_at).items():
            group = groups.get(name) or _GroupState(name, losses, groups)
            found += group.presume_outage(owner, report, now_at, len(history))
    groups.clear()  # each group refers to all, which would keep the history until the next garbage collection
    return sorted(found, key=lambda outage: outage.first)


class OutageIndex:
    """Finds the outage to which a record of the history belongs."""

    def __init__(self, outages: Sequence[Outage]) -> None:
        self._outages = sorted(outages, key=lambda outage: (outage.group, outage.last))
        self._ends = [(outage.group, outage.last) for outage in self._outages]

    def find(self, group: str, position: int) -> Optional[Outage]:
        index = bisect_left(self._ends, (group, position))
        candidates = self._outages[index : index + 1]
        return next((one for one in candidates if one.group == group and one.first <= position), None)


class _Step(TimedRecord):
    def timestamp(self, at: float) -> str:
        """Return the time of day of another instant, by this entry's clock."""
        return format_timestamp(round(parse_timestamp(self.entry["time"]) + at - self.at, 3))


def _read_steps(history: Sequence[Entry], stopwatch: Stopwatch) -> Iterator[_Step]:
    """Yield the records with their instants, but not what the other side did after a forced quorum."""
    superseded = find_superseded(history)
    decision: Optional[_Step] = None
    for position, entry in enumerate(history):
        if position in superseded:
            continue
        step = _Step(position, stopwatch.read(entry), entry)
        if not entry.get("own"):
            decision = step
        elif decision and "ledger_s" in entry and entry_fields.clock_id(entry) != entry_fields.clock_id(decision.entry):
            step = step._replace(at=decision.at + entry["ledger_s"])  # its writer has yet to get the leader's clock
        yield step


def _is_recovery(entry: Entry) -> bool:
    """Return whether a record of the shared history reacts to a failure that has an earlier record."""
    return "by" in entry and (entry["code"] == "RESTARTING" or entry_fields.entry_cause(entry).code == codes.FAILOVER)


class _OpenOutage:
    def __init__(self, step: _Step, beginning: Beginning, source: str) -> None:
        self.first = step
        self.beginning = beginning
        self.seen_at = step.at  # the latest evidence that the group was down
        self.source = self.node = source
        self.moves = 0
        self.is_planned = True
        self.is_only_ordered = False  # a stop is ordered, and nothing is known to have stopped
        self.is_only_silent = False  # the owner is not heard, and may still serve
        self.is_local = True  # the ledger still has the group online
        self.awaits_owner = False
        self.failure: Optional[codes.Cause] = None
        self.failed_checks: dict[str, float] = {}  # with the `order` of the record that reported each


class _GroupState:
    """The state machine of one group. It serves on `_node`, or has an open outage, or else is offline on purpose."""

    def __init__(self, name: str, losses: OwnerLosses, groups: "dict[str, _GroupState]") -> None:
        self._name = name
        self._losses = losses
        self._groups = groups
        self._closed: list[Outage] = []
        self._open: Optional[_OpenOutage] = None
        self._ended: Optional[_OpenOutage] = None  # the outage that ended at `_served_at`, with the group online
        self._unbounded: Optional[Outage] = None  # its figures, before its unverified end made them a lower bound
        self._node = ""
        self._served_at = _NEVER
        self._clock = ""  # of its latest record
        self._code = ""  # of its latest change in the ledger
        self._changed = -1  # the position of that change
        self._has_owner_reported = False  # since the group was last assigned
        self._is_shut_down = False  # it has stopped without the ledger's knowledge

    def outages(self, now_at: float, end: int) -> list[Outage]:
        outage = self._open
        if outage is None or (outage.is_only_ordered and outage.is_planned):
            return self._closed
        found = self._describe(outage, now_at, end)
        return [*self._closed, found._replace(failure=outage.failure, awaits_owner=outage.awaits_owner)]

    def presume_outage(self, owner: str, report: TimedRecord, now_at: float, end: int) -> list[Outage]:
        """Return the outage that a node without quorum reports, unless there is better evidence."""
        is_counted = any(not outage.ended for outage in self.outages(now_at, end)[-1:])
        if is_counted or self._is_shut_down or self._changed > report.position:
            return []
        beginning = self._losses.find_last_heard(owner) or Beginning(report.began_at, True)
        outage = _OpenOutage(_Step(*report), beginning._replace(at=max(beginning.at, self._served_at)), owner)
        return [self._describe(outage, now_at, end)._replace(is_planned=False, is_presumed=True)]

    def advance(self, step: _Step, doubt_s: float) -> None:
        """Follow a record. Its distance from those on an earlier clock may be wrong by `doubt_s`."""
        known_s = None if self._open is None else self._open.seen_at - self._open.beginning.at
        entry = step.entry
        code = entry["code"]
        if code in (SERVICE_DOWN, SERVICE_STOPS):
            self._on_service_down(step)
        elif code == SERVICE_WAITS:
            self._on_service_waits(step)
        elif code == SERVICE_UP:
            self._on_service_up(step)
        elif code in ("RESOURCE-ILL", "RESTARTING", "GROUP-ILL"):
            self._on_unhealthy(step)
        elif code in ("RESOURCE-WELL", "GROUP-WELL", "ADOPTED"):
            self._on_healthy(step)
        elif code == "NODE-LEAVES":
            self._on_shutdown(step)
        elif code in _STOP_ORDERS:
            self._on_stop_order(step)
        elif code in _ABORTED_STOPS:
            self._on_aborted_stop(step)
        elif code in _STARTS or code in _NOT_RUNNING:
            self._on_not_running(step)
        elif code == "GROUP-ONLINE":
            self._on_online(step)
        if self._open is not None and code != "GROUP-ONLINE":
            cause = entry_fields.entry_cause(entry)
            if code == SERVICE_DOWN or cause.code in _FAILURES:
                self._open.failure = cause
        if entry.get("group") and not entry.get("own"):
            if doubt_s and self._clock != entry_fields.clock_id(entry) and (known_s is not None or entry.get("unseen")):
                self._deduct_doubt(step, doubt_s, known_s or 0.0)
            self._clock = entry_fields.clock_id(entry)
            self._code = code
            self._changed = step.position

    def _deduct_doubt(self, step: _Step, doubt_s: float, known_s: float) -> None:
        """Make a lower bound of an outage that began on an earlier clock, where it had lasted for `known_s`."""
        outage = self._open
        if outage is not None:
            least_s = max(known_s, self._losses.find_least_absence_s(outage.node, step.entry))
            latest_at = max(outage.beginning.at, self._losses.find_lease_end(outage.node)) + doubt_s
            outage.beginning = Beginning(min(latest_at, step.at - least_s), True)

    # ---- what the owner has seen

    def _on_service_down(self, step: _Step) -> None:
        entry = step.entry
        outage = self._begin(step, Beginning(step.at - entry_fields.silent_s(entry), bool(entry.get("unseen"))))
        if not entry.get("fields", {}).get("waits_for"):
            outage.is_planned = outage.is_planned and entry["code"] == SERVICE_STOPS
        elif outage.is_local and not outage.awaits_owner:
            outage.is_planned = True  # only the check's own record came before, which does not know of the work
        self._await_owner(outage, entry)

    def _on_service_waits(self, step: _Step) -> None:
        """Continue the outage that a start seemed to have ended. If that may have been reported, begin another."""
        ended = self._ended
        started_at = step.at - entry_fields.silent_s(step.entry)
        if self._open is None and ended is not None and started_at < self._served_at + _AT_ONCE_S:
            if step.at < self._served_at + _AT_ONCE_S:
                self._closed.pop()
                self._open = ended
                self._served_at = ended.beginning.at
            else:
                self._begin(step, Beginning(self._served_at)).is_planned = ended.is_planned
        if self._open is not None and not self._open.is_only_ordered:
            self._await_owner(self._open, step.entry)

    def _await_owner(self, outage: _OpenOutage, entry: Entry) -> None:
        outage.awaits_owner = self._has_owner_reported = True
        for check in entry_fields.names_in(entry, "checks"):
            outage.failed_checks.setdefault(check, entry.get("order", 0))

    def _on_service_up(self, step: _Step) -> None:
        self._has_owner_reported = True
        outage = self._open
        passed = set(entry_fields.names_in(step.entry, "checks"))
        is_over = outage is not None and not outage.is_only_ordered and passed.issuperset(outage.failed_checks)
        was_offline = outage is None and not self._node and self._code in _STARTS
        if is_over or was_offline:
            self._end(step, step.entry["node"], entry_fields.silent_s(step.entry))
        started_at = step.at - entry_fields.silent_s(step.entry)
        is_same_start = started_at < self._served_at + _AT_ONCE_S
        if step.entry.get("unseen") and self._open is None and self._ended is not None and is_same_start:
            # No check has confirmed its end, and the ledger may have registered the start late.
            last = self._closed[-1]
            known_s = min(last.downtime_s, round(max(started_at - self._ended.beginning.at, 0.0), 3))
            self._unbounded = self._unbounded or last
            self._closed[-1] = last._replace(downtime_s=known_s, is_lower_bound=True)

    def _on_unhealthy(self, step: _Step) -> None:
        if not self._has_owner_reported:
            self._begin(step, Beginning(step.at - entry_fields.silent_s(step.entry))).is_planned = False

    def _on_healthy(self, step: _Step) -> None:
        """End an outage that has no better evidence. A new coordinator of an earlier release reports it again."""
        outage = self._open
        if outage is None or outage.awaits_owner or not outage.is_local:
            return
        if step.entry["code"] != "ADOPTED" or (step.entry["node"] == outage.node and self._code != "GROUP-ILL"):
            self._end(step, step.entry["node"])

    def _on_shutdown(self, step: _Step) -> None:
        """Handle a clean shutdown. After the last node's, a group that waited for a node is off on purpose."""
        is_waiting = self._open is not None and self._open.is_planned and self._code == "OFFLINE"
        if self._name in entry_fields.names_in(step.entry, "stopped"):
            self._is_shut_down = True
            self._end(step, "")
        elif is_waiting and self._losses.is_last_to_leave(step.entry):
            self._end(step, "")

    # ---- what the leader has decided

    def _on_stop_order(self, step: _Step) -> None:
        if self._open is None and self._serving_node(step):
            self._begin(step, Beginning(step.at - entry_fields.silent_s(step.entry))).is_only_ordered = True
        self._follow_decision(step)

    def _on_aborted_stop(self, step: _Step) -> None:
        if self._open is not None and self._open.is_only_ordered:
            self._open = None
        elif self._open is not None and not self._open.awaits_owner:
            self._end(step, step.entry["node"])
        self._node = step.entry["node"]

    def _on_not_running(self, step: _Step) -> None:
        entry = step.entry
        code = entry["code"]
        cause = entry_fields.entry_cause(entry).code
        is_new = self._open is None or self._open.is_only_silent
        if self._serving_node(step):
            self._leave_node(step)
        elif is_new and (code == "BLOCKED" or cause in codes.UNPLACED) and not entry.get("planned"):
            self._begin(step, Beginning(step.at))
        if self._open is not None:
            self._open.is_only_ordered = False
            self._open.is_only_silent = is_new and code == "WAITS-FOR-FENCE"
            if code in _STARTS:
                self._open.awaits_owner = bool(self._open.failed_checks)
                self._open.failed_checks = dict.fromkeys(self._open.failed_checks, _NEVER)  # they have been passed on
        self._node = ""
        self._has_owner_reported = False
        self._is_shut_down = self._is_shut_down and code == "WAITS-FOR-FENCE"
        if code == "OFFLINE" and (entry.get("planned") or cause in codes.WANTED_OFFLINE):
            self._end(step, "")
        self._follow_decision(step)

    def _leave_node(self, step: _Step) -> None:
        """Handle the end of the group on the node that served, by a stop or by the loss of that node."""
        loss = self._losses.find_loss(self._serving_node(step), step.at, step.entry, self._clock)
        if loss is None:
            if self._open is None:
                self._begin(step, Beginning(step.at))
            return
        is_stop_pending = self._open is not None and self._open.is_only_ordered
        outage = self._begin(step, loss)
        cause = entry_fields.entry_cause(step.entry).code
        is_taken_offline = cause == codes.OFFLINE_REQUESTED
        if is_stop_pending and is_taken_offline and "heard_s" in step.entry and self._losses.has_failed(outage.node):
            outage.is_planned = False  # no takeover follows that would name the failure
        if cause == codes.NODE_REBOOTED:
            return  # the owner has rejoined with its records
        # The next owner cannot repeat a check whose failure the lost owner never passed on.
        known = step.entry.get("seen", _NEVER)
        outage.failed_checks = {name: order for name, order in outage.failed_checks.items() if order <= known}

    def _on_online(self, step: _Step) -> None:
        entry = step.entry
        node = entry["node"]
        if self._open is None and entry.get("was") and self._serving_node(step) not in ("", node):
            silent_s = entry_fields.silent_s(entry)  # no node saw it move
            self._begin(step, Beginning(step.at - silent_s, not silent_s))
            self._follow_decision(step)
        outage = self._open
        self._is_shut_down = False
        if outage and outage.is_only_silent and entry_fields.entry_cause(entry).code == codes.NODE_RETURNED:
            self._open = None
        if outage and outage.awaits_owner and (outage.failed_checks or self._has_owner_reported):
            self._arrive(outage, node)
        else:
            self._end(step, node)

    def _follow_decision(self, step: _Step) -> None:
        outage = self._open
        if outage is None:
            return
        outage.is_local = False
        outage.is_planned = outage.is_planned and self._is_planned(entry_fields.entry_cause(step.entry))
        if not step.entry.get("late"):
            outage.seen_at = step.at

    def _is_planned(self, cause: codes.Cause) -> bool:
        if cause.code in CONSEQUENCES and cause.group in self._groups:
            other = self._groups[cause.group]
            if other._open is not None:
                return other._open.is_planned
            began = self._open.first.position if self._open else 0
            return any(one.is_planned and one.last > began for one in other._closed[-1:])
        if cause.code == codes.FAILBACK:  # It concludes the outage that took the group off its node.
            return all(one.is_planned for one in self._closed[-1:])
        return cause.code in codes.PLANNED

    # ---- transitions

    def _serving_node(self, step: _Step) -> str:
        if self._is_shut_down:
            return ""
        return str(step.entry.get("was") or self._node or self._losses.guess_owner(step.entry, self._code))

    def _begin(self, step: _Step, beginning: Beginning) -> _OpenOutage:
        """Take evidence that the group is down, and return its open outage."""
        if beginning.at < self._served_at <= step.at:
            beginning = beginning._replace(at=self._served_at)
        if step.entry.get("late"):
            beginning = Beginning(step.at, True)
        outage = self._open
        if outage is None:
            if self._served_at == _NEVER and not self._code and _is_recovery(step.entry):
                beginning = beginning._replace(is_unseen=True)  # its failure has left the history
            if self._unbounded is not None and beginning.at < self._served_at + _AT_ONCE_S and not beginning.is_unseen:
                self._closed[-1] = self._unbounded  # this outage counts all the time that was in doubt
            self._node = self._serving_node(step)
            outage = self._open = _OpenOutage(step, beginning, self._node)
        elif outage.is_only_ordered or beginning.at < outage.beginning.at:
            outage.beginning = beginning
        outage.is_only_ordered = outage.is_only_silent = False
        return outage

    def _arrive(self, outage: _OpenOutage, node: str) -> None:
        outage.moves += bool(node) and outage.node not in ("", node)
        outage.node = self._node = node

    def _end(self, step: _Step, node: str, ago_s: float = 0.0) -> None:
        """Record that the group serves on `node`, or with "" that it is offline on purpose."""
        outage = self._open
        if outage is None and node and node == self._node and self._has_owner_reported:
            return  # the ledger repeats what the owner has said
        self._open = self._ended = self._unbounded = None
        self._node = node
        self._served_at = at = step.at - ago_s
        if outage is None or (not outage.source and at - outage.beginning.at < REPORTED_AFTER_S):
            return
        self._arrive(outage, node)
        is_late = bool(step.entry.get("late"))
        until = outage.seen_at if is_late else at
        if outage.beginning.is_unseen:  # a lower bound counts only the time in which the group is known to be down
            until = min(until, step.at - step.entry.get("down_s", 0))
        self._ended = outage if node else None
        found = self._describe(outage, until, step.position)
        self._closed.append(
            found._replace(ended=step.timestamp(at), target=node, is_lower_bound=found.is_lower_bound or is_late)
        )

    def _describe(self, outage: _OpenOutage, until: float, last: int) -> Outage:
        return Outage(
            self._name,
            outage.first.timestamp(outage.beginning.at),
            "",
            round(max(until - outage.beginning.at, 0.0), 3),
            outage.beginning.is_unseen,
            outage.is_planned,
            0 if outage.is_planned else outage.moves,
            outage.source,
            failed_checks=frozenset(outage.failed_checks),
            first=outage.first.position,
            last=last,
        )
