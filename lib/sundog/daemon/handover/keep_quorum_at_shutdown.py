"""Keeps a coordinator running after its groups have stopped, for as long as nodes with groups need its vote.

The leader knows which voters are reachable. It reassigns votes if the nodes that run groups would lose quorum
(core/lead/vote_handover.py).
"""

import asyncio
from collections.abc import Callable
from contextlib import suppress

from sundog import polling
from sundog.config import start_stop_timeouts
from sundog.core.lead.vote_handover import TOGETHER_S, pending_distant_rounds, pending_final_rounds
from sundog.core.messages.requests import QueryShutdown
from sundog.daemon.handover.move_groups_at_shutdown import HandoverContext, hand_over_groups
from sundog.errors import NotPermitted
from sundog.messages import msg

_REPLY_TIMEOUTS = 2  # times timing.timeout: after that long without a leader, no node has a lease to lose


async def keep_voting_while_needed(daemon: HandoverContext) -> None:
    """Return when no node needs this node's vote or its part in a final round, or at the latest after
    `protection.shutdown`.
    """
    until = daemon.loop.time() + start_stop_timeouts.shutdown_s(daemon.cluster)
    logged = False
    await _poll_until(daemon, lambda: not _list_other_owners(daemon), TOGETHER_S)  # they may shut down too
    while (
        daemon.node.ledger.active_owners()
        or daemon.node.ledger.long_leases
        or pending_final_rounds(daemon.name, daemon.node.ledger)
        or pending_distant_rounds(daemon.name, daemon.cluster.groups, daemon.node.ledger)
    ) and daemon.loop.time() < until:
        # A detached coordinator stops no group any more, so a handover would wait forever.
        if not daemon.node.ledger.is_detached(daemon.name, daemon.boot.boot_id):
            await hand_over_groups(daemon)  # a group may just have been assigned to this node
        reason = await _query_leader(daemon, until)
        if not reason:
            return
        if not logged:
            logged = True
            daemon.log(
                "VOTE-NEEDED",
                "warning",
                msg("{node} delays its shutdown to keep voting: {reason}", node=daemon.name, reason=reason),
            )
        await asyncio.sleep(daemon.cluster.timing.beat_s)


async def _query_leader(daemon: HandoverContext, until: float) -> str | None:
    """Return why the leader wants this node to wait, if it does."""
    while daemon.loop.time() < until:
        try:
            return await asyncio.wait_for(_repeat_query(daemon), _REPLY_TIMEOUTS * daemon.cluster.timing.timeout_s)
        except TimeoutError:
            if daemon.node.leader is None:
                break
    return None


async def _repeat_query(daemon: HandoverContext) -> str:
    """Ask until a leader replies. A request that has expired says nothing about this node's vote."""
    while True:
        with suppress(NotPermitted):
            return str((await daemon.request(QueryShutdown(daemon.name)))["text"])
        await asyncio.sleep(daemon.cluster.timing.beat_s)


def _list_other_owners(daemon: HandoverContext) -> list[str]:
    """Return the other nodes that still run groups and are not silent."""
    since = daemon.loop.time() - daemon.cluster.timing.timeout_s
    owners = daemon.node.ledger.active_owners()
    return [
        name
        for name in daemon.cluster.nodes
        if name != daemon.name
        and name in owners
        and max(daemon.node.last_heard_by_link(name).values(), default=0.0) >= since
    ]


async def _poll_until(daemon: HandoverContext, condition: Callable[[], bool], timeout_s: float) -> None:
    """Poll `condition` several times per heartbeat interval. Incoming frames change it without any notification."""
    await polling.wait_until_async(condition, timeout_s, daemon.cluster.timing.beat_s / 4)
