"""The leader's record of where the data of each offline replicated group is (rules 18, 19 and 21).

The record follows the configuration, gets its first source from a comparison of the copies, and takes in the result of
each final round. core/lead/replica_standbys.py keeps it up to date while the group is active.
"""

from collections.abc import Callable, Container
from dataclasses import replace

from sundog.config.model import Group
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.lead.planning_types import LeaderView, PlanDraft
from sundog.core.ledger.ledger import OFFLINE, ONLINE, GroupEntry, Ledger
from sundog.core.ledger.replicas import SOURCE_GONE, RemovedReplica, ReplicaRecord
from sundog.core.messages.effects import JournalMessage
from sundog.core.messages.replicas import FOREIGN, INCOMPLETE, MISSING, LocalCopy, ReplicaBeat
from sundog.core.replica import data_placement, final_round, shared_copy
from sundog.core.replica.fault_text import describe_fault_code
from sundog.messages import msg

#: This bounds the ledger's size. Beyond it, a rollback finds the source by a comparison of the copies.
_MAX_REMOVED_REPLICAS = 16
#: A source must begin a repeated final round within this many timeouts. From then on it limits the wait itself.
_REPEAT_TIMEOUTS = 5


def update_records(view: LeaderView, draft: PlanDraft) -> None:
    """Bring the records up to date, before any group is placed."""
    if view.cluster.digest == draft.ledger.config_digest:
        _follow_configuration(view, draft)
    for name, entry in draft.ledger.groups.items():
        if entry.replica is not None:
            _follow_shared_pool(view, draft, name)
            _drop_lost_copies(view, draft, name)
            _follow_restore(view, draft, name)
            _follow_rejected_copies(view, draft, name)
            _record_requested_stop(view, draft, name)
            if entry.state == OFFLINE:
                _choose_source(view, draft, name)
                _record_final_round(view, draft, name)
                _record_received(view, draft, name)


def repeat_final_rounds(view: LeaderView, draft: PlanDraft, before: Ledger) -> None:
    ledger = draft.ledger
    draft.ledger = with_repeated_finals(before, ledger, lambda node, name: bool(member_beat(view, ledger, node, name)))


def with_repeated_finals(before: Ledger, ledger: Ledger, has_reported: Callable[[str, str], bool]) -> Ledger:
    """Ask for another final round of each offline group whose start has just been requested, if its source reports.

    An operator may have changed the dataset a moment ago, or in a way that the source cannot see. If the round fails,
    the earlier one still counts, unless the source reports it as outdated. While rounds are paused, no round is
    repeated, so such a change stays on the source.
    """
    if ledger.groups is before.groups:
        return ledger
    for name, entry in ledger.groups.items():
        record = entry.replica
        if record is None or record.accepted or record.paused or (entry.state, entry.wanted) != (OFFLINE, ONLINE):
            continue
        if not record.final and not record.outdated:
            continue
        old = before.groups.get(name, entry)
        is_requested = old.state == OFFLINE and (old.wanted != ONLINE or entry.target not in (None, old.target))
        if is_requested and has_reported(record.source, name):
            ledger = ledger.with_group(name, replace(entry, replica=record.with_repeated_final()))
    return ledger


def member_beat(view: LeaderView, ledger: Ledger, node: str, group: str) -> ReplicaBeat | None:
    """Return a member's newest report on the group's replica, if it is about the group's present epoch."""
    peer = view.peers.peers.get(node)
    member = ledger.members.get(node)
    if peer is None or peer.beat is None or member is None or not member.joined or peer.beat.boot_id != member.boot_id:
        return None
    record = ledger.groups[group].replica
    if record is not None and node in record.sharers:
        return None
    beat = peer.beat.replicas.get(group)
    return beat if beat is not None and beat.epoch == ledger.groups[group].epoch else None


def reported_copies(view: LeaderView, ledger: Ledger, group: str) -> dict[str, LocalCopy]:
    """Return the copies that the members report, by node. A node with another configuration may mean another
    dataset.
    """
    beats = {
        node: member_beat(view, ledger, node, group)
        for node, member in ledger.members.items()
        if view.peers.runs_configuration(node, member.boot_id, ledger.config_digest)
    }
    return {node: beat.copy for node, beat in beats.items() if beat is not None and beat.copy is not None}


def put_record(draft: PlanDraft, group: str, record: ReplicaRecord | None) -> None:
    if record != draft.entry(group).replica:
        draft.put(group, replace(draft.entry(group), replica=record))


def _follow_configuration(view: LeaderView, draft: PlanDraft) -> None:
    """Give each offline group the record of its dataset. A dataset that passes to another group keeps its record."""
    groups = view.cluster.groups
    released = {
        name: entry
        for name, entry in draft.ledger.groups.items()
        if entry.replica is not None and (name not in groups or data_placement.record_of(groups[name], entry) is None)
    }
    by_dataset = {entry.replica.dataset: entry for entry in released.values() if entry.replica is not None}
    removed = (entry.removed_replica for entry in draft.ledger.groups.values())
    former_sources = {each.dataset: each.source for each in removed if each is not None}
    for name, entry in released.items():
        if entry.state == OFFLINE:
            _remove_record(draft, name)
    for name, group in groups.items():
        spec = group.replica
        if spec is None:
            continue
        entry = draft.entry(name)
        record = data_placement.record_of(group, entry)
        if record is None:
            former = by_dataset.get(spec.dataset, GroupEntry())
            if entry.state != OFFLINE or former.state != OFFLINE:
                continue
            record = former.replica or ReplicaRecord(
                spec.dataset, spec.max_loss_s, former_source=former_sources.get(spec.dataset, "")
            )
            _forget_removal(draft, spec.dataset)
        put_record(draft, name, _with_settings(record, group))


def _remove_record(draft: PlanDraft, name: str) -> None:
    """Keep only the source, so that a rollback can start the group there even while a standby is down."""
    entry = draft.entry(name)
    assert entry.replica is not None
    source = entry.replica.source or entry.replica.former_source
    count = sum(each.removed_replica is not None for each in draft.ledger.groups.values())
    if source and count < _MAX_REMOVED_REPLICAS:
        entry = replace(entry, removed_replica=RemovedReplica(entry.replica.dataset, source))
    draft.put(name, replace(entry, replica=None))


def _forget_removal(draft: PlanDraft, dataset: str) -> None:
    for name, entry in draft.ledger.groups.items():
        if entry.removed_replica is not None and entry.removed_replica.dataset == dataset:
            draft.put(name, replace(entry, removed_replica=None))


def with_bounds(record: ReplicaRecord, group: Group, complete: Container[str] = ()) -> ReplicaRecord:
    """Return the record with the configured `max_loss` of each standby, which depends on the source.

    A standby that is in step is only known to be within its old bound. If its bound is lowered, the standby is
    therefore no longer in step, unless it is among the nodes in `complete`.
    """
    spec = group.replica
    assert spec is not None
    bounds = {node: spec.route(record.source, node).max_loss_s for node in group.nodes}
    if record.source in record.bounds_s:
        bounds[record.source] = record.bounds_s[record.source]
    bounds = {node: bound_s for node, bound_s in bounds.items() if bound_s != spec.max_loss_s}
    if (spec.max_loss_s, bounds) == (record.max_loss_s, record.bounds_s):
        return record
    new = replace(record, max_loss_s=spec.max_loss_s, bounds_s=bounds)
    lowered = [node for node in record.in_step if new.max_loss_of(node) < record.max_loss_of(node)]
    in_step = tuple(
        node for node in record.in_step if node not in lowered or (node in complete and new.max_loss_of(node))
    )
    fallback = tuple(node for node in record.fallback if node in (*in_step, *record.carried))
    return replace(new, in_step=in_step, fallback=fallback)


def _with_settings(record: ReplicaRecord, group: Group) -> ReplicaRecord:
    record = with_bounds(record, group)
    for node in sorted({*record.following, *record.in_step, *record.final, *record.fallback} - set(group.nodes)):
        record = record.without_standby(node)
    return record


def _follow_shared_pool(view: LeaderView, draft: PlanDraft, name: str) -> None:
    group = view.cluster.groups.get(name)
    entry = draft.entry(name)
    if group is not None and data_placement.record_of(group, entry):
        is_config_active = view.cluster.digest == draft.ledger.config_digest
        put_record(draft, name, shared_copy.follow_pool(group, entry, draft.ledger, is_config_active).replica)


def _drop_lost_copies(view: LeaderView, draft: PlanDraft, name: str) -> None:
    """Stop counting on a standby that reports that its copy is gone."""
    record = draft.entry(name).replica
    assert record is not None
    for node, copy in reported_copies(view, draft.ledger, name).items():
        if copy.state in (MISSING, FOREIGN, INCOMPLETE) and not copy.was_source:
            record = record.without_standby(node)
    put_record(draft, name, record)


def _follow_restore(view: LeaderView, draft: PlanDraft, name: str) -> None:
    """End a restore that has succeeded, or return to the displaced data if the kept data was provably never used."""
    entry = draft.entry(name)
    record = entry.replica
    if record is None or not record.restoring:
        return
    beat = member_beat(view, draft.ledger, record.source, name) or ReplicaBeat(name, entry.epoch)
    copy = beat.copy or LocalCopy()
    is_committed = copy.has_restored(record.restoring)
    ended = replace(record, restoring=(), former_source="")
    if entry.state == ONLINE or (is_committed and copy.was_source):
        others = tuple(node for node in sorted(draft.ledger.members) if record.keeper_of(node) != record.source)
        _kept_guid, timeline = record.restoring
        put_record(draft, name, replace(ended, restored=timeline, rejected=others))
        text = msg("kept data has replaced {dataset} on {node}", dataset=record.dataset, node=record.source)
        draft.effects.append(JournalMessage("REPLICA-RESTORED", "notice", text, name, record.source))
    elif entry.state == OFFLINE and beat.is_unused and beat.copy is not None:
        if is_committed and record.former_source == record.source:
            return  # the displaced data is kept aside already, so the next start finishes the restore
        basis = "" if record.former_source else SOURCE_GONE
        put_record(draft, name, replace(ended, source=record.former_source, basis=basis))
        text = msg("the restore on {node} has failed, and group {group} keeps its data", node=record.source, group=name)
        draft.effects.append(JournalMessage("REPLICA-NOT-RESTORED", "warning", text, name, record.source))


def _follow_rejected_copies(view: LeaderView, draft: PlanDraft, name: str) -> None:
    """Remove from `record.rejected` the nodes that have received the source's data, or have left the group.

    If the group has started on a rejected copy, all other copies are rejected instead.
    """
    entry = draft.entry(name)
    record = entry.replica
    if record is None or not record.rejected or record.accepted:
        return
    if entry.state == ONLINE and record.source in record.rejected:
        record = record.with_other_copies_rejected(record.source, draft.ledger.members)
    copies = reported_copies(view, draft.ledger, name)
    current = {node for node, copy in copies.items() if copy.latest_timeline == record.timeline}
    current.update(record.following, record.final)
    rejected = tuple(node for node in record.rejected if record.keeper_of(node) not in current)
    group = view.cluster.groups.get(name)
    if group is not None and view.cluster.digest == draft.ledger.config_digest:
        rejected = tuple(node for node in rejected if node in group.nodes)
    put_record(draft, name, replace(record, rejected=rejected))


def _record_requested_stop(view: LeaderView, draft: PlanDraft, name: str) -> None:
    entry = draft.entry(name)
    record = entry.replica
    if record is not None:
        was_stopped = entry.state != ONLINE and (record.was_stopped or entry.wanted != ONLINE)
        is_changed = was_stopped and data_placement.has_changed_source(entry, reported_copies(view, draft.ledger, name))
        if (was_stopped, is_changed) != (record.was_stopped, record.is_source_changed):
            put_record(draft, name, replace(record, was_stopped=was_stopped, is_source_changed=is_changed))


def _choose_source(view: LeaderView, draft: PlanDraft, name: str) -> None:
    """Find the source of a group that is due to start, if the ledger does not know it (rule 21)."""
    entry = draft.entry(name)
    record = entry.replica
    group = view.cluster.groups.get(name)
    if record is None or record.source or entry.wanted != ONLINE:
        return
    if group is None or view.cluster.digest != draft.ledger.config_digest:
        return
    copies = reported_copies(view, draft.ledger, name)
    keepers = record.copy_nodes(group.nodes)
    if any(member.joined and node in keepers and node not in copies for node, member in draft.ledger.members.items()):
        return
    source = data_placement.find_source(group, entry, copies)
    if source is not None:
        copy = copies[source]
        put_record(draft, name, replace(record, source=source, base=copy.round, is_original=not copy.round))
        text = msg(
            "{source} has the newest data of {dataset}, and is the source of group {group}",
            source=source,
            dataset=record.dataset,
            group=name,
        )
        draft.effects.append(JournalMessage("REPLICA-SOURCE", "notice", text, name, source))


def _record_received(view: LeaderView, draft: PlanDraft, name: str) -> None:
    """Record how far the standbys have come, so that a start on the source notices if its pool was rewound.

    The start method compares the source's copy with this record. The leader cannot, because the source's own report may
    be missing, or older than a standby's.
    """
    record = draft.entry(name).replica
    if record is None or not record.source:
        return
    copies = reported_copies(view, draft.ledger, name)
    last_rounds = [copy.history[0] for node, copy in copies.items() if node != record.source and copy.history]
    highest_txgs: dict[int, int] = {}  # by timeline
    for timeline, txg in (*record.received, *last_rounds):
        highest_txgs[timeline] = max(txg, highest_txgs.get(timeline, txg))
    put_record(draft, name, replace(record, received=tuple(sorted(highest_txgs.items()))))


def _record_final_round(view: LeaderView, draft: PlanDraft, name: str) -> None:
    """Record which standbys have the final round, and whether the start has to wait for it any longer (rule 19)."""
    entry = draft.entry(name)
    record = entry.replica
    if record is None or not record.source:
        return
    member = draft.ledger.members.get(record.source)
    if member is None or not member.joined:
        put_record(draft, name, replace(record, is_final_over=True))
        return
    beat = member_beat(view, draft.ledger, record.source, name)
    if beat is None or beat.repeats != record.repeats:
        if record.repeats and not record.is_final_over:
            waited_s = view.evidence.age_s(view.now, ("final-round", name, entry.epoch, record.repeats))
            if waited_s >= _REPEAT_TIMEOUTS * view.cluster.timing.timeout_s:
                _end_final_round(view, draft, name, record, final_round.TIMED_OUT)
        return
    for node in sorted(record.final.keys() & beat.outdated):
        record = record.with_outdated_standby(node)
        if record.is_final_over:
            text = msg(
                "group {group} cannot fail over to {node}: {dataset} has changed since the final round",
                group=name,
                node=node,
                dataset=record.dataset,
            )
            draft.effects.append(JournalMessage("REPLICA-BEHIND", "warning", text, name, node))
    if beat.is_unused:
        record = record.after_unused_start()
    if beat.final:
        final = {node: beat.final[node] for node in record.copy_nodes(beat.final)}
        record = replace(record, final={**record.final, **final}, is_original=False, fallback=())
        record = replace(record, outdated=tuple(node for node in record.outdated if node not in beat.final))
    if beat.is_final_over and not record.is_final_over:
        _end_final_round(view, draft, name, record, beat.final_fault)
    else:
        put_record(draft, name, record)


def _end_final_round(view: LeaderView, draft: PlanDraft, name: str, record: ReplicaRecord, fault: str) -> None:
    """Let the group start. After a planned stop, no standby without the final round may take it over."""
    entry = draft.entry(name)
    group = view.cluster.groups.get(name)
    later = data_placement.served_later(group, record) if group else []
    awaited = [entry.target] if entry.target else [node for node in record.following if node not in later]
    missed = [node for node in awaited if not record.has_every_write(node)]
    if missed and entry.epoch:
        text = msg(
            "the final round of group {group} did not reach {missed} ({fault}); only {nodes} has every write",
            group=name,
            missed=", ".join(missed),
            fault=describe_fault_code(fault or "unreachable"),
            nodes=", ".join([record.source, *record.final]),
        )
        draft.effects.append(JournalMessage("REPLICA-FINAL-FAILED", "warning", text, name, record.source))
    record = replace(record, is_final_over=True)
    if not _has_failed(entry):
        record = replace(record, in_step=())
        if entry.target in missed and entry.wanted == ONLINE and entry.target != record.accepted:
            draft.stop_aborted.add(name)
            entry = replace(entry, target=None).with_causes(Cause(codes.FINAL_ROUND_FAILED, entry.target or ""))
    draft.put(name, replace(entry, replica=record))


def _has_failed(entry: GroupEntry) -> bool:
    """Return whether the last epoch ended with the loss of its owner, or with a failure of the group."""
    return entry.force or any(failure.epoch == entry.epoch for failure in entry.failures)
