"""Sets up the datalinks and addresses of shared-IP and exclusive-IP zones (vplat.c of zoneadmd).

A shared-IP zone has addresses on the node's interfaces. An exclusive-IP zone has its own network namespace. The link of
a `net` resource moves into that namespace, and returns when the zone halts. An `anet` is a VNIC that is created for the
zone and deleted when it halts.

Not modelled: default routers, and IP and MAC address protection.
"""

from __future__ import annotations

import os
from _struct import pack

from sunlab.net import address_objects, allowed_addresses, exclusive_links, interfaces, netlink, persistent, vnic
from sunlab.zones.boot import processes
from sunlab.zones.config import ZoneConfig, ZoneResource

IFLA_NET_NS_FD = 28


class ZoneLink:
    """A zone's link, with its name in the zone and on the node.

    `outside` is "" for a link that was created for the zone.
    """

    __slots__ = ("inside", "outside", "addresses")

    def __init__(self, inside: str, outside: str, addresses: list[str]) -> None:
        self.inside = inside
        self.outside = outside
        self.addresses = addresses


def is_exclusive_ip(zone_config: ZoneConfig) -> bool:
    return zone_config.get("ip-type") == "exclusive"


def split_address(address: str) -> tuple[str, int]:
    plain, _, prefix = address.partition("/")
    return plain, int(prefix or (128 if ":" in plain else 32))


# --- shared


def add_shared_addresses(zone_config: ZoneConfig, messages: list[str]) -> list[tuple[str, str]]:
    """Bring up a shared-IP zone's addresses, and return those that are up.

    An address in use elsewhere is skipped with a warning.
    """
    nets = [] if is_exclusive_ip(zone_config) else zone_config.resources_of_kind("net")
    present = address_objects.links() if nets else {}
    result = []
    for net in nets:
        interface = net.get("physical")
        plain, bits = split_address(net.get("address"))
        if interface not in present:
            messages.append(f"WARNING: {interface}: no such interface")
        elif address_objects.add_to_link(present[interface], plain, bits) == "ok":
            result.append((interface, plain))
        else:
            messages.append(f"WARNING: {interface}: {plain} is in use by another machine")
        if net.get("defrouter"):
            messages.append(f"sunlab: defrouter {net.get('defrouter')}: not modelled in this lab")
    return result


def remove_shared_addresses(zone_config: ZoneConfig) -> None:
    nets = [] if is_exclusive_ip(zone_config) else zone_config.resources_of_kind("net")
    present = address_objects.links() if nets else {}
    for net in nets:
        if net.get("physical") in present:
            address_objects.remove_from_link(present[net.get("physical")], split_address(net.get("address"))[0])


# --- exclusive


def link_error(zone_config: ZoneConfig) -> str:
    """Return why the link of a `net` cannot be assigned to the zone, or "".

    Such an error fails the boot (configure_exclusive_network_interfaces).
    """
    names = (
        [net.get("physical") for net in zone_config.resources_of_kind("net")] if is_exclusive_ip(zone_config) else []
    )
    present = address_objects.links() if names else {}
    for name in names:
        if name not in present:
            return f"WARNING: skipping network interface '{name}': object not found"
        if name in interfaces.plumbed_links(present):
            return f"WARNING: skipping network interface '{name}' which is used in the global zone"
    return ""


def assign_links(zone: str, uuid: str, zone_config: ZoneConfig, namespace: int, messages: list[str]) -> list[ZoneLink]:
    """Move the zone's links into its network `namespace`, a descriptor. Links that are not available are skipped."""
    present = address_objects.links()
    zone_links = []
    for resource in [*zone_config.resources_of_kind("net"), *zone_config.resources_of_kind("anet")]:
        addresses = [address for address in resource.get("allowed-address").split(",") if address]
        if resource.get("configure-allowed-address") == "false":
            addresses = []
        if resource.get("defrouter"):
            messages.append(f"sunlab: defrouter {resource.get('defrouter')}: not modelled in this lab")
        result = (
            _find_net_link(resource, present, messages)
            if resource.kind == "net"
            else _create_anet_link(zone, uuid, resource, present, messages)
        )
        if result is not None:
            link, inside, outside = result
            if outside:
                exclusive_links.record_assignment(zone, link)
            move_link(link, inside, namespace)
            zone_links.append(ZoneLink(inside, outside, addresses))
    return zone_links


def _find_net_link(
    resource: ZoneResource, present: dict[str, netlink.Link], messages: list[str]
) -> tuple[netlink.Link, str, str] | None:
    name = resource.get("physical")
    if name not in present:
        messages.append(f"WARNING: unable to find datalink '{name}'")
        return None
    return present[name], name, name


def _create_anet_link(
    zone: str, uuid: str, resource: ZoneResource, present: dict[str, netlink.Link], messages: list[str]
) -> tuple[netlink.Link, str, str] | None:
    wanted = resource.get("lower-link")
    inside = resource.get("linkname")
    lower = "net0" if wanted in ("", "auto") else wanted
    if lower not in present:
        messages.append(f"WARNING: anet {inside}: lower-link {lower} does not exist")
        return None
    name = f"z{abs(checksum(zone + inside)) % 10**8}"  # A temporary name, until the link is moved.
    add_vnic(name, present[lower].index, anet_mac_address(resource, uuid, inside))
    return address_objects.links()[name], inside, ""


def checksum(text: str) -> int:
    import zlib

    return zlib.crc32(text.encode())


def anet_mac_address(resource: ZoneResource, uuid: str, inside: str) -> bytes:
    """Return the configured MAC address, or else a derived one that is the same on every node."""
    given = resource.get("mac-address")
    if given.count(":") == 5:
        return bytes(int(part, 16) for part in given.split(":"))
    seed = checksum(uuid + inside)
    return bytes((0x02, 0x08, 0x20)) + pack("!I", seed)[1:]


def add_vnic(name: str, over: int, mac: bytes) -> None:
    """Create a VNIC as `netlink.add_macvlan` does, but with a given MAC address. Raises NetlinkError."""
    link_info = netlink.pack_attribute(netlink.KIND, b"macvlan") + netlink.pack_attribute(
        netlink.KIND_DATA, netlink.pack_attribute(netlink.MACVLAN_MODE, pack("I", netlink.MACVLAN_BRIDGE))
    )
    netlink.send_request(
        netlink.NEWLINK,
        netlink.ACK | netlink.CREATE | netlink.EXCL,
        pack("BBHiII", 0, 0, 0, 0, 0, 0)
        + netlink.pack_attribute(netlink.IFLA_IFNAME, name.encode() + b"\0")
        + netlink.pack_attribute(netlink.IFLA_LINK, pack("I", over))
        + netlink.pack_attribute(netlink.IFLA_ADDRESS, mac)
        + netlink.pack_attribute(netlink.IFLA_LINKINFO, link_info),
    )


def move_link(link: netlink.Link, name: str, namespace: int) -> None:
    """Move a link into another network namespace, and give it `name` there. Raises NetlinkError."""
    netlink.send_request(
        netlink.NEWLINK,
        netlink.ACK,
        pack("BBHiII", 0, 0, 0, link.index, 0, 0)
        + netlink.pack_attribute(netlink.IFLA_IFNAME, name.encode() + b"\0")
        + netlink.pack_attribute(IFLA_NET_NS_FD, pack("I", namespace)),
    )


def select_configured(root: str, zone_links: list[ZoneLink]) -> list[ZoneLink]:
    """Return the links that the illumos zone at `root` configures at this boot."""
    vnics = {name for name, (_, link) in exclusive_links.read_assignments().items() if link.kind == vnic.KIND}
    temporary = vnics - persistent.entries_of_kind("vnic").keys()
    enabled = allowed_addresses.prepare_boot(root, {link.inside: link.addresses for link in zone_links}, temporary)
    return [link for link in zone_links if link.inside in enabled or not link.outside]


def configure_links(zone_links: list[ZoneLink]) -> None:
    """Bring up the loopback and the zone's links, then add and announce the allowed addresses.

    This runs in the zone's namespace, before its init.
    """
    present = address_objects.links()
    netlink.set_up(present["lo0"].index, True)
    for link in zone_links:
        netlink.set_up(present[link.inside].index, True)
        for address in link.addresses:
            address_objects.add_to_link(present[link.inside], *split_address(address))
            os.wait()  # Reap the child that closes the announcement socket. A guest's init would not.


def release_links(zone_links: list[ZoneLink], namespace: int) -> None:
    """Delete the zone's VNICs and return its other links to the node, after the zone's last process has exited.

    A child process does the work, because it must enter the zone's namespace.
    """
    if not zone_links:
        return
    home = os.open("/proc/self/ns/net", os.O_RDONLY)
    child = os.fork()
    if child == 0:
        status = 1
        try:
            processes.join_namespaces(namespace, processes.NEWNET)
            present = address_objects.links()
            for link in zone_links:
                if link.inside in present and link.outside:
                    move_link(present[link.inside], link.outside, home)
                elif link.inside in present:
                    netlink.delete_link(present[link.inside].index)
            status = 0
        finally:
            os._exit(status)
    os.waitpid(child, 0)
    os.close(home)
