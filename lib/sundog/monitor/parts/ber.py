"""Values as LDAP has them: a tag, a length, and what is in it (BER; X.690)."""

from typing import Iterator

INTEGER = 0x02
TEXT = 0x04
ENUMERATED = 0x0A
SEQUENCE = 0x30


def value(tag: int, *inside: bytes) -> bytes:
    whole = b"".join(inside)
    if len(whole) < 0x80:
        return bytes((tag, len(whole))) + whole
    length = len(whole).to_bytes(4, "big")
    return bytes((tag, 0x80 | len(length))) + length + whole


def head_of(data: bytes) -> tuple[int, int]:
    """The tag's and length's own length, and that of what is in it. Raises IndexError where more has to come."""
    length = data[1]
    head = 2
    if length & 0x80:
        head += length & 0x7F
        if len(data) < head:
            raise IndexError
        length = int.from_bytes(data[2:head], "big")
    return head, length


def parts(data: bytes) -> Iterator[tuple[int, bytes]]:
    """The values that stand one after the other, each with its tag. Raises IndexError, ValueError."""
    while data:
        head, length = head_of(data)
        if len(data) < head + length:
            raise ValueError("it ends too early")
        yield data[0], data[head : head + length]
        data = data[head + length :]
