"""IP addresses as numbers, without the import time of the module ipaddress."""

import socket


def numeric(address: str) -> tuple[int, int]:
    """Family and value of an address; (0, 0) for what is neither IPv4 nor IPv6, as an address yet to be got."""
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    try:
        return family, int.from_bytes(socket.inet_pton(family, address), "big")
    except OSError:
        return 0, 0


def same(one: str, other: str) -> bool:
    return bool(one) and numeric(one) == numeric(other)
