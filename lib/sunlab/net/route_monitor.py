"""`route monitor`: prints the messages of a Solaris routing socket when an address or a link changes.

The text and order follow route.c (print_rtmsg) and ip_rts.c of illumos, and the sizes come from net/route.h. Only the
routes that are added and removed with an address are reported. A link is reported only when a flag that Solaris has
changes: whether it is up, and whether it has a carrier.
"""

from __future__ import annotations

import sys
from _socket import AF_INET, AF_INET6, inet_ntop
from _struct import unpack_from

from sunlab.net import address_objects, netlink

# sizeof (rt_msghdr_t), ifa_msghdr_t, if_msghdr_t
RT_MSGHDR_SIZE = 76
IFA_MSGHDR_SIZE = 20
IF_MSGHDR_SIZE = 84
SOCKADDR_SIZES = {AF_INET: 16, AF_INET6: 32}  # sockaddr_in, sockaddr_in6
SOCKADDR_DL_SIZE = 252  # sockaddr_dl
MULTICAST = "MULTICAST,IPv4"


def format_link_address(name: str, mac: bytes) -> str:
    """Format a link's name and MAC address as link_ntoa of route.c does."""
    return f"{name}:{'.'.join(f'{byte:x}' for byte in mac)}" if mac else name


def format_netmask(family: int, prefix: int) -> str:
    length = 4 if family == AF_INET else 16
    return format_address(family, ((1 << 8 * length) - (1 << 8 * length - prefix)).to_bytes(length, "big"))


def format_address(family: int, raw: bytes) -> str:
    return inet_ntop(family, raw) if any(raw) else "default"


def format_message(kind: str, size: int, details: str, kinds: str, *values: str) -> str:
    """Format one routing message. `kinds` names the socket addresses whose `values` follow."""
    return (
        f"got message of size {size}\n{kind}: len {size}, {details}\nsockaddrs: <{kinds}>\n"
        + "".join(f" {value}" for value in values)
        + "\n"
    )


def address_messages(added: bool, family: int, raw: bytes, prefix: int, interface: str) -> str:
    """Return the two messages for an address that was added or removed (ip_rts_newaddrmsg).

    An added address is reported before its route, and a removed address after its route.
    """
    size = SOCKADDR_SIZES[family]
    address_text = format_address(family, raw)
    netmask = format_netmask(family, prefix)
    title = "RTM_NEWADDR: address being brought up" if added else "RTM_DELADDR: address being brought down"
    message = format_message(
        f"{title} on iface",
        IFA_MSGHDR_SIZE + SOCKADDR_DL_SIZE + 3 * size,
        f"metric 0, flags:{'<UP>' if added else ''}",
        "NETMASK,IFP,IFA,BRD",
        netmask,
        interface,
        address_text,
        "default",
    )
    route = format_message(
        "RTM_ADD: Add Route" if added else "RTM_DELETE: Delete Route",
        RT_MSGHDR_SIZE + 2 * size,
        f"pid: 0, seq 0, errno 0, flags:{'<UP,DONE>' if added else '<DONE>'}\nlocks:  inits: ",
        "DST,NETMASK",
        address_text,
        netmask,
    )
    return message + route if added else route + message


def change_message(family: int, raw: bytes, prefix: int, interface: str) -> str:
    """Return the message for an address that was set on a logical interface (ip_if.c, ip_sioctl_addr_tail)."""
    return format_message(
        "RTM_CHGADDR: address being changed on iface",
        IFA_MSGHDR_SIZE + SOCKADDR_DL_SIZE + 3 * SOCKADDR_SIZES[family],
        "metric 0, flags:",
        "NETMASK,IFP,IFA,BRD",
        format_netmask(family, prefix),
        interface,
        format_address(family, raw),
        "default",
    )


def link_message(index: int, up: bool, running: bool, interface: str) -> str:
    flags = ",".join([*["UP"] * up, "BROADCAST", *["RUNNING"] * running, MULTICAST])
    return format_message(
        "RTM_IFINFO: iface status change",
        IF_MSGHDR_SIZE + SOCKADDR_DL_SIZE,
        f"if# {index}, flags:<{flags}>",
        "IFP",
        interface,
    )


class RouteEventTranslator:
    """Translates netlink events into Solaris routing messages, for the address families in `families`."""

    def __init__(self, families: tuple[int, ...]) -> None:
        self.families = families
        self.link_addresses: dict[int, str] = {}
        self.states: dict[int, tuple[bool, bool]] = {}
        for datalink in netlink.links():
            self.update_link(datalink)

    def update_link(self, datalink: netlink.Link) -> bool:
        """Record the link's name and state. Return whether the state has changed."""
        self.link_addresses[datalink.index] = format_link_address(
            address_objects.solaris_name(datalink.name), datalink.mac
        )
        before = self.states.get(datalink.index)
        self.states[datalink.index] = (datalink.up, datalink.running)
        return before != self.states[datalink.index]

    def translate(self, kind: int, body: bytes) -> str:
        """Return the Solaris messages for a netlink event, or "" if there are none."""
        if kind == netlink.NEWLINK:
            datalink = netlink.parse_link(body)
            if self.update_link(datalink):
                return link_message(datalink.index, datalink.up, datalink.running, self.link_addresses[datalink.index])
        elif kind in (netlink.NEWADDR, netlink.DELADDR):
            family, prefix, _, _, index = unpack_from("BBBBi", body)
            values = netlink.parse_attributes(body, 8)
            raw = values.get(netlink.IFA_LOCAL, values.get(netlink.IFA_ADDRESS, b""))
            # Linux adds link-local addresses by itself, so they are not reported (see `address_objects.all_addresses`).
            if family in self.families and not (family == AF_INET6 and raw[:2] == b"\xfe\x80"):
                address = (family, raw, prefix, self.link_addresses.get(index, "?"))
                down = address_messages(False, *address)
                if kind == netlink.DELADDR:
                    return down
                # A new address is first reported as changed and as down.
                return change_message(*address) + down + address_messages(True, *address)
        return ""


def run(families: tuple[int, ...]) -> int:
    """Print routing messages until the process is killed."""
    events = netlink.open_event_socket(netlink.LINK_GROUP | netlink.ADDRESS_GROUPS)
    listener = RouteEventTranslator(families)
    while True:
        try:
            messages = netlink.split_messages(events.recv(1 << 17))
        except OSError:  # the socket buffer overflowed and events are lost, as on Solaris
            continue
        for kind, body in messages:
            sys.stdout.write(listener.translate(kind, body))
        sys.stdout.flush()
