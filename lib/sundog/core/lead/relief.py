"""What the leader does about a group that is ill where it runs, and that a restart there does not help. Pure.

It moves, if another node could run it now, if it has not moved for such a reason as often as `recovery.moves` allows,
and if the same resource has not failed elsewhere lately. Else it stays, says so, and the configured final action is
taken. Never is a working copy given up for none.

A group is not blamed for what the cluster can explain. A fault of its host moves it whatever its budget, and leads to
no final action. While a group that it needs does not serve, it neither moves nor gets its final action.
"""

from dataclasses import replace
from typing import Optional

from sundog.config.model import Group, Steps
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.group import dependencies, moves, placement, recovery
from sundog.core.lead import fence_requests, probation
from sundog.core.lead.draft import Draft, View
from sundog.core.ledger import causes, formats, whys
from sundog.core.ledger.frames import GroupReport
from sundog.core.ledger.ledger import OFFLINE, ONLINE, GroupEntry
from sundog.kinds import MOVE, RESET, RecoveryAction


def relieve(view: View, draft: Draft, group: Group, nodes: placement.Nodes) -> None:
    """The next step for an online group, by what its owner has said last."""
    entry = draft.entry(group.name)
    report = _report(view, group.name, entry)
    if entry.state != ONLINE or report is None or (report.epoch, report.state) != (entry.epoch, "online"):
        return
    if report.finding.code in (codes.NONE, codes.ADOPTED):  # the first release reports the latter of any group
        if entry.is_unhealthy:
            draft.put(group.name, entry.because(Cause(codes.RECOVERED)))
    elif report.cure != RecoveryAction.WAIT and not nodes.awaited:
        draft.put(group.name, _relieved(view, draft, group, nodes, report))


def tour(group: str, host_fault: bool) -> str:
    """The name under which `View.tours` counts moves: those for faults of hosts apart from the group's own."""
    return f"{group}/host" if host_fault else group


def _report(view: View, group: str, entry: GroupEntry) -> Optional[GroupReport]:
    """What the boot that has the group says of it."""
    peer = view.peers.peers.get(entry.owner) if entry.owner is not None else None
    beat = None if peer is None else peer.beat
    return beat.groups.get(group) if beat is not None and beat.boot_id == entry.boot_id else None


def _relieved(view: View, draft: Draft, group: Group, nodes: placement.Nodes, report: GroupReport) -> GroupEntry:
    entry = draft.entry(group.name)
    cure = report.cure or MOVE
    finding = report.finding
    assert entry.owner is not None
    if entry.probation:
        return entry.because(*whys.stays(entry.owner, finding, probation.REASON))
    host_fault = report.cause == causes.HOST_FAULT
    needed = None if host_fault or cure == RESET else dependencies.first_failing(group, draft.ledger)
    if needed is not None:
        because = f"it needs group {needed}, which does not serve"
        return entry.because(*whys.stays(entry.owner, finding, because))
    if report.cause == causes.DEPENDENCY and cure != RESET:
        return entry  # the owner has yet to learn that the other group serves again
    steps = recovery.steps(group, finding.resource, finding.monitor)
    target, because = _elsewhere(draft, group, entry, finding.resource, steps, nodes, host_fault)
    if target is not None and entry.is_unhealthy and view.tours.waits(view.now, tour(group.name, host_fault)):
        target = None
        because = "it was ill wherever it went, so that it waits longer each time before it moves"
    if target is not None and cure == RESET:
        because = _cost_of_reset(view, draft, group, entry, nodes)
        target = None if because else target
    if target is not None:
        draft.relieved.add(tour(group.name, host_fault))
        failed = recovery.failed(entry, entry.owner, finding, True, report.cause)
        return replace(moves.stop(failed, finding.recoded(codes.FAILOVER, entry.owner), target), resets=cure == RESET)
    final = steps.final if cure == MOVE and not host_fault else "nothing"
    if final == "stop-group":
        return replace(moves.stop(entry, finding.recoded(codes.FINAL_STOP, entry.owner)), wanted=OFFLINE)
    if (
        final == "reset-host"
        and draft.ledger.format >= formats.SECOND
        and all(one.node != entry.owner for one in entry.failures)
        and not fence_requests.costs_majority(view, draft.ledger, entry.owner)
    ):
        # Once: where it comes back to a host that was reset for it, it stays.
        failed = recovery.failed(entry, entry.owner, finding, True, causes.FINAL_RESET)
        return replace(moves.stop(failed, finding.recoded(codes.FINAL_RESET, entry.owner)), resets=True)
    return entry.because(*whys.stays(entry.owner, finding, because))


def _elsewhere(
    draft: Draft, group: Group, entry: GroupEntry, resource: str, steps: Steps, nodes: placement.Nodes, host_fault: bool
) -> tuple[Optional[str], str]:
    """Where it goes; or None, and why it stays."""
    others = placement.others(group, nodes, draft.ledger)
    if not others:
        return None, "it has no other node"
    # A host fault that no preflight has confirmed may be on every node: only a start there would show it.
    alike = [one for one in entry.failures if one.cause == causes.HOST_FAULT] if host_fault else recovery.blamed(entry)
    too = [one.node for one in alike if one.node in others and one.resource == resource]
    if resource and too:
        return None, f"{resource} has failed on {too[-1]} as well, so that moving does not help"
    moved = 0 if host_fault else sum(one.count for one in recovery.blamed(entry) if one.ran)
    if moved >= steps.moves:
        return None, f"it moves no more than {steps.moves} times for that (recovery.moves)"
    against = [(node, placement.objection(group, node, nodes, draft.ledger)) for node in others]
    target = next((node for node, why in against if why is None), None)
    return target, "; ".join(f"{node}: {why}" for node, why in against if why is not None)


def _cost_of_reset(view: View, draft: Draft, group: Group, entry: GroupEntry, nodes: placement.Nodes) -> str:
    """What speaks against the reset of its host; empty: nothing. Other groups there must have a place to go, too."""
    if not moves.fences(view.cluster.recovery.on_stop_failed):
        return f"only a reset of {entry.owner} would help, and recovery.on_stop_failed is block"
    if fence_requests.costs_majority(view, draft.ledger, entry.owner or ""):
        return f"only a reset of {entry.owner} would help, and without it no majority of votes is left"
    for name, other in draft.ledger.held(entry.owner or "", entry.boot_id).items():
        report = _report(view, name, other)
        configured = view.cluster.groups.get(name)
        if name == group.name or (report is not None and report.cure == RESET):
            continue
        if configured is None or all(
            node == entry.owner or placement.objection(configured, node, nodes, draft.ledger)
            for node in configured.nodes
        ):
            return f"only a reset of {entry.owner} would help, and group {name} there has no other node to go to"
    return ""
