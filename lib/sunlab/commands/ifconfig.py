"""ifconfig(8): shows and configures logical interfaces such as net0:1.

The lab models -a, plumb, unplumb, addif, removeif, up, down, and an address with a netmask. All changes are temporary.
It does not model DHCP, tunnels, groups (use ipadm create-ipmp), ether, mtu or usesrc.
"""

from __future__ import annotations

import sys

from sunlab.net import address_objects, addresses, interfaces, netlink
from sunlab.net.address_objects import AddressObject
from sunlab.net.command_line import NetCommandError, NetUsageError

#: The flags of <net/if.h>, in the order in which they are printed.
FLAGS = (
    (0x1, "UP"),
    (0x2, "BROADCAST"),
    (0x8, "LOOPBACK"),
    (0x40, "RUNNING"),
    (0x800, "MULTICAST"),
    (0x40000, "DEPRECATED"),
    (0x1000000, "IPv4"),
    (0x2000000, "IPv6"),
    (0x10000000, "FAILED"),
    (0x2000000000, "VIRTUAL"),
)
SYNOPSIS = "ifconfig -a | <interface> [inet|inet6] [plumb|unplumb|addif <address>|removeif <address>|up|down|<address>]"


class LogicalInterface:
    """A logical interface such as net0:1, and its address object if it has one."""

    __slots__ = ("name", "family", "addrobj")

    def __init__(self, name: str, family: str, addrobj: AddressObject | None) -> None:
        self.name = name
        self.family = family
        self.addrobj = addrobj


def logical_interfaces(links: dict[str, netlink.Link], family: str) -> list[LogicalInterface]:
    """Return the logical interfaces of an address family, in order.

    An interface without an IPv4 address still has one logical interface, which is down.
    """
    all_addrobjs = address_objects.all_addresses(links)
    rows = []
    for name in interfaces.plumbed_links(links):
        on_interface = [
            addrobj
            for addrobj in all_addrobjs
            if addrobj.interface == name
            and addrobj.state != "disabled"
            and (":" in addrobj.address) == (family == "inet6")
        ]
        rows += [
            LogicalInterface(f"{name}:{number}" if number else name, family, addrobj)
            for number, addrobj in enumerate(on_interface)
        ]
        if not on_interface and family == "inet" and name != "lo0":
            rows.append(LogicalInterface(name, family, None))
    return rows


def format_flags(link: netlink.Link, name: str, row: LogicalInterface) -> str:
    up = row.addrobj is not None and row.addrobj.state in ("ok", "inaccessible")
    bits = 0x800 | (0x1000000 if row.family == "inet" else 0x2000000) | (0x1 if up else 0)
    bits |= 0x40 if link.running or name == "lo0" else 0x10000000
    if name == "lo0":
        bits |= 0x2000000008
    elif row.family == "inet":
        bits |= 0x2
    if row.addrobj is not None and row.addrobj.deprecated:
        bits |= 0x40000
    return f"{bits:x}<{','.join(word for bit, word in FLAGS if bits & bit)}>"


def format_interface(row: LogicalInterface, links: dict[str, netlink.Link]) -> str:
    name = row.name.partition(":")[0]
    link = links[name]
    if name == "lo0":
        mtu = 8232 if row.family == "inet" else 8252
    else:
        mtu = link.mtu
    text = f"{row.name}: flags={format_flags(link, name, row)} mtu {mtu} index {link.index}\n"
    from sunlab.net import zone_isolation

    zone = zone_isolation.read_assignments().get(row.addrobj.address) if row.addrobj else None
    text += f"\tzone {zone}\n" if zone else ""
    if row.family == "inet6":
        text += f"\tinet6 {row.addrobj.cidr if row.addrobj else '::/0'} \n"
    elif row.addrobj is None:
        text += "\tinet 0.0.0.0 netmask 0 \n"
    else:
        text += f"\tinet {row.addrobj.address} netmask {format_netmask(row.addrobj.prefix)} "
        text += "\n" if name == "lo0" else f"broadcast {broadcast_address(row.addrobj)}\n"
    if ":" not in row.name and name != "lo0":
        text += f"\tether {':'.join(f'{byte:x}' for byte in link.mac)} \n"
    return text


def format_netmask(prefix: int) -> str:
    return f"{(0xFFFFFFFF << (32 - prefix)) & 0xFFFFFFFF:08x}"


def broadcast_address(addrobj: AddressObject) -> str:
    from sunlab.net import properties

    return properties.broadcast_address(addrobj)


def parse_netmask(netmask: str) -> int:
    """Return the prefix length of a netmask such as 255.255.255.0 or ffffff00. Raise `NetCommandError` if it is
    invalid.
    """
    try:
        number = int.from_bytes(netlink.pack_address(netmask)[1], "big") if "." in netmask else int(netmask, 16)
    except (OSError, ValueError):
        raise NetCommandError(f"{netmask}: bad address") from None
    bits = f"{number:032b}"
    if "01" in bits or len(bits) > 32:
        raise NetCommandError(f"{netmask}: bad address")
    return bits.count("1")


def classful_prefix(address: str) -> int:
    """Return the prefix length of the address's class, which ifconfig still uses when no netmask is given."""
    first = int(address.partition(".")[0])
    if first < 128:
        return 8
    return 16 if first < 192 else 24


def pop_address(args: list[str]) -> tuple[str, int]:
    """Remove an address from the front of `args`. Return the address and its prefix length.

    The prefix length comes from a suffix such as /24, from a `netmask` that follows, or from the address's class.
    """
    text = args.pop(0)
    if "/" in text or ":" in text:
        return addresses.parse_address(text)
    address, _ = addresses.parse_address(text)
    if args[:1] == ["netmask"] and len(args) > 1:
        prefix = parse_netmask(args[1])
        del args[:2]
        return address, prefix
    return address, classful_prefix(address)


def find_logical(name: str, family: str, links: dict[str, netlink.Link]) -> LogicalInterface:
    for row in logical_interfaces(links, family):
        if row.name == name:
            return row
    raise NetCommandError(f"status: SIOCGLIFFLAGS: {name}: no such interface")


def add_address(interface: str, args: list[str], links: dict[str, netlink.Link]) -> AddressObject:
    """Create an address object in the state `down`. Its name is generated, and only ipadm shows it."""
    address, prefix = pop_address(args)
    taken = address_objects.all_addresses(links)
    if any(addrobj.address == address for addrobj in taken):
        raise NetCommandError(f"{address}: address already in use")
    name = addresses.free_name(interface, address, {addrobj.name for addrobj in taken})
    addrobj = AddressObject(name, address, prefix, "down")
    address_objects.save_object(addrobj)
    return addrobj


def change_interface(name: str, family: str, args: list[str]) -> None:
    """Plumb, unplumb or configure the logical interface."""
    interface = name.partition(":")[0]
    if args == ["plumb"]:
        interfaces.plumb(interface, address_objects.links())
        return
    links = address_objects.links()
    row = find_logical(name, family, links)
    if args == ["unplumb"]:
        unplumb(row, links)
    else:
        configure(row, args, links)


def unplumb(row: LogicalInterface, links: dict[str, netlink.Link]) -> None:
    if ":" in row.name:
        remove_address(row, links)
        return
    interfaces.deactivate_addresses(row.name, links)
    interfaces.unplumb(row.name, links)


def configure(row: LogicalInterface, args: list[str], links: dict[str, netlink.Link]) -> None:
    """Apply the arguments in order, each to the result of the previous one. Raise `NetCommandError` if one fails."""
    name = row.name
    family = row.family
    addrobj = row.addrobj
    interface = name.partition(":")[0]
    while args:
        word = args[0]
        if word in ("up", "down"):
            args.pop(0)
            addrobj = set_state(name, addrobj, word == "up", links)
        elif word == "addif" and len(args) > 1:
            args.pop(0)
            addrobj = add_address(interface, args, links)
            number = next(
                other.name
                for other in logical_interfaces(links, family)
                if other.addrobj and other.addrobj.name == addrobj.name
            )
            sys.stdout.write(f"Created new logical interface {number}\n")
        elif word == "removeif" and len(args) > 1:
            address = args[1]
            del args[:2]
            remove_address(
                next(
                    (
                        other
                        for other in logical_interfaces(links, family)
                        if other.addrobj
                        and other.addrobj.address == address
                        and other.name.partition(":")[0] == interface
                    ),
                    LogicalInterface(name, family, None),
                ),
                links,
            )
        elif word in ("zone", "-zone") and addrobj is not None and (word == "-zone" or len(args) > 1):
            args.pop(0)
            assign_to_zone(name, addrobj, args.pop(0) if word == "zone" else "")
        elif word == "broadcast" and args[1:2] == ["+"]:
            del args[:2]
        elif word[0].isdigit() or ":" in word:
            if addrobj is not None:
                raise NetCommandError("sunlab: another address instead of the one there: not modelled in this lab")
            addrobj = add_address(interface, args, links)
        else:
            raise NetCommandError(f"sunlab: {word}: not modelled in this lab")


def set_state(name: str, addrobj: AddressObject | None, up: bool, links: dict[str, netlink.Link]) -> AddressObject:
    if addrobj is None:
        raise NetCommandError(f"sunlab: {name} has no address to bring up or down: not modelled in this lab")
    if up and addrobj.state in ("down", "duplicate"):
        addrobj.state = address_objects.bring_object_up(addrobj, links)
        if addrobj.state == "duplicate":
            raise NetCommandError(f"setifflags: SIOCSLIFFLAGS: {name}: Duplicate address detected")
    elif not up:
        address_objects.bring_object_down(addrobj, links)
        addrobj.state = "down"
    address_objects.save_object(addrobj)
    return addrobj


def assign_to_zone(name: str, addrobj: AddressObject, zone: str) -> None:
    """Assign the address to the zone, or to the global zone if `zone` is empty."""
    from sunlab.net import zone_isolation

    if zone and not zone_isolation.is_up(zone):
        raise NetCommandError(f"unknown zone '{zone}'")
    if zone and ":" not in name and ":" not in addrobj.address:
        raise NetCommandError(f"SIOCSLIFZONE: {name}: Operation not supported")
    zone_isolation.assign_addresses(zone, addrobj.address)


def remove_address(row: LogicalInterface, links: dict[str, netlink.Link]) -> None:
    if row.addrobj is None:
        raise NetCommandError("removeif: no such logical interface")
    address_objects.bring_object_down(row.addrobj, links)
    address_objects.delete_object(row.addrobj.name)


def main(argv: list[str]) -> int:
    args = list(argv)
    try:
        if not args:
            raise NetUsageError(SYNOPSIS)
        name, links = args.pop(0), address_objects.links()
        family = args.pop(0) if args[:1] in (["inet"], ["inet6"]) else ""
        if args and name != "-a":
            change_interface(name, family or "inet", args)
            return 0
        if args or name.startswith("-") and name != "-a":
            raise NetUsageError(SYNOPSIS)
        if family:
            families = [family]
        else:
            families = ["inet", "inet6"] if name == "-a" else ["inet"]
        chosen = [
            row
            for each_family in families
            for row in logical_interfaces(links, each_family)
            if name in ("-a", row.name)
        ]
        if not chosen:
            raise NetCommandError(f"status: SIOCGLIFFLAGS: {name}: no such interface")
        sys.stdout.write("".join(format_interface(row, links) for row in chosen))
    except NetUsageError as error:
        sys.stderr.write(f"usage: {error.form}\n")
        return 1
    except (NetCommandError, netlink.NetlinkError) as refused:
        sys.stderr.write(f"ifconfig: {refused}\n")
        return 1
    return 0
