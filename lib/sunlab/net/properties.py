"""The ipadm(8) subcommands for the properties of address objects, and for the standby property of interfaces."""

from __future__ import annotations

from sunlab.net import address_objects, interfaces, ipmp_groups, multipath, persistent
from sunlab.net.address_objects import AddressObject
from sunlab.net.command_line import NetCommandError, NetUsageError, parse_options, print_table
from sunlab.net.netlink import Link

COLUMNS = {"ADDROBJ": 18, "PROPERTY": 11, "PERM": 5, "CURRENT": 16, "PERSISTENT": 16, "DEFAULT": 16, "POSSIBLE": 15}
IF_COLUMNS = {
    "IFNAME": 12,
    "PROPERTY": 16,
    "PROTO": 6,
    "PERM": 5,
    "CURRENT": 11,
    "PERSISTENT": 11,
    "DEFAULT": 11,
    "POSSIBLE": 16,
}
KNOWN = ("broadcast", "deprecated", "prefixlen", "private", "transmit", "zone")
MODELLED = ("broadcast", "deprecated", "prefixlen", "zone")


def broadcast_address(addrobj: AddressObject) -> str:
    """Return the broadcast address as Solaris sets it, which is the last address of the network. IPv6 has none."""
    if ":" in addrobj.address:
        return ""
    number = int.from_bytes(bytes(int(part) for part in addrobj.address.split(".")), "big") | (
        (1 << (32 - addrobj.prefix)) - 1
    )
    return ".".join(str(part) for part in number.to_bytes(4, "big"))


def property_row(addrobj: AddressObject, name: str) -> dict[str, str]:
    """Return the row of `show-addrprop` for one property of an address object."""
    is_persistent = addrobj.up_at_boot is not None
    prefixes = "1-126,128" if ":" in addrobj.address else "1-30,32"
    deprecated_at_boot = "on" if addrobj.deprecated_at_boot else "off"
    from sunlab.net import zone_isolation

    values = {
        "broadcast": ("r-", broadcast_address(addrobj), "", broadcast_address(addrobj), ""),
        "deprecated": (
            "rw",
            "on" if addrobj.deprecated else "off",
            deprecated_at_boot if is_persistent else "",
            "off",
            "on,off",
        ),
        "prefixlen": ("rw", str(addrobj.prefix), str(addrobj.prefix) if is_persistent else "", "", prefixes),
        "zone": ("rw", zone_isolation.read_assignments().get(addrobj.address, "global"), "", "global", ""),
    }
    perm, current, at_boot, default, possible = values[name]
    if addrobj.state == "disabled":
        current = ""
    return {
        "ADDROBJ": addrobj.name,
        "PROPERTY": name,
        "PERM": perm,
        "CURRENT": current,
        "PERSISTENT": at_boot,
        "DEFAULT": default,
        "POSSIBLE": possible,
    }


def show_addrprop(args: list[str]) -> None:
    opts, names = parse_options(args, "po", "c")
    if len(names) > 1:
        raise NetUsageError("show-addrprop [[-c] -o <field>,...] [-p <prop>,...] <addrobj>")
    if names and "/" not in names[0]:
        raise NetCommandError("invalid addrobj name provided")
    wanted = opts["p"].split(",") if "p" in opts else list(MODELLED)
    for name in wanted:
        require_modelled(name, "show-addrprop")
    addrobjs = [
        addrobj
        for addrobj in address_objects.all_addresses(address_objects.links())
        if not addrobj.name.endswith("/?") and addrobj.kind == "static"
    ]
    chosen = [
        addrobj for addrobj in addrobjs if not names or names[0] == addrobj.name or names[0] == f"{addrobj.interface}/"
    ]
    if names and not chosen and not names[0].endswith("/"):
        raise NetCommandError(f"addrobj not found: {names[0]}")
    print_table(
        COLUMNS, ",".join(COLUMNS), [property_row(addrobj, name) for addrobj in chosen for name in wanted], opts, "c"
    )


def require_modelled(name: str, verb: str) -> None:
    """Raise `NetCommandError` if the property is unknown or not modelled."""
    if name not in KNOWN:
        raise NetCommandError(f"{verb}: {name}: Unknown property")
    if name not in MODELLED:
        raise NetCommandError(f"sunlab: {verb} -p {name}: not modelled in this lab")


def set_addrprop(args: list[str]) -> None:
    opts, names = parse_options(args, "p", "t")
    name, equals, value = opts.get("p", "").partition("=")
    if len(names) != 1 or not name:
        raise NetUsageError("set-addrprop [-t] -p <prop>=<value[,...]> <addrobj>")
    if not value:
        raise NetCommandError("please specify the value to be set.")
    set_address_property("set-addrprop", names[0], name, value, "t" in opts)


def reset_addrprop(args: list[str]) -> None:
    opts, names = parse_options(args, "p", "t")
    name = opts.get("p", "")
    if len(names) != 1 or not name:
        raise NetUsageError("reset-addrprop [-t] -p <prop> <addrobj>")
    if name == "prefixlen":
        raise NetCommandError("reset-addrprop: prefixlen: Operation not supported")
    set_address_property("reset-addrprop", names[0], name, "global" if name == "zone" else "off", "t" in opts)


def set_address_property(verb: str, object_name: str, name: str, value: str, temporary: bool) -> None:
    """Set a property of an address object. Raise `NetCommandError` on error."""
    require_modelled(name, verb)
    links = address_objects.links()
    addrobj = next((addrobj for addrobj in address_objects.all_addresses(links) if addrobj.name == object_name), None)
    if addrobj is None:
        raise NetCommandError(f"{verb}: {name}: Object not found")
    if addrobj.kind != "static" or name == "broadcast":
        raise NetCommandError(f"{verb}: {name}: Operation not supported")
    if addrobj.state == "disabled":
        raise NetCommandError(f"{verb}: {name}: Operation not supported on disabled object")
    if not temporary and addrobj.up_at_boot is None:
        raise NetCommandError(f"{verb}: {name}: Persistent operation on temporary object")
    if name == "zone":
        set_zone_property(f"{verb}: {name}", addrobj, value, temporary, links)
        return
    check_value(addrobj, f"{verb}: {name}", name, value)
    old_state = addrobj.state
    if old_state not in ("down", "duplicate"):
        address_objects.bring_object_down(addrobj, links)
    if name == "deprecated":
        addrobj.deprecated = value == "on"
    else:
        addrobj.prefix = int(value)
    addrobj.state = old_state if old_state in ("down", "duplicate") else address_objects.bring_object_up(addrobj, links)
    address_objects.save_object(addrobj)
    if not temporary:
        persistent.put_address(addrobj.name, addrobj.kind, addrobj.cidr, bool(addrobj.up_at_boot), addrobj.deprecated)


def set_zone_property(
    error_prefix: str, addrobj: AddressObject, zone: str, temporary: bool, links: dict[str, Link]
) -> None:
    """Set the property `zone` (i_ipadm_set_zone of libipadm).

    The first IPv4 address of an interface (ipif_id 0) cannot move to a zone (ip_sioctl_slifzone of the kernel).
    """
    from sunlab.net import zone_isolation

    if not temporary:
        raise NetCommandError(f"{error_prefix}: Operation not supported")
    if zone != "global" and not zone_isolation.is_up(zone):
        raise NetCommandError(f"{error_prefix}: Invalid argument provided")
    on_interface = [
        other
        for other in address_objects.all_addresses(links)
        if other.interface == addrobj.interface and ":" not in other.address and other.state != "disabled"
    ]
    if zone != "global" and ":" not in addrobj.address and on_interface[0].name == addrobj.name:
        raise NetCommandError(f"{error_prefix}: Operation not supported")
    zone_isolation.assign_addresses("" if zone == "global" else zone, addrobj.address)


def check_value(addrobj: AddressObject, error_prefix: str, name: str, value: str) -> None:
    if name == "deprecated":
        if value not in ("on", "off"):
            raise NetCommandError(f"{error_prefix}: Invalid argument provided")
        return
    bits = 128 if ":" in addrobj.address else 32
    if not value.isdigit() or int(value) not in (*range(1, bits - 1), bits):  # ipadm_addr.c, i_ipadm_set_prefixlen
        raise NetCommandError(f"{error_prefix}: Invalid argument provided")


def set_ifprop(args: list[str]) -> None:
    opts, names = parse_options(args, "pm", "t")
    name, _, value = opts.get("p", "").partition("=")
    if len(names) != 1 or "m" not in opts or not name:
        raise NetUsageError("set-ifprop [-t] -p <prop>=<value[,...]> -m <protocol> <interface>")
    if name != "standby":
        raise NetCommandError(f"sunlab: set-ifprop -p {name}: not modelled in this lab")
    if value not in ("on", "off"):
        raise NetCommandError("set-ifprop: standby: Invalid argument provided")
    group = next((group for group in ipmp_groups.read().values() if names[0] in group.members), None)
    if group is None:
        raise NetCommandError("sunlab: set-ifprop -p standby of an interface without a group: not modelled in this lab")
    others = tuple(member for member in group.standby if member != names[0])
    standby = (*others, names[0]) if value == "on" else others
    multipath.update_group(ipmp_groups.IpmpGroup(group.name, group.members, standby), "t" in opts)


def show_ifprop(args: list[str]) -> None:
    opts, names = parse_options(args, "pmo", "c")
    if len(names) > 1:
        raise NetUsageError("show-ifprop [[-c] -o <field>,...] [-p <prop>,...] [-m <protocol>] [interface]")
    for name in opts.get("p", "standby").split(","):
        if name != "standby":
            raise NetCommandError(f"sunlab: show-ifprop -p {name}: not modelled in this lab")
    selected = [interface for interface in interfaces.all_interfaces() if not names or interface.name == names[0]]
    if names and not selected:
        raise NetCommandError(f"no such object '{names[0]}': Interface does not exist")
    rows = [
        {
            "IFNAME": interface.name,
            "PROPERTY": "standby",
            "PROTO": opts.get("m", "ip"),
            "PERM": "rw",
            "CURRENT": "on" if "s" in interface.current else "off",
            "PERSISTENT": "on" if "s" in interface.at_boot else "",
            "DEFAULT": "off",
            "POSSIBLE": "on,off",
        }
        for interface in selected
    ]
    print_table(IF_COLUMNS, ",".join(IF_COLUMNS), rows, opts, "c")
