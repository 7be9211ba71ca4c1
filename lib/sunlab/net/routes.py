"""The kernel's routes, which are read from /proc and changed with ip(8), and the persistent routes of `route -p`."""

from __future__ import annotations

import os

from sunlab.net import address_objects, netlink

UP = 0x1
GATEWAY = 0x2
HOST = 0x4
LOCAL = 0x80000000
IPV6_TABLE = "/proc/net/ipv6_route"
IP = "/usr/sbin/ip"
ROUTES = "/etc/inet/static_routes"  # the persistent routes


class Route:
    """A route. `gateway` is "" for a directly connected network."""

    __slots__ = ("network", "prefix", "gateway", "interface")

    def __init__(self, network: str, prefix: int, gateway: str, interface: str) -> None:
        self.network = network
        self.prefix = prefix
        self.gateway = gateway
        self.interface = interface

    @property
    def destination(self) -> str:
        return "default" if not self.prefix else self.network


def parse_hex_address(text: str) -> str:
    """Convert an address from the format of /proc/net/route, hexadecimal in host byte order, to dotted decimal."""
    return ".".join(str(byte) for byte in bytes.fromhex(text)[::-1])


def read_routes() -> list[Route]:
    """Return the kernel's routes that are up, the default routes first."""
    rows = []
    with open("/proc/net/route") as file:
        next(file)
        for line in file:
            fields = line.split()
            bits = int(fields[3], 16)
            if bits & UP:
                rows.append(
                    Route(
                        parse_hex_address(fields[1]),
                        bin(int(fields[7], 16)).count("1"),
                        parse_hex_address(fields[2]) if bits & GATEWAY else "",
                        address_objects.solaris_name(fields[0]),
                    )
                )
    return sorted(rows, key=lambda route: route.prefix != 0)


def read_ipv6_routes() -> list[Route]:
    """Return the kernel's IPv6 routes to other hosts, without those for multicast."""
    from ipaddress import IPv6Address  # imported late: it would slow down the start of every network command

    if not os.path.exists(IPV6_TABLE):
        return []
    rows = []
    with open(IPV6_TABLE) as file:
        for line in file:
            destination, prefix, _, _, next_hop, _, _, _, flags, device = line.split()
            bits = int(flags, 16)
            network = IPv6Address(int(destination, 16))
            if bits & UP and not bits & LOCAL and not network.is_multicast and device != "lo":
                gateway = str(IPv6Address(int(next_hop, 16))) if bits & GATEWAY else ""
                rows.append(Route(str(network), int(prefix, 16), gateway, address_objects.solaris_name(device)))
    return rows


def find_route(address: str) -> Route | None:
    """Return the route with the longest prefix that matches the address, or None."""
    number = int.from_bytes(netlink.pack_address(address)[1], "big")
    matching = [
        route
        for route in read_routes()
        if number >> (32 - route.prefix)
        == int.from_bytes(netlink.pack_address(route.network)[1], "big") >> (32 - route.prefix)
    ]
    return max(matching, key=lambda route: route.prefix, default=None)


def change_route(verb: str, network: str, prefix: int, gateway: str) -> int:
    """Add or delete a route in the kernel, as `verb` specifies. Return the exit status of ip(8)."""
    null = os.open("/dev/null", os.O_RDWR)
    child = os.posix_spawn(
        IP,
        ["ip", "route", verb, f"{network}/{prefix}", "via", gateway],
        {},
        file_actions=[(os.POSIX_SPAWN_DUP2, null, 2)],
    )
    return os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])


def read_persistent() -> list[str]:
    """Return the persistent routes, each as "NETWORK PREFIX GATEWAY"."""
    try:
        with open(ROUTES) as file:
            return file.read().split("\n")[:-1]
    except FileNotFoundError:
        return []


def write_persistent(lines: list[str]) -> None:
    os.makedirs(os.path.dirname(ROUTES), exist_ok=True)
    with open(f"{ROUTES}.new", "w") as file:
        file.writelines(f"{line}\n" for line in lines)
    os.replace(f"{ROUTES}.new", ROUTES)


def restore() -> None:
    """Add the persistent routes to the kernel."""
    for line in read_persistent():
        network, prefix, gateway = line.split()
        change_route("add", network, int(prefix), gateway)
