"""XDR (RFC 4506), the data encoding of RPC."""

from __future__ import annotations

import struct


def opaque(data: bytes) -> bytes:
    """Encode variable-length opaque data or a string."""
    return struct.pack(">I", len(data)) + data + bytes(-len(data) % 4)


def numbers(*values: int) -> bytes:
    return struct.pack(f">{len(values)}I", *values)


def long(value: int) -> bytes:
    return struct.pack(">Q", value)


class Reader:
    """Decodes XDR data in sequence. Reading beyond the end raises struct.error."""

    def __init__(self, data: bytes) -> None:
        self.data = data
        self.offset = 0

    def number(self) -> int:
        return int(self.take(">I")[0])

    def long(self) -> int:
        return int(self.take(">Q")[0])

    def take(self, form: str) -> tuple[int, ...]:
        values = struct.unpack_from(form, self.data, self.offset)
        self.offset += struct.calcsize(form)
        return values

    def fixed(self, size: int) -> bytes:
        data = self.data[self.offset : self.offset + size]
        if len(data) < size:
            raise struct.error("the data is shorter than it says")
        self.offset += size + -size % 4
        return data

    def opaque(self) -> bytes:
        return self.fixed(self.number())
