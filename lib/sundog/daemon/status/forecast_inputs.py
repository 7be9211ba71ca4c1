"""Asks the leader for the facts from which it would decide, so that a forecast is the same on every node."""

from collections.abc import Collection
from typing import Protocol

from sundog.control.replies.availability import GroupStandbys
from sundog.core.lead import _dry_run, ledger_planner
from sundog.core.ledger.ledger import NEW_ENTRY, ONLINE
from sundog.core.messages.requests import QueryFitness
from sundog.core.placement import manual_standbys, survivor_forecast
from sundog.core.placement.constraints import NodeConditions
from sundog.core.placement.standby_forecast import StandbyForecast
from sundog.daemon.coordinator_interface import Coordinator
from sundog.errors import NotPermitted
from sundog.json_types import Plain
from sundog.messages import msg
from sundog.peer_requests import PeerClient

_LEADER_TIMEOUT_S = 4.0


class StandbyQueryContext(Coordinator, Protocol):
    peers: PeerClient


async def query_conditions(daemon: Coordinator, group: str = "") -> NodeConditions:
    """Return the leader's view of the nodes, or as much as a request for `group` needs. Raises NotPermitted."""
    if daemon.node.leader is None:
        raise NotPermitted(
            msg("there is no leader, and only the leader knows which nodes can run a group"),
            msg("see 'sundog status'; 'sundog simulate --config FILE' works without a cluster"),
        )
    reply = await daemon.request(QueryFitness(group))
    return _dry_run.read_conditions(reply, daemon.cluster, daemon.node.ledger)


def assess_as_leader(daemon: Coordinator, names: Collection[str]) -> dict[str, Plain] | None:
    """Return the standbys of these groups as placement sees them, or None if this node is not the leader."""
    view = daemon.node.leader_view(daemon.loop.time())
    if view is None:
        return None
    forecast = StandbyForecast(ledger_planner.node_availability(view, daemon.node.ledger), daemon.node.ledger)
    return {name: forecast.assess(view.cluster.groups[name]) for name in names if name in view.cluster.groups}


async def query_placement(daemon: StandbyQueryContext, names: Collection[str]) -> dict[str, Plain]:
    """Return the standbys of these groups as placement sees them, or nothing if the leader does not reply."""
    assessed = assess_as_leader(daemon, names)
    leader = daemon.node.leader
    if assessed is None and leader is not None:
        request = {"op": "standby-readiness", "groups": list(names)}
        assessed = (await daemon.peers.ask_all(request, [leader], _LEADER_TIMEOUT_S)).get(leader, {}).get("standbys")
    return assessed or {}


async def query_standbys(
    daemon: StandbyQueryContext, names: Collection[str], present: survivor_forecast.ClusterCondition
) -> dict[str, GroupStandbys]:
    """Return which standbys would take these groups over, or nothing if the leader does not reply."""
    return apply_obstacles(daemon, await query_placement(daemon, names), present)


def apply_obstacles(
    daemon: Coordinator, assessed: dict[str, Plain], present: survivor_forecast.ClusterCondition
) -> dict[str, GroupStandbys]:
    """Rule out the standbys whose failover would wait for quorum or fencing."""
    obstacles = survivor_forecast.find_failover_obstacles(daemon.cluster, daemon.node.ledger, present)
    result: dict[str, GroupStandbys] = {}
    for name, standbys in assessed.items():
        entry = daemon.node.ledger.groups.get(name, NEW_ENTRY)
        blocked = {}
        if entry.state == ONLINE and entry.owner in obstacles and name in daemon.cluster.groups:
            automatic = manual_standbys.automatic_nodes(daemon.cluster.groups[name], entry)
            blocked = {node: obstacles[entry.owner] for node in standbys["ready"] if node in automatic}
        ready = [node for node in standbys["ready"] if node not in blocked]
        result[name] = {"ready": ready, "not_ready": {**standbys["not_ready"], **blocked}}
    return result
