"""Passes journal entries, ledger changes and the leader's state on to the cluster history."""

from typing import Callable

from sundog.core.ledger.ledger import Ledger
from sundog.daemon.cluster_history import HistoryRecorder
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.health_reports.exception_guard import HISTORY, InternalErrors
from sundog.daemon.timestamps.group_state_times import GroupTimestamps
from sundog.daemon.timestamps.node_state_times import NodeTimestamps
from sundog.journal.writer import Entry


class HistoryFeed:
    """A defect in the history is reported, and does not end the coordinator."""

    def __init__(
        self,
        daemon: Coordinator,
        recorder: HistoryRecorder,
        node_timestamps: NodeTimestamps,
        group_timestamps: GroupTimestamps,
        defects: InternalErrors,
        explain_no_leader: Callable[[], str],
    ) -> None:
        self._daemon = daemon
        self._recorder = recorder
        self._node_timestamps = node_timestamps
        self._group_timestamps = group_timestamps
        self._defects = defects
        self._explain_no_leader = explain_no_leader

    def record_journal_entry(self, entry: Entry) -> None:
        with self._defects.suppress(HISTORY):
            self._recorder.record_journal_entry(entry)

    def record_ledger_change(self, now: float, before: Ledger) -> None:
        daemon = self._daemon
        leads = daemon.node.leader == daemon.name
        self._group_timestamps.update(now, daemon.node.ledger.groups, self._recorder.is_late(leads))
        leaving = {**dict.fromkeys(before.detached, now), **daemon.node.nodes_shutting_down}
        wait_s = before.wait_s(daemon.cluster.timing)
        with self._defects.suppress(HISTORY):
            self._recorder.record_ledger_change(
                before,
                daemon.node.ledger,
                leads,
                leaving,
                lambda node: self._node_timestamps.lost_for_s(node, now, daemon.node.ledger, leads, wait_s),
            )

    def check_leader(self, now: float) -> None:
        daemon = self._daemon
        with self._defects.suppress(HISTORY):
            self._recorder.check_leader(
                now,
                daemon.node.leader or "",
                daemon.node.ledger.version,
                self._explain_no_leader,
                lambda: all(daemon.name <= other for other in self._node_timestamps.recently_seen(now)),
            )
