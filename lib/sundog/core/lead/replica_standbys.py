"""The leader's lists of the standbys that follow an active replicated group, and of those in step (rule 17).

Both lists follow the owner's heartbeats, never the leader's clock. An owner that falls silent therefore leaves them as
they are, and the standbys that are in step then may take over. core/replica/lag_bound.py has the argument.
"""

from collections.abc import Iterator
from dataclasses import replace
from math import inf

from sundog.core.lead import replica_records
from sundog.core.lead.planning_types import LeaderView, PlanDraft
from sundog.core.ledger.ledger import OFFLINE, ONLINE, STOPPING, GroupEntry, Ledger
from sundog.core.ledger.replicas import ReplicaRecord
from sundog.core.member.membership import LastHeartbeat
from sundog.core.messages.effects import JournalMessage
from sundog.core.messages.replicas import COMPLETE, StandbyLag
from sundog.core.replica import catch_up, data_placement, lag_bound
from sundog.core.replica.fault_text import describe_fault_code
from sundog.messages import join, msg

#: A standby follows while its lag is within `max_loss`, or within two rounds and this many timeouts.
_FOLLOWING_TIMEOUTS = 5
#: After so many intervals without an answer, a leader that is outside has been replaced.
_OUTSIDE_BEATS = 4.5


def update_standbys(view: LeaderView, draft: PlanDraft, chosen: Ledger, unanswered_s: float = inf) -> None:
    """Drop and add standbys. This is the plan's last step, so it covers new starts, detached nodes and longer
    leases. `unanswered_s` is the age of the newest write that another node has acknowledged.
    """
    for name, entry in draft.ledger.groups.items():
        record = entry.replica
        if record is None or entry.state == OFFLINE or record.source != entry.owner:
            continue
        before = chosen.groups.get(name)
        group = view.cluster.groups.get(name)
        is_new_start = before is None or before.epoch != entry.epoch
        if is_new_start and group and group.replica and view.cluster.digest == draft.ledger.config_digest:
            record = replica_records.with_bounds(record, group, complete=record.carried)
        peer = view.peers.peers.get(record.source)
        beat = peer.beat if peer is not None and peer.beat is not None and peer.beat.boot_id == entry.boot_id else None
        if beat is not None:
            has_longer_leases = draft.ledger.wait_s(view.cluster.timing) > chosen.wait_s(view.cluster.timing)
            previous = None if is_new_start or has_longer_leases else before
            record = _judge_standbys(view, draft.ledger, name, record, beat, previous, unanswered_s)
        if draft.ledger.is_detached(record.source, entry.boot_id):
            record = replace(record, in_step=())  # no lease limits how long the owner writes
        replica_records.put_record(draft, name, record)
        if not is_new_start and before is not None and before.replica is not None:
            draft.effects += _describe_changes(view, draft.ledger, name, before.replica, beat)


def find_failing_copies(view: LeaderView, ledger: Ledger) -> Iterator[tuple[str, str, str]]:
    """Yield the group, node and reason for each standby that could not catch up for a switchover.

    A catch-up outlasts a short fault, such as the one after each move. While rounds are paused, a fault may be old.
    """
    for name, entry in ledger.groups.items():
        record = entry.replica
        if record is None or record.paused or entry.state != ONLINE:
            continue
        beat = replica_records.member_beat(view, ledger, record.source, name)
        if beat is None:
            continue
        for node in (*record.following, *record.sharers):
            keeper = record.keeper_of(node)
            lag = beat.lags.get(keeper)
            if lag and lag.fault and lag_bound.current_lag_s(entry, keeper, beat, None) > view.cluster.timing.timeout_s:
                problem = msg(
                    "replication to {target} fails ({fault})", target=keeper, fault=describe_fault_code(lag.fault)
                )
                yield name, node, join("; ", [problem, msg("see 'sundog replica list'")])
        for node in (*beat.lags, *record.sharers):
            keeper = record.keeper_of(node)
            objection = _slow_round_objection(view, name, record.source, keeper, beat.lags.get(keeper))
            if objection:
                yield name, node, objection


def _slow_round_objection(view: LeaderView, name: str, source: str, node: str, lag: StandbyLag | None) -> str:
    """Judge only rounds that follow each other without a pause, because a catch-up may shorten the others."""
    group = view.cluster.groups.get(name)
    if group is None or group.replica is None or lag is None or lag.fault:
        return ""
    route = group.replica.route(source, node)
    round_s = lag.peak_s / 2  # the lag then peaks at two rounds
    if round_s <= route.every_s:
        return ""
    return catch_up.slow_round_objection(name, node, round_s, route, view.cluster.timing.timeout_s)


def _judge_standbys(
    view: LeaderView,
    ledger: Ledger,
    name: str,
    record: ReplicaRecord,
    beat: LastHeartbeat,
    before: GroupEntry | None,
    unanswered_s: float,
) -> ReplicaRecord:
    """`before` is the chosen entry, if it has the same epoch and no shorter leases."""
    entry = ledger.groups[name]
    timing = view.cluster.timing
    group = view.cluster.groups.get(name)
    wait_s = ledger.wait_s(timing, record.source)
    in_step = []
    following = []
    for node in sorted({*record.following, *record.in_step, *(group.nodes if group else ())} - {record.source}):
        every_s = group.replica.route(record.source, node).every_s if group and group.replica else 0.0
        following_s = max(record.max_loss_of(node), 2 * every_s + _FOLLOWING_TIMEOUTS * timing.timeout_s)
        lag_s = lag_bound.current_lag_s(entry, node, beat.replicas.get(name), beat.groups.get(name))
        joining_s = _lag_for_joining_s(view, ledger, name, entry, node, beat)
        judged_s = lag_s if node in record.in_step else joining_s
        if lag_bound.is_safely_within(record.max_loss_of(node), judged_s, wait_s, timing.timeout_s) or (
            lag_s != lag_bound.UNKNOWN_LAG
            and _may_postpone_drop(before, record, node)
            and _may_be_isolated(view, ledger, name, entry, unanswered_s)
        ):
            in_step.append(node)
        if node in in_step or (lag_s if node in record.following else joining_s) <= following_s:
            following.append(node)
    is_copied = not set(following) <= set(record.following)
    fallback = () if entry.state == ONLINE else record.fallback
    return replace(
        record,
        fallback=fallback,
        received=() if entry.state == ONLINE else record.received,
        in_step=tuple(in_step),
        following=tuple(following),
        carried=tuple(node for node in record.carried if node in (*following, *fallback)),
        is_original=record.is_original and not is_copied,
    )


def _may_postpone_drop(before: GroupEntry | None, record: ReplicaRecord, node: str) -> bool:
    """Return whether every lease of this epoch has kept the standby within its present bound (claim 166)."""
    if before is None or before.replica is None or before.state not in (ONLINE, STOPPING):
        return False
    is_listed = node in record.in_step and node in before.replica.in_step
    return is_listed and record.max_loss_of(node) == before.replica.max_loss_of(node)


def _may_be_isolated(view: LeaderView, ledger: Ledger, name: str, entry: GroupEntry, unanswered_s: float) -> bool:
    """Return whether the leader owns the group, and no other node has answered a write since the drop was due."""
    if entry.owner != view.me or sum(member.joined for member in ledger.members.values()) < 3:
        return False
    due_s = view.evidence.age_s(view.now, ("drop", name, entry.epoch))
    return due_s < unanswered_s < _OUTSIDE_BEATS * view.cluster.timing.beat_s


def _lag_for_joining_s(
    view: LeaderView, ledger: Ledger, name: str, entry: GroupEntry, node: str, beat: LastHeartbeat
) -> float:
    """Return the lag by which a standby is judged before it is added to a list.

    It has to hold for every lease that the owner has got so far, and for a whole round, so that the lists do not change
    with each round.
    """
    owner = entry.owner or ""
    owners = replica_records.member_beat(view, ledger, owner, name)
    own = replica_records.member_beat(view, ledger, node, name)
    lag = None if owners is None else owners.lags.get(node)
    if lag is None or lag.lag_s is None or own is None or own.copy is None or own.copy.state != COMPLETE:
        return lag_bound.UNKNOWN_LAG
    record = entry.replica
    awaited_timeline = record.timeline if record is not None and node in record.rejected else 0
    if awaited_timeline and own.copy.latest_timeline not in (None, awaited_timeline):
        return lag_bound.UNKNOWN_LAG  # its last round is from before a rollback
    if lag.fault and not lag.suspended_s:  # every round from a suspended pool fails
        return lag_bound.UNKNOWN_LAG
    # A round from before the standby's present boot proves nothing: the host may have been restored or reinstalled.
    taken_at = view.peers.last_frame_at(owner, entry.boot_id) - lag.lag_s - lag.suspended_s
    if taken_at < view.peers.heard_since(node, ledger.members[node].boot_id):
        return lag_bound.UNKNOWN_LAG
    leased_from = view.now if owner == view.me else view.peers.leased_from(owner, entry.boot_id)
    return max(lag.lag_s + max(0.0, leased_from - beat.sent_at), lag.peak_s)


def _describe_changes(
    view: LeaderView, ledger: Ledger, name: str, old: ReplicaRecord, beat: LastHeartbeat | None
) -> list[JournalMessage]:
    entry = ledger.groups[name]
    new = entry.replica
    group = view.cluster.groups.get(name)
    if new is None or group is None or new.in_step == old.in_step:
        return []
    for keeper in set(new.sharers.values()):
        old = old.with_keeper(keeper)  # a copy that has moved with its pool has not fallen behind
    report = None if beat is None else beat.replicas.get(name)
    lags = {} if report is None else report.lags
    messages = []
    copies = replica_records.reported_copies(view, ledger, name)
    for node in sorted(set(old.in_step).intersection(group.nodes) - set(new.in_step)):
        if not new.max_loss_of(node):
            reason = msg("max_loss is 0s, or is not set")
        elif new.max_loss_of(node) < old.max_loss_of(node):
            reason = msg("max_loss was lowered to {seconds:g} s", seconds=new.max_loss_of(node))
        elif ledger.is_detached(new.source, entry.boot_id):
            reason = msg("{source} is detached", source=new.source)
        elif data_placement.has_lost_data(new, copies.get(node)):
            reason = msg("it has no complete replica of {dataset}", dataset=new.dataset)
        else:
            reason = _describe_lag(new, node, lags.get(node))
        text = msg("group {group} cannot fail over to {node}: {reason}", group=name, node=node, reason=reason)
        messages.append(JournalMessage("REPLICA-BEHIND", "warning", text, name, node))
    for node in sorted(set(new.in_step) - set(old.in_step)):
        bound_s = new.max_loss_of(node)
        text = msg(
            "the replica of group {group} on {node} is in step: a failover loses at most {bound_s:g} s",
            group=name,
            node=node,
            bound_s=bound_s,
        )
        messages.append(JournalMessage("REPLICA-IN-STEP", "notice", text, name, node))
    return messages


def _describe_lag(record: ReplicaRecord, node: str, lag: StandbyLag | None) -> str:
    if record.paused:
        return msg("replication is paused")
    if lag is not None and lag.fault:
        return msg("replication fails ({fault})", fault=describe_fault_code(lag.fault))
    if lag is None or lag.lag_s is None:
        return msg("the lag of its replica is not known")
    bound_s = record.max_loss_of(node)
    return msg(
        "its replica is {lag_s:.1f} s behind, and could lack more than {bound_s:g} s when the lease ends",
        lag_s=lag.lag_s,
        bound_s=bound_s,
    )
