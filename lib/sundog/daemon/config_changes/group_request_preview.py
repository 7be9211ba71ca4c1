"""Previews a group request or a drain: which groups stop, how long that takes, and which processes would block it."""

import asyncio
from collections.abc import Collection, Sequence
from dataclasses import replace
from graphlib import TopologicalSorter
from typing import Any, Protocol

from sundog.config.model import Cluster, Group
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.lead import maintenance
from sundog.core.lead._dry_run import forecast_request
from sundog.core.ledger.ledger import STOP_FAILED, Ledger
from sundog.core.ledger.maintenance import find_suspension
from sundog.core.messages.requests import GroupRequest, MoveGroup, OfflineGroup, OnlineGroup, RestartGroup
from sundog.core.placement.constraints import assume_consent, assume_drained
from sundog.core.placement.dependent_stops import propagate_stops
from sundog.core.placement.forecast import run_forecast
from sundog.core.placement.group_placement import NodeConditions, place_group
from sundog.core.placement.node_load import LoadIndex
from sundog.daemon.config_changes import past_versions_and_durations
from sundog.daemon.config_changes.impact import list_wanted_resources, owner
from sundog.daemon.config_changes.past_versions_and_durations import PastVersionContext
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.groups._stop.stop_checks import CHECK_TIMEOUT_S, StopChecker, describe_unchecked
from sundog.daemon.groups.execution import GroupRunner
from sundog.daemon.status import forecast_inputs
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.incident.start_stop_durations import GroupDurations
from sundog.messages import msg
from sundog.peer_requests import PeerClient
from sundog.system import host_speed

PreviewFields = dict[str, Any]
#: Each search for blocking processes starts processes on the group's node.
#: A node refuses more than 16 connections that begin at once (net/tcp/connection_limits.py).
_MAX_CONCURRENT = 12
_BLOCKERS_TIMEOUT_S = CHECK_TIMEOUT_S + 3.0


class BlockerContext(Coordinator, Protocol):
    group_runner: GroupRunner
    peers: PeerClient


class PreviewContext(BlockerContext, PastVersionContext, Protocol):
    forecast_lock: asyncio.Lock


async def preview_request(
    daemon: PreviewContext, group: Group, request: str, node: str, accepts_outage: bool = False
) -> PreviewFields:
    """Preview a request by running the leader's rules on this node's ledger, with the leader's view of the nodes."""
    nodes = await forecast_inputs.query_conditions(daemon, group.name)
    cluster = daemon.rollout.cluster
    ledger = daemon.node.ledger
    if cluster.groups.get(group.name) is not group:
        raise SundogError(msg("the configuration has just changed"), msg("try again"))
    source = owner(ledger, group.name)
    nodes = assume_consent(nodes, accepts_outage)
    asked = _group_request(request, group.name, node)
    async with daemon.forecast_lock:
        outcome, before, after = await in_thread(daemon.loop, lambda: forecast_request(asked, cluster, nodes, ledger))
    target = owner(after, group.name) if outcome.ok else source
    refusal = None if outcome.ok else outcome.text
    if outcome.ok and target is None and request != "offline":
        refusal = after.groups[group.name].reason
    others = [name for name in cluster.groups if name != group.name and owner(before, name) != owner(after, name)]
    stopping = [group.name, *others] if target != source else others
    await _require_owners_in_reach(daemon, ledger, stopping)
    times = await past_versions_and_durations.group_durations(daemon, [group.name, *others])
    blockers = await blockers_by_group(daemon, cluster, ledger, stopping)
    return {
        **_describe_move(group, ledger, target, times[group.name], blockers),
        "request": request,
        "refusal": refusal,
        "needs_consent": outcome.code == codes.OUTAGE_FORESEEN,
        "others": [
            _describe_move(cluster.groups[name], ledger, owner(after, name), times[name], blockers) for name in others
        ],
    }


async def _require_owners_in_reach(daemon: PreviewContext, ledger: Ledger, stopping: Collection[str]) -> None:
    """Raise SundogError if an owner cannot be asked from here. It would still make its own checks for a request."""
    owners = {owner(ledger, name) for name in stopping}
    relayed = [node for node in daemon.list_relayed_nodes() if node in owners]
    replies = await daemon.peers.ask_all({"op": "versions", "here": True}, relayed) if relayed else {}
    for node in relayed:
        if not replies[node].get("ok"):
            raise SundogError(
                msg(
                    "{observer} cannot tell what would happen: it reaches {node} only through a quorum device",
                    observer=daemon.name,
                    node=node,
                ),
                msg("repair a heartbeat link, or run the command on {node}", node=node),
            )


def _group_request(name: str, group: str, node: str) -> GroupRequest:
    """Build the request for `name`, which is "move", "online", "offline" or "restart"."""
    if name == "restart":
        return RestartGroup(group)
    if name == "offline":
        return OfflineGroup(group)
    return OnlineGroup(group, node) if name == "online" else MoveGroup(group, node)


async def preview_drain(daemon: PreviewContext, node: str, nodes: NodeConditions) -> list[PreviewFields]:
    """Preview a drain. Return the node's groups in the order in which they would leave, then those that would stay."""
    cluster = daemon.rollout.cluster
    ledger = daemon.node.ledger
    if node not in cluster.nodes:
        raise SundogError(msg("there is no node {node}", node=node), msg("see 'sundog node list'"))
    async with daemon.forecast_lock:
        targets, stays = await in_thread(daemon.loop, lambda: simulate_drain(cluster, nodes, ledger, node))
    await _require_owners_in_reach(daemon, ledger, targets)
    times = await past_versions_and_durations.group_durations(daemon, targets)
    blockers = await blockers_by_group(daemon, cluster, ledger, targets)
    outages = maintenance.list_drain_outages(cluster, nodes, ledger, node)
    return [
        _describe_move(cluster.groups[name], ledger, target, times[name], blockers) for name, target in targets.items()
    ] + [
        {
            **_describe_move(cluster.groups[name], ledger, node, GroupDurations(), blockers),
            "refusal": outages.get(name, reason),
            "needs_consent": name in outages,
        }
        for name, reason in stays.items()
    ]


def simulate_drain(
    cluster: Cluster, nodes: NodeConditions, ledger: Ledger, node: str
) -> tuple[dict[str, str | None], dict[str, str]]:
    """Return the target of each group that leaves the node, and the reason why each other group stays. Pure."""
    nodes = replace(assume_drained(nodes, node), load=LoadIndex(cluster))
    local_groups = [name for name in cluster.groups if owner(ledger, name) == node]
    targets: dict[str, str | None] = {}
    for _ in range(len(local_groups) + 1):
        ledger = run_forecast(cluster, nodes, ledger)[0]
        targets.update((name, owner(ledger, name)) for name in local_groups if owner(ledger, name) != node)
        moved = maintenance.move_next_group(cluster, nodes, ledger, node, Cause(codes.DRAINED, node), lambda _: False)
        if moved is ledger:
            break
        ledger = propagate_stops(cluster.groups, ledger, moved)
    staying = [cluster.groups[name] for name in local_groups if name not in targets]
    return targets, {group.name: _explain_stay(group, nodes, ledger) for group in staying}


def _explain_stay(group: Group, nodes: NodeConditions, ledger: Ledger) -> str:
    if find_suspension(ledger.maintenance, group.name):
        return msg("it is suspended")
    entry = ledger.groups[group.name]
    return entry.reason if entry.state == STOP_FAILED else place_group(group, nodes, ledger).reasons


def _describe_move(
    group: Group, ledger: Ledger, target: str | None, times: GroupDurations, blockers: dict[str, list[str]]
) -> PreviewFields:
    source = owner(ledger, group.name)
    stops = source not in (None, target)
    starts = target not in (None, source)
    wanted = list_wanted_resources(ledger, group)
    needs = {resource.name: resource.needs for resource in group.resources if resource.name in wanted}
    order = list(TopologicalSorter(needs).static_order())
    return {
        "group": group.name,
        "from": source,
        "to": target,
        "refusal": None,
        "others": [],
        "stops": order[::-1] if stops else [],
        "starts": order if starts else [],
        "stop_s": times.stop_s if stops else None,
        "start_s": times.start_s if starts else None,
        "away_s": times.away_s if stops and starts else None,
        "samples": len(times.starts),
        "obstacles": blockers[group.name] if stops else [],
    }


async def blockers_by_group(
    daemon: PreviewContext, cluster: Cluster, ledger: Ledger, names: Collection[str]
) -> dict[str, list[str]]:
    semaphore = asyncio.Semaphore(_MAX_CONCURRENT)

    async def ask_owner(name: str) -> list[str]:
        if owner(ledger, name) == daemon.name:
            return await local_blockers(daemon, cluster.groups[name], stopping=names)
        async with semaphore:
            return await blockers_on_node(daemon, cluster.groups[name], owner(ledger, name), stopping=names)

    async def blockers_of(name: str) -> list[str]:
        within_s = host_speed.scale(_BLOCKERS_TIMEOUT_S)
        try:
            return await asyncio.wait_for(ask_owner(name), within_s)
        except TimeoutError:
            return [describe_unchecked(name, within_s)]

    return dict(zip(names, await asyncio.gather(*map(blockers_of, names))))


async def local_blockers(
    daemon: BlockerContext, group: Group, only: Sequence[str] = (), stopping: Collection[str] = ()
) -> list[str]:
    """Return the processes that would block the stop of the group on this node, or of `only` these resources.

    `stopping` are the other groups that would stop too.
    """
    if group.name not in daemon.group_runner.active():
        return []
    if only:
        group = replace(group, resources=tuple(resource for resource in group.resources if resource.name in only))
    result = await StopChecker(daemon.loop, daemon.group_runner.host).check_before_stop(group, stopping)
    return [*filter(None, [result.lost]), *result.holders]


async def blockers_on_node(
    daemon: BlockerContext, group: Group, node: str | None, only: Sequence[str] = (), stopping: Collection[str] = ()
) -> list[str]:
    """Return the blocking processes of the group on `node`. An unreachable node counts as a blocker."""
    if node is None or node == daemon.name:
        return await local_blockers(daemon, group, only, stopping)
    try:
        answer = await daemon.peers.ask(
            node,
            {"op": "obstacles", "group": group.name, "resources": list(only), "stopping": list(stopping)},
            host_speed.scale(_BLOCKERS_TIMEOUT_S),
        )
    except SundogError as error:
        return [msg("{node} could not be checked for blocking processes: {what}", node=node, what=error.what)]
    return list(answer["obstacles"])
