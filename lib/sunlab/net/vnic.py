"""Virtual network interfaces (VNICs, dladm(8)): links with their own MAC address on top of a node's link."""

from __future__ import annotations

import os

from sunlab.net import address_objects, netlink

KIND = "macvlan"
#: The Linux link type of an etherstub, which is a switch for VNICs inside the host. It cannot have an IP interface.
STUB = "bridge"
#: The prefix of the MAC addresses that Solaris generates.
MAC_PREFIX = b"\x02\x08\x20"


class NoSuchLink(Exception):
    """The underlying link does not exist."""


def create(name: str, over: str, *, mac: bytes = b"", pid: int = 0) -> bytes:
    """Create the VNIC `name` over the node's link `over`. Return its MAC address, which is random unless `mac` is
    given.

    With `pid`, the VNIC is created in that process's network namespace. The name must be free there, and the VNIC
    disappears with the namespace's last process. A process in the namespace must bring it up, with `ipadm create-ip` or
    `netlink.set_up`. A VNIC receives frames from everything on the link's network except the underlying link itself.

    The caller must be root in the namespace that has `over`. Raise `NoSuchLink`, `netlink.NetlinkError` (EEXIST if the
    name is taken), or FileNotFoundError if there is no such process.
    """
    link = address_objects.links().get(over)
    if link is None:
        raise NoSuchLink(f"there is no link {over}")
    address = mac or MAC_PREFIX + os.urandom(3)
    if not pid:
        netlink.add_macvlan(name, link.index, address)
        return address
    namespace = os.open(f"/proc/{pid}/ns/net", os.O_RDONLY | os.O_CLOEXEC)
    try:
        netlink.add_macvlan(name, link.index, address, namespace)
    finally:
        os.close(namespace)
    return address
