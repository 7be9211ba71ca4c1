"""Derives the networks of a node's groups, and its neighbours in each, from the configuration and the routes. Pure."""

import contextlib
from collections.abc import Iterable, Iterator, Mapping, Sequence
from ipaddress import IPv4Network, IPv6Network, ip_address, ip_interface, ip_network
from typing import NamedTuple

from sundog.config.fields import Cidr
from sundog.config.model import Cluster, Group, Resource, WitnessHolder
from sundog.config.sections.heartbeat_links import lan_endpoints
from sundog.config.zone_config_field import ZoneDescription
from sundog.platforms.addresses import NextHop

Subnet = IPv4Network | IPv6Network
#: Only the first nodes of a network are pinged, so that a node's traffic does not grow with the cluster.
_MAX_PINGED_NODES = 4


class Neighbour(NamedTuple):
    """A machine whose answers show that a network works."""

    address: str
    is_router: bool = False
    interface: str = ""  # only for a link-local address
    is_pinged: bool = True
    node: str = ""  # with `link`: where its heartbeats arrive
    link: str = ""


class ClientNetwork(NamedTuple):
    resources: Mapping[str, list[str]]  # by group: those with an address in the network and a health check
    neighbours: tuple[Neighbour, ...]
    routed: Mapping[str, list[str]]  # those of `resources` whose replies need a route of the host
    host_routers: tuple[str, ...]  # the routers in the host's routing table


def find_served_subnets(cluster: Cluster, node: str) -> dict[Subnet, dict[str, list[Resource]]]:
    """Return the resources with an address in each subnet, by group. `cluster` has the values of the node's site."""
    configured = [ip_network(subnet) for subnets in cluster.subnets.values() for subnet in subnets]
    served: dict[Subnet, dict[str, list[Resource]]] = {}
    for group in cluster.groups.values():
        if node in group.nodes and len(cluster.nodes) > 1:
            for subnet, resources in _find_group_subnets(cluster, group, configured).items():
                if checked := [resource for resource in resources if resource.watch.on]:
                    served.setdefault(subnet, {})[group.name] = checked
    return served


def find_client_networks(cluster: Cluster, node: str, hops: Sequence[NextHop]) -> dict[str, ClientNetwork]:
    """Return the networks to watch, by subnet. Without an address in one, the host's pings would take another path."""
    networks = {}
    own = {hop.address for hop in hops if not hop.is_router}
    for subnet, groups in find_served_subnets(cluster, node).items():
        interfaces = {hop.interface for hop in hops if not hop.is_router and ip_address(hop.address) in subnet}
        if not interfaces:
            continue
        resources = [resource for name in groups for resource in cluster.groups[name].resources]
        found = (
            *_find_tie_breakers(cluster, subnet),
            *_find_routers(cluster, resources, subnet, hops, interfaces),
            *_find_nodes(cluster, node, subnet),
        )
        neighbours = {neighbour.address: neighbour for neighbour in found if neighbour.address not in own}
        names = {group: [resource.name for resource in members] for group, members in groups.items()}
        routers = sorted({router.address for router in _find_routers(cluster, [], subnet, hops, interfaces)} - own)
        routed = _find_routed(cluster, subnet, groups)
        networks[str(subnet)] = ClientNetwork(names, tuple(neighbours.values()), routed, tuple(routers))
    return networks


def _find_routed(cluster: Cluster, subnet: Subnet, groups: Mapping[str, list[Resource]]) -> dict[str, list[str]]:
    """Leave out the exclusive-IP zones, and everything if a shared-IP zone adds its own router to the host's table."""
    routed: dict[str, list[str]] = {}
    for name, members in groups.items():
        resources = cluster.groups[name].resources
        exclusive = [resource for resource in resources if _has_own_stack(cluster, resource)]
        shared = (resource for resource in resources if resource not in exclusive)
        if any(any(_addresses_in(subnet, _zone_values(cluster, resource, "defrouter"))) for resource in shared):
            return {}
        zones = {getattr(resource.params, "zone", None) for resource in exclusive}
        if names := [member.name for member in members if getattr(member.params, "zone", "") not in zones]:
            routed[name] = names
    return routed


def _has_own_stack(cluster: Cluster, resource: Resource) -> bool:
    files = (file for file in resource.param_values if isinstance(file, ZoneDescription))
    return any(file.own_network(cluster.files.get(file, "")) for file in files)


def _find_group_subnets(cluster: Cluster, group: Group, configured: list[Subnet]) -> dict[Subnet, list[Resource]]:
    """A zone stands for its own addresses only in a subnet in which the group has no address resource."""
    of_zones: dict[Subnet, list[Resource]] = {}
    of_addresses: dict[Subnet, list[Resource]] = {}
    for resource in group.resources:
        for subnet in _subnets_of(_zone_values(cluster, resource, "address", "allowed-address"), configured):
            of_zones.setdefault(subnet, []).append(resource)
        for subnet in _subnets_of((value for value in resource.param_values if isinstance(value, Cidr)), configured):
            of_addresses.setdefault(subnet, []).append(resource)
    return {**of_zones, **of_addresses}


def _zone_values(cluster: Cluster, resource: Resource, *properties: str) -> Iterator[str]:
    for file in resource.param_values:
        if isinstance(file, ZoneDescription):
            yield from file.network_values(cluster.files.get(file, ""), *properties)


def _subnets_of(addresses: Iterable[str], configured: list[Subnet]) -> Iterator[Subnet]:
    for text in addresses:
        with contextlib.suppress(ValueError):  # a zone's address may be a host name
            address = ip_interface(text)
            yield next((subnet for subnet in configured if address.ip in subnet), address.network)


def _addresses_in(subnet: Subnet, addresses: Iterable[str]) -> Iterator[str]:
    """Yield the addresses that are in the subnet, in their standard spelling."""
    for text in addresses:
        with contextlib.suppress(ValueError):  # a host name
            if ip_address(text) in subnet:
                yield str(ip_address(text))


def _find_tie_breakers(cluster: Cluster, subnet: Subnet) -> Iterator[Neighbour]:
    witnesses = [holder.address for holder in cluster.holders.values() if isinstance(holder, WitnessHolder)]
    targets = cluster.arbiter.targets if cluster.arbiter is not None else ()
    return map(Neighbour, _addresses_in(subnet, (*witnesses, *targets)))


def _find_routers(
    cluster: Cluster, resources: list[Resource], subnet: Subnet, hops: Sequence[NextHop], interfaces: set[str]
) -> Iterator[Neighbour]:
    of_host = [hop for hop in hops if hop.is_router]
    of_zones = [address for resource in resources for address in _zone_values(cluster, resource, "defrouter")]
    for address in _addresses_in(subnet, (*(hop.address for hop in of_host), *of_zones)):
        yield Neighbour(address, is_router=True)
    for hop in of_host:
        router = ip_address(hop.address)
        if router.version == subnet.version == 6 and router.is_link_local and hop.interface in interfaces:
            yield Neighbour(hop.address, is_router=True, interface=hop.interface)


def _find_nodes(cluster: Cluster, me: str, subnet: Subnet) -> Iterator[Neighbour]:
    """Yield the other nodes in the subnet, and those at other sites whose heartbeats arrive through it."""
    links = [link for link, (address, _) in lan_endpoints(cluster, me).items() if ip_address(address) in subnet]
    local = {name: address for name, spec in cluster.nodes.items() for address in _addresses_in(subnet, spec.addresses)}
    pinged = list(local)[:_MAX_PINGED_NODES]
    for node in (name for name in cluster.nodes if name != me):
        endpoints = lan_endpoints(cluster, node)
        link = next((name for name in links if name in endpoints), "")
        if link:
            yield Neighbour(str(ip_address(endpoints[link][0])), is_pinged=node in pinged, node=node, link=link)
        elif node in pinged:
            yield Neighbour(local[node])
