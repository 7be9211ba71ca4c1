"""The latest outages of each group, for the coordinator's health report and journal.

They come from the same state machine as all other figures (incident/outage_record.py). To keep that fast, it gets
only the end of one group's history.
"""

from collections import deque
from typing import Any, Callable, NamedTuple, Optional

from sundog.incident import entry_fields, history_merge
from sundog.incident.cluster_clock import ClusterClock
from sundog.incident.entry_fields import LAST_HEARD, Entry
from sundog.incident.outage_record import Outage, find_outages
from sundog.incident.timestamps import parse_timestamp
from sundog.messages import msg

#: The leader waits this long for the records of other nodes, before it logs an outage that has ended.
SETTLE_S = 2.0
#: An outage that ended longer ago is not logged any more.
_RECENT_S = 60.0
#: The leader waits at most this long for the first checks after a start, which may change the downtime.
_FIRST_CHECKS_S = 50.0
#: The journal shows tenths of a second.
_SAME_S = 0.05
_NODE_CODES = ("NODE-DOWN", "JOINED", "NODE-LEAVES", "ADOPTED", "NO-LEADER", "LEADER-BACK", LAST_HEARD)
_MAX_NODE_RECORDS = 128
_MAX_GROUP_RECORDS = 200
_RECORDS_BEFORE_OUTAGE = 3
_GROUPS_PER_CALL = 10


def select_recent(stored: list[Entry]) -> list[Entry]:
    """Return the part of a stored history that a new coordinator must follow. Too slow for the event loop.

    It lacks the records of each group that lie well before its latest outages.
    """
    history: list[Entry] = list(history_merge.merge_records(stored))
    newest_at = parse_timestamp(history[-1]["time"]) if history else 0.0
    first: dict[str, int] = {}
    for outage in reversed(find_outages(history, newest_at)):
        if outage.group not in first or parse_timestamp(outage.ended) >= newest_at - _RECENT_S:
            first[outage.group] = outage.first
    earlier: dict[str, list[int]] = {}
    for position, record in enumerate(history):
        is_evidence = record["code"] != "GROUP-BACK" and record["code"] not in entry_fields.WARNING_SOURCES
        if position < first.get(record["group"], 0) and is_evidence:
            earlier.setdefault(record["group"], []).append(position)
    dropped = {position for positions in earlier.values() for position in positions[:-_RECORDS_BEFORE_OUTAGE]}
    return [record for position, record in enumerate(history) if position not in dropped]


class OwnerQueries(NamedTuple):
    """Questions about the node on which an outage has ended. They show whether more of its records are to come."""

    #: Returns whether a node is this one, or has been heard since this coordinator started.
    has_heard: Callable[[str], bool] = lambda node: True
    #: Returns whether a group awaits the results of its checks on a node.
    is_verifying: Callable[[str, str], bool] = lambda group, node: False


NO_QUERIES = OwnerQueries()


class RecentOutages:
    def __init__(self, clock: ClusterClock, log: Callable[..., None]) -> None:
        self._clock = clock
        self._log = log
        self._verifying_at: dict[str, float] = {}
        self._started_at = clock.monotonic()
        self._of_nodes: list[Entry] = []
        self._of_groups: dict[str, list[Entry]] = {}
        self._latest: dict[str, Optional[Outage]] = {}  # a group is missing if it has new records
        self._due: dict[str, float] = {}  # group -> when it is next examined for outages to log
        self._logged: dict[str, deque[tuple[float, float, bool]]] = {}
        self._leads_since = self._started_at

    def add(self, record: Entry) -> None:
        group = record["group"]
        if record["code"] == "GROUP-BACK":
            self._remember_logged(group, record.get("fields", {}))
        elif group and record["code"] not in entry_fields.WARNING_SOURCES:
            self._of_groups.setdefault(group, []).append(record)
            self._latest.pop(group, None)
            self._due[group] = float("-inf")
        elif record["code"] in _NODE_CODES:
            self._of_nodes.append(record)
            if record["code"] == LAST_HEARD:  # it may date an outage that has been logged
                self._due.update(dict.fromkeys(self._logged, float("-inf")))
            if len(self._of_nodes) > 2 * _MAX_NODE_RECORDS:
                self._of_nodes = sorted(self._of_nodes, key=history_merge.record_position)[-_MAX_NODE_RECORDS:]

    def find_open(self, group: str) -> Optional[Outage]:
        outage = self.find_latest(group)
        return None if outage is None or outage.ended else outage

    def find_last_evidence(self, group: str, owner: str) -> Optional[float]:
        """Return when the group's ledger entry last changed or its owner was last heard, in seconds since 1970."""
        changes = (one for one in self._of_groups.get(group, ()) if one["code"].startswith("GROUP-"))
        contacts = (one for one in self._of_nodes if owner in one.get("heard", ()))
        times = [parse_timestamp(one["time"]) for one in changes]
        times += [parse_timestamp(one["time"]) - one["heard"][owner] for one in contacts]
        return max(times, default=None)

    def find_latest(self, group: str) -> Optional[Outage]:
        if group not in self._latest:
            self._fold(group)
        return self._latest[group]

    def failed_checks(self) -> dict[str, frozenset[str]]:
        """Return by group the checks that must pass to end an unplanned outage. Kept for programs of 0.3.0."""
        outages = {group: outage for group in self._of_groups if (outage := self.find_open(group))}
        return {group: one.failed_checks for group, one in outages.items() if one.failed_checks and not one.is_planned}

    def log_ended(self, leads: bool, settle_s: float, owners: OwnerQueries = NO_QUERIES) -> None:
        """Log the outages that have ended, and again if late evidence changes their downtime.

        Any node may be the next leader, so each follows an outage until the history says that it has been logged.
        Without `settle_s` the history does not say so, and a node relies on the leader of that moment.
        """
        now = self._clock.monotonic()
        if not leads:
            self._leads_since = now
        may_log = leads and now >= self._leads_since + settle_s  # a new leader first collects the others' records
        for group in [name for name, at in self._due.items() if at <= now][:_GROUPS_PER_CALL]:
            del self._due[group]
            history, outages = self._fold(group)
            needed = outages[-1:]
            for outage in (one for one in outages if one.target):
                end = history[outage.last]
                age_s = self._age_s(end)
                if age_s > _RECENT_S or end.get("late") or (not settle_s and age_s > now - self._started_at):
                    continue
                needed.append(outage)
                if self._is_logged(outage):
                    continue
                if abs(age_s) < settle_s or (settle_s and not may_log):
                    due_at = max(now - age_s, self._leads_since) + settle_s
                    self._due[group] = min(self._due.get(group, now + settle_s), due_at)
                    continue
                if not owners.has_heard(outage.target):  # that node may have logged it, and died since
                    self._due.setdefault(group, now + SETTLE_S)
                    continue
                may_change = settle_s and age_s < _FIRST_CHECKS_S and outage is outages[-1]
                if may_change and self._awaits_checks(outage, now, owners):
                    self._due[group] = now + SETTLE_S / 2
                    continue
                self._remember_logged(group, outage.to_plain())
                if leads:
                    self._log_outage(outage)
            self._trim(group, history, min((one.first for one in needed), default=len(history)))

    def _awaits_checks(self, outage: Outage, now: float, owners: OwnerQueries) -> bool:
        """Return whether the first checks after the outage, or the owner's records about them, are still to come."""
        if owners.is_verifying(outage.group, outage.target):
            self._verifying_at[outage.group] = now
        return now < self._verifying_at.get(outage.group, float("-inf")) + SETTLE_S

    def _remember_logged(self, group: str, fields: Entry) -> None:
        if isinstance(fields.get("away_s"), (int, float)):
            self._logged.setdefault(group, deque(maxlen=_MAX_GROUP_RECORDS)).append(_summarize(fields))

    def _is_logged(self, outage: Outage) -> bool:
        ended_at, downtime_s, is_lower_bound = _summarize(outage.to_plain())
        return any(
            abs(at - ended_at) < _SAME_S and abs(seconds - downtime_s) < _SAME_S and at_least == is_lower_bound
            for at, seconds, at_least in self._logged.get(outage.group, ())
        )

    def _log_outage(self, outage: Outage) -> None:
        group, node = outage.group, outage.target
        if outage.is_lower_bound:
            text = msg(
                "group {group} is online again on {node}; downtime at least {downtime_s:.1f} s",
                group=group,
                node=node,
                downtime_s=outage.downtime_s,
            )
        else:
            text = msg(
                "group {group} is online again on {node}; downtime {downtime_s:.1f} s",
                group=group,
                node=node,
                downtime_s=outage.downtime_s,
            )
        self._log("GROUP-BACK", "notice", text, group, node, {}, outage.to_plain())

    def _age_s(self, record: Entry) -> float:
        reading = self._clock.reading()
        if entry_fields.clock_id(record) == reading.id:
            return float(reading.seconds - record["clock"][1])
        return self._clock.time_of_day() - parse_timestamp(record["time"])

    def _fold(self, group: str) -> tuple[list[dict[str, Any]], list[Outage]]:
        records = self._of_groups.get(group, [])
        oldest = min(map(history_merge.version, records), default=(0, 0))
        of_nodes = [one for one in self._of_nodes if history_merge.version(one) >= oldest]
        history = history_merge.merge_records([*of_nodes, *records])
        outages = find_outages(history, self._clock.time_of_day())
        self._latest[group] = outages[-1] if outages else None
        return history, outages

    def _trim(self, group: str, history: list[dict[str, Any]], first: int) -> None:
        """Forget the records well before position `first`, and the middle of a very long outage."""
        kept: list[Entry] = [one for one in history[:first] if one["group"]]
        del kept[:-_RECORDS_BEFORE_OUTAGE]
        kept += [one for one in history[first:] if one["group"]]
        del kept[_MAX_GROUP_RECORDS // 2 : -_MAX_GROUP_RECORDS // 2]
        self._of_groups[group] = kept


def _summarize(fields: Entry) -> tuple[float, float, bool]:
    return parse_timestamp(str(fields.get("ended"))), fields["away_s"], bool(fields.get("at_least"))
