"""Distrusts what the ledger says about a group's data, if the other node may have run the group alone (rule 9).

Ping targets store no ledger. A node that continues with their vote therefore lacks every change that its peer has made
alone. Proof that the peer is off rules out a second copy, but says nothing about what the peer has written, or where.
Nor does its return, if it has lost the split brain and discarded its ledger.
"""

from collections.abc import Iterable
from dataclasses import replace

from sundog.core.lead import forgotten_copies
from sundog.core.lead.planning_types import LeaderView, PlanDraft
from sundog.core.ledger._features import Feature, supports
from sundog.core.ledger.ledger import OFFLINE, Ledger
from sundog.core.ledger.pool_devices import mark_outdated
from sundog.core.member import join
from sundog.core.member.membership import NEVER
from sundog.core.vote import ping_tie_breaker, voters

#: A failover takes no longer than the lease and this: the longest `delay` of a fence device, and its operation.
_FENCING_S = 120.0
#: A node that has kept its network evicts a silent peer within so many leases.
_EVICTION_LEASES = 3


def distrust_records(view: LeaderView, draft: PlanDraft, before: Ledger) -> None:
    """Change the offline groups, so that no start gives up the peer's writes unasked.

    A peer that was fenced soon after its last heartbeat has hardly had the time to resilver a disk and then lose the
    other. A pool with a dead disk therefore still fails over.
    """
    ledger = draft.ledger
    if voters.ARBITER not in ledger.voter_names or not supports(ledger.format, Feature.CONSENT):
        return
    wait_s = ledger.wait_s(view.cluster.timing)
    offline = [name for name, entry in ledger.groups.items() if entry.state == OFFLINE and entry.epoch]
    inherited = [name for name in offline if not join.is_member(view.me, ledger.groups[name].boot_id, ledger)]
    for node in ledger.members.keys() - {view.me}:
        member = ledger.members[node]
        has_changed = member != before.members.get(node)
        status = view.proofs.status_of(node, member.boot_id)
        heard_at = view.peers.last_heard(node)
        if has_changed and member.joined and _has_no_vote(view, node):
            _distrust_groups(view, draft, inherited, with_sources=True)
        elif has_changed and not member.joined and NEVER < heard_at < view.now - _EVICTION_LEASES * wait_s:
            _distrust_groups(view, draft, offline, with_sources=True)  # this node has been cut off
        elif status.is_fenced and status.at > heard_at + wait_s + _FENCING_S:
            _distrust_groups(view, draft, inherited, with_sources=heard_at == NEVER)


def _has_no_vote(view: LeaderView, node: str) -> bool:
    peer = view.peers.peers.get(node)
    return peer is not None and peer.beat is not None and peer.beat.vote == ping_tie_breaker.NONE


def _distrust_groups(view: LeaderView, draft: PlanDraft, names: Iterable[str], with_sources: bool) -> None:
    for name in names:
        entry = draft.entry(name)
        distrusted = replace(entry, devices=mark_outdated(entry.devices))
        if with_sources and entry.replica is not None and entry.replica.has_every_write(view.me):
            distrusted = forgotten_copies.after_forced_quorum(distrusted, False, draft.ledger.members)
        if distrusted != entry:
            draft.put(name, distrusted)
