"""Adds up a group's outages from its owners' records (_service_records.py), and the time without an owner. Pure.

Each second counts once, with the evidence that there is for it. A second without evidence counts only for the upper
bound, so a missing record widens the bounds, and never moves them. The ledger labels an outage, but does not date it.
"""

import copy
import math
from collections import deque
from collections.abc import Iterable, Sequence

from sundog.core.cause import codes
from sundog.incident import entry_fields
from sundog.incident._group_outages import (
    REPORTED_AFTER_S,
    RUNNING_CODES,
    STARTS,
    GroupOutages,
    OpenOutage,
    Outage,
    Step,
)
from sundog.incident._service_records import DOWN, RUNS, SERVES, STOPPED, Evidence, ServiceRecord, add_seconds
from sundog.incident._stopped_groups import ALL_STOPPED
from sundog.incident.entry_fields import SERVICE_DOWN, SERVICE_STOPS, SERVICE_UP, SERVICE_WAITS
from sundog.incident.quorum_losses import FOUND_WITHIN_S, QuorumLoss

#: The ledger registers a start, and a health report follows a record, within this time.
_PROMPT_S = 1.0
_UNKNOWN_TIME = [0.0, 0.0, 0.0, math.inf]


class _Tally(OpenOutage):
    seconds = [0.0] * len(Evidence)
    began_at = math.inf
    waits_for = ""  # a required group, whose planned work explains the outage
    waits_since = 0  # the position of the record that says so

    def add_record(self, step: Step, added_s: Sequence[float]) -> None:
        self.seconds = add_seconds(self.seconds, added_s)
        self.began_at = min(self.began_at, step.began_at)
        self.is_only_silent = False
        if step.entry["code"] in (SERVICE_DOWN, SERVICE_WAITS):
            self.failed_checks.update(dict.fromkeys(entry_fields.names_in(step.entry, "checks"), 0.0))
        if step.entry["code"] == SERVICE_DOWN:
            self.waits_for = step.entry.get("fields", {}).get("waits_for", "")
            self.waits_since = step.position
            self.is_planned &= bool(self.waits_for)


class MeteredOutages(GroupOutages):
    """Continues where the `earlier` reader of the group has no open outage. `records` are the steps with a meter."""

    open: _Tally | None

    def __init__(self, earlier: GroupOutages, records: Iterable[Step], quorum_losses: Sequence[QuorumLoss]) -> None:
        super().__init__(earlier.name, earlier.losses, earlier.groups)
        self.closed, self.node, self.is_shut_down = earlier.closed, earlier.node, earlier.is_shut_down
        self._upcoming = deque(records)
        self._quorum_losses = quorum_losses
        self._epoch: int | None = None
        self._last: ServiceRecord | None = None  # of the present owner
        self._last_at = self._counted_at = self._ended_at = -math.inf
        self._has_owner = True
        self._is_starting = False  # the present owner has not been seen to run the group
        self._has_seen_start = False  # so the present owner's totals are all new
        self._silence: Step | None = None  # the loss of an owner that may yet return
        self._unproven: _Tally | None = None  # the last outage, until a record proves its end
        self._is_move_planned: bool | None = None  # None unless the ledger shows a stop or start in progress
        self._clock = ""
        self._doubt_s = 0.0  # how far the clock may have jumped since `_counted_at`

    def outages(self, now_at: float, end: int) -> list[Outage]:
        if self.open is None:
            return self.closed
        present = copy.copy(self)
        present.open = copy.copy(self.open)
        return [*self.closed, present.count_until(present.open, now_at, end)]

    def count_until(self, tally: _Tally, now_at: float, end: int) -> Outage:
        """Count the open outage up to the present, and return it. Further records need a copy from before."""
        if self._silence is not None:
            self._count_loss(self._silence)
        is_proven = self._silence is not None or self.code in ("OFFLINE", "SUSPENDED-DOWN", "GROUP-ILL")
        self._count(Evidence.PROVEN if is_proven else Evidence.PRESUMED, now_at)
        return self._describe(tally, end)

    def advance(self, step: Step, doubt_s: float) -> None:
        entry = step.entry
        if entry["code"] == "NODE-LEAVES":
            self.on_shutdown(step)
        elif self._upcoming and self._upcoming[0] is step:
            self._read_record(step)
        elif not entry.get("own"):
            self._doubt_s += doubt_s * (self._clock != entry_fields.clock_id(entry))
            self._clock = entry_fields.clock_id(entry)
            self._follow_ledger(step)

    def _read_record(self, closing: Step) -> None:
        """Count the next record. If it ends the outage, that is at the position of `closing`."""
        step = self._upcoming.popleft()
        entry = step.entry
        record = ServiceRecord(*entry["meter"])
        self._follow_epoch(step)
        added_s = self._find_added_time(step, record)
        self._bound_last_outage(added_s)
        has_downtime = record.state in (DOWN, STOPPED) or added_s[Evidence.PROVEN] + added_s[Evidence.PRESUMED] > 0
        is_incomplete = sum(record.added_s) + 0.001 < sum(added_s) < math.inf
        is_of_new_coordinator = self._last is not None and self._last.incarnation != record.incarnation
        if self.open is None and has_downtime and (is_incomplete or is_of_new_coordinator):
            self._begin(step, entry["node"]).began_at = self._counted_at if is_incomplete else math.inf
            self._count(Evidence.UNSEEN, step.at)  # it may have begun in a record that is missing
            added_s = record.added_s
        elif self.open is not None and is_incomplete:
            self.open.began_at = min(self.open.began_at, max(step.at - record.age_s, self._last_at))
        if self._last is None or self._is_starting:  # a start is no outage, unless the group was to serve before it
            has_downtime = entry["code"] == SERVICE_DOWN or (entry["code"] == SERVICE_STOPS and not self._is_starting)
        if self.open is None and has_downtime:
            is_planned = entry["code"] != SERVICE_WAITS or all(outage.is_planned for outage in self.closed[-1:])
            self._begin(step, entry["node"]).is_planned = is_planned
            if self._is_starting:  # the records of the start have not been counted
                added_s = record.total_s
        if self.open is not None:
            self.open.add_record(step, added_s)
        ended_at = max(step.began_at, min(self._counted_at, step.at))  # a new meter may date itself earlier
        self._last, self._last_at, self._counted_at, self._doubt_s = record, step.at, step.at - record.uncounted_s, 0.0
        if record.state in (RUNS, SERVES):
            self._close(step._replace(position=closing.position), entry["node"], ended_at, record.state == RUNS)

    def _find_added_time(self, step: Step, record: ServiceRecord) -> Sequence[float]:
        """Return the time that the meter has counted since its last known record. Count any time before the meter."""
        last = self._last
        if last is not None and last.incarnation == record.incarnation:
            return add_seconds(record.total_s, last.total_s, -1)
        if last is None and not self._has_seen_start:  # the earlier records have left the history
            is_continued = record.state == DOWN and not record.added_s[Evidence.MARGIN]
            return add_seconds(record.added_s, _UNKNOWN_TIME) if is_continued else record.added_s
        if self.open is not None:
            evidence = Evidence.PRESUMED if record.state == DOWN and record.serial == 1 else Evidence.UNSEEN
            self._count(evidence if last else Evidence.PROVEN, step.at - record.age_s)
            return self._discount_overlap(step, record) if last else record.total_s
        return record.total_s

    def _discount_overlap(self, step: Step, record: ServiceRecord) -> Sequence[float]:
        """Return the totals of a new coordinator, in which the time that its predecessor has counted is only margin.

        A coordinator knows only when its predecessor's last lease began, and counts from there.
        """
        seconds = list(record.total_s)
        counted_from = step.at - record.uncounted_s - seconds[Evidence.PRESUMED] - seconds[Evidence.PROVEN]
        overlap_s = max(self._counted_at - counted_from, 0.0)
        for evidence in (Evidence.PRESUMED, Evidence.PROVEN):
            moved_s = min(overlap_s, seconds[evidence])
            seconds[evidence] -= moved_s
            seconds[Evidence.MARGIN] += moved_s
            overlap_s -= moved_s
        return seconds

    def _bound_last_outage(self, added_s: Iterable[float]) -> None:
        """Give an outage whose end was unproven its upper bound."""
        if self._unproven is not None:
            self._unproven.seconds = add_seconds(self._unproven.seconds, [0.0, 0.0, *list(added_s)[2:]])
            last = self.closed.pop()
            self.closed.append(self._describe(self._unproven, last.last)._replace(ended=last.ended, target=last.target))
        self._unproven = None

    def _follow_ledger(self, step: Step) -> None:
        entry = step.entry
        code = entry["code"]
        cause = entry_fields.entry_cause(entry)
        if entry.get("was") and not self.is_shut_down and self._last is None:  # the owner's records are missing
            self.node = entry["was"] if self._epoch is None else self.node
            self._is_starting = False
        if self._is_new_assignment(step) or code in ("OFFLINE", "SUSPENDED-DOWN"):
            self._release(step)
        self._follow_epoch(step)
        self._follow_move(step, cause)
        if code == "WAITS-FOR-FENCE":
            self._silence = self._silence or step
            if self.open is None and self.node:
                self._begin(step, self.node).is_only_silent = True
        elif code == "GROUP-ONLINE" or (code == "GROUP-WELL" and self.open and self.open.first.position < self.changed):
            self._on_online(step)
        elif self.open is None and cause.code in codes.UNPLACED and not entry.get("planned"):
            self._counted_at = step.at
            self._begin(step, "")
        if code == "OFFLINE" and (entry.get("planned") or cause.code in codes.WANTED_OFFLINE):
            self._end(step, "")
        elif self.open is not None and code not in RUNNING_CODES:
            self.open.is_planned &= self.is_planned_cause(cause)
        self.code = code
        self.changed = step.position

    def _follow_move(self, step: Step, cause: codes.Cause) -> None:
        """Count each move when it ends. One outage can span several, of which only the unplanned are failovers."""
        if step.entry["code"] not in RUNNING_CODES:
            self._is_move_planned = self._is_move_planned is not False and self.is_planned_cause(cause)
        elif self._is_move_planned is not None:
            if self.open is not None:
                self.record_arrival(self.open, step.entry["node"])
            self._is_move_planned = None

    def record_arrival(self, outage: OpenOutage, node: str) -> None:
        if self._is_move_planned:
            outage.node = node
        super().record_arrival(outage, node)

    def _is_new_assignment(self, step: Step) -> bool:
        """A restart after an unproven stop is none: the group keeps its owner and its epoch, and so its meter."""
        entry = step.entry
        if entry["code"] not in STARTS:
            return False
        return entry.get("epoch") != self._epoch or entry_fields.entry_cause(entry).code != codes.RESTARTED_IN_PLACE

    def _follow_epoch(self, step: Step) -> None:
        epoch = step.entry.get("epoch")
        is_start = self._is_new_assignment(step)
        if is_start or self._epoch not in (None, epoch):
            self._release(step)
            # The history leaves out the repeated attempts at a recovery.
            left_out = (epoch or 0) - (self._epoch or 0) - 1
            evidence = Evidence.PROVEN if left_out <= step.entry.get("failed_starts", 0) else Evidence.PRESUMED
            self._count(evidence if is_start and not step.entry.get("late") else Evidence.UNSEEN, step.at)
            self._has_owner = self._is_starting = self._has_seen_start = True
            self.is_shut_down = False
        self._epoch = epoch

    def _release(self, step: Step) -> None:
        """Count the time from the owner's last record until the group has left it."""
        self._bound_last_outage([0.0, 0.0, 0.0, max(step.at - self._counted_at, 0.001) + self._doubt_s])
        cause = entry_fields.entry_cause(step.entry).code
        is_unexplained = {self.code, step.entry["code"]} <= {*STARTS} and cause not in (
            codes.FAILED,
            codes.CANNOT_START,
        )
        if self._has_owner and self.open is None and self.node:
            self._begin(step, self.node)
        if self._has_owner and self.open and not (self._last and self._last.state == STOPPED):
            if "heard_s" in step.entry:
                self._count_loss(step)
                if cause == codes.OFFLINE_REQUESTED and self.losses.has_crashed(self.open.node):
                    self.open.is_planned = False
            elif self._last or not self._is_starting or is_unexplained:  # otherwise its start has failed
                self._count(Evidence.UNSEEN, step.at)
            self.open.is_only_silent = False
        self.node = ""
        self._has_owner = False
        self._last = self._silence = None

    def _count_loss(self, step: Step) -> None:
        """Count from the last proof of service that a survivor has received, and so from the last heartbeat."""
        entry, last, owner = step.entry, self._last, self.open and self.open.node
        serial, served_s, is_current = entry.get("served", (0, 0.0, False))
        heard_at = None if entry.get("unseen") or "heard_s" not in entry else step.at - entry["heard_s"]
        reset_at = self._last_at + last.reset_in_s if last and last.reset_in_s else None
        heard_at = max(filter(None, (heard_at, reset_at)), default=None)  # it may have served on after its last frame
        is_seen = heard_at is not None and (serial <= last.serial if last else not (serial and self._is_starting))
        if last.state != DOWN if last else not self._is_starting:
            if serial and (last is None or serial == last.serial):
                self._counted_at = max(self._counted_at, step.at - served_s)
            is_recent = last and last.state == SERVES and (reset_at or self._last_at) + _PROMPT_S > (heard_at or 0)
            is_seen = is_seen and bool(is_current or is_recent)
            if heard_at and is_seen:
                self._counted_at = max(min(self._counted_at, heard_at), self._ended_at)
                self._count(Evidence.MARGIN, heard_at)
        down_at = [step.at - entry.get("down_s", 0.0)]
        down_at += [  # Without a quorum, every lease has ended.
            report.began_at + report.entry.get("wait_s", math.inf) * (report.entry["node"] != owner)
            for loss in self._quorum_losses
            for report in loss.reports
            if self._counted_at < report.at and 0 <= step.at - loss.ended_at < FOUND_WITHIN_S and not self._doubt_s
            if report.entry["node"] != owner or self.name in report.entry.get("fields", {}).get("owners", ())
        ]
        self._count(Evidence.PRESUMED if is_seen else Evidence.UNSEEN, min(down_at))
        self._count(Evidence.PROVEN, step.at)

    def _on_online(self, step: Step) -> None:
        """The ledger ends an outage only if the owner's record of that is missing."""
        node = step.entry["node"]
        self._silence = None
        if self.open is not None and self.open.is_only_silent:
            self.open = None
        following = next((upcoming for upcoming in self._upcoming), None)
        following = following if following and following.entry.get("epoch") == self._epoch else None
        is_prompt = following and following.began_at < step.at + _PROMPT_S
        has_failed = self._last is not None or (self.open is not None and self.open.failed_checks)
        if following is None and (step.entry["code"] == "GROUP-WELL" or not has_failed):
            self._count(Evidence.PRESUMED, step.at)
            self._close(step, node, step.at, is_unproven=True)
        elif following and self._is_starting and following.entry["code"] == SERVICE_UP and is_prompt:
            self._read_record(step)
        if self.open is not None:
            self.record_arrival(self.open, node)

    def _begin(self, step: Step, source: str) -> _Tally:
        self.open = _Tally(step, source)
        if self._last and self._last.state in (DOWN, STOPPED) and not self._is_starting:  # it began before the history
            self.open.seconds = _UNKNOWN_TIME
        return self.open

    def _count(self, evidence: Evidence, until: float) -> None:
        seconds = max(until - self._counted_at, 0.0)
        if self.open is not None:
            added_s = [0.0] * len(Evidence)
            added_s[evidence] = max(seconds - self._doubt_s, 0.0)
            added_s[Evidence.UNSEEN] += self._doubt_s + min(seconds, self._doubt_s)
            self.open.seconds = add_seconds(self.open.seconds, added_s)
            if evidence <= Evidence.PRESUMED and added_s[evidence]:
                self.open.began_at = min(self.open.began_at, until - added_s[evidence])
        self._counted_at = max(self._counted_at, until)
        self._doubt_s = 0.0

    def _end(self, step: Step, node: str) -> None:
        is_down = not self._has_owner or (self._last is not None and self._last.state == STOPPED)
        self._count(Evidence.PROVEN if is_down and not step.entry.get("late") else Evidence.UNSEEN, step.at)
        self._close(step, node, step.at, is_unproven=False)

    def _close(self, step: Step, node: str, at: float, is_unproven: bool) -> None:
        tally, self.open = self.open, None
        self.node = node
        self._is_starting = False
        self._ended_at = at if tally else self._ended_at
        if tally is not None and (tally.source or at - tally.first.at >= REPORTED_AFTER_S):
            self.record_arrival(tally, node)
            self._unproven = tally if is_unproven else None
            found = self._describe(tally, step.position, is_unproven)
            target = "" if step.entry.get(ALL_STOPPED) else node
            self.closed.append(found._replace(ended=step.timestamp(at), target=target))

    def _describe(self, tally: _Tally, last: int, is_unproven: bool = False) -> Outage:
        if other := self.groups.get(tally.waits_for):
            overlapping = [
                (outage.first, outage.is_planned) for outage in other.closed[-2:] if outage.last > tally.first.position
            ]
            overlapping += [(other.open.first.position, other.open.is_planned)] if other.open else []
            tally.is_planned &= all(is_planned for first, is_planned in overlapping if first < tally.waits_since)
        proven_s, presumed_s, _, unseen_s = tally.seconds
        is_lower_bound = is_unproven or unseen_s > 0
        downtime_s = proven_s if is_lower_bound else proven_s + presumed_s
        found = tally.describe(self.name, min(tally.began_at, self._counted_at), downtime_s, is_lower_bound, last)
        max_s = None if is_unproven or unseen_s == math.inf else round(sum(tally.seconds), 3)
        return found._replace(awaits_owner=is_unproven, min_s=proven_s, max_s=max_s)
