"""The faults that can occur in a configuration, and the order in which a rehearsal injects them."""

from collections.abc import Iterator, Sequence
from itertools import cycle
from random import Random
from typing import NamedTuple

from sundog.config.model import Cluster, ZooKeeperHolder
from sundog.messages import msg
from sundog.rehearsal.environment import ALL, BUILT_IN, POWER, frame_links_of, networks_of

HOST = "host"
COORDINATOR = "coordinator"
PART = "part"
RESOURCE = "resource"


class Fault(NamedTuple):
    """One fault to inject. `part` names a link, network, quorum device or ping target; for a resource
    fault, the group.
    """

    text: str
    kind: str
    node: str = ALL
    part: str = ""


def single_faults(cluster: Cluster) -> list[Fault]:
    """Return every single fault, the most severe first, because there may not be time for all of them."""
    shared = {
        **{name: msg("network {name}", name=name) for name in networks_of(cluster)},
        **{name: msg("link {name}", name=name) for name in (*cluster.links, *cluster.heartbeat_disks)},
        **{name: msg("{kind} {name}", kind=holder.kind, name=name) for name, holder in cluster.holders.items()},
    }
    # An ensemble of three or more servers tolerates the loss of one.
    redundant = [
        name
        for name, device in cluster.holders.items()
        if isinstance(device, ZooKeeperHolder) and len(device.servers) >= 3
    ]
    return [
        *(Fault(msg("{node} crashes", node=node), HOST, node) for node in cluster.nodes),
        *(
            Fault(msg("{node} and its controller lose power", node=node), HOST, node, POWER)
            for node, levels in cluster.fence.items()
            if any(level.type in BUILT_IN for level in levels)
        ),
        *(
            Fault(msg("{component} fails", component=text), PART, ALL, name)
            for name, text in shared.items()
            if name not in redundant
        ),
        *(
            Fault(msg("ping target {target} fails", target=target), PART, ALL, target)
            for target in (cluster.arbiter.targets if cluster.arbiter else ())
        ),
        *(
            Fault(msg("{node} loses {component}", node=node, component=shared[name]), PART, node, name)
            for node in cluster.nodes
            for name in (*frame_links_of(cluster, node), *cluster.networks, *cluster.holders, *cluster.heartbeat_disks)
        ),
        *(Fault(msg("the coordinator of {node} restarts", node=node), COORDINATOR, node) for node in cluster.nodes),
        *(
            Fault(msg("a resource of {name} fails", name=name), RESOURCE, part=name)
            for name, group in cluster.groups.items()
            if group.resources
        ),
    ]


def fault_schedule(faults: Sequence[Fault], random: Random) -> Iterator[tuple[Fault, ...]]:
    """Yield each fault alone. Then cycle through them forever, each alone and followed by a random second fault."""
    yield from ((fault,) for fault in faults)
    for fault in cycle(faults):
        yield (fault,)
        yield fault, random.choice([other for other in faults if other != fault])
