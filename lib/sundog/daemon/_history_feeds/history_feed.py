"""Passes journal entries, ledger changes and the leader's state on to the cluster history."""

from collections.abc import Callable
from typing import Any

from sundog.core.ledger.ledger import GroupEntry, Ledger
from sundog.daemon._history.cluster_history import HistoryRecorder
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.health_reports.exception_guard import HISTORY, InternalErrors
from sundog.daemon.timestamps.boot_contacts import BootContacts
from sundog.daemon.timestamps.group_state_times import GroupTimestamps
from sundog.daemon.timestamps.node_state_times import NodeTimestamps
from sundog.journal.writer import Entry

#: A host is about to be reset when this fraction of the timeout is left.
_LAST_FRACTION = 0.25
#: Followers need not hear each other. After this many leases with a leader, the silence of an owner proves nothing.
_WITNESS_WAITS = 3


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
        reset_at: Callable[[], float | None],
        check_quorum: Callable[[float, bool], None],
    ) -> None:
        self.contacts = BootContacts()
        #: Called periodically with the time, and with whether this host is about to be reset.
        self.check_quorum = check_quorum
        self._disputed: dict[str, tuple[float, str]] = {}  # node that was still heard -> when which leader lost it
        self._reset_at = reset_at
        self._daemon = daemon
        self._recorder = recorder
        self._node_timestamps = node_timestamps
        self._group_timestamps = group_timestamps
        self._internal_errors = defects
        self._explain_no_leader = explain_no_leader

    def record_journal_entry(self, entry: Entry) -> None:
        with self._internal_errors.suppress(HISTORY):
            self._recorder.record_journal_entry(entry)

    def record_ledger_change(self, now: float, before: Ledger) -> None:
        daemon = self._daemon
        leads = daemon.node.leader == daemon.name
        self._group_timestamps.update(now, daemon.node.ledger.groups, self._recorder.is_late(leads))
        leaving = {**dict.fromkeys(before.detached, now), **daemon.node.nodes_shutting_down}
        decides = leads or daemon.node.ledger.generation != before.generation
        with self._internal_errors.suppress(HISTORY):
            self._record_relayed_frames(before)
            self._find_disputed_losses(now, before)
            self._recorder.record_ledger_change(
                before,
                daemon.node.ledger,
                leads,
                leaving,
                lambda node: self._silent_s(node, now, before, decides),
                lambda entry: self._describe_loss(entry, now, before, decides),
            )

    def _record_relayed_frames(self, ledger: Ledger) -> None:
        """Only the core sees the frames that arrive in the notes on a quorum device."""
        for name, member in ledger.members.items():
            heard_at = self._daemon.node.last_frame_at(name, member.boot_id)
            if name != self._daemon.name and heard_at > self.contacts.heard_at(name, member.boot_id):
                self.contacts.record_frame(name, member.boot_id, heard_at)

    def _find_disputed_losses(self, now: float, before: Ledger) -> None:
        """Remember the nodes that another leader has just declared down, although this node has heard them lately."""
        daemon = self._daemon
        leader = daemon.node.leader
        if leader is None or leader == daemon.name:
            return
        for name, member in daemon.node.ledger.members.items():
            is_lost = not member.joined and name in before.members and before.members[name].joined
            is_heard = self.contacts.heard_at(name, member.boot_id) > now - daemon.cluster.timing.timeout_s / 2
            if is_lost and is_heard and name not in daemon.node.nodes_shutting_down:
                self._disputed[name] = now, leader

    def _report_disputed_losses(self) -> None:
        """Record those of these nodes that keep sending heartbeats. An owner resets itself, and so is really lost."""
        for name, (lost_at, leader) in list(self._disputed.items()):
            member = self._daemon.node.ledger.members.get(name)
            if member is None or member.joined:
                del self._disputed[name]
            elif self.contacts.heard_at(name, member.boot_id) > lost_at + self._daemon.cluster.timing.beat_s:
                del self._disputed[name]
                self._recorder.record_still_heard(name, leader)

    def _is_resetting(self, now: float) -> bool:
        reset_at = self._reset_at()
        return reset_at is not None and reset_at - now < _LAST_FRACTION * self._daemon.cluster.timing.timeout_s

    def _silent_s(self, node: str, now: float, before: Ledger, decides: bool) -> float:
        """Return how long a node that the ledger has just lost has been silent."""
        wait_s = before.wait_s(self._daemon.cluster.timing, node)
        at = self.contacts.last_known_at(node, before.members[node].boot_id, wait_s)
        if decides and at is not None:
            return round(now - at, 3)
        return self._node_timestamps.lost_for_s(node, now, self._daemon.node.ledger, decides, wait_s)

    def _describe_loss(self, entry: GroupEntry, now: float, before: Ledger, decides: bool) -> dict[str, Any]:
        """Return the fields that say when the lost owner of a group last ran, and until when it may have served."""
        owner = entry.owner or ""
        wait_s = before.wait_s(self._daemon.cluster.timing, entry.owner)
        at = self.contacts.last_known_at(owner, entry.boot_id, wait_s)
        if before.is_detached(owner, entry.boot_id):  # its groups ran without heartbeats
            return {"heard_s": 0.0, "unseen": 1}
        began_at = self._node_timestamps.began_at
        heard_s = round(now - (began_at if at is None else at), 3)
        fields: dict[str, Any] = {"heard_s": heard_s}
        if at is None or self.contacts.is_backlog(at):
            fields["unseen"] = 1
        elif not decides:
            is_recent = max(at, self.contacts.leader_since) > now - _WITNESS_WAITS * wait_s
            fields["witness" if is_recent else "unseen"] = 1
        # Another owner may have served until the end of its lease, or until its host has booted again.
        down_s = max((heard_s - wait_s) * decides, self.contacts.find_replaced_s(owner, entry.boot_id, now))
        fields["down_s"] = round(now - began_at if owner == self._daemon.name else down_s, 3)
        return fields

    def check_leader(self, now: float) -> None:
        daemon = self._daemon
        with self._internal_errors.suppress(HISTORY):
            self.contacts.follow_leader(daemon.node.leader or "", now, daemon.node.ledger.wait_s(daemon.cluster.timing))
            self._report_disputed_losses()
            self.check_quorum(now, self._is_resetting(now))
            self._recorder.check_leader(
                now,
                daemon.node.leader or "",
                daemon.node.ledger.version,
                self._explain_no_leader,
                lambda: all(daemon.name <= other for other in self._node_timestamps.recently_seen(now)),
            )
