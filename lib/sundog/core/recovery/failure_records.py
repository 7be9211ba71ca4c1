"""Failure records, which keep a group off a node where it has failed for `recovery.window` (rule 13).

This module also derives a resource's recovery settings and verification periods. Times are seconds on the leader's
clock.
"""

from collections.abc import Container
from dataclasses import replace

from sundog.config.model import Group, Resource, Steps, Watch
from sundog.core.cause.codes import NO_CAUSE, RESOURCE_FAILED, RETRIED, Cause
from sundog.core.cause.truncation import truncate_with_remedy
from sundog.core.ledger import failure_causes
from sundog.core.ledger.ledger import Failure, GroupEntry, Ledger
from sundog.messages import join, msg, msg_plural

#: The number of a group's failures that keep their reason, and the length of each. See core/cause/truncation.py.
_KEPT_REASONS = 2
_MAX_REASON_LENGTH = 100
#: The total length of the details of all failures in a ledger. With more, 500 groups would not fit into a quorum disk's
#: slot.
_MAX_TOTAL_DETAIL_LENGTH = 20_000
_CHECK_ROUNDS = 2  # the number of health checks that may run after an external fault before a failure counts
FailureTimes = dict[tuple[str, str, int], float]  # (group, node, count) -> when this leader learned of the failure


def failure_objection(group: str, node: str, entry: GroupEntry) -> str | None:
    """Return the reason why a recorded failure keeps the group off `node`, or None (rule 13)."""
    problem = describe_failure(node, entry)
    if problem is None:
        return None
    return join("; ", [problem, msg("to clear the failure, run 'sundog group clear {group}'", group=group)])


def describe_failure(node: str, entry: GroupEntry, beside: str = "") -> str | None:
    """Return how often and why the group has failed on `node`, or None if it has not.

    The reason is left out if it only abridges `beside`, a text that the reader gets too.
    """
    failure = next((recorded for recorded in entry.failures if recorded.node == node), None)
    if failure is None:
        return None
    problem = msg_plural("failed here once", "failed here {count} times", failure.count)
    in_full = beside.removeprefix(f"{failure.resource}: ")
    is_repeated = bool(beside) and failure.finding.detail == truncate_with_remedy(in_full, _MAX_REASON_LENGTH)
    detail = msg(" ({reason})", reason=failure.reason) if failure.reason and not is_repeated else ""
    return problem + detail


def counted_failures(entry: GroupEntry) -> list[Failure]:
    """Return the failures that count against the group's recovery limits, because no external fault explains them."""
    return [failure for failure in entry.failures if failure.cause not in failure_causes.EXPLAINED]


def recovery_settings(group: Group, resource: str, monitor: str) -> Steps:
    """Return the recovery settings of the monitor that detected a failure, or else those of the resource."""
    monitors = [item.steps for item in group.monitors if (item.name, item.resource) == (monitor, resource)]
    return next(iter(monitors + [item.steps for item in group.resources if item.name == resource]), Steps())


def check_settings(group: Group) -> dict[str, tuple[Watch, int]]:
    """Return the timing and the tries of each resource's health check and of each monitor, by name."""
    resources = {item.name: (item.watch, item.watch.tries) for item in group.resources}
    return resources | {item.name: (item.watch, item.tries) for item in group.monitors}


def retry_periods_s(group: Group) -> dict[str, float]:
    """Return, for each check that tolerates errors with `retry_every`, the longest time that its tries can take."""
    checks = check_settings(group).items()
    return {name: watch.confirmation_s(tries) for name, (watch, tries) in checks if watch.tolerance_s(tries)}


def verification_period_s(group: Group, resource: Resource) -> float:
    """Return the time after a restart within which every health check of the resource has a confirmed result."""
    periods = [
        monitor.start_wait_s + monitor.watch.confirmation_s(monitor.tries)
        for monitor in group.monitors_by_resource.get(resource.name, ())
    ]
    if resource.watch.on:
        periods.append(resource.watch.confirmation_s(resource.watch.tries) + resource.startup_timeout_s)
    return max(periods, default=0.0)


def recheck_period_s(group: Group, resource: Resource) -> float:
    """Return the time after the end of an external fault within which every health check of the resource
    has run again.
    """
    watches = [item.watch for item in group.monitors if item.resource == resource.name]
    pauses = [_CHECK_ROUNDS * item.every_s for item in (resource.watch, *watches) if item.on]
    return max(pauses, default=0.0)


def add_failure(
    entry: GroupEntry,
    node: str,
    finding: Cause,
    ran: bool = False,
    cause: str = failure_causes.UNCHECKED,
    is_retry: bool = False,
) -> GroupEntry:
    """Return the entry with one more failure on `node`. `ran` means that the group was online there."""
    before = next((recorded.count for recorded in entry.failures if recorded.node == node), 0)
    others = [recorded for recorded in entry.failures if recorded.node != node]
    older = max(0, len(others) - _KEPT_REASONS + 1)
    others[:older] = [without_detail(recorded) for recorded in others[:older]]
    short = replace(finding, detail=truncate_with_remedy(finding.detail, _MAX_REASON_LENGTH))
    failure = Failure(node, before + 1, "", ran, cause, short, entry.epoch).with_sentence()
    if not ran:
        earlier = sum(recorded.failovers for recorded in counted_failures(entry) if recorded.node == node)
        failure = replace(failure, earlier_failovers=earlier)
        follows_retry = any(recorded.is_retry and recorded.epoch == entry.epoch - 1 for recorded in entry.failures)
        is_retry = follows_retry or entry.cause.code == RETRIED
    return replace(entry, failures=(*others, replace(failure, is_retry=is_retry)))


def without_retried(entry: GroupEntry) -> GroupEntry:
    """Return the entry with only the failures that justify a start on a replica that lacks writes."""
    is_retried = any(failure.is_retry and failure.epoch == entry.epoch for failure in entry.failures)
    return replace(entry, failures=()) if is_retried else entry


def trim_details(ledger: Ledger) -> Ledger:
    """Drop the details of the failures for which the ledger has no room. The owner's journal has them all."""
    room = _MAX_TOTAL_DETAIL_LENGTH
    changed = {}
    for name, entry in ledger.groups.items():
        room -= sum(len(failure.finding.detail) for failure in entry.failures)
        if room < 0 and entry.failures:
            failures = tuple(without_detail(failure) for failure in entry.failures)
            changed[name] = replace(entry, failures=failures)
    return ledger.with_groups(changed) if changed else ledger


def without_detail(failure: Failure) -> Failure:
    finding = Cause(RESOURCE_FAILED, resource=failure.resource, detail="…") if failure.resource else NO_CAUSE
    return failure if failure.finding == finding else replace(failure, stored_finding=finding).with_sentence()


def last_resort_nodes(group: Group, entry: GroupEntry) -> list[str]:
    """Return the nodes where the group was online but unhealthy, latest first.

    Running there is better than not running at all, but each node gets only one such retry (rule 13). It gets another
    if a start has failed elsewhere since, because a failover must not leave the group worse off than it was.
    """
    nodes = []
    has_start_failed_since = False
    for failure in reversed(entry.failures):
        if failure.was_online and (failure.count == 1 or has_start_failed_since) and failure.node in group.nodes:
            nodes.append(failure.node)
        has_start_failed_since = has_start_failed_since or not failure.was_online
    return nodes


def drop_for_retry(entry: GroupEntry, nodes: Container[str]) -> GroupEntry:
    """Drop the failures on these nodes, except one that keeps a host from being reset again."""
    kept = (
        failure
        for failure in entry.failures
        if failure.node not in nodes or failure.cause == failure_causes.FINAL_RESET
    )
    return replace(entry, failures=tuple(kept))


def clear_failures(entry: GroupEntry, node: str = "") -> GroupEntry:
    """Return the entry without the failures and repairs on `node`, or on all nodes if `node` is empty."""
    return replace(
        entry,
        failures=tuple(failure for failure in entry.failures if node and failure.node != node),
        repairs={name: count for name, count in entry.repairs.items() if node and name != node},
    )


def expire_failures(now: float, group: str, entry: GroupEntry, learned: FailureTimes, window_s: float) -> GroupEntry:
    """Drop the failures that are older than the window. Record the time of each newly seen failure in `learned`."""
    recorded = {(group, failure.node, failure.count) for failure in entry.failures}
    for obsolete in [key for key in learned if key[0] == group and key not in recorded]:
        del learned[obsolete]  # it expired or was cleared, so a later failure with the same count is a new one
    kept = tuple(
        failure
        for failure in entry.failures
        if now < learned.setdefault((group, failure.node, failure.count), now) + window_s
    )
    return entry if len(kept) == len(entry.failures) else replace(entry, failures=kept)
