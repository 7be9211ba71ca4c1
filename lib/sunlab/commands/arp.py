"""arp(8): shows the IPv4 neighbour cache. Only `arp HOST` and `arp -an` are modelled."""

from __future__ import annotations

import sys

from sunlab.net import address_objects, netlink

COMPLETE = 0x2


def read_arp_table() -> list[tuple[str, str, str, bool]]:
    """Return the address, the MAC address in Solaris format, the interface and the resolved flag of each entry."""
    rows = []
    with open("/proc/net/arp") as file:
        next(file)
        for line in file:
            address, _, bits, mac, _, interface = line.split()
            is_resolved = bool(int(bits, 16) & COMPLETE)
            rows.append((address, ":".join(f"{int(part, 16):x}" for part in mac.split(":")), interface, is_resolved))
    return rows


def local_mac_for(address: str) -> str:
    """Return the MAC address that this host uses for the address, or "" if the address is not local."""
    links = address_objects.links()
    for assigned in netlink.addresses():
        if assigned.address == address:
            return next(
                (":".join(f"{byte:x}" for byte in link.mac) for link in links.values() if link.index == assigned.index),
                "",
            )
    return ""


def main(argv: list[str]) -> int:
    if argv in (["-a"], ["-an"], ["-na"], ["-a", "-n"]):
        sys.stdout.write(
            "Net to Media Table: IPv4\nDevice   IP Address               Mask      Flags      Phys Addr\n"
            "------ -------------------- --------------- -------- ---------------\n"
        )
        for address, mac, interface, is_resolved in read_arp_table():
            line = (
                f"{interface:<6} {address:<20} 255.255.255.255 {'' if is_resolved else 'U':<8} "
                f"{mac if is_resolved else ''}"
            )
            sys.stdout.write(line.rstrip() + "\n")
        return 0
    if len(argv) != 1 or argv[0].startswith("-"):
        sys.stderr.write("arp: sunlab: only `arp HOST` and `arp -an` are modelled in this lab\n")
        return 1
    mac = local_mac_for(argv[0])
    if mac:
        sys.stdout.write(f"{argv[0]} ({argv[0]}) at {mac} pub permanent\n")
        return 0
    for address, mac, _, is_resolved in read_arp_table():
        if address == argv[0] and is_resolved:
            sys.stdout.write(f"{address} ({address}) at {mac}\n")
            return 0
    sys.stdout.write(f"{argv[0]} ({argv[0]}) -- no entry\n")
    return 1
