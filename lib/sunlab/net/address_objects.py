"""Address objects: the names that ipadm(8) gives to the kernel's addresses, stored in /var/run/ipadm.

The persistent configuration is in ipadm.conf (see net/persistent.py). An address without a name is shown as IF/?, or in
a zone as IF/v4.
"""

from __future__ import annotations

import os

from sunlab.net import ipmp_groups, netlink, persistent
from sunlab.net.netlink import Link

STATE = "/var/run/ipadm"
LINK_LOCAL = "fe80:"
#: This file exists only in a zone. There, the first address of an interface is the one that the global zone set.
ZONE_MARKER = "/run/zonename"
#: The state of an object whose address was removed with its zone. ipmgmtd keeps the name until it is deleted.
GONE = "gone"


class AddressObject:
    """An address object, with its current state and its persistent settings."""

    __slots__ = ("name", "kind", "address", "prefix", "state", "deprecated", "up_at_boot", "deprecated_at_boot")

    def __init__(
        self, name: str, address: str, prefix: int, state: str, kind: str = "static", deprecated: bool = False
    ) -> None:
        self.name = name  # net0/web
        self.kind = kind  # static | addrconf
        self.address = address
        self.prefix = prefix
        self.state = state  # ok | down | tentative | duplicate | inaccessible | disabled
        self.deprecated = deprecated
        self.up_at_boot: bool | None = None  # None: not persistent
        self.deprecated_at_boot = False

    @property
    def interface(self) -> str:
        return self.name.partition("/")[0]

    @property
    def cidr(self) -> str:
        return f"{self.address}/{self.prefix}" if self.prefix else self.address

    @property
    def current(self) -> str:
        """The flags in the CURRENT column of `ipadm show-addr`."""
        up = self.state in ("ok", "inaccessible", "tentative")
        return f"{'U' if up else '-'}---{'d' if self.deprecated and self.state != 'disabled' else '-'}"

    @property
    def at_boot(self) -> str:
        """The flags in the PERSISTENT column of `ipadm show-addr`."""
        return f"{'U' if self.up_at_boot else '-'}-{'d' if self.deprecated_at_boot else '-'}"


def solaris_name(interface: str) -> str:
    return "lo0" if interface == "lo" else interface


def links() -> dict[str, Link]:
    """Return the kernel's links by their Solaris names."""
    return {solaris_name(link.name): link for link in netlink.links()}


def _read_objects() -> list[AddressObject]:
    """Return the stored objects in the order in which they were saved, each with its last recorded state."""
    try:
        with open(f"{STATE}/objects") as file:
            rows = [line.split() for line in file]
    except FileNotFoundError:
        return []
    return [
        AddressObject(name, address, int(prefix), state, kind, flag == "d")
        for name, address, prefix, state, kind, flag in rows
    ]


def _write_objects(named: list[AddressObject]) -> None:
    os.makedirs(STATE, exist_ok=True)
    temp_path = f"{STATE}/objects.{os.getpid()}"
    with open(temp_path, "w") as file:
        for addrobj in named:
            flag = "d" if addrobj.deprecated else "-"
            file.write(f"{addrobj.name} {addrobj.address} {addrobj.prefix} {addrobj.state} {addrobj.kind} {flag}\n")
    os.replace(temp_path, f"{STATE}/objects")


class AddressObjectLock:
    """A context manager that keeps other commands from changing the address objects."""

    def __enter__(self) -> None:
        import fcntl

        os.makedirs(STATE, exist_ok=True)
        self.lock = os.open(f"{STATE}/lock", os.O_RDWR | os.O_CREAT | os.O_CLOEXEC)
        fcntl.flock(self.lock, fcntl.LOCK_EX)

    def __exit__(self, *_: object) -> None:
        os.close(self.lock)


def save_object(addrobj: AddressObject) -> None:
    """Store the object, and replace any object of the same name."""
    with AddressObjectLock():
        _write_objects([other for other in _read_objects() if other.name != addrobj.name] + [addrobj])


def delete_object(name: str) -> None:
    with AddressObjectLock():
        _write_objects([other for other in _read_objects() if other.name != name])


def all_addresses(links_by_name: dict[str, Link]) -> list[AddressObject]:
    """Return the named address objects and the kernel's unnamed addresses, ordered by interface."""
    by_index = {link.index: name for name, link in links_by_name.items()}
    in_kernel = {(by_index[assigned.index], assigned.address): assigned for assigned in netlink.addresses()}
    named = [addrobj for addrobj in _read_objects() if addrobj.state != GONE]
    stored = persistent.addresses()
    groups_by_name = ipmp_groups.read()
    active = {addrobj.name for addrobj in named}
    result = [
        AddressObject(name, entry.address, entry.prefix, "ok", entry.kind, entry.deprecated)
        for name, entry in stored.items()
        if name not in active
    ] + named
    for addrobj in result:
        entry = stored.get(addrobj.name)
        if entry is not None:
            addrobj.up_at_boot = entry.up
            addrobj.deprecated_at_boot = entry.deprecated
        if addrobj.kind == "addrconf":
            _fill_link_local(addrobj, in_kernel, links_by_name)
        elif addrobj.state == "ok":
            members = (
                groups_by_name[addrobj.interface].members
                if addrobj.interface in groups_by_name
                else (addrobj.interface,)
            )
            carrier = next((name for name in members if (name, addrobj.address) in in_kernel), addrobj.interface)
            assigned = in_kernel.pop((carrier, addrobj.address), None)
            addrobj.state = (
                "disabled"
                if assigned is None and addrobj.name not in active
                else state_of(assigned, links_by_name.get(carrier))
            )
    for (interface, address), assigned in in_kernel.items():
        if address.startswith(LINK_LOCAL):
            continue  # Solaris has a link-local address only if an addrconf object requests it
        name = f"{interface}/{'v6' if ':' in address else 'v4'}"
        has_default_name = (
            interface == "lo0" or os.path.exists(ZONE_MARKER) and name not in {addrobj.name for addrobj in result}
        )
        result.append(
            AddressObject(
                name if has_default_name else f"{interface}/?",
                address,
                assigned.prefix,
                state_of(assigned, links_by_name[interface]),
            )
        )
    order = {name: number for number, name in enumerate(links_by_name)}
    return sorted(result, key=lambda addrobj: order.get(addrobj.interface, len(order)))


def orphaned_objects() -> list[AddressObject]:
    """Return the objects whose address was removed with its zone."""
    return [addrobj for addrobj in _read_objects() if addrobj.state == GONE]


def _fill_link_local(
    addrobj: AddressObject, in_kernel: dict[tuple[str, str], netlink.KernelAddress], links_by_name: dict[str, Link]
) -> None:
    """Give an addrconf object the link-local address that the kernel derived from the MAC address."""
    for (interface, address), assigned in in_kernel.items():
        if interface == addrobj.interface and address.startswith(LINK_LOCAL) and addrobj.state == "ok":
            addrobj.address = address
            addrobj.prefix = 10
            addrobj.state = state_of(assigned, links_by_name[interface])
            return


def state_of(assigned: netlink.KernelAddress | None, link: Link | None) -> str:
    """Return ipadm's state for a kernel address on a link."""
    if assigned is None or link is None:
        return "inaccessible"
    if assigned.flags & netlink.DAD_FAILED:
        return "duplicate"
    if assigned.flags & netlink.TENTATIVE:
        return "tentative"
    if not link.up:
        return "down"
    return "ok" if link.running or link.name == "lo" else "inaccessible"


def choose_link(interface: str, links_by_name: dict[str, Link]) -> Link | None:
    """Return the link for a new address of the interface, or None if no link is usable.

    For an IPMP group this is the active member with the fewest addresses.
    """
    group = ipmp_groups.read().get(interface)
    if group is None:
        return links_by_name.get(interface)
    name = ipmp_groups.least_loaded_member(group, links_by_name, netlink.addresses())
    return links_by_name[name] if name else None


def bring_object_down(addrobj: AddressObject, links_by_name: dict[str, Link]) -> None:
    """Remove an object's address from whichever link has it."""
    group = ipmp_groups.read().get(addrobj.interface)
    for name in group.members if group else (addrobj.interface,):
        if name in links_by_name:
            remove_from_link(links_by_name[name], addrobj.address)


def bring_object_up(addrobj: AddressObject, links_by_name: dict[str, Link]) -> str:
    """Bring an object's address up, and return its state.

    If all links of an IPMP group have failed, the address is bound later, when one recovers.
    """
    if addrobj.kind == "addrconf":
        return "ok"
    link = choose_link(addrobj.interface, links_by_name)
    return add_to_link(link, addrobj.address, addrobj.prefix, addrobj.deprecated) if link else "ok"


def add_to_link(link: Link, address: str, prefix: int, deprecated: bool = False) -> str:
    """Add the address to the link and announce it, unless another machine has it.

    Return the state, `ok` or `duplicate`. Raise `NetlinkError` on error.
    """
    if link.name == "lo":
        netlink.add_address(link.index, address, prefix, deprecated)
        return "ok"
    if not link.up:
        netlink.set_up(link.index, True)
    from sunlab.net import neighbour_discovery  # imported late: most commands only read

    probe = neighbour_discovery.AddressProbe(link.name, netlink.pack_address(address)[1])
    try:
        if probe.is_in_use():
            return "duplicate"
        netlink.add_address(link.index, address, prefix, deprecated)
        probe.announce()
        return "ok"
    finally:
        probe.close()


def remove_from_link(link: Link, address: str) -> None:
    """Remove the address from the link, if the link has it."""
    for assigned in netlink.addresses():
        if assigned.index == link.index and assigned.address == address:
            netlink.delete_address(assigned.index, assigned.address, assigned.prefix)
