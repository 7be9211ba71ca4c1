"""The leader's table of requests, with one handler for each request class.

A handler returns the reply together with the ledger after the request. It may also leave notes in the draft or the
view, which later steps of the plan act on. QueryStandbys has no handler here, because it is answered without a plan.
"""

from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any

from sundog.core.cause.state_words import describe_check_remedy
from sundog.core.group import exclusive_resources
from sundog.core.lead import (
    _dry_run,
    _resource_stops,
    abandoned_takeover,
    cluster_stop,
    config_change_probation,
    coordinator_detach,
    data_loss_consent,
    failure_clearing,
    fence_requests,
    link_health,
    maintenance,
    node_removal,
    node_replacement,
    operator_requests,
    replica_requests,
    timeout_change,
    user_rights,
    vote_handover,
)
from sundog.core.lead.operator_requests import RequestOutcome
from sundog.core.lead.planning_types import LeaderView, PlanDraft
from sundog.core.ledger.ledger import Ledger
from sundog.core.member import join
from sundog.core.messages.requests import (
    AbandonTakeover,
    AcceptDataLoss,
    AcceptIdentity,
    ApplyConfiguration,
    AttachNode,
    BatchRequest,
    BeginMaintenance,
    BeginProbation,
    CancelRemoval,
    ChangeRights,
    ClearFailures,
    ClearGroups,
    ConfirmFence,
    DetachNode,
    EndMaintenance,
    EndProbation,
    FenceNode,
    GroupRequest,
    HandOverGroup,
    MoveGroup,
    MoveVotes,
    OfflineGroup,
    OfflineGroups,
    OnlineGroup,
    OnlineGroups,
    OpenFailbackWindow,
    PauseReplica,
    PrepareRemoval,
    QueryFitness,
    QueryLinks,
    QueryPlacement,
    QueryQuorum,
    QueryShutdown,
    RecordFenceFindings,
    RecordPatchRun,
    ReplaceNode,
    RequestEnvelope,
    ResetTimeouts,
    RestartGroup,
    RestoreKeptData,
    StartCluster,
    StartDespiteSilentSite,
    StopCluster,
    StretchTimeouts,
    SwitchResource,
    UnknownRequest,
)
from sundog.core.placement import group_placement
from sundog.core.vote import site_votes, voter_changes
from sundog.messages import msg
from sundog.records import dataclass


@dataclass(frozen=True)
class RequestContext:
    """The state that a handler may use besides its request."""

    view: LeaderView
    draft: PlanDraft
    nodes: group_placement.NodeConditions
    present: voter_changes.VoterPresence
    base_digest: str  # as in RequestEnvelope
    origin: str = ""  # the node that has sent the request, if that is known

    @property
    def ledger(self) -> Ledger:
        return self.draft.ledger


def handle_request(
    envelope: RequestEnvelope,
    view: LeaderView,
    draft: PlanDraft,
    nodes: group_placement.NodeConditions,
    present: voter_changes.VoterPresence,
    origin: str = "",
) -> RequestOutcome:
    """Run the handler of a request, unless the ledger shows that the request was carried out before."""
    if envelope.id in draft.ledger.recent_requests:
        # A request is repeated if its reply is lost and the leader dies. It must not undo later requests.
        return RequestOutcome(draft.ledger, True, msg("it was carried out already"))
    context = RequestContext(view, draft, nodes, present, envelope.base_digest, origin)
    return _HANDLERS[type(envelope.request)](envelope.request, context)


# ---- groups


def _handle_group(request: GroupRequest, context: RequestContext) -> RequestOutcome:
    cluster, ledger, nodes = context.view.cluster, context.ledger, context.nodes
    group = cluster.groups.get(request.group)
    if group and isinstance(request, MoveGroup) and not request.force and cluster.digest != ledger.config_digest:
        # The group would stop, and then wait for a leader that has the active configuration.
        objection = exclusive_resources.start_objection(group, context.draft.entry(group.name), cluster, ledger)
        if objection is not None:
            nodes = replace(nodes, blocked_groups={**nodes.blocked_groups, group.name: objection})
    return operator_requests.handle_group_request(request, ledger, group, nodes)


def _hand_over_group(request: HandOverGroup, context: RequestContext) -> RequestOutcome:
    """A request that has timed out can arrive when the group has left its sender, and must not move it again."""
    owner = context.draft.entry(request.group).owner
    if context.origin and owner and owner != context.origin:
        text = msg("group {group} is on {owner} already", group=request.group, owner=owner)
        return RequestOutcome(context.ledger, True, text)
    return _handle_group(request, context)


def _handle_batch(request: BatchRequest, context: RequestContext) -> RequestOutcome:
    return operator_requests.handle_batch(request, context.ledger, context.view.cluster.groups, context.nodes)


def _clear_group(request: ClearFailures, context: RequestContext) -> RequestOutcome:
    failure_clearing.end_backoffs((request.group,), context.view)
    return _handle_group(request, context)


def _clear_groups(request: ClearGroups, context: RequestContext) -> RequestOutcome:
    failure_clearing.end_backoffs(tuple(request.nodes), context.view)
    return _handle_batch(request, context)


def _accept_data_loss(request: AcceptDataLoss, context: RequestContext) -> RequestOutcome:
    if request.replica:
        return replica_requests.accept_loss_or_fail_over(request, context.view, context.draft, context.nodes)
    group = context.view.cluster.groups.get(request.group)
    return data_loss_consent.accept_data_loss(request, context.ledger, group, context.nodes)


def _restore_kept_data(request: RestoreKeptData, context: RequestContext) -> RequestOutcome:
    group = context.view.cluster.groups.get(request.group)
    return replica_requests.restore_kept_data(request, context.ledger, group, context.nodes)


def _pause_replica(request: PauseReplica, context: RequestContext) -> RequestOutcome:
    return replica_requests.pause_or_resume(request, context.ledger, context.view.cluster.groups.get(request.group))


def _switch_resource(request: SwitchResource, context: RequestContext) -> RequestOutcome:
    return _resource_stops.switch_resource(request, context.view.cluster, context.ledger)


def _stop_or_start_cluster(request: StopCluster | StartCluster, context: RequestContext) -> RequestOutcome:
    return cluster_stop.stop_or_start(request, context.view.cluster, context.ledger)


def _move_votes(request: MoveVotes, context: RequestContext) -> RequestOutcome:
    return RequestOutcome(site_votes.with_votes_at(context.view.cluster, context.ledger, request.site), True, "")


def _abandon_takeover(request: AbandonTakeover, context: RequestContext) -> RequestOutcome:
    return abandoned_takeover.end_generation(request.generation, context.base_digest, context.ledger)


def _open_failback_window(request: OpenFailbackWindow, context: RequestContext) -> RequestOutcome:
    context.draft.windows.update(request.groups)
    return RequestOutcome(context.ledger, True, "")


# ---- the configuration


def _apply_configuration(request: ApplyConfiguration, context: RequestContext) -> RequestOutcome:
    refused = (
        _check_removed_nodes_clean(context.view, context.ledger, request.nodes) if request.changes_members else None
    )
    return refused or operator_requests.apply_configuration(
        request, context.base_digest, context.ledger, context.present
    )


def _change_rights(request: ChangeRights, context: RequestContext) -> RequestOutcome:
    return user_rights.change_rights(request, context.view.cluster, context.ledger)


def _change_probation(request: BeginProbation | EndProbation, context: RequestContext) -> RequestOutcome:
    return RequestOutcome(config_change_probation.begin_or_end(request, context.ledger), True, "")


def _check_removed_nodes_clean(view: LeaderView, ledger: Ledger, nodes: tuple[str, ...]) -> RequestOutcome | None:
    """Return a refusal if a node to be removed has, or may have, an active group that is not assigned to it, else None.

    The cluster ignores a removed node, so the group would start a second time elsewhere.
    """
    timing = view.cluster.timing
    for node in operator_requests.removed_nodes(nodes, ledger):
        peer = view.peers.peers.get(node)
        beat = None if peer is None else peer.beat
        silent = (
            beat is None
            or view.proofs.is_fenced(node, beat.boot_id)
            or view.now >= view.peers.last_frame_at(node, beat.boot_id) + timing.timeout_s
        )
        strays = [name for name, entry in ledger.groups.items() if any(stray.node == node for stray in entry.strays)]
        if strays:
            reason = msg("group {group} may be active there outside the cluster", group=strays[0])
            return RequestOutcome(
                ledger,
                False,
                msg("{node} cannot leave the cluster yet: {reason}", node=node, reason=reason),
                describe_check_remedy(node) if silent else msg("see 'sundog status {group}'", group=strays[0]),
            )
        unassigned = [] if beat is None or silent else join.unassigned_groups(node, beat, ledger)
        if unassigned or join.is_report_pending(view.now, node, ledger, view.peers, timing):
            reason = (
                msg("it has active groups that are not assigned to it: {groups}", groups=", ".join(unassigned))
                if unassigned
                else msg("it has not reported its active groups yet")
            )
            return RequestOutcome(
                ledger,
                False,
                msg("{node} cannot leave the cluster yet: {reason}", node=node, reason=reason),
                msg("repeat the command when they have stopped or the host is off; see 'sundog log'"),
            )
    return None


# ---- nodes


def _prepare_removal(request: PrepareRemoval, context: RequestContext) -> RequestOutcome:
    refused = _check_removed_nodes_clean(context.view, context.ledger, request.remaining)
    return node_removal.prepare_removal(
        request, context.base_digest, context.view, context.draft, context.nodes, context.present, refused
    )


def _cancel_removal(request: CancelRemoval, context: RequestContext) -> RequestOutcome:
    node_removal.cancel(request.nodes, context.view)
    return RequestOutcome(context.ledger, True, "")


def _replace_node(request: ReplaceNode, context: RequestContext) -> RequestOutcome:
    return node_replacement.replace_node(request, context.base_digest, context.view, context.ledger)


def _detach_or_attach(request: DetachNode | AttachNode, context: RequestContext) -> RequestOutcome:
    return coordinator_detach.detach_or_attach(request, context.ledger)


def _fence_or_confirm(request: FenceNode | ConfirmFence, context: RequestContext) -> RequestOutcome:
    return fence_requests.fence_or_confirm(request, context.view, context.draft)


def _record_fence_findings(request: RecordFenceFindings, context: RequestContext) -> RequestOutcome:
    return RequestOutcome(fence_requests.record_findings(request, context.ledger), True, "")


# ---- maintenance and timeouts


def _begin_maintenance(request: BeginMaintenance, context: RequestContext) -> RequestOutcome:
    maintenance.end_drain_backoff(request, context.view, context.ledger)
    return maintenance.begin_or_end(request, context.view.cluster, context.ledger, context.nodes)


def _end_maintenance(request: EndMaintenance, context: RequestContext) -> RequestOutcome:
    return maintenance.begin_or_end(request, context.view.cluster, context.ledger, context.nodes)


def _record_patch_run(request: RecordPatchRun, context: RequestContext) -> RequestOutcome:
    ledger = context.ledger
    revision = 0 if ledger.patch is None else ledger.patch.revision
    if request.run is None or request.run.revision != revision + 1:
        return RequestOutcome(ledger, False, msg("the patch run has just changed"), msg("see 'sundog status'"))
    return RequestOutcome(replace(ledger, patch=request.run), True, "")


def _change_timeouts(request: StretchTimeouts | ResetTimeouts, context: RequestContext) -> RequestOutcome:
    return timeout_change.change_multiplier(request, context.view.cluster, context.ledger)


# ---- queries


def _report_quorum(request: QueryQuorum, context: RequestContext) -> RequestOutcome:
    return operator_requests.answer_query(context.ledger, context.present.findings)


def _report_links(request: QueryLinks, context: RequestContext) -> RequestOutcome:
    return operator_requests.answer_query(context.ledger, link_health.collect_silent_links(context.view))


def _report_fitness(request: QueryFitness, context: RequestContext) -> RequestOutcome:
    findings = _dry_run.report_conditions(context.nodes, context.view.cluster, context.ledger, request.group)
    return operator_requests.answer_query(context.ledger, findings)


def _report_shutdown(request: QueryShutdown, context: RequestContext) -> RequestOutcome:
    return vote_handover.answer_shutdown_query(request, context.view, context.ledger, context.present)


_HANDLERS: Mapping[type, Callable[[Any, RequestContext], RequestOutcome]] = {
    OnlineGroup: _handle_group,
    StartDespiteSilentSite: _handle_group,
    OfflineGroup: _handle_group,
    MoveGroup: _handle_group,
    HandOverGroup: _hand_over_group,
    RestartGroup: _handle_group,
    AcceptIdentity: _handle_group,
    ClearFailures: _clear_group,
    AcceptDataLoss: _accept_data_loss,
    RestoreKeptData: _restore_kept_data,
    PauseReplica: _pause_replica,
    SwitchResource: _switch_resource,
    OnlineGroups: _handle_batch,
    OfflineGroups: _handle_batch,
    ClearGroups: _clear_groups,
    StopCluster: _stop_or_start_cluster,
    StartCluster: _stop_or_start_cluster,
    MoveVotes: _move_votes,
    AbandonTakeover: _abandon_takeover,
    OpenFailbackWindow: _open_failback_window,
    ApplyConfiguration: _apply_configuration,
    BeginProbation: _change_probation,
    EndProbation: _change_probation,
    PrepareRemoval: _prepare_removal,
    CancelRemoval: _cancel_removal,
    ReplaceNode: _replace_node,
    DetachNode: _detach_or_attach,
    AttachNode: _detach_or_attach,
    FenceNode: _fence_or_confirm,
    ConfirmFence: _fence_or_confirm,
    RecordFenceFindings: _record_fence_findings,
    ChangeRights: _change_rights,
    RecordPatchRun: _record_patch_run,
    BeginMaintenance: _begin_maintenance,
    EndMaintenance: _end_maintenance,
    StretchTimeouts: _change_timeouts,
    ResetTimeouts: _change_timeouts,
    QueryPlacement: _handle_group,
    QueryQuorum: _report_quorum,
    QueryLinks: _report_links,
    QueryFitness: _report_fitness,
    QueryShutdown: _report_shutdown,
    UnknownRequest: _handle_group,
}
