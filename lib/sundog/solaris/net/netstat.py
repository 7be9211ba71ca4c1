"""Reads the routing tables with netstat(8)."""

import ipaddress

from sundog.platforms.addresses import NextHop
from sundog.system.run import CommandFailed, Run

NETSTAT = "/usr/bin/netstat"
_COMMAND_TIMEOUT_S = 20.0
#: Blackhole, reject and indirect routes, and those from ICMP redirects, name no router that the host relies on.
_IGNORED_FLAGS = frozenset("BRID")


def list_next_hops(run: Run) -> list[NextHop]:
    """Return the next hops of the IPv4 and IPv6 routes. Raises CommandFailed."""
    result = run([NETSTAT, "-rn"], timeout_s=_COMMAND_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result)
    hops = []
    for line in result.out.splitlines():
        try:
            _destination, gateway, flags, _references, _uses, *interface = line.split()
            address = ipaddress.ip_address(gateway)
        except ValueError:
            continue  # a heading, or a route without a gateway
        if _IGNORED_FLAGS.isdisjoint(flags):
            hops.append(NextHop(str(address), "".join(interface).partition(":")[0], "G" in flags))
    return list(dict.fromkeys(hops))
