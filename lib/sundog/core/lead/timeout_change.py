"""Changes the length of leases while some are valid: for a multiplier, a new timeout or a lone owner (rule 5).

During a change the ledger holds three values: the length of a lease, the wait before a failover, and the timeout that
paces heartbeats and elections. No valid lease may be longer than the wait. So only one value changes with each ledger.
The wait grows before the leases do, and shrinks only after the long leases have expired. docs/developer/timing.md has
the argument.

An owner that no node could succeed gets a long lease and wait of its own, because its reset would protect nothing. They
shrink in the same order. The owner confirms that its long lease is gone, so that a standby which has returned does not
have to wait for the expiry.
"""

from collections.abc import Container
from dataclasses import replace

from sundog.config import start_stop_timeouts
from sundog.config.model import Cluster
from sundog.core.cause import codes
from sundog.core.lead.operator_requests import RequestOutcome
from sundog.core.lead.planning_types import LeaderView, PlanDraft
from sundog.core.lead.vote_handover import find_stopping_owners
from sundog.core.ledger.ledger import Ledger
from sundog.core.ledger.timeouts import (
    LONG_LEASE_EXTRA_AT_SHUTDOWN_S,
    LONG_LEASE_EXTRA_S,
    LONG_LEASE_EXTRA_WITH_STANDBY_S,
    LongLease,
    Timeouts,
    describe_subject,
    effective_factor,
)
from sundog.core.member import join
from sundog.core.messages.requests import ResetTimeouts, StretchTimeouts
from sundog.core.placement.cut_off_nodes import LostNetworks, find_loss
from sundog.core.vote import voters
from sundog.messages import msg


def change_multiplier(request: StretchTimeouts | ResetTimeouts, cluster: Cluster, ledger: Ledger) -> RequestOutcome:
    """Set or end the timeout multiplier of a group or of the cluster, or refuse."""
    if request.group and request.group not in cluster.groups:
        return RequestOutcome(
            ledger,
            False,
            msg("there is no group {group}", group=request.group),
            msg("sundog status lists the groups"),
            code=codes.UNKNOWN_GROUP,
        )
    if isinstance(request, ResetTimeouts):
        return _end_multiplier(request, ledger)
    if ledger.chosen_alone_by and not request.group:
        return RequestOutcome(
            ledger,
            False,
            msg(
                "{node} is running alone, and the other node would not learn of the longer leases",
                node=ledger.chosen_alone_by,
            ),
            msg("bring the other node back first, or extend the timeouts of a single group"),
        )
    new = request.stretch
    if new is None:
        return RequestOutcome(ledger, False, msg("the request names no factor"), "sundog timeouts stretch --help")
    return RequestOutcome(
        replace(ledger, stretches={**ledger.stretches, request.group: new}),
        True,
        msg("{subject} is multiplied by {factor:g}", subject=describe_subject(request.group), factor=new.factor),
    )


def _end_multiplier(request: ResetTimeouts, ledger: Ledger) -> RequestOutcome:
    """End a multiplier. If the request has `expired_at`, a multiplier that was set later with another end stays."""
    old = ledger.stretches.get(request.group)
    scope = msg("group {group}", group=request.group) if request.group else msg("the cluster")
    if old is None or request.expired_at not in (None, old.until):
        return RequestOutcome(ledger, True, msg("no timeout multiplier is set for {scope}", scope=scope))
    remaining = {name: multiplier for name, multiplier in ledger.stretches.items() if name != request.group}
    return RequestOutcome(
        replace(ledger, stretches=remaining), True, msg("the timeout multiplier for {scope} has ended", scope=scope)
    )


def update_timeouts(view: LeaderView, draft: PlanDraft, chosen: Ledger, agreed: bool, away: bool) -> None:
    """Take the next step of a change of timeouts.

    `agreed` means that every member has the chosen configuration, and `away` that some node is not a member.
    """
    ledger = draft.ledger
    own_s = view.configured_s
    current = view.cluster.digest == ledger.config_digest
    if current and ledger.stretches:
        ledger = replace(
            ledger,
            stretches={
                name: multiplier
                for name, multiplier in ledger.stretches.items()
                if not name or name in view.cluster.groups
            },
        )
    timeouts: Timeouts | None = ledger.timeouts
    applied = bool(chosen.config_version) and ledger.config_digest != chosen.config_digest
    if timeouts is None:
        # Any new configuration may have a different timeout, and the nodes activate it one by one.
        if applied or "" in ledger.stretches:
            timeouts = Timeouts(own_s, own_s, own_s)
    elif is_known_to_both(chosen, ledger):
        agreed = agreed and current and not ledger.detached
        # A node keeps its slower heartbeat until it has the configuration, and needs long leases until then.
        wanted_s = own_s if agreed or (current and own_s > timeouts.timeout_s) else timeouts.timeout_s
        timeouts = next_timeouts(timeouts, wanted_s, effective_factor(ledger.stretches), view.now - view.retimed_at)
        if agreed and not away and timeouts == ledger.timeouts == Timeouts(own_s, own_s, own_s):
            timeouts = None
    draft.ledger = ledger if timeouts == ledger.timeouts else replace(ledger, timeouts=timeouts)


def is_known_to_both(chosen: Ledger, coming: Ledger) -> bool:
    """Return whether neither ledger was made alone (rule 9).

    With a ping tie-breaker, a node may be at most one step behind.
    """
    return not (chosen.chosen_alone_by or coming.chosen_alone_by)


def next_timeouts(old: Timeouts, timeout_s: float, times: float, age_s: float) -> Timeouts:
    """Change one value towards `timeout_s`, with leases multiplied by `times`.

    `age_s` is how long this leader has known that `old` is chosen.
    """
    lease_s = max(old.timeout_s, timeout_s) * times
    if old.wait_s < lease_s:
        return replace(old, wait_s=lease_s)
    if old.lease_s < lease_s:
        return replace(old, lease_s=lease_s)
    if age_s < old.timeout_s:
        return old  # every member must first learn of the last step, and renew its lease under it
    if old.timeout_s != timeout_s:
        return replace(old, timeout_s=timeout_s)
    if old.lease_s > lease_s:
        return replace(old, lease_s=lease_s)
    return replace(old, wait_s=lease_s) if age_s >= old.wait_s else old


def update_long_leases(view: LeaderView, draft: PlanDraft, answering: Container[str]) -> None:
    """Begin and end the long leases. `answering` has the voters that currently acknowledge the leader."""
    ledger = draft.ledger
    wanted = _find_lone_owners(view, ledger, answering)
    leases = {node: old for node, old in ledger.long_leases.items() if may_hold_long_lease(view, ledger, node)}
    for node, old in leases.items():
        if old.wait_s > max(wanted.get(node, 0.0), view.cluster.timing.timeout_s + LONG_LEASE_EXTRA_S):
            wanted.pop(node, None)  # its shutdown was called off, and a wait shrinks only by ending (claim 110)
        if node not in wanted and not old.ended_in:
            leases[node] = replace(old, ended_in=ledger.version + 1)
    for node, length_s in wanted.items():
        if _is_alive(view, ledger, node):  # otherwise the longer wait would only delay its failover
            wait_s = max(length_s, leases[node].wait_s) if node in leases else length_s
            leases[node] = LongLease(ledger.members[node].boot_id, wait_s)
    if leases != ledger.long_leases:
        draft.ledger = replace(ledger, long_leases=leases)


def may_hold_long_lease(view: LeaderView, ledger: Ledger, node: str) -> bool:
    """Return whether the long lease that the ledger records for this node may still keep a group active (rule 5)."""
    record = ledger.long_leases[node]
    member = ledger.members.get(node)
    if member is None or member.boot_id != record.boot_id:
        return False
    if not member.joined:
        # Only a forced quorum evicts a boot that may be running, without waiting for its leases.
        return node in ledger.written_off and not view.have_earlier_leases_expired(ledger, node)
    if not record.ended_in:
        return True
    beat = view.peers.peers[node].beat
    if beat is not None and (beat.boot_id, beat.lease_shortened_in) == (record.boot_id, record.ended_in):
        return False
    granted_at = max(view.long_leased_at, view.peers.last_frame_at(node, record.boot_id))
    return view.now < min(granted_at, view.retimed_at) + record.wait_s


def _find_lone_owners(view: LeaderView, ledger: Ledger, answering: Container[str]) -> dict[str, float]:
    """Return the owners without which no leader could be elected while some node is away, and each one's lease."""
    joined = {node for node, member in ledger.members.items() if member.joined}
    leaving = {node for node in joined if view.peers.has_announced_shutdown(node, ledger.members[node])}
    away = {node for node in view.peers.peers if node not in joined and node not in answering}
    relayed = view.peers.list_relayed_members(ledger)
    if not (away or leaving or relayed):
        return {}
    sets = voters.active_sets(ledger, {})
    if view.cluster.arbiter is not None or any(voters.ARBITER in voter_set for voter_set in sets):
        return {}  # the other node could lead without learning of the long lease
    owners = ledger.active_owners()
    unlinked = relayed.union(*(voter_set.keys() - joined for voter_set in sets))
    rests_on_device = relayed and not voters.can_reach_quorum(sets, unlinked)
    on_device = joined - view.peers.nodes_denied_long_lease if rests_on_device else set()
    away |= leaving
    stopping = find_stopping_owners(leaving, ledger)
    silent = {node for node in away if node not in answering}  # one that shuts down takes no group, but may still vote

    def is_alone(node: str) -> bool:
        has_no_peer = view.peers.peers.keys() - away <= {node}
        return bool(away - {node}) and (has_no_peer or not voters.can_reach_quorum(sets, {node, *silent}))

    lengths = {
        node: _long_lease_s(view.cluster, ledger, node, away, node in stopping, view.lost_networks)
        for node in sorted(joined - (leaving - owners))
        if (node in owners or node in ledger.long_leases)  # it keeps the lease between two attempts to start a group
        and (node in on_device or is_alone(node))
    }
    return {
        node: length_s
        for node, length_s in lengths.items()
        if not _has_standby_to_keep_in_step(
            view.cluster, ledger, node, away | (joined if node in relayed else relayed), leaving, length_s
        )
    }


def _long_lease_s(
    cluster: Cluster, ledger: Ledger, owner: str, away: set[str], is_stopping: bool, lost: LostNetworks
) -> float:
    owned = ledger.groups_assigned_to(owner, ledger.members[owner].boot_id)
    groups = [group for name, group in cluster.groups.items() if name in owned or not owned]
    has_standby = any(
        node != owner and node not in away and not find_loss(group, node, lost)
        for group in groups
        for node in group.nodes
    )
    if has_standby:
        return cluster.timing.timeout_s + LONG_LEASE_EXTRA_WITH_STANDBY_S
    stop_s = start_stop_timeouts.shutdown_s(cluster) / 0.9 if is_stopping else 0.0  # the guard takes a tenth
    return cluster.timing.timeout_s + max(LONG_LEASE_EXTRA_S, min(stop_s, LONG_LEASE_EXTRA_AT_SHUTDOWN_S))


def _has_standby_to_keep_in_step(
    cluster: Cluster, ledger: Ledger, owner: str, away: set[str], leaving: set[str], length_s: float
) -> bool:
    """Return whether a lease of this length would use up most of the `max_loss` of a standby that may take over.

    A standby that shuts down is about to fall behind anyway, and its absence does not end the lease later.
    """
    given_up = away if owner in ledger.long_leases else away & leaving
    for name, entry in ledger.groups_assigned_to(owner, ledger.members[owner].boot_id).items():
        record = entry.replica
        if record is None:
            continue
        present = set(cluster.groups[name].nodes if name in cluster.groups else ()) - away - {owner}
        if any(0 < record.max_loss_of(node) < 2 * length_s for node in present.union(record.in_step) - given_up):
            return True
    return False


def _is_alive(view: LeaderView, ledger: Ledger, node: str) -> bool:
    heard_at = view.peers.last_frame_at(node, ledger.members[node].boot_id)
    return view.now < heard_at + join.SILENT_BEATS * view.cluster.timing.beat_s
