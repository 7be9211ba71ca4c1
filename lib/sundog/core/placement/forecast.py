"""Forecasts where groups end up if every start and stop succeeds, using the leader's own decisions
(core/placement/scheduler.py).
"""

from collections.abc import Mapping
from dataclasses import replace

from sundog.config.model import Cluster
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE, STARTING, STOPPING, GroupState, Ledger, Member
from sundog.core.placement import dependent_stops, manual_standbys, manual_start, scheduler
from sundog.core.placement.constraints import NodeConditions
from sundog.core.replica import data_placement, shared_copy
from sundog.messages import msg

_COMPLETED_STATE: dict[GroupState, GroupState] = {STARTING: ONLINE, STOPPING: OFFLINE}


def stable_ledger(cluster: Cluster, ledger: Ledger | None = None, down: Mapping[str, str] | None = None) -> Ledger:
    """Return the ledger once all groups have settled. The default is a new cluster with all its nodes up."""
    return run_forecast(cluster, NodeConditions(down or {}), ledger or Ledger())[0]


def run_forecast(
    cluster: Cluster, nodes: NodeConditions, ledger: Ledger, is_promise: bool = True
) -> tuple[Ledger, dict[str, str]]:
    """Return the settled ledger, and the reason for each group that was placed.

    A promise does not rely on a node that could not be checked, which the leader tries as its last resort.
    """
    ledger, stopped, placed = run_forecast_with_stops(cluster, nodes, ledger, is_promise)
    both = {
        name: msg("{reason}; {placed}", reason=reason, placed=placed[name])
        for name, reason in stopped.items()
        if name in placed
    }
    return ledger, {**placed, **both}


def run_forecast_with_stops(
    cluster: Cluster, nodes: NodeConditions, ledger: Ledger, is_promise: bool = True
) -> tuple[Ledger, dict[str, str], dict[str, str]]:
    """Return the settled ledger, the reasons for the stops on the way, and the reasons for the final placements."""
    nodes = replace(nodes, tries_unchecked=not is_promise)
    members = {name: ledger.members.get(name, Member("", 0, "")) for name in cluster.nodes}
    entries = {
        name: data_placement.with_inherited_record(group, ledger.groups.get(name, NEW_ENTRY), ledger.groups.values())
        for name, group in cluster.groups.items()
    }
    ledger = manual_start.hold_manual_groups(cluster, replace(ledger, members=members, groups=entries), set())
    stopped: dict[str, str] = {}
    placed: dict[str, str] = {}
    for _ in range(4 * len(entries) + 2):
        before = ledger
        ledger = ledger.with_groups(
            {
                name: replace(entry, state=_COMPLETED_STATE[entry.state])
                for name, entry in ledger.groups.items()
                if entry.state in _COMPLETED_STATE
            }
        )
        ledger = manual_standbys.record_arrivals(cluster.groups, ledger)
        ledger = _with_rounds_completed(cluster, nodes, ledger)
        decisions = scheduler.place_groups(cluster, nodes, ledger, {})
        for name, decision in decisions.items():
            if decision.entry.state == STOPPING:
                stopped[name] = decision.reason
            elif (
                decision.entry.state != STARTING
                or decision.entry.owner != ledger.groups[name].target
                or name not in placed
            ):
                placed[name] = decision.reason  # a start on a reserved node keeps the reason of the reservation
        ledger = ledger.with_groups({name: decision.entry for name, decision in decisions.items()})
        ledger = dependent_stops.stop_users_without_pool(cluster.groups, ledger)
        if ledger.groups == before.groups:
            break
    return ledger, stopped, placed


def _with_rounds_completed(cluster: Cluster, nodes: NodeConditions, ledger: Ledger) -> Ledger:
    up = [node for node in cluster.nodes if node not in nodes.down]
    return ledger.with_groups(
        {
            name: shared_copy.follow_pool(
                group, data_placement.with_forecast_record(group, ledger.groups[name], up), ledger
            )
            for name, group in cluster.groups.items()
            if group.replica is not None
        }
    )
