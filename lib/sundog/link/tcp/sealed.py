"""A connection between two nodes that goes on in TLS, for what others on the network must not read.

The server begins with 32 bytes, as ever. Half of them are fresh; the rest is made of these with the cluster's key and
says that it knows TLS. To a node of an earlier version they are the challenge that it knows, and it is served as
before. Any other asks for TLS with a first proof, so that no stranger costs a handshake. The certificate is thrown away
with the process: what counts is that each side proves to have the key, about the certificate that it sees. So nobody
stands in between.
"""

import asyncio
import hashlib
import hmac
import os
import ssl
from typing import Any, Callable, Optional

from sundog.link.key import accepted
from sundog.link.tcp.certificate import Certificate, guests_context

SIZE = 32  # bytes of a challenge, a digest, a proof
WISH = hashlib.sha256(b"sundog: go on in TLS").digest()
_FRESH = 16
_AT_ONCE = 1 << 16


def challenge(key: bytes) -> bytes:
    fresh = os.urandom(_FRESH)
    return fresh + _mark(key, fresh)


def offered(key: bytes, challenged: bytes) -> bool:
    """Does who sent this challenge have the key, and know TLS?"""
    fresh = challenged[:_FRESH]
    mark = challenged[_FRESH:]
    return any(hmac.compare_digest(_mark(one, fresh), mark) for one in accepted(key))


def proof(key: bytes, *about: bytes) -> bytes:
    return hmac.digest(key, b"bundle" + b"".join(about), "sha256")


def holds(given: bytes, key: bytes, *about: bytes) -> bool:
    """Was this proof made with the key, or with another that is accepted?"""
    return any(hmac.compare_digest(proof(one, *about), given) for one in accepted(key))


def _mark(key: bytes, fresh: bytes) -> bytes:
    return hmac.digest(key, b"knows TLS" + fresh, "sha256")[: SIZE - _FRESH]


class Ciphered:
    """One end. Raises OSError (ssl.SSLError is one), asyncio.IncompleteReadError.

    Not asyncio's own: a StreamWriter changes to TLS from Python 3.11 on only.
    """

    def __init__(
        self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, context: ssl.SSLContext, server: bool
    ) -> None:
        self._reader = reader
        self._writer = writer
        self._in = ssl.MemoryBIO()
        self._out = ssl.MemoryBIO()
        self._tls = context.wrap_bio(self._in, self._out, server_side=server)

    async def readexactly(self, size: int) -> bytes:
        text = bytearray()
        while len(text) < size:
            part = await self._carry_out(self._tls.read, min(size - len(text), _AT_ONCE))
            if not part:
                raise asyncio.IncompleteReadError(bytes(text), size)
            text += part
        return bytes(text)

    async def write(self, text: bytes) -> None:
        rest = memoryview(text)
        while rest:
            rest = rest[await self._carry_out(self._tls.write, rest[:_AT_ONCE]) :]

    async def _carry_out(self, call: Callable[..., Any], *arguments: Any) -> Any:
        while True:
            try:
                done = call(*arguments)
            except ssl.SSLWantReadError:
                await self._flush()
                more = await self._reader.read(_AT_ONCE)
                if not more:
                    raise asyncio.IncompleteReadError(b"", None) from None
                self._in.write(more)
            else:
                await self._flush()
                return done

    async def _flush(self) -> None:
        self._writer.write(self._out.read())
        await self._writer.drain()

    async def shake_hands(self) -> bytes:
        """The certificate of the other end, if it has one."""
        await self._carry_out(self._tls.do_handshake)
        return self._tls.getpeercert(binary_form=True) or b""


async def served(
    reader: asyncio.StreamReader, writer: asyncio.StreamWriter, certificate: Certificate, key: bytes, challenged: bytes
) -> Ciphered:
    """The server's end, when it has proven itself."""
    line = Ciphered(reader, writer, certificate.context, server=True)
    await line.shake_hands()
    await line.write(proof(key, b"server", challenged, certificate.der))
    return line


async def asked(
    reader: asyncio.StreamReader, writer: asyncio.StreamWriter, key: bytes, challenged: bytes, digest: bytes
) -> Optional[Ciphered]:
    """The client's end, when the server has proven itself and has been asked for `digest`; None: it has another key."""
    writer.write(WISH + proof(key, challenged, WISH))
    line = Ciphered(reader, writer, guests_context(), server=False)
    seen = await line.shake_hands()
    if not holds(await line.readexactly(SIZE), key, b"server", challenged, seen):
        return None
    await line.write(digest + proof(key, b"client", challenged, seen, digest))
    return line
