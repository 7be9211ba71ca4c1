"""Names the links on which this node's tests show that large packets are lost (net/tcp/_path_health.py)."""

from collections.abc import Iterator
from collections.abc import Set as AbstractSet

from sundog.config.model import Cluster
from sundog.config.sections.heartbeat_links import is_in_subnets, lan_endpoints
from sundog.health.problem import Problem
from sundog.messages import join, msg


def find_lossy_link_problems(cluster: Cluster, node: str, lossy: AbstractSet[str]) -> Iterator[Problem]:
    peers_by_link: dict[str, list[str]] = {}
    for peer in cluster.nodes.values() if lossy else ():
        links = {address: link for link, (address, _) in lan_endpoints(cluster, peer.name).items()}
        for address in sorted(lossy & {*links, *peer.addresses}):
            networks = (name for name in cluster.networks if is_in_subnets(address, cluster.subnets[name]))
            link = links.get(address) or next(networks, address)
            peers_by_link.setdefault(link, []).append(f"{peer.name} ({address})")
    for link, peers in peers_by_link.items():
        yield Problem(
            "link-loses-data",
            link,
            node,
            msg(
                "link {link} loses large packets between {node} and {peers}; the likely cause is an MTU mismatch",
                link=link,
                node=node,
                peers=join(", ", peers),
            ),
            msg(
                "raise the MTU of the switch ports and routers on that path to that of the hosts; "
                "drain a node before you change the MTU of its datalink"
            ),
        )
