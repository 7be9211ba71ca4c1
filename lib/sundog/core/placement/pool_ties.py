"""Ties a replicated group, the *user*, to the group of the shared pool under its dataset.

On the pool's nodes, a user starts only where the pool is online, stops before it, and moves with it. An offline user
goes to the pool, and fetches the pool only if it cannot run there. On a node with a copy of its own the user is free,
and the pool stays online to receive its rounds.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace

from sundog.config.model import Group
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE, STARTING, STOPPING, GroupEntry, Ledger
from sundog.core.ledger.maintenance import find_suspension
from sundog.core.placement import state_transitions
from sundog.core.replica import shared_copy


def locate_pool(user: Group, ledger: Ledger) -> str | None:
    """Return the member that has the user's pool or is about to get it, or None."""
    pool = ledger.groups.get(user.pool_group, NEW_ENTRY)
    if pool.state == OFFLINE and pool.cause.code in codes.WITHOUT_NODE:
        return None
    node = pool.owner if pool.state in (STARTING, ONLINE) else pool.target
    member = ledger.members.get(node or "")
    return node if member is not None and member.joined else None


def is_on_pool(user: Group, entry: GroupEntry) -> bool:
    """Return whether the group is active on its shared pool."""
    return entry.state != OFFLINE and shared_copy.uses_shared_pool(user, entry.replica, entry.owner or "")


def list_tied_groups(group: Group, groups: Mapping[str, Group]) -> tuple[str, ...]:
    """Return the groups that move with this one: by a `together` rule, or as a shared pool and its users."""
    pool = groups.get(group.pool_group, group)
    on_pool = (pool.name, *pool.pool_users) if pool.pool_users else ()
    return (*group.rules.together, *on_pool)


def list_present_users(pool: Group, ledger: Ledger) -> list[str]:
    """Return the users that run on the pool, or wait to start on it."""
    entries = {name: ledger.groups.get(name, NEW_ENTRY) for name in pool.pool_users}
    return [
        name
        for name, entry in entries.items()
        if (entry.owner if entry.state in (STARTING, ONLINE) else entry.target) in pool.nodes
        and entry.cause.code not in codes.WITHOUT_NODE
    ]


def start_waits_for(group: Group, node: str, ledger: Ledger) -> list[str]:
    """Return the pool's group if it must come online on the node first, or the users that must stop before it may."""
    if node in group.pool_nodes:
        pool = ledger.groups.get(group.pool_group, NEW_ENTRY)
        record = ledger.groups.get(group.name, NEW_ENTRY).replica
        is_ready = (pool.state, pool.owner) == (ONLINE, node) and record is not None and node not in record.sharers
        return [] if is_ready else [group.pool_group]
    entries = {name: ledger.groups.get(name, NEW_ENTRY) for name in group.pool_users}
    nodes = (*group.nodes, ledger.groups.get(group.name, NEW_ENTRY).owner) if entries else ()
    return [name for name, entry in entries.items() if entry.state != OFFLINE and entry.owner in nodes]


def stop_waits_for(pool: Group, ledger: Ledger) -> list[str]:
    """Return the users that are still active on a stopping pool, or that have a final round to send from it."""
    owner = ledger.groups[pool.name].owner
    awaited = []
    for name in pool.pool_users:
        entry = ledger.groups.get(name, NEW_ENTRY)
        record = entry.replica
        if entry.state != OFFLINE:
            needs_pool = entry.owner == owner
        else:
            is_sending = record is not None and record.source == owner and not record.is_final_over
            needs_pool = is_sending and entry.target not in pool.nodes
        if needs_pool:
            awaited.append(name)
    return awaited


def rank_by_pool(user: Group, order: Sequence[str], ledger: Ledger) -> Sequence[str]:
    """Put the pool's node before the others that share it, unless an operator has named one of those."""
    entry = ledger.groups.get(user.name, NEW_ENTRY)
    location = locate_pool(user, ledger)
    if entry.state != OFFLINE or location is None or location not in user.pool_nodes:
        return order
    first = next(number for number, node in enumerate(order) if node in user.pool_nodes)
    if order[first] == entry.target and entry.cause.code == codes.ONLINE_REQUESTED:
        first += 1
    return [*order[:first], location, *order[first:]]


def is_stopped_with_pool(user: Group, ledger: Ledger) -> bool:
    """Return whether the group waits for a pool that an operator has stopped. That is no reason for a failover."""
    entry = ledger.groups[user.name]
    is_pool_wanted = ledger.groups.get(user.pool_group, NEW_ENTRY).wanted == ONLINE
    return not is_pool_wanted and entry.cause.code == codes.DEPENDENCY_OFFLINE and entry.target is None


def follow_stop(group: Group, ledger: Ledger) -> dict[str, GroupEntry]:
    """Return the stops that follow from this group's: of a pool's users, or of the pool that a user takes along."""
    entry = ledger.groups[group.name]
    takes_pool = entry.target in group.pool_nodes and entry.target != entry.owner
    return {
        name: _stop_with(ledger.groups[name], group.name, entry)
        for name in ((group.pool_group,) if takes_pool else group.pool_users)
        if _can_stop(name, ledger) and ledger.groups[name].owner == entry.owner
    }


def stop_users_without_pool(groups: Mapping[str, Group], ledger: Ledger) -> Ledger:
    """Stop each user whose pool has failed or must leave. A graceful stop of the pool yields to its users instead."""
    for name, user in groups.items():
        if user.pool_group and _can_stop(name, ledger) and is_on_pool(user, ledger.groups[name]):
            entry = ledger.groups[name]
            pool = ledger.groups.get(user.pool_group, NEW_ENTRY)
            if pool.owner != entry.owner or not (pool.state == ONLINE or (pool.state == STOPPING and pool.graceful)):
                ledger = ledger.with_group(name, _stop_with(entry, user.pool_group, pool))
    return ledger


def _can_stop(name: str, ledger: Ledger) -> bool:
    is_running = ledger.groups.get(name, NEW_ENTRY).state in (STARTING, ONLINE)
    return is_running and find_suspension(ledger.maintenance, name) is None


def _stop_with(entry: GroupEntry, name: str, first: GroupEntry) -> GroupEntry:
    if first.wanted != ONLINE or first.cause.code == codes.DEPENDENCY_OFFLINE:
        cause = Cause(codes.DEPENDENCY_OFFLINE, group=name)
    elif first.cause.code in codes.PLANNED or first.cause.code in codes.SHUTDOWNS:
        cause = first.cause
    else:
        cause = Cause(codes.FOLLOWS_PARTNER, group=name)
    stopping = state_transitions.begin_stop(entry, cause, first.target, first.graceful)
    return replace(stopping, requested_node=first.requested_node)
