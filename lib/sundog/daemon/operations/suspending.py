"""A suspension is confirmed only when the owners know of it: the operator may stop a server the next moment."""

import asyncio

from sundog.core.ledger import upkeep
from sundog.daemon.loop import Daemon

#: An owner gets a new ledger with the answer to its next heartbeat at the latest.
_BEATS = 3
_ANSWER_WITHIN_S = 3.0
_PAUSE_S = 0.05


async def await_owners(daemon: Daemon, group: str) -> None:
    """`group`: a group, GROUP.NAME, or empty for all. An owner that does not answer is not waited for."""
    key = upkeep.key(group)
    name = group.partition(".")[0]
    until = daemon.loop.time() + _BEATS * daemon.cluster.timing.beat_s
    while key not in daemon.node.ledger.upkeep and daemon.loop.time() < until:
        await asyncio.sleep(_PAUSE_S)
    owners = {entry.owner for one, entry in daemon.node.ledger.groups.items() if not group or one == name}
    waiting = [node for node in daemon.peers.up() if node in owners]
    while waiting and daemon.loop.time() < until:
        answers = await daemon.peers.ask_all({"op": "status"}, waiting, _ANSWER_WITHIN_S)
        waiting = [
            node
            for node, answer in answers.items()
            if answer.get("ok")
            and all(one["what"] != upkeep.subject(key) for one in answer["status"].get("maintenance", ()))
        ]
        if waiting:
            await asyncio.sleep(_PAUSE_S)
