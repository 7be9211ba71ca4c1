"""A group that failed on a node is not placed there again for a while (rule 13). Seconds of the leader's clock."""

from dataclasses import replace
from typing import Optional

from sundog.config.model import Group, Resource, Steps
from sundog.core.cause.codes import NO_CAUSE, RESOURCE_FAILED, Cause
from sundog.core.cause.cutting import shortened_with_remedy
from sundog.core.ledger import causes
from sundog.core.ledger.ledger import Failure, GroupEntry, Ledger

#: Failures of a group that keep their reason, and its characters: see cause/cutting.py.
_KEPT_REASONS = 2
_LONGEST_REASON = 100
#: Characters of the details of all failures in a ledger. With more, 500 groups would not fit into a slot of a disk.
_ROOM_FOR_DETAILS = 20_000
_LOOKS = 2  # of the longest kind, within which a restarted resource is found ill again
Learned = dict[tuple[str, str, int], float]  # (group, node, count) -> when this leader learned of the failure


def objection(group: str, node: str, entry: GroupEntry) -> Optional[str]:
    """Rule 13: why the group may not run on `node` again; None when nothing is held against it."""
    failure = next((one for one in entry.failures if one.node == node), None)
    if failure is None:
        return None
    times = "once" if failure.count == 1 else f"{failure.count} times"
    why = f" ({failure.reason})" if failure.reason else ""
    return f"failed here {times}{why}; cleared by 'sundog group clear {group}'"


def blamed(entry: GroupEntry) -> list[Failure]:
    """The failures that count against the group's budgets: those that nothing outside it explains."""
    return [one for one in entry.failures if one.cause not in causes.EXPLAINED]


def steps(group: Group, resource: str, monitor: str) -> Steps:
    """Return the recovery settings of the monitor that has found a failure, or else those of the resource."""
    monitors = [one.steps for one in group.monitors if (one.name, one.resource) == (monitor, resource)]
    return next(iter(monitors + [one.steps for one in group.resources if one.name == resource]), Steps())


def shown_within_s(group: Group, resource: Resource) -> float:
    """So long after a restart of it everybody who looks at it has found out whether it is well."""
    looks = [
        one.start_wait_s + one.tries * (one.watch.every_s + one.watch.within_s)
        for one in group.monitors
        if one.resource == resource.name
    ]
    if resource.watch.on:
        looks.append(_LOOKS * (resource.watch.every_s + resource.watch.within_s) + resource.settles_s)
    return max(looks, default=0.0)


def rechecked_within_s(group: Group, resource: Resource) -> float:
    """So long after a fault outside the group is over, each health check of the resource has run again."""
    watches = [one.watch for one in group.monitors if one.resource == resource.name]
    pauses = [_LOOKS * one.every_s for one in (resource.watch, *watches) if one.on]
    return max(pauses, default=0.0)


def failed(
    entry: GroupEntry, node: str, finding: Cause, ran: bool = False, cause: str = causes.UNCHECKED
) -> GroupEntry:
    """The same entry with one more failure on `node`. `ran`: it was online there."""
    before = next((one.count for one in entry.failures if one.node == node), 0)
    others = [one for one in entry.failures if one.node != node]
    older = max(0, len(others) - _KEPT_REASONS + 1)
    others[:older] = [_without_detail(one) for one in others[:older]]
    short = replace(finding, detail=shortened_with_remedy(finding.detail, _LONGEST_REASON))
    failure = Failure(node, before + 1, "", ran, cause, short, entry.epoch).with_sentence()
    return replace(entry, failures=(*others, failure))


def within_room(ledger: Ledger) -> Ledger:
    """Drop the details of the failures for which the ledger has no room. The owner's journal has them all."""
    room = _ROOM_FOR_DETAILS
    changed = {}
    for name, entry in ledger.groups.items():
        room -= sum(len(one.finding.detail) for one in entry.failures)
        if room < 0 and entry.failures:
            failures = tuple(_without_detail(one) for one in entry.failures)
            changed[name] = replace(entry, failures=failures)
    return ledger.with_groups(changed) if changed else ledger


def _without_detail(failure: Failure) -> Failure:
    finding = Cause(RESOURCE_FAILED, resource=failure.resource, detail="…") if failure.resource else NO_CAUSE
    return failure if failure.finding == finding else replace(failure, stored_finding=finding).with_sentence()


def last_resort(group: Group, entry: GroupEntry) -> list[str]:
    """Where it was online, though not well, the latest first: better than nowhere. Once each (rule 13)."""
    return [one.node for one in reversed(entry.failures) if one.ran and one.count == 1 and one.node in group.nodes]


def cleared(entry: GroupEntry, node: str = "") -> GroupEntry:
    """The same entry with the failures and repairs on `node` forgotten, or all of them."""
    return replace(
        entry,
        failures=tuple(one for one in entry.failures if node and one.node != node),
        repairs={name: count for name, count in entry.repairs.items() if node and name != node},
    )


def forget(now: float, group: str, entry: GroupEntry, learned: Learned, window_s: float) -> GroupEntry:
    """Drop failures older than the window; note in `learned` those seen for the first time."""
    held = {(group, one.node, one.count) for one in entry.failures}
    for gone in [key for key in learned if key[0] == group and key not in held]:
        del learned[gone]  # forgotten or cleared: the next one of this count is another failure
    kept = tuple(
        one for one in entry.failures if now < learned.setdefault((group, one.node, one.count), now) + window_s
    )
    return entry if len(kept) == len(entry.failures) else replace(entry, failures=kept)
