"""Decides when an evicted node is fenced, and when its groups are free to fail over (rule 5).

The leader evicts a node when its lease has expired (core/member/lease_expiry.py). By then the node should have reset
itself. Where fencing is required, that is not enough: the node keeps its groups in the ledger until there is proof that
its boot has ended. Proof is a fence device's confirmation, a later boot of the same host, or an operator's
confirmation. Where fencing is not required, a fence device is still tried, but the failover does not wait for it.
The exception is a group whose data the node may still write after its lease (config/lease_doubts.py). Such a group
always waits for proof, while the node's other groups fail over.

A device that only blocks the node's disk access (the node is "barred") does not remove its IP addresses. Those end with
its lease, so a barred node gets no further lease. A detached node runs groups without a lease, so its silence never
frees them, and neither does barring it.

If a node keeps sending frames after a device has reported it off, the device belongs to another host, and its
confirmation is discarded.

A boot that is proven to have ended before its lease (core/proof_handlers.py) is evicted at once, and the leases of
earlier leaders do not delay its groups. An announced reset only ends the lease, and does not replace required fencing.
"""

from dataclasses import replace

from sundog.config import lease_doubts
from sundog.config.model import Cluster, Group
from sundog.core.cause import codes, sentences
from sundog.core.cause.codes import Cause
from sundog.core.lead import _host_loss_records, fence_status
from sundog.core.lead.fence_status import FenceTracker
from sundog.core.lead.planning_types import LeaderView, PlanDraft
from sundog.core.ledger._features import Feature, supports
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, STOP_FAILED, Ledger, Member
from sundog.core.member import join
from sundog.core.member.membership import NEVER, LastHeartbeat
from sundog.core.messages.effects import Fence, JournalMessage
from sundog.core.messages.events import FenceDone
from sundog.core.messages.frames import Refused
from sundog.core.placement import fence_waits, state_transitions
from sundog.core.recovery import _host_losses
from sundog.core.vote import voters
from sundog.messages import msg

_FORCED_QUORUM_PROOF = msg("an operator confirmed it by forcing quorum")


def journal_entry(event: FenceDone) -> JournalMessage:
    """Return the journal entry for the result of a fence operation."""
    outcome = (
        _describe_outcome(event.node, event.barred, event.reason)
        if event.ok
        else msg("{node} could not be fenced: {reason}", node=event.node, reason=event.reason)
    )
    return JournalMessage("FENCED" if event.ok else "FENCE-FAILED", "warning", outcome, "", event.node)


def _describe_outcome(node: str, barred: bool, reason: str) -> str:
    return (
        msg("{node} is fenced from its disks: {reason}", node=node, reason=reason)
        if barred
        else msg("{node} is off: {reason}", node=node, reason=reason)
    )


def is_fence_wanted(proofs: FenceTracker, node: str, boot_id: str, ledger: Ledger, cluster: Cluster) -> bool:
    """Return whether a fence operation in progress is still needed."""
    member = ledger.members.get(node)
    if member is None or member.boot_id != boot_id or proofs.is_fenced(node, boot_id):
        return False
    return (
        not member.joined
        or fence_status.boot_key(node, boot_id) in proofs.ordered
        or needs_fence_for_failed_stop(node, ledger, cluster)
    )


def record_traits(view: LeaderView, draft: PlanDraft, chosen: Ledger) -> None:
    """Record the traits of each member's host, which the leader after its failure may never have heard.

    A boot is admitted in the same plan, so it owns no group before the ledger has its traits.
    """
    if not supports(draft.ledger.format, Feature.CONSENT):
        return
    for node, member in draft.ledger.members.items():
        peer = view.peers.peers.get(node)
        if peer is None or peer.beat is None or peer.beat.boot_id != member.boot_id:
            continue
        traits = peer.beat.unfit.traits
        # A restarted coordinator asks its host again, but a boot keeps its traits.
        is_recorded = supports(chosen.format, Feature.CONSENT) and join.is_member(node, member.boot_id, chosen)
        if traits != member.traits and not (is_recorded and lease_doubts.UNIDENTIFIED in traits):
            draft.ledger = draft.ledger.with_member(node, replace(member, traits=traits))


def check_fenced(node: str, group: str, ledger: Ledger, cluster: Cluster, proofs: FenceTracker) -> Cause | None:
    """Return why an evicted member's group may not fail over yet, or None if its boot has ended or needs no proof (rule
    5).

    Call this only for a node that has been silent for the timeout, and whose lease has expired
    (`lease_expiry.check_leases_expired`).
    """
    boot_id = ledger.members[node].boot_id
    if not fence_waits.is_fencing_required(cluster, ledger, group, node) or proofs.is_fenced(node, boot_id):
        return None
    detail = proofs.status_of(node, boot_id).reason or fence_waits.describe_operator_wait(cluster, ledger, group, node)
    return Cause(codes.WAITS_FOR_FENCE, node, detail=detail)


def find_possible_owner(view: LeaderView, ledger: Ledger, group: Group) -> str | None:
    """Return the node that may run an offline group without this leader's knowledge, or None (rule 9).

    Ping targets store no ledger. A host that boots into a split therefore cannot know whether the other node has taken
    its data over. Fencing that node would end the service, so the group waits for it, or for an operator.
    """
    entry = ledger.groups.get(group.name, NEW_ENTRY)
    has_data = group.replica is not None or any(resource.is_shared_storage for resource in group.resources)
    if not (voters.ARBITER in ledger.voter_names and has_data and supports(ledger.format, Feature.CONSENT)):
        return None
    if entry.state != OFFLINE or not entry.epoch or join.is_member(view.me, entry.boot_id, ledger):
        return None
    for node in group.nodes:
        member = ledger.members.get(node)
        if node == view.me or member is None or view.proofs.is_fenced(node, member.boot_id):
            continue
        heard_at = view.peers.last_heard(node)
        is_rejoining = not member.joined and heard_at > view.now - view.cluster.timing.timeout_s
        if heard_at == NEVER or is_rejoining:
            return node
    return None


def runs_detached(node: str, boot_id: str, ledger: Ledger, proofs: FenceTracker) -> bool:
    """Return whether groups may still run on this boot without a lease (rule 5).

    Disk fencing does not remove its IP addresses.
    """
    status = proofs.status_of(node, boot_id)
    return ledger.is_detached(node, boot_id) and (status.barred or not status.is_fenced)


def needs_fence_for_failed_stop(node: str, ledger: Ledger, cluster: Cluster) -> bool:
    """Return whether a group has failed to stop on the node, and a fence device may be used to end it (rule 10)."""
    return (
        node in cluster.fence
        and state_transitions.should_self_fence(cluster.recovery.on_stop_failed)
        and any(
            entry.owner == node and entry.state == STOP_FAILED and not _host_losses.is_reset_withheld(entry)
            for entry in ledger.groups.values()
        )
    )


def decide_join(view: LeaderView, ledger: Ledger, node: str, beat: LastHeartbeat) -> join.JoinDecision:
    """Decide on a join as far as fencing is concerned, with the results of `join.decide_join`.

    A boot that counts as fenced is refused. A new boot waits while the previous one may still be running.
    """
    if view.proofs.is_fenced(node, beat.boot_id):
        return Refused(
            msg(
                "this boot of {node} counts as fenced: {reason}",
                node=node,
                reason=view.proofs.status_of(node, beat.boot_id).reason,
            ),
            msg("reboot it: it joins with its next boot"),
            False,
            beat.boot_id,
        )
    if view.proofs.end_of(node, beat.boot_id) is not None:
        return Refused(
            msg("this boot of {node} has announced its reset", node=node),
            msg("reboot it: it joins with its next boot"),
            False,
            beat.boot_id,
        )
    member = ledger.members.get(node)
    unfenced = (
        member is not None
        and not member.joined
        and not _is_same_or_later_boot(node, member, beat, ledger)
        and any(
            check_fenced(node, group, ledger, view.cluster, view.proofs) is not None
            or runs_detached(node, member.boot_id, ledger, view.proofs)
            for group in ledger.groups_assigned_to(node, member.boot_id)
        )
    )
    return join.WAIT if unfenced else None


def _is_same_or_later_boot(node: str, member: Member, beat: LastHeartbeat, ledger: Ledger) -> bool:
    """Return whether the heartbeat is from the member's host, in the same boot or a later one.

    A later boot proves that the member's boot has ended.
    """
    return member.hostid == beat.hostid and not join.is_restored(node, beat.boot_id, beat.incarnation, ledger)


def plan_fencing(view: LeaderView, draft: PlanDraft) -> None:
    """Free the groups of boots that have ended, and request the fencing of boots that may still be running."""
    awaited = {entry.owner for entry in draft.ledger.groups.values() if entry.cause.code == codes.WAITS_FOR_FENCE}
    for node, member in draft.ledger.members.items():
        if is_own_boot(view, node, member):
            continue
        if member.joined:
            _plan_for_member(view, draft, node, member, node in awaited)
        else:
            forced = _FORCED_QUORUM_PROOF if node in draft.ledger.written_off else None
            _plan_for_evicted(
                view, draft, node, member, draft.confirmed.get(fence_status.boot_key(node, member.boot_id), forced)
            )


def is_own_boot(view: LeaderView, node: str, member: Member) -> bool:
    """Return whether the member is the leader's current boot.

    An earlier boot of the same host is evicted like any other.
    """
    own = view.peers.peers[view.me].beat
    return node == view.me and (own is None or own.boot_id == member.boot_id)


def _plan_for_member(view: LeaderView, draft: PlanDraft, node: str, member: Member, awaited: bool) -> None:
    """Fence a joined member if a stop has failed there or an operator has asked for it.

    `awaited` means that a group waits for this node to be fenced. Only then are all groups searched.
    """
    refute_wrong_device(view, draft, node, member)
    for group, entry in draft.ledger.groups_assigned_to(node, member.boot_id).items() if awaited else ():
        if entry.cause.code == codes.WAITS_FOR_FENCE:
            draft.put(group, entry.with_causes(Cause(codes.NODE_RETURNED, node)))
    if needs_fence_for_failed_stop(node, draft.ledger, view.cluster):
        _request_fence(view, draft, node, member, msg("a group failed to stop on {node}", node=node))
    elif fence_status.boot_key(node, member.boot_id) in view.proofs.ordered:
        _request_fence(view, draft, node, member, msg("an operator asked for it"))


def refute_wrong_device(view: LeaderView, draft: PlanDraft, node: str, member: Member) -> None:
    """Discard a device's confirmation if the node keeps sending frames, because the device must belong to
    another host.
    """
    status = view.proofs.status_of(node, member.boot_id)
    heard_at = view.peers.last_frame_at(node, member.boot_id)
    if status.is_fenced and not status.barred and heard_at > status.at + view.cluster.timing.timeout_s / 2:
        text = msg(
            "{reason}, but {node} is still sending heartbeats: check that this is {node}'s fence device",
            reason=status.reason,
            node=node,
        )
        draft.refuted[fence_status.boot_key(node, member.boot_id)] = text
        draft.effects.append(JournalMessage("FENCE-WRONG", "error", text, "", node))


def _plan_for_evicted(view: LeaderView, draft: PlanDraft, node: str, member: Member, confirmation: str | None) -> None:
    """Free the boot's groups if it has ended, or record what they wait for.

    `confirmation` is an operator's confirmation that the node is off, if there is one.
    """
    refute_wrong_device(view, draft, node, member)
    status = view.proofs.status_of(node, member.boot_id)
    timing = view.cluster.timing
    if join.is_report_pending(view.now, node, draft.ledger, view.peers, timing):
        return  # a later boot may have reported the groups that it is stopping to another leader
    if (
        confirmation is None
        and status.is_fenced
        and not view.proofs.is_read_off(node, member.boot_id)
        and not status.barred
        and view.now < view.peers.last_frame_at(node, member.boot_id) + timing.timeout_s / 2
    ):
        return  # it was evicted because it does not receive; if it is really off, it falls silent now
    owned = draft.ledger.groups_assigned_to(node, member.boot_id)
    stopping = join.groups_being_stopped(view.now, node, draft.ledger, view.peers, timing)
    if confirmation is None and runs_detached(node, member.boot_id, draft.ledger, view.proofs):
        owned = {}  # its silence frees no group, and is no reason to fence it
    proof = confirmation or (status.reason if status.is_fenced else "")
    lost = {group: entry for group, entry in owned.items() if group not in stopping}  # those are active in a later boot
    checks = {group: check_fenced(node, group, draft.ledger, view.cluster, view.proofs) for group in lost}
    waits = {group: cause for group, cause in checks.items() if cause is not None and confirmation is None}
    beat = view.peers.peers[node].beat if stopping else None
    if waits and beat is not None and _is_same_or_later_boot(node, member, beat, draft.ledger):
        waits = {}
        proof = msg("it has booted again")
    for group, cause in waits.items():
        draft.put(group, lost.pop(group).with_causes(cause))
    has_ended = view.proofs.has_ended(view.now, node, member.boot_id)
    if lost and (has_ended or view.have_earlier_leases_expired(draft.ledger, node)):
        # Until then, a later boot may have reported them to another leader.
        code = codes.NODE_BARRED if status.barred else codes.NODE_OFF
        ended = Cause(code, node, detail=proof) if proof else describe_loss(view, draft.ledger, node)
        _host_loss_records.release_groups(draft, lost, ended)
    ordered = fence_status.boot_key(node, member.boot_id) in view.proofs.ordered
    if not stopping and (
        ordered or (owned and node in view.cluster.fence and confirmation is None and not status.is_fenced)
    ):
        _request_fence(view, draft, node, member, sentences.render_cause(describe_loss(view, draft.ledger, node)))


def describe_loss(view: LeaderView, ledger: Ledger, node: str) -> Cause:
    """Return why a node that no device has confirmed as off counts as lost."""
    if view.proofs.end_of(node, ledger.members[node].boot_id) is not None:
        return Cause(codes.NODE_RESET, node)
    return Cause(codes.NODE_SILENT, node, detail=msg("{seconds:g} s", seconds=ledger.wait_s(view.cluster.timing, node)))


def _request_fence(view: LeaderView, draft: PlanDraft, node: str, member: Member, reason: str) -> None:
    """Add a fence operation to the draft, unless one is running, has succeeded, or is not due for a retry."""
    status = view.proofs.status_of(node, member.boot_id)
    if node == view.me:
        return  # the device would end the leader's own boot, so an operator has to confirm the earlier one
    if status.running or status.is_fenced or any(fence.node == node for fence in draft.fences):
        return
    if view.now < status.retry_at:
        draft.wake_at = min(draft.wake_at, status.retry_at)
        return
    draft.fences.append(Fence(node, member.boot_id, reason))
