"""Waits until a pause of replication has taken effect on the nodes, so that an operator can roll the dataset back."""

import asyncio
from contextlib import suppress

from sundog import polling
from sundog.config.model import Group
from sundog.core.ledger.ledger import NEW_ENTRY
from sundog.daemon.components import Daemon
from sundog.daemon.replication.replica_status import ReplicaKnowledge, silent_service_fault
from sundog.errors import SundogError
from sundog.messages import join, msg
from sundog.replication.duties import CopyState

#: Clients wait 30 s for a reply.
TIMEOUT_S = 25.0
_POLL_S = 0.1
_FETCH_TIMEOUT_S = 2.0


class SnapshotsHeld(SundogError):
    """Replication is paused, but a node has not confirmed that it holds no snapshot."""

    code = "snapshots-held"


async def await_released_holds(daemon: Daemon, group: Group, asked_at: float) -> None:
    """Return when no node that is up holds a snapshot of the group's replica. Raises SnapshotsHeld."""
    obstacles: list[str] = []
    async for _ in polling.attempts_async(asked_at + TIMEOUT_S - _FETCH_TIMEOUT_S - daemon.loop.time(), _POLL_S):
        record = daemon.node.ledger.groups.get(group.name, NEW_ENTRY).replica
        if record is None:
            return
        members = daemon.node.ledger.members
        nodes = [node for node in record.copy_nodes(group.nodes) if node in members and members[node].joined]
        with suppress(asyncio.TimeoutError):  # a node that does not reply is judged by its last report
            await asyncio.wait_for(daemon.replication.exchange.fetch(nodes), _FETCH_TIMEOUT_S)
        obstacles = []
        for node in nodes:
            knowledge = daemon.replication.knowledge(group.name, node)
            if _may_hold(knowledge, is_source=node == record.source and not record.is_shared(node)):
                obstacles.append(_describe_obstacle(node, knowledge))
        if not obstacles:
            return
    problem = msg("replication of {group} is paused, but Sundog may still hold snapshots", group=group.name)
    raise SnapshotsHeld(
        join(": ", [problem, join("; ", obstacles)]),
        msg("see 'sundog replica list {group}', and repeat the command before you roll back", group=group.name),
    )


def _may_hold(knowledge: ReplicaKnowledge, is_source: bool) -> bool:
    """Only a source places holds, so a standby without a service or a pool does not fail the pause for its repair."""
    if knowledge.report is None:
        return is_source
    is_working = not knowledge.is_silent and knowledge.copy.state is not CopyState.UNKNOWN
    return knowledge.report.may_hold and (is_source or is_working)


def _describe_obstacle(node: str, knowledge: ReplicaKnowledge) -> str:
    report = knowledge.report
    if report is None or knowledge.is_silent:
        return silent_service_fault(node)["detail"]
    if report.release_fault is not None:
        return report.release_fault.detail
    return msg("{node} has not finished a round, or has not released them yet", node=node)
