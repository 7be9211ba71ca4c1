"""Operations that methods and monitord use.

The field `fmri` is the host's name of the method's unit, on every platform.
"""

import asyncio
from typing import Any

from sundog.core.messages import check_result
from sundog.daemon.operations import Answer, ClientCall
from sundog.health.evidence import StartError
from sundog.messages import msg
from sundog.system._known_secrets import find_quotations, remove_known_from_quotations
from sundog.system._secret_scope import SecretScope, secrets_of


async def grant_permit(call: ClientCall, group: str, resource: str) -> Answer:
    reply = await call.daemon.permit(group, resource)
    if reply["ok"]:
        call.wants_ids = False  # Only a refusal is shown, and restoring messages would delay the start.
    variables = call.daemon.group_runner.command_variables(group, resource, "start") if reply["ok"] else {}
    return {**reply, "variables": variables} if variables else reply


async def get_stop_variables(call: ClientCall, group: str, resource: str) -> Answer:
    return {"ok": True, "variables": await call.daemon.group_runner.stop_variables(group, resource)}


async def list_running_dependents(call: ClientCall, fmri: str, group: str) -> Answer:
    running = list(await call.daemon.group_runner.stop_waits_for(call.daemon.group_runner.find_unit(fmri), group))
    if not running:
        await call.daemon.record_devices(group, fmri)
    return {"ok": True, "running": running}


async def receive_outcome(
    call: ClientCall,
    fmri: str,
    group: str,
    method: str,
    ok: bool,
    error: str,
    remedy: str,
    refused: bool,
    known: dict[str, str],
) -> Answer:
    if known:
        call.daemon.record_identities(group, known)
    if ok and method == "start":
        await call.daemon.record_devices(group, fmri)
    if any(find_quotations(error)):  # A method has not seen the values that were replaced before it began.
        with _find_secret_scope(call, group, fmri):
            error = remove_known_from_quotations(error)
    if method == "start" and error and not refused:
        resource = call.daemon.group_runner.find_unit(fmri).resource
        call.daemon.service_verdicts.record_start_error(group, resource, StartError(error, remedy))
    may_retry = call.daemon.record_outcome(
        fmri,
        group,
        method,
        ok,
        msg("{error}; {remedy}", error=error, remedy=remedy) if error and remedy else error,
        refused,
    )
    return {"ok": True, **({"again": False} if may_retry is False else {})}


def _find_secret_scope(call: ClientCall, group: str, fmri: str) -> SecretScope:
    configured = call.daemon.rollout.cluster.groups.get(group)
    unit = call.daemon.group_runner.find_unit(fmri)
    for resource in configured.resources if configured else ():
        if resource.unit(group) == unit:
            return secrets_of(resource.type, resource.params)
    return SecretScope()


async def stream_health_checks(call: ClientCall) -> None:
    """Send monitord the health checks that it must run, now and at every change."""
    changed = asyncio.Event()
    with call.daemon.health_tracker.subscribe(changed):
        while True:
            changed.clear()
            await call.send_reply({"ok": True, "watched": call.daemon.health_tracker.check_list()})
            await call.await_while_connected(changed.wait())


def _add_delay(call: ClientCall, failing_s: float, clock: float) -> float:
    """Return `failing_s` as of now. The request may have waited for a stalled coordinator."""
    delay_s = call.control.loop.time() - clock if clock else 0.0
    return max(failing_s, 0) + max(delay_s, 0)


async def receive_check_result(
    call: ClientCall, group: str, epoch: int, resource: str, failing_s: float, clock: float = 0, **fields: Any
) -> Answer:
    call.daemon.health_tracker.good_at[group, resource] = call.control.loop.time() - _add_delay(call, failing_s, clock)
    call.daemon.health_tracker.record_result(group, epoch, resource, check_result.from_request(fields))
    return {"ok": True}


async def receive_check_evidence(
    call: ClientCall,
    group: str,
    epoch: int,
    resource: str,
    bad: bool,
    has_passed: bool,
    failing_s: float,
    message: str = "",
    clock: float = 0,
) -> Answer:
    failing_s = _add_delay(call, failing_s, clock)
    call.daemon.health_tracker.record_evidence(group, epoch, resource, bad, has_passed, failing_s, message)
    return {"ok": True}


async def handle_network_change(call: ClientCall) -> Answer:
    """Handle monitord's report that an address has gone or that a datalink has changed."""
    call.daemon.network_watch.read_links_soon()
    call.daemon.network_changed()
    return {"ok": True}


HANDLERS = {
    "permit": grant_permit,
    "stop-variables": get_stop_variables,
    "dependents": list_running_dependents,
    "outcome": receive_outcome,
    "watched": stream_health_checks,
    "found": receive_check_result,
    "check-evidence": receive_check_evidence,
    "network": handle_network_change,
}
