"""Computes the results of `sundog simulate` and `sundog balance`, as plain values for JSON."""

from collections.abc import Iterable, Mapping
from dataclasses import replace

from sundog.config._dispensable_votes import list_dispensable
from sundog.config.fault_tolerance import join_with_conjunction
from sundog.config.model import Cluster, DiskHolder, Group
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE, GroupEntry, Ledger
from sundog.core.placement import (
    balance,
    cut_off_nodes,
    fence_waits,
    forecast,
    link_failure_forecast,
    manual_standbys,
    state_transitions,
    survivor_forecast,
)
from sundog.core.placement.constraints import NodeConditions, assume_consent, assume_switchover, outage_objection
from sundog.core.placement.manual_standbys import automatic_nodes
from sundog.core.placement.node_load import LoadIndex
from sundog.core.replica import data_placement
from sundog.core.vote import voter_changes, voters
from sundog.json_types import Plain
from sundog.messages import msg

_LOSS_REASONS = {
    survivor_forecast.FAILED: msg("it has failed"),
    survivor_forecast.DOWN: msg("it is down"),
    survivor_forecast.CUT_OFF: msg("it is cut off from the leader"),
    survivor_forecast.NO_QUORUM: msg("no quorum"),
}


def simulate_failures(
    cluster: Cluster,
    nodes: NodeConditions,
    ledger: Ledger,
    present: survivor_forecast.ClusterCondition,
    failing: Iterable[str],
) -> Plain:
    """Forecast the state of nodes and groups if everything in `failing` fails at once.

    Raise ConfigProblem for an unknown name.
    """
    kinds = survivor_forecast.classify_names(cluster, failing)
    result = survivor_forecast.forecast_outage(cluster, ledger, present, kinds)
    lost = {node: _LOSS_REASONS[state] for node, state in result.states.items() if state != survivor_forecast.UP}
    freed = {
        name: data_placement.after_loss_of_source(
            state_transitions.release_from_owner(
                entry, Cause(codes.OTHER, detail=msg("{node} is down", node=entry.owner))
            )
        )
        for name, entry in ledger.groups.items()
        if _active_node(entry) in lost
    }
    obstacles = {node: survivor_forecast.find_fence_obstacle(cluster, present, node, lost) for node in lost}
    unfenced = {}
    for name, entry in freed.items():
        owner = entry.owner or ""
        if reason := obstacles.get(owner) or fence_waits.describe_operator_wait(cluster, ledger, name, owner):
            unfenced[name] = reason
    nodes = replace(nodes, blocked_groups={**nodes.blocked_groups, **unfenced})
    cut = link_failure_forecast.find_lost_addresses(cluster, kinds)
    nodes = replace(nodes, down={**nodes.down, **lost}, not_ready=link_failure_forecast.not_ready_nodes(nodes, cut))
    leaving = link_failure_forecast.failover_entries(cluster, nodes, ledger.with_groups(freed), cut)
    cut_standbys = link_failure_forecast.find_cut_standbys(cluster, ledger, kinds, lost)
    failed = link_failure_forecast.without_rounds_to(cut_standbys, ledger.with_groups({**freed, **leaving}))
    after, reasons = forecast.run_forecast(cluster, nodes, failed)
    notes = [
        *result.notes,
        *_assumptions(cluster, kinds, freed),
        *_describe_cut_standbys(cut_standbys, ledger),
    ]
    reasons.update(
        (name, msg("{reason}; {reasons}", reason=entry.reason, reasons=reasons.get(name, "")))
        for name, entry in leaving.items()
    )
    reasons.update(unfenced)
    has_quorum = result.has_quorum
    groups = {
        name: _group_outcome(
            ledger.groups.get(name, NEW_ENTRY),
            entry,
            reasons.get(name, "") if has_quorum else _LOSS_REASONS[survivor_forecast.NO_QUORUM],
        )
        for name, entry in after.groups.items()
    }
    for name, outcome in groups.items():
        if outcome["outcome"] == "homeless" and not has_quorum:
            outcome["why"] += _site_takeover_hint(cluster.groups[name], after.groups[name], result.states)
        address = cut.get(outcome["to"], {}).get(name)
        if address is not None:
            outcome.update(
                outcome="homeless",
                to=None,
                why=msg(
                    "{reason}; it stays on {node}, where no client reaches it",
                    reason=address.reason,
                    node=outcome["to"],
                ),
            )
    doubts = _find_doubts(cluster, nodes, groups)
    notes += dict.fromkeys(doubts.values())
    return {
        "failed": [{"name": name, "kind": kind} for name, kind in kinds.items()],
        "quorum": {"holds": has_quorum, "votes": result.votes, "needed": result.needed, "of": result.total},
        "nodes": {name: {"state": result.states[name], **load} for name, load in node_loads(cluster, after).items()},
        "groups": groups,
        "homeless": [name for name, group in groups.items() if group["outcome"] == "homeless"],
        "unconfirmed": list(doubts),
        "notes": notes if has_quorum else [*result.notes, *_describe_order(cluster, ledger, present, list(kinds))],
    }


def _find_doubts(cluster: Cluster, nodes: NodeConditions, outcomes: Mapping[str, Plain]) -> dict[str, str]:
    """Return the groups that a current network fault may hide from their clients, each with a note on that fault."""
    up = {node for node in cluster.nodes if node not in nodes.down or node in nodes.drained}
    linked = up.difference(nodes.relayed)
    unlinked = up if len(linked) == 1 and linked != up else up - linked
    doubts = {}
    for name, group in cluster.groups.items():
        node = outcomes[name]["to"]
        if loss := cut_off_nodes.find_loss(group, node, nodes.lost_networks):
            doubts[name] = msg("{node} is cut off from network {network}", node=node, network=loss.subnet)
        elif node in unlinked:
            doubts[name] = msg(
                "only a quorum device connects the cluster with {nodes}; see 'sundog link list'",
                nodes=", ".join(sorted(unlinked)),
            )
    return doubts


def _describe_order(
    cluster: Cluster, ledger: Ledger, present: survivor_forecast.ClusterCondition, failing: list[str]
) -> list[str]:
    """Return a note if the quorum would survive these failures in a row, because the first vote is set aside."""
    electorate = ledger.voters or voters.configured_set(cluster)
    first = []
    for name in list_dispensable(cluster, electorate):
        if name in failing:
            before = survivor_forecast.forecast_outage(cluster, ledger, present, [name])
            reduced = replace(ledger, voters=voter_changes.without_voters(electorate, (name,)))
            after = survivor_forecast.forecast_outage(cluster, reduced, present, failing)
            if before.has_quorum and after.has_quorum:
                first.append(name)
    if not first:
        return []
    voter_names = join_with_conjunction(first, "or")
    return [msg("quorum would hold if {voters} failed two timeouts earlier", voters=voter_names)]


def _site_takeover_hint(group: Group, entry: GroupEntry, states: Mapping[str, str]) -> str:
    """Return a clause with the command that takes over, if the group's whole site is lost."""
    alive = [node for node, state in states.items() if state == survivor_forecast.NO_QUORUM]
    remedy = manual_standbys.takeover_remedy(group, entry, alive)
    return msg("; {remedy}", remedy=remedy) if remedy and manual_standbys.is_home_site_lost(group, entry, alive) else ""


def _active_node(entry: GroupEntry) -> str | None:
    return None if entry.state == OFFLINE else entry.owner


def _group_outcome(before: GroupEntry, after: GroupEntry, reason: str) -> Plain:
    source = _active_node(before)
    target = _active_node(after)
    if target is None:
        outcome, reason = ("homeless", reason) if after.wanted == ONLINE else ("offline", after.reason)
    elif target == source:
        outcome = "stays"
    else:
        outcome = "moves" if source else "starts"
    return {"outcome": outcome, "from": source, "to": target, "why": reason}


def _assumptions(cluster: Cluster, kinds: dict[str, str], freed: Mapping[str, GroupEntry]) -> list[str]:
    """Return notes on the assumptions that the configuration cannot confirm."""
    notes = []
    fenced = sorted({entry.owner for entry in freed.values() if entry.owner and entry.owner in cluster.fence})
    if fenced and cluster.recovery.fencing == "required":
        notes.append(
            msg("groups leave {fenced} only after a fence device has confirmed the fencing", fenced=", ".join(fenced))
        )
    bounds = [
        entry.replica.max_loss_of(node)
        for name, entry in freed.items()
        if entry.replica is not None and name in cluster.groups
        for node in automatic_nodes(cluster.groups[name], entry)
        if node in entry.replica.in_step and node not in kinds
    ]
    if bounds:
        notes.append(msg("a replicated group that fails over loses up to {seconds:g} s of writes", seconds=max(bounds)))
    if any(name.rpartition(":")[2] in cluster.links for name in kinds):
        remote = [name for name, device in cluster.holders.items() if not isinstance(device, DiskHolder)]
        notes += [
            msg("{name} is assumed to be reachable; fail it too if it is behind that link", name=name)
            for name in remote
            if name not in kinds
        ]
    return notes


def _describe_cut_standbys(cut_standbys: Mapping[str, list[str]], ledger: Ledger) -> list[str]:
    notes = []
    for name, standbys in cut_standbys.items():
        record = ledger.groups[name].replica
        note = msg("replication of {name} to {standbys} stops", name=name, standbys=", ".join(standbys))
        bounds = [record.max_loss_of(node) for node in standbys if record is not None and node in record.in_step]
        if bounds:
            note += msg(
                "; a failover there loses writes, and is refused once that could be more than {seconds:g} s",
                seconds=max(bounds),
            )
        notes.append(note)
    return notes


def node_loads(cluster: Cluster, ledger: Ledger) -> dict[str, Plain]:
    """Return the groups, usage and capacity of each node."""
    load = LoadIndex(cluster).update(ledger.groups)
    return {
        node: {"groups": sorted(load.groups_on[node]), "used": load.used[node], "capacity": dict(load.capacity[node])}
        for node in cluster.nodes
    }


def balance_report(cluster: Cluster, nodes: NodeConditions, ledger: Ledger) -> Plain:
    """Return the planned moves, and the load of each node before and after them."""
    planned, after = balance.plan_moves(cluster, assume_switchover(nodes), ledger)
    return {
        "moves": [
            {
                "group": move.group,
                "with": list(move.partners),
                "from": move.source,
                "to": move.target,
                "why": move.reason,
            }
            for move in planned
        ],
        "left_out": _describe_harmful_moves(cluster, assume_switchover(nodes), after),
        "before": node_loads(cluster, ledger),
        "after": node_loads(cluster, after),
    }


def _describe_harmful_moves(cluster: Cluster, nodes: NodeConditions, ledger: Ledger) -> list[str]:
    """Return the further moves that would balance the load, but would cost a serving application."""
    if not any(report.starts for report in nodes.not_ready.values()):
        return []
    moves, _ = balance.plan_moves(cluster, assume_consent(nodes), ledger)
    return [
        msg("group {group} cannot move to {target}: {reason}", group=name, target=move.target, reason=reason)
        for move in moves
        for name in (move.group, *move.partners)
        if (reason := outage_objection(cluster.groups[name], move.target, nodes, ledger))
    ]
