"""Encodes the requests and replies that a node and a witness exchange after authentication.

A request holds the highest write number that the node has seen from this witness, and optionally a block to write. A
reply holds the store ID, the current write number, and the newest block of every writer. The witness treats blocks as
opaque bytes, so nodes of two versions can share a witness that knows neither format.
"""

import struct
from collections.abc import Mapping

from sundog.messages import msg
from sundog.net.tcp.witness_handshake import AuthenticationFailed
from sundog.records import dataclass

STORE_ID_LENGTH = 16  # characters
#: A flag in the number of a request without a block: clear the store if it is at exactly that number.
CLEAR = 1 << 63
_REQUEST = struct.Struct(">Q?")
_REPLY = struct.Struct(f">{STORE_ID_LENGTH}sQH")
_BLOCK = struct.Struct(">BI")


@dataclass(frozen=True)
class WitnessState:
    """The contents of a witness's store. `number` increases with every write by any node."""

    store_id: str
    number: int
    blocks: Mapping[str, bytes]


def encode_request(reached: int, block: bytes | None) -> bytes:
    return _REQUEST.pack(reached, block is not None) + (block or b"")


def decode_request(text: bytes) -> tuple[int, bytes | None]:
    """Return (number, block) of a request. Raises `AuthenticationFailed`."""
    if len(text) < _REQUEST.size:
        raise AuthenticationFailed(msg("the request is too short"))
    reached, writes = _REQUEST.unpack_from(text)
    return reached, text[_REQUEST.size :] if writes else None


def encode_reply(state: WitnessState) -> bytes:
    parts = [_REPLY.pack(state.store_id.encode(), state.number, len(state.blocks))]
    for name, block in sorted(state.blocks.items()):
        parts += [_BLOCK.pack(len(name), len(block)), name.encode(), block]
    return b"".join(parts)


def decode_reply(text: bytes) -> WitnessState:
    """Decode a reply. Raises `AuthenticationFailed` if it is incomplete or malformed."""
    try:
        store_id, number, count = _REPLY.unpack_from(text)
        at = _REPLY.size
        blocks = {}
        for _ in range(count):
            size, length = _BLOCK.unpack_from(text, at)
            at += _BLOCK.size
            blocks[text[at : at + size].decode()] = text[at + size : at + size + length]
            at += size + length
        name = store_id.decode("ascii")
    except (struct.error, UnicodeDecodeError):
        raise AuthenticationFailed(msg("the reply is malformed")) from None
    if at != len(text):
        raise AuthenticationFailed(msg("the reply is malformed"))
    return WitnessState(name, number, blocks)
