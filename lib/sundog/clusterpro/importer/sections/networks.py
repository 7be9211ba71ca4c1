"""Finds the network of each address. clp.conf has addresses without prefix lengths, and Sundog needs the networks."""

import ipaddress
from collections.abc import Sequence

from sundog.clusterpro.importer.draft import ASSUMED, PLACEHOLDER, TODO, Draft, display_name
from sundog.clusterpro.importer.elements import Element, KeyPath
from sundog.clusterpro.importer.names import Namespace
from sundog.clusterpro.importer.options import Question
from sundog.config.fields import Address, BadValue, Network, quoted
from sundog.messages import msg

IpAddress = ipaddress.IPv4Address | ipaddress.IPv6Address
IpNetwork = ipaddress.IPv4Network | ipaddress.IPv6Network
_USUAL_PREFIX = {4: 24, 6: 64}


def parse_address(text: str) -> IpAddress | None:
    try:
        return ipaddress.ip_address(text)
    except ValueError:
        return None


class NetworkPlan:
    """The networks of the cluster.

    A prefix length comes from the first of these that has one: an option, the host, a floating address in clp.conf,
    the operator's answer, an assumption. The host counts only if it is one of the servers.
    """

    def __init__(self, draft: Draft, servers: dict[str, Element]) -> None:
        self.draft = draft
        self.names = Namespace()  # of links and networks
        self.declared: dict[IpNetwork, KeyPath] = {}
        self.assumed: set[IpNetwork] = set()
        self.known: list[IpNetwork] = [ipaddress.ip_network(text) for text in draft.options.networks]
        #: Each address that a server is known to have: the server's name, the address, and where clp.conf has it.
        self.addresses: list[tuple[str, IpAddress, Element | None]] = []
        for name, server in servers.items():
            for device in server.all("device"):
                address = parse_address(device.child("info").text)
                if address and device.child("type").text in ("lan", "mdc"):
                    self.addresses.append((name, address, device))
        self._add_host_addresses()
        self._add_given_addresses()
        for element in draft.root.all("resource/fip/parameters/ip"):
            text = element.text.partition("%")[0]
            if "/" in text and not Network.objection(_network_text(text)):
                self.known.append(ipaddress.ip_network(text, strict=False))

    def _add_host_addresses(self) -> None:
        interfaces = [ipaddress.ip_interface(text) for text in self.draft.options.host_addresses]
        own = {interface.ip for interface in interfaces}
        floating = {
            element.text.split("%")[0].split("/")[0] for element in self.draft.root.all("resource/fip/parameters/ip")
        }
        local = next((server for server, address, _ in self.addresses if address in own), None)
        for interface in interfaces if local is not None else ():
            if str(interface.ip) not in floating:
                self.known.append(interface.network)
                self.addresses.append((str(local), interface.ip, None))

    def _add_given_addresses(self) -> None:
        servers = {
            **{node: server for server, node in self.draft.nodes.items()},
            **{name: name for name in self.draft.nodes},
        }
        for name, text in self.draft.options.addresses:
            if name not in servers:
                raise BadValue(
                    msg("--address names {name}, which is not a server", name=quoted(name)),
                    msg("the servers are {nodes}", nodes=", ".join(map(display_name, self.draft.nodes))),
                )
            self.addresses.insert(0, (servers[name], ipaddress.ip_address(text), None))

    def find_network(self, addresses: Sequence[IpAddress]) -> IpNetwork:
        """Return the network that has all of these addresses, which are of one IP version."""
        for network in (*self.declared, *self.known):
            if all(address in network for address in addresses):
                return network
        guess = ipaddress.ip_network(f"{addresses[0]}/{_USUAL_PREFIX[addresses[0].version]}", strict=False)
        while not all(_is_host_in(address, guess) for address in addresses) and guess.prefixlen:
            guess = guess.supernet()
        listed = ", ".join(map(str, addresses))

        def check(answer: str) -> None:
            if not all(address in ipaddress.ip_network(Network.parse(answer)) for address in addresses):
                raise BadValue(
                    msg("{answer} does not contain {listed}", answer=answer, listed=listed),
                    msg("write it like {guess}", guess=guess),
                )

        answer = self.draft.options.ask(
            Question("network", listed, msg("Network of {listed}", listed=listed), str(guess), check)
        )
        network = ipaddress.ip_network(answer) if answer else guess
        if not answer:
            self.assumed.add(network)
        self.known.append(network)
        return network

    def note_if_assumed(self, network: IpNetwork, element: Element, path: KeyPath) -> None:
        if network in self.assumed:
            text = msg("the network is taken to be {network}, because clp.conf has no prefix lengths", network=network)
            if self.draft.options.networks:
                text = msg(
                    "the network is taken to be {network}, because clp.conf has no prefix lengths, and no "
                    "--network contains the address",
                    network=network,
                )
            action = msg("compare it with 'ipadm show-addr'; import on one of the servers, or with --network")
            self.draft.add_note(ASSUMED, "prefix-length", element, path, text, action)

    def add_service_network(self, network: IpNetwork, element: Element, servers: Sequence[str]) -> None:
        """Declare the network of a floating address, in which each of the group's nodes needs an address."""
        if network not in self.declared:
            self.declared[network] = ("networks", self.names.allocate("service", "network"))
            self.draft.set(self.declared[network], str(network), element)
        for server in servers if not self.draft.is_single else ():
            path = ("nodes", self.draft.nodes[server], "addresses")
            addresses = self.draft.get(path)
            if not any(text == PLACEHOLDER or ipaddress.ip_address(text) in network for text in addresses):
                addresses.append(self._find_node_address(server, network, element, path))

    def _find_node_address(self, server: str, network: IpNetwork, element: Element, path: KeyPath) -> str:
        for name, address, device in self.addresses:
            if name == server and address in network:
                for part in (device.child("type"), device.child("info")) if device else ():
                    part.mark_carried(path)
                return str(address)

        def check(answer: str) -> None:
            if ipaddress.ip_address(Address.parse(answer)) not in network:
                raise BadValue(
                    msg("{answer} is not in {network}", answer=answer, network=network),
                    msg("give the server's own address in that network"),
                )

        name = display_name(server)
        answer = self.draft.options.ask(
            Question("address", server, msg("Address of {name} in {network}", name=name, network=network), "", check)
        )
        if answer:
            return answer
        text = msg(
            "{name} needs an address in {network}, the network of a floating address, and clp.conf has none",
            name=name,
            network=network,
        )
        action = msg(
            "fill it in, or import with '--address {name}=ADDRESS'; if that network is wrong, with --network", name=name
        )
        self.draft.add_note(TODO, "node-address", element, path, text, action)
        return PLACEHOLDER


def _network_text(interface: str) -> str:
    try:
        return str(ipaddress.ip_network(interface, strict=False))
    except ValueError:
        return ""


def _is_host_in(address: IpAddress, network: IpNetwork) -> bool:
    return address in network and address not in (network.network_address, network.broadcast_address)
