"""Keeps the record that a group has used its move for a resource (`GroupEntry.used_moves`).

A move interrupts the applications that still serve, so core/lead/failover.py makes no second one while the record
lasts. It ends after ten minutes of health on the leader's clock, or when an operator clears the group's failures.
"""

from dataclasses import replace

from sundog.config.model import Group
from sundog.core.lead import cluster_stop
from sundog.core.lead.planning_types import LeaderView, PlanDraft
from sundog.core.ledger import failure_causes
from sundog.core.ledger.ledger import GroupEntry
from sundog.core.messages.frames import GroupReport
from sundog.core.recovery import _applications, failure_records

_HEALTHY_S = 600.0


def with_move(entry: GroupEntry, resource: str) -> GroupEntry:
    """Return the entry of a group that leaves its owner for the resource's own failure."""
    return replace(entry, used_moves={**entry.used_moves, resource: entry.owner or ""})


def has_used_move(entry: GroupEntry, report: GroupReport) -> bool:
    """Return whether the group has already moved for the reported failure.

    Another resource that has not worked since that move shares its fate, so that a common fault causes only one move.
    A group that something else has sent back to the node that it left has tried no other, unless it has failed there.
    """
    failures = failure_records.counted_failures(entry)
    moves = entry.used_moves
    others = {*moves.values(), *(failure.node for failure in failures)} - {entry.owner}
    return bool(moves and others) and (report.finding.resource in moves or not report.has_served)


def end_records(view: LeaderView, draft: PlanDraft) -> None:
    """Drop the records of healthy groups, and those of moves that turn out to have had an outside cause."""
    for name, entry in draft.ledger.groups.items():
        if not entry.used_moves:
            continue
        explained = {failure.node for failure in entry.failures if failure.cause in failure_causes.EXPLAINED}
        kept = {resource: node for resource, node in entry.used_moves.items() if node not in explained}
        group = view.cluster.groups.get(name)
        is_healthy = group is None or _is_healthy(group, entry)
        if is_healthy and view.evidence.age_s(view.now, ("healthy", name, entry.epoch)) >= _HEALTHY_S:
            kept = {}
        draft.put(name, replace(entry, used_moves=kept))


def _is_healthy(group: Group, entry: GroupEntry) -> bool:
    """Return whether the group is in its wanted state, and no critical resource has an open failure."""
    causes = (*entry.open_failures, entry.cause) if entry.awaits_recovery else entry.open_failures
    has_failure = any(_applications.is_critical(group, cause.resource) for cause in causes)
    return cluster_stop.is_in_wanted_state(entry) and not has_failure
