"""Handles an operator's requests to fence a node, or to confirm that a node is off."""

from typing import Optional, Union

from sundog.core.lead import fencing, proofs
from sundog.core.lead.draft import Draft, View
from sundog.core.lead.requests import Outcome
from sundog.core.ledger.ledger import Ledger, Member
from sundog.core.ledger.requests import ConfirmFence, FenceNode
from sundog.core.member.membership import NEVER
from sundog.core.vote import voters


def carry_out(request: Union[FenceNode, ConfirmFence], view: View, draft: Draft) -> Outcome:
    """Record the request in the draft, or refuse it. A later step of the plan changes the ledger."""
    if request.node not in view.cluster.nodes:
        return _no(draft, f"there is no node {request.node}", "sundog node list")
    if request.node not in draft.ledger.members:
        return _no(draft, f"{request.node} has never been in the cluster", "sundog node list")
    if request.boot_id != draft.ledger.members[request.node].boot_id:
        return _no(
            draft, f"{request.node} has rebooted since the request was made", "check its state with 'sundog status'"
        )
    return _confirm(request, view, draft) if isinstance(request, ConfirmFence) else _fence(request, view, draft)


def _no(draft: Draft, text: str, remedy: str) -> Outcome:
    return Outcome(draft.ledger, False, text, remedy)


def _confirm(request: ConfirmFence, view: View, draft: Draft) -> Outcome:
    """Accept an operator's confirmation that the node is off, unless the node is heard or no group waits for it."""
    node = request.node
    member = draft.ledger.members[request.node]
    reason = alive(view, draft.ledger, node, member)
    if reason is not None:
        return _no(draft, reason, "switch it off first; then confirm it again")
    waiting = sorted(draft.ledger.held(node, member.boot_id))
    if not waiting:
        return _no(draft, f"no group is waiting for {node} to be fenced", "sundog status")
    draft.confirmed[proofs.key(node, member.boot_id)] = "an operator confirmed it"
    return Outcome(draft.ledger, True, f"{node} is confirmed off; released groups: {', '.join(waiting)}")


def _fence(request: FenceNode, view: View, draft: Draft) -> Outcome:
    """Order the fencing of a node, unless it has no fence device, is the leader, or is needed for quorum."""
    node = request.node
    member = draft.ledger.members[request.node]
    if node not in view.cluster.fence:
        return _no(draft, f"{node} has no fence device", f"configure one under fence.{node} of the configuration")
    if node == view.me:
        return _no(
            draft,
            f"{node} is the leader and cannot fence itself",
            "run 'svcadm disable sundog/coordinator' on it, so that another node becomes the leader",
        )
    if not request.force and costs_majority(view, draft.ledger, node):
        return _no(
            draft,
            f"without {node} the cluster would have no quorum: every other node would lose its groups",
            f"to fence it regardless, run 'sundog fence {node} --yes --force'",
        )
    draft.ordered.add(proofs.key(node, member.boot_id))
    return Outcome(draft.ledger, True, f"{node} is being fenced")


def alive(view: View, ledger: Ledger, node: str, member: Member) -> Optional[str]:
    """Return why an operator's confirmation that a node is off is refused, or None if nothing contradicts
    it (rule 5).
    """
    if fencing.is_this(view, node, member) or (node != view.me and hears(view, node)):
        return f"{node} is still sending heartbeats: it is not off"
    # No group is freed before the leases expire, and an earlier confirmation would be lost if this leader failed.
    early = member.joined or not view.earlier_leases_over(ledger)
    return f"{node} may still hold a lease for a few seconds" if early else None


def hears(view: View, node: str) -> bool:
    """Return whether anything from any boot of the node has arrived within the timeout."""
    peer = view.peers.peers[node]
    return max([*peer.links.values(), NEVER]) > view.now - view.cluster.timing.timeout_s


def costs_majority(view: View, ledger: Ledger, node: str) -> bool:
    """Return whether the cluster would lose quorum without this node. Quorum devices are assumed to be reachable."""
    if view.cluster.single:
        return False  # there is no other node that could lose quorum
    sets = voters.in_force(ledger, voters.configured(view.cluster))
    silent = {name for name in view.cluster.nodes if name != view.me and not hears(view, name)}
    return any(node in voter_set for voter_set in sets) and not voters.possible(sets, {node, *silent})
