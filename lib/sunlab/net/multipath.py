"""The ipadm(8) subcommands for IPMP groups. Messages follow ipadm.c and libipadm of illumos."""

from __future__ import annotations

from sunlab.net import groups, interfaces, mpathd, objects, persistent
from sunlab.net.columns import Refused, Usage, options
from sunlab.net.groups import Group


def members(args: list[str], verb: str, requires_members: bool) -> tuple[bool, str, tuple[str, ...]]:
    """Parse a subcommand's arguments, or raise `Usage`.

    Return whether -t is given, the group's name, and the interfaces of all -i options. If `requires_members`, -i is
    required.
    """
    usage = f"{verb} [-t] {'-i <interface>[,...]' if requires_members else '[-i <interface>[,...]]'} <ipmp-interface>"
    rest = list(args)
    member_names = []
    while "-i" in rest:
        index = rest.index("-i")
        if index + 1 == len(rest):
            raise Usage(usage, "option '-i' requires a value")
        member_names += rest[index + 1].split(",")
        del rest[index : index + 2]
    opts, names = options(rest, "", "tf")
    if len(names) != 1 or requires_members and not member_names:
        raise Usage(usage)
    return "t" in opts, names[0], tuple(member_names)


def checked(added: tuple[str, ...], error_prefix: str) -> None:
    """Raise `Refused` unless each interface exists and belongs to no group."""
    links = objects.links()
    taken = {name for group in groups.read().values() for name in group.members}
    for name in added:
        if name not in interfaces.plumbed(links) or name == "lo0":
            raise Refused(f"{error_prefix}: Interface does not exist")
        if name in taken:
            raise Refused(f"{error_prefix}: Interface already in use")


def create_ipmp(args: list[str]) -> None:
    temporary, name, added = members(args, "create-ipmp", False)
    error_prefix = f"Could not create {name}"
    if interfaces.exists(name, objects.links()) or name in objects.links():
        raise Refused(f"{error_prefix}: Interface already exists")
    if not (name.replace("_", "a").isalnum() and name[0].isalpha() and name[-1].isdigit()):
        raise Refused(f"{error_prefix}: Invalid name")
    checked(added, error_prefix)
    change(Group(name, added), temporary)


def add_ipmp(args: list[str]) -> None:
    temporary, name, added = members(args, "add-ipmp", True)
    group = the_group(name, f"Could not add interface to {name}")
    checked(added, f"Could not add interface to {name}")
    change(Group(name, group.members + added, group.standby), temporary)


def remove_ipmp(args: list[str]) -> None:
    temporary, name, removed = members(args, "remove-ipmp", True)
    error_prefix = f"Could not remove interface from {name}"
    group = the_group(name, error_prefix)
    if any(item not in group.members for item in removed):
        raise Refused(f"{error_prefix}: Object not found")
    remaining = tuple(item for item in group.members if item not in removed)
    links = objects.links()
    group_addresses = [item for item in objects.all_addresses(links) if item.interface == name]
    for member in removed:
        for item in group_addresses:
            objects.take_down(links[member], item.address)
    change(Group(name, remaining, tuple(item for item in group.standby if item in remaining)), temporary)


def delete_ipmp(args: list[str]) -> None:
    _, name, _ = members(args, "delete-ipmp", False)
    group = the_group(name, f"Could not delete {name}")
    forced = any(word.startswith("-") and "f" in word for word in args)
    if group.members and not forced:
        raise Refused(f"Could not delete {name}: IPMP group is not empty")
    interfaces.drop_addresses(name, objects.links())
    groups.write({other: other_group for other, other_group in groups.read().items() if other != name})
    persistent.drop("ipmp", name)


def the_group(name: str, error_prefix: str) -> Group:
    group = groups.read().get(name)
    if group is None:
        raise Refused(f"{error_prefix}: Interface does not exist")
    return group


def change(group: Group, temporary: bool) -> None:
    """Store the group, also persistently unless `temporary`, and rebind its addresses."""
    groups.write({**groups.read(), group.name: group})
    if not temporary:
        persistent.put("ipmp", group.name, groups.comma(group.members), groups.comma(group.standby))
    mpathd.ensure()
    mpathd.settle()
