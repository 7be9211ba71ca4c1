"""Operations on single resources: list their states as their owners see them, and restart one for an operator."""

import asyncio
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from sundog.config.fields import quoted
from sundog.config.model import Group
from sundog.control.operation_table import MAX_RESTART_WAIT_S, BadRequest
from sundog.core.cause import codes
from sundog.core.cause.state_words import describe_group_state
from sundog.core.group import permits
from sundog.core.ledger import maintenance
from sundog.core.ledger.ledger import OFFLINE, ONLINE, GroupEntry
from sundog.core.messages.check_result import GOOD
from sundog.core.recovery._applications import list_optional_resources
from sundog.daemon.components import Daemon
from sundog.daemon.config_changes import group_request_preview, target_checks
from sundog.daemon.groups.state_machine import ACTIVE
from sundog.daemon.groups.state_machine_types import with_dependents
from sundog.daemon.operations import Answer, ClientCall
from sundog.daemon.operations._owner_report import await_owner_report
from sundog.daemon.status.cluster_status import UnknownGroup
from sundog.daemon.status.maintenance import list_stopped_resources
from sundog.daemon.status.resource_settings import group_at_owner, public_settings
from sundog.errors import NotPermitted
from sundog.messages import join, msg

#: The time that the owner's reply may take in addition to the requested wait.
FORWARDING_MARGIN_S = 25.0
_STOPPED_STATES = ("disabled", "offline", "maintenance", "unproven")


async def list_resources(call: ClientCall, group: str) -> Answer:
    daemon = call.daemon
    groups = [_require_group(daemon, group)] if group else list(daemon.rollout.cluster.groups.values())
    local = daemon.status()["groups"]
    owners = {
        configured.name: local[configured.name]["owner"]
        for configured in groups
        if local[configured.name]["state"] != OFFLINE
    }
    others = {owner for owner in owners.values() if owner is not None} - {daemon.name}
    replies = await daemon.peers.ask_all({"op": "status"}, nodes=others.intersection(daemon.peers.up()))
    reported = {node: reply["status"]["groups"] for node, reply in replies.items() if reply.get("ok")}
    unreached = {node: replies.get(node, {}).get("error", msg("it is down")) for node in sorted(others - set(reported))}
    rows: list[Answer] = []
    for configured in groups:
        owner = owners.get(configured.name)
        group_status = (
            reported.get(owner, {}).get(configured.name, {}) if owner and owner in others else local[configured.name]
        )
        service = local[configured.name]["service"]
        placed = group_at_owner(daemon.rollout.cluster, daemon.node.ledger, configured.name)
        rows += [{**row, "service": service} for row in _resource_rows(daemon, placed, owner, group_status)]
    return {"ok": True, "resources": rows, "unreached": unreached}


def _resource_rows(daemon: Daemon, group: Group, owner: str | None, group_status: Mapping[str, Any]) -> list[Answer]:
    """Return a row for each resource of the group, from its owner's status.

    That is empty if the owner did not respond.
    """
    entries = daemon.node.ledger.maintenance
    rows = []
    group_is_suspended = maintenance.find_suspension(entries, group.name) is not None
    suspended = maintenance.suspended_parts(entries, group.name)
    stopped = list_stopped_resources(daemon.node.ledger, group)
    optional = list_optional_resources(group)
    for resource in group.resources:
        check = group_status.get("watch", {}).get(resource.name, {}) if owner else {}
        state = group_status.get("resources", {}).get(resource.name, "unknown")
        if state in _STOPPED_STATES and check.get("state") == GOOD:
            check = {}  # That result is from before the stop.
        rows.append(
            {
                "group": group.name,
                "resource": resource.name,
                "type": resource.type,
                "settings": public_settings(resource),
                "needs": list(resource.needs),
                "node": owner,
                "state": state,
                "health": check.get("state"),
                "said": check.get("said", ""),
                "suspended": group_is_suspended or resource.name in suspended,
                "can_stop": resource.name in optional,
                **({"stopped": stopped[resource.name]} if resource.name in stopped else {}),
            }
        )
    return rows


async def preview_restart(call: ClientCall, group: str, resource: str, here: bool) -> Answer:
    daemon = call.daemon
    whole = _require_group(daemon, group)
    if not resource:
        await target_checks.check_before_request(daemon, "restart", group, "")
        preview = await group_request_preview.preview_request(daemon, whole, "restart", "")
        return {"ok": True, "outage": preview["refusal"] if preview["needs_consent"] else None}
    owner = _owner_for_restart(daemon, group, resource)
    if owner != daemon.name and not here:
        request = {"op": "preview-restart", "group": group, "resource": resource, "here": True}
        return await daemon.peers.ask(owner, request, FORWARDING_MARGIN_S)
    affected = _affected_part(daemon.node.ledger.groups[group].without_stopped(whole), resource)
    refusal = await daemon.readiness.of_owner.find_restart_refusal(
        whole, [restarted.name for restarted in affected.resources]
    )
    return {"ok": True, "outage": refusal.what if refusal and refusal.code == codes.OUTAGE_FORESEEN else None}


async def restart_resource(
    call: ClientCall, group: str, resource: str, wait_s: int, here: bool, by: str, accept_outage: bool = False
) -> Answer:
    daemon = call.daemon
    if not 0 <= wait_s <= MAX_RESTART_WAIT_S:
        raise BadRequest(msg("wait_s must be from 0 to {max_restart_wait_s}", max_restart_wait_s=MAX_RESTART_WAIT_S))
    owner = _owner_for_restart(daemon, group, resource)
    if owner != daemon.name and not here:
        fields = {"group": group, "resource": resource, "wait_s": wait_s, "by": by, "accept_outage": accept_outage}
        reply = await _forward(daemon, owner, {"op": "resource-restart", "here": True, **fields})
        if wait_s:
            await await_owner_report(call, owner, group)
        return reply
    _require_idle_here(daemon, group, resource)
    affected = _affected_part(daemon.node.ledger.groups[group].without_stopped(_require_group(daemon, group)), resource)
    _refuse_pool_in_use(daemon, affected)
    whole = _require_group(daemon, group)
    names = [member.name for member in affected.resources]
    await daemon.stray_survey.refuse_copies(whole, names)
    if refusal := await daemon.readiness.of_owner.find_restart_refusal(whole, names, accept_outage):
        raise refusal
    blockers = await group_request_preview.local_blockers(daemon, affected)
    if blockers:
        raise NotPermitted(
            msg(
                "{group}.{resource} may be in use, and was not restarted: {blockers}",
                group=group,
                resource=resource,
                blockers=join("; ", blockers),
            ),
            msg("try again when that cause is gone"),
        )
    _require_idle_here(daemon, group, resource)  # The search for blocking processes has taken time.
    call.log_request(by, msg("restart resource {group}.{resource}", group=group, resource=resource), group, resource)
    epoch = daemon.node.ledger.groups[group].epoch
    ended = daemon.requested_restarts.begin(group, epoch, resource, msg("requested by an operator"))
    return await _await_result(daemon, ended, affected, wait_s)


def _refuse_pool_in_use(daemon: Daemon, affected: Group) -> None:
    """Only the stop of a whole group waits for the replicated groups on its pool."""
    users = [name for name in _require_group(daemon, affected.name).pool_users if name in daemon.group_runner.active()]
    if users and affected.pools:
        raise NotPermitted(
            msg("group {user_group} runs on the pool of group {affected}", user_group=users[0], affected=affected.name),
            f"sundog group offline {users[0]}",
        )


async def _await_result(daemon: Daemon, ended: "asyncio.Future[str]", affected: Group, wait_s: int) -> Answer:
    if wait_s:
        await asyncio.wait([ended], timeout=wait_s)
    failure = ended.result() if ended.done() else ""
    if not ended.done():
        result = "running"
    elif failure:
        result = "failed"
    else:
        result = "done"
    return {
        "ok": True,
        "node": daemon.name,
        "resources": [member.name for member in affected.resources],
        "result": result,
        "reason": failure,
    }


def _require_group(daemon: Daemon, name: str) -> Group:
    group = daemon.rollout.cluster.groups.get(name)
    if group is None:
        raise UnknownGroup(msg("there is no group {group}", group=quoted(name)), msg("see 'sundog group list'"))
    return group


def _affected_part(group: Group, resource: str) -> Group:
    """Return the group with only this resource and its dependents."""
    names = with_dependents(group, resource)
    return replace(group, resources=tuple(member for member in group.resources if member.name in names))


def require_resource(daemon: Daemon, group: str, resource: str) -> Group:
    """Return the group. Raises SundogError unless it has the resource."""
    configured = _require_group(daemon, group)
    if all(member.name != resource for member in configured.resources):
        raise BadRequest(
            msg("group {group} has no resource {resource}", group=group, resource=quoted(resource)),
            msg("see 'sundog resource list {group}'", group=group),
        )
    return configured


def _owner_for_restart(daemon: Daemon, group: str, resource: str) -> str:
    """Return the node that runs the resource. Raises SundogError if the ledger forbids a restart."""
    configured = require_resource(daemon, group, resource)
    ledger = daemon.node.ledger
    if not daemon.node.leader:
        raise NotPermitted(
            msg("{node} has no quorum, so the resource could not start again", node=daemon.name),
            msg("see 'sundog quorum status'"),
        )
    entry = ledger.groups.get(group, GroupEntry())
    if entry.state != ONLINE or not entry.owner:
        raise NotPermitted(
            msg("group {group} is {state}, not online", group=group, state=describe_group_state(entry.state)),
            msg("see 'sundog explain {group}'", group=group),
        )
    if refusal := permits.stop_refusal(entry, configured, resource):
        raise NotPermitted(refusal, f"sundog resource start {group}.{entry.find_stopped(configured)[resource]}")
    if maintenance.find_suspension(ledger.maintenance, group) is not None:
        raise NotPermitted(
            msg("group {group} is suspended", group=group),
            msg("see 'sundog status {group}', and resume it first", group=group),
        )
    suspended = sorted(
        with_dependents(configured, resource).intersection(maintenance.suspended_parts(ledger.maintenance, group))
    )
    if suspended:
        raise NotPermitted(
            msg("the restart would stop {group}.{suspended}, which is suspended", group=group, suspended=suspended[0]),
            msg("first run 'sundog resource resume {group}.{suspended}'", group=group, suspended=suspended[0]),
        )
    return entry.owner


def _require_idle_here(daemon: Daemon, group: str, resource: str) -> None:
    """Raise SundogError unless the group is online on this node, with no start or stop in progress."""
    owner = _owner_for_restart(daemon, group, resource)
    remedy = msg("see 'sundog status {group}', then repeat the command", group=group)
    if owner != daemon.name or daemon.is_shutting_down:
        raise NotPermitted(msg("group {group} is leaving {node}", group=group, node=daemon.name), remedy)
    snapshot = daemon.group_runner.snapshots.latest.get(group)
    is_settled = snapshot is not None and snapshot.phase == ACTIVE and resource not in snapshot.late_starts
    if not is_settled or daemon.requested_restarts.is_restarting(group):
        raise NotPermitted(msg("a resource of group {group} is starting or stopping", group=group), remedy)


async def _forward(daemon: Daemon, owner: str, request: Answer) -> Answer:
    return await daemon.peers.ask(owner, request, within_s=request["wait_s"] + FORWARDING_MARGIN_S)


HANDLERS = {"resources": list_resources, "resource-restart": restart_resource, "preview-restart": preview_restart}
