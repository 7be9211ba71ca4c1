"""Finds in the history when a lost owner was last known to run. A part of outage_record.py. Pure."""

from typing import NamedTuple

from sundog.core.cause import codes
from sundog.incident import entry_fields
from sundog.incident.entry_fields import LAST_HEARD, Entry
from sundog.incident.quorum_losses import FOUND_WITHIN_S

#: After all nodes have booted, the first leader finds the lost groups within this time.
_COLD_START_S = 600.0
_FOREVER = float("inf")


class Beginning(NamedTuple):
    at: float
    is_unseen: bool = False  # the outage may have begun earlier


class _Report(NamedTuple):
    """What a node without a leader has reported about one owner, or with `node` empty, about the quorum."""

    node: str
    by: str
    clock: str
    heard_at: float
    written_at: float
    wait_s: float
    expires_at: float = _FOREVER


class OwnerLosses:
    def __init__(self) -> None:
        self._down: dict[str, float] = {}  # node -> its last heartbeat; the latest loss comes last
        self._rebooted_s: dict[str, float] = {}  # owner -> the least age of its new boot when it found a leader
        self._reports: list[_Report] = []
        self._left: set[str] = set()  # the nodes that have shut down
        self._reset: set[str] = set()  # the nodes that have last joined without a shutdown before
        self._clocks: dict[str, float] = {}  # clock ID -> its first change of the ledger

    def add_entry(self, at: float, entry: Entry) -> None:
        code = entry["code"]
        node = entry.get("node", "")
        if code == "NODE-LEAVES":
            self._left.add(node)
        elif code in ("JOINED", "ADOPTED") and node in self._left:
            self._left.remove(node)
            self._reset.discard(node)
        elif code in ("JOINED", "ADOPTED"):
            self._reset.add(node)
        if "rebooted_s" in entry:
            self._rebooted_s[node] = entry["rebooted_s"]
        elif code in ("NODE-DOWN", "GROUP-ONLINE"):
            self._rebooted_s.pop(node, None)
        if code in (LAST_HEARD, "NO-LEADER"):
            if not entry.get("planned") and entry.get("by", node) not in self._down:
                self._add_report(at, entry)
            return
        if not entry.get("own"):
            self._clocks.setdefault(entry_fields.clock_id(entry), at)
        if self._reports and (code == "LEADER-BACK" or not entry.get("own")):
            self._expire_reports(at, node if code == "NODE-DOWN" else "")
        if code in ("NODE-DOWN", "JOINED", "GROUP-ONLINE"):
            self._down.pop(node, None)
        if code == "NODE-DOWN":
            self._down[node] = at - entry_fields.silent_s(entry)

    def _add_report(self, at: float, entry: Entry) -> None:
        heard = entry.get("heard", {"": entry_fields.silent_s(entry)})
        self._reports += [
            _Report(node, entry["node"], entry_fields.clock_id(entry), at - silent_s, at, entry.get("wait_s", 0))
            for node, silent_s in heard.items()
        ]

    def _expire_reports(self, at: float, lost: str) -> None:
        """Follow a sign that there is a leader. If it is older than a report, only the reporter was cut off."""
        self._reports = [
            report._replace(expires_at=min(report.expires_at, at + report.wait_s + FOUND_WITHIN_S))
            for report in self._reports
            if report.written_at <= at < report.expires_at and (report.by != lost or report.node in ("", lost))
        ]

    def has_failed(self, node: str) -> bool:
        """Return whether the node is down without a shutdown."""
        return node in self._down and node not in self._left

    def has_crashed(self, node: str) -> bool:
        """Like `has_failed`, for a lost owner that may have joined again since."""
        return (node in self._down or node in self._reset) and node not in self._left

    def is_last_to_leave(self, shutdown: Entry) -> bool:
        return self._left.issuperset(entry_fields.names_in(shutdown, "members"))

    def guess_owner(self, entry: Entry, previous_code: str) -> str:
        """Return the node from which a group is taken over, in a journal that begins after the group's last start."""
        is_first = entry["code"] == "TAKEOVER" and not previous_code and "ledger" not in entry
        return next(reversed(self._down), "") if is_first else ""

    def find_last_heard(self, node: str) -> Beginning | None:
        """Return when the nodes without a leader last heard an owner."""
        return max((Beginning(report.heard_at) for report in self._reports if report.node == node), default=None)

    def find_lease_end(self, node: str) -> float:
        """Return until when an owner may have served after the nodes without a leader last heard it."""
        return max(
            (report.heard_at + report.wait_s for report in self._reports if report.node == node), default=-_FOREVER
        )

    def find_loss(self, node: str, at: float, entry: Entry, clock: str) -> Beginning | None:
        """Return when the owner last ran, or None if this entry does not take a group from a lost owner.

        `clock` is the cluster clock of the group's previous record. It lasts as long as any node does.
        """
        if "heard_s" in entry and not entry.get("unseen"):
            return Beginning(at - entry["heard_s"])
        has_rebooted = entry_fields.entry_cause(entry).code == codes.NODE_REBOOTED
        if not ("heard_s" in entry or node in self._down or has_rebooted or entry.get("was")):
            return None
        heard = self.find_last_heard(node)
        if heard is not None:
            return heard
        if "heard_s" in entry:
            noticed = Beginning(at - self.find_least_absence_s(node, entry), True)
        else:
            heard_at = min(self._down.get(node, at), at - entry_fields.silent_s(entry))
            has_missed_stop = bool(entry.get("skipped")) and node not in self._down
            noticed = Beginning(heard_at, has_rebooted or has_missed_stop or self._is_cold_start(at, entry, clock))
        gaps = [Beginning(report.heard_at, report.clock != clock) for report in self._reports if not report.node]
        return min([noticed, *gaps])

    def find_least_absence_s(self, node: str, entry: Entry) -> float:
        """Return for how long the nodes that run at this entry have been without the lost boot of an owner."""
        return max(float(entry.get("heard_s", 0.0)), self._rebooted_s.get(node, 0.0))

    def _is_cold_start(self, at: float, entry: Entry, previous_clock: str) -> bool:
        clock = entry_fields.clock_id(entry)
        first = next(filter(None, self._clocks), "")
        return clock not in ("", previous_clock, first) and at <= self._clocks.get(clock, at) + _COLD_START_S
