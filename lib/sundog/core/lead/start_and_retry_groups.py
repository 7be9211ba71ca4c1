"""Starts the groups for which placement has chosen a node, and retries groups that have failed on all their nodes."""

from dataclasses import replace

from sundog.config.model import Group
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.group import exclusive_resources
from sundog.core.lead import failover, fencing
from sundog.core.lead.planning_types import LeaderView, PlanDraft
from sundog.core.ledger.ledger import STARTING, GroupEntry
from sundog.core.ledger.maintenance import find_failover_block
from sundog.core.placement import group_placement, manual_standbys, ranking, scheduler, state_transitions
from sundog.core.recovery import _host_losses, failure_records, retries
from sundog.messages import msg


def start_due_groups(view: LeaderView, draft: PlanDraft, nodes: group_placement.NodeConditions) -> None:
    """Assign a node in the draft to each group that should be online and can start."""
    due = scheduler.groups_to_place(view.cluster, draft.ledger)
    if not due:
        return
    for group in due if draft.ledger.config_version > 1 else ():
        entry = draft.entry(group.name)
        if entry.cause.code in codes.NEVER_STARTED and not group.rules.is_independent:
            draft.put(group.name, replace(entry, reconfigured=True))
    barred = _barred_groups(view, draft, due)
    # A group that no node can run is due at every heartbeat. Skip unchanged inputs, or many such groups would keep the
    # leader busy.
    inputs = [view.cluster, draft.ledger, replace(nodes, load=None), barred]
    if inputs != view.unchanged_inputs:
        decisions = scheduler.place_groups(view.cluster, nodes, draft.ledger, barred)
        changed = {
            name: _force_import_if_alone(view, draft, name, decision.entry)
            for name, decision in decisions.items()
            if decision.entry != draft.ledger.groups.get(name)
        }
        if changed:
            draft.ledger = draft.ledger.with_groups(changed)
        else:
            view.unchanged_inputs[:] = inputs
    for group in due:
        entry = draft.entry(group.name)
        if entry.failures and entry.cause.code in codes.UNPLACED and group.name not in barred:
            _retry_failed_group(view, draft, group, nodes)


def _barred_groups(view: LeaderView, draft: PlanDraft, due: list[Group]) -> dict[str, Cause]:
    """Return the groups that must not start on any node, each with the cause."""
    groups = view.cluster.groups
    ledger = draft.ledger
    # A valid configuration never gives one exclusive resource to two groups. So only entries that differ from our
    # configuration can conflict.
    differing = replace(
        ledger,
        groups={
            name: entry
            for name, entry in ledger.groups.items()
            if entry.exclusive_resources and (name not in groups or entry.exclusive_resources != groups[name].holds)
        },
    )
    barred = {}
    for group in due:
        suspension = find_failover_block(ledger.maintenance, group.name) if ledger.maintenance else None
        if suspension is not None:
            barred[group.name] = Cause(codes.SUSPENDED, detail=str(suspension))
            continue
        objection = exclusive_resources.start_objection(group, draft.entry(group.name), view.cluster, differing)
        if rival := fencing.find_possible_owner(view, ledger, group):
            objection = msg(
                "{node} may have taken it over, and ping targets cannot tell; reconnect {node}, or once it is off, "
                "run 'sundog fence confirm {node}'",
                node=rival,
            )
        if objection is not None:
            barred[group.name] = Cause(codes.NO_NODE, detail=objection)
    return barred


def _force_import_if_alone(view: LeaderView, draft: PlanDraft, name: str, entry: GroupEntry) -> GroupEntry:
    """Force the pool import of a start while this node is alone.

    The other node may have run the group without our knowledge, and its leases have expired.
    """
    force = (
        draft.ledger.chosen_alone_by == view.me
        and entry.state == STARTING
        and entry.epoch > 1
        and any(
            node != view.me
            and not member.joined
            and fencing.check_fenced(node, name, draft.ledger, view.cluster, view.proofs) is None
            for node, member in draft.ledger.members.items()
            if node in view.cluster.nodes
        )
    )
    return replace(entry, force=True) if force else entry


def _retry_failed_group(
    view: LeaderView, draft: PlanDraft, group: Group, nodes: group_placement.NodeConditions
) -> None:
    """Retry a group that has failed on all its nodes (core/recovery/retries.py).

    Such a group probably lacks something external, which may return long before the failures expire.
    """
    chosen = _choose_disruptive_retry(view, draft, group, nodes)
    if chosen is not None:
        _begin_disruptive_retry(view, draft, group, nodes, chosen)
        return
    able = group_placement.list_retry_nodes(group, nodes, draft.ledger)
    node = view.retries[group.name].choose_start(view.now, draft.entry(group.name), able)
    if node is not None:
        entry = manual_standbys.with_origin(group, draft.entry(group.name))
        entry = state_transitions.begin_start(
            entry, node, draft.ledger.members[node].boot_id, (Cause(codes.RETRIED),), group.holds
        )
        draft.put(group.name, _force_import_if_alone(view, draft, group.name, entry))


def _choose_disruptive_retry(
    view: LeaderView, draft: PlanDraft, group: Group, nodes: group_placement.NodeConditions
) -> ranking.NodeChoice | None:
    """Return the retry that is due on a node for which other groups must stop or move, or None."""
    entry = draft.entry(group.name)
    if _host_losses.has_lost_host_by_stop(entry):
        return None
    for failure in entry.failures:
        steps = failure_records.recovery_settings(group, failure.resource, failure.finding.monitor)
        if not retries.can_retry_move(steps):
            return None
    spares_partners = failover.has_serving_follower(view, draft, group)
    choices = {
        choice.node: choice
        for choice in ranking.list_disruptive_retries(group, nodes, draft.ledger)
        if not (choice.partners and spares_partners)
    }
    if not choices or any(draft.entry(name).state == STARTING for name in group.rules.together):
        return None
    node = view.retries[group.name].disruptive.choose_node(
        view.now,
        list(choices),
        displaces=any(choice.displaced for choice in choices.values()),
    )
    return None if node is None else choices[node]


def _begin_disruptive_retry(
    view: LeaderView, draft: PlanDraft, group: Group, nodes: group_placement.NodeConditions, chosen: ranking.NodeChoice
) -> None:
    """Drop the node's failure, so that placement starts the group there once the other groups have stopped."""
    entry = failure_records.drop_for_retry(draft.entry(group.name), [chosen.node])
    draft.put(group.name, replace(entry, target=None).with_causes(Cause(codes.RETRIED)))
    for name, decision in scheduler.assign_group(view.cluster, nodes, draft.ledger, group, chosen).items():
        draft.put(name, _force_import_if_alone(view, draft, name, decision.entry))
