"""`route monitor`: what the routing socket of a Solaris host says when an address or a link changes.

Texts and order: route.c (print_rtmsg) and ip_rts.c of illumos; sizes are those of net/route.h. The routes that come and
go with an address are told, others are not, and of a link only what Solaris knows: up, and whether it has a carrier.
"""

from __future__ import annotations

import sys
from _socket import AF_INET, AF_INET6, inet_ntop
from _struct import unpack_from

from sunlab.net import netlink, objects

# sizeof (rt_msghdr_t), ifa_msghdr_t, if_msghdr_t
ROUTE = 76
ADDRESS = 20
LINK = 84
PLACE = {AF_INET: 16, AF_INET6: 32}  # sockaddr_in, sockaddr_in6
CARD = 252  # sockaddr_dl
MULTICAST = "MULTICAST,IPv4"


def card(name: str, mac: bytes) -> str:
    """link_ntoa of route.c."""
    return f"{name}:{'.'.join(f'{byte:x}' for byte in mac)}" if mac else name


def mask(family: int, prefix: int) -> str:
    length = 4 if family == AF_INET else 16
    return named(family, ((1 << 8 * length) - (1 << 8 * length - prefix)).to_bytes(length, "big"))


def named(family: int, raw: bytes) -> str:
    return inet_ntop(family, raw) if any(raw) else "default"


def said(kind: str, size: int, about: str, kinds: str, *values: str) -> str:
    return (
        f"got message of size {size}\n{kind}: len {size}, {about}\nsockaddrs: <{kinds}>\n"
        + "".join(f" {value}" for value in values)
        + "\n"
    )


def address(added: bool, family: int, raw: bytes, prefix: int, interface: str) -> str:
    """An address comes: the address, then its route; it goes: the other way round (ip_rts_newaddrmsg)."""
    size = PLACE[family]
    own = named(family, raw)
    bits = mask(family, prefix)
    word = "RTM_NEWADDR: address being brought up" if added else "RTM_DELADDR: address being brought down"
    it = said(
        f"{word} on iface",
        ADDRESS + CARD + 3 * size,
        f"metric 0, flags:{'<UP>' if added else ''}",
        "NETMASK,IFP,IFA,BRD",
        bits,
        interface,
        own,
        "default",
    )
    route = said(
        "RTM_ADD: Add Route" if added else "RTM_DELETE: Delete Route",
        ROUTE + 2 * size,
        f"pid: 0, seq 0, errno 0, flags:{'<UP,DONE>' if added else '<DONE>'}\nlocks:  inits: ",
        "DST,NETMASK",
        own,
        bits,
    )
    return it + route if added else route + it


def link(index: int, up: bool, running: bool, interface: str) -> str:
    flags = ",".join([*["UP"] * up, "BROADCAST", *["RUNNING"] * running, MULTICAST])
    return said("RTM_IFINFO: iface status change", LINK + CARD, f"if# {index}, flags:<{flags}>", "IFP", interface)


class Listener:
    """Turns what the kernel here says into what Solaris would; `families`: those that were asked for."""

    def __init__(self, families: tuple[int, ...]) -> None:
        self.families = families
        self.cards: dict[int, str] = {}
        self.states: dict[int, tuple[bool, bool]] = {}
        for one in netlink.links():
            self.know(one)

    def know(self, one: netlink.Link) -> bool:
        """Is there anything new about it?"""
        self.cards[one.index] = card(objects.solaris(one.name), one.mac)
        before = self.states.get(one.index)
        self.states[one.index] = (one.up, one.running)
        return before != self.states[one.index]

    def told(self, kind: int, body: bytes) -> str:
        """What Solaris says of it, or nothing."""
        if kind == netlink.NEWLINK:
            one = netlink.read_link(body)
            if self.know(one):
                return link(one.index, one.up, one.running, self.cards[one.index])
        elif kind in (netlink.NEWADDR, netlink.DELADDR):
            family, prefix, _, _, index = unpack_from("BBBBi", body)
            values = netlink.attributes(body, 8)
            raw = values.get(netlink.IFA_LOCAL, values.get(netlink.IFA_ADDRESS, b""))
            # A link-local address that nobody asked for is Linux's own (see objects.all_addresses).
            if family in self.families and not (family == AF_INET6 and raw[:2] == b"\xfe\x80"):
                return address(kind == netlink.NEWADDR, family, raw, prefix, self.cards.get(index, "?"))
        return ""


def run(families: tuple[int, ...]) -> int:
    """Until it is ended."""
    events = netlink.events(netlink.LINK_GROUP | netlink.ADDRESS_GROUPS)
    listener = Listener(families)
    while True:
        try:
            heard = netlink.messages(events.recv(1 << 17))
        except OSError:  # the kernel had more to say than fits: it is lost, as on Solaris
            continue
        for kind, body in heard:
            sys.stdout.write(listener.told(kind, body))
        sys.stdout.flush()
