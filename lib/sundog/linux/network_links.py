"""Reads the state of network interfaces from sysfs(5), and follows their changes with rtnetlink(7)."""

import errno
import os
import socket
import struct
import time
from collections.abc import Callable

from sundog.linux import host_statistics
from sundog.linux.host_statistics import read_text

RETRY_S = 60.0
_IFF_UP = 0x1
#: RTMGRP_LINK, RTMGRP_IPV4_IFADDR and RTMGRP_IPV6_IFADDR.
_GROUPS = 0x1 | 0x10 | 0x100
_NEW_ADDRESS = 20  # RTM_NEWADDR, which the kernel also sends for each renewed lease and router advertisement
_HEADER = struct.Struct("=IH")  # the length and the type of a message
_MAX_MESSAGE_BYTES = 1 << 16


def read_state(link: str) -> str | None:
    """Return "up", "down" or "unknown", or None if there is no such interface. Raises OSError."""
    directory = f"{host_statistics.SYS}/class/net/{link}"
    if not os.path.isdir(directory):
        return None
    if not int(read_text(f"{directory}/flags"), 16) & _IFF_UP:
        return "down"
    state = read_text(f"{directory}/operstate")
    if state == "unknown":
        # Loopback interfaces, tunnels and some drivers report only a carrier.
        return "up" if read_text(f"{directory}/carrier") == "1" else "down"
    return {"up": "up", "testing": "unknown"}.get(state, "down")


def read_port_states(link: str) -> dict[str, str]:
    """Return the state of each port of a bond, as the bond sees it. Other interfaces have none. Raises OSError."""
    interfaces = f"{host_statistics.SYS}/class/net"
    try:
        ports = read_text(f"{interfaces}/{link}/bonding/slaves").split()
    except FileNotFoundError:
        return {}
    return {port: read_text(f"{interfaces}/{port}/bonding_slave/mii_status") for port in ports}


def prepare_listener(changed: Callable[[], None]) -> Callable[[], None]:
    """Return a function that calls `changed` whenever an address is removed or an interface changes, for ever."""

    def listen_forever() -> None:
        while True:
            try:
                _listen(changed)
            except OSError as error:
                if error.errno == errno.ENOBUFS:
                    changed()  # the kernel has dropped messages
                else:
                    time.sleep(RETRY_S)  # the periodic checks continue

    return listen_forever


def _listen(changed: Callable[[], None]) -> None:
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, socket.NETLINK_ROUTE) as listener:
        listener.bind((0, _GROUPS))
        while True:
            if _HEADER.unpack_from(listener.recv(_MAX_MESSAGE_BYTES))[1] != _NEW_ADDRESS:
                changed()
