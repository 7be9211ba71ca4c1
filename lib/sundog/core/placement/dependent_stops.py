"""Propagates the stop of a group to its affinity partners (`together`) and its dependents (`after`).

Only a stop that begins in the current change of the ledger affects other groups. A new constraint alone stops nothing.
"""

from collections.abc import Mapping
from dataclasses import replace

from sundog.config.model import Group
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.ledger.ledger import NEW_ENTRY, ONLINE, STARTING, STOP_FAILED, STOPPING, GroupEntry, Ledger
from sundog.core.ledger.maintenance import find_suspension
from sundog.core.placement import constraints, pending_restart_marks, pool_ties, state_transitions
from sundog.messages import msg

#: A pool that moves for one of these causes can also stay where it is.
_OPTIONAL_MOVES = (codes.FOLLOWS_PARTNER, codes.MOVE_REQUESTED, codes.DRAINED)


def propagate_stops(groups: Mapping[str, Group], before: Ledger, ledger: Ledger) -> Ledger:
    """Return the ledger in which partners move with a group, and dependents stop with a group that is taken offline."""
    if ledger.groups is before.groups:
        return ledger
    todo = [
        name
        for name, group in groups.items()
        if (group.rules.together or group.rules.before or group.pool_group or group.pool_users)
        and _begins_to_stop(before.groups.get(name, NEW_ENTRY), ledger.groups.get(name, NEW_ENTRY))
    ]
    while todo:
        name = todo.pop()
        rules = groups[name].rules
        entry = ledger.groups[name]
        for other, new in pool_ties.follow_stop(groups[name], ledger).items():
            ledger = ledger.with_group(other, replace(new, accepts_outage=entry.accepts_outage))
            todo.append(other)
        for other in (*rules.together, *rules.before):
            old = ledger.groups.get(other, NEW_ENTRY)
            if old.state not in (STARTING, ONLINE) or find_suspension(ledger.maintenance, other) is not None:
                continue
            if other in rules.together and entry.target not in (None, old.owner):
                cause = entry.cause if entry.cause.code in codes.PLANNED else Cause(codes.FOLLOWS_PARTNER, group=name)
                new = state_transitions.begin_stop(old, cause, entry.target, entry.graceful)
                new = replace(new, requested_node=entry.requested_node)
            elif other in rules.before and entry.restarter:
                applied_on = entry.cause.node if entry.cause.code == codes.RESTART_REQUESTED else ""
                new = pending_restart_marks.begin_restart(old, pending_restart_marks.LEADER, applied_on)
            elif other in rules.before and (entry.wanted != ONLINE or entry.cause.code == codes.DEPENDENCY_OFFLINE):
                new = state_transitions.begin_stop(
                    old, Cause(codes.DEPENDENCY_OFFLINE, group=name), None, entry.graceful
                )
            elif other in rules.before and entry.cause.code in codes.SHUTDOWNS and old.owner == entry.owner:
                new = state_transitions.begin_stop(old, entry.cause, None, entry.graceful)
            else:
                continue
            ledger = ledger.with_group(other, replace(new, accepts_outage=entry.accepts_outage))
            todo.append(other)
    return ledger


def list_dependents(groups: Mapping[str, Group], name: str) -> list[str]:
    """Return the groups that are ordered after this one, also through others."""
    found = dict.fromkeys(groups[name].rules.before)
    todo = list(found)
    while todo:
        further = [other for other in groups[todo.pop()].rules.before if other not in found]
        found.update(dict.fromkeys(further))
        todo += further
    return list(found)


def stop_users_without_pool(groups: Mapping[str, Group], ledger: Ledger) -> Ledger:
    """Return the ledger in which the groups that lose their shared pool stop, with their partners."""
    return propagate_stops(groups, ledger, pool_ties.stop_users_without_pool(groups, ledger))


def _begins_to_stop(old: GroupEntry, new: GroupEntry) -> bool:
    return new.state == STOPPING and old.state in (STARTING, ONLINE)


def order_stops(groups: Mapping[str, Group], before: Ledger, ledger: Ledger) -> Ledger:
    """Return the ledger in which each stop waits for the stops of the group's dependents."""
    names = [
        name
        for name, entry in ledger.groups.items()
        if entry.state == STOPPING
        and name in groups
        and (
            entry.waits_for
            or (
                (groups[name].rules.before or groups[name].pool_users)
                and before.groups.get(name, NEW_ENTRY).state == ONLINE
            )
        )
    ]
    for name in sorted(names, key=lambda name: -groups[name].rules.depth):
        entry = ledger.groups[name]
        still_online = [other for other in entry.waits_for if ledger.groups[other].state == ONLINE]
        awaited_users = [user for user in groups[name].pool_users if user in entry.waits_for]
        unproven = [ledger.groups[user] for user in awaited_users if _is_unproven(ledger.groups[user])]
        if unproven and entry.wanted == ONLINE and entry.cause.code in _OPTIONAL_MOVES:
            # The pool cannot leave. Its other users, and that one, start again only while it is online.
            aborted = Cause(codes.STOP_ABORTED, detail=unproven[0].cause.detail)
            new = replace(entry, state=ONLINE, target=None).with_causes(aborted)
        elif still_online and entry.graceful:
            # The owner has not begun to stop the group, so the stop can be withdrawn.
            aborted = Cause(
                codes.STOP_ABORTED,
                detail=msg("{group} has to stop first, and is in use", group=still_online[0]),
            )
            new = replace(entry, state=ONLINE, wanted=ONLINE, target=None).with_causes(aborted)
        else:
            new = replace(
                entry, waits_for=() if entry.stops_by_reset else tuple(_stopping_dependents(groups[name], ledger))
            )
        if new != entry:
            ledger = ledger.with_group(name, new)
    return ledger


def _is_unproven(entry: GroupEntry) -> bool:
    return entry.state == STOP_FAILED and entry.cause.code == codes.STOP_UNPROVEN


def _stopping_dependents(group: Group, ledger: Ledger) -> list[str]:
    return pool_ties.stop_waits_for(group, ledger) + [
        name
        for name in group.rules.before
        if ledger.groups.get(name, NEW_ENTRY).state == STOPPING
        and not constraints.is_owner_lost(ledger.groups[name], ledger)
    ]
