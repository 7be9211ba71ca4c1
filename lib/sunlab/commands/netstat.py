"""netstat(8): prints the IPv4 routing table for -rn. Any other use fails as not modelled."""

from __future__ import annotations

import sys

from sunlab.net import address_objects, netlink, routes

HEADER = (
    "\nRouting Table: IPv4\n  Destination           Gateway           Flags  Ref     Use     Interface\n"
    "-------------------- -------------------- ----- ----- ---------- ---------\n"
)


def main(argv: list[str]) -> int:
    letters = "".join(sorted(word[1:] for word in argv if word.startswith("-")))
    operands = [word for word in argv if word[:1] != "-"]
    if sorted(letters.replace("f", "")) != ["n", "r"] or operands not in ([], ["inet"]):
        sys.stderr.write("netstat: sunlab: only -rn [-f inet] is modelled in this lab\n")
        return 1
    by_index = {link.index: name for name, link in address_objects.links().items()}
    first_address = {
        by_index[assigned.index]: assigned.address
        for assigned in reversed(netlink.addresses())
        if ":" not in assigned.address
    }
    sys.stdout.write(HEADER)
    rows = [
        (
            route.destination,
            route.gateway or first_address.get(route.interface, "--"),
            ("UG" if route.gateway else "U") + ("H" if route.prefix == 32 else ""),
            "" if route.gateway else route.interface,
        )
        for route in routes.read_routes()
    ]
    rows.append(("127.0.0.1", "127.0.0.1", "UH", "lo0"))
    for destination, gateway, flags, interface in rows:
        line = f"{destination:<20} {gateway:<20} {flags:<5} {2:>5} {0:>10} {interface}"
        sys.stdout.write(line.rstrip() + "\n")
    return 0
