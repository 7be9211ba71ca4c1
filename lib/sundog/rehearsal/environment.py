"""The environment that simulated hosts share: the clock, links, quorum devices and fence devices, and their failures.

A failed part is recorded as (node, part), or as (ALL, part) if it has failed for every node. Times are simulated
seconds.
"""

import heapq
from collections.abc import Callable, Mapping, Sequence
from functools import cache
from itertools import count
from random import Random
from typing import Any

from sundog._interfaces.fence_type import load_fence_type_or_defaults
from sundog.config.fields import Cidr
from sundog.config.model import Cluster, FenceLevel, Group, LanLink, SerialLink, WitnessHolder, ZooKeeperHolder
from sundog.config.sections import heartbeat_links
from sundog.core.messages.frames import Block
from sundog.incident.start_stop_durations import GroupDurations

ALL = ""
POWER = "/power"
#: The assumed duration of a start, stop or fencing that the cluster history has no measurement for.
ASSUMED_S = 5.0
#: These fence devices are part of their host and lose power with it.
BUILT_IN = ("ipmi", "redfish")


class SimulatedEnvironment:
    def __init__(self, cluster: Cluster, times: Mapping[str, GroupDurations], random: Random) -> None:
        self.cluster = cluster
        self.times = times
        self.random = random
        self.now = self.changed_at = 0.0  # `changed_at` can be in the future, if a change is already scheduled
        self.timed = False  # methods take no time while the cluster is set up
        self.failed: set[tuple[str, str]] = set()
        self.blocks: dict[str, dict[str, Block]] = {}  # by quorum device and writing node
        self.links = {node: frame_links_of(cluster, node) for node in cluster.nodes}
        self.networks = cluster.subnets
        self._due: list[tuple[float, int, Callable[..., None], tuple[Any, ...]]] = []
        self._order = count()

    def later(self, delay_s: float, call: Callable[..., None], *arguments: Any) -> None:
        heapq.heappush(self._due, (self.now + delay_s, next(self._order), call, arguments))

    def run(self, for_s: float) -> None:
        until = self.now + for_s
        while self._due and self._due[0][0] <= until:
            self.now, _, call, arguments = heapq.heappop(self._due)
            call(*arguments)
        self.now = until

    def note_change(self, in_s: float = 0.0) -> None:
        self.changed_at = max(self.changed_at, self.now + in_s)

    def draw_duration(self, samples: Sequence[float]) -> float:
        if not self.timed:
            return 0.001
        return self.random.choice(samples) if samples else ASSUMED_S

    def works(self, node: str, part: str) -> bool:
        return (ALL, part) not in self.failed and (node, part) not in self.failed

    def working_links(self, one: str, other: str) -> list[str]:
        return [
            link
            for link in self.links[one]
            if link in self.links[other] and self.works(one, link) and self.works(other, link)
        ]

    def shares_network(self, first: str, second: str) -> bool:
        return any(isinstance(self.cluster.links[link], LanLink) for link in self.working_links(first, second))

    def reaches(self, node: str, address: str) -> bool:
        """Return whether the node reaches the address.

        An address outside all known networks is routed over any of them.
        """
        inside = [name for name, network in self.networks.items() if _inside(address, network)]
        return self.works(node, address) and any(self.works(node, name) for name in inside or self.networks)

    def reaches_quorum_device(self, node: str, name: str) -> bool:
        holder = self.cluster.holders.get(name)
        servers = [holder.address] if isinstance(holder, WitnessHolder) else []
        if isinstance(holder, ZooKeeperHolder):
            servers = [server.rpartition(":")[0].strip("[]") for server in holder.servers]
        return self.works(node, name) and (
            not servers or any(self.reaches(node, server_address) for server_address in servers)
        )

    def unreachable_resource(self, node: str, group: Group) -> str:
        """Return the group's resource whose address clients cannot reach on this node, or an empty string."""
        lost = [network for name, network in self.networks.items() if not self.works(node, name)]
        return next(
            (
                resource.name
                for network in lost
                for resource in group.at_site(self.cluster.nodes[node].site).resources
                for value in resource.param_values
                if isinstance(value, Cidr) and _inside(value.address, network)
            ),
            "",
        )

    def list_client_networks(self, node: str) -> list[str]:
        """Return the networks in which a group that may run on this node has an address."""
        addresses = [
            value.address
            for group in self.cluster.groups.values()
            if node in group.nodes
            for resource in group.at_site(self.cluster.nodes[node].site).resources
            for value in resource.param_values
            if isinstance(value, Cidr)
        ]
        return [name for name, net in self.networks.items() if any(_inside(address, net) for address in addresses)]

    def fencing(self, asker: str, node: str) -> tuple[float, FenceLevel | None]:
        """Return how long fencing takes, and the level that succeeds, if any. Manual fencing is never confirmed."""
        levels = [
            level for level in self.cluster.fence.get(node, ()) if not load_fence_type_or_defaults(level.type).IS_MANUAL
        ]
        took_s = 0.0
        for level in levels:
            is_unpowered = level.type in BUILT_IN and not self.works(node, POWER)
            address = str(getattr(level.params, "address", ""))
            lost = any(_inside(address, net) and not self.works(asker, name) for name, net in self.networks.items())
            if not is_unpowered and not lost:
                # A measured fencing includes its delay.
                measured = [
                    max(seconds - level.delay_s, 0.0) for times in self.times.values() for seconds in times.fencings
                ]
                return took_s + level.delay_s + min(self.draw_duration(measured), level.timeout_s), level
            took_s += level.delay_s + level.timeout_s
        return took_s, None


def frame_links_of(cluster: Cluster, node: str) -> list[str]:
    """Return the node's links that carry frames."""
    return [
        *heartbeat_links.lan_endpoints(cluster, node),
        *(name for name, link in cluster.links.items() if isinstance(link, SerialLink) and node in link.devices),
    ]


def networks_of(cluster: Cluster) -> dict[str, str]:
    return {
        **{name: link.network for name, link in cluster.links.items() if isinstance(link, LanLink)},
        **cluster.networks,
    }


@cache
def _inside(address: str, subnets: tuple[str, ...]) -> bool:
    try:
        return heartbeat_links.is_in_subnets(address, subnets)
    except ValueError:  # a host name, or no address
        return False
