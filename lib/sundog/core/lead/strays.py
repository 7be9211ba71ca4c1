"""Keeps the ledger's record of strays: resources that are active on a node without the cluster's permit (rule 14).

Every node reports its strays in its heartbeats. The leader copies the reports into the groups' entries, so that they
outlast a change of leader and a restart of the reporting coordinator. Placement and permits read the
ledger (core/placement/constraints.py, core/group/permits.py).

A stray has no lease, so the silence of its node does not prove that it has stopped: the node may be cut off, or have
its coordinator disabled. The record ends only when the node withdraws it, or when that boot is known to have ended.
"""

from dataclasses import replace

from sundog.core.cause.state_words import describe_check_remedy
from sundog.core.lead.planning_types import LeaderView, PlanDraft
from sundog.core.ledger.ledger import Ledger, Stray
from sundog.core.messages.frames import StrayReport

#: Limits on the size of the ledger. Placement only needs to tell one node from several.
_NODES_PER_GROUP = 2
_TEXTS = 32


def update_strays(view: LeaderView, draft: PlanDraft, chosen: Ledger) -> None:
    """Bring the strays in the draft up to date. `chosen` is the ledger that the draft began with."""
    reports = {node: current_reports(view, draft.ledger, node) for node in draft.ledger.members}
    by_group: dict[str, list[Stray]] = {}
    for node, of_node in reports.items():
        for report in of_node or ():
            if report.group in view.cluster.groups:
                by_group.setdefault(report.group, []).append(
                    Stray(node, report.adoptable, report.text, report.resources, report.holds)
                )
    for name, entry in chosen.groups.items():
        for stray in entry.strays:
            by_group.setdefault(name, [])
            if reports.get(stray.node) is None and not has_boot_ended(view, draft.ledger, chosen, stray.node):
                by_group[name].append(stray)
    for count, (name, strays) in enumerate(sorted(by_group.items())):
        kept = sorted(strays, key=lambda stray: stray.node)[:_NODES_PER_GROUP]
        if len(strays) > len(kept):
            # They also stand for the nodes that are left out.
            kept = [replace(stray, resources=(), holds=()) for stray in kept]
        kept = [_with_silence(stray) if draft.ledger.is_unchecked(stray.node) else stray for stray in kept]
        recorded = tuple(stray if count < _TEXTS else Stray(stray.node, stray.adoptable) for stray in kept)
        draft.put(name, replace(draft.entry(name), strays=recorded))


def current_reports(view: LeaderView, ledger: Ledger, node: str) -> tuple[StrayReport, ...] | None:
    """Return the strays that the node's present boot reports, or None if this leader has no current report."""
    peer = view.peers.peers.get(node)
    boot_id = ledger.members[node].boot_id
    if peer is None or peer.beat is None or peer.beat.boot_id != boot_id:
        return None
    return None if peer.beat.strays and has_boot_ended(view, ledger, ledger, node) else peer.beat.strays


def has_boot_ended(view: LeaderView, ledger: Ledger, chosen: Ledger, node: str) -> bool:
    """Return whether the boot that is the node's in `chosen` has ended, or the node is no longer in the cluster.

    Fencing from the disks is not enough, because it ends no service and removes no address.
    """
    member = ledger.members.get(node)
    before = chosen.members.get(node)
    if member is None or before is None or member.boot_id != before.boot_id:
        return True
    status = view.proofs.status_of(node, member.boot_id)
    is_powered_off = status.is_fenced and not status.barred
    return is_powered_off or ledger.is_off(node) or view.proofs.has_ended(view.now, node, member.boot_id)


def _with_silence(stray: Stray) -> Stray:
    """Replace the command that stops the stray, because its node could not report that stop."""
    return replace(stray, text=describe_check_remedy(stray.node))
