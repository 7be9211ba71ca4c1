"""Upgrades a TCP connection between two nodes to TLS, authenticated by the cluster key.

As in earlier versions, the server first sends a 32-byte challenge. The first half is a nonce. The second half is
derived from the nonce and the cluster key, and signals TLS support. A node of an earlier version treats all 32 bytes as
its usual challenge, and is served as before.

A current node requests TLS with a first proof of the key, so that an unauthenticated client cannot make the server run
a handshake. The certificate lasts only as long as the process. Each side proves that it has the key with a proof that
covers the certificate that it sees, which rules out a man in the middle.
"""

import asyncio
import hashlib
import hmac
import os
import ssl
from typing import Any, Callable, Optional

from sundog.link.key import accepted
from sundog.link.tcp.certificate import Certificate, guests_context

SIZE = 32  # bytes in a challenge, a digest or a proof
WISH = hashlib.sha256(b"sundog: go on in TLS").digest()
_FRESH = 16
_AT_ONCE = 1 << 16


def challenge(key: bytes) -> bytes:
    nonce = os.urandom(_FRESH)
    return nonce + _mark(key, nonce)


def offered(key: bytes, challenge_bytes: bytes) -> bool:
    """Return whether the sender of this challenge has the key and supports TLS."""
    nonce = challenge_bytes[:_FRESH]
    mark = challenge_bytes[_FRESH:]
    return any(hmac.compare_digest(_mark(candidate, nonce), mark) for candidate in accepted(key))


def proof(key: bytes, *fields: bytes) -> bytes:
    return hmac.digest(key, b"bundle" + b"".join(fields), "sha256")


def holds(given: bytes, key: bytes, *fields: bytes) -> bool:
    """Return whether the proof was made with one of the accepted keys."""
    return any(hmac.compare_digest(proof(candidate, *fields), given) for candidate in accepted(key))


def _mark(key: bytes, nonce: bytes) -> bytes:
    return hmac.digest(key, b"knows TLS" + nonce, "sha256")[: SIZE - _FRESH]


class Ciphered:
    """One end of a TLS connection. Methods raise OSError, including ssl.SSLError, or asyncio.IncompleteReadError.

    asyncio's StreamWriter can switch to TLS only from Python 3.11 on.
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
                result = call(*arguments)
            except ssl.SSLWantReadError:
                await self._flush()
                more = await self._reader.read(_AT_ONCE)
                if not more:
                    raise asyncio.IncompleteReadError(b"", None) from None
                self._in.write(more)
            else:
                await self._flush()
                return result

    async def _flush(self) -> None:
        self._writer.write(self._out.read())
        await self._writer.drain()

    async def shake_hands(self) -> bytes:
        """Run the TLS handshake. Return the peer's certificate, or b"" if it has none."""
        await self._carry_out(self._tls.do_handshake)
        return self._tls.getpeercert(binary_form=True) or b""


async def served(
    reader: asyncio.StreamReader,
    writer: asyncio.StreamWriter,
    certificate: Certificate,
    key: bytes,
    challenge_bytes: bytes,
) -> Ciphered:
    """Run the server's handshake, send the server's proof, and return the stream."""
    stream = Ciphered(reader, writer, certificate.context, server=True)
    await stream.shake_hands()
    await stream.write(proof(key, b"server", challenge_bytes, certificate.der))
    return stream


async def asked(
    reader: asyncio.StreamReader, writer: asyncio.StreamWriter, key: bytes, challenge_bytes: bytes, digest: bytes
) -> Optional[Ciphered]:
    """Run the client's handshake, verify the server and request `digest`. Return None if the server has another key."""
    writer.write(WISH + proof(key, challenge_bytes, WISH))
    stream = Ciphered(reader, writer, guests_context(), server=False)
    seen = await stream.shake_hands()
    if not holds(await stream.readexactly(SIZE), key, b"server", challenge_bytes, seen):
        return None
    await stream.write(digest + proof(key, b"client", challenge_bytes, seen, digest))
    return stream
