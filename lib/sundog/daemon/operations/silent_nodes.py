"""The operations with which a console follows a failover while it happens, and finds the other nodes.

A request waits for a change, so the coordinator does this work only while somebody is looking.
"""

import asyncio

from sundog.control.operation_table import MAX_SILENCE_WAIT_S, BadRequest
from sundog.daemon.components import Daemon
from sundog.daemon.operations import Answer, ClientCall
from sundog.daemon.status.silent_nodes import digest_of, find_silent_nodes
from sundog.messages import msg

_POLL_S = 0.25
_FORWARDING_MARGIN_S = 10.0


async def get_silent_nodes(call: ClientCall, digest: str, wait_s: int, here: bool) -> Answer:
    if not 0 <= wait_s <= MAX_SILENCE_WAIT_S:
        raise BadRequest(msg("wait_s must be from 0 to {max_silence_wait_s}", max_silence_wait_s=MAX_SILENCE_WAIT_S))
    reply: Answer = await call.await_while_connected(_await_change(call.daemon, digest, wait_s, here))
    return reply


async def _await_change(daemon: Daemon, digest: str, wait_s: int, here: bool) -> Answer:
    deadline = daemon.loop.time() + wait_s
    while True:
        now = daemon.loop.time()
        leader = daemon.node.leader
        is_follower = leader not in (None, daemon.name)
        if leader is not None and is_follower and not here:
            reply = await _ask_leader(daemon, leader, digest, max(round(deadline - now), 0))
            if reply is not None:
                return reply
            continue
        silences = [] if is_follower else find_silent_nodes(daemon.node, now)
        current = digest_of(silences)
        # A node that was asked as the leader replies as soon as it follows another, so that the new leader is asked.
        if current != digest or now >= deadline or is_follower:
            return {"ok": True, "silent": [silence.as_reply(now) for silence in silences], "digest": current}
        await asyncio.sleep(_POLL_S)


async def _ask_leader(daemon: Daemon, leader: str, digest: str, wait_s: int) -> Answer | None:
    """Return the leader's reply, or None as soon as it no longer leads. Raises SundogError."""
    request = {"op": "silent-nodes", "digest": digest, "wait_s": wait_s, "here": True}
    reply = asyncio.ensure_future(daemon.peers.ask(leader, request, wait_s + _FORWARDING_MARGIN_S))
    try:
        while daemon.node.leader == leader:
            await asyncio.wait([reply], timeout=_POLL_S)
            if reply.done():
                return reply.result()
        return None
    finally:
        reply.add_done_callback(lambda ended: ended.cancelled() or ended.exception())
        reply.cancel()


async def get_node_addresses(call: ClientCall) -> Answer:
    return {"ok": True, "addresses": {name: list(node.addresses) for name, node in call.daemon.cluster.nodes.items()}}


HANDLERS = {"silent-nodes": get_silent_nodes, "node-addresses": get_node_addresses}
