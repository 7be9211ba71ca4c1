"""Gives any node the leader's inputs to placement, and forecasts the result of a request from them.

The leader's reply omits only what merely delays a start: the wait of a new cluster for its nodes, and that of a
replicated group for the reports of nodes that have just come up.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any, NamedTuple

from sundog.config.model import Cluster
from sundog.core.lead import maintenance, operator_requests, replica_records
from sundog.core.ledger._node_readiness import decode_by_node
from sundog.core.ledger.ledger import Ledger
from sundog.core.messages.query_replies import Findings
from sundog.core.messages.requests import GroupRequest
from sundog.core.placement import dependent_stops, forecast, pool_ties, scheduler
from sundog.core.placement.constraints import NodeConditions
from sundog.core.placement.node_load import LoadIndex
from sundog.messages import msg


class RequestForecast(NamedTuple):
    outcome: operator_requests.RequestOutcome
    before: Ledger  # once the groups have settled without the request
    after: Ledger


def report_conditions(nodes: NodeConditions, cluster: Cluster, ledger: Ledger, name: str) -> Findings:
    """Return the conditions, or those that a request for one group needs. All reasons might not fit into a frame."""
    groups = cluster.groups
    group = groups.get(name)
    starting = [*scheduler.groups_to_place(cluster, ledger), *([group] if group else [])]
    names = {member for each in starting for member in (each.name, *pool_ties.list_tied_groups(each, groups))}
    not_ready = {node: readiness.entries for node, readiness in nodes.not_ready.items()}
    rules = [groups[member].rules for member in names]
    if group is not None and not any(rule.place == "ready" or rule.priority or rule.before for rule in rules):
        not_ready = {node: readiness.entries_about(names) for node, readiness in nodes.not_ready.items()}
    return Findings(
        nodes.down,
        unfit=not_ready,
        blocked_groups=nodes.blocked_groups,
        lost_networks=nodes.lost_networks,
        copies={member: copies for member, copies in nodes.copies.items() if member in names},
        drained=nodes.drained,
        last_arrivals=nodes.last_arrivals,
        relayed=nodes.relayed,
    )


def read_conditions(findings: Mapping[str, Any], cluster: Cluster, ledger: Ledger) -> NodeConditions:
    """Return the conditions in the fields of the leader's reply."""
    return NodeConditions(
        findings["verdicts"],
        decode_by_node(findings["unfit"]),
        blocked_groups={**maintenance.held_groups(ledger, cluster.groups), **findings["blocked_groups"]},
        load=LoadIndex(cluster),
        copies=findings["copies"],
        drained=findings["drained"],
        lost_networks=findings["lost_networks"],
        last_arrivals=findings["last_arrivals"],
        relayed=findings["relayed"],
    )


def complete_conditions(known: NodeConditions, cluster: Cluster, ledger: Ledger) -> NodeConditions:
    """Add what the ledger says, for a forecast without a leader, or of a configuration that the leader lacks."""
    absent = [name for name in cluster.nodes if name not in ledger.members or not ledger.members[name].joined]
    down = {**dict.fromkeys(absent, msg("it is down")), **maintenance.unavailable_nodes(ledger, cluster.nodes)}
    held = maintenance.held_groups(ledger, cluster.groups)
    return replace(known, down={**down, **known.down}, blocked_groups={**held, **known.blocked_groups}, load=None)


def forecast_request(request: GroupRequest, cluster: Cluster, nodes: NodeConditions, ledger: Ledger) -> RequestForecast:
    """Handle the request as the leader does, and assume that every start, stop and round succeeds."""
    outcome = operator_requests.handle_group_request(request, ledger, cluster.groups[request.group], nodes)
    requested = dependent_stops.propagate_stops(cluster.groups, ledger, outcome.ledger)
    requested = replica_records.with_repeated_finals(
        ledger, requested, lambda source, name: source in nodes.copies.get(name, {})
    )
    before, after = (forecast.run_forecast(cluster, nodes, each, is_promise=False)[0] for each in (ledger, requested))
    return RequestForecast(outcome, before, after)
