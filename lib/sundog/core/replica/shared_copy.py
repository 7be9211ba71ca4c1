"""Keeps the record of a copy on a shared pool with the pool's owner.

Everything that replication stores about a copy is in its pool, and the pool's start verifies its GUID. So whatever the
ledger knows of that copy stays true when the pool moves, and only the node's name changes.
"""

from dataclasses import replace

from sundog.config.model import Group
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, GroupEntry, Ledger
from sundog.core.ledger.replicas import SOURCE_GONE, ReplicaRecord


def uses_shared_pool(group: Group, record: ReplicaRecord | None, node: str) -> bool:
    """The record still names a node that has been removed from the groups while it had the pool."""
    return bool(group.pool_group) and (node in group.pool_nodes or (record is not None and record.is_shared(node)))


def follow_pool(group: Group, entry: GroupEntry, ledger: Ledger, is_config_active: bool = True) -> GroupEntry:
    """Return the entry whose record names the pool's owner. Only the active configuration changes who shares it."""
    record = entry.replica
    if record is None or not (group.pool_group or record.sharers):
        return entry
    pool = ledger.groups.get(group.pool_group, NEW_ENTRY)
    nodes = group.pool_nodes
    if is_config_active:
        first = record.source if record.source in nodes else pool.owner or next(iter(nodes), "")
        record = _shared_by(record, next(iter(record.sharers.values()), first), nodes)
    if entry.state == OFFLINE or not record.is_shared(entry.owner or ""):
        if pool.state != OFFLINE:
            record = record.with_keeper(pool.owner or "")
        elif is_config_active and nodes and record.keeper_of(nodes[0]) not in nodes:
            record = record.with_keeper(nodes[0])
    return entry if record == entry.replica else replace(entry, replica=record)


def _shared_by(record: ReplicaRecord, keeper: str, nodes: tuple[str, ...]) -> ReplicaRecord:
    others = sorted(set(nodes) - {keeper})
    for node in others:
        record = record.without_standby(node)
    if record.source in others:
        # The newest data is on a local pool of a node that is now said to use the shared one.
        record = replace(record, source="", basis=SOURCE_GONE, is_original=False)
    return replace(record, sharers=dict.fromkeys(others, keeper))
