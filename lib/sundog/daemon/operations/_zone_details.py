"""Operations that tell about one zone, and nothing about its neighbours: its usage, administrators and incidents."""

import asyncio
import os
from collections.abc import Callable
from functools import partial
from typing import TypeVar

from sundog import platforms, runtime
from sundog.control.rights import derive_rights, list_zone_authorisations
from sundog.core.ledger.ledger import NEW_ENTRY, ONLINE
from sundog.daemon.operations import Answer, ClientCall
from sundog.daemon.operations._zone_edits import find_zone
from sundog.daemon.operations.history import check_range
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.system.run import run

#: For how long all clients share one measurement.
COUNTERS_VALID_S = 2.0
SPACE_VALID_S = 15.0
_WAIT_S = 4.0
_PEER_TIMEOUT_S = 8.0

Result = TypeVar("Result")


async def report_usage(call: ClientCall, group: str, zone: str, here: bool) -> Answer:
    daemon = call.daemon
    find_zone(call, group, zone)
    entry = daemon.node.ledger.groups.get(group, NEW_ENTRY)
    # A command that reads a pool could keep it busy while it is exported.
    owner = entry.owner if entry.state == ONLINE else None
    reply: Answer = {"ok": True, "node": owner, "time": runtime.current().time(), "errors": []}
    if owner == daemon.name:
        return {**reply, **await _measure(call, zone)}
    if here or owner is None or owner not in daemon.peers.up():
        return reply
    request = {"op": "zone-usage", "group": group, "zone": zone, "here": True}
    return await daemon.peers.ask(owner, request, _PEER_TIMEOUT_S)


async def _measure(call: ClientCall, zone: str) -> Answer:
    from sundog.solaris.zone import _usage  # imported late: most coordinators never need it

    errors: list[str] = []

    async def sample(key: str, valid_s: float, measure: Callable[[], Result]) -> Result | None:
        try:
            return await call.daemon.samples.read(key, valid_s, _WAIT_S, measure)
        except TimeoutError:
            errors.append(msg("{node} has not finished its measurement", node=call.daemon.name))
        except (OSError, ValueError, SundogError):  # the command's output may name other zones
            errors.append(msg("a measurement has failed on {node}, and is tried again later", node=call.daemon.name))
        return None

    counters, space = await asyncio.gather(
        sample("zones", COUNTERS_VALID_S, partial(_usage.read_counters, run)),
        sample(f"space of {zone}", SPACE_VALID_S, partial(_usage.read_space, run, zone)),
    )
    measured: Answer = {"errors": list(dict.fromkeys(errors))}
    if counters and zone in counters:
        measured["counters"] = counters[zone]._asdict()
    if space:
        measured["space"] = space._asdict()
    return measured


async def list_administrators(call: ClientCall, group: str, zone: str, here: bool) -> Answer:
    daemon = call.daemon
    find_zone(call, group, zone)
    request = {"op": "zone-administrators", "group": group, "zone": zone, "here": True}
    granted, replies = await asyncio.gather(
        in_thread(daemon.loop, platforms.current().accounts.list_granted),
        daemon.peers.ask_all(request, [] if here else daemon.peers.up(), _PEER_TIMEOUT_S),
    )
    zones = {group: call.control.zones_by_group().get(group, [])}
    local = []
    for user, (held, _) in sorted(granted.items()):
        rights = derive_rights(held, zones)
        if group in rights.groups or (group, zone) in rights.zones:
            local.append({"user": user, "is_delegated": any(name in held for name in list_zone_authorisations(zone))})
    hosts = {node: reply["hosts"][node] for node, reply in replies.items() if reply["ok"]}
    missing = {node: reply["error"] for node, reply in replies.items() if not reply["ok"]}
    return {"ok": True, "hosts": dict(sorted({**hosts, daemon.name: local}.items())), "missing": missing}


async def list_incidents(call: ClientCall, group: str, zone: str, lines: int) -> Answer:
    daemon = call.daemon
    check_range("lines", lines, 1, 1000)
    definition, _ = find_zone(call, group, zone)
    await daemon.history_sync.catch_up()
    incidents = await daemon.child_runner.call(
        "sundog.incident._zone_view:read_incidents",
        folder=os.path.dirname(daemon.journal.path),
        group=group,
        part_times=(await daemon.rollout.read_part_times()).date_visible_parts(definition, [zone]),
        lines=lines,
    )
    return {"ok": True, **incidents}


HANDLERS = {"zone-usage": report_usage, "zone-administrators": list_administrators, "zone-incidents": list_incidents}
