"""Placement rules for nodes that are cut off from a group's network (core/member/reachability.py).

A healthy group does not move to such a node. For any other group the node is the last choice, but still a choice: the
finding may be wrong, and the network may return. A group leaves an owner that is cut off only for a node that is known
to be better off, so it cannot pass back and forth.
"""

from collections.abc import Mapping

from sundog.config.model import Group
from sundog.core.ledger.ledger import ONLINE, GroupEntry
from sundog.core.messages.frames import LostNetwork
from sundog.messages import msg

LostNetworks = Mapping[str, tuple[LostNetwork, ...]]  # by node


def find_loss(group: Group, node: str | None, lost: LostNetworks) -> LostNetwork | None:
    """Return the first of the group's networks from which the node is cut off, or None."""
    return next((loss for loss in lost.get(node or "", ()) if group.name in loss.groups), None)


def move_objection(group: Group, node: str, entry: GroupEntry, lost: LostNetworks) -> str | None:
    """Return why a running group is better off on its owner than on this node, or None."""
    loss = find_loss(group, node, lost)
    if loss is None or entry.state != ONLINE or node == entry.owner:
        return None
    of_owner = find_loss(group, entry.owner, lost)
    if of_owner is None and entry.is_unhealthy:
        return None
    if of_owner is not None and of_owner.subnet == loss.subnet and node in of_owner.better_nodes:
        return None  # the node has been flapping, but does better than the owner now
    return describe_loss(loss)


def describe_loss(loss: LostNetwork) -> str:
    return msg("it is cut off from network {network}", network=loss.subnet)


def find_unproven_targets(
    group: Group, owner: str | None, lost: LostNetworks, sites: Mapping[str, tuple[str, ...]]
) -> dict[str, str]:
    """Return the nodes to which the group must not fail over from an owner that is cut off, each with the reason."""
    loss = find_loss(group, owner, lost)
    if loss is None:
        return {}
    allowed = {owner, *loss.better_nodes}
    if loss.better_nodes and group.depends_on_site:  # another site has a network of its own
        allowed.update(node for nodes in sites.values() if owner not in nodes for node in nodes)
    reason = msg("it is not known to reach network {network}", network=loss.subnet)
    return {node: reason for node in group.nodes if node not in allowed}
