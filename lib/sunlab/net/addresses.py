"""The ipadm(8) subcommands for address objects. Formats and messages follow ipadm.c and libipadm of illumos."""

from __future__ import annotations

import sys

from sunlab import platform
from sunlab.net import address_objects, ipmp_groups, netlink, persistent
from sunlab.net.address_objects import AddressObject
from sunlab.net.command_line import NetCommandError, NetUsageError, parse_options, print_table
from sunlab.platform import Platform

COLUMNS = {"ADDROBJ": 18, "TYPE": 9, "STATE": 13, "CURRENT": 8, "PERSISTENT": 11, "ADDR": 46}
CREATE_SYNOPSIS = "create-addr [-t] -T static [-d] -a{local|remote}=addr[/prefixlen] <addrobj>"
TEMPORARY_OBJECT_ERROR = "Persistent operation on temporary object"


def here() -> Platform:
    return platform.here()


def show_addr(args: list[str]) -> None:
    opts, names = parse_options(args, "o", "p")
    if "p" in opts and "o" not in opts:
        raise NetCommandError("-p requires -o")
    if len(names) > 1:
        raise NetUsageError("show-addr [[-p] -o <field>,...] [<addrobj>]")
    name = names[0] if names else ""
    if name and "/" not in name and not here().guesses_address:
        raise NetCommandError("Invalid address object name provided")
    links = address_objects.links()
    addrobjs = address_objects.all_addresses(links)
    interface, slash, label = name.partition("/")
    if interface and not label and not has_interface(interface, links):
        raise NetCommandError("Could not get address: Interface does not exist")
    rows = [
        address_row(addrobj)
        for addrobj in addrobjs
        if not name or addrobj.name == name or not label and addrobj.interface == interface
    ]
    print_table(COLUMNS, "ADDROBJ,TYPE,STATE,ADDR", rows, opts)
    if label and not rows:
        raise NetCommandError("Address object not found")


def has_interface(interface: str, links: dict[str, netlink.Link]) -> bool:
    from sunlab.net import interfaces

    return interfaces.exists(interface, links)


def address_row(addrobj: AddressObject) -> dict[str, str]:
    return {
        "ADDROBJ": addrobj.name,
        "TYPE": addrobj.kind,
        "STATE": addrobj.state,
        "ADDR": addrobj.cidr,
        "CURRENT": addrobj.current,
        "PERSISTENT": "---" if addrobj.up_at_boot is None else addrobj.at_boot,
    }


def free_name(interface: str, address: str, taken: set[str]) -> str:
    """Return the first unused name in the series that Solaris generates: net0/v4, net0/v4a, net0/v4b and so on."""
    stem = f"{interface}/{'v6' if ':' in address else 'v4'}"
    names = [stem] + [stem + letter for letter in "abcdefghijklmnopqrstuvwxyz"]
    for name in names:
        if name not in taken:
            return name
    raise NetCommandError("Could not create address: Already exists")


def create_addr(args: list[str]) -> None:
    opts, names = parse_options(args, "Taipwh", "td1")
    system = here()
    kind = opts.get("T", "static" if system.guesses_address else "")
    if not kind or len(names) != 1:
        raise NetUsageError(CREATE_SYNOPSIS, "Invalid arguments")
    name = names[0]
    interface, slash, label = name.partition("/")
    if not label and (slash or not system.guesses_address):
        raise NetUsageError(CREATE_SYNOPSIS, f"invalid address object name: {name}")
    if kind not in ("static", "dhcp", "addrconf", *(["vrrp"] if system.guesses_address else [])):
        raise NetCommandError(f"Invalid address type {kind}")
    if kind in ("dhcp", "vrrp") or any(letter in opts for letter in "iwh1") or kind == "static" and "p" in opts:
        raise NetCommandError(f"sunlab: create-addr -T {kind}: not modelled in this lab")
    if kind == "static" and "a" not in opts or kind == "addrconf" and ("a" in opts or "d" in opts):
        raise NetUsageError(CREATE_SYNOPSIS, f"Invalid arguments for type {kind}")
    address, prefix = parse_address(opts["a"]) if kind == "static" else ("::", 0)
    if label and not is_valid_label(label):
        raise NetCommandError("Error in creating address object: Invalid argument provided")
    links = address_objects.links()
    addrobjs = address_objects.all_addresses(links)
    if not label:
        name = free_name(interface, address, {addrobj.name for addrobj in addrobjs})
    if "t" not in opts:
        refuse_temporary_link(interface, links)
    ensure_interface(interface, links, system.plumbs_for_address)
    is_group_member = any(interface in group.members for group in ipmp_groups.read().values())
    if is_group_member and not system.test_addresses:
        raise NetCommandError("Could not create address: Operation not supported")
    if (
        kind == "static"
        and ":" in address
        and interface != "lo0"
        and not any(addrobj.interface == interface and ":" in addrobj.address for addrobj in addrobjs)
    ):
        # The first logical interface accepts only the link-local address (ip_if.c, ip_sioctl_addr).
        raise NetCommandError("Could not create address: Can't assign requested address")
    if any(addrobj.name == name for addrobj in [*addrobjs, *address_objects.orphaned_objects()]):
        raise NetCommandError("Could not create address: Address object already exists")
    if kind == "static" and any(
        addrobj.address == address and addrobj.state not in ("disabled", "duplicate") for addrobj in addrobjs
    ):
        raise NetCommandError("Could not create address: Address already in use")
    # A duplicate address is a soft error: the command succeeds, and the object's state is `duplicate`
    # (IPADM_DAD_FOUND).
    addrobj = AddressObject(name, address, prefix, "down", kind, deprecated=is_group_member)
    if "d" not in opts:
        addrobj.state = address_objects.bring_object_up(addrobj, links)
    address_objects.save_object(addrobj)
    if "t" not in opts:
        persistent.put_address(name, kind, addrobj.cidr, "d" not in opts)
    from sunlab.net import profile

    if profile.active() != "DefaultFixed":
        delete_addr([name])  # nwamd removes an address that it did not create
    if not label:
        sys.stdout.write(f"{name}\n")


def refuse_temporary_link(interface: str, links: dict[str, netlink.Link]) -> None:
    """Raise `NetCommandError` if the link cannot have a persistent address."""
    from sunlab.net import interfaces

    if interfaces.is_temporary_link(interface, links):
        raise NetCommandError(f"Could not create address: {interfaces.TEMPORARY_OBJECT}")


def ensure_interface(interface: str, links: dict[str, netlink.Link], may_plumb: bool) -> None:
    """Ensure that the IP interface exists, and create it if `may_plumb`. Raise `NetCommandError` otherwise."""
    from sunlab.net import interfaces

    if interfaces.exists(interface, links):
        return
    if not may_plumb:
        raise NetCommandError("Could not create address: Interface does not exist")
    try:
        interfaces.plumb(interface, links)
    except NetCommandError as error:
        raise NetCommandError(f"Could not create address: {error}") from None


def is_valid_label(label: str) -> bool:
    """Return whether the label is up to 31 letters and digits and begins with a letter
    (i_ipadm_is_user_aobjname_valid).
    """
    return label.isascii() and label.isalnum() and label[0].isalpha() and len(label) < 32


def parse_address(text: str) -> tuple[str, int]:
    """Parse [local=]ADDRESS[/PREFIX]. Return the canonical address and the prefix length, or raise
    `NetCommandError`.
    """
    key, equals, value = text.rpartition("=")
    if equals and key != "local":
        raise NetCommandError(f"sunlab: -a {key}=: not modelled in this lab")
    address, slash, prefix = value.partition("/")
    max_prefix = 128 if ":" in address else 32
    try:
        family, raw = netlink.pack_address(address)
        bits = int(prefix) if slash else max_prefix
    except (OSError, ValueError):
        raise NetCommandError("Error in setting local address: Invalid address") from None
    if not 0 <= bits <= max_prefix:
        raise NetCommandError("Error in setting local address: Invalid address")
    from _socket import inet_ntop

    return inet_ntop(family, raw), bits


def find_address_object(text: str, name: str, links: dict[str, netlink.Link]) -> AddressObject:
    """Return the address object with this name. If there is none, raise `NetCommandError` with `text` before the
    reason.
    """
    for addrobj in [*address_objects.all_addresses(links), *address_objects.orphaned_objects()]:
        if addrobj.name == name and not name.endswith("/?"):
            return addrobj
    raise NetCommandError(f"{text}: Object not found")


def delete_addr(args: list[str]) -> None:
    opts, names = parse_options(args, "", "r")
    if len(names) != 1:
        raise NetUsageError("delete-addr [-r] <addrobj>")
    links = address_objects.links()
    addrobj = find_address_object("could not delete address", names[0], links)
    if "r" in opts:
        raise NetCommandError("could not delete address: Operation not supported")  # there is no lease to release
    if addrobj.state not in ("duplicate", "disabled", "down", address_objects.GONE):
        address_objects.bring_object_down(addrobj, links)
    address_objects.delete_object(addrobj.name)
    assign_to_zone(addrobj.address, "")
    if addrobj.up_at_boot is not None:
        persistent.drop("addr", addrobj.name)


def assign_to_zone(address: str, zone: str) -> None:
    """Assign the address to the zone, or to the global zone if `zone` is empty."""
    from sunlab.net import zone_isolation  # imported late: few addresses are in a zone

    if zone or address in zone_isolation.read_assignments():
        zone_isolation.assign_addresses(zone, address)


def parse_address_operand(
    args: list[str], verb: str, text: str, only_temporary: bool = False
) -> tuple[bool, AddressObject]:
    """Parse `[-t] <addrobj>`.

    Return whether -t is given, and the address object. Raise `NetUsageError` or `NetCommandError` on error.
    """
    from sunlab.net import interfaces

    temporary, name = interfaces.parse_single_operand(args, f"{verb} [-t] <addrobj>")
    if only_temporary and not temporary:
        raise NetCommandError(f"persistent operation not supported for {verb}")
    return temporary, find_address_object(text, name, address_objects.links())


def mark_up_or_down(args: list[str], up: bool) -> None:
    """Run up-addr or down-addr."""
    word = "up" if up else "down"
    text = f"Could not mark the address {word}"
    temporary, addrobj = parse_address_operand(args, f"{word}-addr", text)
    if addrobj.state == "disabled":
        raise NetCommandError(f"{text}: Operation not supported on disabled object")
    if not temporary and addrobj.up_at_boot is None:
        raise NetCommandError(f"{text}: {TEMPORARY_OBJECT_ERROR}")
    links = address_objects.links()
    if not up:
        address_objects.bring_object_down(addrobj, links)
        addrobj.state = "down"
    elif addrobj.state in ("down", "duplicate"):
        addrobj.state = address_objects.bring_object_up(addrobj, links)
    else:
        addrobj.state = "ok"
    address_objects.save_object(addrobj)
    if up and addrobj.state == "duplicate":
        raise NetCommandError(f"{text}: Duplicate address detected")
    if not temporary:
        persistent.put_address(addrobj.name, addrobj.kind, addrobj.cidr, up, addrobj.deprecated_at_boot)


def up_addr(args: list[str]) -> None:
    mark_up_or_down(args, True)


def down_addr(args: list[str]) -> None:
    mark_up_or_down(args, False)


def disable_addr(args: list[str]) -> None:
    text = "could not disable address"
    _, addrobj = parse_address_operand(args, "disable-addr", text, True)
    if addrobj.up_at_boot is None:
        raise NetCommandError(f"{text}: {TEMPORARY_OBJECT_ERROR}")
    if addrobj.state == "disabled":
        raise NetCommandError(f"{text}: Operation not supported on disabled object")
    address_objects.bring_object_down(addrobj, address_objects.links())
    address_objects.delete_object(addrobj.name)


def enable_addr(args: list[str]) -> None:
    text = "could not enable address"
    _, addrobj = parse_address_operand(args, "enable-addr", text, True)
    if addrobj.state != "disabled":
        raise NetCommandError(f"{text}: Address object already exists")
    links = address_objects.links()
    ensure_interface(addrobj.interface, links, True)
    addrobj.state = address_objects.bring_object_up(addrobj, links) if addrobj.up_at_boot else "down"
    address_objects.save_object(addrobj)


def refresh_addr(args: list[str]) -> None:
    """Repeat duplicate address detection. A duplicate address comes up if the other machine no longer has it."""
    opts, names = parse_options(args, "", "i")
    if len(names) != 1:
        raise NetUsageError("refresh-addr [-i] <addrobj>")
    links = address_objects.links()
    addrobj = find_address_object("could not refresh address", names[0], links)
    if addrobj.state == "disabled":
        raise NetCommandError("could not refresh address Operation not supported on disabled object")
    if addrobj.kind == "static" and addrobj.state in ("ok", "duplicate"):
        address_objects.bring_object_down(addrobj, links)
        addrobj.state = address_objects.bring_object_up(addrobj, links)
        address_objects.save_object(addrobj)
        if addrobj.state == "duplicate":
            raise NetCommandError("could not refresh address Duplicate address detected")


def show_tree() -> None:
    """Print every interface with its addresses below it, as `ipadm` without arguments does on Solaris 11.4."""
    from sunlab.net import interfaces

    columns = {"NAME": 18, "CLASS/TYPE": 11, "STATE": 13, "UNDER": 11, "ADDR": 46}
    addrobjs = address_objects.all_addresses(address_objects.links())
    group_of = {name: group.name for group in ipmp_groups.read().values() for name in group.members}
    rows = []
    for interface in interfaces.all_interfaces():
        rows.append(
            {
                "NAME": interface.name,
                "CLASS/TYPE": interface.kind,
                "STATE": interface.state,
                "UNDER": group_of.get(interface.name, ""),
                "ADDR": "",
            }
        )
        rows += [
            {
                "NAME": f"   {addrobj.name}",
                "CLASS/TYPE": addrobj.kind,
                "STATE": addrobj.state,
                "UNDER": "",
                "ADDR": addrobj.cidr,
            }
            for addrobj in addrobjs
            if addrobj.interface == interface.name
        ]
    print_table(columns, ",".join(columns), rows, {})
