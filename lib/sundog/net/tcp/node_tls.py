"""Upgrades a TCP connection between two nodes to TLS, authenticated by the cluster key.

The server first sends a 32-byte challenge. The first half is a nonce. The second half is derived from the nonce and the
cluster key, and signals TLS support.

The client requests TLS with a first proof of the key, so that an unauthenticated client cannot make the server run
a handshake. The certificate lasts only as long as the process. Each side proves that it has the key with a proof that
covers the certificate that it sees, which rules out a man in the middle.
"""

import asyncio
import hashlib
import ssl
from collections.abc import Callable
from typing import Any

from sundog.net.tcp.certificate import TemporaryCertificate, unverified_client_context
from sundog.net.tcp.key_proofs import SIZE as SIZE
from sundog.net.tcp.key_proofs import build_challenge as build_challenge
from sundog.net.tcp.key_proofs import build_proof as build_proof
from sundog.net.tcp.key_proofs import is_tls_offered as is_tls_offered
from sundog.net.tcp.key_proofs import is_valid_proof as is_valid_proof

TLS_REQUEST = hashlib.sha256(b"sundog: go on in TLS").digest()
_CHUNK_BYTES = 1 << 16


class TlsStream:
    """One end of a TLS connection. Methods raise OSError, including ssl.SSLError, or asyncio.IncompleteReadError.

    A client sends its proof and the first message of the handshake together, so the server's reader usually holds both.
    `StreamWriter.start_tls` loses such buffered bytes in the early releases of Python 3.13 (CPython's gh-142352), and
    the handshake then hangs. It also keeps a buffer of 256 KiB for each connection.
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
            part = await self._run_tls_operation(self._tls.read, min(size - len(text), _CHUNK_BYTES))
            if not part:
                raise asyncio.IncompleteReadError(bytes(text), size)
            text += part
        return bytes(text)

    async def write(self, text: bytes) -> None:
        rest = memoryview(text)
        while rest:
            rest = rest[await self._run_tls_operation(self._tls.write, rest[:_CHUNK_BYTES]) :]

    async def _run_tls_operation(self, call: Callable[..., Any], *arguments: Any) -> Any:
        while True:
            try:
                result = call(*arguments)
            except ssl.SSLWantReadError:
                await self._flush()
                more = await self._reader.read(_CHUNK_BYTES)
                if not more:
                    raise asyncio.IncompleteReadError(b"", None) from None
                self._in.write(more)
            else:
                await self._flush()
                return result

    async def _flush(self) -> None:
        self._writer.write(self._out.read())
        await self._writer.drain()

    async def handshake(self) -> bytes:
        """Run the TLS handshake. Return the peer's certificate, or b"" if it has none."""
        await self._run_tls_operation(self._tls.do_handshake)
        return self._tls.getpeercert(binary_form=True) or b""


async def accept_tls(
    reader: asyncio.StreamReader,
    writer: asyncio.StreamWriter,
    certificate: TemporaryCertificate,
    key: bytes,
    challenge_bytes: bytes,
) -> TlsStream:
    """Run the server's handshake, send the server's proof, and return the stream."""
    stream = TlsStream(reader, writer, certificate.context, server=True)
    await stream.handshake()
    await stream.write(build_proof(key, b"server", challenge_bytes, certificate.der))
    return stream


async def request_tls(
    reader: asyncio.StreamReader, writer: asyncio.StreamWriter, key: bytes, challenge_bytes: bytes, digest: bytes
) -> TlsStream | None:
    """Run the client's handshake, verify the server and request `digest`. Return None if the server has another key."""
    writer.write(TLS_REQUEST + build_proof(key, challenge_bytes, TLS_REQUEST))
    stream = TlsStream(reader, writer, unverified_client_context(), server=False)
    seen = await stream.handshake()
    if not is_valid_proof(await stream.readexactly(SIZE), key, b"server", challenge_bytes, seen):
        return None
    await stream.write(digest + build_proof(key, b"client", challenge_bytes, seen, digest))
    return stream
