"""Reads and changes the kernel's links and addresses through rtnetlink(7).

The module starts no process and has no slow imports, so that commands start quickly. The messages are defined in
linux/rtnetlink.h, linux/if_link.h and linux/if_addr.h. Integers are in the host's byte order.
"""

from __future__ import annotations

import _socket
import os
from _struct import pack, unpack_from

GETLINK = 18
NEWLINK = 16
DELLINK = 17
NEWADDR = 20
DELADDR = 21
GETADDR = 22
REQUEST = 1
ACK = 4
EXCL = 0x200
CREATE = 0x400
DUMP = 0x300
ERROR = 2
DONE = 3
IFF_UP = 1
IFF_RUNNING = 0x40
# RTMGRP_LINK, RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR
LINK_GROUP = 0x1
ADDRESS_GROUPS = 0x110
IFA_ADDRESS = 1
IFA_LOCAL = 2
IFA_CACHEINFO = 6
IFA_FLAGS = 8
FOREVER = 0xFFFFFFFF  # an infinite address lifetime
IFLA_ADDRESS = 1
IFLA_IFNAME = 3
IFLA_MTU = 4
IFLA_LINK = 5
IFLA_LINKINFO = 18
IFLA_NET_NS_FD = 28
KIND = 1
KIND_DATA = 2
MACVLAN_MODE = 1
MACVLAN_BRIDGE = 4
NODAD = 0x02
DAD_FAILED = 0x08
TENTATIVE = 0x40
FAMILIES = (2, 10)  # AF_INET, AF_INET6


class NetlinkError(Exception):
    """The kernel rejected a request. `number` is the errno."""

    def __init__(self, number: int) -> None:
        super().__init__(os.strerror(number))
        self.number = number


class Link:
    """A link of the kernel. `over` is the index of the underlying link, or 0."""

    __slots__ = ("index", "name", "up", "running", "mtu", "mac", "kind", "over")

    def __init__(self, index: int, flags: int, values: dict[int, bytes], kind: str) -> None:
        self.index = index
        self.name = values[IFLA_IFNAME].rstrip(b"\0").decode()
        self.up = bool(flags & IFF_UP)
        self.running = bool(flags & IFF_RUNNING)
        self.mtu = unpack_from("I", values[IFLA_MTU])[0]
        self.mac = values.get(IFLA_ADDRESS, b"")
        self.kind = kind  # veth, macvlan, … or ""
        self.over = unpack_from("I", values[IFLA_LINK])[0] if IFLA_LINK in values else 0


class KernelAddress:
    """An address that is assigned to a link in the kernel."""

    __slots__ = ("index", "address", "prefix", "flags")

    def __init__(self, index: int, address: str, prefix: int, flags: int) -> None:
        self.index = index
        self.address = address
        self.prefix = prefix
        self.flags = flags


def pack_attribute(kind: int, value: bytes) -> bytes:
    return pack("HH", len(value) + 4, kind) + value + b"\0" * (-len(value) % 4)


def parse_attributes(message: bytes, offset: int) -> dict[int, bytes]:
    result = {}
    while offset + 4 <= len(message):
        size, kind = unpack_from("HH", message, offset)
        if size < 4:
            break
        result[kind & 0x3FFF] = message[offset + 4 : offset + size]
        offset += (size + 3) & ~3
    return result


def send_request(kind: int, flags: int, body: bytes) -> list[bytes]:
    """Send a request and return the bodies of the replies. Raise `NetlinkError` on error."""
    with_header = pack("IHHII", 16 + len(body), kind, REQUEST | flags, 1, 0) + body
    kernel = _socket.socket(_socket.AF_NETLINK, _socket.SOCK_RAW, 0)
    try:
        kernel.bind((0, 0))
        kernel.send(with_header)
        bodies: list[bytes] = []
        while True:
            data = kernel.recv(1 << 17)
            offset = 0
            while offset + 16 <= len(data):
                size, message_type = unpack_from("IH", data, offset)
                if message_type == DONE:
                    return bodies
                if message_type == ERROR:
                    number = -unpack_from("i", data, offset + 16)[0]
                    if number:
                        raise NetlinkError(number)
                    return bodies
                bodies.append(data[offset + 16 : offset + size])
                offset += (size + 3) & ~3
    finally:
        kernel.close()


def parse_link(body: bytes) -> Link:
    index, flags = unpack_from("iI", body, 4)
    values = parse_attributes(body, 16)
    link_info = parse_attributes(values.get(IFLA_LINKINFO, b""), 0)
    return Link(index, flags, values, link_info.get(KIND, b"").rstrip(b"\0").decode())


def links() -> list[Link]:
    return [parse_link(body) for body in send_request(GETLINK, DUMP, pack("BBHiII", 0, 0, 0, 0, 0, 0))]


def addresses() -> list[KernelAddress]:
    result = []
    for body in send_request(GETADDR, DUMP, pack("BBBBi", 0, 0, 0, 0, 0)):
        family, prefix, flags, _, index = unpack_from("BBBBi", body)
        if family not in FAMILIES:
            continue
        values = parse_attributes(body, 8)
        if IFA_FLAGS in values:
            flags = unpack_from("I", values[IFA_FLAGS])[0]
        raw = values.get(IFA_LOCAL, values.get(IFA_ADDRESS, b""))
        result.append(KernelAddress(index, _socket.inet_ntop(family, raw), prefix, flags))
    return result


def pack_address(address: str) -> tuple[int, bytes]:
    """Return the family and the bytes of an address. Raise OSError if the address is invalid."""
    family = FAMILIES[":" in address]
    return family, _socket.inet_pton(family, address)


def add_address(index: int, address: str, prefix: int, deprecated: bool = False) -> None:
    """Add an address, which is usable at once because the kernel does not probe for duplicates.

    A deprecated address is not chosen as the source of outgoing connections. Raise `NetlinkError` on error.
    """
    family, raw = pack_address(address)
    body = (
        pack("BBBBi", family, prefix, NODAD, 0, index)
        + pack_attribute(IFA_LOCAL, raw)
        + pack_attribute(IFA_ADDRESS, raw)
    )
    if deprecated:
        body += pack_attribute(IFA_CACHEINFO, pack("IIII", 0, FOREVER, 0, 0))
    # Linux would answer ARP for the address on all its links, and so with several MAC addresses on one switch.
    with open("/proc/sys/net/ipv4/conf/all/arp_ignore", "w") as file:
        file.write("1")
    send_request(NEWADDR, ACK | CREATE | EXCL, body)


def delete_address(index: int, address: str, prefix: int) -> None:
    """Delete an address. Raise `NetlinkError` on error."""
    family, raw = pack_address(address)
    # Linux would delete the other addresses of that subnet with its first one.
    with open("/proc/sys/net/ipv4/conf/all/promote_secondaries", "w") as file:
        file.write("1")
    send_request(DELADDR, ACK, pack("BBBBi", family, prefix, 0, 0, index) + pack_attribute(IFA_LOCAL, raw))


def set_up(index: int, up: bool) -> None:
    send_request(NEWLINK, ACK, pack("BBHiII", 0, 0, 0, index, IFF_UP if up else 0, IFF_UP))


def add_macvlan(name: str, over: int, mac: bytes, namespace: int = -1) -> None:
    """Create a link with its own MAC address over another link. Raise `NetlinkError` on error.

    `namespace` is a descriptor of the network namespace for the new link. The default is the current namespace.
    """
    link_info = pack_attribute(KIND, b"macvlan") + pack_attribute(
        KIND_DATA, pack_attribute(MACVLAN_MODE, pack("I", MACVLAN_BRIDGE))
    )
    namespace_attribute = pack_attribute(IFLA_NET_NS_FD, pack("I", namespace)) if namespace >= 0 else b""
    body = (
        pack("BBHiII", 0, 0, 0, 0, 0, 0)
        + pack_attribute(IFLA_IFNAME, name.encode() + b"\0")
        + pack_attribute(IFLA_LINK, pack("I", over))
        + pack_attribute(IFLA_ADDRESS, mac)
        + namespace_attribute
    )
    send_request(NEWLINK, ACK | CREATE | EXCL, body + pack_attribute(IFLA_LINKINFO, link_info))


def add_bridge(name: str) -> None:
    """Create a bridge without ports. Raise `NetlinkError` on error."""
    body = pack("BBHiII", 0, 0, 0, 0, IFF_UP, IFF_UP) + pack_attribute(IFLA_IFNAME, name.encode() + b"\0")
    send_request(NEWLINK, ACK | CREATE | EXCL, body + pack_attribute(IFLA_LINKINFO, pack_attribute(KIND, b"bridge")))


def delete_link(index: int) -> None:
    send_request(DELLINK, ACK, pack("BBHiII", 0, 0, 0, index, 0, 0))


def open_event_socket(groups: int) -> _socket.socket:
    """Return a socket that receives the events of this network namespace for the given multicast groups."""
    kernel = _socket.socket(_socket.AF_NETLINK, _socket.SOCK_RAW | _socket.SOCK_CLOEXEC, 0)
    kernel.bind((0, groups))
    return kernel


def open_link_event_socket() -> _socket.socket:
    """Return a socket that becomes readable whenever a link of this network namespace changes."""
    return open_event_socket(LINK_GROUP)


def split_messages(data: bytes) -> list[tuple[int, bytes]]:
    """Split received data into messages. Return the type and the body of each."""
    result = []
    offset = 0
    while offset + 16 <= len(data):
        size, kind = unpack_from("IH", data, offset)
        result.append((kind, data[offset + 16 : offset + size]))
        offset += (size + 3) & ~3
    return result


def rename(index: int, name: str) -> None:
    """Rename a link, which must be down. Raise `NetlinkError` on error."""
    send_request(
        NEWLINK, ACK, pack("BBHiII", 0, 0, 0, index, 0, 0) + pack_attribute(IFLA_IFNAME, name.encode() + b"\0")
    )
