"""Turns an operator's requests about groups and the configuration into ledger changes or refusals."""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from typing import Any

from sundog.config.model import Group
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.cause.state_words import describe_group_state
from sundog.core.group import exclusive_resources
from sundog.core.lead import _releases, forgotten_copies
from sundog.core.ledger import formats, state_change_causes
from sundog.core.ledger.ledger import OFFLINE, ONLINE, STARTING, STOP_FAILED, STOPPING, GroupEntry, Ledger
from sundog.core.ledger.maintenance import find_drain, find_suspension
from sundog.core.ledger.replicas import ReplicaRecord
from sundog.core.messages.query_replies import Findings
from sundog.core.messages.requests import (
    AcceptIdentity,
    ApplyConfiguration,
    BatchRequest,
    ClearFailures,
    GroupRequest,
    HandOverGroup,
    MoveGroup,
    OfflineGroup,
    OfflineGroups,
    OnlineGroup,
    OnlineGroups,
    QueryPlacement,
    RestartGroup,
    StartDespiteSilentSite,
    UnknownRequest,
)
from sundog.core.placement import (
    _start_outlook,
    constraints,
    dependent_stops,
    group_placement,
    pending_restart_marks,
    state_transitions,
)
from sundog.core.placement.constraints import only_awaits_reports
from sundog.core.recovery import _host_losses, failure_records
from sundog.core.replica import data_placement
from sundog.core.vote import voter_changes, voters
from sundog.messages import msg
from sundog.records import dataclass


@dataclass(frozen=True)
class RequestOutcome:
    """The reply to a request, and the ledger after it."""

    ledger: Ledger
    ok: bool
    text: str
    remedy: str = ""
    findings: Findings | None = None
    code: str = ""  # the error code of a refusal


def answer_query(ledger: Ledger, findings: Findings) -> RequestOutcome:
    """Return the reply to a query, in a format that every node can read."""
    return RequestOutcome(ledger, True, "", findings=formats.reduce_to_format(findings, ledger.format))


def handle_group_request(
    request: GroupRequest, ledger: Ledger, group: Group | None, nodes: group_placement.NodeConditions
) -> RequestOutcome:
    """Carry out a request for one group. The outcome has the same ledger if it is refused or changes nothing."""
    entry = ledger.groups.get(request.group, GroupEntry())
    if group is not None:
        if isinstance(request, (OnlineGroup, MoveGroup)) and _is_node_named_by_operator(request):
            nodes = constraints.assume_request(group, request.node, nodes, ledger)
        if isinstance(request, (OnlineGroup, MoveGroup, RestartGroup)) and request.accepts_outage:
            nodes = constraints.assume_consent(nodes)
        return _GROUP_HANDLERS[type(request)](request, ledger, group, entry, nodes)
    if isinstance(request, OfflineGroup) and request.group in ledger.groups:
        return _take_offline(request, ledger, None, entry, nodes)  # it was removed from the configuration while it ran
    return RequestOutcome(
        ledger,
        False,
        msg("there is no group {group}", group=request.group),
        msg("sundog status lists the groups"),
        code=codes.UNKNOWN_GROUP,
    )


def _is_node_named_by_operator(request: OnlineGroup | MoveGroup) -> bool:
    """A coordinator that restarts a group for a new configuration names the node by itself."""
    is_automatic = isinstance(request, OnlineGroup) and (request.restarter or request.avoids_manual_standby)
    return bool(request.node) and not is_automatic


def handle_batch(
    batch: BatchRequest, ledger: Ledger, groups: Mapping[str, Group], nodes: group_placement.NodeConditions
) -> RequestOutcome:
    """Carry out a request for each group in turn. The verdicts of the reply name the groups that were refused."""
    refused = {}
    for request in _split_batch(batch):
        outcome = handle_group_request(request, ledger, groups.get(request.group), nodes)
        ledger = dependent_stops.propagate_stops(groups, ledger, outcome.ledger)
        if not outcome.ok:
            refused[request.group] = ""  # hundreds of reasons might not fit into a frame
    return answer_query(ledger, Findings(refused))


def _split_batch(batch: BatchRequest) -> list[GroupRequest]:
    if isinstance(batch, OfflineGroups):
        return [OfflineGroup(group, restarter=batch.restarter) for group in batch.groups]
    if isinstance(batch, OnlineGroups):
        return [
            OnlineGroup(group, node, batch.restarter, accepts_outage=batch.accepts_outage)
            for group, node in batch.nodes.items()
        ]
    return [ClearFailures(group, node) for group, node in batch.nodes.items()]


def apply_configuration(
    request: ApplyConfiguration, base_digest: str, ledger: Ledger, present: voter_changes.VoterPresence
) -> RequestOutcome:
    """Activate a configuration, or refuse it. The sender has compared it with the one of `base_digest`."""
    if request.digest == ledger.config_digest:
        return RequestOutcome(
            ledger, True, msg("configuration {config_version} is already active", config_version=ledger.config_version)
        )
    if base_digest not in (ledger.config_digest, request.digest):
        # Continue only if the change was computed from the active configuration, or is the node's own file, edited by
        # hand.
        return RequestOutcome(
            ledger,
            False,
            msg(
                "configuration {config_version} has become active, and the node where this one was applied "
                "does not have it yet",
                config_version=ledger.config_version,
            ),
            msg(
                "merge the changes made in the meantime, and apply again in a moment; if cluster.yaml was "
                "edited by hand on that node, apply that file first"
            ),
        )
    release = request.release
    problem = _releases.refuse_if_pending(ledger) or _releases.refuse_unless_running(release, ledger)
    if problem is not None:
        return RequestOutcome(ledger, False, problem.what, problem.remedy)
    stopped_later = [name for name, part in release.groups.items() if part.stops_group] if release else []
    changed = [name for name in request.changed_groups if name]
    extends = exclusive_resources.changeable_online(request.live_groups, ledger)
    replaced = [name for name in changed if name not in extends and name not in stopped_later]
    refused = refuse_if_active(replaced, ledger) or _refuse_removal(removed_nodes(request.nodes, ledger), ledger)
    if refused is not None:
        return refused
    reason = voter_changes.check_configuration(ledger, request.voters, present.answering) if request.voters else None
    if reason is not None:
        return RequestOutcome(
            ledger,
            False,
            msg("with these voters the cluster would have no quorum: {reason}", reason=reason),
            msg("see 'sundog quorum status'; bring the silent voters back, or add others first"),
        )
    if request.changes_members and voters.ARBITER in {*ledger.voters, *ledger.next_voters, *request.voters}:
        return RequestOutcome(
            ledger,
            False,
            msg(
                "nodes cannot be added or removed while ping targets vote: this tie-breaker works only for a "
                "fixed pair of nodes"
            ),
            msg("first apply only 'arbiter: none'; 'sundog quorum status' shows when that is done"),
        )
    if could_start_second_cluster(request, ledger, present):
        return RequestOutcome(
            ledger,
            False,
            msg("none of its voters has a vote now, so a new node could start a second cluster with them"),
            msg("change the voters after every node has joined once; see 'sundog node list'"),
        )
    version = ledger.config_version + 1
    ledger = exclusive_resources.reserve_added(extends, ledger)
    ledger = _releases.record_release(release, version, ledger)
    return RequestOutcome(
        replace(
            exclusive_resources.mark_changed(changed, without_members(removed_nodes(request.nodes, ledger), ledger)),
            config_version=version,
            config_digest=request.digest,
        ),
        True,
        msg("configuration {version} is accepted", version=version),
    )


def could_start_second_cluster(
    request: ApplyConfiguration, ledger: Ledger, present: voter_changes.VoterPresence
) -> bool:
    """Return whether a new node would find no voter that knows the ledger.

    A new cluster begins only if all voters promise and none has a ledger, so one current voter prevents it. A node that
    was added earlier but has never started counts as new too.
    """
    nodes = request.nodes or (present.nodes if request.voters else ())
    return any(name not in ledger.members for name in nodes) and not any(
        ledger.voters.get(name) == store_id for name, store_id in present.answering.items() if name in request.voters
    )


def removed_nodes(nodes: tuple[str, ...], ledger: Ledger) -> tuple[str, ...]:
    """Return the ledger's members that are not in `nodes`. An empty `nodes` means that the nodes do not change."""
    return tuple(name for name in ledger.members if nodes and name not in nodes)


def without_members(nodes: tuple[str, ...], ledger: Ledger) -> Ledger:
    """Return the ledger without these members.

    They can be admitted again only by a leader that has the active configuration, and only if that names them
    (core/lead/ledger_planner.py).
    """
    members = {name: member for name, member in ledger.members.items() if name not in nodes}
    for node in nodes:
        ledger = forgotten_copies.without_copies_of(node, ledger).without_fence_record(node)
    return replace(ledger, members=members) if nodes else ledger


def removal_obstacle(node: str, ledger: Ledger) -> str:
    """Return what keeps a node from being removed, as a sentence, or "" if nothing does."""
    owned = [name for name, entry in ledger.groups.items() if entry.owner == node and entry.state != OFFLINE]
    if owned:
        return msg(
            "{node} has group {groups}: {reason}",
            node=node,
            groups=", ".join(owned),
            reason=ledger.groups[owned[0]].reason,
        )
    sole = forgotten_copies.sole_source_groups(node, ledger)
    if sole:
        return msg("only {node} has the last writes of group {groups}", node=node, groups=", ".join(sole))
    return msg("{node} votes", node=node) if node in ledger.voter_names else ""


def _refuse_removal(nodes: Iterable[str], ledger: Ledger) -> RequestOutcome | None:
    """Return the refusal of a configuration without these nodes, or None.

    A removed node has no lease, vote or fence device.
    """
    reason = next(filter(None, (removal_obstacle(node, ledger) for node in nodes)), "")
    return (
        RequestOutcome(
            ledger,
            False,
            msg("a node cannot leave the cluster yet: {reason}", reason=reason),
            msg("run 'sundog node remove NAME', which first moves its groups and removes its vote"),
        )
        if reason
        else None
    )


def refuse_if_active(groups: Iterable[str], ledger: Ledger) -> RequestOutcome | None:
    """Return the refusal of a configuration that changes the resources of these groups, or None if all are offline."""
    active = [name for name in groups if ledger.groups.get(name, GroupEntry()).state != OFFLINE]
    return (
        RequestOutcome(
            ledger,
            False,
            msg("group {groups}: its resources cannot change while it is not offline", groups=", ".join(active)),
            msg(
                "run 'sundog group offline {group}' first and bring it online afterwards; 'sundog apply "
                "--yes' does both",
                group=active[0],
            ),
        )
        if active
        else None
    )


def _take_offline(
    request: OfflineGroup,
    ledger: Ledger,
    group: Group | None,
    entry: GroupEntry,
    nodes: group_placement.NodeConditions,
) -> RequestOutcome:
    graceful = not request.force
    requested = Cause(codes.OFFLINE_REQUESTED)
    new = replace(state_transitions.begin_stop(entry, requested, None, graceful), wanted=OFFLINE, target=None)
    if not graceful:
        new = replace(new, graceful=False)
    if entry.state == OFFLINE and entry.wanted != OFFLINE:
        new = new.with_causes(requested)
    if request.restarter:
        new = (
            pending_restart_marks.begin_restart(entry, request.restarter)
            if entry.wanted == ONLINE or entry.restarter
            else entry
        )
    elif entry.restarter:
        causes = [requested if cause.code == codes.RESTART_REQUESTED else cause for cause in new.causes]
        new = replace(new, restarter="").with_causes(*causes)
    text = (
        msg("group {group} is offline", group=request.group)
        if entry.state == OFFLINE
        else msg("group {group} is stopping on {owner}", group=request.group, owner=entry.owner)
    )
    return RequestOutcome(
        _with_entry(ledger, request.group, entry, new),
        True,
        text,
    )


def _restart(
    request: RestartGroup, ledger: Ledger, group: Group, entry: GroupEntry, nodes: group_placement.NodeConditions
) -> RequestOutcome:
    name = group.name
    if entry.state != ONLINE:
        return _refuse_not_online(name, entry, ledger)
    later = group_placement.place_group(
        group, nodes, ledger.with_group(name, pending_restart_marks.request_start(entry))
    )
    if later.node is None:
        return RequestOutcome(
            ledger,
            False,
            msg("group {group} would not start again: {reasons}", group=name, reasons=later.reasons),
            f"sundog explain {name}",
            code=_maintenance_or(codes.CANNOT_PLACE, name, "", ledger),
        )
    if later.node != entry.owner and group.rules.together:
        return RequestOutcome(
            ledger,
            False,
            msg(
                "group {group} would not start again on {owner}, and its partners would have to move",
                group=name,
                owner=entry.owner,
            ),
            f"sundog group move {name}",
        )
    if reason := _describe_restart_outage(group, later.node, nodes, ledger):
        return refuse_outage(ledger, msg("group {group} cannot restart: {reason}", group=name, reason=reason))
    new = pending_restart_marks.begin_restart(entry, pending_restart_marks.LEADER)
    return RequestOutcome(
        ledger.with_group(name, replace(new, accepts_outage=nodes.accepts_outage)),
        True,
        msg("group {group} restarts on {node}", group=name, node=later.node),
    )


def _describe_restart_outage(group: Group, node: str, nodes: group_placement.NodeConditions, ledger: Ledger) -> str:
    """Return what would not start again, of the group or of the groups that are ordered after it."""
    reason = constraints.outage_objection(group, node, nodes, ledger)
    if reason or nodes.load is None:
        return reason or ""
    for name in dependent_stops.list_dependents(nodes.load.groups, group.name):
        owner = ledger.groups.get(name, GroupEntry()).owner or ""
        if reason := constraints.outage_objection(nodes.load.groups[name], owner, nodes, ledger):
            return msg("group {group} would restart too: {reason}", group=name, reason=reason)
    return ""


def refuse_outage(ledger: Ledger, text: str) -> RequestOutcome:
    """Refuse planned work only because a serving application would not start again."""
    return RequestOutcome(ledger, False, text, _start_outlook.describe_override(), code=codes.OUTAGE_FORESEEN)


def _bring_online(
    request: OnlineGroup, ledger: Ledger, group: Group, entry: GroupEntry, nodes: group_placement.NodeConditions
) -> RequestOutcome:
    if request.restarter and not entry.restarter:
        # a later request has replaced the restart
        return RequestOutcome(ledger, True, describe_entry(request.group, entry))
    if request.node and entry.state in (STARTING, ONLINE) and request.node != entry.owner:
        return _switch_over(MoveGroup(request.group, request.node), ledger, group, entry, nodes)
    if request.node not in ("", entry.owner) and entry.cause.code == codes.STOP_UNPROVEN:
        return _refuse_not_online(request.group, entry, ledger)
    record = entry.replica
    has_changed_source = data_placement.has_changed_source(entry, nodes.copies.get(group.name, {}))
    if record is not None and has_changed_source and not record.accepted and not request.restarter:
        return _refuse_changed_source(group.name, record, ledger)
    if request.node and request.node != entry.owner or entry.state == OFFLINE and request.node:
        lenient = constraints.assume_last_resort(group, nodes)
        reason = group_placement.objection(group, request.node, lenient, ledger)
        if reason is not None and (nodes.named or not only_awaits_reports(group, request.node, nodes, ledger)):
            return _refuse_placement(request, ledger, reason)
    new = replace(
        entry,
        wanted=ONLINE,
        target=request.node or entry.target,
        requested_node=nodes.named or entry.requested_node,
        reconfigured=entry.reconfigured and entry.state != OFFLINE,
    )
    if entry.state == OFFLINE and (entry.wanted != ONLINE or new.requested_node != entry.requested_node):
        new = new.with_causes(Cause(codes.ONLINE_REQUESTED))
    if entry.state == STOP_FAILED:
        return RequestOutcome(
            _with_entry(ledger, request.group, entry, replace(new, target=None)),
            True,
            msg(
                "group {group} will start when its stop on {owner} is over: {reason}",
                group=request.group,
                owner=entry.owner,
                reason=entry.reason,
            ),
        )
    if entry.state in (STARTING, ONLINE):
        new = replace(new, target=None)
    if entry.state in (STARTING, ONLINE):
        text = msg(
            "group {group} is {state} on {owner}",
            group=request.group,
            state=describe_group_state(entry.state),
            owner=entry.owner,
        )
    elif request.node:
        text = msg("group {group} starts on {node}", group=request.group, node=request.node)
    else:
        text = msg("group {group} starts", group=request.group)
    if entry.awaited_sites:
        reason = constraints.silent_site_objection(group, entry)
        text = msg("group {group} waits: {reason}", group=request.group, reason=reason)
    if entry.cause.code == codes.WAITS_FOR_FENCE:
        text = msg("group {group} starts when {owner} is fenced", group=request.group, owner=entry.owner)
    if constraints.is_owner_lost(entry, ledger):
        text = msg(
            "group {group} is not serving: its owner {owner} is down, and the failover has to wait",
            group=request.group,
            owner=entry.owner,
        )
    return RequestOutcome(
        _with_entry(ledger, request.group, entry, new),
        True,
        text,
    )


def _refuse_changed_source(name: str, record: ReplicaRecord, ledger: Ledger) -> RequestOutcome:
    text = data_placement.describe_changed_source(name, record)
    return RequestOutcome(
        ledger, False, text, data_placement.describe_data_choices(name, record), code=codes.CANNOT_PLACE
    )


def _start_despite_silent_site(
    request: StartDespiteSilentSite,
    ledger: Ledger,
    group: Group,
    entry: GroupEntry,
    nodes: group_placement.NodeConditions,
) -> RequestOutcome:
    """End the group's wait, and start it. A refused start leaves the wait in force."""
    consented = _with_entry(ledger, group.name, entry, replace(entry, awaited_sites=()))
    outcome = handle_group_request(OnlineGroup(group.name, request.node), consented, group, nodes)
    return outcome if outcome.ok else replace(outcome, ledger=ledger)


def _switch_over(
    request: MoveGroup | HandOverGroup,
    ledger: Ledger,
    group: Group,
    entry: GroupEntry,
    nodes: group_placement.NodeConditions,
) -> RequestOutcome:
    graceful = not request.force
    if (
        (group.rules.together or group.pool_group or group.pool_users)
        and graceful
        and entry.state == STOPPING
        and entry.target
        and request.node in ("", entry.target)
    ):
        return RequestOutcome(
            ledger, True, msg("group {group} is on its way to {target}", group=request.group, target=entry.target)
        )
    if entry.state not in (STARTING, ONLINE) and (graceful or not entry.graceful):
        return _refuse_not_online(request.group, entry, ledger)
    if request.node == entry.owner:
        return RequestOutcome(
            ledger, True, msg("group {group} is on {owner} already", group=request.group, owner=entry.owner)
        )
    if graceful and isinstance(request, MoveGroup):
        nodes = constraints.assume_switchover(nodes)
    target = _choose_target(request.node, group, nodes, ledger)
    if target is None:
        return _refuse_switchover(request, ledger, group, nodes)
    is_shutdown = isinstance(request, HandOverGroup)
    cause = Cause(codes.SHUTDOWN, entry.owner or "") if is_shutdown else Cause(codes.MOVE_REQUESTED, target)
    new = replace(state_transitions.begin_stop(entry, cause, target, graceful), wanted=ONLINE)
    new = replace(new, requested_node=nodes.named or entry.requested_node, accepts_outage=nodes.accepts_outage)
    if not graceful:
        new = replace(new, graceful=False)
    text = msg("group {group} moves from {owner} to {target}", group=request.group, owner=entry.owner, target=target)
    partners = [name for name in group.rules.together if ledger.groups.get(name, GroupEntry()).state != OFFLINE]
    text += msg(", together with {partners}", partners=", ".join(partners)) if partners else ""
    return RequestOutcome(_with_entry(ledger, request.group, entry, new), True, text)


def _choose_target(named: str, group: Group, nodes: group_placement.NodeConditions, ledger: Ledger) -> str | None:
    if named:
        return None if group_placement.objection(group, named, nodes, ledger) else named
    return group_placement.choose_target(group, nodes, ledger)


def _refuse_switchover(
    request: MoveGroup | HandOverGroup, ledger: Ledger, group: Group, nodes: group_placement.NodeConditions
) -> RequestOutcome:
    lenient = constraints.assume_consent(nodes)
    if target := _choose_target(request.node, group, lenient, ledger):
        reason = group_placement.objection(group, target, nodes, ledger)
        text = msg("group {group} cannot move to {target}: {reason}", group=group.name, target=target, reason=reason)
        return refuse_outage(ledger, text)
    if request.node:
        return _refuse_placement(request, ledger, group_placement.objection(group, request.node, lenient, ledger) or "")
    verdicts = group_placement.describe_targets(group, lenient, ledger)
    return _refuse_placement(request, ledger, verdicts or msg("its 'nodes' list has no other node"))


def describe_entry(name: str, entry: GroupEntry) -> str:
    """Return the state of a group and its reason as a sentence."""
    state = describe_group_state(entry.state)
    return msg("group {group} is {state}: {reason}", group=name, state=state, reason=entry.reason)


def _refuse_not_online(name: str, entry: GroupEntry, ledger: Ledger) -> RequestOutcome:
    remedy = _host_losses.describe_remedy(name) if entry.state == STOP_FAILED else f"sundog group online {name}"
    if entry.cause.code == codes.STOP_UNPROVEN:
        remedy = msg("to start it on {owner} again, run 'sundog group online {name}'", owner=entry.owner, name=name)
    code = _maintenance_or(codes.WRONG_STATE, name, "", ledger)
    return RequestOutcome(ledger, False, describe_entry(name, entry), remedy, code=code)


def _hand_over(
    request: HandOverGroup, ledger: Ledger, group: Group, entry: GroupEntry, nodes: group_placement.NodeConditions
) -> RequestOutcome:
    """Move a group off a node that shuts down, or stop it if no node can run it. Its wanted state stays unchanged.

    If the group stopped without a ledger change, it would still count as running there, and the node would be fenced
    for it.
    """
    moved = _switch_over(request, ledger, group, entry, nodes)
    if not moved.ok and entry.state == STOPPING and entry.cause.code in codes.SHUTDOWNS:
        return RequestOutcome(ledger, True, msg("group {group} is stopping with another group", group=request.group))
    if moved.ok or entry.state not in (STARTING, ONLINE):
        return moved
    new = state_transitions.begin_stop(entry, Cause(codes.SHUTDOWN_NO_NODE, entry.owner or ""), None, not request.force)
    text = msg("group {group} stops on {owner}: {text}", group=request.group, owner=entry.owner, text=moved.text)
    return RequestOutcome(_with_entry(ledger, request.group, entry, new), True, text)


def _clear_failures(
    request: ClearFailures, ledger: Ledger, group: Group, entry: GroupEntry, nodes: group_placement.NodeConditions
) -> RequestOutcome:
    new = replace(failure_records.clear_failures(entry, request.node), used_moves={}, lost_hosts=())
    if entry.host_loss is not None and request.node in ("", entry.host_loss.node):
        new = _host_losses.after_repair(new, entry.host_loss.node)
    text = msg("failures of group {group} are cleared", group=request.group)
    if entry.state == STOP_FAILED:
        new = replace(new, state=STOPPING, graceful=False).with_causes(Cause(codes.STOP_RETRIED))
        text += msg("; its stop is repeated on {owner}; 'sundog status' shows the result", owner=entry.owner)
    elif entry.state in (STARTING, ONLINE) and state_change_causes.is_cause_cleared(new, entry.owner or ""):
        new = new.with_causes(Cause(codes.NODE_AVAILABLE, entry.owner or ""))
    return RequestOutcome(_with_entry(ledger, request.group, entry, new), True, text)


def _accept_identity(
    request: AcceptIdentity, ledger: Ledger, group: Group, entry: GroupEntry, nodes: group_placement.NodeConditions
) -> RequestOutcome:
    """Forget the recorded identities of the group's resources, which were replaced on purpose.

    The identities on the current owner are recorded instead, or those found at the next start.
    """
    resources = ", ".join(resource for resource in entry.identities if resource in entry.exclusive_resources) or msg(
        "its pools"
    )
    text = (
        msg(
            "group {group} now accepts the resource identities found on {owner}", group=request.group, owner=entry.owner
        )
        if entry.state == ONLINE
        else msg(
            "group {group} will accept a new identity for {resources} at its next start",
            group=request.group,
            resources=resources,
        )
    )
    return RequestOutcome(_with_entry(ledger, request.group, entry, replace(entry, identities={})), True, text)


def _explain(
    request: QueryPlacement, ledger: Ledger, group: Group, entry: GroupEntry, nodes: group_placement.NodeConditions
) -> RequestOutcome:
    placement = group_placement.place_group(group, nodes, ledger)
    return answer_query(ledger, Findings(placement.verdicts, verdict_codes=placement.verdict_codes))


def _refuse_unknown(
    request: UnknownRequest, ledger: Ledger, group: Group, entry: GroupEntry, nodes: group_placement.NodeConditions
) -> RequestOutcome:
    return RequestOutcome(
        ledger,
        False,
        msg("{request} is no request", request=request.name),
        msg("online, offline, move, restart, clear, accept, explain, quorum or apply"),
        code=codes.UNKNOWN_REQUEST,
    )


def _refuse_placement(request: OnlineGroup | MoveGroup | HandOverGroup, ledger: Ledger, reason: str) -> RequestOutcome:
    target = request.node or msg("any other node")
    return RequestOutcome(
        ledger,
        False,
        msg("group {group} cannot run on {target}: {reason}", group=request.group, target=target, reason=reason),
        msg("see 'sundog explain {group}'", group=request.group),
        code=_maintenance_or(codes.CANNOT_PLACE, request.group, request.node, ledger),
    )


def _maintenance_or(code: str, group: str, node: str, ledger: Ledger) -> str:
    """Return the code of a refusal: IN_MAINTENANCE if the group is suspended or the node is drained, else `code`."""
    is_held = (
        find_suspension(ledger.maintenance, group) is not None
        or bool(node)
        and find_drain(ledger.maintenance, node) is not None
    )
    return codes.IN_MAINTENANCE if is_held else code


def _with_entry(ledger: Ledger, name: str, old: GroupEntry, new: GroupEntry) -> Ledger:
    return ledger if new == old else ledger.with_group(name, new)


_GROUP_HANDLERS: Mapping[
    type, Callable[[Any, Ledger, Group, GroupEntry, group_placement.NodeConditions], RequestOutcome]
] = {
    OnlineGroup: _bring_online,
    StartDespiteSilentSite: _start_despite_silent_site,
    OfflineGroup: _take_offline,
    MoveGroup: _switch_over,
    HandOverGroup: _hand_over,
    RestartGroup: _restart,
    ClearFailures: _clear_failures,
    AcceptIdentity: _accept_identity,
    QueryPlacement: _explain,
    UnknownRequest: _refuse_unknown,
}
