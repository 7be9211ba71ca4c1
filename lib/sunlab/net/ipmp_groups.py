"""IPMP groups: their members, and the member that should carry each address. net/mpathd.py moves the addresses.

As in ipmp.c of illumos, an address is bound to the active interface with the fewest addresses, and a standby interface
is used while another member has failed.
"""

from __future__ import annotations

import os

from sunlab.net.netlink import KernelAddress, Link

FILE = "/var/run/ipadm/groups"


class IpmpGroup:
    """An IPMP group. `standby` is the subset of `members` that are standby interfaces."""

    __slots__ = ("name", "members", "standby")

    def __init__(self, name: str, members: tuple[str, ...] = (), standby: tuple[str, ...] = ()) -> None:
        self.name = name
        self.members = members
        self.standby = standby


def join_names(names: tuple[str, ...]) -> str:
    return ",".join(names) or "-"


def split_names(text: str) -> tuple[str, ...]:
    return tuple(text.split(",")) if text != "-" else ()


def read() -> dict[str, IpmpGroup]:
    try:
        with open(FILE) as file:
            rows = [line.split() for line in file]
    except FileNotFoundError:
        return {}
    return {name: IpmpGroup(name, split_names(members), split_names(standby)) for name, members, standby in rows}


def write(groups: dict[str, IpmpGroup]) -> None:
    os.makedirs(os.path.dirname(FILE), exist_ok=True)
    temp_path = f"{FILE}.{os.getpid()}"
    with open(temp_path, "w") as file:
        file.writelines(
            f"{group.name} {join_names(group.members)} {join_names(group.standby)}\n" for group in groups.values()
        )
    os.replace(temp_path, FILE)


def is_usable(link: Link | None) -> bool:
    """Return whether the link exists, is up and has a carrier."""
    return link is not None and link.up and link.running


def active_members(group: IpmpGroup, links: dict[str, Link]) -> tuple[str, ...]:
    """Return the members that can carry addresses now."""
    usable = [name for name in group.members if is_usable(links.get(name))]
    missing = sum(1 for name in group.members if name not in group.standby and name not in usable)
    spare = [name for name in usable if name in group.standby][:missing]
    return tuple(name for name in usable if name not in group.standby or name in spare)


def choose_bindings(group: IpmpGroup, links: dict[str, Link], bound: dict[str, str]) -> dict[str, str]:
    """Return the member that should carry each address. `bound` gives the member that carries it now, or "".

    An address stays on an active member, unless another active member has at least two addresses fewer.
    """
    candidates = active_members(group, links)
    if not candidates:
        return dict(bound)
    wanted = {address: member if member in candidates else "" for address, member in bound.items()}
    load = {name: sum(1 for member in wanted.values() if member == name) for name in candidates}
    for address, member in wanted.items():
        least = min(candidates, key=lambda name: load[name])
        if not member or load[member] - load[least] >= 2:
            if member:
                load[member] -= 1
            wanted[address] = least
            load[least] += 1
    return wanted


def least_loaded_member(group: IpmpGroup, links: dict[str, Link], assigned: list[KernelAddress]) -> str:
    """Return the active member with the fewest addresses, or "" if no member is active."""
    load = {links[name].index: 0 for name in active_members(group, links)}
    for address in assigned:
        if address.index in load:
            load[address.index] += 1
    return min(active_members(group, links), key=lambda name: load[links[name].index], default="")


def group_state(group: IpmpGroup, links: dict[str, Link]) -> str:
    """Return the group's state as ipmpstat(8) shows it: ok, degraded or failed."""
    usable = sum(1 for name in group.members if is_usable(links.get(name)))
    if not usable:
        return "failed"
    return "ok" if usable == len(group.members) else "degraded"
