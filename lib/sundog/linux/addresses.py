"""Lists this host's addresses with netifaces."""

import contextlib
import ipaddress
import socket

from sundog.platforms.addresses import AddressSource, OwnAddress
from sundog.system.run import Run


class LinuxAddresses(AddressSource):
    def list_addresses(self, run: Run) -> list[OwnAddress]:
        import netifaces  # the methods of units load this module too, and run without site-packages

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
    return int(ipaddress.ip_address(netmask.partition("/")[0])).bit_count()
