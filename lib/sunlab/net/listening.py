"""`route monitor`: prints the messages of a Solaris routing socket when an address or a link changes.

The text and order follow route.c (print_rtmsg) and ip_rts.c of illumos, and the sizes come from net/route.h. Only the
routes that are added and removed with an address are reported. A link is reported only when a flag that Solaris has
changes: whether it is up, and whether it has a carrier.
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
    """Format a link's name and MAC address as link_ntoa of route.c does."""
    return f"{name}:{'.'.join(f'{byte:x}' for byte in mac)}" if mac else name


def mask(family: int, prefix: int) -> str:
    length = 4 if family == AF_INET else 16
    return named(family, ((1 << 8 * length) - (1 << 8 * length - prefix)).to_bytes(length, "big"))


def named(family: int, raw: bytes) -> str:
    return inet_ntop(family, raw) if any(raw) else "default"


def said(kind: str, size: int, details: str, kinds: str, *values: str) -> str:
    """Format one routing message. `kinds` names the socket addresses whose `values` follow."""
    return (
        f"got message of size {size}\n{kind}: len {size}, {details}\nsockaddrs: <{kinds}>\n"
        + "".join(f" {value}" for value in values)
        + "\n"
    )


def address(added: bool, family: int, raw: bytes, prefix: int, interface: str) -> str:
    """Return the two messages for an address that was added or removed (ip_rts_newaddrmsg).

    An added address is reported before its route, and a removed address after its route.
    """
    size = PLACE[family]
    address_text = named(family, raw)
    netmask = mask(family, prefix)
    title = "RTM_NEWADDR: address being brought up" if added else "RTM_DELADDR: address being brought down"
    message = said(
        f"{title} on iface",
        ADDRESS + CARD + 3 * size,
        f"metric 0, flags:{'<UP>' if added else ''}",
        "NETMASK,IFP,IFA,BRD",
        netmask,
        interface,
        address_text,
        "default",
    )
    route = said(
        "RTM_ADD: Add Route" if added else "RTM_DELETE: Delete Route",
        ROUTE + 2 * size,
        f"pid: 0, seq 0, errno 0, flags:{'<UP,DONE>' if added else '<DONE>'}\nlocks:  inits: ",
        "DST,NETMASK",
        address_text,
        netmask,
    )
    return message + route if added else route + message


def link(index: int, up: bool, running: bool, interface: str) -> str:
    flags = ",".join([*["UP"] * up, "BROADCAST", *["RUNNING"] * running, MULTICAST])
    return said("RTM_IFINFO: iface status change", LINK + CARD, f"if# {index}, flags:<{flags}>", "IFP", interface)


class Listener:
    """Translates netlink events into Solaris routing messages, for the address families in `families`."""

    def __init__(self, families: tuple[int, ...]) -> None:
        self.families = families
        self.cards: dict[int, str] = {}
        self.states: dict[int, tuple[bool, bool]] = {}
        for datalink in netlink.links():
            self.know(datalink)

    def know(self, datalink: netlink.Link) -> bool:
        """Record the link's name and state. Return whether the state has changed."""
        self.cards[datalink.index] = card(objects.solaris(datalink.name), datalink.mac)
        before = self.states.get(datalink.index)
        self.states[datalink.index] = (datalink.up, datalink.running)
        return before != self.states[datalink.index]

    def told(self, kind: int, body: bytes) -> str:
        """Return the Solaris messages for a netlink event, or "" if there are none."""
        if kind == netlink.NEWLINK:
            datalink = netlink.read_link(body)
            if self.know(datalink):
                return link(datalink.index, datalink.up, datalink.running, self.cards[datalink.index])
        elif kind in (netlink.NEWADDR, netlink.DELADDR):
            family, prefix, _, _, index = unpack_from("BBBBi", body)
            values = netlink.attributes(body, 8)
            raw = values.get(netlink.IFA_LOCAL, values.get(netlink.IFA_ADDRESS, b""))
            # Linux adds link-local addresses by itself, so they are not reported (see `objects.all_addresses`).
            if family in self.families and not (family == AF_INET6 and raw[:2] == b"\xfe\x80"):
                return address(kind == netlink.NEWADDR, family, raw, prefix, self.cards.get(index, "?"))
        return ""


def run(families: tuple[int, ...]) -> int:
    """Print routing messages until the process is killed."""
    events = netlink.events(netlink.LINK_GROUP | netlink.ADDRESS_GROUPS)
    listener = Listener(families)
    while True:
        try:
            messages = netlink.messages(events.recv(1 << 17))
        except OSError:  # the socket buffer overflowed and events are lost, as on Solaris
            continue
        for kind, body in messages:
            sys.stdout.write(listener.told(kind, body))
        sys.stdout.flush()
