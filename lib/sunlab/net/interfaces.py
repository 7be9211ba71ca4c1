"""The IP interfaces of a node, and the ipadm(8) subcommands for them (ipadm_if.c of illumos)."""

from __future__ import annotations

import os
import sys

from sunlab.net import _datalinks, address_objects, allowed_addresses, ipmp_groups, netlink, persistent, vnic
from sunlab.net.command_line import NetCommandError, NetUsageError, parse_options, print_table

#: A directory with a file for each link whose IP interface was deleted or not yet created. The link itself remains.
UNPLUMBED = f"{address_objects.STATE}/unplumbed"
COLUMNS = {"IFNAME": 11, "CLASS": 10, "STATE": 9, "ACTIVE": 7, "CURRENT": 13, "PERSISTENT": 11, "OVER": 20}
NO_LINK = "Could not open DLPI link"
TEMPORARY_OBJECT = "Persistent operation on temporary object"


class Interface:
    """An IP interface as `ipadm show-if` lists it. `current` and `at_boot` are its strings of flags."""

    __slots__ = ("name", "kind", "state", "current", "at_boot", "over")

    def __init__(self, name: str, kind: str, state: str, current: str, at_boot: str, over: str) -> None:
        self.name = name
        self.state = state
        self.current = current
        self.at_boot = at_boot
        self.over = over
        self.kind = kind  # loopback | ip | ipmp


def plumbed_links(links: dict[str, netlink.Link]) -> list[str]:
    """Return the links that have an IP interface.

    A physical link has one unless it was deleted. A VNIC must also be up, and an etherstub never has one.
    """
    return [
        name
        for name in links
        if not os.path.exists(f"{UNPLUMBED}/{name}")
        and links[name].kind != vnic.STUB
        and (links[name].kind != vnic.KIND or links[name].up)
    ]


def exists(name: str, links: dict[str, netlink.Link]) -> bool:
    return name in plumbed_links(links) or name in ipmp_groups.read()


def is_temporary_link(name: str, links: dict[str, netlink.Link]) -> bool:
    """Return whether this is a VNIC of the global zone that `dladm create-vnic -t` has created."""
    from sunlab.zones import registry

    if registry.current_zone():
        return allowed_addresses.is_temporary(name)
    return name in links and links[name].kind == vnic.KIND and name not in persistent.entries_of_kind("vnic")


def plumb(name: str, links: dict[str, netlink.Link]) -> None:
    """Create the IP interface of a link, unless it exists. Raise `NetCommandError` if there is no such link."""
    if name not in links:
        raise NetCommandError(NO_LINK)
    netlink.set_up(links[name].index, True)
    if os.path.exists(f"{UNPLUMBED}/{name}"):
        os.unlink(f"{UNPLUMBED}/{name}")


def unplumb(name: str, links: dict[str, netlink.Link]) -> None:
    netlink.set_up(links[name].index, False)
    os.makedirs(UNPLUMBED, exist_ok=True)
    with open(f"{UNPLUMBED}/{name}", "w"):
        pass


def all_interfaces() -> list[Interface]:
    """Return all IP interfaces, including IPMP interfaces and persistent interfaces that are disabled."""
    links = address_objects.links()
    groups_by_name = ipmp_groups.read()
    result = []
    up = {
        item.interface
        for item in address_objects.all_addresses(links)
        if item.state in ("ok", "inaccessible", "tentative")
    }
    persistent_names = {*persistent.entries_of_kind("if"), *persistent.entries_of_kind("ipmp")}
    member_of = {name: group for group in groups_by_name.values() for name in group.members}
    for name in plumbed_links(links):
        link = links[name]
        group = member_of.get(name)
        standby = "s" if group and name in group.standby else "-"
        inactive = (
            "i"
            if group and name not in ipmp_groups.active_members(group, links) and ipmp_groups.is_usable(link)
            else "-"
        )
        current = "-m-v------46" if name == "lo0" else f"bm---{standby}{inactive}---46"
        at_boot = f"{standby}46" if name in persistent_names else "---"
        result.append(
            Interface(
                name,
                "loopback" if name == "lo0" else "ip",
                interface_state(name, link, up, bool(group)),
                current,
                at_boot,
                "",
            )
        )
    for group in groups_by_name.values():
        condition = ipmp_groups.group_state(group, links)
        if group.members and condition == "failed":
            state = "failed"
        else:
            state = "ok" if group.name in up else "down"
        result.append(
            Interface(
                group.name,
                "ipmp",
                state,
                "bm--I-----46",
                "-46" if group.name in persistent_names else "---",
                " ".join(group.members),
            )
        )
    listed = {item.name for item in result}
    result += [
        Interface(name, "ip", "disabled", "-" * 12, "-46", "")
        for name in persistent.entries_of_kind("if")
        if name in links and name not in listed
    ]
    return result


def interface_state(name: str, link: netlink.Link, up: set[str], in_group: bool) -> str:
    """Return the state of a link's IP interface. It is down without an address that is up, unless it is in a group."""
    if name == "lo0":
        return "ok"
    if not link.running:
        return "failed" if name in up or in_group else "down"
    return "ok" if name in up or in_group else "down"


def show_if(args: list[str]) -> None:
    from sunlab import platform

    opts, wanted = parse_options(args, "o", "p")
    if len(wanted) > 1:
        raise NetUsageError("show-if [[-p] -o <field>,...] [<interface>]")
    if "p" in opts and "o" not in opts:
        raise NetCommandError("output fields must be specified in parsable mode")
    interfaces = all_interfaces()
    system = platform.here()
    if wanted and wanted[0] not in [interface.name for interface in interfaces]:
        raise NetCommandError("Could not get interface(s): Interface does not exist")
    classes = {"loopback": "VIRTUAL", "ip": "IP", "ipmp": "IPMP"} if "current" in system.if_columns else {}
    rows = [
        {
            "IFNAME": interface.name,
            "CLASS": classes.get(interface.kind, interface.kind),
            "STATE": interface.state,
            "OVER": interface.over,
            "ACTIVE": "yes" if interface.state == "ok" and "i" not in interface.current else "no",
            "CURRENT": interface.current,
            "PERSISTENT": interface.at_boot,
        }
        for interface in interfaces
        if not wanted or interface.name == wanted[0]
    ]
    print_table(COLUMNS, system.if_columns, rows, opts)


def parse_single_operand(args: list[str], usage: str, flags: str = "t") -> tuple[bool, str]:
    """Parse a command line with one operand. Return whether -t is given, and the operand. Raise `NetUsageError` on
    error.
    """
    opts, operands = parse_options(args, "", flags)
    if len(operands) != 1:
        raise NetUsageError(usage)
    return "t" in opts, operands[0]


def create_ip(args: list[str]) -> None:
    temporary, name = parse_single_operand(args, "create-ip [-t] <interface>")
    links = address_objects.links()
    if exists(name, links):
        raise NetCommandError(f"Could not create {name} : Interface already exists")
    if name not in links:
        raise NetCommandError(f"Could not create {name} : {NO_LINK}")
    if not temporary and is_temporary_link(name, links):
        raise NetCommandError(f"Could not create {name} : {TEMPORARY_OBJECT}")
    plumb(name, links)
    if not temporary:
        persistent.put("if", name)


def delete_ip(args: list[str]) -> None:
    _, name = parse_single_operand(args, "delete-ip <interface>", "")
    links = address_objects.links()
    if name == "lo0" or name not in plumbed_links(links) and name not in persistent.entries_of_kind("if"):
        raise NetCommandError(f"Could not delete {name}: Interface does not exist")
    if any(name in group.members for group in ipmp_groups.read().values()):
        raise NetCommandError(f"Could not delete {name}: Interface already in use")
    delete_addresses(name, links)
    persistent.drop("if", name)
    if name in links:
        unplumb(name, links)


def delete_addresses(name: str, links: dict[str, netlink.Link]) -> None:
    """Delete the interface's addresses, including their persistent configuration."""
    for addrobj in address_objects.all_addresses(links):
        if addrobj.interface == name:
            address_objects.bring_object_down(addrobj, links)
            address_objects.delete_object(addrobj.name)
            persistent.drop("addr", addrobj.name)


def disable_if(args: list[str]) -> None:
    temporary, name = parse_single_operand(args, "disable-if -t <interface>")
    if not temporary:
        raise NetCommandError("persistent operation not supported for disable-if")
    links = address_objects.links()
    if name == "lo0" or name not in plumbed_links(links):
        raise NetCommandError(f"Could not disable {name}: Interface does not exist")
    if name not in persistent.entries_of_kind("if"):
        raise NetCommandError(f"Could not disable {name}: Persistent operation on temporary object")
    deactivate_addresses(name, links)
    unplumb(name, links)


def deactivate_addresses(name: str, links: dict[str, netlink.Link]) -> None:
    """Remove the interface's addresses from the running system. The persistent ones return at the next boot."""
    for addrobj in address_objects.all_addresses(links):
        if addrobj.interface == name:
            address_objects.bring_object_down(addrobj, links)
            address_objects.delete_object(addrobj.name)


def enable_if(args: list[str]) -> None:
    temporary, name = parse_single_operand(args, "enable-if -t <interface>")
    if not temporary:
        raise NetCommandError("persistent operation not supported for enable-if")
    links = address_objects.links()
    if name in plumbed_links(links):
        raise NetCommandError(f"Could not enable {name} : Interface already exists")
    if name not in persistent.entries_of_kind("if"):
        raise NetCommandError(f"Could not enable {name} : Interface does not exist")
    plumb(name, links)
    restore_addresses(name)
    for allowed in allowed_addresses.list_allowed(name):
        address, _, prefix = allowed.partition("/")
        address_objects.add_to_link(links[name], address, int(prefix or (128 if ":" in address else 32)))


def restore_addresses(interface: str = "") -> None:
    """Configure the addresses that are in ipadm.conf but not in the kernel, on one interface or on all."""
    for addrobj in address_objects.all_addresses(address_objects.links()):
        if addrobj.state != "disabled" or interface not in ("", addrobj.interface) or addrobj.up_at_boot is None:
            continue
        try:
            addrobj.state = (
                address_objects.bring_object_up(addrobj, address_objects.links()) if addrobj.up_at_boot else "down"
            )
            address_objects.save_object(addrobj)
        except netlink.NetlinkError as error:
            sys.stderr.write(f"ipadm: {addrobj.name}: {error}\n")


def at_boot() -> None:
    """Restore the VNICs, interfaces, groups, addresses and routes, in this order.

    The start method of network/physical calls this function by name.
    """
    _datalinks.restore(list(persistent.entries_of_kind("stub")), persistent.entries_of_kind("vnic"))
    links = address_objects.links()
    if not os.path.exists(address_objects.ZONE_MARKER):  # the links that a zone sees may belong to the global zone
        for name in links:
            if name not in ("lo0", *persistent.entries_of_kind("if")):
                unplumb(name, links)
        for properties in map(_datalinks.read, links):
            if properties.get("class") == "aggr":  # its port works without an IP interface
                netlink.set_up(links[properties["over"].split(",")[0]].index, True)
    for name in persistent.entries_of_kind("if"):
        if name in links:
            plumb(name, links)
    stored_groups = persistent.entries_of_kind("ipmp")
    if stored_groups:
        from sunlab.net import mpathd

        ipmp_groups.write(
            {
                name: ipmp_groups.IpmpGroup(name, ipmp_groups.split_names(members), ipmp_groups.split_names(standby))
                for name, (members, standby) in stored_groups.items()
            }
        )
        mpathd.ensure_running()
    restore_addresses()
    from sunlab.net import routes

    routes.restore()
