"""Logs the outages that have just ended. To keep that fast, incident/outage_record.py gets only their records."""

from collections import defaultdict, deque
from collections.abc import Callable

from sundog.incident import entry_fields, history_merge
from sundog.incident._application_records import APPLICATION_RECORD
from sundog.incident.cluster_clock import ClusterClock
from sundog.incident.entry_fields import Entry
from sundog.incident.outage_record import Outage, find_outages
from sundog.incident.timestamps import parse_timestamp
from sundog.messages import msg

#: The leader waits this long for the records of other nodes, before it logs an outage that has ended.
SETTLE_S = 2.0
#: An outage that ended longer ago is not logged any more.
_RECENT_S = 60.0
#: The same for one that follows all logged outages. The cluster may have had no leader since.
_OVERDUE_S = 900.0
#: The leader waits at most this long for the first checks after a start, which give the upper bound.
_FIRST_CHECKS_S = 12.0
#: The ledger and the owner give the end of one outage this close together.
_SAME_S = 0.1
_MAX_RECORDS = 200
_RECORDS_BEFORE_OUTAGE = 3
_GROUPS_PER_CALL = 10


def select_recent(stored: list[Entry]) -> list[Entry]:
    """Return the stored records that a new coordinator must follow."""
    return list(history_merge.merge_records(stored))


class RecentOutages:
    def __init__(self, clock: ClusterClock, log: Callable[..., None]) -> None:
        self._clock = clock
        self._log = log
        self._leads_since = clock.monotonic()
        self._of_nodes: deque[Entry] = deque(maxlen=_MAX_RECORDS)
        self._of_groups: dict[str, list[Entry]] = {}
        self._due: dict[str, float] = {}  # group -> when it is next examined for outages to log
        self._logged: dict[str, deque[str]] = defaultdict(lambda: deque(maxlen=_MAX_RECORDS))  # when they ended

    def add(self, record: Entry) -> None:
        group = record["group"]
        if record["code"] == "GROUP-BACK":
            self._logged[group].append(str(record.get("fields", {}).get("ended")))
        elif not group:
            self._of_nodes.append(record)
        elif record["code"] not in (*entry_fields.WARNING_SOURCES, APPLICATION_RECORD):
            self._of_groups.setdefault(group, []).append(record)
            self._due[group] = float("-inf")

    def find_last_evidence(self, group: str, owner: str) -> float | None:
        """Return when the group's ledger entry last changed or its owner reported, in seconds since 1970."""
        return max((parse_timestamp(event["time"]) for event in self._of_groups.get(group, ())), default=None)

    def log_ended(self, leads: bool) -> None:
        """Log each outage that has ended, once. Later evidence can only narrow its bounds.

        Any node may be the next leader, so each follows an outage until the history says that it has been logged.
        """
        now = self._clock.monotonic()
        self._leads_since = self._leads_since if leads else now
        is_waiting = now < self._leads_since + SETTLE_S  # a new leader first collects the others' records
        for group in [name for name, at in self._due.items() if at <= now][:_GROUPS_PER_CALL]:
            del self._due[group]
            history, outages = self._fold(group)
            recent = [
                candidate
                for candidate in outages
                if candidate.target and self._is_recent(candidate, history[candidate.last])
            ]
            for outage in (candidate for candidate in recent if not self._is_logged(candidate)):
                if is_waiting or abs(self._age_s(history[outage.last])) < max(
                    SETTLE_S, _FIRST_CHECKS_S * outage.awaits_owner
                ):
                    self._due[group] = now + SETTLE_S / (4 if leads else 1)
                elif not history[outage.last].get("late"):
                    self._log_outage(outage, leads)
            first = min((candidate.first for candidate in (*recent, *outages[-1:])), default=len(history))
            kept = [event for event in history[:first] if event["group"] == group][-_RECORDS_BEFORE_OUTAGE:]
            kept += [event for event in history[first:] if event["group"] == group]
            del kept[_MAX_RECORDS // 2 : -_MAX_RECORDS // 2]  # the middle of a very long outage
            self._of_groups[group] = kept

    def _is_recent(self, outage: Outage, last: Entry) -> bool:
        is_next = outage.began > max(self._logged[outage.group], default="")
        return self._age_s(last) <= (_OVERDUE_S if is_next else _RECENT_S)

    def _is_logged(self, outage: Outage) -> bool:
        ended_at = parse_timestamp(outage.ended)
        return any(abs(parse_timestamp(logged_at) - ended_at) < _SAME_S for logged_at in self._logged[outage.group])

    def _log_outage(self, outage: Outage, leads: bool) -> None:
        template = msg("group {group} is online again on {node}; downtime {downtime_s:.1f} s")
        if outage.is_lower_bound:
            template = msg("group {group} is online again on {node}; downtime at least {downtime_s:.1f} s")
        text = template.format(group=outage.group, node=outage.target, downtime_s=outage.downtime_s)
        self._logged[outage.group].append(outage.ended)
        if leads:
            self._log("GROUP-BACK", "notice", text, outage.group, outage.target, {}, outage.to_plain())

    def _age_s(self, record: Entry) -> float:
        reading = self._clock.reading()
        if entry_fields.clock_id(record) == reading.id:
            return float(reading.seconds - record["clock"][1])
        return self._clock.time_of_day() - parse_timestamp(record["time"])

    def _fold(self, group: str) -> tuple[list[Entry], list[Outage]]:
        """Read the group with those for which it has waited, because they decide whether its outage is planned."""
        awaited = (str(event.get("fields", {}).get("waits_for", "")) for event in self._of_groups.get(group, ()))
        records = [event for name in {group, *awaited} for event in self._of_groups.get(name, ())]
        oldest = min(map(history_merge.version, records), default=(0, 0))
        history = select_recent(
            [*(event for event in self._of_nodes if history_merge.version(event) >= oldest), *records]
        )
        return history, [outage for outage in find_outages(history, self._clock.time_of_day()) if outage.group == group]
