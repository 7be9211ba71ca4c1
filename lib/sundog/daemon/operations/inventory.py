"""The operation `inventory`, which lists the pools, zones, networks and services of all nodes."""

import asyncio

from sundog.core.ledger._features import Feature, supports
from sundog.daemon.components import Daemon
from sundog.daemon.operations import Answer, ClientCall
from sundog.errors import SundogError
from sundog.messages import msg

#: `zpool import` reads every disk of a host, and may take a minute.
TIMEOUT_S = 90.0
_TRANSFER_TIMEOUT_S = 10.0
_NOT_JOINED = {"ok": False, "error": msg("it is not up"), "unreachable": True}


async def take_inventory(call: ClientCall, here: bool) -> Answer:
    daemon = call.daemon
    own, others = await asyncio.gather(
        _of_this_node(daemon),
        daemon.peers.ask_all(
            {"op": "inventory", "here": True}, [] if here else daemon.peers.up(), TIMEOUT_S + _TRANSFER_TIMEOUT_S
        ),
    )
    replies = {**others, daemon.name: own}
    nodes = [daemon.name] if here else daemon.rollout.cluster.nodes
    reply = combine_replies({node: replies.get(node, _NOT_JOINED) for node in nodes})
    ledger = daemon.node.ledger
    if supports(ledger.format, Feature.CONSENT):
        return {**reply, "traits": {node: list(member.traits) for node, member in ledger.members.items()}}
    return reply


def combine_replies(replies: dict[str, Answer]) -> Answer:
    """Combine the replies of single nodes. A node that has failed to reply is listed with the reason."""
    nodes = {}
    missing = {}
    for node, reply in replies.items():
        if node in reply.get("nodes", ()):
            nodes[node] = reply["nodes"][node]
        else:
            missing[node] = reply.get("missing", {}).get(node) or _describe_failure(reply)
    return {"ok": True, "nodes": nodes, "missing": missing}


def _describe_failure(reply: Answer) -> dict[str, str]:
    code = "unreachable" if reply.get("unreachable") else "failed"
    return {"code": code, "error": str(reply.get("error", ""))}


async def _of_this_node(daemon: Daemon) -> Answer:
    held = [name for group in daemon.rollout.cluster.groups.values() for name in group.holds]
    zones = [name.removeprefix("zone ") for name in held if name.startswith("zone ")]
    try:
        found = await daemon.child_runner.call(
            "sundog.support.inventory:of_this_host", TIMEOUT_S, clustered_zones=zones
        )
    except SundogError as error:
        return {"ok": False, "error": error.what}
    return {"ok": True, "nodes": {daemon.name: found}}


HANDLERS = {"inventory": take_inventory}
