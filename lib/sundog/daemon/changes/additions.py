"""Waits for resources that were added to running groups, or restarted in them. Only their owners know how they fare."""

import asyncio
from typing import Mapping

from sundog.config import time_limits
from sundog.daemon.changes.impact import owner
from sundog.daemon.loop import Daemon

WITHIN_S = 300.0
_LOOK_S = 0.5
#: A look costs each owner a TLS handshake and a whole status, while it is busy with the starts.
_MORE_FOR_A_GROUP_S = 0.02
_SLOWEST_S = 3.0


async def unstarted(
    daemon: Daemon, added: Mapping[str, list[str]], failures: Mapping[str, set[tuple[str, int]]]
) -> dict[str, str]:
    """By group, why one of these resources has not started. A group that is stopped meanwhile is left out.

    `failures`: by group, those that it had before the change. Recovery may move it before its owner is asked.
    """
    within_s = WITHIN_S + time_limits.in_turn_s(daemon.settlement.cluster, added)
    failed = {}
    waiting = dict(added)
    until = daemon.loop.time() + within_s
    while waiting and daemon.loop.time() < until:
        await asyncio.sleep(min(_LOOK_S + _MORE_FOR_A_GROUP_S * len(waiting), _SLOWEST_S))
        owners = {name: owner(daemon.node.ledger, name) or "" for name in waiting}
        answers = await daemon.peers.ask_all({"op": "status"}, sorted({*owners.values()} - {"", daemon.name}))
        for name, node in owners.items():
            states = (
                daemon.execution.states(name)
                if node == daemon.name
                else answers.get(node, {}).get("status", {}).get("groups", {}).get(name, {}).get("resources", {})
            )
            broken = [one for one in waiting[name] if states.get(one) == "maintenance"]
            for one in daemon.node.ledger.groups[name].failures:
                if (one.node, one.count) not in failures[name]:
                    failed[name] = f"failed on {one.node}: {one.reason}"
            if broken:
                failed[name] = f"it runs on {node} without {', '.join(broken)}, which does not start"
            if name in failed or not node or all(states.get(one) == "online" for one in waiting[name]):
                del waiting[name]
    return {
        **failed,
        **{name: f"{', '.join(names)} has not started within {within_s:g} s" for name, names in waiting.items()},
    }
