"""A minimal encoder and decoder for the tag-length-value format of LDAP (BER, X.690)."""

from collections.abc import Iterator

from sundog.messages import msg

INTEGER = 0x02
OCTET_STRING = 0x04
ENUMERATED = 0x0A
SEQUENCE = 0x30


def encode(tag: int, *contents: bytes) -> bytes:
    body = b"".join(contents)
    if len(body) < 0x80:
        return bytes((tag, len(body))) + body
    length = len(body).to_bytes(4, "big")
    return bytes((tag, 0x80 | len(length))) + length + body


def parse_header(data: bytes) -> tuple[int, int]:
    """Return the lengths of the header and of the contents. Raises IndexError if the header is incomplete."""
    length = data[1]
    head = 2
    if length & 0x80:
        head += length & 0x7F
        if len(data) < head:
            raise IndexError
        length = int.from_bytes(data[2:head], "big")
    return head, length


def iter_elements(data: bytes) -> Iterator[tuple[int, bytes]]:
    """Yield the tag and the contents of each consecutive element. Raises IndexError or ValueError."""
    while data:
        head, length = parse_header(data)
        if len(data) < head + length:
            raise ValueError(msg("the element is truncated"))
        yield data[0], data[head : head + length]
        data = data[head + length :]
