"""Links that are lent to exclusive-IP zones. Linux shows them in the zone alone; dladm(8) lists them in the node, too.

illumos: dlmgmt_util.c, link_is_visible. Solaris 11.4: "Exclusive-IP Datalink Interfaces" in the manual of zones.
"""

from __future__ import annotations

import os
from _struct import pack

from sunlab.net import netlink

FOLDER = "/var/run/dladm"


def lend(zone: str, link: netlink.Link) -> None:
    """Before the link leaves, so that it is never unlisted."""
    os.makedirs(FOLDER, exist_ok=True)
    with open(f"{FOLDER}/{zone}", "a") as file:
        file.write(f"{link.name} {link.index} {link.kind} {link.mtu} {link.mac.hex()} {link.over}\n")


def end(zone: str) -> None:
    """After its links have come back."""
    if os.path.exists(f"{FOLDER}/{zone}"):
        os.unlink(f"{FOLDER}/{zone}")


def read() -> dict[str, tuple[str, netlink.Link]]:
    """By its name: the zone that has it, and the link, which is taken to work."""
    found = {}
    for zone in os.listdir(FOLDER) if os.path.isdir(FOLDER) else ():
        try:
            with open(f"{FOLDER}/{zone}") as file:
                rows = [line[:-1].split(" ") for line in file if line.endswith("\n")]
        except FileNotFoundError:  # it has just halted
            continue
        for name, index, kind, mtu, mac, over in rows:
            values = {
                netlink.IFLA_IFNAME: name.encode(),
                netlink.IFLA_MTU: pack("I", int(mtu)),
                netlink.IFLA_ADDRESS: bytes.fromhex(mac),
                netlink.IFLA_LINK: pack("I", int(over)),
            }
            found[name] = zone, netlink.Link(int(index), netlink.IFF_UP | netlink.IFF_RUNNING, values, kind)
    return found
