"""Removes from the ledger what it can no longer know about the copies of replicated datasets (rule 21)."""

from collections.abc import Collection
from dataclasses import replace

from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.ledger import replicas
from sundog.core.ledger.ledger import OFFLINE, GroupEntry, Ledger
from sundog.core.ledger.replicas import ReplicaRecord
from sundog.core.placement import state_transitions


def without_copies_of(node: str, ledger: Ledger) -> Ledger:
    """Return the ledger that no longer counts on any copy of a node that was removed, replaced or restored.

    No group may be active on the node.
    """
    entries = {}
    for name, entry in ledger.groups.items():
        if entry.removed_replica is not None and entry.removed_replica.source == node:
            entry = entries[name] = replace(entry, removed_replica=None)
        record = entry.replica
        if record is not None and record.is_shared(node):
            if node not in record.sharers:
                entries[name] = replace(entry, replica=record.with_keeper(min(record.sharers)))
        elif record is not None:
            record = replace(record.without_standby(node), former_source="")
            if record.source == node or (not record.source and entry.epoch):
                record = replace(record, source="", basis=replicas.SOURCE_GONE, is_original=False)
            entries[name] = replace(entry, replica=record)
    return ledger.with_groups(entries) if entries else ledger


def after_forced_quorum(entry: GroupEntry, runs_on: bool, nodes: Collection[str]) -> GroupEntry:
    """Return the entry for the first ledger of a forced quorum (rule 21).

    The lost side may have moved the group since, or dropped any standby. So the source is unknown, and a start that
    was already decided is withdrawn. Only a group that still `runs_on` a detached survivor keeps its source.

    A rollback of the source is not forgotten with it: the copies of the other `nodes` still have the undone writes.
    """
    record = entry.replica
    if record is None:
        return entry
    if runs_on:
        return replace(entry, replica=replace(record, in_step=(), following=(), carried=(), fallback=()))
    if record.is_source_changed and record.source:
        record = record.with_other_copies_rejected(record.source, nodes)
    basis = record.basis if record.basis == replicas.SOURCE_GONE else ""
    unknown = ReplicaRecord(
        record.dataset,
        record.max_loss_s,
        basis=basis,
        paused=record.paused,
        sharers=record.sharers,
        rejected=record.rejected,
    )
    return replace(state_transitions.begin_stop(entry, Cause(codes.SOURCE_UNKNOWN)), replica=unknown, graceful=False)


def after_abandoned_takeover(ledger: Ledger, survivors: Collection[str]) -> Ledger:
    """Return the ledger that does not count on these nodes' copies, which may hold the writes of their takeover.

    If the source is one of them, the group may have moved to another.
    """
    entries = {}
    for name, entry in ledger.groups.items():
        record = entry.replica
        if record is None:
            continue
        if record.source in survivors and len(record.copy_nodes(survivors)) > 1:
            entries[name] = after_forced_quorum(entry, False, ledger.members)
            continue
        for node in survivors:
            record = record.without_standby(node)
        entries[name] = replace(entry, replica=record)
    return ledger.with_groups(entries)


def with_rejected_copies(ledger: Ledger, survivors: Collection[str]) -> Ledger:
    """Return the ledger that marks these nodes' copies of the groups that an abandoned takeover may have taken."""
    entries = {}
    for name, entry in ledger.groups.items():
        record = entry.replica
        if record is not None and (record.source or entry.owner) not in survivors:
            rejected = tuple(sorted({*record.rejected, *survivors}))
            entries[name] = replace(entry, replica=replace(record, rejected=rejected))
    return ledger.with_groups(entries)


def without_removed_replicas(ledger: Ledger) -> Ledger:
    """Return the ledger for a forced quorum, whose lost side may have configured and moved any dataset again."""
    return ledger.with_groups(
        {name: replace(entry, removed_replica=None) for name, entry in ledger.groups.items() if entry.removed_replica}
    )


def sole_source_groups(node: str, ledger: Ledger) -> list[str]:
    """Return the offline groups whose last writes are only on this node.

    While the source is unknown, they are presumed to be on the last owner.
    """
    return [
        name
        for name, entry in ledger.groups.items()
        if entry.state == OFFLINE
        and entry.replica is not None
        and (entry.replica.source or entry.owner) == node
        and not entry.replica.final
        and not entry.replica.is_shared(node)
    ]
