"""Operations that SMF methods and monitord use."""

import asyncio
from typing import Any

from sundog.core.ledger import check_result
from sundog.daemon.operations import Answer, Call


async def permit(call: Call, group: str, resource: str) -> Answer:
    return await call.daemon.permit(group, resource)


async def dependents(call: Call, fmri: str, group: str) -> Answer:
    running = list(await call.daemon.execution.stop_waits_for(fmri, group))
    if not running:
        await call.daemon.record_devices(group, fmri)
    return {"ok": True, "running": running}


async def outcome(
    call: Call,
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
        call.daemon.identified(group, known)
    if ok and method == "start":
        await call.daemon.record_devices(group, fmri)
    may_retry = call.daemon.outcome(
        fmri, group, method, ok, f"{error}; {remedy}" if error and remedy else error, refused
    )
    return {"ok": True, **({"again": False} if may_retry is False else {})}


async def watched(call: Call) -> None:
    """Send monitord the health checks that it must run, now and at every change."""
    changed = asyncio.Event()
    with call.daemon.watched.by(changed):
        while True:
            changed.clear()
            await call.say({"ok": True, "watched": call.daemon.watched.wanted()})
            await call.unless_gone(changed.wait())


async def found(call: Call, group: str, epoch: int, resource: str, failing_s: float, **fields: Any) -> Answer:
    call.daemon.watched.good_at[group, resource] = call.control.loop.time() - max(failing_s, 0)
    call.daemon.watched.found(group, epoch, resource, check_result.from_request(fields))
    return {"ok": True}


async def network(call: Call) -> Answer:
    """Handle monitord's report that an address has gone or that a datalink has changed."""
    call.daemon.network_changed()
    return {"ok": True}


HANDLERS = {
    "permit": permit,
    "dependents": dependents,
    "outcome": outcome,
    "watched": watched,
    "found": found,
    "network": network,
}
