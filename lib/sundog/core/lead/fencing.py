"""Is a silent node's boot surely over, and what is asked of devices to make it so? (rule 5). Instants: the leader's.

A deposed node keeps its groups in the ledger until its boot is over, where the fence is required.
"""

from typing import Optional

from sundog.config.model import Cluster
from sundog.core.cause import codes, sentences
from sundog.core.cause.codes import Cause
from sundog.core.group import moves
from sundog.core.lead import proofs as by_boot
from sundog.core.lead.draft import Draft, View
from sundog.core.lead.proofs import Proofs
from sundog.core.ledger.effects import Fence, Journal
from sundog.core.ledger.events import FenceDone
from sundog.core.ledger.frames import Refused
from sundog.core.ledger.ledger import STOP_FAILED, Ledger, Member
from sundog.core.member import join
from sundog.core.member.membership import Beat

_FORCED = "an operator confirmed it by forcing quorum"


def line(event: FenceDone) -> Journal:
    """What a device answered, for the journal."""
    outcome = f"{_end(event.barred)}: {event.reason}" if event.ok else f"could not be fenced: {event.reason}"
    return Journal("FENCED" if event.ok else "FENCE-FAILED", "warning", f"{event.node} {outcome}", "", event.node)


def _end(barred: bool) -> str:
    return "is kept from its disks" if barred else "is off"


def wanted(proofs: Proofs, node: str, boot_id: str, ledger: Ledger, cluster: Cluster) -> bool:
    """Is there still a need to go on with a fence that is under way?"""
    member = ledger.members.get(node)
    if member is None or member.boot_id != boot_id or proofs.over(node, boot_id):
        return False
    return not member.joined or by_boot.key(node, boot_id) in proofs.ordered or stop_failed(node, ledger, cluster)


def required(node: str, cluster: Cluster) -> bool:
    """Must a device confirm that the node is off before its groups start elsewhere?

    Of one that our configuration does not know yet, the one in force may say so.
    """
    return (node in cluster.fence or node not in cluster.nodes) and cluster.recovery.fencing == "required"


def objection(node: str, boot_id: str, cluster: Cluster, proofs: Proofs) -> Optional[Cause]:
    """Rule 5: why a deposed node's groups may not go elsewhere yet; None when its boot is over, or need not be proved.

    It is asked only of nodes that were silent for L, and whose lease has run out (takeover.objection).
    """
    if not required(node, cluster) or proofs.over(node, boot_id):
        return None
    return Cause(codes.WAITS_FOR_FENCE, node, detail=proofs.course(node, boot_id).said)


def runs_detached(node: str, boot_id: str, ledger: Ledger, proofs: Proofs) -> bool:
    """Rule 5: may groups run on there without a lease? Disks that refuse the host do not end its addresses."""
    course = proofs.course(node, boot_id)
    return ledger.is_detached(node, boot_id) and (course.barred or not course.over)


def stop_failed(node: str, ledger: Ledger, cluster: Cluster) -> bool:
    """Rule 10: is something there that does not stop, and a device that can end it?"""
    return (
        node in cluster.fence
        and moves.fences(cluster.recovery.on_stop_failed)
        and any(entry.owner == node and entry.state == STOP_FAILED for entry in ledger.groups.values())
    )


def verdict(view: View, ledger: Ledger, node: str, beat: Beat) -> join.Verdict:
    """As join.verdict: a refusal of a boot that is taken to be over; WAIT while one before it may not be over."""
    if view.proofs.over(node, beat.boot_id):
        return Refused(
            f"this boot of {node} is taken to be over: {view.proofs.course(node, beat.boot_id).said}",
            "reboot it: it joins with its next boot",
            False,
            beat.boot_id,
        )
    member = ledger.members.get(node)
    unfenced = (
        member is not None
        and not member.joined
        and not _follows(node, member, beat, ledger)
        and (
            objection(node, member.boot_id, view.cluster, view.proofs) is not None
            or runs_detached(node, member.boot_id, ledger, view.proofs)
        )
        and ledger.held(node, member.boot_id)
    )
    return join.WAIT if unfenced else None


def _follows(node: str, member: Member, beat: Beat, ledger: Ledger) -> bool:
    """Is it of the same host, in the member's boot or a later one? A later one is proof that the member's is over."""
    return member.hostid == beat.hostid and not join.is_restored(node, beat.boot_id, beat.incarnation, ledger)


def follow(view: View, draft: Draft) -> None:
    """Free what boots have that are over; have those fenced that may not be."""
    awaited = {entry.owner for entry in draft.ledger.groups.values() if entry.cause.code == codes.WAITS_FOR_FENCE}
    for node, member in draft.ledger.members.items():
        if is_this(view, node, member):
            continue
        if member.joined:
            _of_living(view, draft, node, member, node in awaited)
        else:
            forced = _FORCED if node in draft.ledger.written_off else None
            _of_deposed(view, draft, node, member, draft.confirmed.get(by_boot.key(node, member.boot_id), forced))


def is_this(view: View, node: str, member: Member) -> bool:
    """Is the member the boot that leads? An earlier one of the same host may be: then it is deposed as any other."""
    own = view.peers.peers[view.me].beat
    return node == view.me and (own is None or own.boot_id == member.boot_id)


def _of_living(view: View, draft: Draft, node: str, member: Member, awaited: bool) -> None:
    """`awaited`: a group waits for its fence. Only then are all groups searched."""
    refute(view, draft, node, member)
    for group, entry in draft.ledger.held(node, member.boot_id).items() if awaited else ():
        if entry.cause.code == codes.WAITS_FOR_FENCE:
            draft.put(group, entry.because(Cause(codes.NODE_RETURNED, node)))
    if stop_failed(node, draft.ledger, view.cluster):
        _want(view, draft, node, member, f"a group does not stop on {node}")
    elif by_boot.key(node, member.boot_id) in view.proofs.ordered:
        _want(view, draft, node, member, "an operator asked for it")


def refute(view: View, draft: Draft, node: str, member: Member) -> None:
    """A device that says "off" of a node that goes on speaking is another host's: its word is forgotten."""
    course = view.proofs.course(node, member.boot_id)
    heard_at = view.peers.spoke_at(node, member.boot_id)
    if course.over and not course.barred and heard_at > course.at + view.cluster.timing.timeout_s / 2:
        said = f"{course.said}, but {node} is heard: is it {node}'s device?"
        draft.refuted[by_boot.key(node, member.boot_id)] = said
        draft.said.append(Journal("FENCE-WRONG", "error", said, "", node))


def _of_deposed(view: View, draft: Draft, node: str, member: Member, said: Optional[str]) -> None:
    """Free what the boot has if it is over, or tell what that waits for. `said`: an operator's word that it is."""
    refute(view, draft, node, member)
    course = view.proofs.course(node, member.boot_id)
    timing = view.cluster.timing
    if join.has_yet_to_say(view.now, node, draft.ledger, view.peers, timing):
        return  # what a later boot has been stopping was told to another leader
    if (
        said is None
        and course.over
        and not course.barred
        and view.now < view.peers.spoke_at(node, member.boot_id) + timing.timeout_s / 2
    ):
        return  # it was deposed since it does not hear; if it is off it falls silent now
    has = draft.ledger.held(node, member.boot_id)
    stops = join.stops(view.now, node, draft.ledger, view.peers, timing)
    if said is None and runs_detached(node, member.boot_id, draft.ledger, view.proofs):
        has = {}  # its silence frees nothing, and is no reason to fence it
    waits, over = _end_of(view, draft.ledger, node, member, said, bool(stops))
    for group, entry in has.items():
        if group in stops:
            continue  # a later boot says that it is active there
        if waits is not None:
            draft.put(group, entry.because(waits))
        elif view.earlier_leases_over(draft.ledger):  # before that a later boot may have said so to another leader
            draft.put(group, moves.free(entry, over))
    ordered = by_boot.key(node, member.boot_id) in view.proofs.ordered
    if not stops and (ordered or (has and node in view.cluster.fence and said is None and not course.over)):
        _want(view, draft, node, member, sentences.sentence(_silent(view, draft.ledger, node)))


def _end_of(
    view: View, ledger: Ledger, node: str, member: Member, said: Optional[str], stops: bool
) -> tuple[Optional[Cause], Cause]:
    """What keeps a deposed boot from being over, or None, and why it is. `stops`: a later one says what it stops."""
    course = view.proofs.course(node, member.boot_id)
    beat = view.peers.peers[node].beat if stops else None
    waits = None if said is not None else objection(node, member.boot_id, view.cluster, view.proofs)
    ended = codes.NODE_BARRED if course.barred else codes.NODE_OFF
    if waits is not None and beat is not None and _follows(node, member, beat, ledger):
        return None, Cause(ended, node, detail="it has booted again")
    proof = said or (course.said if course.over else "")
    return waits, Cause(ended, node, detail=proof) if proof else _silent(view, ledger, node)


def _silent(view: View, ledger: Ledger, node: str) -> Cause:
    return Cause(codes.NODE_SILENT, node, detail=f"{ledger.wait_s(view.cluster.timing):g} s")


def _want(view: View, draft: Draft, node: str, member: Member, why: str) -> None:
    course = view.proofs.course(node, member.boot_id)
    if node == view.me:
        return  # its device would end this boot, not that one: an operator has to say so
    if course.running or course.over or any(one.node == node for one in draft.fences):
        return
    if view.now < course.retry_at:
        draft.wake_at = min(draft.wake_at, course.retry_at)
        return
    draft.fences.append(Fence(node, member.boot_id, why))
