"""Warns of the networks that this node misses although no other node is better off."""

from collections.abc import Iterator, Mapping

from sundog.health.problem import Problem
from sundog.messages import msg


def find_network_problems(node: str, impaired: Mapping[str, str]) -> Iterator[Problem]:
    """`impaired` has the datalink of each network, or "" if its routers are missed."""
    for network, link in impaired.items():
        if link:
            text = msg("link {link} of {node} is down, or keeps going down", link=link, node=node)
        else:
            text = msg("{node} misses answers from the routers of network {network}", node=node, network=network)
        remedy = msg("check the router, the switches and the cables; groups move only if another node is better off")
        yield Problem("network-impaired", network, node, text, remedy)
