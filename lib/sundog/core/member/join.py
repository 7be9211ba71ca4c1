"""Decides whether a boot of a node may join the cluster (rule 11).

A node joins only if it is clean, which means that no group is active on it without being assigned to it. Its name and
hostid must be unique, and its version must be able to read the ledger.

A new boot also frees the groups of the member's old boot, so it must prove that the old boot has ended. It does so if
it has the same hostid and a higher count of starts, and the old boot has fallen silent. Any other boot may be a second
host with the same name, a host restored from a backup, or a delayed frame of an earlier boot. It has to wait, or is
refused.
"""

from collections.abc import Iterable

from sundog._cautions import after_drain
from sundog.config.model import Timing
from sundog.core.ledger import incarnation as runs
from sundog.core.ledger._features import is_obsolete, supports
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, GroupEntry, Ledger
from sundog.core.member.membership import LastHeartbeat, Membership
from sundog.core.messages.effects import Effect, ExitMisconfigured, JournalMessage
from sundog.core.messages.frames import GroupReport, Refused
from sundog.messages import msg

WAIT = "wait"
JoinDecision = Refused | str | None

#: Heartbeat intervals for which the member's boot must be silent before a later boot of the same host is believed.
SILENT_BEATS = 3


def is_member(node: str, boot_id: str, ledger: Ledger) -> bool:
    """Return whether exactly this boot of the node is a joined member."""
    member = ledger.members.get(node)
    return member is not None and member.joined and member.boot_id == boot_id


def unassigned_groups(node: str, beat: LastHeartbeat, ledger: Ledger) -> list[str]:
    """Return the sorted names of the groups that are active on the node without being assigned to it (rule 11)."""
    names = [
        name
        for name, report in beat.groups.items()
        if report.state != "stopped" and not _is_owner(node, beat, ledger.groups.get(name, NEW_ENTRY), report.epoch)
    ]
    return sorted(names)


def groups_being_stopped(now: float, node: str, ledger: Ledger, peers: Membership, timing: Timing) -> list[str]:
    """Return the unassigned groups that a boot unknown to the ledger reports as active.

    The node is stopping them, so they must not fail over yet. The result is empty if the node has been silent for a
    timeout.
    """
    peer = peers.peers.get(node)
    member = ledger.members.get(node)
    beat = None if peer is None else peer.beat
    if (
        beat is None
        or (member is not None and member.boot_id == beat.boot_id)
        or now >= peers.last_frame_at(node, beat.boot_id) + timing.timeout_s
    ):
        return []
    return unassigned_groups(node, beat, ledger)


def is_report_pending(now: float, node: str, ledger: Ledger, peers: Membership, timing: Timing) -> bool:
    """Return whether a boot unknown to the ledger is heard, but has not reported its active groups to this leader yet.

    The leader waits for that report for at most one timeout.
    """
    peer = peers.peers.get(node)
    member = ledger.members.get(node)
    return (
        peer is not None
        and peer.beat is None
        and any(
            now < min(at + timing.timeout_s, peers.unresponsive_at(node, boot_id))
            and (member is None or member.boot_id != boot_id)
            for boot_id, at in peer.boots.items()
        )
    )


def _is_owner(node: str, beat: LastHeartbeat, entry: GroupEntry, epoch: int) -> bool:
    return entry.is_assigned_to(node, beat.boot_id) and entry.epoch == epoch


def could_restart_released_group(
    node: str, boot_id: str, reports: Iterable[GroupReport], ledger: Ledger, proposed: Ledger
) -> bool:
    """Return whether the proposed ledger takes away a group that this run of the coordinator does not report as
    stopped.

    An earlier run has then reported the stop and exited. With a lease under the chosen ledger, the new run would start
    the group again.
    """
    if proposed is ledger:
        return False  # no change is in flight, which is the usual case
    stopped = {(report.group, report.epoch) for report in reports if report.state == "stopped"}
    for name, entry in ledger.groups_assigned_to(node, boot_id).items():
        if (name, entry.epoch) not in stopped:
            after = proposed.groups.get(name, entry)
            if after.state == OFFLINE or after.epoch != entry.epoch:
                return True
    return False


def has_live_rival_boot(now: float, node: str, boot_id: str, ledger: Ledger, peers: Membership, timing: Timing) -> bool:
    """Return whether another boot with this node name is a member and alive.

    If so, this boot takes no part in the vote.
    """
    member = ledger.members.get(node)
    if member is None or not member.joined or member.boot_id == boot_id:
        return False
    return now < peers.last_frame_at(node, member.boot_id) + SILENT_BEATS * timing.beat_s


def members_with_config(ledger: Ledger, peers: Membership) -> set[str]:
    """Return the members that report the ledger's configuration as active."""
    return {
        node
        for node, member in ledger.members.items()
        if member.joined and peers.runs_configuration(node, member.boot_id, ledger.config_digest)
    }


def is_config_everywhere(digest: str, ledger: Ledger, peers: Membership, me: str) -> bool:
    """Return whether the configuration `digest`, which is active on `me`, is also the ledger's and every member's."""
    joined = {node for node, member in ledger.members.items() if member.joined}
    return digest == ledger.config_digest and joined - {me} <= members_with_config(ledger, peers)


def is_restored(node: str, boot_id: str, incarnation: int, ledger: Ledger) -> bool:
    """Return whether this boot's files are older than those of the boot that the cluster admitted.

    That shows in a count of starts that is no higher than the member's. The node's vote file may be outdated too, so
    the node takes no part in the vote until the leader has dealt with it.
    """
    member = ledger.members.get(node)
    return (
        member is not None
        and member.boot_id != boot_id
        and runs.total_starts(member.incarnation) >= runs.first_start_of_boot(incarnation)
    )


def refuse_namesake(
    node: str, beat: LastHeartbeat, ledger: Ledger, peers: Membership, timing: Timing
) -> Refused | None:
    """Return a refusal if the member with this name keeps sending frames alongside the boot that wants to join, else
    None.
    """
    member = ledger.members.get(node)
    if (
        member is None
        or not member.joined
        or member.boot_id == beat.boot_id
        or peers.last_frame_at(node, member.boot_id)
        <= timing.timeout_s + max(peers.heard_since(node, beat.boot_id), peers.heard_since(node, member.boot_id))
    ):
        return None
    return Refused(
        msg("another host is in the cluster as {node}", node=node),
        msg("give this host its own name in cluster.yaml"),
        True,
        beat.boot_id,
    )


def decide_join(
    now: float, node: str, beat: LastHeartbeat, ledger: Ledger, peers: Membership, timing: Timing
) -> JoinDecision:
    """Return a refusal, WAIT (decide again at the next heartbeat), or None if the boot may join."""
    twin = next(
        (
            name
            for name, member in ledger.members.items()
            if name != node and member.joined and member.hostid == beat.hostid
        ),
        None,
    )
    if twin is not None:
        if now > peers.last_frame_at(twin, ledger.members[twin].boot_id) + SILENT_BEATS * timing.beat_s:
            return WAIT  # the twin may be this same host under its previous name
        return Refused(
            msg(
                "host {node} has the same hostid ({hostid}) as {twin}: ZFS could not tell them apart",
                node=node,
                hostid=beat.hostid,
                twin=twin,
            ),
            after_drain(msg("give one of the two another hostid")),
            True,
            beat.boot_id,
        )
    refusal = refuse_namesake(node, beat, ledger, peers, timing)
    if refusal is not None:
        return refusal
    if is_obsolete(beat.unfit.format):
        return Refused(
            msg("{node} runs Sundog 0.6.0 or older, which this version does not work with", node=node),
            msg("upgrade it to 0.7.0 first, and then to the version of the other nodes"),
            False,
            beat.boot_id,
        )
    if not supports(beat.unfit.format, ledger.format):
        return Refused(
            msg("{node} runs an earlier version of Sundog, which cannot read this cluster's ledger", node=node),
            msg("install the same version as on the other nodes"),
            False,
            beat.boot_id,
        )
    unassigned = unassigned_groups(node, beat, ledger)
    if unassigned:
        return Refused(
            msg(
                "{node} has active groups that are not assigned to it: {groups}",
                node=node,
                groups=", ".join(unassigned),
            ),
            msg("they are being stopped; the node joins after that"),
            False,
            beat.boot_id,
        )
    if peers.is_replaced(node, beat.boot_id):
        return (
            WAIT
            if _may_be_delayed_frame(node, beat, peers, timing)
            else Refused(
                msg("another boot of {node} has replaced this one", node=node),
                msg("reboot it: it joins with its next boot"),
                False,
                beat.boot_id,
            )
        )
    return WAIT if _must_wait(now, node, beat, ledger, peers, timing) else None


def _may_be_delayed_frame(node: str, beat: LastHeartbeat, peers: Membership, timing: Timing) -> bool:
    """Return whether the heartbeat may be a late frame of a boot that has ended.

    A boot that is heard for a full timeout is alive.
    """
    return peers.last_frame_at(node, beat.boot_id) < peers.heard_since(node, beat.boot_id) + timing.timeout_s


def _must_wait(now: float, node: str, beat: LastHeartbeat, ledger: Ledger, peers: Membership, timing: Timing) -> bool:
    """Return whether the ledger's boot may still be running, or this boot may have ended long ago."""
    member = ledger.members.get(node)
    if member is None or member.boot_id == beat.boot_id:
        return False
    restored = is_restored(node, beat.boot_id, beat.incarnation, ledger)
    if not member.joined:
        return restored and _may_be_delayed_frame(node, beat, peers, timing)
    # A later boot proves that the earlier one has ended only if both are of the same host. A different host waits until
    # the member is evicted. A boot whose count of starts is no higher than the member's proves nothing: it is a delayed
    # frame of an earlier run, or a restored host.
    return (
        member.hostid != beat.hostid or has_live_rival_boot(now, node, beat.boot_id, ledger, peers, timing) or restored
    )


def leave_cluster(me: str, refused: Refused) -> list[Effect]:
    """Return the effects for a node that has been refused permanently."""
    return [
        JournalMessage(
            "REFUSED", "error", msg("the cluster refuses {node}: {reason}", node=me, reason=refused.reason), "", me
        ),
        ExitMisconfigured(refused.reason, refused.remedy),
    ]
