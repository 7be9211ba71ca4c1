"""The properties of datalinks that Linux does not hold: class, lower link, VLAN ID, type of MAC address, and others.

The machine's kernel may have neither 802.1Q nor bonding, so VNICs, VLAN links and aggregations are all macvlans. An
aggregation uses only its first port. A link with a VLAN ID is on a hidden bridge, one for each lower link and ID, as if
the switch carried no tagged frames: it reaches only the links of its own node and VLAN.
"""

from __future__ import annotations

import os

from sunlab.net import address_objects, netlink, vnic

ACTIVE = "/var/run/dladm-links"
PERSISTENT = "/etc/dladm"

Properties = dict[str, str]


def read(name: str, directory: str = ACTIVE) -> Properties:
    try:
        with open(f"{directory}/{name}") as file:
            return dict(line.rstrip("\n").split("=", 1) for line in file)
    except FileNotFoundError:
        return {}


def update(name: str, properties: Properties, is_temporary: bool) -> None:
    for directory in (ACTIVE,) if is_temporary else (ACTIVE, PERSISTENT):
        os.makedirs(directory, exist_ok=True)
        temp_path = f"{directory}/.{os.getpid()}"
        with open(temp_path, "w") as file:
            file.writelines(f"{key}={value}\n" for key, value in {**read(name, directory), **properties}.items())
        os.replace(temp_path, f"{directory}/{name}")


def forget(name: str, is_temporary: bool) -> None:
    for directory in (ACTIVE,) if is_temporary else (ACTIVE, PERSISTENT):
        if os.path.exists(f"{directory}/{name}"):
            os.unlink(f"{directory}/{name}")


def rename(old: str, new: str) -> None:
    for directory in (ACTIVE, PERSISTENT):
        if os.path.exists(f"{directory}/{old}"):
            os.replace(f"{directory}/{old}", f"{directory}/{new}")


def is_hidden(name: str) -> bool:
    """Return whether the link is the bridge of a VLAN. No valid link name has a hyphen."""
    return name.startswith("vlan-")


def create(name: str, over: str, mac: bytes, properties: Properties) -> bytes:
    """Create a macvlan, and return its MAC address. Raises NetlinkError."""
    links = address_objects.links()
    carrier = over
    if properties.get("class") == "aggr":
        netlink.set_up(links[over].index, True)
        # Linux would answer for the aggregation's addresses with the port's MAC address too.
        with open(f"/proc/sys/net/ipv4/conf/{over}/arp_ignore", "w") as file:
            file.write("1")
    if properties.get("vid", "0") != "0":
        carrier = f"vlan-{links[over].index}-{properties['vid']}"
        if carrier not in links:
            netlink.add_bridge(carrier)
            set_mtu(carrier, links[over].mtu)
    address = vnic.create(name, carrier, mac=mac)
    if "mtu" in properties:
        set_mtu(name, int(properties["mtu"]))
    return address


def set_mtu(name: str, mtu: int) -> None:
    """Raises NetlinkError, as for an MTU above that of the lower link."""
    from _struct import pack

    header = pack("BBHiII", 0, 0, 0, address_objects.links()[name].index, 0, 0)
    netlink.send_request(
        netlink.NEWLINK, netlink.ACK, header + netlink.pack_attribute(netlink.IFLA_MTU, pack("I", mtu))
    )


def restore(stubs: list[str], macvlans: dict[str, list[str]]) -> None:
    """Create the persistent links at a boot. Each macvlan has its lower link and its MAC address."""
    for name in stubs:
        netlink.add_bridge(name)
    for name in os.listdir(PERSISTENT) if os.path.isdir(PERSISTENT) else ():
        properties = read(name, PERSISTENT)
        update(name, properties, is_temporary=True)
        if "mtu" in properties and name in address_objects.links():
            set_mtu(name, int(properties["mtu"]))
    for name, (over, mac) in macvlans.items():
        create(name, over, bytes.fromhex(mac.replace(":", "")), read(name))
