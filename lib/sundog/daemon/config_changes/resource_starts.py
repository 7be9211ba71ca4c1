"""Waits for resources that a change adds to running groups, or restarts in them.

Only their owners know their states.
"""

import asyncio
from collections.abc import Mapping
from typing import Protocol

from sundog.config import start_stop_timeouts
from sundog.daemon.config.rollout import ConfigRollout
from sundog.daemon.config_changes.impact import owner
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.groups.execution import GroupRunner
from sundog.messages import msg
from sundog.peer_requests import PeerClient
from sundog.system import host_speed

START_TIMEOUT_S = 300.0
_POLL_S = 0.5
#: Each poll costs every owner a TLS handshake and a full status, while it is busy with the starts.
_POLL_PER_GROUP_S = 0.02
_MAX_POLL_S = 3.0


class ResourceStartContext(Coordinator, Protocol):
    group_runner: GroupRunner
    peers: PeerClient
    rollout: ConfigRollout


async def wait_for_resources(
    daemon: ResourceStartContext, added: Mapping[str, list[str]], failures: Mapping[str, set[tuple[str, int]]]
) -> dict[str, str]:
    """Wait for the resources in `added`. Return, by group, why one of them has not started.

    A group that is stopped in the meantime is left out. `failures` has each group's failures from before the change. A
    new failure counts as a failed start, because recovery may move the group before its owner is polled.
    """
    timeout_s = host_speed.scale(START_TIMEOUT_S) + start_stop_timeouts.ordered_restart_s(daemon.rollout.cluster, added)
    failed = {}
    waiting = dict(added)
    until = daemon.loop.time() + timeout_s
    while waiting and daemon.loop.time() < until:
        await asyncio.sleep(host_speed.scale(min(_POLL_S + _POLL_PER_GROUP_S * len(waiting), _MAX_POLL_S)))
        owners = {name: owner(daemon.node.ledger, name) or "" for name in waiting}
        replies = await daemon.peers.ask_all({"op": "status"}, sorted({*owners.values()} - {"", daemon.name}))
        for name, node in owners.items():
            states = (
                daemon.group_runner.states(name)
                if node == daemon.name
                else replies.get(node, {}).get("status", {}).get("groups", {}).get(name, {}).get("resources", {})
            )
            group = daemon.rollout.cluster.groups.get(name)
            stopped = daemon.node.ledger.groups[name].find_stopped(group) if group else {}
            waiting[name] = [resource for resource in waiting[name] if resource not in stopped]
            broken = [resource for resource in waiting[name] if states.get(resource) == "maintenance"]
            for failure in daemon.node.ledger.groups[name].failures:
                if (failure.node, failure.count) not in failures[name]:
                    failed[name] = msg("failed on {node}: {reason}", node=failure.node, reason=failure.reason)
            if broken:
                failed[name] = msg(
                    "it runs on {node} without {broken}, which does not start", node=node, broken=", ".join(broken)
                )
            if name in failed or not node or all(states.get(resource) == "online" for resource in waiting[name]):
                del waiting[name]
    return {
        **failed,
        **{
            name: msg("{names} has not started within {timeout_s:g} s", names=", ".join(names), timeout_s=timeout_s)
            for name, names in waiting.items()
        },
    }
