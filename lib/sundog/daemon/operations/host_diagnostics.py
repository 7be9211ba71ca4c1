"""Operations that examine hosts, for an operator who has no shell there."""

import asyncio
import os

from sundog import platforms
from sundog.control.replies.nodes import NodeUsage
from sundog.daemon.operations import Answer, ClientCall
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.system.run import run

TIMEOUT_S = 300.0
_TRANSFER_TIMEOUT_S = 30.0
_USAGE_TIMEOUT_S = 6.0


async def check_host(call: ClientCall, node: str) -> Answer:
    if node not in ("", call.daemon.name):
        return await _forward(call, node)
    return {"ok": True, **await call.daemon.child_runner.call("sundog.support.host_check:of_this_host", TIMEOUT_S)}


async def collect_bundle(call: ClientCall, node: str, anonymous: bool, by: str) -> Answer:
    if node not in ("", call.daemon.name):
        return await _forward(call, node)
    call.log_request(by, msg("collect the logs of {node}", node=call.daemon.name))
    return {
        "ok": True,
        **await call.daemon.child_runner.call(
            "sundog.support.bundle:for_download", TIMEOUT_S, control=call.control.path, anonymous=anonymous
        ),
    }


async def _get_usage(call: ClientCall, here: bool) -> Answer:
    """Measure on request, so that neither a timer nor the heartbeat pays for figures that are rarely read."""
    daemon = call.daemon

    async def measure() -> Answer:
        try:
            return {daemon.name: await asyncio.wait_for(in_thread(daemon.loop, _read_usage), _USAGE_TIMEOUT_S)}
        except (TimeoutError, OSError, SundogError):
            return {}

    others = daemon.peers.ask_all(
        {"op": "node-usage", "here": True}, [] if here else daemon.peers.up(), _USAGE_TIMEOUT_S
    )
    usage, replies = await asyncio.gather(measure(), others)
    for reply in replies.values():
        usage.update(reply.get("usage", {}))
    return {"ok": True, "usage": usage}


def _read_usage() -> NodeUsage:
    host = platforms.current().host_activity
    total, available = host.read_memory(run) or (None, None)
    disk = os.statvfs("/")
    return {
        "cpus": os.cpu_count() or 1,
        "load": [round(average, 2) for average in os.getloadavg()],
        "memory_bytes": total,
        "memory_available_bytes": available,
        "disk_bytes": disk.f_blocks * disk.f_frsize,
        "disk_available_bytes": disk.f_bavail * disk.f_frsize,
        "os_release": host.read_os_release(run),
    }


async def _forward(call: ClientCall, node: str) -> Answer:
    return await call.daemon.peers.ask(node, {**call.params, "op": call.name}, TIMEOUT_S + _TRANSFER_TIMEOUT_S)


HANDLERS = {"check-host": check_host, "collect": collect_bundle, "node-usage": _get_usage}
