"""May this boot of a node become a member? (rule 11)."""

from typing import Iterable, Optional, Union

from sundog.config.model import Timing
from sundog.core.ledger import formats
from sundog.core.ledger import incarnation as runs
from sundog.core.ledger.effects import Effect, Journal, Leave
from sundog.core.ledger.frames import GroupReport, Refused
from sundog.core.ledger.ledger import NEW, OFFLINE, GroupEntry, Ledger
from sundog.core.member.membership import Beat, Membership

WAIT = "wait"
Verdict = Union[Refused, str, None]

#: Beats for which the boot that is a member must be silent before a later boot of the same host is believed.
SILENT_BEATS = 3


def is_member(node: str, boot_id: str, ledger: Ledger) -> bool:
    member = ledger.members.get(node)
    return member is not None and member.joined and member.boot_id == boot_id


def unclean(node: str, beat: Beat, ledger: Ledger) -> list[str]:
    """Rule 11: the groups that are active there without right, in order; empty when it is clean."""
    wrong = [
        name
        for name, one in beat.groups.items()
        if one.state != "stopped" and not _owns(node, beat, ledger.groups.get(name, NEW), one.epoch)
    ]
    return sorted(wrong)


def stops(now: float, node: str, ledger: Ledger, peers: Membership, timing: Timing) -> list[str]:
    """What a boot that the ledger does not have says is active there: it is being stopped, and that is no takeover.

    As `unclean`; empty when nothing is, or the node has not said anything for L.
    """
    peer = peers.peers.get(node)
    member = ledger.members.get(node)
    beat = None if peer is None else peer.beat
    if (
        beat is None
        or (member is not None and member.boot_id == beat.boot_id)
        or now >= peers.spoke_at(node, beat.boot_id) + timing.timeout_s
    ):
        return []
    return unclean(node, beat, ledger)


def has_yet_to_say(now: float, node: str, ledger: Ledger, peers: Membership, timing: Timing) -> bool:
    """Is a boot heard that the ledger does not have, and has yet to tell this leader what is active there? For L."""
    peer = peers.peers.get(node)
    member = ledger.members.get(node)
    return (
        peer is not None
        and peer.beat is None
        and any(
            now < min(at + timing.timeout_s, peers.deaf_at(node, boot_id))
            and (member is None or member.boot_id != boot_id)
            for boot_id, at in peer.boots.items()
        )
    )


def _owns(node: str, beat: Beat, entry: GroupEntry, epoch: int) -> bool:
    return entry.is_with(node, beat.boot_id) and entry.epoch == epoch


def may_restart(node: str, boot_id: str, reports: Iterable[GroupReport], ledger: Ledger, coming: Ledger) -> bool:
    """Does a change on its way take a group that this run of the daemon does not know to have stopped?

    Its predecessor has said so and is gone: with a lease by the ledger as it is, this run would start the group again.
    """
    if coming is ledger:
        return False  # nothing is on its way, as nearly always
    stopped = {(one.group, one.epoch) for one in reports if one.state == "stopped"}
    for name, entry in ledger.held(node, boot_id).items():
        if (name, entry.epoch) not in stopped:
            after = coming.groups.get(name, entry)
            if after.state == OFFLINE or after.epoch != entry.epoch:
                return True
    return False


def is_doubtful(now: float, node: str, boot_id: str, ledger: Ledger, peers: Membership, timing: Timing) -> bool:
    """Is another boot of this name in the cluster, and alive? Then this one has no voice in the vote."""
    member = ledger.members.get(node)
    if member is None or not member.joined or member.boot_id == boot_id:
        return False
    return now < peers.spoke_at(node, member.boot_id) + SILENT_BEATS * timing.beat_s


def have(ledger: Ledger, peers: Membership) -> set[str]:
    """The nodes in the cluster that have said that the ledger's configuration is in force there."""
    return {
        node
        for node, member in ledger.members.items()
        if member.joined and peers.runs_configuration(node, member.boot_id, ledger.config_digest)
    }


def all_have(digest: str, ledger: Ledger, peers: Membership, me: str) -> bool:
    """Is the configuration of this digest, which is in force at `me`, the ledger's and every member's too?"""
    joined = {node for node, member in ledger.members.items() if member.joined}
    return digest == ledger.config_digest and joined - {me} <= have(ledger, peers)


def is_restored(node: str, boot_id: str, incarnation: int, ledger: Ledger) -> bool:
    """Has another boot of this node, as the cluster admitted it, counted as far? Then this one's records are older.

    What it kept as a vote holder may be older too: it has no voice in the vote until the leader has looked at it.
    """
    member = ledger.members.get(node)
    return (
        member is not None and member.boot_id != boot_id and runs.starts(member.incarnation) >= runs.born(incarnation)
    )


def namesake(node: str, beat: Beat, ledger: Ledger, peers: Membership, timing: Timing) -> Optional[Refused]:
    """A refusal when the host that is in the cluster under this name goes on speaking beside the one that asks."""
    member = ledger.members.get(node)
    if (
        member is None
        or not member.joined
        or member.boot_id == beat.boot_id
        or peers.spoke_at(node, member.boot_id)
        <= timing.timeout_s + max(peers.since(node, beat.boot_id), peers.since(node, member.boot_id))
    ):
        return None
    return Refused(
        f"another host is in the cluster as {node}", "give this host its own name in cluster.yaml", True, beat.boot_id
    )


def verdict(now: float, node: str, beat: Beat, ledger: Ledger, peers: Membership, timing: Timing) -> Verdict:
    """A refusal, WAIT (ask again a beat later), or None: it may join."""
    twin = next(
        (
            name
            for name, member in ledger.members.items()
            if name != node and member.joined and member.hostid == beat.hostid
        ),
        None,
    )
    if twin is not None:
        if now > peers.spoke_at(twin, ledger.members[twin].boot_id) + SILENT_BEATS * timing.beat_s:
            return WAIT  # it may be this very host under the name that it had before
        return Refused(
            f"host {node} has the same hostid ({beat.hostid}) as {twin}: ZFS could not tell them apart",
            "give one of the two another hostid",
            True,
            beat.boot_id,
        )
    other = namesake(node, beat, ledger, peers, timing)
    if other is not None:
        return other
    if formats.shown(beat.unfit) < ledger.format:
        return Refused(
            f"{node} runs an earlier version of Sundog, which cannot read this cluster's ledger",
            "install the version of the other nodes there",
            False,
            beat.boot_id,
        )
    wrong = unclean(node, beat, ledger)
    if wrong:
        return Refused(
            f"{', '.join(wrong)} active on {node} without right: it comes back clean or not at all",
            "they are being stopped; it joins when that is done",
            False,
            beat.boot_id,
        )
    if peers.is_replaced(node, beat.boot_id):
        return (
            WAIT
            if _may_be_echo(node, beat, peers, timing)
            else Refused(
                f"another boot of {node} has taken the place of this one",
                "reboot it: it joins with its next boot",
                False,
                beat.boot_id,
            )
        )
    return WAIT if _waits(now, node, beat, ledger, peers, timing) else None


def _may_be_echo(node: str, beat: Beat, peers: Membership, timing: Timing) -> bool:
    """May it be of a boot that has ended since, and come late? One that goes on speaking for L is no echo."""
    return peers.spoke_at(node, beat.boot_id) < peers.since(node, beat.boot_id) + timing.timeout_s


def _waits(now: float, node: str, beat: Beat, ledger: Ledger, peers: Membership, timing: Timing) -> bool:
    """May the boot that the ledger has go on, or may this one have been over for long?"""
    member = ledger.members.get(node)
    if member is None or member.boot_id == beat.boot_id:
        return False
    restored = is_restored(node, beat.boot_id, beat.incarnation, ledger)
    if not member.joined:
        return restored and _may_be_echo(node, beat, peers, timing)
    # Only of the same host is a later boot proof that the earlier is over; another one waits for its takeover.
    # One that counts no further than the member is an earlier run, told of late, or a host put back: proof of nothing.
    return member.hostid != beat.hostid or is_doubtful(now, node, beat.boot_id, ledger, peers, timing) or restored


def left_for(me: str, refused: Refused) -> list[Effect]:
    """What a node does that is refused for good."""
    return [
        Journal("REFUSED", "error", f"the cluster refuses {me}: {refused.reason}", "", me),
        Leave(refused.reason, refused.remedy),
    ]
