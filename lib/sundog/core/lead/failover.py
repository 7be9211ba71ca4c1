"""Decides on the failover of a group that is unhealthy, and that local restarts have not recovered.

The group fails over if another node can run it now, `recovery.moves` is not used up, and the same resource has not
recently failed on another node. Beyond those limits it moves only as a retry (core/recovery/retries.py). Otherwise the
group stays, the ledger records why, and the configured final action is taken.
A running copy is never stopped for a failover that has no target.

A move interrupts the applications that still serve, in this group and in those that move with it. While there are any,
the group moves only once for a failure (core/lead/_used_moves.py). For a resource that is not critical, it does not
move at all.

A group is not blamed for a failure that the cluster can explain. After a fault of its host it fails over regardless of
its limit, and no final action is taken. While a group that it depends on is not serving, it gets neither a failover nor
its final action.

A replicated group whose standbys are too far behind fails over when an operator accepts the loss.
"""

from dataclasses import replace

from sundog.config.model import Group, Steps
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.group import dependencies
from sundog.core.group.service_verdict import SERVING
from sundog.core.lead import _moves_by_hand, _used_moves, config_change_probation, fence_requests, replica_records
from sundog.core.lead.planning_types import LeaderView, PlanDraft
from sundog.core.ledger import failure_causes, state_change_causes
from sundog.core.ledger.ledger import OFFLINE, ONLINE, GroupEntry
from sundog.core.ledger.maintenance import find_suspension
from sundog.core.messages.frames import GroupReport
from sundog.core.messages.replicas import COMPLETE
from sundog.core.placement import constraints, group_placement, manual_standbys, pool_ties, state_transitions
from sundog.core.recovery import _applications, _host_losses, failure_records, retries
from sundog.kinds import MOVE, RESET, RecoveryAction
from sundog.messages import join, msg


def recover_group(view: LeaderView, draft: PlanDraft, group: Group, nodes: group_placement.NodeConditions) -> None:
    """Take the next recovery step for an online group, based on its owner's newest report."""
    entry = draft.entry(group.name)
    report = find_owner_report(view, group.name, entry)
    if entry.state != ONLINE or report is None or (report.epoch, report.state) != (entry.epoch, "online"):
        return
    if report.finding.code in (codes.NONE, codes.ADOPTED):
        verdict = report.verdict
        has_no_failure = verdict == SERVING or not (verdict or entry.awaits_recovery)
        if has_no_failure and group.name in view.retries:
            view.retries[group.name].record_online(view.now, entry)
        if verdict == SERVING and entry.awaits_recovery:
            draft.put(group.name, entry.with_causes(Cause(codes.RECOVERED)))
        elif verdict and entry.is_unhealthy:  # no check will tell soon, so its dependents stop waiting
            draft.put(group.name, entry.with_causes(entry.cause.with_code(codes.UNVERIFIED)))
    elif report.cause == failure_causes.COPY_ELSEWHERE:
        draft.put(group.name, _moves_by_hand.follow_copy(view, draft, group, nodes, report.finding))
    elif report.action != RecoveryAction.WAIT and (not nodes.awaited or report.cause == failure_causes.HOST_FAULT):
        # A new leader waits before it blames a group. A host's fault may be what has ended the last leadership.
        view.retries[group.name].record_failure(view.now, entry, report.has_served)
        draft.put(group.name, _decide_recovery(view, draft, group, nodes, report))


def plan_consented_failover(
    view: LeaderView, draft: PlanDraft, group: Group, nodes: group_placement.NodeConditions, node: str
) -> tuple[GroupEntry | None, str]:
    """Return the entry of an unhealthy group that fails over to the node at any loss, or None and the reason."""
    ledger = draft.ledger
    entry = draft.entry(group.name)
    owner = entry.owner or ""
    report = find_owner_report(view, group.name, entry)
    assert entry.replica is not None
    if node == owner or report is None or report.epoch != entry.epoch or not report.finding.resource:
        return None, msg("it is online on {owner}", owner=owner)
    if find_suspension(ledger.maintenance, group.name) is not None:
        return None, msg("it is suspended")
    if ledger.is_detached(owner, entry.boot_id):
        return None, msg("{owner} is detached", owner=owner)
    consented = replace(entry, replica=replace(entry.replica, accepted=node), target=node)
    consented = manual_standbys.with_request(group, consented, node)
    nodes = constraints.assume_request(group, node, nodes, ledger)
    reason = group_placement.objection(group, node, nodes, ledger.with_group(group.name, consented))
    copy = replica_records.reported_copies(view, ledger, group.name).get(node)
    if not reason and (copy is None or copy.state != COMPLETE):
        reason = msg("it has no complete replica of {dataset}", dataset=entry.replica.dataset)
    if not reason and report.action == RESET:
        reason = _check_host_reset(view, draft, group, consented, nodes)
    return (None, reason) if reason else (_begin_failover(consented, report, node), "")


def find_owner_report(view: LeaderView, group: str, entry: GroupEntry) -> GroupReport | None:
    """Return the newest report on the group from the boot that owns it."""
    peer = view.peers.peers.get(entry.owner) if entry.owner is not None else None
    beat = None if peer is None else peer.beat
    return beat.groups.get(group) if beat is not None and beat.boot_id == entry.boot_id else None


def _decide_recovery(
    view: LeaderView, draft: PlanDraft, group: Group, nodes: group_placement.NodeConditions, report: GroupReport
) -> GroupEntry:
    """Return the entry of an unhealthy group after the decision: failover, final action, or stay."""
    entry = draft.entry(group.name)
    action = report.action or MOVE
    finding = report.finding
    assert entry.owner is not None
    if entry.probation:
        return entry.with_causes(
            *state_change_causes.unhealthy_causes(entry.owner, finding, config_change_probation.REASON)
        )
    host_fault = report.cause == failure_causes.HOST_FAULT
    awaited = dependencies.find_awaited(group, draft.ledger, view.cluster.groups, bool(finding.monitor))
    if awaited is not None and not host_fault and action != RESET:
        reason = awaited.describe()
        return entry.with_causes(*state_change_causes.unhealthy_causes(entry.owner, finding, reason))
    if report.cause == failure_causes.DEPENDENCY and action != RESET:
        return entry  # the owner has not learned yet that the other group is serving again
    steps = failure_records.recovery_settings(group, finding.resource, finding.monitor)
    is_own_failure = not host_fault and action != RESET
    reason = _find_reason_to_stay(view, draft, group, report, steps) if is_own_failure else ""
    may_move = not reason
    if may_move:
        moving, reason = _plan_move(view, draft, group, nodes, report, steps)
        if moving is not None:
            return _used_moves.with_move(moving, finding.resource) if is_own_failure else moving
    if may_move and entry.replica is not None and _lacks_only_consent(view, draft, group, nodes, action):
        reason = join(
            "; ",
            [
                msg("no replica is within max_loss"),
                msg("run 'sundog group online {group} --accept-loss'", group=group.name),
            ],
        )
    elif is_own_failure and retries.can_retry_restart(steps):
        reason = join("; ", [reason, msg("Sundog keeps retrying")])
    final = steps.final if action == MOVE and not host_fault else "nothing"
    if final == "stop-group":
        return replace(
            state_transitions.begin_stop(entry, finding.with_code(codes.FINAL_STOP, entry.owner)), wanted=OFFLINE
        )
    if (
        final == "reset-host"
        and all(failure.node != entry.owner for failure in entry.failures)
        and not fence_requests.would_lose_quorum(view, draft.ledger, entry.owner)
        and not _host_losses.must_spare_owner(group, draft.ledger)
        and not _risks_serving_part(view, draft, group, report)
    ):
        # Reset a host only once for a group. If the group fails there again, it stays.
        failed = failure_records.add_failure(entry, entry.owner, finding, True, failure_causes.FINAL_RESET)
        return replace(
            state_transitions.begin_stop(failed, finding.with_code(codes.FINAL_RESET, entry.owner)), stops_by_reset=True
        )
    return entry.with_causes(*state_change_causes.unhealthy_causes(entry.owner, finding, reason))


def _find_reason_to_stay(view: LeaderView, draft: PlanDraft, group: Group, report: GroupReport, steps: Steps) -> str:
    """Return why a resource's own failure does not move the group, whatever its limits allow, or ""."""
    resource = report.finding.resource
    if not _applications.is_critical(group, resource):
        return msg("{resource} is not critical", resource=resource)
    if not _would_interrupt(view, draft, group, report):
        return ""
    entry = draft.entry(group.name)
    if resource in entry.unproven:
        return msg("the stop of {resource} is unproven, and other applications serve", resource=resource)
    if _host_losses.has_lost_host_by_stop(entry):
        return msg("its stop has cost a host, and other applications serve here")
    if _used_moves.has_used_move(entry, report):
        return msg("it has moved once already, and other applications serve")
    if view.retries[group.name].is_just_cleared(view.now) and retries.can_retry_restart(steps):
        return msg("its failures were just cleared, and other applications serve")
    return ""


def _risks_serving_part(view: LeaderView, draft: PlanDraft, group: Group, report: GroupReport) -> bool:
    """Return whether a stop that has already cost a host would now take a working application down with it."""
    return _host_losses.has_lost_host_by_stop(draft.entry(group.name)) and _would_interrupt(view, draft, group, report)


def _would_interrupt(view: LeaderView, draft: PlanDraft, group: Group, report: GroupReport) -> bool:
    """Return whether a move would interrupt an application other than the failed one."""
    serves = report.outage != retries.DOWN and retries.has_working_part(group, [report.finding.resource])
    return serves or has_serving_follower(view, draft, group)


def _plan_move(
    view: LeaderView,
    draft: PlanDraft,
    group: Group,
    nodes: group_placement.NodeConditions,
    report: GroupReport,
    steps: Steps,
) -> tuple[GroupEntry | None, str]:
    """Return the entry of a failover within the limits, or else of a retry, or None and the reason."""
    entry = draft.entry(group.name)
    target, reason = _choose_failover_target(draft, group, entry, report, steps, nodes)
    if target is not None and report.action == RESET:
        reason = _check_host_reset(view, draft, group, entry, nodes)
        target = None if reason else target
    if target is not None:
        return _begin_failover(entry, report, target), ""
    if report.outage and retries.can_retry_move(steps):
        target = _choose_retry_target(view, draft, group, nodes, report)
    if target is None:
        return None, reason
    return _begin_failover(failure_records.drop_for_retry(entry, [target]), report, target, is_retry=True), ""


def _choose_retry_target(
    view: LeaderView, draft: PlanDraft, group: Group, nodes: group_placement.NodeConditions, report: GroupReport
) -> str | None:
    entry = draft.entry(group.name)
    ledger = draft.ledger.with_group(group.name, failure_records.drop_for_retry(entry, group.nodes))
    targets = set(group_placement.find_targets(group, nodes, ledger))
    would_interrupt = _would_interrupt(view, draft, group, report)
    if not targets and not would_interrupt:
        targets = set(group_placement.find_targets(group, constraints.assume_last_resort(group, nodes), ledger))
    if report.cause == failure_causes.HOST_FAULT and not report.has_served:
        # A fault that a node has had from the group's arrival may affect all hosts. Their preflights show when it
        # ends, but do not clear a failure with another cause.
        alike = (failure_causes.HOST_FAULT, failure_causes.PREFLIGHT)
        targets &= {failure.node for failure in entry.failures if failure.cause not in alike}
    able = [node for node in group_placement.other_nodes(group, nodes, draft.ledger) if node in targets]
    if would_interrupt:
        return next(iter(able), None)
    return view.retries[group.name].choose_target(view.now, entry, able, report.outage == retries.DOWN)


def has_serving_follower(view: LeaderView, draft: PlanDraft, group: Group) -> bool:
    """Return whether a move of this group may interrupt the clients of another."""
    followers = {*group.rules.together, *pool_ties.list_tied_groups(group, view.cluster.groups)} - {group.name}
    return any(_may_serve(view, draft, name) for name in followers)


def _may_serve(view: LeaderView, draft: PlanDraft, name: str) -> bool:
    entry = draft.entry(name)
    report = find_owner_report(view, name, entry)
    is_down = entry.state == OFFLINE or (report is not None and report.outage == retries.DOWN)
    return not is_down and retries.has_working_part(view.cluster.groups[name], ())


def _begin_failover(entry: GroupEntry, report: GroupReport, target: str, is_retry: bool = False) -> GroupEntry:
    assert entry.owner is not None
    failed = failure_records.add_failure(entry, entry.owner, report.finding, True, report.cause, is_retry)
    return replace(
        state_transitions.begin_stop(failed, report.finding.with_code(codes.FAILOVER, entry.owner), target),
        stops_by_reset=report.action == RESET,
    )


def _lacks_only_consent(
    view: LeaderView, draft: PlanDraft, group: Group, nodes: group_placement.NodeConditions, action: str
) -> bool:
    """Return whether no node can take the replicated group over, and one could if an operator accepted the loss."""
    objection = constraints.takeover_objection if action == RESET else constraints.objection
    entry = draft.entry(group.name)
    others = [node for node in manual_standbys.automatic_nodes(group, entry) if node != entry.owner]
    return all(objection(group, node, nodes, draft.ledger) for node in others) and any(
        plan_consented_failover(view, draft, group, nodes, node)[0] is not None for node in others
    )


def _choose_failover_target(
    draft: PlanDraft,
    group: Group,
    entry: GroupEntry,
    report: GroupReport,
    steps: Steps,
    nodes: group_placement.NodeConditions,
) -> tuple[str | None, str]:
    """Return the target node, or None and the reason why the group stays."""
    resource = report.finding.resource
    host_fault = report.cause == failure_causes.HOST_FAULT
    others = set(group.nodes) - {entry.owner}
    if not others:
        return None, msg("it has no other node")
    # A host fault that no preflight has confirmed may affect every node. Only a start there would show it.
    similar = (
        [failure for failure in entry.failures if failure.cause == failure_causes.HOST_FAULT]
        if host_fault
        else failure_records.counted_failures(entry)
    )
    similar = [failure for failure in similar if not manual_standbys.is_manual_standby(group, entry, failure.node)]
    if host_fault and report.action != RESET:  # a lost node runs no preflight, and one more move costs no host
        others = {node for node in others if node in draft.ledger.members and draft.ledger.members[node].joined}
    also_failed = [failure.node for failure in similar if failure.node in others and failure.resource == resource]
    if resource and also_failed:
        return None, msg(
            "{resource} has failed on {node} as well",
            resource=resource,
            node=also_failed[-1],
        )
    moved = 0 if host_fault else sum(failure.failovers for failure in failure_records.counted_failures(entry))
    if moved >= steps.moves:
        return None, msg("it has reached its failover limit of {moves} (recovery.moves)", moves=steps.moves)
    target = group_placement.choose_target(group, nodes, draft.ledger)
    return target, "" if target else group_placement.describe_targets(group, nodes, draft.ledger)


def _check_host_reset(
    view: LeaderView, draft: PlanDraft, group: Group, entry: GroupEntry, nodes: group_placement.NodeConditions
) -> str:
    """Return why the owner's host must not be reset, or "" if it may.

    Its other groups must have somewhere to go too.
    """
    if not state_transitions.should_self_fence(view.cluster.recovery.on_stop_failed):
        return msg("only a reset of {owner} would help, and recovery.on_stop_failed is block", owner=entry.owner)
    if fence_requests.would_lose_quorum(view, draft.ledger, entry.owner or ""):
        return msg(
            "only a reset of {owner} would help, and the cluster would have no quorum without it", owner=entry.owner
        )
    is_loss_bounded = entry.replica is not None and not entry.replica.accepted
    if is_loss_bounded and all(
        node == entry.owner or constraints.takeover_objection(group, node, nodes, draft.ledger) for node in group.nodes
    ):
        return msg("only a reset of {owner} would help, and no replica is within max_loss", owner=entry.owner)
    for name, other in draft.ledger.groups_assigned_to(entry.owner or "", entry.boot_id).items():
        report = find_owner_report(view, name, other)
        configured = view.cluster.groups.get(name)
        if name == group.name or (report is not None and report.action == RESET):
            continue
        if _host_losses.has_lost_host_by_stop(entry) and name != group.pool_group:
            return msg(
                "only a reset of {owner} would help, but the group has already cost a host, and {group} serves there",
                owner=entry.owner,
                group=name,
            )
        if configured is None or all(
            node == entry.owner or constraints.takeover_objection(configured, node, nodes, draft.ledger)
            for node in configured.nodes
        ):
            return msg(
                "only a reset of {owner} would help, and group {group} there has no other node to go to",
                owner=entry.owner,
                group=name,
            )
    return ""
