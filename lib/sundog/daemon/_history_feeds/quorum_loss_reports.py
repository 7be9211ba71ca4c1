"""Records in the cluster history which votes a node without quorum misses, and which groups may have stopped.

The ledger cannot change without a leader, so it says neither. incident/quorum_losses.py reads these records.
"""

from typing import Protocol

from sundog.core.lead import cluster_stop
from sundog.core.ledger.ledger import ONLINE, STOPPING, GroupEntry
from sundog.core.vote import voters
from sundog.daemon._history.cluster_history import HistoryRecorder
from sundog.daemon.status.quorum import QuorumContext, explain_missing_votes, list_missing_votes
from sundog.daemon.status.silent_nodes import SILENT_FRACTION
from sundog.daemon.timestamps.boot_contacts import BootContacts
from sundog.health.core_evidence import heard_nodes
from sundog.journal.writer import make_entry
from sundog.messages import msg


class QuorumLossContext(QuorumContext, Protocol):
    is_shutting_down: bool


class QuorumLossReporter:
    """Writes a record whenever a further vote or group is lost. Times are on the loop's clock."""

    def __init__(self, daemon: QuorumLossContext, recorder: HistoryRecorder, contacts: BootContacts) -> None:
        self._daemon = daemon
        self._recorder = recorder
        self._contacts = contacts
        self._leaderless_since = daemon.loop.time()
        self._has_had_leader = False
        self._reported_votes: set[str] = set()
        self._reported_groups: set[tuple[str, bool]] = set()  # each with whether its owner was heard

    def check_quorum(self, now: float, is_resetting: bool) -> None:
        """Report a loss of quorum after one timeout, or sooner if this host is about to be reset."""
        daemon = self._daemon
        if daemon.node.leader:
            self._leaderless_since = now
            self._has_had_leader = True
            self._reported_votes.clear()
            self._reported_groups.clear()
            return
        ledger = daemon.node.ledger
        timing = daemon.cluster.timing
        leaderless_s = now - self._leaderless_since
        is_early = leaderless_s < timing.timeout_s
        if (is_early and not is_resetting) or not self._is_reporter():
            return
        within_s = timing.timeout_s * (SILENT_FRACTION if is_early else 1)
        missing = list_missing_votes(daemon, within_s)
        if voters.can_reach_quorum([ledger.voters], missing):
            return
        owners = {name: entry.owner for name, entry in ledger.groups.items() if self._has_stopped(entry, now)}
        heard = set(heard_nodes(daemon.node, now)).difference(missing) | {daemon.name}
        groups = {(name, owner in heard) for name, owner in owners.items()}
        if self._reported_votes.issuperset(missing) and self._reported_groups.issuperset(groups):
            return
        self._reported_votes.update(missing)
        self._reported_groups.update(groups)
        text = msg("{node} lost quorum: {reason}", node=daemon.name, reason=explain_missing_votes(daemon, within_s))
        sites = [
            site
            for site, nodes in daemon.cluster.sites.items()
            if set(nodes) & set(missing) and heard.isdisjoint(nodes)
        ]
        fields = {"missing_votes": missing, "silent_sites": sites, "owners": owners, "heard": sorted(heard)}
        entry = make_entry("QUORUM-LOST", "error", text, "", daemon.name, fields)
        entry.update(
            silent_s=round(leaderless_s, 3), wait_s=ledger.wait_s(timing), unseen=int(not self._has_had_leader)
        )
        self._recorder.record_quorum_loss(entry, is_certain=not is_early)

    def _is_reporter(self) -> bool:
        """Return whether the loss is unplanned, and this node's ledger does not show that the others went on alone."""
        ledger = self._daemon.node.ledger
        member = ledger.members.get(self._daemon.name)
        is_member = member is not None and member.joined
        is_planned = self._daemon.is_shutting_down or cluster_stop.is_stopped(ledger)
        return is_member and not is_planned

    def _has_stopped(self, entry: GroupEntry, now: float) -> bool:
        """Return whether the group's owner has rebooted, or is silent after the end of every lease."""
        daemon = self._daemon
        ledger = daemon.node.ledger
        owner = entry.owner or ""
        if entry.state not in (ONLINE, STOPPING):
            return False
        if owner == daemon.name:
            return entry.boot_id != daemon.boot.boot_id
        if ledger.is_detached(owner, entry.boot_id) or now < self._leaderless_since + ledger.wait_s(
            daemon.cluster.timing
        ):
            return False
        return self._contacts.heard_at(owner, entry.boot_id) < now - daemon.cluster.timing.timeout_s
