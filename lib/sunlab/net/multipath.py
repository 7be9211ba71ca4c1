"""The ipadm(8) subcommands for IPMP groups. Messages follow ipadm.c and libipadm of illumos."""

from __future__ import annotations

from sunlab.net import address_objects, interfaces, ipmp_groups, mpathd, persistent
from sunlab.net.command_line import NetCommandError, NetUsageError, parse_options
from sunlab.net.ipmp_groups import IpmpGroup


def parse_group_arguments(args: list[str], verb: str, requires_members: bool) -> tuple[bool, str, tuple[str, ...]]:
    """Parse a subcommand's arguments, or raise `NetUsageError`.

    Return whether -t is given, the group's name, and the interfaces of all -i options. If `requires_members`, -i is
    required.
    """
    usage = f"{verb} [-t] {'-i <interface>[,...]' if requires_members else '[-i <interface>[,...]]'} <ipmp-interface>"
    rest = list(args)
    member_names = []
    while "-i" in rest:
        index = rest.index("-i")
        if index + 1 == len(rest):
            raise NetUsageError(usage, "option '-i' requires a value")
        member_names += rest[index + 1].split(",")
        del rest[index : index + 2]
    opts, names = parse_options(rest, "", "tf")
    if len(names) != 1 or requires_members and not member_names:
        raise NetUsageError(usage)
    return "t" in opts, names[0], tuple(member_names)


def check_new_members(added: tuple[str, ...], error_prefix: str) -> None:
    """Raise `NetCommandError` unless each interface exists and belongs to no group."""
    links = address_objects.links()
    taken = {name for group in ipmp_groups.read().values() for name in group.members}
    for name in added:
        if name not in interfaces.plumbed_links(links) or name == "lo0":
            raise NetCommandError(f"{error_prefix}: Interface does not exist")
        if name in taken:
            raise NetCommandError(f"{error_prefix}: Interface already in use")


def create_ipmp(args: list[str]) -> None:
    temporary, name, added = parse_group_arguments(args, "create-ipmp", False)
    error_prefix = f"Could not create {name}"
    if interfaces.exists(name, address_objects.links()) or name in address_objects.links():
        raise NetCommandError(f"{error_prefix}: Interface already exists")
    if not (name.replace("_", "a").isalnum() and name[0].isalpha() and name[-1].isdigit()):
        raise NetCommandError(f"{error_prefix}: Invalid name")
    check_new_members(added, error_prefix)
    update_group(IpmpGroup(name, added), temporary)


def add_ipmp(args: list[str]) -> None:
    temporary, name, added = parse_group_arguments(args, "add-ipmp", True)
    group = find_group(name, f"Could not add interface to {name}")
    check_new_members(added, f"Could not add interface to {name}")
    update_group(IpmpGroup(name, group.members + added, group.standby), temporary)


def remove_ipmp(args: list[str]) -> None:
    temporary, name, removed = parse_group_arguments(args, "remove-ipmp", True)
    error_prefix = f"Could not remove interface from {name}"
    group = find_group(name, error_prefix)
    if any(item not in group.members for item in removed):
        raise NetCommandError(f"{error_prefix}: Object not found")
    remaining = tuple(item for item in group.members if item not in removed)
    links = address_objects.links()
    group_addresses = [item for item in address_objects.all_addresses(links) if item.interface == name]
    for member in removed:
        for item in group_addresses:
            address_objects.remove_from_link(links[member], item.address)
    update_group(IpmpGroup(name, remaining, tuple(item for item in group.standby if item in remaining)), temporary)


def delete_ipmp(args: list[str]) -> None:
    _, name, _ = parse_group_arguments(args, "delete-ipmp", False)
    group = find_group(name, f"Could not delete {name}")
    forced = any(word.startswith("-") and "f" in word for word in args)
    if group.members and not forced:
        raise NetCommandError(f"Could not delete {name}: IPMP group is not empty")
    interfaces.delete_addresses(name, address_objects.links())
    ipmp_groups.write({other: other_group for other, other_group in ipmp_groups.read().items() if other != name})
    persistent.drop("ipmp", name)


def find_group(name: str, error_prefix: str) -> IpmpGroup:
    group = ipmp_groups.read().get(name)
    if group is None:
        raise NetCommandError(f"{error_prefix}: Interface does not exist")
    return group


def update_group(group: IpmpGroup, temporary: bool) -> None:
    """Store the group, also persistently unless `temporary`, and rebind its addresses."""
    ipmp_groups.write({**ipmp_groups.read(), group.name: group})
    if not temporary:
        persistent.put("ipmp", group.name, ipmp_groups.join_names(group.members), ipmp_groups.join_names(group.standby))
    mpathd.ensure_running()
    mpathd.rebind_addresses()
