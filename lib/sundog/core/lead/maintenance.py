"""The leader's side of maintenance: it leaves suspended groups as they are, and moves groups off drained nodes.

A suspension does not weaken the protection against split brain, because owners are evicted and fenced as usual. It only
keeps the leader from stopping or placing a group. So no suspension, however long, can make a group run twice.
"""

from collections.abc import Callable, Mapping
from dataclasses import replace

from sundog.config.model import Cluster, Group
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.lead.operator_requests import RequestOutcome, refuse_outage
from sundog.core.lead.planning_types import LeaderView, PlanDraft
from sundog.core.ledger import _suspensions, state_change_causes
from sundog.core.ledger._patch_run import DRAIN_REASON, find_running
from sundog.core.ledger.ledger import (
    NEW_ENTRY,
    OFFLINE,
    ONLINE,
    STARTING,
    STOPPING,
    GroupEntry,
    Ledger,
    truncate_reason,
)
from sundog.core.ledger.maintenance import (
    CLUSTER,
    MaintenanceRecord,
    describe_state,
    describe_subject,
    find_drain,
    find_failover_block,
    find_suspension,
    record_key,
)
from sundog.core.messages.requests import BeginMaintenance, EndMaintenance
from sundog.core.placement import constraints, group_placement, pool_ties, state_transitions
from sundog.messages import join, msg, msg_plural

_VACATE_PAUSE_S = 30.0


def begin_or_end(
    request: BeginMaintenance | EndMaintenance,
    cluster: Cluster,
    ledger: Ledger,
    nodes: group_placement.NodeConditions,
) -> RequestOutcome:
    """Begin or end a suspension or a drain, or refuse."""
    name = record_key(request.group, request.node)
    is_part = request.group in cluster.parts
    unknown = (request.node and request.node not in cluster.nodes) or (
        request.group and not is_part and request.group not in cluster.groups
    )
    if unknown and name not in ledger.maintenance:
        return RequestOutcome(ledger, False, msg("there is no {name}", name=name), msg("see 'sundog status'"))
    if isinstance(request, EndMaintenance):
        return _resume(request, name, cluster, ledger)
    busy = [] if request.node or is_part or unknown else _groups_in_transition(request.group, cluster, ledger, nodes)
    if busy:
        return RequestOutcome(
            ledger,
            False,
            msg("{groups}: starting or moving, and would stay down", groups=", ".join(busy)),
            msg("try again when it is online, or run 'sundog group offline' first"),
        )
    new = request.record
    if new is None:
        return RequestOutcome(
            ledger, False, msg("the request has no valid maintenance record"), "sundog suspend --help"
        )
    if request.node and request.accepts_outage:
        new = replace(new, accepts_outage=True)
    elif request.node and (outages := list_drain_outages(cluster, nodes, ledger, request.node)):
        reasons = join("; ", outages.values())
        return refuse_outage(ledger, msg("{node} was not drained: {reasons}", node=request.node, reasons=reasons))
    old = ledger.maintenance.get(name)
    record = new if request.node else _suspensions.add_suspension(old, new)  # a node has only one drain
    active = _suspensions.list_active(record)
    text = msg(
        "{subject} is {state}: {new}",
        subject=describe_subject(name),
        state=describe_state(name, ledger.active_owners()),
        new=_suspensions.describe_active(record),
    )
    for suspension in _suspensions.list_active(old):
        if suspension not in active and (suspension.reason, suspension.by) != (new.reason, new.by):
            text += msg("; this replaces: {old}", old=suspension.describe())
    return RequestOutcome(replace(ledger, maintenance={**ledger.maintenance, name: record}), True, text)


def list_drain_outages(
    cluster: Cluster, nodes: group_placement.NodeConditions, ledger: Ledger, node: str
) -> dict[str, str]:
    """Return the groups that could leave the node only without a serving application, each with the reason."""
    if not any(report.starts for report in nodes.not_ready.values()):
        return {}
    nodes = constraints.assume_switchover(constraints.assume_drained(nodes, node))
    # A new drain replaces the earlier one, with its consent.
    others = {name: record for name, record in ledger.maintenance.items() if name != record_key(node=node)}
    ledger = replace(ledger, maintenance=others)
    outages = {}
    for name, group in cluster.groups.items():
        entry = ledger.groups.get(name, NEW_ENTRY)
        is_due = (entry.state, entry.owner) == (ONLINE, node) and not find_suspension(ledger.maintenance, name)
        if not is_due or group_placement.choose_target(group, nodes, ledger):
            continue
        if target := group_placement.choose_target(group, constraints.assume_consent(nodes), ledger):
            reason = constraints.objection(group, target, nodes, ledger)
            outages[name] = msg("group {group} on {target}: {reason}", group=name, target=target, reason=reason)
    return outages


def end_drain_backoff(request: BeginMaintenance, view: LeaderView, ledger: Ledger) -> None:
    """End the backoff of the node's groups, so that a drain retries groups that were in use at an earlier attempt."""
    view.in_use_backoff.forget(name for name, entry in ledger.groups.items() if entry.owner == request.node)


def shorten_removal_backoff(view: LeaderView, draft: PlanDraft) -> None:
    """Shorten the backoff of groups on nodes that are being removed.

    An operator is waiting, but the request is repeated often, and not every repeat may interrupt a group.
    """
    view.in_use_backoff.shorten(
        view.now + _VACATE_PAUSE_S,
        (name for name, entry in draft.ledger.groups.items() if entry.owner in draft.vacated),
    )


def _find_rest(request: EndMaintenance, old: MaintenanceRecord) -> MaintenanceRecord | None:
    """Return the record that the request leaves. With `expired_at`, one that was set later with another end stays."""
    if request.expired_at is not None:
        return _suspensions.expire_suspensions(old, request.expired_at)
    which = _suspensions.ALL if request.node else request.which
    return _suspensions.end_suspensions(old, which, request.record, request.may_overrule)


def _resume(request: EndMaintenance, name: str, cluster: Cluster, ledger: Ledger) -> RequestOutcome:
    old = ledger.maintenance.get(name)
    rest = None if old is None else _find_rest(request, old)
    if rest is not None:
        ended = [
            suspension.describe()
            for suspension in _suspensions.list_active(old)
            if suspension not in _suspensions.list_active(rest)
        ]
        text = msg(
            "{subject} stays suspended: {rest}; ended now: {ended}; to end another, add --reason TEXT or --all",
            subject=describe_subject(name),
            rest=_suspensions.describe_active(rest),
            ended=join(", ", ended) or msg("no suspension"),
        )
        return RequestOutcome(replace(ledger, maintenance={**ledger.maintenance, name: rest}), True, text)
    remaining = {subject_key: entry for subject_key, entry in ledger.maintenance.items() if subject_key != name}
    # Name the maintenance that remains, so that the operator does not assume full protection.
    around = (CLUSTER, record_key(request.group.partition(".")[0]))
    others = [
        describe_subject(subject_key) for subject_key in sorted(remaining) if name == CLUSTER or subject_key in around
    ]
    still = truncate_reason(msg("; still in maintenance: {others}", others=join(", ", others))) if others else ""
    if old is None:
        return RequestOutcome(
            ledger, True, msg("{subject} is not in maintenance{still}", subject=describe_subject(name), still=still)
        )
    text = msg("{subject} is in service again{still}", subject=describe_subject(name), still=still)
    if stopped := [] if request.node else _list_kept_stopped(request.group, cluster, ledger):
        text = msg_plural(
            "{subject} is resumed, but {resources} stays off; run 'sundog resource start {resource}'{still}",
            "{subject} is resumed, but {resources} stay off; run 'sundog resource start {resource}', and so on{still}",
            len(stopped),
            subject=describe_subject(name),
            resources=truncate_reason(", ".join(stopped)),
            resource=stopped[0],
            still=still,
        )
    return RequestOutcome(replace(ledger, maintenance=remaining), True, text)


def _list_kept_stopped(subject: str, cluster: Cluster, ledger: Ledger) -> list[str]:
    """Return the resources whose stop keeps off a part of the subject: a resource, a group, or "" for the cluster."""
    found = {
        f"{group.name}.{origin}"
        for group in cluster.groups.values()
        for resource, origin in ledger.groups.get(group.name, NEW_ENTRY).find_stopped(group).items()
        if subject in ("", group.name, f"{group.name}.{resource}")
    }
    return sorted(found)


def prune_maintenance(cluster: Cluster, ledger: Ledger) -> Ledger:
    """Return the ledger without the maintenance records of objects that the active configuration no longer has."""
    names = {CLUSTER, *map(record_key, cluster.groups), *(record_key(node=node) for node in cluster.nodes)}
    names.update(name for name in ledger.maintenance if name.partition(" ")[2] in cluster.parts)
    if ledger.config_digest != cluster.digest or ledger.maintenance.keys() <= names:
        return ledger
    return replace(ledger, maintenance={name: record for name, record in ledger.maintenance.items() if name in names})


def _groups_in_transition(
    group: str, cluster: Cluster, ledger: Ledger, nodes: group_placement.NodeConditions
) -> list[str]:
    """Return the groups that a suspension would keep offline in the middle of a move or start."""
    names = []
    for name in [group] if group else sorted(cluster.groups):
        entry = ledger.groups.get(name, GroupEntry())
        starts = (
            entry.state == OFFLINE
            and find_failover_block(ledger.maintenance, name) is None
            and (nodes.awaited or group_placement.place_group(cluster.groups[name], nodes, ledger).node is not None)
        )
        if entry.restarter or (entry.wanted == ONLINE and (entry.state in (STARTING, STOPPING) or starts)):
            names.append(name)
    return names


def held_groups(ledger: Ledger, groups: Mapping[str, object]) -> dict[str, str]:
    """Return the suspended groups that placement must not start, each with the reason."""
    if not ledger.maintenance:
        return {}
    records = {name: find_failover_block(ledger.maintenance, name) for name in groups}
    return {
        name: state_change_causes.render_unplaced(Cause(codes.SUSPENDED, detail=str(record)))
        for name, record in records.items()
        if record is not None
    }


def unavailable_nodes(ledger: Ledger, nodes: Mapping[str, object]) -> dict[str, str]:
    """Return the drained nodes, each with the reason why placement must skip it."""
    records = {name: find_drain(ledger.maintenance, name) for name in nodes} if ledger.maintenance else {}
    return {
        name: msg("it is drained: {record}", record=record) for name, record in records.items() if record is not None
    }


def drain_nodes(view: LeaderView, draft: PlanDraft, nodes: group_placement.NodeConditions) -> None:
    """Move the next group off each drained node once the previous one is online elsewhere. The largest group goes last.

    A group that no other node can run stays online on the drained node, which is better than stopping it.
    """
    for node in view.cluster.nodes if draft.ledger.maintenance else ():
        record = find_drain(draft.ledger.maintenance, node)
        if record is None:
            continue
        if any(_is_being_drained(entry, node) for entry in draft.ledger.groups.values()):
            continue
        draft.ledger = move_next_group(
            view.cluster,
            nodes,
            draft.ledger,
            node,
            Cause(codes.DRAINED, node, detail=str(record)),
            lambda name: view.in_use_backoff.is_waiting(view.now, name),
        )


def _is_being_drained(entry: GroupEntry, node: str) -> bool:
    """Return whether the group is moving from the drained node to its assigned target."""
    return (
        entry.state != ONLINE
        and entry.wanted == ONLINE
        and [(cause.code, cause.node) for cause in entry.causes] == [(codes.DRAINED, node)]
    )


def move_next_group(
    cluster: Cluster,
    nodes: group_placement.NodeConditions,
    ledger: Ledger,
    node: str,
    cause: Cause,
    in_use: Callable[[str], bool],
) -> Ledger:
    """Return the ledger in which one more group leaves the drained node, or the same ledger if none can."""
    here = [
        cluster.groups[name]
        for name, entry in ledger.groups.items()
        if entry.owner == node
        and entry.state == ONLINE
        and name in cluster.groups
        and find_suspension(ledger.maintenance, name) is None
        and not in_use(name)
        and not any(
            in_use(tied) or ledger.groups.get(tied, NEW_ENTRY).state == STARTING
            for tied in pool_ties.list_tied_groups(cluster.groups[name], cluster.groups)
        )
    ]
    for group in group_placement.drain_order(here, node, cluster):
        target = _choose_target(cluster, group, nodes, ledger)
        if target is not None:
            stopping = state_transitions.begin_stop(ledger.groups[group.name], cause, target, True)
            return ledger.with_group(group.name, stopping)
    return ledger


def _choose_target(cluster: Cluster, group: Group, nodes: group_placement.NodeConditions, ledger: Ledger) -> str | None:
    """Return the group's best node. If a patch run has yet to drain that node, prefer another one at the same site."""
    nodes = constraints.assume_switchover(nodes)
    target = group_placement.choose_target(group, nodes, ledger)
    run = find_running(ledger.patch)
    if run is None or target is None or target not in run.unpatched:
        return target
    site = cluster.nodes[target].site
    avoided = {name: DRAIN_REASON for name, node in cluster.nodes.items() if name in run.unpatched or node.site != site}
    patched = constraints.assume_consent(constraints.assume_down(nodes, avoided), False)
    return group_placement.choose_target(group, patched, ledger) or target
