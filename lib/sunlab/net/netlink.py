"""The kernel's links and addresses by rtnetlink(7), without a process or an import that a command must wait for.

Messages: linux/rtnetlink.h, linux/if_link.h, linux/if_addr.h; integers are in the host's byte order.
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
FOREVER = 0xFFFFFFFF  # a lifetime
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


class KernelRefused(Exception):
    """The kernel did not do what was asked; `number` is the errno."""

    def __init__(self, number: int) -> None:
        super().__init__(os.strerror(number))
        self.number = number


class Link:
    __slots__ = ("index", "name", "up", "running", "mtu", "mac", "kind", "over")

    def __init__(self, index: int, flags: int, found: dict[int, bytes], kind: str) -> None:
        self.index = index
        self.name = found[IFLA_IFNAME].rstrip(b"\0").decode()
        self.up = bool(flags & IFF_UP)
        self.running = bool(flags & IFF_RUNNING)
        self.mtu = unpack_from("I", found[IFLA_MTU])[0]
        self.mac = found.get(IFLA_ADDRESS, b"")
        self.kind = kind  # veth, macvlan, … or ""
        self.over = unpack_from("I", found[IFLA_LINK])[0] if IFLA_LINK in found else 0


class Held:
    """An address that the kernel has."""

    __slots__ = ("index", "address", "prefix", "flags")

    def __init__(self, index: int, address: str, prefix: int, flags: int) -> None:
        self.index = index
        self.address = address
        self.prefix = prefix
        self.flags = flags


def attribute(kind: int, value: bytes) -> bytes:
    return pack("HH", len(value) + 4, kind) + value + b"\0" * (-len(value) % 4)


def attributes(message: bytes, at: int) -> dict[int, bytes]:
    found = {}
    while at + 4 <= len(message):
        size, kind = unpack_from("HH", message, at)
        if size < 4:
            break
        found[kind & 0x3FFF] = message[at + 4 : at + size]
        at += (size + 3) & ~3
    return found


def _ask(kind: int, flags: int, body: bytes) -> list[bytes]:
    """The bodies of the answers. Raises KernelRefused."""
    with_header = pack("IHHII", 16 + len(body), kind, REQUEST | flags, 1, 0) + body
    kernel = _socket.socket(_socket.AF_NETLINK, _socket.SOCK_RAW, 0)
    try:
        kernel.bind((0, 0))
        kernel.send(with_header)
        bodies: list[bytes] = []
        while True:
            heard = kernel.recv(1 << 17)
            at = 0
            while at + 16 <= len(heard):
                size, what = unpack_from("IH", heard, at)
                if what == DONE:
                    return bodies
                if what == ERROR:
                    number = -unpack_from("i", heard, at + 16)[0]
                    if number:
                        raise KernelRefused(number)
                    return bodies
                bodies.append(heard[at + 16 : at + size])
                at += (size + 3) & ~3
    finally:
        kernel.close()


def read_link(body: bytes) -> Link:
    index, flags = unpack_from("iI", body, 4)
    values = attributes(body, 16)
    about = attributes(values.get(IFLA_LINKINFO, b""), 0)
    return Link(index, flags, values, about.get(KIND, b"").rstrip(b"\0").decode())


def links() -> list[Link]:
    return [read_link(body) for body in _ask(GETLINK, DUMP, pack("BBHiII", 0, 0, 0, 0, 0, 0))]


def addresses() -> list[Held]:
    found = []
    for body in _ask(GETADDR, DUMP, pack("BBBBi", 0, 0, 0, 0, 0)):
        family, prefix, flags, _, index = unpack_from("BBBBi", body)
        if family not in FAMILIES:
            continue
        values = attributes(body, 8)
        if IFA_FLAGS in values:
            flags = unpack_from("I", values[IFA_FLAGS])[0]
        raw = values.get(IFA_LOCAL, values.get(IFA_ADDRESS, b""))
        found.append(Held(index, _socket.inet_ntop(family, raw), prefix, flags))
    return found


def packed(address: str) -> tuple[int, bytes]:
    """Its family and its bytes. Raises OSError for what is no address."""
    family = FAMILIES[":" in address]
    return family, _socket.inet_pton(family, address)


def add_address(index: int, address: str, prefix: int, deprecated: bool = False) -> None:
    """Usable at once: the kernel does not probe for duplicates. Raises KernelRefused.

    A deprecated one is not chosen as the source of what this host begins.
    """
    family, raw = packed(address)
    body = pack("BBBBi", family, prefix, NODAD, 0, index) + attribute(IFA_LOCAL, raw) + attribute(IFA_ADDRESS, raw)
    if deprecated:
        body += attribute(IFA_CACHEINFO, pack("IIII", 0, FOREVER, 0, 0))
    _ask(NEWADDR, ACK | CREATE | EXCL, body)


def delete_address(index: int, address: str, prefix: int) -> None:
    """Raises KernelRefused."""
    family, raw = packed(address)
    _ask(DELADDR, ACK, pack("BBBBi", family, prefix, 0, 0, index) + attribute(IFA_LOCAL, raw))


def set_up(index: int, up: bool) -> None:
    _ask(NEWLINK, ACK, pack("BBHiII", 0, 0, 0, index, IFF_UP if up else 0, IFF_UP))


def add_macvlan(name: str, over: int, mac: bytes, namespace: int = -1) -> None:
    """A link of its own MAC address over another, in the network namespace of that descriptor. Raises KernelRefused."""
    about = attribute(KIND, b"macvlan") + attribute(KIND_DATA, attribute(MACVLAN_MODE, pack("I", MACVLAN_BRIDGE)))
    into = attribute(IFLA_NET_NS_FD, pack("I", namespace)) if namespace >= 0 else b""
    body = (
        pack("BBHiII", 0, 0, 0, 0, 0, 0)
        + attribute(IFLA_IFNAME, name.encode() + b"\0")
        + attribute(IFLA_LINK, pack("I", over))
        + attribute(IFLA_ADDRESS, mac)
        + into
    )
    _ask(NEWLINK, ACK | CREATE | EXCL, body + attribute(IFLA_LINKINFO, about))


def add_bridge(name: str) -> None:
    """A switch of its own, with nothing plugged in. Raises KernelRefused."""
    body = pack("BBHiII", 0, 0, 0, 0, IFF_UP, IFF_UP) + attribute(IFLA_IFNAME, name.encode() + b"\0")
    _ask(NEWLINK, ACK | CREATE | EXCL, body + attribute(IFLA_LINKINFO, attribute(KIND, b"bridge")))


def delete_link(index: int) -> None:
    _ask(DELLINK, ACK, pack("BBHiII", 0, 0, 0, index, 0, 0))


def events(groups: int) -> _socket.socket:
    """A socket on which the kernel says what changes in this namespace, of those groups."""
    kernel = _socket.socket(_socket.AF_NETLINK, _socket.SOCK_RAW | _socket.SOCK_CLOEXEC, 0)
    kernel.bind((0, groups))
    return kernel


def link_events() -> _socket.socket:
    """A socket that becomes readable whenever a link of this namespace changes; what it says is not kept."""
    return events(LINK_GROUP)


def messages(heard: bytes) -> list[tuple[int, bytes]]:
    """The kind and the body of each."""
    found = []
    at = 0
    while at + 16 <= len(heard):
        size, kind = unpack_from("IH", heard, at)
        found.append((kind, heard[at + 16 : at + size]))
        at += (size + 3) & ~3
    return found


def rename(index: int, name: str) -> None:
    """The link must be down. Raises KernelRefused."""
    _ask(NEWLINK, ACK, pack("BBHiII", 0, 0, 0, index, 0, 0) + attribute(IFLA_IFNAME, name.encode() + b"\0"))
