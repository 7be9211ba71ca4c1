"""The networks that a node watches, and the neighbours that it chooses there."""

from pathlib import Path

import pytest

from sundog import resource
from sundog.config.load import load, parse
from sundog.daemon.reachability.client_networks import Neighbour, find_client_networks
from sundog.platforms.addresses import NextHop
from sundog.solaris.net import netstat
from sundog.system.run import CommandResult

EXAMPLES = Path(__file__).parents[4] / "examples"
ROUTES = """
Routing Table: IPv4
  Destination            Gateway          Flags  Ref     Use     Interface
-------------------- -------------------- ----- ----- ---------- ---------
default              10.0.0.254           UG        2        310
10.9.0.0             192.168.7.254        UG        1          0 net1
10.8.0.0             10.0.0.66            UGB       1          0
10.7.0.7             10.0.0.67            UGHD      1          0
10.0.0.0             10.0.0.1             U         4       1200 net0
192.168.7.0          192.168.7.1          U         3         90 net1

Routing Table: IPv6
  Destination/Mask            Gateway                   Flags Ref   Use    If
--------------------------- --------------------------- ----- --- ------- -----
fd00::/64                   fd00::1                     U       2       0 net0
fd01::/64                       --                      U       2       0 net1
default                     fe80::1                     UG      2      14 net0
default                     fe80::2                     UG      2      14 net1
"""
HOPS = netstat.list_next_hops(lambda argv, timeout_s: CommandResult(tuple(argv), 0, ROUTES, "", False, 0.0))
SOURCE = """
cluster: shop
nodes:
  n1: {addresses: [10.0.0.1, 'fd00::1']}
  n2: {addresses: [10.0.0.2, 'fd00::2']}
links: {lan: {type: lan, network: 10.0.0.0/24}}
networks: {six: 'fd00::/64'}
groups: {web: {nodes: [n1, n2], resources: {RESOURCES}}}
"""
ZONE = "zone: {type: zone, zone: web, config: web.cfg}"
ZONE_FILE = (EXAMPLES / "replicated-zone/zones/web.cfg").read_text()
ZONE_ADDRESS = "type: floating-ip, address: 10.0.0.100/24, zone: web, needs: [zone]"


def find_networks(resources, hops=HOPS):
    source = SOURCE.replace("RESOURCES", resources)
    cluster = parse(source, name="cluster.yaml", types=resource.parameters(), files={"web.cfg": ZONE_FILE})
    return find_client_networks(cluster, "n1", hops)


def test_neighbours_are_the_router_the_witness_and_the_nodes_of_that_network():
    cluster = load(str(EXAMPLES / "two-sites/cluster.yaml"), resource.parameters()).at_node("n1")
    (network,) = find_client_networks(cluster, "n1", HOPS).values()
    assert network.resources == {"db": ["ip"]}
    assert set(network.neighbours) == {
        Neighbour("10.0.0.254", is_router=True),
        Neighbour("10.0.0.9"),
        Neighbour("10.0.0.2", node="n2", link="lan1"),
        Neighbour("172.16.1.3", is_pinged=False, node="n3", link="lan1"),
    }


def test_link_local_router_belongs_to_the_network_on_its_interface():
    networks = find_networks("ip: {type: floating-ip, address: 'fd00::100/64'}")
    assert networks["fd00::/64"].neighbours == (Neighbour("fe80::1", True, "net0"), Neighbour("fd00::2"))


def test_zone_file_names_a_router_that_the_host_does_not_use():
    networks = find_networks(ZONE, [NextHop("10.0.0.1", "net0", False)])
    assert Neighbour("10.0.0.254", is_router=True) in networks["10.0.0.0/24"].neighbours


@pytest.mark.parametrize(
    ("resources", "watched"),
    [
        (ZONE, ["zone"]),
        (f"{ZONE}, ip: {{{ZONE_ADDRESS}}}", ["ip"]),
        (f"{ZONE}, ip: {{{ZONE_ADDRESS}, watch: off}}", []),
        ("ip: {type: floating-ip, address: 10.0.0.100/32}", ["ip"]),
    ],
    ids=["zone", "address-of-a-zone", "check-off", "host-prefix"],
)
def test_resource_that_a_cut_would_fail(resources, watched):
    assert [name for network in find_networks(resources).values() for name in network.resources["web"]] == watched


def test_only_addresses_on_the_stack_of_the_host_need_its_route():
    (network,) = find_networks(f"{ZONE}, ip: {{{ZONE_ADDRESS}}}").values()
    assert not network.routed
    (network,) = find_networks("ip: {type: floating-ip, address: 10.0.0.100/24}").values()
    assert network.routed == {"web": ["ip"]}


def test_network_in_which_only_the_zone_has_an_address_is_not_watched():
    assert not find_networks(ZONE, [NextHop("192.168.7.1", "net1", False)])
