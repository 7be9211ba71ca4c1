"""Waits until the owners know of a suspension, because the operator may stop a server as soon as it is confirmed."""

import asyncio

from sundog import polling
from sundog.control.maintenance_scope import is_about
from sundog.control.replies.status import MaintenanceEntry
from sundog.core.ledger import maintenance
from sundog.daemon.components import Daemon

#: An owner receives a new ledger at the latest with the reply to its next heartbeat.
_MAX_HEARTBEATS = 3
_REPLY_TIMEOUT_S = 3.0
_POLL_S = 0.05


async def await_owners(daemon: Daemon, group: str) -> None:
    """Wait until the owners show the suspension in their status. Do not wait for an owner that does not respond.

    `group` is a group, GROUP.NAME, or empty for all groups.
    """
    key = maintenance.record_key(group)
    name = group.partition(".")[0]
    deadline = daemon.loop.time() + _MAX_HEARTBEATS * daemon.cluster.timing.beat_s
    await polling.wait_until_async(
        lambda: key in daemon.node.ledger.maintenance, deadline - daemon.loop.time(), _POLL_S
    )
    owners = {entry.owner for item, entry in daemon.node.ledger.groups.items() if not group or item == name}
    waiting = [node for node in daemon.peers.up() if node in owners]
    while waiting and daemon.loop.time() < deadline:
        replies = await daemon.peers.ask_all({"op": "status"}, waiting, _REPLY_TIMEOUT_S)
        waiting = [
            node
            for node, reply in replies.items()
            if reply.get("ok") and all(not _is_row_of(item, key) for item in reply["status"].get("maintenance", ()))
        ]
        if waiting:
            await asyncio.sleep(_POLL_S)


def _is_row_of(row: MaintenanceEntry, key: str) -> bool:
    """Return whether a row of a node's `maintenance` is this suspension."""
    return is_about(row, **maintenance.parse_key(key))
