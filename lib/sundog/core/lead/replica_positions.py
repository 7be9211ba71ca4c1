"""Records how far each copy of a replicated dataset has come, so that a rewind of its pool is noticed (rule 18).

A pool that goes back in time takes Sundog's records in it along, and the other copies may be down. Only the ledger then
knows that the copy had later rounds. No position exceeds its own node's report, so a delayed report never looks like a
rewind. The node compares its copy with the position, and so does the start method.
"""

from collections.abc import Mapping
from dataclasses import replace

from sundog.config.model import LEDGER_ROOM_GROUPS, REPLICATED_GROUP_WEIGHT
from sundog.core.lead.planning_types import LeaderView, PlanDraft
from sundog.core.lead.replica_records import put_record
from sundog.core.ledger.ledger import ONLINE, STARTING, Ledger
from sundog.core.ledger.replicas import ReplicaRecord
from sundog.core.messages.replicas import LocalCopy

#: New rounds alone change the ledger only this often.
_INTERVAL_S = 60.0


def record_positions(view: LeaderView, draft: PlanDraft, chosen: Ledger) -> None:
    """Store the positions of all groups if those of one are due. Call this before any group is placed."""
    records = {}
    is_due = False
    groups = draft.ledger.groups
    replicas = {name: entry.replica for name, entry in groups.items() if entry.replica is not None}
    # The positions of one replica take the room of two more groups.
    room = LEDGER_ROOM_GROUPS - len(groups) - (REPLICATED_GROUP_WEIGHT - 1) * len(replicas)
    max_with_positions = room // 2
    for number, (name, old) in enumerate(replicas.items()):
        entry = groups[name]
        if entry.state == STARTING:  # a report may be from before the takeover
            continue
        has_room = number < max_with_positions
        new = _with_positions(view, draft.ledger, name, old) if has_room else replace(old, timeline=0, reached={})
        if new == old:
            continue
        records[name] = new
        age_s = view.evidence.age_s(view.now, ("positions", name, *old.reached.values()))
        has_only_advanced = new.timeline == old.timeline and new.reached.keys() == old.reached.keys()
        is_written_anyway = entry != chosen.groups.get(name)
        is_due = is_due or age_s >= _INTERVAL_S or not has_only_advanced or is_written_anyway
    if is_due:
        for name, record in records.items():
            put_record(draft, name, record)


def _with_positions(view: LeaderView, ledger: Ledger, name: str, record: ReplicaRecord) -> ReplicaRecord:
    """Return the record with the source's timeline, and with the txg that each trusted copy has reached on it."""
    entry = ledger.groups[name]
    source = _last_copy(view, ledger, name, record.source, entry.boot_id)
    group = view.cluster.groups.get(name)
    copies = {node: _last_copy(view, ledger, name, node) for node in (group.nodes if group else ())}
    if source.was_source and source.latest_timeline is not None and record.basis:
        if source.latest_timeline != record.timeline:  # the txgs of different timelines cannot be compared
            if entry.state == ONLINE and record.timeline and len(source.history) == 1:
                record = _after_rollback_in_use(record, source, copies)
            record = replace(record, timeline=source.latest_timeline, reached={})
        if entry.state == ONLINE and record.is_original and not record.accepted:
            record = replace(record, is_original=False)  # the consent does not cover a later rewind
    reported = {node: copy.latest_txg for node, copy in copies.items() if copy.latest_timeline == record.timeline}
    if record.source in reported and copies[record.source].was_source:
        # ZFS lists a snapshot before its txg is on disk (dsl_pool_sync), so a crash after a stall of the disks may
        # lose it. Only the start and the rounds that a standby has received are known to be durable.
        sent = (txg for node, txg in reported.items() if node != record.source)
        durable = max([copies[record.source].started_txg + 1, *sent])
        reported[record.source] = min(reported[record.source], durable)
    reached = {
        node: max(reported.get(node, 0), record.reached.get(node, 0))
        for node in sorted(record.trusted_nodes)
        if node in reported or node in record.reached
    }
    return replace(record, reached=reached)


def _after_rollback_in_use(record: ReplicaRecord, source: LocalCopy, copies: Mapping[str, LocalCopy]) -> ReplicaRecord:
    """Reject the copies that lack the source's new timeline. It has no ancestors, so they have the undone data."""
    lacking = [node for node, copy in copies.items() if copy.latest_timeline != source.latest_timeline]
    record = record.with_other_copies_rejected(record.source, lacking)
    for node in record.rejected:
        record = record.without_standby(node)
    return record


def _last_copy(view: LeaderView, ledger: Ledger, name: str, node: str, boot_id: str = "") -> LocalCopy:
    """Return the node's last report in the group's epoch, even if the node has failed since.

    A report under another configuration may be about another dataset.
    """
    peer = view.peers.peers.get(node)
    if peer is None or peer.beat is None or boot_id not in ("", peer.beat.boot_id):
        return LocalCopy()
    if peer.beat.config != ledger.config_digest:
        return LocalCopy()
    entry = ledger.groups[name]
    beat = peer.beat.replicas.get(name)
    return beat.copy if beat is not None and beat.copy is not None and beat.epoch == entry.epoch else LocalCopy()
