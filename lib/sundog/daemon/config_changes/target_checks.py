"""Checks the target of a planned move afresh, because its last periodic check may be half a minute old.

A check updates the target's heartbeats, so the leader accepts or refuses the move by its usual rules. If the check
takes too long, the last result stands.
"""

import asyncio
from contextlib import suppress
from typing import Mapping, Sequence

from sundog.config.model import Group
from sundog.core.cause import codes
from sundog.core.group import readiness
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, Ledger
from sundog.core.placement import constraints, pool_ties, ranking
from sundog.core.placement.constraints import NodeConditions
from sundog.daemon.config_changes.impact import owner
from sundog.daemon.config_changes.preflight import PreflightContext, check_node
from sundog.daemon.status.forecast_inputs import can_query_conditions, query_conditions
from sundog.errors import NotPermitted
from sundog.messages import msg
from sundog.system.async_wait import wait_for

#: Together with the wait for the leader, this must fit into a client's timeout.
_TIMEOUT_S = 8.0
#: The moves that the leader begins by itself, possibly long after any request.
_UNATTENDED = (codes.DRAINED, codes.FAILBACK, codes.NODE_REMOVED, codes.FOLLOWS_PARTNER)


async def check_before_request(daemon: PreflightContext, request: str, name: str, node: str) -> None:
    """Check the nodes that a request to move or start the group would consider."""
    group = daemon.cluster.groups.get(name)
    if group is None or not can_query_conditions(daemon):
        return
    starts = request == "online" and (node or owner(daemon.node.ledger, name) is None)
    if starts or request in ("move", "move-anyway"):
        with suppress(NotPermitted, asyncio.TimeoutError):
            await wait_for(_check_until_chosen(daemon, group, node), _TIMEOUT_S)


async def _check_until_chosen(daemon: PreflightContext, group: Group, named: str) -> None:
    names = [group.name, *pool_ties.list_tied_groups(group, daemon.cluster.groups)]
    checked: set[str] = set()
    while named not in checked:
        nodes = await query_conditions(daemon, group.name)
        due = [node for node in _list_candidates(group, named, nodes, daemon.node.ledger) if node not in checked]
        if not due:
            return
        checked.update(due)
        await asyncio.gather(*(_check(daemon, node, names) for node in due))


def _list_candidates(group: Group, named: str, nodes: NodeConditions, ledger: Ledger) -> list[str]:
    """Return the better nodes that the leader would pass over, and its choice if the group must stop for it."""
    passed: list[str] = []
    for node in ranking.rank_nodes(group, nodes, ledger):
        if named not in ("", node) or node in nodes.down or node == owner(ledger, group.name):
            continue
        if constraints.objection(group, node, constraints.assume_switchover(nodes), ledger) is None:
            return passed if ledger.groups.get(group.name, NEW_ENTRY).state == OFFLINE else [*passed, node]
        passed.append(node)
    return passed


async def check_before_drain(daemon: PreflightContext, drained: str) -> None:
    """Check the standbys of the node's groups."""
    names = [name for name in daemon.cluster.groups if owner(daemon.node.ledger, name) == drained]
    await asyncio.gather(*(_check(daemon, node, names) for node in daemon.members() if node != drained))


async def find_target_objection(daemon: PreflightContext, group: Group) -> str:
    """Return why an unattended move, for which this node is about to stop the group, is certain to fail, or ""."""
    entries = daemon.node.ledger.groups
    entry = entries.get(group.name, NEW_ENTRY)
    if entry.target is None or entry.target == daemon.name or entry.cause.code not in _UNATTENDED:
        return ""
    tied = pool_ties.list_tied_groups(group, daemon.cluster.groups)
    moving = [name for name in (group.name, *tied) if entries.get(name, NEW_ENTRY).target == entry.target]
    for name, findings in (await _check(daemon, entry.target, moving)).items():
        reason = readiness.describe_findings(one for one in findings if one.prevents(readiness.SWITCHOVER))
        if reason:
            return msg("group {group} cannot run on {target}: {reason}", group=name, target=entry.target, reason=reason)
    return ""


async def _check(
    daemon: PreflightContext, node: str, names: Sequence[str]
) -> Mapping[str, Sequence[readiness.Finding]]:
    groups = daemon.cluster.groups
    wanted = [name for name in dict.fromkeys(names) if name in groups and node in groups[name].nodes]
    return await check_node(daemon, node, wanted, _TIMEOUT_S, tests_fencing=False) if wanted else {}
