"""Computes the next ledger from the chosen ledger and the leader's view.

The steps run in a fixed order. The leader admits nodes, changes the voters, evicts silent nodes and fences them. It
then records the owners' reports and carries out operator requests. Last, it places offline groups, and begins
failovers, failbacks and drains. Each step changes a draft, and all changes of one plan are proposed as one ledger
version. This module keeps no state.
"""

from collections.abc import Mapping
from dataclasses import replace
from functools import partial

from sundog.config.model import Group
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.cause.state_words import describe_group_state
from sundog.core.group import exclusive_resources, pool_device_records
from sundog.core.lead import (
    _host_loss_records,
    _releases,
    _resource_stops,
    _unproven_stops,
    _used_moves,
    abandoned_takeover,
    cluster_stop,
    config_change_probation,
    coordinator_detach,
    data_loss_consent,
    failback,
    failover,
    failure_clearing,
    fence_requests,
    fencing,
    forced_quorum,
    forgotten_copies,
    maintenance,
    missed_changes,
    node_removal,
    operator_requests,
    replica_positions,
    replica_records,
    replica_standbys,
    request_handlers,
    silent_sites,
    split_brain,
    stalled_starts,
    start_and_retry_groups,
    strays,
    takeover_requests,
    timeout_change,
    user_rights,
    vote_handover,
)
from sundog.core.lead.planning_types import LeaderView, PlanDraft
from sundog.core.ledger import formats
from sundog.core.ledger._features import is_newest, is_obsolete
from sundog.core.ledger._node_readiness import (
    NO_OBJECTIONS,
    NodeReadiness,
)
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE, STARTING, STOP_FAILED, STOPPING, Ledger, Member
from sundog.core.ledger.maintenance import find_suspension
from sundog.core.member import join, lease_expiry
from sundog.core.messages.effects import Effect, JournalMessage, Send
from sundog.core.messages.frames import Refused, Told
from sundog.core.messages.query_replies import Findings
from sundog.core.messages.requests import RequestEnvelope
from sundog.core.placement import (
    constraints,
    dependent_stops,
    group_placement,
    manual_standbys,
    manual_start,
    pending_restart_marks,
    pool_ties,
    standby_forecast,
    state_transitions,
)
from sundog.core.placement.node_load import LoadIndex
from sundog.core.recovery import failure_records
from sundog.core.vote import ping_tie_breaker, site_votes, voter_changes, voters
from sundog.messages import msg

#: A node that has been silent for this fraction of the timeout gets no group. A new leader waits _SETTLE_BEATS
#: heartbeat intervals before it places any group.
_QUIET_FRACTION = 0.5
_SETTLE_BEATS = 2
_IDLE_PLAN_FRACTION = 0.5  # fraction of the timeout between two plans while nothing is pending
_REPORT_TIMEOUTS = 5  # timeouts that a node has after it comes up to report its copies, before a failover ignores them
_MAX_REQUEST_IDS = 16  # IDs of completed requests that the ledger keeps
_FORMAT_WAIT_TIMEOUTS = 30  # timeouts after which the leader logs the nodes that hold back the ledger format


def make_plan(
    view: LeaderView,
    ledger: Ledger,
    asks: Mapping[str, tuple[str, RequestEnvelope]],
    learned: failure_records.FailureTimes,
    present: voter_changes.VoterPresence,
) -> PlanDraft:
    """Return the draft of the next ledger. Its version is unchanged if there is nothing to change."""
    draft = PlanDraft(ledger)
    if is_obsolete(ledger.format):
        draft.ledger = replace(ledger, format=formats.OLDEST)  # this node has passed core/vote/format_gate.py
    if not ledger.config_version:
        draft.ledger = replace(draft.ledger, config_version=1, config_digest=view.cluster.digest)
    interrupted = view.cold_start.interrupted_groups(view.cluster, ledger, view.peers)
    draft.ledger = abandoned_takeover.record_abandoned(draft.ledger, view.abandoned)
    _await_silent_sites(view, draft)
    _admit_nodes(view, draft)
    draft.ledger = forced_quorum.prune_written_off(draft.ledger)
    present = _change_voters(view, draft, present)
    _evict_silent_nodes(view, draft)
    fencing.plan_fencing(view, draft)
    _record_reports(view, draft)
    draft.ledger = _releases.update_release(view.cluster, view.peers, draft.ledger)
    # An absent node may return with an older configuration, so changed groups stay marked until all nodes are back.
    away = any(node not in ledger.members or not ledger.members[node].joined for node in view.cluster.nodes)
    draft.ledger = exclusive_resources.follow_configuration(view.cluster, draft.ledger, present.agreed and not away)
    _expire_failures(view, draft, learned)
    failure_clearing.update_failures(view, draft, ledger)
    _host_loss_records.update_losses(view, draft)
    _used_moves.end_records(view, draft)
    _reset_removed_groups(view, draft)
    draft.ledger = maintenance.prune_maintenance(view.cluster, draft.ledger)
    draft.ledger = user_rights.end_obsolete_rights(view.cluster, draft.ledger)
    draft.ledger = split_brain.record_in_ledger(draft.ledger, view.me, view.fork)
    _raise_format(view, draft)
    draft.ledger = voter_changes.with_locations(draft.ledger, present.locations, view.cluster.digest)
    _record_releases(view, draft)
    fencing.record_traits(view, draft, ledger)
    fence_requests.update_power_offs(view, draft)
    strays.update_strays(view, draft, ledger)
    has_boot_ended = partial(strays.has_boot_ended, view, draft.ledger, ledger)
    draft.ledger = _releases.prune_released(view.cluster, draft.ledger, has_boot_ended)
    replica_records.update_records(view, draft)
    replica_positions.record_positions(view, draft, ledger)
    draft.ledger = manual_standbys.record_arrivals(view.cluster.groups, draft.ledger)
    takeover_requests.withdraw_lapsed(view, draft)
    draft.ledger = manual_start.hold_manual_groups(view.cluster, draft.ledger, set())
    nodes = node_availability(view, draft.ledger)
    before = draft.ledger
    for origin, envelope in asks.values():
        outcome = request_handlers.handle_request(envelope, view, draft, nodes, present, origin)
        if outcome.ledger is not draft.ledger:
            request_ids = (*draft.ledger.recent_requests, envelope.id)[-_MAX_REQUEST_IDS:]
            outcome = replace(outcome, ledger=replace(outcome.ledger, recent_requests=request_ids))
        draft.ledger = dependent_stops.propagate_stops(view.cluster.groups, draft.ledger, outcome.ledger)
        reply = Told(envelope.id, outcome.ok, outcome.text, outcome.remedy, outcome.findings, outcome.code)
        draft.replies.append((origin, reply))
    if asks:
        takeover_requests.note_accepted(view, draft.ledger)
    if draft.ledger.config_version != before.config_version:
        draft.ledger = failback.mark_reconfigured(view.cluster, draft.ledger)
        view.operator_placed.clear()
    if draft.ledger.members is not before.members or draft.ledger.maintenance is not before.maintenance:
        nodes = node_availability(view, draft.ledger)
    if draft.confirmed:
        fencing.plan_fencing(view, draft)
    missed_changes.distrust_records(view, draft, ledger)
    draft.ledger = config_change_probation.update_probations(ledger, draft.ledger)
    is_agreed = present.agreed and not away and draft.ledger.config_version == before.config_version
    draft.ledger = _resource_stops.prune_stop_records(view.cluster, draft.ledger, is_agreed)
    draft.ledger = pending_restart_marks.advance_restarts(
        view.cluster.groups, ledger, draft.ledger, partial(fencing.describe_loss, view, draft.ledger)
    )
    draft.ledger = cluster_stop.stop_new_groups(view.cluster, draft.ledger)
    replica_records.repeat_final_rounds(view, draft, ledger)
    draft.ledger = coordinator_detach.prune_detached(draft.ledger)
    timeout_change.update_timeouts(view, draft, ledger, present.agreed, away)
    timeout_change.update_long_leases(view, draft, present.answering)
    settled_at = _placement_allowed_at(view, draft.ledger)
    if view.now < settled_at:
        draft.wake_at = min(draft.wake_at, settled_at)
    else:
        draft.ledger = manual_start.hold_manual_groups(view.cluster, draft.ledger, interrupted)
        start_and_retry_groups.start_due_groups(view, draft, data_loss_consent.without_preflight(nodes, draft.ledger))
        _move_groups(view, draft, nodes)
    draft.ledger = dependent_stops.stop_users_without_pool(view.cluster.groups, draft.ledger)
    draft.ledger = dependent_stops.order_stops(view.cluster.groups, ledger, draft.ledger)
    ages_s = [age_s for voter, age_s in present.ages.items() if voter in ledger.members and voter != view.me]
    replica_standbys.update_standbys(view, draft, ledger, min(ages_s, default=float("inf")))
    draft.wake_at = min(draft.wake_at, view.now + _next_plan_delay_s(view, draft))
    if draft.ledger.groups is not ledger.groups:
        draft.ledger = failure_records.trim_details(draft.ledger)
    draft.ledger = draft.ledger.reduced_to_format()
    if draft.ledger is not ledger and draft.ledger != ledger:
        draft.ledger = replace(draft.ledger, version=ledger.version + 1)
    return draft


def answer_standby_query(view: LeaderView, ledger: Ledger, envelope: RequestEnvelope) -> Told:
    """Report the groups that have no standby.

    Every `sundog status` asks this, so the reply uses the chosen ledger without a plan.
    """
    alone = standby_forecast.groups_without_standby(
        view.cluster.groups.values(), node_availability(view, ledger), ledger
    )
    outcome = operator_requests.answer_query(ledger, Findings(alone))
    return Told(envelope.id, True, outcome.text, findings=outcome.findings)


def _placement_allowed_at(view: LeaderView, ledger: Ledger) -> float:
    """Return when a new leader may place groups: once it has heard the live nodes, and no earlier leader's changes can
    be unknown.
    """
    settled_at = view.elected_at
    if not _has_heard_all_survivors(view, ledger):
        settled_at += _SETTLE_BEATS * view.cluster.timing.beat_s
    if view.cluster.arbiter is not None or any(
        voters.ARBITER in voter_set for voter_set in voters.active_sets(ledger, {})
    ):
        # Changes that another leader made with the tie-breaker's vote are unknown here, so its leases must expire
        # first.
        settled_at = max(settled_at, view.led_at + ledger.wait_s(view.cluster.timing))
    own = view.peers.peers[view.me].beat
    if own is not None and any(peer.beat is None for peer in view.peers.peers.values()):
        started_at = view.peers.heard_since(view.me, own.boot_id)
        settled_at = max(settled_at, forced_quorum.listens_until(started_at, view.cluster.timing.timeout_s))
    return settled_at


def _has_heard_all_survivors(view: LeaderView, ledger: Ledger) -> bool:
    """Return whether some boot is proven to have ended, and every other node has reported to this leader."""
    return bool(view.proofs.ends) and all(
        peer.beat is not None
        or (node in ledger.members and view.proofs.end_of(node, ledger.members[node].boot_id) is not None)
        or _is_remote_standby(view, ledger, node)
        for node, peer in view.peers.peers.items()
    )


def _is_remote_standby(view: LeaderView, ledger: Ledger, node: str) -> bool:
    """Return whether the node is at another site than the leader, and gets no group without a request."""
    cluster = view.cluster
    return any(node in nodes and view.me not in nodes for nodes in cluster.sites.values()) and not any(
        node in manual_standbys.automatic_nodes(group, ledger.groups.get(name, NEW_ENTRY))
        for name, group in cluster.groups.items()
    )


def _next_plan_delay_s(view: LeaderView, draft: PlanDraft) -> float:
    """Return the seconds until the next plan: one heartbeat interval while anything is pending, otherwise longer.

    Reports and known deadlines trigger a plan sooner.
    """
    ledger = draft.ledger
    at_rest = (
        not (draft.waits or ledger.next_voters or view.cluster.arbiter)
        and all(member.joined for member in ledger.members.values())
        and all(
            cluster_stop.is_in_wanted_state(entry)
            for name, entry in ledger.groups.items()
            if entry.state != OFFLINE or name in view.cluster.groups
        )
    )
    return _IDLE_PLAN_FRACTION * view.cluster.timing.timeout_s if at_rest else view.cluster.timing.beat_s


def node_availability(view: LeaderView, ledger: Ledger) -> group_placement.NodeConditions:
    """Return which nodes could take a group, as the leader sees them."""
    timeout_s = view.cluster.timing.timeout_s
    down: dict[str, str] = {}
    unfit: dict[str, NodeReadiness] = {}
    for node, peer in view.peers.peers.items():
        member = ledger.members.get(node)
        if member is None or not member.joined:
            down[node] = msg("it is down")
        elif view.proofs.barred_at(node, member.boot_id) is not None:
            down[node] = msg("it is fenced from its disks until it reboots")
        elif node != view.me and (
            peer.beat is None or view.peers.last_frame_at(node, member.boot_id) < view.now - _QUIET_FRACTION * timeout_s
        ):
            down[node] = msg("the leader receives no heartbeats from it")
        elif (
            node != view.me
            and view.now >= view.peers.unresponsive_at(node, member.boot_id) - (1 - _QUIET_FRACTION) * timeout_s
        ):
            down[node] = msg("it receives no heartbeats from the leader")
        elif peer.beat is not None and peer.beat.unfit.entries:
            unfit[node] = peer.beat.unfit
    failing_copies = list(replica_standbys.find_failing_copies(view, ledger))
    for name, node, reason in failing_copies:
        unfit[node] = unfit.get(node, NO_OBJECTIONS).with_switchover_reason(name, reason)
    waits = {
        **_groups_active_elsewhere(view, ledger),
        **split_brain.held_groups(view.cluster, view.me, view.fork),
        **maintenance.held_groups(ledger, view.cluster.groups),
    }
    emptied = {
        **maintenance.unavailable_nodes(ledger, view.cluster.nodes),
        **node_removal.unavailable_nodes(view, ledger),
    }
    copies = {
        name: replica_records.reported_copies(view, ledger, name)
        for name, entry in ledger.groups.items()
        if entry.replica is not None and entry.state == OFFLINE
    }
    last_admitted_at = max(view.admitted_at.values(), default=0.0)
    return group_placement.NodeConditions(
        {**down, **emptied},
        unfit,
        view.now < view.elected_at + timeout_s,
        waits,
        view.load or LoadIndex(view.cluster),
        copies,
        tuple(node for node in emptied if node not in down),
        lost_networks=view.lost_networks,
        failing_copies=tuple((name, node) for name, node, _ in failing_copies),
        newcomers=tuple(
            node
            for node in (view.peers.peers if copies else ())
            if node not in down
            and node not in emptied
            and 0
            <= view.now - view.peers.heard_since(node, ledger.members[node].boot_id)
            < _REPORT_TIMEOUTS * timeout_s
        ),
        last_arrivals=tuple(node for node, at in view.admitted_at.items() if at >= last_admitted_at - timeout_s),
        relayed=tuple(sorted(view.peers.relayed_nodes.intersection(ledger.members))),
    )


def _groups_active_elsewhere(view: LeaderView, ledger: Ledger) -> dict[str, str]:
    """Return the groups that must not start because a live node reports them as active, or may do so, each with the
    reason.
    """
    waits: dict[str, str] = {}
    for node, peer in view.peers.peers.items():
        beat = peer.beat
        if node != view.me and join.is_report_pending(view.now, node, ledger, view.peers, view.cluster.timing):
            waits.update(
                dict.fromkeys(view.cluster.groups, msg("{node} has not reported its active groups yet", node=node))
            )
        if (
            beat is not None
            and not view.proofs.is_fenced(node, beat.boot_id)
            and not view.proofs.has_ended(view.now, node, beat.boot_id)
            and view.now < view.peers.last_frame_at(node, beat.boot_id) + view.cluster.timing.timeout_s
        ):
            waits.update(
                {
                    name: msg("{node} reports it as {state}", node=node, state=describe_group_state(report.state))
                    for name, report in beat.groups.items()
                    if report.state != "stopped" and ledger.groups.get(name, NEW_ENTRY).state == OFFLINE
                }
            )
    return waits


def _await_silent_sites(view: LeaderView, draft: PlanDraft) -> None:
    """Update the waits of rule 24. A start that is under way is cancelled once the live nodes had time to report."""
    draft.ledger = view.site_wait.update(view.cluster, draft.ledger, view.peers)
    if draft.ledger.unheard_nodes and view.now >= view.elected_at + _QUIET_FRACTION * view.cluster.timing.timeout_s:
        draft.ledger = silent_sites.cancel_starts(draft.ledger)


def _admit_nodes(view: LeaderView, draft: PlanDraft) -> None:
    """Admit the boots that may join, refuse the others, and free the groups of the boots that they replace."""
    beat_s = view.cluster.timing.beat_s
    for node, peer in view.peers.peers.items():
        beat = peer.beat
        member = draft.ledger.members.get(node)
        if (
            beat is not None
            and member is not None
            and join.is_member(node, beat.boot_id, draft.ledger)
            and beat.incarnation > member.incarnation
        ):
            draft.ledger = draft.ledger.with_member(node, replace(member, incarnation=beat.incarnation))
        if member is None and view.cluster.digest != draft.ledger.config_digest:
            continue  # the node may have been removed from the active configuration
        if (
            beat is None
            or (node != view.me and beat.vote in ping_tie_breaker.DIVERGED)
            or join.is_member(node, beat.boot_id, draft.ledger)
            or view.now > view.peers.last_frame_at(node, beat.boot_id) + join.SILENT_BEATS * beat_s
        ):
            continue
        decision = fencing.decide_join(view, draft.ledger, node, beat) or join.decide_join(
            view.now, node, beat, draft.ledger, view.peers, view.cluster.timing
        )
        if isinstance(decision, Refused):
            draft.effects += _refuse_join(view, draft.ledger, node, decision)
        elif decision is None and view.now < view.peers.unresponsive_at(node, beat.boot_id):
            if join.is_restored(node, beat.boot_id, beat.incarnation, draft.ledger):
                draft.ledger = forgotten_copies.without_copies_of(node, draft.ledger)
                store_id = draft.ledger.admitted_voters.get(node, voters.NO_STORE)
                draft.ledger = voter_changes.with_distrusted(draft.ledger, {node: store_id})
            draft.ledger = draft.ledger.with_member(node, Member(beat.boot_id, beat.incarnation, beat.hostid))
            view.admitted_at[node] = view.now
            owned = {
                group: entry
                for group, entry in draft.ledger.groups.items()
                if entry.owner == node and entry.state != OFFLINE and entry.boot_id != beat.boot_id
            }
            _host_loss_records.release_groups(draft, owned, Cause(codes.NODE_REBOOTED, node))


def _refuse_join(view: LeaderView, ledger: Ledger, node: str, refused: Refused) -> list[Effect]:
    # A node that is refused permanently exits and takes its vote along. Admit the other voters first, so that quorum
    # remains.
    if refused.fatal and view.now < _placement_allowed_at(view, ledger):
        return []
    if node != view.me:
        return [Send(node, refused)]
    return join.leave_cluster(node, refused) if refused.fatal else []


def _change_voters(
    view: LeaderView, draft: PlanDraft, present: voter_changes.VoterPresence
) -> voter_changes.VoterPresence:
    # A poor disk may end this term before a timeout has passed, so these count as silent at once.
    since = view.now - view.cluster.timing.timeout_s
    lost_on_disk = [node for node in view.peers.relayed_nodes if view.peers.last_heard(node) < since]
    # This plan may yet order the fencing of these, which would also end a later boot that votes already.
    lost_owners = [
        entry.owner
        for entry in draft.ledger.groups.values()
        if entry.owner is not None and entry.owner in view.cluster.fence and entry.state != OFFLINE
        if view.peers.last_frame_at(entry.owner, entry.boot_id) < since
    ]
    present = replace(
        present,
        silent=present.silent.union(lost_on_disk, view.peers.outside_nodes),  # claim 161
        leaving=frozenset((*view.leaving, *lost_owners, *fence_requests.list_heard_targets(view))),
        handing_over=vote_handover.nodes_handing_over(view, draft.ledger),
        devices=frozenset(view.cluster.holders),
        nodes=frozenset(view.cluster.nodes),
    )
    draft.ledger = site_votes.follow_groups(view.cluster, draft.ledger)
    step = voter_changes.next_step(draft.ledger, node_removal.wanted_voters(view, draft.ledger), present, view.cluster)
    draft.effects += vote_handover.journal_entries(draft.ledger, step.ledger, present.handing_over)
    draft.ledger = step.ledger
    draft.waits = step.waits
    return present if present.waits == step.waits else replace(present, waits=step.waits)


def _raise_format(view: LeaderView, draft: PlanDraft) -> None:
    """Raise the ledger format to the newest that all nodes support.

    This needs the active configuration, because a node that ours does not name might support less.
    """
    if not is_newest(draft.ledger.format) and view.cluster.digest == draft.ledger.config_digest:
        known = view.formats_by_node()
        for node, peer in view.peers.peers.items():
            member = draft.ledger.members.get(node)
            is_absent = peer.beat is None if member is None else not member.joined
            if is_absent and member is None and node not in draft.ledger.voter_names:
                del known[node]  # it has never taken part, and may stay away for months while safeguards wait for it
            elif is_absent:
                # It may return with any version that reads this configuration, whatever it has advertised.
                needed = max(view.cluster.setting_formats.values(), default=formats.FIRST)
                known[node] = needed if peer.beat is None else min(needed, known[node])
        draft.ledger = replace(draft.ledger, format=formats.agreed_format(draft.ledger.format, known.values()))
        if view.now >= view.elected_at + _FORMAT_WAIT_TIMEOUTS * view.cluster.timing.timeout_s:
            draft.outdated_nodes = ", ".join(sorted(node for node, newest in known.items() if not is_newest(newest)))


def _record_releases(view: LeaderView, draft: PlanDraft) -> None:
    """Record each node's release in the ledger.

    Only the leader hears all of them, but every node's status shows them.
    """
    known = draft.ledger.releases
    releases = {
        node: known.get(node, "") if peer.beat is None else peer.beat.unfit.release
        for node, peer in view.peers.peers.items()
        if node in draft.ledger.members
    }
    if releases != known:
        draft.ledger = replace(draft.ledger, releases=releases)


def _evict_silent_nodes(view: LeaderView, draft: PlanDraft) -> None:
    """Evict the members whose leases have expired (rule 5), or whose boots have ended (rules 22 and 23)."""
    for node, member in draft.ledger.members.items():
        if not member.joined or fencing.is_own_boot(view, node, member):
            continue
        timeout_s = draft.ledger.wait_s(view.cluster.timing, node)
        barred_at = view.proofs.barred_at(node, member.boot_id)
        heard_at = view.peers.heard_at(node, member.boot_id)
        deaf_at = view.peers.unresponsive_at(node, member.boot_id)
        if barred_at is not None or view.now >= deaf_at:
            # None of its heartbeats since that time has earned a lease.
            heard_at = min(heard_at, deaf_at, float("inf") if barred_at is None else barred_at)
        end = view.proofs.end_of(node, member.boot_id)
        if end is not None and view.now >= end.at:
            reason = (
                msg(
                    "{node} is off ({reason}), so the cluster does not wait for its lease", node=node, reason=end.reason
                )
                if end.is_off
                else msg(
                    "{node} announced that it resets itself, so the cluster does not wait for its lease", node=node
                )
            )
        elif lease_expiry.check_leases_expired(view.now, heard_at, view.led_at, timeout_s) is not None:
            expires_at = lease_expiry.leases_expire_at(heard_at, view.led_at, timeout_s)
            draft.wake_at = min(draft.wake_at, expires_at, expires_at if end is None else end.at)
            continue
        elif barred_at is not None:
            reason = msg("{node} is fenced from its disks, and its lease has expired", node=node)
        elif view.peers.has_announced_shutdown(node, member) and node not in draft.ledger.active_owners():
            reason = msg("{node} has shut down, or its coordinator was disabled", node=node)
        elif view.peers.heard_at(node, member.boot_id) > deaf_at:
            reason = msg("{node} no longer receives the leader's heartbeats, and its lease has expired", node=node)
        else:
            reason = msg(
                "no heartbeat from {node} on any link for {timeout_s:g} s, so its lease has expired",
                node=node,
                timeout_s=timeout_s,
            )
        # Incident reports parse "last heard N s ago" (core/cause/legacy.py).
        since = (
            msg("last heard {seconds:.3f} s ago", seconds=view.now - heard_at)
            if heard_at > view.elected_at - timeout_s
            else msg("no heartbeat received since this leader was elected")
        )
        if not draft.ledger.is_detached(node, member.boot_id):
            draft.effects.append(
                JournalMessage("NODE-DOWN", "warning", msg("{reason}; {since}", reason=reason, since=since), "", node)
            )
        draft.ledger = draft.ledger.with_member(node, replace(member, joined=False))


def _is_unready(view: LeaderView, ledger: Ledger, name: str, target: str | None) -> bool:
    """Return whether the target of a move has turned out not to be ready, or to lose an application.

    Placement avoids that target until the repair, so no pause is due.
    """
    peer = view.peers.peers.get(target or "")
    groups = view.cluster.groups
    if peer is None or peer.beat is None or name not in groups:
        return False
    tied = (name, *pool_ties.list_tied_groups(groups[name], groups))
    owner = ledger.groups[name].owner
    entries = {tied_name: ledger.groups.get(tied_name, NEW_ENTRY) for tied_name in tied}
    moving = [tied_name for tied_name, entry in entries.items() if entry.state != OFFLINE and entry.owner == owner]
    of_target = peer.beat.unfit
    nodes = node_availability(view, ledger)
    # The owner's reports about the other groups may be still to come.
    stopping = [tied_name for tied_name in moving if entries[tied_name].state == STOPPING]
    aborted = ledger.with_groups({tied_name: replace(entries[tied_name], state=ONLINE) for tied_name in stopping})
    return any(
        tied_name in of_target.objections
        or tied_name in of_target.switchover_reasons
        or constraints.outage_objection(groups[tied_name], target or "", nodes, aborted)
        for tied_name in moving
    )


def _record_reports(view: LeaderView, draft: PlanDraft) -> None:
    """Update each active group from its owner's newest heartbeat."""
    for group, entry in draft.ledger.groups.items():
        peer = view.peers.peers.get(entry.owner) if entry.owner is not None else None
        if peer is None or peer.beat is None or entry.state == OFFLINE or peer.beat.boot_id != entry.boot_id:
            continue
        report = peer.beat.groups.get(group)
        current = peer.beat.version == draft.ledger.version
        if report is not None:
            entry = pool_device_records.record_devices(entry, report, draft.ledger) if report.devices else entry
            resets = report.state == "stop-failed" and _host_loss_records.may_reset_owner(view, draft, group)
            draft.put(group, state_transitions.apply_report(entry, report, current, resets))
            if current:
                draft.put(group, _unproven_stops.repeat_proven_stop(draft.entry(group)))
            if current and entry.state == STOP_FAILED:
                draft.blocked.add(group)
            if entry.unproven and not draft.entry(group).unproven:
                view.in_use_backoff.forget([group])  # the cause of an aborted stop is gone
            if (
                entry.state == STOPPING
                and draft.entry(group).state == ONLINE
                and not _is_unready(view, draft.ledger, group, entry.target)
            ):
                draft.stop_aborted.add(group)
            if (report.state, report.epoch) == ("online", entry.epoch):
                draft.put(group, exclusive_resources.with_added_held(draft.entry(group), peer.beat, draft.ledger))
                draft.put(group, exclusive_resources.without_released(group, peer.beat, view.cluster, draft.ledger))
        elif current and entry.state == STARTING and group in peer.beat.unfit.objections:
            # The owner knows of the assignment but cannot start the group, which would otherwise stay in this state for
            # ever.
            cause = Cause(codes.CANNOT_START, entry.owner or "", detail=peer.beat.unfit.objections[group])
            draft.put(group, state_transitions.begin_stop(entry, cause))


def _expire_failures(view: LeaderView, draft: PlanDraft, learned: failure_records.FailureTimes) -> None:
    for group, entry in draft.ledger.groups.items():
        if entry.failures or learned:
            draft.put(
                group, failure_records.expire_failures(view.now, group, entry, learned, view.cluster.recovery.window_s)
            )


def _reset_removed_groups(view: LeaderView, draft: PlanDraft) -> None:
    """Reset the groups that were removed from the configuration, in case they are added again.

    Their epochs continue.
    """
    if view.cluster.digest == draft.ledger.config_digest:
        for group, entry in draft.ledger.groups.items():
            if group not in view.cluster.groups and entry.state == OFFLINE:
                removed = replace(
                    entry,
                    wanted=cluster_stop.default_wanted_state(draft.ledger),
                    failures=(),
                    target=None,
                    host_loss=None,
                    lost_hosts=(),
                )
                draft.put(group, removed.with_causes(Cause(codes.REMOVED)))


def _move_groups(view: LeaderView, draft: PlanDraft, nodes: group_placement.NodeConditions) -> None:
    """Begin the failovers, node removals, failbacks and drains that are due for running groups."""
    groups = view.cluster.groups
    is_split = bool(view.peers.list_relayed_members(draft.ledger))
    for group in groups.values():
        before = draft.ledger
        if before.maintenance and find_suspension(before.maintenance, group.name) is not None:
            continue
        _unproven_stops.leave_faulty_host(view, draft, group, nodes)
        _unproven_stops.restart_in_place(view, draft, group, nodes)
        stalled_starts.move_if_stalled(draft, group, nodes)
        failover.recover_group(view, draft, group, constraints.assume_failover(group, nodes, before, view.cluster))
        entry = draft.entry(group.name)
        if entry.state == STARTING and entry.cause.code != codes.FINAL_ROUND_FAILED:
            view.in_use_backoff.forget([group.name])  # the group did stop, so it is no longer in use
        tied = pool_ties.list_tied_groups(group, groups)
        is_kept = any(name in draft.stop_aborted or view.in_use_backoff.is_waiting(view.now, name) for name in tied)
        if not is_kept and not view.in_use_backoff.is_waiting(view.now, group.name):
            _vacate_group(draft, group, nodes)
            if not is_split:  # otherwise the preferred node may be the one without a network
                failback.fail_back(view, draft, group, nodes)
        draft.ledger = dependent_stops.propagate_stops(groups, before, draft.ledger)
    before = draft.ledger
    maintenance.drain_nodes(view, draft, nodes)
    draft.ledger = dependent_stops.propagate_stops(groups, before, draft.ledger)


def _vacate_group(draft: PlanDraft, group: Group, nodes: group_placement.NodeConditions) -> None:
    """Move a group off a node that is being removed, as soon as another node can run it."""
    entry = draft.entry(group.name)
    if entry.state == ONLINE and entry.owner in draft.vacated:
        reasons = dict.fromkeys(draft.vacated, msg("it is being removed from the cluster"))
        staying = constraints.assume_down(nodes, reasons)
        target = group_placement.choose_target(group, constraints.assume_switchover(staying), draft.ledger)
        if target is not None:
            draft.put(
                group.name,
                state_transitions.begin_stop(entry, Cause(codes.NODE_REMOVED, entry.owner or ""), target, True),
            )
