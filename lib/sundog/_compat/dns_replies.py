"""The functions with which the monitor `dns` of 0.1.0 read a reply."""

import struct


def read_record_header(reply: bytes, at: int) -> tuple[int, int]:
    """Return the type and data length of the record whose name ends at `at`."""
    record_type, _, _, length = struct.unpack_from(">HHIH", reply, at)
    return record_type, length


def skip_name(reply: bytes, at: int) -> int:
    """Return the offset after the name that begins at `at`."""
    import dns.name

    return at + dns.name.from_wire(reply, at)[1]
