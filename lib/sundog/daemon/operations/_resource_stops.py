"""The operation that stops or starts one resource: it changes the ledger's record, and then waits for the owner."""

import asyncio
from collections.abc import Collection
from contextlib import suppress

from sundog import polling, runtime
from sundog.config.model import Group
from sundog.control.operation_table import MAX_RESTART_WAIT_S, BadRequest
from sundog.core.lead._resource_stops import find_refusal
from sundog.core.ledger._resource_stops import StopRecord, find_stop_origins
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE, GroupEntry
from sundog.core.messages.requests import SwitchResource
from sundog.daemon.components import Daemon
from sundog.daemon.groups._phases import ACTIVE, IDLE
from sundog.daemon.groups.state_machine_types import stop_order, with_dependents
from sundog.daemon.operations import Answer, ClientCall, one_line
from sundog.daemon.operations._owner_report import await_owner_report
from sundog.daemon.operations.resource_list_and_restart import FORWARDING_MARGIN_S, require_resource
from sundog.daemon.request_labels import describe_request
from sundog.daemon.strays.stop_confirmation import GRACE_S
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.peer_requests import Unreachable
from sundog.resource._callers.observation import Presence
from sundog.system import host_speed
from sundog.units import RUNNING, STOPPED, UnitStatus

_POLL_S = 0.05
_OBSERVE_S = 0.5
#: After this time the start is requested, and waits on the owner for the rest of that stop.
_COPY_STOP_S = 5


async def preview_switch(call: ClientCall, request: str, group: str, resource: str) -> Answer:
    configured = require_resource(call.daemon, group, resource)
    is_stop = request == "stop"
    refusal = find_refusal(configured, resource, is_stop, call.daemon.node.ledger)
    if refusal is not None:
        raise refusal
    entry = _find_entry(call.daemon, group)
    return {
        "ok": True,
        "node": None if entry.state == OFFLINE else entry.owner,
        "resources": _list_switched(configured, entry, resource, is_stop),
        "result": "planned",
        "reason": "",
        "changed": is_stop != (resource in entry.list_stop_records()),
    }


async def switch_resource(
    call: ClientCall,
    request: str,
    group: str,
    resource: str,
    wait_s: int,
    here: bool,
    by: str,
    reason: str = "",
    is_recorded: bool = False,
    is_repeated: bool = False,
) -> Answer:
    """Stop or start a resource.

    With `is_recorded`, another node has changed the ledger, and this one only waits. `is_repeated` then means that the
    ledger already had that record.
    """
    daemon = call.daemon
    if not 0 <= wait_s <= MAX_RESTART_WAIT_S:
        raise BadRequest(msg("wait_s must be from 0 to {max_restart_wait_s}", max_restart_wait_s=MAX_RESTART_WAIT_S))
    is_stop = request == "stop"
    reply: Answer = {"ok": True, "resources": [resource], "reason": ""}
    require_resource(daemon, group, resource)
    if not is_recorded:
        await daemon.resource_stops.catch_up(group)
        if not is_stop:
            await daemon.stray_survey.check_all(group)  # an operator may have started it elsewhere meanwhile
        reply = await preview_switch(call, request, group, resource)
        is_repeated = not reply["changed"]
        if not is_stop and reply["changed"]:
            await _stop_copies(call, group, resource, reply["resources"])
        action = msg("{request} resource {group}.{resource}")
        text = action.format(request=describe_request(request), group=group, resource=resource)
        call.log_request(by, text, group, resource)
        record = StopRecord(one_line(reason), one_line(by) or call.caller.user, int(runtime.current().time()))
        await daemon.request(SwitchResource(group, resource, is_stop, record, call.caller.rights.manage))
    await polling.wait_until_async(
        lambda: (resource in _find_entry(daemon, group).list_stop_records()) == is_stop,
        daemon.cluster.timing.timeout_s,
        host_speed.scale(_POLL_S),
    )
    entry = _find_entry(daemon, group)
    if entry.state == OFFLINE or not entry.owner:
        return {**reply, "node": None, "result": "done"}
    if entry.owner == daemon.name or is_recorded or here:
        if is_stop:
            return {**reply, **await _await_stop(daemon, group, resource, wait_s, is_repeated)}
        return {**reply, **await _await_result(daemon, group, resource, False, wait_s)}
    try:
        forwarded = {**call.params, "op": call.name, "here": True, "is_recorded": True, "is_repeated": is_repeated}
        result = await daemon.peers.ask(entry.owner, forwarded, wait_s + FORWARDING_MARGIN_S)
    except Unreachable as error:
        return {**reply, "result": "running", "reason": error.what}
    if wait_s:
        await await_owner_report(call, entry.owner, group)
    return {**reply, "node": result["node"], "result": result["result"], "reason": result["reason"]}


async def _stop_copies(call: ClientCall, group: str, resource: str, names: Collection[str]) -> None:
    """Repeat the stop before a start if a command may have been run by hand meanwhile. No start adopts its server."""
    daemon = call.daemon
    entry = _find_entry(daemon, group)
    resources = [item for item in require_resource(daemon, group, resource).resources if item.name in names]
    if entry.state != ONLINE or not any(getattr(item.params, "stop", None) for item in resources):
        return
    if entry.owner == daemon.name:
        await _await_stop(daemon, group, resource, _COPY_STOP_S, is_repeated=True)
        return
    fields = {"request": "stop", "wait_s": _COPY_STOP_S, "here": True, "is_recorded": True, "is_repeated": True}
    with suppress(SundogError):
        request = {**call.params, "op": call.name, **fields}
        await daemon.peers.ask(entry.owner or "", request, _COPY_STOP_S + GRACE_S + 1)


def _find_entry(daemon: Daemon, group: str) -> GroupEntry:
    return daemon.node.ledger.groups.get(group, NEW_ENTRY)


def _list_switched(group: Group, entry: GroupEntry, resource: str, is_stop: bool) -> list[str]:
    """Return the resource and the dependents that stop or start with it, in that order."""
    off = find_stop_origins(group, entry.list_stop_records().keys() - {resource})
    names = (with_dependents(group, resource) - off.keys()) | {resource}
    return [name for name in stop_order(group)[:: 1 if is_stop else -1] if name in names]


async def _await_stop(daemon: Daemon, group: str, resource: str, wait_s: int, is_repeated: bool) -> Answer:
    """Wait for the stop, and check it. An operator may have started a copy outside a unit that was down already."""
    configured = daemon.group_runner.snapshots.require(group).group
    names = with_dependents(configured, resource)
    if is_repeated:
        daemon.group_runner.repeat_stops(group, names)
    result = await _await_result(daemon, group, resource, True, wait_s)
    if result["result"] != "done" or not (active := await _describe_active(daemon, configured, names)):
        return result
    if not is_repeated:
        return await _await_stop(daemon, group, resource, wait_s, True)
    return {**result, "result": "failed", "reason": active}


async def _describe_active(daemon: Daemon, group: Group, names: Collection[str]) -> str:
    """Return what stays active of these resources, or "". A server may respond for a moment after its stop."""
    active = ""
    async for _ in polling.attempts_async(host_speed.scale(GRACE_S), host_speed.scale(_OBSERVE_S)):
        active = ""
        for name in sorted(names):
            observation = await daemon.resource_stops.observe(group, name)
            if observation.presence is Presence.ACTIVE:
                active = msg("{name} is still active: {detail}", name=name, detail=observation.detail)
        if not active:
            break
    return active


async def _await_result(daemon: Daemon, group: str, resource: str, is_stop: bool, wait_s: int) -> Answer:
    snapshot = daemon.group_runner.snapshots.latest.get(group)
    is_held = snapshot is not None and snapshot.is_down_suspended(resource) and resource not in snapshot.absent
    if is_held and not is_stop and not daemon.requested_restarts.is_restarting(group):
        # It has no record, but has stopped during its suspension, so nothing else would start it.
        daemon.start_task(_start_suspended(daemon, group, resource))
        await asyncio.sleep(0)
    async for _ in polling.attempts_async(wait_s, host_speed.scale(_POLL_S)):
        failure = _find_failure(daemon, group, resource, is_stop)
        if failure is not None:
            return {"node": daemon.name, "result": "failed" if failure else "done", "reason": failure}
    return {"node": daemon.name, "result": "running", "reason": ""}


async def _start_suspended(daemon: Daemon, group: str, resource: str) -> None:
    if not await daemon.requested_restarts.begin_start(group, _find_entry(daemon, group).epoch, resource):
        # Otherwise the end of the suspension would start a recovery before the first health check.
        daemon.health_tracker.record_started_again(group, resource)


def _find_failure(daemon: Daemon, group: str, resource: str, is_stop: bool) -> str | None:
    """Return why the stop or start has failed on this node, "" if it has succeeded, or None while it is under way."""
    snapshot = daemon.group_runner.snapshots.latest.get(group)
    entry = _find_entry(daemon, group)
    if snapshot is None or (snapshot.phase == IDLE and not entry.is_assigned_to(daemon.name, daemon.boot.boot_id)):
        return "" if is_stop else msg("its group is no longer online on this node")
    if (resource in snapshot.off) != is_stop:
        return msg("a later request has replaced this one")
    names = with_dependents(snapshot.group, resource) - (set() if is_stop else snapshot.off)
    units = [unit for unit, name in snapshot.names.items() if name in names]
    errors = snapshot.stop_failures if is_stop else {**snapshot.withheld, **snapshot.failures}
    is_busy = any(snapshot.find_phase(name) != ACTIVE for name in names) or not names.isdisjoint(snapshot.resuming)
    if is_busy:
        return None
    for name in sorted(names.intersection(errors)):
        return errors[name]
    wanted = UnitStatus(STOPPED if is_stop else RUNNING)
    is_settled = not is_stop or snapshot.left_disabled.issuperset(units)
    return "" if is_settled and all(snapshot.states.get(unit) == wanted for unit in units) else None


HANDLERS = {"resource-switch": switch_resource, "preview-switch": preview_switch}
