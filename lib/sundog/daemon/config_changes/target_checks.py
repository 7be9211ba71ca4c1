"""Checks the owner and the target afresh before planned work, because a periodic check may be half a minute old.

A check updates the node's heartbeats, so the leader accepts or refuses the request by its usual rules. A request
cannot wait for a slow check, so the owner awaits the result before it stops the group.
"""

import asyncio
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import Any

from sundog.config.model import Group
from sundog.core.cause import codes
from sundog.core.group import readiness
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, GroupEntry, Ledger
from sundog.core.placement import _start_outlook, constraints, dependent_stops, pool_ties, ranking
from sundog.core.placement.constraints import NodeConditions
from sundog.daemon.config_changes.impact import owner
from sundog.daemon.config_changes.preflight import (
    OWNER_PLANNING_TIMEOUT_S,
    TARGET_TIMEOUT_S,
    PreflightContext,
    check_node,
)
from sundog.daemon.status.forecast_inputs import query_conditions
from sundog.daemon.tasks import SharedCheck
from sundog.errors import NotPermitted
from sundog.messages import msg
from sundog.system import host_speed

#: Together with the wait for the leader, this must fit into a client's timeout.
_TIMEOUT_S = 8.0
_POLL_S = 0.5
#: The moves that the leader begins by itself, possibly long after any request.
_UNATTENDED = (codes.DRAINED, codes.FAILBACK, codes.NODE_REMOVED, codes.FOLLOWS_PARTNER)

Findings = Mapping[str, Sequence[readiness.Finding]]


async def check_before_request(daemon: PreflightContext, request: str, name: str, node: str) -> set[str]:
    """Check the nodes that a request for the group would consider. Return the targets without a result."""
    unchecked: set[str] = set()
    groups = daemon.cluster.groups
    group = groups.get(name)
    if group is None or daemon.node.leader is None:
        return unchecked
    source = owner(daemon.node.ledger, name)
    starts = request == "online" and (node or source is None)
    checks = []
    if starts or request in ("move", "move-anyway"):
        checks.append(_check_until_chosen(daemon, group, node, unchecked))
    if request == "move" or (starts and node != source):
        checks.append(check_owners(daemon, [name, *pool_ties.list_tied_groups(group, groups)]))
    if request == "restart":
        checks.append(check_owners(daemon, [name, *dependent_stops.list_dependents(groups, name)]))
    with suppress(NotPermitted, asyncio.TimeoutError):
        await asyncio.wait_for(asyncio.gather(*checks), _TIMEOUT_S)
    return unchecked


async def check_owners(daemon: PreflightContext, names: Collection[str]) -> None:
    """Have the owners of these groups check the next start."""
    ledger = daemon.node.ledger
    owned: dict[str, list[str]] = {}
    for name in names:
        if node := owner(ledger, name):
            owned.setdefault(node, []).append(name)
    await asyncio.gather(*(_check(daemon, node, groups, set()) for node, groups in owned.items()))


async def check_groups(daemon: PreflightContext, names: Collection[str]) -> set[str]:
    """Check the groups on their owners and standbys. Return the standbys without a result."""
    ledger = daemon.node.ledger
    unchecked: set[str] = set()
    standbys = (
        _check(daemon, node, [name for name in names if owner(ledger, name) != node], unchecked)
        for node in daemon.members()
    )
    await asyncio.gather(check_owners(daemon, names), *standbys)
    return unchecked


async def _check_until_chosen(daemon: PreflightContext, group: Group, named: str, unchecked: set[str]) -> None:
    names = [group.name, *pool_ties.list_tied_groups(group, daemon.cluster.groups)]
    checked: set[str] = set()
    while named not in checked:
        nodes = await query_conditions(daemon, group.name)
        due = [node for node in _list_candidates(group, named, nodes, daemon.node.ledger) if node not in checked]
        if not due:
            return
        checked.update(due)
        await asyncio.gather(*(_check(daemon, node, names, unchecked) for node in due))


def _list_candidates(group: Group, named: str, nodes: NodeConditions, ledger: Ledger) -> list[str]:
    """Return the better nodes that the leader would pass over, and its choice if the group must stop for it."""
    passed: list[str] = []
    nodes = constraints.assume_switchover(nodes)
    for node in ranking.rank_nodes(group, nodes, ledger):
        if named not in ("", node) or node in nodes.down or node == owner(ledger, group.name):
            continue
        if constraints.objection(group, node, nodes, ledger) is None:
            return passed if ledger.groups.get(group.name, NEW_ENTRY).state == OFFLINE else [*passed, node]
        passed.append(node)
    return passed


async def check_before_drain(daemon: PreflightContext, drained: str) -> set[str]:
    """Check the node's groups. Return the standbys without a result."""
    names = [name for name in daemon.cluster.groups if owner(daemon.node.ledger, name) == drained]
    return await check_groups(daemon, names)


async def _check(daemon: PreflightContext, node: str, names: Sequence[str], unchecked: set[str]) -> None:
    """Check a node, which is in `unchecked` until it has a result."""
    wanted = _select_groups(daemon, node, names)
    if not wanted:
        return
    unchecked.add(node)
    found = await check_node(daemon, node, wanted, _TIMEOUT_S, tests_fencing=False)
    if not all(map(_describe_unchecked, found.values())):
        unchecked.discard(node)


def _select_groups(daemon: PreflightContext, node: str, names: Sequence[str]) -> list[str]:
    groups = daemon.cluster.groups
    return [name for name in dict.fromkeys(names) if name in groups and node in groups[name].nodes]


def _describe_unchecked(findings: Sequence[readiness.Finding]) -> str:
    return readiness.describe_findings(
        finding for finding in findings if finding.code == readiness.NOT_CHECKED and finding.is_obstacle
    )


def _describe_edit(found: Findings) -> str:
    """Return the first change with zonecfg, by which a zone would differ after its move, or ""."""
    findings = (finding for of_group in found.values() for finding in of_group)
    return next((finding.advice for finding in findings if finding.code == readiness.ZONE_EDITED), "")


def note_unchecked(
    previews: Sequence[dict[str, Any]], unchecked: Collection[str], relayed: Collection[str] = ()
) -> None:
    """Add an obstacle to the preview of each move whose target gave no result. No request reaches a `relayed` node."""
    for preview in previews:
        target = preview["to"]
        if not preview["stops"] or target not in unchecked:
            continue
        if target in relayed:
            text = msg("the target {node} could not be checked: it is heard only through a quorum device", node=target)
        else:
            text = msg(
                "{node} could not be checked within {seconds:g} s; a switchover would wait for the result",
                node=target,
                seconds=_TIMEOUT_S,
            )
        preview["obstacles"] = [*preview["obstacles"], text]


class TargetChecker:
    """The owner's check before it stops a group for a planned move or restart. Moves to one target share a request."""

    def __init__(self, daemon: PreflightContext) -> None:
        self._daemon = daemon
        self._checks: dict[tuple[str, bool], SharedCheck[str, Findings]] = {}

    async def find_objection(self, group: Group) -> str:
        """Return why the group should not stop, or "". A group that fails here does not wait for a slow check."""
        daemon = self._daemon
        await daemon.readiness.of_owner.refresh_marks(group)
        entries = daemon.node.ledger.groups
        entry = entries.get(group.name, NEW_ENTRY)
        # A restart for a new configuration names a node. It may be the one that adds the key `user`.
        if entry.cause.code == codes.RESTART_REQUESTED and not entry.cause.node:
            names = [resource.name for resource in group.resources]
            refusal = await daemon.readiness.of_owner.find_restart_refusal(
                group, names, constraints.is_outage_accepted(entry, daemon.node.ledger), reuses_recent=True
            )
            return "" if refusal is None else refusal.what
        target = entry.target
        is_requested = entry.cause.code == codes.MOVE_REQUESTED
        if target is None or target == daemon.name or not (is_requested or entry.cause.code in _UNATTENDED):
            return ""
        tied = pool_ties.list_tied_groups(group, daemon.cluster.groups)
        moving = [name for name in (group.name, *tied) if entries.get(name, NEW_ENTRY).target == target]
        if reason := _describe_edit(await daemon.readiness.zone_edits.check_now(moving)):
            return reason
        check = self._checks.setdefault((target, is_requested), SharedCheck(partial(self._ask, target, is_requested)))
        is_failing = daemon.group_runner.collaborators.is_failing(group.name)
        is_accepted = constraints.is_outage_accepted(entry, daemon.node.ledger)
        own = [] if is_accepted or is_failing else moving
        checks = asyncio.gather(
            check.join(_select_groups(daemon, target, moving)),
            daemon.readiness.of_owner.check_now(own, OWNER_PLANNING_TIMEOUT_S, reuses_recent=is_requested),
        )
        try:
            found, _ = await asyncio.wait_for(checks, _TIMEOUT_S if is_failing else None)
        except TimeoutError:
            return ""
        daemon.readiness.report()  # so that the leader has the owner's findings when it learns of an abort
        for name in filter(found.__contains__, moving):
            if reason := readiness.describe_findings(
                finding for finding in found[name] if finding.prevents(readiness.SWITCHOVER)
            ):
                return msg("group {group} cannot run on {target}: {reason}", group=name, target=target, reason=reason)
            if not is_failing and (reason := _describe_unchecked(found[name])):
                return msg("the target {node} could not be checked: {reason}", node=target, reason=reason)
            if not is_accepted and (reason := self._describe_outages(name, target, found[name], entry)):
                return msg("group {group} on {target}: {reason}", group=name, target=target, reason=reason)
        return _describe_edit({name: found[name] for name in moving if name in found})

    def _describe_outages(
        self, name: str, target: str, of_target: Sequence[readiness.Finding], moving: GroupEntry
    ) -> str:
        group = self._daemon.cluster.groups.get(name)
        if group is None:
            return ""
        of_owner = self._daemon.readiness.of_owner.find_start_facts(name)
        ledger = self._daemon.node.ledger
        of_node = readiness.collect_facts(of_target, node=target)
        is_drain = constraints.has_drained_owner(moving, ledger)
        outages = constraints.list_obstacles(group, of_node, of_owner, ledger, is_drain)
        return _start_outlook.describe_outages(outages)

    async def _ask(self, node: str, is_requested: bool, names: list[str]) -> Findings:
        """Wait for the node's findings as long as it is up. The request for a move has already begun a check."""
        within_s = host_speed.scale(TARGET_TIMEOUT_S + _TIMEOUT_S)
        asking = asyncio.create_task(
            check_node(self._daemon, node, names, within_s, tests_fencing=False, reuses_recent=is_requested)
        )
        try:
            while not (await asyncio.wait([asking], timeout=_POLL_S))[0]:
                if node not in self._daemon.peers.up():
                    return dict.fromkeys(names, (readiness.not_checked(msg("it is not up")),))
            return asking.result()
        finally:
            asking.cancel()
