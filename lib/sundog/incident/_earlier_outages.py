"""Finds a group's outages in the records of formats 1 to 5, and in those of another cluster manager. Pure.

This reader is frozen: stored incidents must keep their figures. The owner's records take precedence over the ledger's.
"""

from sundog.core.cause import codes
from sundog.incident import entry_fields
from sundog.incident._group_outages import REPORTED_AFTER_S, STARTS, GroupOutages, OpenOutage, Outage, Step
from sundog.incident.entry_fields import SERVICE_DOWN, SERVICE_STOPS, SERVICE_UP, SERVICE_WAITS, Entry
from sundog.incident.owner_losses import Beginning

#: Checks begin within this time after a start, and an outage that has ended is not yet reported within it.
_AT_ONCE_S = 1.0
_NEVER = float("-inf")
_ABORTED_STOPS = ("STAYS", "GROUP-KEPT")
_NOT_RUNNING = ("OFFLINE", "SUSPENDED-DOWN", "WAITS-FOR-FENCE", "BLOCKED")


def _is_recovery(entry: Entry) -> bool:
    """Return whether a record of the shared history reacts to a failure that has an earlier record."""
    return "by" in entry and (entry["code"] == "RESTARTING" or entry_fields.entry_cause(entry).code == codes.FAILOVER)


class _OpenOutage(OpenOutage):
    def __init__(self, step: Step, beginning: Beginning, source: str) -> None:
        super().__init__(step, source)
        self.beginning = beginning
        self.seen_at = step.at  # the latest evidence that the group was down
        self.is_only_ordered = False  # a stop is ordered, and nothing is known to have stopped
        self.is_local = True  # the ledger still has the group online
        self.awaits_owner = False


class EarlierOutages(GroupOutages):
    open: _OpenOutage | None
    _ended: _OpenOutage | None = None  # the outage that ended at `_served_at`, with the group online
    _unbounded: Outage | None = None  # its figures, before its unverified end made them a lower bound
    _served_at = _NEVER
    _clock = ""  # of its latest record
    _has_owner_reported = False  # since the group was last assigned

    def outages(self, now_at: float, end: int) -> list[Outage]:
        outage = self.open
        if outage is None or (outage.is_only_ordered and outage.is_planned):
            return self.closed
        return [*self.closed, self._describe(outage, now_at, end)]

    def advance(self, step: Step, doubt_s: float) -> None:
        """Follow a record. Its distance from those on an earlier clock may be wrong by `doubt_s`."""
        known_s = None if self.open is None else self.open.seen_at - self.open.beginning.at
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
            self.on_shutdown(step)
        elif code in ("MOVE", "STOPPING", "GROUP-STOPPING"):
            self._on_stop_order(step)
        elif code in _ABORTED_STOPS:
            self._on_aborted_stop(step)
        elif code in STARTS or code in _NOT_RUNNING:
            self._on_not_running(step)
        elif code == "GROUP-ONLINE":
            self._on_online(step)
        if entry.get("group") and not entry.get("own"):
            if doubt_s and self._clock != entry_fields.clock_id(entry) and (known_s is not None or entry.get("unseen")):
                self._deduct_doubt(step, doubt_s, known_s or 0.0)
            self._clock = entry_fields.clock_id(entry)
            self.code = code
            self.changed = step.position

    def _deduct_doubt(self, step: Step, doubt_s: float, known_s: float) -> None:
        """Make a lower bound of an outage that began on an earlier clock, where it had lasted for `known_s`."""
        outage = self.open
        if outage is not None:
            least_s = max(known_s, self.losses.find_least_absence_s(outage.node, step.entry))
            latest_at = max(outage.beginning.at, self.losses.find_lease_end(outage.node)) + doubt_s
            outage.beginning = Beginning(min(latest_at, step.at - least_s), True)

    # ---- what the owner has seen

    def _on_service_down(self, step: Step) -> None:
        entry = step.entry
        outage = self._begin(step, Beginning(step.at - entry_fields.silent_s(entry), bool(entry.get("unseen"))))
        if not entry.get("fields", {}).get("waits_for"):
            outage.is_planned = outage.is_planned and entry["code"] == SERVICE_STOPS
        elif outage.is_local and not outage.awaits_owner:
            outage.is_planned = True  # only the check's own record came before, which does not know of the work
        self._await_owner(outage, entry)

    def _on_service_waits(self, step: Step) -> None:
        """Continue the outage that a start seemed to have ended. If that may have been reported, begin another."""
        ended = self._ended
        started_at = step.at - entry_fields.silent_s(step.entry)
        if self.open is None and ended is not None and started_at < self._served_at + _AT_ONCE_S:
            if step.at < self._served_at + _AT_ONCE_S:
                self.closed.pop()
                self.open = ended
                self._served_at = ended.beginning.at
            else:
                self._begin(step, Beginning(self._served_at)).is_planned = ended.is_planned
        if self.open is not None and not self.open.is_only_ordered:
            self._await_owner(self.open, step.entry)

    def _await_owner(self, outage: _OpenOutage, entry: Entry) -> None:
        outage.awaits_owner = self._has_owner_reported = True
        for check in entry_fields.names_in(entry, "checks"):
            outage.failed_checks.setdefault(check, entry.get("order", 0))

    def _on_service_up(self, step: Step) -> None:
        self._has_owner_reported = True
        outage = self.open
        passed = set(entry_fields.names_in(step.entry, "checks"))
        passed.update(outage.failed_checks if outage and "meter" in step.entry else ())
        is_over = outage is not None and not outage.is_only_ordered and passed.issuperset(outage.failed_checks)
        was_offline = outage is None and not self.node and self.code in STARTS
        if is_over or was_offline:
            self._end(step, step.entry["node"], entry_fields.silent_s(step.entry))
        started_at = step.at - entry_fields.silent_s(step.entry)
        is_same_start = started_at < self._served_at + _AT_ONCE_S
        if step.entry.get("unseen") and self.open is None and self._ended is not None and is_same_start:
            # No check has confirmed its end, and the ledger may have registered the start late.
            last = self.closed[-1]
            known_s = min(last.downtime_s, round(max(started_at - self._ended.beginning.at, 0.0), 3))
            self._unbounded = self._unbounded or last
            self.closed[-1] = last._replace(downtime_s=known_s, is_lower_bound=True)

    def _on_unhealthy(self, step: Step) -> None:
        if not self._has_owner_reported:
            self._begin(step, Beginning(step.at - entry_fields.silent_s(step.entry))).is_planned = False

    def _on_healthy(self, step: Step) -> None:
        """End an outage that has no better evidence. A new coordinator of an earlier release reports it again."""
        outage = self.open
        if outage is None or outage.awaits_owner or not outage.is_local:
            return
        if step.entry["code"] != "ADOPTED" or (step.entry["node"] == outage.node and self.code != "GROUP-ILL"):
            self._end(step, step.entry["node"])

    # ---- what the leader has decided

    def _on_stop_order(self, step: Step) -> None:
        if self.open is None and self._serving_node(step):
            self._begin(step, Beginning(step.at - entry_fields.silent_s(step.entry))).is_only_ordered = True
        self._follow_decision(step)

    def _on_aborted_stop(self, step: Step) -> None:
        if self.open is not None and self.open.is_only_ordered:
            self.open = None
        elif self.open is not None and not self.open.awaits_owner:
            self._end(step, step.entry["node"])
        self.node = step.entry["node"]

    def _on_not_running(self, step: Step) -> None:
        entry = step.entry
        code = entry["code"]
        cause = entry_fields.entry_cause(entry).code
        is_new = self.open is None or self.open.is_only_silent
        if self._serving_node(step):
            self._leave_node(step)
        elif is_new and (code == "BLOCKED" or cause in codes.UNPLACED) and not entry.get("planned"):
            self._begin(step, Beginning(step.at))
        if self.open is not None:
            self.open.is_only_ordered = False
            self.open.is_only_silent = is_new and code == "WAITS-FOR-FENCE"
            if code in STARTS:
                self.open.awaits_owner = bool(self.open.failed_checks)
                self.open.failed_checks = dict.fromkeys(self.open.failed_checks, _NEVER)  # they have been passed on
        self.node = ""
        self._has_owner_reported = False
        self.is_shut_down = self.is_shut_down and code == "WAITS-FOR-FENCE"
        if code == "OFFLINE" and (entry.get("planned") or cause in codes.WANTED_OFFLINE):
            self._end(step, "")
        self._follow_decision(step)

    def _leave_node(self, step: Step) -> None:
        """Handle the end of the group on the node that served, by a stop or by the loss of that node."""
        loss = self.losses.find_loss(self._serving_node(step), step.at, step.entry, self._clock)
        if loss is None:
            if self.open is None:
                self._begin(step, Beginning(step.at))
            return
        is_stop_pending = self.open is not None and self.open.is_only_ordered
        outage = self._begin(step, loss)
        cause = entry_fields.entry_cause(step.entry).code
        is_taken_offline = cause == codes.OFFLINE_REQUESTED
        if is_stop_pending and is_taken_offline and "heard_s" in step.entry and self.losses.has_failed(outage.node):
            outage.is_planned = False  # no takeover follows that would name the failure
        if cause == codes.NODE_REBOOTED:
            return  # the owner has rejoined with its records
        # The next owner cannot repeat a check whose failure the lost owner never passed on.
        known = step.entry.get("seen", _NEVER)
        outage.failed_checks = {name: order for name, order in outage.failed_checks.items() if order <= known}

    def _on_online(self, step: Step) -> None:
        entry = step.entry
        node = entry["node"]
        if self.open is None and entry.get("was") and self._serving_node(step) not in ("", node):
            silent_s = entry_fields.silent_s(entry)  # no node saw it move
            self._begin(step, Beginning(step.at - silent_s, not silent_s))
            self._follow_decision(step)
        outage = self.open
        self.is_shut_down = False
        if outage and outage.is_only_silent and entry_fields.entry_cause(entry).code == codes.NODE_RETURNED:
            self.open = None
        if outage and outage.awaits_owner and (outage.failed_checks or self._has_owner_reported):
            self.record_arrival(outage, node)
        else:
            self._end(step, node)

    def _follow_decision(self, step: Step) -> None:
        outage = self.open
        if outage is None:
            return
        outage.is_local = False
        outage.is_planned = outage.is_planned and self.is_planned_cause(entry_fields.entry_cause(step.entry))
        if not step.entry.get("late"):
            outage.seen_at = step.at

    # ---- transitions

    def _serving_node(self, step: Step) -> str:
        if self.is_shut_down:
            return ""
        return str(step.entry.get("was") or self.node or self.losses.guess_owner(step.entry, self.code))

    def _begin(self, step: Step, beginning: Beginning) -> _OpenOutage:
        """Take evidence that the group is down, and return its open outage."""
        if beginning.at < self._served_at <= step.at:
            beginning = beginning._replace(at=self._served_at)
        if step.entry.get("late"):
            beginning = Beginning(step.at, True)
        outage = self.open
        if outage is None:
            if self._served_at == _NEVER and not self.code and _is_recovery(step.entry):
                beginning = beginning._replace(is_unseen=True)  # its failure has left the history
            if self._unbounded is not None and beginning.at < self._served_at + _AT_ONCE_S and not beginning.is_unseen:
                self.closed[-1] = self._unbounded  # this outage counts all the time that was in doubt
            self.node = self._serving_node(step)
            outage = self.open = _OpenOutage(step, beginning, self.node)
        elif outage.is_only_ordered or beginning.at < outage.beginning.at:
            outage.beginning = beginning
        outage.is_only_ordered = outage.is_only_silent = False
        return outage

    def _end(self, step: Step, node: str, ago_s: float = 0.0) -> None:
        """Record that the group serves on `node`, or with "" that it is offline on purpose."""
        outage = self.open
        if outage is None and node and node == self.node and self._has_owner_reported:
            return  # the ledger repeats what the owner has said
        self.open = self._ended = self._unbounded = None
        self.node = node
        self._served_at = at = step.at - ago_s
        if outage is None or (not outage.source and at - outage.beginning.at < REPORTED_AFTER_S):
            return
        self.record_arrival(outage, node)
        is_late = bool(step.entry.get("late"))
        until = outage.seen_at if is_late else at
        if outage.beginning.is_unseen:  # a lower bound counts only the time in which the group is known to be down
            until = min(until, step.at - step.entry.get("down_s", 0))
        self._ended = outage if node else None
        found = self._describe(outage, until, step.position)
        self.closed.append(
            found._replace(ended=step.timestamp(at), target=node, is_lower_bound=found.is_lower_bound or is_late)
        )

    def _describe(self, outage: _OpenOutage, until: float, last: int) -> Outage:
        began_at, is_unseen = outage.beginning
        return outage.describe(self.name, began_at, until - began_at, is_unseen, last)
