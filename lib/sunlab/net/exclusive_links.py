"""Records the links that are assigned to exclusive-IP zones.

Linux shows such a link only in the zone, but dladm(8) must also list it in the global zone. Sources: link_is_visible in
dlmgmt_util.c for illumos, and "Exclusive-IP Datalink Interfaces" in the zones manual for Solaris 11.4.
"""

from __future__ import annotations

import os
from _struct import pack

from sunlab.net import netlink

DIRECTORY = "/var/run/dladm"


def record_assignment(zone: str, link: netlink.Link) -> None:
    """Record that the link is assigned to the zone. Call this before the link moves, so that it is always listed."""
    os.makedirs(DIRECTORY, exist_ok=True)
    with open(f"{DIRECTORY}/{zone}", "a") as file:
        file.write(f"{link.name} {link.index} {link.kind} {link.mtu} {link.mac.hex()} {link.over}\n")


def clear_assignments(zone: str) -> None:
    """Delete the zone's records. Call this after its links have returned."""
    if os.path.exists(f"{DIRECTORY}/{zone}"):
        os.unlink(f"{DIRECTORY}/{zone}")


def read_assignments() -> dict[str, tuple[str, netlink.Link]]:
    """Return the zone and the link for the name of each assigned link. Every such link is assumed to be up."""
    assignments = {}
    for zone in os.listdir(DIRECTORY) if os.path.isdir(DIRECTORY) else ():
        try:
            with open(f"{DIRECTORY}/{zone}") as file:
                rows = [line[:-1].split(" ") for line in file if line.endswith("\n")]
        except FileNotFoundError:  # the zone has just halted
            continue
        for name, index, kind, mtu, mac, over in rows:
            values = {
                netlink.IFLA_IFNAME: name.encode(),
                netlink.IFLA_MTU: pack("I", int(mtu)),
                netlink.IFLA_ADDRESS: bytes.fromhex(mac),
                netlink.IFLA_LINK: pack("I", int(over)),
            }
            assignments[name] = zone, netlink.Link(int(index), netlink.IFF_UP | netlink.IFF_RUNNING, values, kind)
    return assignments
