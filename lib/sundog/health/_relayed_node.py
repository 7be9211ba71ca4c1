"""Finds and describes the node that is reached only through a quorum device (core/disk_relay.py)."""

from typing import Optional

from sundog.core.node import Node
from sundog.messages import msg


def find_relayed_node(node: Node, now: float) -> Optional[str]:
    """Return the other member of a pair if it is alive, but no heartbeat link works."""
    name = node._peers._relayed_node
    member = node.ledger.members.get(name or "")
    if name is None or member is None or not member.joined:
        return None
    return name if now <= node._peers.last_heard(name) + node.cluster.timing.timeout_s else None


def describe_relay(observer: str, node: str) -> str:
    return msg("{observer} reaches {node} only through a quorum device", observer=observer, node=node)
