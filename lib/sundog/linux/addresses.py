"""Lists this host's addresses with netifaces, or with ip(8) on a host for which netifaces-plus has no wheel."""

import contextlib
import ipaddress
import json
import shutil
import socket
from typing import Any

from sundog.errors import SundogError
from sundog.messages import msg
from sundog.platforms.addresses import AddressSource, OwnAddress
from sundog.system.run import ENVIRONMENT, CommandFailed, Run

_COMMAND_TIMEOUT_S = 20.0


class LinuxAddresses(AddressSource):
    def list_addresses(self, run: Run) -> list[OwnAddress]:
        try:
            import netifaces
        except ImportError:
            return read_with_ip(run)
        return read_with_netifaces(netifaces)


def read_with_netifaces(netifaces: Any) -> list[OwnAddress]:
    addresses = []
    for label in netifaces.interfaces():
        with contextlib.suppress(ValueError):  # the interface has been removed in the meantime
            by_family = netifaces.ifaddresses(label)
            for entry in (*by_family.get(socket.AF_INET, ()), *by_family.get(socket.AF_INET6, ())):
                # A label such as eth0:1 is an alias of eth0. A link-local address ends with its zone, as in %eth0.
                interface = label.partition(":")[0]
                addresses.append(OwnAddress(interface, entry["addr"].partition("%")[0], _prefix(entry["netmask"])))
    return addresses


def _prefix(netmask: str) -> int:
    return bin(int(ipaddress.ip_address(netmask.partition("/")[0]))).count("1")


def read_with_ip(run: Run) -> list[OwnAddress]:
    """Raises SundogError."""
    program = shutil.which("ip", path=f"{ENVIRONMENT['PATH']}:/bin")
    if program is None:
        raise SundogError(
            msg("the addresses of this host cannot be listed"),
            msg("install iproute2, or the Python package netifaces-plus"),
        )
    result = run([program, "-json", "address", "show"], timeout_s=_COMMAND_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result)
    return [
        OwnAddress(link["ifname"], entry["local"], entry["prefixlen"])
        for link in json.loads(result.out)
        for entry in link.get("addr_info", ())
        if entry.get("family") in ("inet", "inet6")
    ]
