"""Starts the groups for which placement has chosen a node, and retries groups that have failed on all their nodes."""

from dataclasses import replace

from sundog.config.model import Group
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.group import holdings, moves, placement
from sundog.core.lead import fencing
from sundog.core.lead.draft import Draft, View
from sundog.core.ledger.ledger import STARTING, GroupEntry
from sundog.core.ledger.upkeep import held
from sundog.core.place import decide


def place(view: View, draft: Draft, nodes: placement.Nodes) -> None:
    """Assign a node in the draft to each group that should be online and can start."""
    due = decide.due(view.cluster, draft.ledger)
    if not due:
        return
    for group in due if draft.ledger.config_version > 1 else ():
        entry = draft.entry(group.name)
        if entry.cause.code in codes.NEVER_STARTED and not group.rules.is_independent:
            draft.put(group.name, replace(entry, reconfigured=True))
    barred = _barred(view, draft, due)
    # A group that no node can run is due at every heartbeat. Skip unchanged inputs, or many such groups would keep the
    # leader busy.
    inputs = [view.cluster, draft.ledger, replace(nodes, load=None)]
    if inputs != view.in_vain:
        decisions = decide.decide(view.cluster, nodes, draft.ledger, barred)
        changed = {
            name: _forced(view, draft, decision.entry)
            for name, decision in decisions.items()
            if decision.entry != draft.ledger.groups.get(name)
        }
        if changed:
            draft.ledger = draft.ledger.with_groups(changed)
        else:
            view.in_vain[:] = inputs
    for group in due:
        entry = draft.entry(group.name)
        if entry.failures and entry.cause.code in codes.UNPLACED and group.name not in barred:
            _again(view, draft, group, nodes)


def _barred(view: View, draft: Draft, due: list[Group]) -> dict[str, Cause]:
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
            if entry.holds and (name not in groups or entry.holds != groups[name].holds)
        },
    )
    barred = {}
    for group in due:
        suspension = held(ledger.upkeep, group.name) if ledger.upkeep else None
        if suspension is not None:
            barred[group.name] = Cause(codes.SUSPENDED, detail=str(suspension))
            continue
        objection = holdings.objection(group, draft.entry(group.name), view.cluster, differing)
        if objection is not None:
            barred[group.name] = Cause(codes.NO_NODE, detail=objection)
    return barred


def _forced(view: View, draft: Draft, entry: GroupEntry) -> GroupEntry:
    """Force the pool import of a start while this node is alone.

    The other node may have run the group without our knowledge, and its leases have expired.
    """
    force = (
        draft.ledger.alone == view.me
        and entry.state == STARTING
        and entry.epoch > 1
        and any(
            node != view.me and not member.joined and not fencing.required(node, view.cluster)
            for node, member in draft.ledger.members.items()
            if node in view.cluster.nodes
        )
    )
    return replace(entry, force=True) if force else entry


def _again(view: View, draft: Draft, group: Group, nodes: placement.Nodes) -> None:
    """Retry a group that has failed on all its nodes, with backoff.

    Such a group probably lacks something external, which may return long before the failures expire.
    """
    node = None if view.retries.waits(view.now, group.name) else placement.once_more(group, nodes, draft.ledger)
    if node is None:
        return
    draft.failed.add(group.name)
    if view.retries.is_over(view.now, group.name):
        entry = moves.start(
            draft.entry(group.name), node, draft.ledger.members[node].boot_id, (Cause(codes.RETRIED),), group.holds
        )
        draft.put(group.name, _forced(view, draft, entry))
