"""The configuration as it travels between nodes and is kept on this one.

A bundle is the text of cluster.yaml and of the files that it names. It is kept under its digest until the ledger names
that digest; then it becomes /etc/sundog. A node that lacks it fetches it over TCP from the node that has it: both prove
that they have the cluster's key, it travels in TLS (sealed.py), and what comes is checked against the digest.
"""

import asyncio
import contextlib
import errno
import json
import os
import zlib
from dataclasses import dataclass, field
from functools import cached_property
from typing import Awaitable, Callable, Collection, Mapping, Optional, Union

from sundog.config.install import PRIVATE, install, place, write_whole
from sundog.config.limits import MAX_MESSAGE_BYTES
from sundog.config.model import Cluster
from sundog.daemon.tasks import Tasks, in_thread
from sundog.errors import SundogError
from sundog.link.tcp import sealed
from sundog.link.tcp.certificate import Certificate, certificate
from sundog.link.tcp.connections import Door, caller
from sundog.peers import REQUEST

_LARGEST = MAX_MESSAGE_BYTES
_PATIENCE_S = 5.0
#: A bundle gets as much more time as a link of this speed needs, in bytes a second.
_SLOWEST = 256 << 10
_LARGE = 256 << 10  # characters
_BIND_AGAIN_S = 1.0

Tell = Callable[..., None]  # code, severity, text
Write = Callable[[bytes], Awaitable[None]]


class FetchFailed(SundogError):
    """The configuration could not be had from the node that should have it."""


class NotKept(SundogError):
    """This host cannot keep the configuration."""


def not_kept(error: OSError, what: str) -> NotKept:
    """`what` it was about, where the error does not say that itself."""
    many = error.errno in (errno.EMFILE, errno.ENFILE)
    return NotKept(
        f"{error.filename or what}: {error.strerror or error}",
        f"pfiles {os.getpid()} tells what is open"
        if many
        else "df -h and mount tell whether there is room and it can be written",
    )


@dataclass(frozen=True)
class Bundle:
    source: str
    files: Mapping[str, str] = field(default_factory=dict)

    @cached_property
    def digest(self) -> str:
        return Cluster("", "", {}, {}, {}, source=self.source, files=self.files).digest

    @property
    def is_large(self) -> bool:
        return len(self.source) + sum(map(len, self.files.values())) > _LARGE

    def packed(self) -> bytes:
        return self._packed

    @cached_property
    def _packed(self) -> bytes:
        return zlib.compress(json.dumps({"source": self.source, "files": dict(self.files)}).encode())


def unpacked(packed: bytes, digest: str) -> Bundle:
    """The bundle, checked against its digest. Raises FetchFailed."""
    inflate = zlib.decompressobj()
    try:
        plain = json.loads(inflate.decompress(packed, _LARGEST))
        bundle = Bundle(str(plain["source"]), {str(name): str(text) for name, text in plain["files"].items()})
    except (zlib.error, ValueError, KeyError, TypeError, AttributeError) as error:
        raise FetchFailed(f"what came is no configuration: {error}") from None
    if bundle.digest != digest:
        raise FetchFailed("what came is another configuration than was asked for")
    return bundle


class Shelf:
    """The bundles on this node, by digest, and /etc/sundog."""

    def __init__(self, kept: str, etc: str) -> None:
        self.kept = kept
        self.etc = etc

    def put(self, bundle: Bundle) -> None:
        """Keep it until the ledger names it. Raises NotKept."""
        try:
            os.makedirs(self.kept, 0o700, exist_ok=True)
            write_whole(os.path.join(self.kept, bundle.digest), bundle.packed(), 0o600)
        except OSError as error:
            raise not_kept(error, self.kept) from error

    def get(self, digest: str) -> Optional[Bundle]:
        try:
            with open(os.path.join(self.kept, digest), "rb") as file:
                return unpacked(file.read(), digest)
        except (FileNotFoundError, FetchFailed):
            return None

    def install(self, bundle: Bundle) -> None:
        """Make it this node's configuration. The file that names the others is written last. Raises SundogError."""
        install(bundle.source, bundle.files, self.etc)

    def clear(self, keep: Collection[str]) -> None:
        """Forget every other bundle. What cannot be removed now is in nobody's way, and is tried again next time.

        For the thread that puts them: what was put a moment ago must not be taken for an old one.
        """
        with contextlib.suppress(OSError):
            for other in set(os.listdir(self.kept)) - set(keep):
                os.unlink(os.path.join(self.kept, other))

    def lay_out(self, files: Mapping[str, str]) -> None:
        """Put the files that resources read where they expect them: files/NAME. Raises ConfigProblem."""
        for name, text in files.items():
            path = place(os.path.join(self.etc, "files"), name)
            os.makedirs(os.path.dirname(path), 0o755, exist_ok=True)
            write_whole(path, text.encode(), PRIVATE)


class BundleServer:
    """Answers the other nodes on the given addresses."""

    def __init__(self, loop: asyncio.AbstractEventLoop, shelf: Shelf, key: bytes, current: Bundle, tell: Tell) -> None:
        self.loop = loop
        self.shelf = shelf
        self.key = key
        self.current = current
        self.tell = tell
        self._certificate: "Optional[asyncio.Future[Optional[Certificate]]]" = None  # made for the first who asks
        self._servers: dict[tuple[str, int], asyncio.AbstractServer] = {}
        self._addresses: list[tuple[str, int]] = []
        self._absent = Tasks(loop, "listening for who wants the configuration")
        self._door = Door()
        self.requests: Optional[Callable[[sealed.Ciphered], Awaitable[None]]] = None  # serves sundog/peers.py

    async def open(self, addresses: list[tuple[str, int]]) -> None:
        """Listen on these addresses and no others; one that is not there yet is tried again each second."""
        known = self._addresses
        self._addresses = addresses
        for gone in self._servers.keys() - addresses:
            self._servers.pop(gone).close()
        for address, port in addresses:
            if (address, port) not in known and not await self._listens(address, port):
                self._absent.begin(self._wait_for(address, port))

    async def _listens(self, address: str, port: int) -> bool:
        try:
            self._servers[address, port] = await asyncio.start_server(self._client, address, port)
        except OSError:
            # The link itself says that its address is not there; another link serves as well.
            return False
        return True

    async def _wait_for(self, address: str, port: int) -> None:
        while (address, port) in self._addresses and not await self._listens(address, port):
            await asyncio.sleep(_BIND_AGAIN_S)

    async def close(self) -> None:
        self._absent.cancel()
        if self._certificate is not None:
            self._certificate.cancel()
        for server in self._servers.values():
            server.close()

    async def _client(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        if self._door.full(caller(writer)):
            writer.transport.abort()
            return
        try:
            digest, line = await self._door.proven(caller(writer), self._asked(reader, writer))
            if digest == REQUEST and line is not None and self.requests is not None:
                await self.requests(line)
            else:
                await self._give(digest, line.write if line else _writing(writer))
        except asyncio.CancelledError:
            pass  # The daemon ends; some Pythons report a cancelled client as a defect.
        except (OSError, asyncio.TimeoutError, asyncio.IncompleteReadError, SundogError):
            # The asker went away, or has another key; it asks again, or somebody else.
            pass
        finally:
            writer.close()

    async def _asked(
        self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
    ) -> tuple[bytes, Optional[sealed.Ciphered]]:
        """The digest that somebody asks for who has the key, and the line if it is sealed. Raises FetchFailed."""
        certificate = await asyncio.shield(self._certified())
        challenge = os.urandom(sealed.SIZE) if certificate is None else sealed.challenge(self.key)
        writer.write(challenge)
        digest = await self._proven(reader, challenge)
        if certificate is None or digest != sealed.WISH:
            return digest, None  # a node of an earlier version
        line = await sealed.served(reader, writer, certificate, self.key, challenge)
        return await self._proven(line, b"client", challenge, certificate.der), line

    async def _proven(self, reader: Union[asyncio.StreamReader, sealed.Ciphered], *about: bytes) -> bytes:
        digest = await reader.readexactly(sealed.SIZE)
        proof = await reader.readexactly(sealed.SIZE)
        if not sealed.holds(proof, self.key, *about, digest):
            raise FetchFailed("who asks has another key")
        return digest

    def _certified(self) -> "asyncio.Future[Optional[Certificate]]":
        if self._certificate is None:
            self._certificate = asyncio.ensure_future(self._certify())
        return self._certificate

    async def _certify(self) -> Optional[Certificate]:
        try:
            made: Certificate = await in_thread(self.loop, certificate)
            return made
        except (SundogError, OSError) as error:
            self.tell(
                "CONFIG-IN-CLEAR",
                "warning",
                "the configuration that this node gives to others can be read on "
                f"the network, until its coordinator starts again: {error}",
            )
            return None

    async def _give(self, digest: bytes, write: Write) -> None:
        bundle = self.current if self.current.digest == digest.hex() else self.shelf.get(digest.hex())
        packed = (
            b"" if bundle is None else await in_thread(self.loop, bundle.packed) if bundle.is_large else bundle.packed()
        )
        await asyncio.wait_for(write(len(packed).to_bytes(4, "big") + packed), _transfer_s(len(packed)))


def _transfer_s(size: int) -> float:
    return _PATIENCE_S + size / _SLOWEST


def _writing(writer: asyncio.StreamWriter) -> Write:
    async def write(text: bytes) -> None:
        writer.write(text)
        await writer.drain()

    return write


async def fetch(addresses: list[tuple[str, int]], key: bytes, digest: str) -> Bundle:
    """The bundle with this digest, from the first address that gives it. Raises FetchFailed."""
    said = "it has no address on our links"
    for address, port in addresses:
        try:
            packed = await _fetch(address, port, key, bytes.fromhex(digest))
            return unpacked(packed, digest)
        except (OSError, asyncio.TimeoutError, asyncio.IncompleteReadError) as error:
            said = f"{address}: {error or 'no answer'}"
        except FetchFailed as error:
            said = f"{address}: {error}"
    raise FetchFailed(f"configuration {digest[:12]} could not be fetched", said=said)


async def _fetch(address: str, port: int, key: bytes, digest: bytes) -> bytes:
    reader, writer = await asyncio.wait_for(asyncio.open_connection(address, port), _PATIENCE_S)
    try:
        line, size = await asyncio.wait_for(_request(reader, writer, key, digest), _PATIENCE_S)
        return await asyncio.wait_for(line.readexactly(size), _transfer_s(size))
    finally:
        writer.close()


async def _request(
    reader: asyncio.StreamReader, writer: asyncio.StreamWriter, key: bytes, digest: bytes
) -> tuple[Union[asyncio.StreamReader, sealed.Ciphered], int]:
    """Ask for the bundle. Return the line on which it comes, and its size."""
    line: Union[asyncio.StreamReader, sealed.Ciphered, None] = reader
    challenge = await reader.readexactly(sealed.SIZE)
    if sealed.offered(key, challenge):
        line = await sealed.asked(reader, writer, key, challenge, digest)
    else:  # a node of an earlier version
        writer.write(digest + sealed.proof(key, challenge, digest))
    if line is None:
        raise FetchFailed("who answers has another key")
    size = int.from_bytes(await line.readexactly(4), "big")
    if not 0 < size <= _LARGEST:
        raise FetchFailed("it has not got it")
    return line, size
