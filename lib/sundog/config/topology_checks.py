"""Validates that the nodes, links, networks and votes form a working cluster.

Each check reports all problems that it finds.
"""

import ipaddress
from itertools import combinations
from typing import NamedTuple

from sundog.config._disk_link import MAX_NODES_ON_DISK_LINK
from sundog.config.schema_shapes import ParsedSection, ProblemCollector
from sundog.config.sections import heartbeat_links, ping_tie_breaker
from sundog.config.sections.quorum_devices import check_quorum_devices, count_votes, uses_zookeeper
from sundog.config.validation_errors import WARNING, SourcePosition
from sundog.messages import msg

Net = ipaddress.IPv4Network | ipaddress.IPv6Network


class NamedNet(NamedTuple):
    """One subnet of a link or network. The subnets of a routed one have the same name."""

    name: str
    net: Net
    mark: SourcePosition
    has_link: bool


class Topology:
    """The networks of a configuration, and the addresses that each node has in them."""

    def __init__(self, top: ParsedSection) -> None:
        self.top = top
        self.nets: list[NamedNet] = []
        for name, link in top.record("links").records():
            for network, mark, _ in link.value("network", ()):
                self.nets.append(NamedNet(name, ipaddress.ip_network(network), mark, True))
        for name, found in top.record("networks").items():
            for network, mark, _ in found.value:
                self.nets.append(NamedNet(name, ipaddress.ip_network(network), mark, False))
        #: False if a network was invalid. An address that matches no network may then belong to the invalid one.
        self.is_complete = all(
            "network" in link for _, link in top.record("links").records() if link.value("type") == "lan"
        ) and len(top.record("networks")) == len(top.record("networks").names)
        #: (node, network) -> the node's addresses in it
        self.node_addresses: dict[tuple[str, str], list[str]] = {}

    def network_of(self, address: str) -> NamedNet | None:
        ip = ipaddress.ip_address(address)
        return next((net for net in self.nets if ip in net.net), None)

    def describe_networks(self) -> str:
        return ", ".join(f"{net.name} {net.net}" for net in self.nets) or msg("there is none")

    def check(self, report: ProblemCollector) -> None:
        self.check_networks(report)
        self.check_addresses(report)
        self.check_connectivity(report)

    def check_networks(self, report: ProblemCollector) -> None:
        links = self.top.record("links")
        networks = self.top.record("networks")
        for name, mark in networks.names.items():
            if name in links.names:
                report.say(
                    mark,
                    msg("networks.{name} has the same name as a link", name=name),
                    msg("remove it: a link already defines a network"),
                )
        for first, other in combinations(self.nets, 2):
            if first.name == other.name and first.net.version != other.net.version:
                report.say(
                    other.mark,
                    msg("{name} mixes IPv4 and IPv6", name=first.name),
                    msg("give each its own link or network"),
                )
            elif first.net.overlaps(other.net):
                report.say(
                    other.mark,
                    msg(
                        "network {subnet} of {name} overlaps {other_subnet} of {other}, line {line}",
                        subnet=other.net,
                        name=other.name,
                        other_subnet=first.net,
                        other=first.name,
                        line=first.mark.line,
                    ),
                    msg("give every link and network its own addresses"),
                )

    def check_addresses(self, report: ProblemCollector) -> None:
        """Check that every address is unique and in a network, and that a node has at most one address in
        each network.
        """
        owners: dict[str, tuple[str, SourcePosition]] = {}
        for node, spec in self.top.record("nodes").records():
            for address, mark, _ in spec.value("addresses", ()):
                if address.identity in owners:
                    other, where = owners[address.identity]
                    report.say(
                        mark,
                        msg(
                            "address {address} of node {node} is already used by node {other} on line {line}",
                            address=address,
                            node=node,
                            other=other,
                            line=where.line,
                        ),
                        msg("give every node its own addresses"),
                    )
                owners[address.identity] = (node, mark)
                self.assign_address(node, address, mark, report)

    def assign_address(self, node: str, address: str, mark: SourcePosition, report: ProblemCollector) -> None:
        net = self.network_of(address)
        if net is None:
            if self.is_complete:
                report.say(
                    mark,
                    msg(
                        "address {address} of node {node} is in no link's network ({networks})",
                        address=address,
                        node=node,
                        networks=self.describe_networks(),
                    ),
                    msg("correct it, or add its network under links or networks"),
                )
            return
        addresses = self.node_addresses.setdefault((node, net.name), [])
        if addresses:
            report.say(
                mark,
                msg(
                    "node {node} has two addresses in network {network}, {first} and {address}",
                    node=node,
                    network=net.name,
                    first=addresses[0],
                    address=address,
                ),
                msg("keep only the address at which the node should be reached"),
            )
        addresses.append(address)

    def check_connectivity(self, report: ProblemCollector) -> None:
        """Check that every two nodes share a link, and that there is more than one link."""
        links = {net.name for net in self.nets if net.has_link}
        nodes = {name: spec for name, spec in self.top.record("nodes").records() if "addresses" in spec}
        node_links = {node: {link for link in links if (node, link) in self.node_addresses} for node in nodes}
        for first, other in combinations(nodes, 2):
            if links and self.is_complete and not node_links[first] & node_links[other]:
                report.say(
                    nodes[other]["addresses"].mark,
                    msg("nodes {node} and {other} have no link in common", node=first, other=other),
                    msg(
                        "give both an address in one link's network; a link may list routed subnets, as in "
                        "'network: [A, B]'"
                    ),
                )
        if "links" in self.top:
            heartbeat_links.check_redundancy(self.top, report, len(links))


def _is_connected_by_disk(top: ParsedSection) -> bool:
    """Return whether the only quorum device is a disk through which the halves of a split network go on talking.

    A cut between sites usually separates their storage too.
    """
    nodes = top.record("nodes")
    devices = [spec.value("type") for _, spec in top.record("quorum").record("holders").records()]
    sites = {spec.value("site") for _, spec in nodes.records()}
    return devices == ["disk"] and len(nodes) <= MAX_NODES_ON_DISK_LINK and len(sites) == 1


def check_votes(top: ParsedSection, report: ProblemCollector) -> None:
    """Check that there are enough votes, and warn of an even number. config/risks.py reports a bare pair."""
    check_quorum_devices(top, report)
    nodes = top.record("nodes")
    votes = count_votes(top) + ping_tie_breaker.is_configured(top.record("quorum"))
    if not nodes or len(nodes) < len(nodes.names) or uses_zookeeper(top):
        return
    if votes == 0:
        report.say(
            top["nodes"].key,
            msg("the cluster has no votes"),
            msg("give a node a vote, or add a quorum disk or witness"),
        )
    elif votes == 2 and len(nodes) == 1:
        report.say(
            top["nodes"].key,
            msg("2 votes: when either fails, the other has no quorum and resets itself"),
            msg("add a second node"),
            WARNING,
        )
    elif votes > 2 and votes % 2 == 0 and not _is_connected_by_disk(top):
        report.say(
            top["nodes"].key,
            msg(
                "the number of votes is even ({votes}): if the cluster splits in half, neither half has quorum",
                votes=votes,
            ),
            msg("add a quorum disk or witness under quorum.holders, or set 'votes: 0' on one node"),
            WARNING,
        )
