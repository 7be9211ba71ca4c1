"""Operations that forecast placement.

The leader reports which nodes can run each group, and this node computes the rest.
"""

import asyncio
from dataclasses import replace

from sundog.core.lead import maintenance
from sundog.core.ledger import formats
from sundog.core.ledger.maintenance import find_drain
from sundog.core.messages.requests import QueryFitness, QueryLinks, QueryQuorum
from sundog.core.placement import survivor_forecast, what_if
from sundog.core.placement.constraints import NodeConditions
from sundog.core.vote import voters
from sundog.daemon.config_changes import group_request_preview
from sundog.daemon.operations import Answer, ClientCall
from sundog.daemon.status import drain_progress
from sundog.errors import NotPermitted, SundogError
from sundog.messages import msg

_MAX_VOTE_WAIT_S = 4.0
_VOTE_POLL_S = 0.5


async def simulate_failure(call: ClientCall, fail: str) -> Answer:
    daemon = call.daemon
    failing = list(survivor_forecast.classify_names(call.daemon.cluster, fail.replace(",", " ").split()))
    nodes = await _query_node_readiness(call)
    present = await _query_current_faults(call)
    async with daemon.forecast_lock:
        return {
            "ok": True,
            "simulate": await asyncio.to_thread(
                what_if.simulate_failures, daemon.cluster, nodes, daemon.node.ledger, present, failing
            ),
        }


async def plan_balance(call: ClientCall) -> Answer:
    daemon = call.daemon
    nodes = await _query_node_readiness(call)
    async with daemon.forecast_lock:
        return {
            "ok": True,
            "balance": await asyncio.to_thread(what_if.balance_report, daemon.cluster, nodes, daemon.node.ledger),
        }


async def preview_drain(call: ClientCall, node: str) -> Answer:
    return {
        "ok": True,
        "previews": await group_request_preview.preview_drain(call.daemon, node, await _query_node_readiness(call)),
    }


async def get_drain_status(call: ClientCall, node: str) -> Answer:
    daemon = call.daemon
    if node not in daemon.cluster.nodes:
        raise SundogError(msg("there is no node {node}", node=node), "sundog node list")
    nodes = await _query_node_readiness(call)
    present = await _query_current_faults(call)
    cluster = daemon.rollout.cluster
    ledger = daemon.node.ledger
    groups = drain_progress.list_groups(cluster, ledger, nodes, node, {})
    steps = {row["step"] for row in groups}
    # A full forecast is costly. It is needed only to explain why a drain has come to rest.
    if drain_progress.WAITING in steps and drain_progress.MOVING not in steps and find_drain(ledger.maintenance, node):
        async with daemon.forecast_lock:
            _, stays = await asyncio.to_thread(group_request_preview.simulate_drain, cluster, nodes, ledger, node)
        groups = drain_progress.list_groups(cluster, ledger, nodes, node, stays)
    hazards = drain_progress.find_hazards(cluster, ledger, present, node, groups)
    if not hazards:
        present = await _confirm_votes(call, present, node)
        hazards = drain_progress.find_hazards(cluster, daemon.node.ledger, present, node, groups)
    return {"ok": True, "groups": groups, "safe_to_switch_off": not hazards, "hazards": hazards}


async def _confirm_votes(
    call: ClientCall, present: survivor_forecast.ClusterCondition, leaving: str
) -> survivor_forecast.ClusterCondition:
    """Also count as silent each voter that acknowledges no further write of the leader, who writes once per beat."""
    daemon = call.daemon
    timing = daemon.cluster.timing
    unconfirmed = daemon.node.ledger.voters.keys() - present.silent_voters - {voters.ARBITER, leaving}
    began_at = daemon.loop.time()
    wait_s = min(timing.timeout_s / 2, _MAX_VOTE_WAIT_S)
    while unconfirmed:
        await asyncio.sleep(min(timing.beat_s / 2, _VOTE_POLL_S))
        waited_s = daemon.loop.time() - began_at
        is_last = waited_s >= wait_s
        # With a very long timeout, the wait can end before the next write.
        max_age_s = max(waited_s, 2 * timing.beat_s) if is_last else waited_s
        responses = (await daemon.request(QueryQuorum()))["holders"]
        unconfirmed -= {name for name, (age_s, _) in responses.items() if age_s <= max_age_s}
        if is_last:
            break
    return replace(present, silent_voters=present.silent_voters | unconfirmed)


async def _query_node_readiness(call: ClientCall) -> NodeConditions:
    daemon = call.daemon
    if daemon.node.leader is None:
        raise NotPermitted(
            msg("there is no leader, and only the leader knows which nodes can run a group"),
            msg("see 'sundog status'; 'sundog simulate --config FILE' works without a cluster"),
        )
    if daemon.node.ledger.format < formats.SECOND:
        raise NotPermitted(
            msg("not every node is known to run a Sundog version that supports forecasts"),
            maintenance.VERSION_REFUSAL[1],
        )
    reply = await daemon.request(QueryFitness())
    return NodeConditions(
        reply["verdicts"],
        reply["unfit"],
        blocked_groups=maintenance.held_groups(daemon.node.ledger, daemon.cluster.groups),
    )


async def _query_current_faults(call: ClientCall) -> survivor_forecast.ClusterCondition:
    daemon = call.daemon
    responses = (await daemon.request(QueryQuorum()))["holders"]
    silent = (await daemon.request(QueryLinks()))["silent"]
    store_ids = daemon.node.ledger.voters
    answering = {
        name
        for name, (age_s, store_id) in responses.items()
        if age_s <= daemon.cluster.timing.timeout_s and store_ids.get(name) == store_id
    }
    if voters.ARBITER in store_ids and daemon.pinger.state().get("reached"):
        answering.add(voters.ARBITER)
    peer_links = ((node, *peer_link.partition("/")) for node, peer_links in silent.items() for peer_link in peer_links)
    return survivor_forecast.ClusterCondition(
        daemon.node.leader,
        frozenset(store_ids.keys() - answering),
        frozenset((node, peer, link) for node, peer, _, link in peer_links),
    )


HANDLERS = {
    "simulate": simulate_failure,
    "balance": plan_balance,
    "preview-drain": preview_drain,
    "drain-status": get_drain_status,
}
