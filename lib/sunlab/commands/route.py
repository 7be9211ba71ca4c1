"""route(8): manages IPv4 routes through a gateway.

The lab models `add|delete [-net|-host] DESTINATION GATEWAY`, `get`, `-p show` and `monitor`.
"""

from __future__ import annotations

import sys

from sunlab.net import netlink, routes
from sunlab.net.command_line import NetCommandError

SYNOPSIS = (
    "route [-n] [-p] add|delete [-net|-host] destination gateway; route get destination; route -p show; route monitor"
)
FAMILIES = {(): (2, 10), ("-inet",): (2,), ("-inet6",): (10,)}


def parse_destination(text: str, host: bool) -> tuple[str, int]:
    """Return the address and the prefix length of a destination. Raise `NetCommandError` if it is invalid or
    not IPv4.
    """
    if text == "default":
        return "0.0.0.0", 0
    address, slash, prefix = text.partition("/")
    try:
        raw = netlink.pack_address(address)
        default_bits = 32 if host or not address.endswith(".0") else 24
        bits = int(prefix) if slash else default_bits
    except (OSError, ValueError):
        raise NetCommandError(f"{text}: bad address") from None
    if ":" in address or not 0 <= bits <= 32:
        raise NetCommandError(f"sunlab: {text}: not modelled in this lab" if raw[0] != 2 else f"{text}: bad address")
    return address, bits


def add_or_delete(verb: str, args: list[str], persistent: bool) -> int:
    kind = args.pop(0) if args and args[0] in ("-net", "-host", "-inet") else ""
    if len(args) != 2:
        raise NetCommandError(f"sunlab: route {verb} {' '.join(args)}: not modelled in this lab; usage: {SYNOPSIS}")
    network, prefix = parse_destination(args[0], kind == "-host")
    gateway, _ = parse_destination(args[1], True)
    route_type = "host" if prefix == 32 else "net"
    line = f"{network} {prefix} {gateway}"
    existing = [
        other
        for other in routes.read_routes()
        if (other.network, other.prefix, other.gateway) == (network, prefix, gateway)
    ]
    message = f"{verb} {route_type} {args[0]}: gateway {gateway}"
    if verb == "add" and existing:
        sys.stderr.write(f"{message}: entry exists\n")
        return 1
    if verb == "delete" and not existing:
        sys.stderr.write(f"{message}: not in table\n")
        return 1
    if routes.change_route(verb, network, prefix, gateway) != 0:
        sys.stderr.write(f"{message}: Network is unreachable\n")
        return 1
    sys.stdout.write(f"{message}\n")
    if persistent:
        remaining = [other for other in routes.read_persistent() if other != line]
        routes.write_persistent([*remaining, line] if verb == "add" else remaining)
        sys.stdout.write(f"{verb} persistent {route_type} {args[0]}: gateway {gateway}\n")
    return 0


def show_route(text: str) -> int:
    address, _ = parse_destination(text, True)
    route = routes.find_route(address)
    if route is None:
        sys.stderr.write(f"{text}: not in table\n")
        return 1
    flags = "UP,GATEWAY,DONE,STATIC" if route.gateway else "UP,DONE"
    sys.stdout.write(f"   route to: {text}\ndestination: {route.destination}\n")
    if route.gateway:
        sys.stdout.write(f"    gateway: {route.gateway}\n")
    sys.stdout.write(f"  interface: {route.interface}\n      flags: <{flags}>\n")
    return 0


def main(argv: list[str]) -> int:
    args = list(argv)
    persistent = False
    while args and args[0] in ("-n", "-p", "-f", "-v", "-q"):
        letter = args.pop(0)
        persistent = persistent or letter == "-p"
        if letter == "-f":
            sys.stderr.write("route: sunlab: -f: not modelled in this lab\n")
            return 1
    verb = args.pop(0) if args else ""
    try:
        if verb in ("add", "delete"):
            return add_or_delete(verb, args, persistent)
        if verb == "get" and len(args) == 1:
            return show_route(args[0])
        if verb == "monitor" and tuple(args) in FAMILIES:
            from sunlab.net import route_monitor

            return route_monitor.run(FAMILIES[tuple(args)])
        if verb == "show" and persistent and not args:
            for line in routes.read_persistent():
                network, prefix, gateway = line.split()
                net = f"-host {network}" if prefix == "32" else f"-net {network}/{prefix}"
                target = "default" if prefix == "0" else net
                sys.stdout.write(f"persistent: route add {target} {gateway}\n")
            if not routes.read_persistent():
                sys.stdout.write("No persistent routes are defined\n")
            return 0
    except NetCommandError as refused:
        sys.stderr.write(f"route: {refused}\n")
        return 1
    sys.stderr.write(f"route: sunlab: {verb or 'nothing'}: not modelled in this lab\nusage: {SYNOPSIS}\n")
    return 1
