"""Handles the requests to fence a node, to confirm that it is off, and to store findings about its fence devices."""

from dataclasses import replace
from math import ceil

from sundog._cautions import after_drain, stopping_groups
from sundog.core.lead import fence_status, fencing
from sundog.core.lead.operator_requests import RequestOutcome
from sundog.core.lead.planning_types import LeaderView, PlanDraft
from sundog.core.ledger.fence_records import FenceRecord, PowerOff
from sundog.core.ledger.ledger import Ledger, Member
from sundog.core.member.lease_expiry import leases_expire_at
from sundog.core.member.membership import NEVER
from sundog.core.messages.requests import ConfirmFence, FenceNode, RecordFenceFindings
from sundog.core.vote import voters
from sundog.durations import format_duration
from sundog.messages import msg


def fence_or_confirm(request: FenceNode | ConfirmFence, view: LeaderView, draft: PlanDraft) -> RequestOutcome:
    """Record the request in the draft, or refuse it. A later step of the plan changes the ledger."""
    if request.node not in view.cluster.nodes:
        return _refuse(draft, msg("there is no node {node}", node=request.node), "sundog node list")
    if request.node not in draft.ledger.members:
        return _refuse(draft, msg("{node} has never been in the cluster", node=request.node), "sundog node list")
    if request.boot_id != draft.ledger.members[request.node].boot_id:
        return _refuse(
            draft,
            msg("{node} has rebooted since the request was made", node=request.node),
            msg("check its state with 'sundog status'"),
        )
    return _confirm(request, view, draft) if isinstance(request, ConfirmFence) else _fence(request, view, draft)


def record_findings(request: RecordFenceFindings, ledger: Ledger) -> Ledger:
    """Return the ledger with the findings, or the same object if it has them or cannot store them."""
    stored = ledger.fence_records.get(request.node, FenceRecord())
    record = stored.with_change(request.before, request.after)
    if record == stored or request.node not in ledger.members:
        return ledger
    return replace(ledger, fence_records={**ledger.fence_records, request.node: record})


def _refuse(draft: PlanDraft, text: str, remedy: str) -> RequestOutcome:
    return RequestOutcome(draft.ledger, False, text, remedy)


def _confirm(request: ConfirmFence, view: LeaderView, draft: PlanDraft) -> RequestOutcome:
    """Accept an operator's confirmation that the node is off, unless the node is heard or may hold a lease."""
    node = request.node
    member = draft.ledger.members[request.node]
    reason = check_confirmation(view, draft.ledger, node, member)
    if reason is not None:
        return _refuse(draft, reason, stopping_groups(msg("switch it off first; then confirm it again")))
    waiting = sorted(draft.ledger.groups_assigned_to(node, member.boot_id))
    for name, group in view.cluster.groups.items():
        if fencing.find_possible_owner(view, draft.ledger, group) == node:
            waiting.append(name)
    draft.confirmed[fence_status.boot_key(node, member.boot_id)] = msg("an operator confirmed it")
    text = msg("{node} is confirmed off", node=node)
    if waiting:
        text = msg("{node} is confirmed off; released groups: {groups}", node=node, groups=", ".join(waiting))
    return RequestOutcome(_keep_off(draft.ledger, node), True, text)


def update_power_offs(view: LeaderView, draft: PlanDraft) -> None:
    """Record the nodes that their devices leave off, and forget the record of a node that has joined after all."""
    for node, member in draft.ledger.members.items():
        if member.joined:
            record = draft.ledger.fence_records.get(node)
            if record is not None and record.power_off is not None and not record.power_off.device:
                records = {**draft.ledger.fence_records, node: replace(record, power_off=None)}
                draft.ledger = replace(draft.ledger, fence_records=records)
        elif draft.ledger.is_unchecked(node) and _is_left_off(view, node, member):
            draft.ledger = _keep_off(draft.ledger, node)


def _is_left_off(view: LeaderView, node: str, member: Member) -> bool:
    status = view.proofs.status_of(node, member.boot_id)
    may_start = any(level.after == "start" for level in view.cluster.fence.get(node, ()))
    return status.is_fenced and not status.barred and not may_start and not is_heard(view, node)


def _keep_off(ledger: Ledger, node: str) -> Ledger:
    """Record that the node is off and stays off, so that no earlier attempt to fence it powers it on."""
    record = replace(ledger.fence_records.get(node, FenceRecord()), power_off=PowerOff(ledger.members[node].boot_id))
    return replace(ledger, fence_records={**ledger.fence_records, node: record})


def _fence(request: FenceNode, view: LeaderView, draft: PlanDraft) -> RequestOutcome:
    """Order the fencing of a node, unless it has no fence device, is the leader, or is needed for quorum."""
    node = request.node
    member = draft.ledger.members[request.node]
    if node not in view.cluster.fence:
        return _refuse(
            draft,
            msg("{node} has no fence device", node=node),
            msg("configure one under fence.{node} of the configuration", node=node),
        )
    if node == view.me:
        return _refuse(
            draft,
            msg("{node} is the leader and cannot fence itself", node=node),
            after_drain(msg("run 'svcadm disable sundog/coordinator' on it, so that another node becomes the leader")),
        )
    if not request.force and would_lose_quorum(view, draft.ledger, node):
        return _refuse(
            draft,
            msg("without {node} the cluster would have no quorum: every other node would lose its groups", node=node),
            msg("to fence it regardless, run 'sundog fence {node} --yes --force'", node=node),
        )
    draft.ordered.add(fence_status.boot_key(node, member.boot_id))
    return RequestOutcome(draft.ledger, True, msg("{node} is being fenced", node=node))


def check_confirmation(view: LeaderView, ledger: Ledger, node: str, member: Member) -> str | None:
    """Return why an operator's confirmation that a node is off is refused, or None if nothing contradicts
    it (rule 5).
    """
    if fencing.is_own_boot(view, node, member) or (node != view.me and is_heard(view, node)):
        return msg("{node} is still sending heartbeats: it is not off", node=node)
    # No group is freed before the leases expire, and an earlier confirmation would be lost if this leader failed.
    early = member.joined or not view.have_earlier_leases_expired(ledger, node)
    heard_at = view.peers.heard_at(node, member.boot_id) if member.joined else NEVER
    left_s = leases_expire_at(heard_at, view.led_at, ledger.wait_s(view.cluster.timing, node)) - view.now
    duration = format_duration(max(left_s, 1), rounding=ceil)
    return msg("{node} may still hold a lease for {duration}", node=node, duration=duration) if early else None


def is_heard(view: LeaderView, node: str) -> bool:
    """Return whether anything from any boot of the node has arrived within the timeout."""
    peer = view.peers.peers[node]
    return max([*peer.links.values(), NEVER]) > view.now - view.cluster.timing.timeout_s


def list_heard_targets(view: LeaderView) -> list[str]:
    """Return the nodes that are heard, although they are being fenced or have just been switched off (claim 53).

    A device switches off whichever boot runs by then, so a node that has booted again is not safe from it.
    """
    since = view.now - view.cluster.timing.timeout_s
    return [
        node
        for (node, _), status in view.proofs.statuses.items()
        if status.running or (status.is_fenced and not status.barred and status.at > since)
        if node in view.peers.peers and is_heard(view, node)
    ]


def would_lose_quorum(view: LeaderView, ledger: Ledger, node: str) -> bool:
    """Return whether the cluster would lose quorum without this node. Quorum devices are assumed to be reachable."""
    if view.cluster.single:
        return False  # there is no other node that could lose quorum
    sets = voters.active_sets(ledger, voters.configured_set(view.cluster))
    silent = {name for name in view.cluster.nodes if name != view.me and not is_heard(view, name)}
    return any(node in voter_set for voter_set in sets) and not voters.can_reach_quorum(sets, {node, *silent})
