"""How a cluster's key changes while its nodes run: each accepts the new one, then speaks with it, then forgets the old.

No node may be a step ahead of one that has yet to make the step before: the two would not hear each other. So each step
is made only when every coordinator has shown, over the network, that it is there. What keeps votes has one key at a
time: a partition is labelled anew, a witness is given its file.
"""

import asyncio
from typing import Iterable

from sundog.link.key import Key, accepted
from sundog.link.tcp import sealed
from sundog.link.tcp.certificate import guests_context

#: What a coordinator does with a key. One of the first release, or without openssl, does not tell.
SPEAKS = "speaks"
ACCEPTS = "accepts"
REFUSES = "refuses"
UNKNOWN = "unknown"
SILENT = "silent"
_WITHIN_S = 5.0


def next_step(key: Key, new: bytes) -> Key:
    """What the key file holds next; the same when the change is over."""
    if new not in accepted(key):
        return made(key, new)
    return made(new) if key == new else made(new, key)


def made(own: bytes, *also: bytes) -> Key:
    key = Key(own)
    key.also = tuple(map(bytes, also))
    return key


async def standing(seats: Iterable[tuple[str, int]], key: bytes, new: bytes) -> str:
    """Where the coordinator is that listens on any of these addresses. `key`: what this host has now."""
    for address, port in seats:
        try:
            return await asyncio.wait_for(_standing(address, port, key, new), _WITHIN_S)
        except (OSError, asyncio.TimeoutError, asyncio.IncompleteReadError):
            continue
    return SILENT


async def _standing(address: str, port: int, key: bytes, new: bytes) -> str:
    reader, writer = await asyncio.open_connection(address, port)
    try:
        challenge = await reader.readexactly(sealed.SIZE)
        if sealed.offered(new, challenge):
            return SPEAKS
        if not sealed.offered(key, challenge):
            return UNKNOWN
        writer.write(sealed.WISH + sealed.proof(new, challenge, sealed.WISH))
        try:
            await sealed.Ciphered(reader, writer, guests_context(), server=False).shake_hands()
        except (OSError, asyncio.IncompleteReadError):
            return REFUSES  # it has hung up on the proof
        return ACCEPTS
    finally:
        writer.close()
