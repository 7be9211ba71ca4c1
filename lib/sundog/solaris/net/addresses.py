"""Compares IP addresses as numbers, which avoids the import time of the module ipaddress."""

from socket import AF_INET, AF_INET6, inet_pton


def to_number(address: str) -> tuple[int, int]:
    """Return the family and value of an address, or (0, 0) if it is not IPv4 or IPv6, as when none is assigned yet."""
    family = AF_INET6 if ":" in address else AF_INET
    try:
        return family, int.from_bytes(inet_pton(family, address), "big")
    except OSError:
        return 0, 0


def is_same_address(address: str, other: str) -> bool:
    return bool(address) and to_number(address) == to_number(other)
