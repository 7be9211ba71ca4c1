"""Finds in the history the periods in which the cluster had no quorum. Pure.

A node without quorum cannot tell whether it is only cut off, so its reports count until the history shows a leader.
If that leader has just been elected, after its own start or loss of quorum, the whole cluster had no quorum. Any other
leader has been there all along, and the reports concern only their writers (node_incidents.py).
"""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import NamedTuple

from sundog.incident import entry_fields
from sundog.incident.entry_fields import QUORUM_LOST, Entry

#: The first records of all nodes about one election are at most this far apart.
ELECTION_S = 5.0
#: A new leader finds the lost owners within this time, plus its wait for their leases.
FOUND_WITHIN_S = 60.0
_FOREVER = float("inf")


class TimedRecord(NamedTuple):
    """A record with its position in the history, and its instant on the scale of `timestamps.Stopwatch`."""

    position: int
    at: float
    entry: Entry

    @property
    def began_at(self) -> float:
        """The instant at which the reported state began."""
        return self.at - entry_fields.silent_s(self.entry)


@dataclass
class QuorumLoss:
    reports: list[TimedRecord]  # QUORUM-LOST and NO-LEADER
    end: TimedRecord | None = None  # the first sign of a leader

    @property
    def ended_at(self) -> float:
        return _FOREVER if self.end is None else self.end.at

    @property
    def is_cold_start(self) -> bool:
        """Whether nodes that had just started have only waited briefly for each other. A lost site is never that."""
        fields = (report.entry.get("fields", {}) for report in self.reports)
        if any(logged.get("silent_sites") and logged.get("owners") for logged in fields):
            return False
        return all(report.entry.get("unseen") for report in self.reports)

    @property
    def explanation(self) -> Entry:
        """The report that names the most votes, of the node that noticed first. Each side of a split misses others."""
        entries = [report.entry for report in self.reports if report.entry["code"] == QUORUM_LOST]
        of_first = (entry for entry in entries if entry["node"] == entries[0]["node"])
        return max(of_first, key=lambda entry: len(entry_fields.names_in(entry, "missing_votes")))

    def find_stopped_groups(self, now_at: float) -> dict[str, tuple[str, TimedRecord]]:
        """Return the groups that have stopped, each with its owner and first report, until a leader must know that.

        An owner that is merely silent may have quorum, until an election shows that no node had it.
        """
        return {
            group: (owner, report)
            for group, owner, report in reversed(self.list_reported_groups())
            if (self.end is not None or owner in entry_fields.names_in(report.entry, "heard"))
            and now_at < self.ended_at + report.entry.get("wait_s", 0) + FOUND_WITHIN_S
        }

    def list_reported_groups(self) -> list[tuple[str, str, TimedRecord]]:
        """Return each group whose owner has rebooted or is silent, with that owner and the report."""
        return [
            (group, str(owner), report)
            for report in self.reports
            if isinstance(owners := report.entry.get("fields", {}).get("owners"), dict)
            for group, owner in owners.items()
        ]


def find_quorum_losses(records: Iterable[TimedRecord]) -> list[QuorumLoss]:
    """Return the losses of quorum, the oldest first. The last one may still last."""
    losses = []
    pending = QuorumLoss([])
    generation = 0
    for record in records:
        entry = record.entry
        is_forced = entry.get("generation", 0) > generation
        generation = entry.get("generation", 0)
        is_report = entry["code"] in (QUORUM_LOST, "NO-LEADER")
        if record.at > pending.ended_at + (0 if is_report else ELECTION_S):
            pending = QuorumLoss([])
        if is_report:
            pending.reports.append(record)
        elif pending.reports and (entry["code"] == "LEADER-BACK" or not entry.get("own")):
            # A node that is cut off writes under an old version of the ledger, so its reports come too early.
            pending.reports = [report for report in pending.reports if report.at <= record.at]
            pending.end = (pending.end or record) if pending.reports else None
            if is_forced or entry.get("elected"):
                losses.append(pending)
                pending = QuorumLoss([])
    if pending.end is None:
        losses.append(pending)
    return [loss for loss in losses if any(report.entry["code"] == QUORUM_LOST for report in loss.reports)]
