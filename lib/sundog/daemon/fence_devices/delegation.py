"""Has a node at another site fenced by one of its neighbours, because the leader may not reach the devices there.

The leader still decides, and judges the result like one of its own. The neighbour only operates the devices.
"""

from typing import Protocol

from sundog.core.messages.effects import Fence
from sundog.core.messages.events import FenceDone
from sundog.core.node import Node
from sundog.daemon.coordinator_interface import Coordinator
from sundog.messages import msg
from sundog.peer_requests import DEFAULT_TIMEOUT_S, PeerClient


class DelegationContext(Coordinator, Protocol):
    peers: PeerClient


async def fence_through_neighbours(daemon: DelegationContext, order: Fence) -> FenceDone | None:
    """Ask the node's neighbours in turn. Return None if it is at this site, or if none of them has replied."""
    cluster = daemon.cluster
    site_nodes = next((nodes for nodes in cluster.sites.values() if order.node in nodes), ())
    if daemon.name in site_nodes:
        return None
    within_s = DEFAULT_TIMEOUT_S + sum(level.delay_s + level.timeout_s for level in cluster.fence.get(order.node, ()))
    result = None
    for neighbour in site_nodes:
        if neighbour == order.node or neighbour not in daemon.peers.up():
            continue
        if not daemon.node.is_fence_wanted(order.node, order.boot_id):
            break
        member = daemon.node.ledger.members[order.node]
        request = {
            "op": "fence-for-leader",
            "node": order.node,
            "boot_id": order.boot_id,
            "reason": order.reason,
            "leader": daemon.name,
            "is_member": member.joined,
        }
        reply = (await daemon.peers.ask_all(request, [neighbour], within_s))[neighbour]
        # A node that has joined again while the reply travelled may have registered its key again.
        if not reply["ok"] or (reply["barred"] and daemon.node.ledger.members.get(order.node) is not member):
            continue
        result = FenceDone(
            order.node,
            order.boot_id,
            reply["fenced"],
            msg("{neighbour}: {text}", neighbour=neighbour, text=reply["text"]),
            reply["barred"],
        )
        if result.ok:
            break
    return result


def is_order_current(node: Node, order: Fence, leader: str, is_member: bool) -> bool:
    """Return whether the sender still leads, and the boot to fence has neither been replaced nor joined again."""
    member = node.ledger.members.get(order.node)
    return (
        node.leader == leader
        and member is not None
        and member.boot_id == order.boot_id
        and (is_member or not member.joined)
    )
