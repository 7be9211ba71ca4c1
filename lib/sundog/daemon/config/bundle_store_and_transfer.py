"""Stores configuration bundles on this node, and transfers them between nodes.

A bundle is the text of cluster.yaml and of the files that it names. A node stores a bundle under its digest, and
installs it in /etc/sundog when the ledger names that digest. A node that lacks the bundle fetches it over TCP from
another node. Both nodes prove that they have the cluster key, the transfer uses TLS (net/tcp/node_tls.py), and the
receiver checks the result against the digest.
"""

import asyncio
import contextlib
import errno
import json
import os
import zlib
from collections.abc import Awaitable, Callable, Collection, Mapping
from dataclasses import field
from functools import cached_property

from sundog import platforms, runtime
from sundog.atomic_files import write_atomically
from sundog.config.install import file_mode, install, path_inside
from sundog.config.model import Cluster
from sundog.config.script_files import file_bytes
from sundog.config.size_limits import MAX_MESSAGE_BYTES
from sundog.daemon.tasks import TaskSet, in_thread
from sundog.errors import SundogError
from sundog.messages import msg, strerror
from sundog.net.tcp import node_tls
from sundog.net.tcp._admission import ListAddresses
from sundog.net.tcp.certificate import TemporaryCertificate, create_certificate
from sundog.net.tcp.connection_limits import HandshakeLimiter, peer_address
from sundog.peer_requests import REQUEST, await_next_request
from sundog.records import dataclass

_MAX_BUNDLE_BYTES = MAX_MESSAGE_BYTES
_TIMEOUT_S = 5.0
#: The timeout of a transfer grows by the time that a link of this speed needs for the bundle.
_MIN_BYTES_PER_S = 256 << 10
_LARGE_BUNDLE_CHARS = 256 << 10  # characters
_BIND_RETRY_S = 1.0

LogFunction = Callable[..., None]  # code, severity, text
#: Serves one request of sundog/peer_requests.py, and returns whether the connection may be used again.
RequestServer = Callable[[node_tls.TlsStream], Awaitable[bool]]
WriteFunction = Callable[[bytes], Awaitable[None]]


class FetchFailed(SundogError):
    """The configuration could not be fetched from another node."""


class ConfigStoreError(SundogError):
    """This node cannot store the configuration."""


def store_error(error: OSError, subject: str) -> ConfigStoreError:
    """Convert an OSError into `ConfigStoreError`. The message names `subject` if the error has no file name."""
    out_of_descriptors = error.errno in (errno.EMFILE, errno.ENFILE)
    return ConfigStoreError(
        msg("{filename}: {error}", filename=error.filename or subject, error=strerror(error)),
        msg("run '{command}' to list the open files", command=platforms.current().commands.show_open_files(os.getpid()))
        if out_of_descriptors
        else msg("check with 'df -h' and 'mount' that the file system has space and is writable"),
    )


@dataclass(frozen=True)
class Bundle:
    """The text of cluster.yaml (`source`) and of the files that it names."""

    source: str
    files: Mapping[str, str] = field(default_factory=dict)

    @cached_property
    def digest(self) -> str:
        return Cluster("", "", {}, {}, {}, source=self.source, files=self.files).digest

    @property
    def is_large(self) -> bool:
        return len(self.source) + sum(map(len, self.files.values())) > _LARGE_BUNDLE_CHARS

    def packed(self) -> bytes:
        """Return the compressed form that is stored and sent."""
        return self._packed

    @cached_property
    def _packed(self) -> bytes:
        return zlib.compress(json.dumps({"source": self.source, "files": dict(self.files)}).encode())


def unpack_bundle(packed: bytes, digest: str) -> Bundle:
    """Decompress a bundle and check it against `digest`. Raises FetchFailed."""
    decompressor = zlib.decompressobj()
    try:
        content = json.loads(decompressor.decompress(packed, _MAX_BUNDLE_BYTES))
        bundle = Bundle(str(content["source"]), {str(name): str(text) for name, text in content["files"].items()})
    except (zlib.error, ValueError, KeyError, TypeError, AttributeError) as error:
        raise FetchFailed(msg("the data received is not a configuration: {error}", error=error)) from None
    if bundle.digest != digest:
        raise FetchFailed(msg("the configuration received is not the one that was requested"))
    return bundle


class BundleStore:
    """Stores bundles by digest in one directory, and installs the active one in /etc/sundog (`etc`)."""

    def __init__(self, kept: str, etc: str) -> None:
        self.directory = kept
        self.etc = etc

    def put(self, bundle: Bundle) -> None:
        """Store a bundle, so that it is available when the ledger names it. Raises ConfigStoreError."""
        try:
            os.makedirs(self.directory, 0o700, exist_ok=True)
            write_atomically(os.path.join(self.directory, bundle.digest), bundle.packed(), 0o600)
        except OSError as error:
            raise store_error(error, self.directory) from error

    def get(self, digest: str) -> Bundle | None:
        """Return the bundle with this digest, or None if it is missing or damaged."""
        try:
            with open(os.path.join(self.directory, digest), "rb") as file:
                return unpack_bundle(file.read(), digest)
        except (FileNotFoundError, FetchFailed):
            return None

    def install(self, bundle: Bundle) -> None:
        """Install a bundle as this node's configuration, writing cluster.yaml last. Raises SundogError."""
        install(bundle.source, bundle.files, self.etc)

    def prune(self, keep: Collection[str]) -> None:
        """Delete all bundles except those in `keep`. A file that cannot be deleted is left for the next call.

        Call this only from the thread that calls `put`, or a bundle that was just stored could be deleted.
        """
        with contextlib.suppress(OSError):
            for other in set(os.listdir(self.directory)) - set(keep):
                os.unlink(os.path.join(self.directory, other))

    def write_resource_files(self, files: Mapping[str, str]) -> None:
        """Write the files that resources read to files/NAME. Raises ConfigProblem."""
        for name, text in files.items():
            path = path_inside(os.path.join(self.etc, "files"), name)
            os.makedirs(os.path.dirname(path), 0o755, exist_ok=True)
            write_atomically(path, file_bytes(text), file_mode(self.etc, path))


class BundleServer:
    """Serves bundles to other nodes over TCP, and passes their control requests to `requests`."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        shelf: BundleStore,
        key: bytes,
        current: Bundle,
        tell: LogFunction,
        list_nodes: ListAddresses = tuple,
        serve_request: RequestServer | None = None,
    ) -> None:
        self.loop = loop
        self.bundle_store = shelf
        self.key = key
        self.current = current
        self.log = tell
        self._certificate: asyncio.Future[TemporaryCertificate | None] | None = None  # created for the first client
        self._servers: dict[tuple[str, int], asyncio.AbstractServer] = {}
        self._addresses: list[tuple[str, int]] = []
        self._bind_retries = TaskSet(loop, msg("listening for configuration requests"))
        self._limiter = HandshakeLimiter(list_nodes)
        self._is_closed = False
        self.requests = serve_request

    async def open(self, addresses: list[tuple[str, int]]) -> None:
        """Listen on exactly these addresses. An address that is not configured yet is retried every second."""
        previous = self._addresses
        self._addresses = addresses
        for obsolete in sorted(self._servers.keys() - addresses):
            self._servers.pop(obsolete).close()
        for address, port in addresses:
            if (address, port) not in previous and not await self._try_listen(address, port):
                self._bind_retries.start_task(self._retry_listen(address, port))

    async def _try_listen(self, address: str, port: int) -> bool:
        try:
            self._servers[address, port] = await asyncio.start_server(self._serve_client, address, port)
        except OSError:
            # The heartbeat link reports the missing address, and peers can use another link.
            return False
        return True

    async def _retry_listen(self, address: str, port: int) -> None:
        while (address, port) in self._addresses and not await self._try_listen(address, port):
            await asyncio.sleep(_BIND_RETRY_S)

    async def close(self) -> None:
        self._is_closed = True
        self._bind_retries.cancel()
        if self._certificate is not None:
            self._certificate.cancel()
        for server in self._servers.values():
            server.close()

    async def _serve_client(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        if self._limiter.is_full(peer_address(writer)):
            writer.transport.abort()
            return
        try:
            digest, stream = await self._limiter.authenticate(peer_address(writer), self._read_request(reader, writer))
            if digest == REQUEST and self.requests is not None:
                await self._serve_requests(stream)
            else:
                await self._send_bundle(digest, stream.write)
        except asyncio.CancelledError:
            pass  # The daemon is exiting. Some Python versions would report a cancelled client as an error.
        except (TimeoutError, OSError, asyncio.IncompleteReadError, SundogError):
            # The client disconnected or has a different key. It will retry, here or on another node.
            pass
        finally:
            writer.close()

    async def _serve_requests(self, stream: node_tls.TlsStream) -> None:
        """Serve control requests for as long as the client uses the connection."""
        while self.requests is not None and await self.requests(stream):
            if not await await_next_request(stream) or self._is_closed:
                return

    async def _read_request(
        self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
    ) -> tuple[bytes, node_tls.TlsStream]:
        """Authenticate a client. Return the requested digest and the TLS stream. Raises FetchFailed."""
        certificate = await asyncio.shield(self._certificate_future())
        challenge = (
            runtime.current().random_bytes(node_tls.SIZE) if certificate is None else node_tls.build_challenge(self.key)
        )
        writer.write(challenge)
        digest = await self._read_signed_digest(reader, challenge)
        if certificate is None or digest != node_tls.TLS_REQUEST:
            raise FetchFailed(msg("the connection is not encrypted"))
        stream = await node_tls.accept_tls(reader, writer, certificate, self.key, challenge)
        return await self._read_signed_digest(stream, b"client", challenge, certificate.der), stream

    async def _read_signed_digest(self, reader: asyncio.StreamReader | node_tls.TlsStream, *context: bytes) -> bytes:
        digest = await reader.readexactly(node_tls.SIZE)
        proof = await reader.readexactly(node_tls.SIZE)
        if not node_tls.is_valid_proof(proof, self.key, *context, digest):
            raise FetchFailed(msg("the client has a different cluster key"))
        return digest

    async def can_encrypt(self) -> bool:
        """Return whether this node has a certificate. Without one, it sends no bundle."""
        return await asyncio.shield(self._certificate_future()) is not None

    def _certificate_future(self) -> "asyncio.Future[TemporaryCertificate | None]":
        if self._certificate is None:
            self._certificate = asyncio.ensure_future(self._create_certificate())
        return self._certificate

    async def _create_certificate(self) -> TemporaryCertificate | None:
        try:
            created: TemporaryCertificate = await in_thread(self.loop, create_certificate)
            return created
        except (SundogError, OSError) as error:
            self.log(
                "CONFIG-NOT-SENT",
                "warning",
                msg(
                    "this node cannot encrypt the configuration, and sends it to no other node until its coordinator "
                    "restarts: {error}",
                    error=error,
                ),
            )
            return None

    async def _send_bundle(self, digest: bytes, write: WriteFunction) -> None:
        bundle = self.current if self.current.digest == digest.hex() else self.bundle_store.get(digest.hex())
        if bundle is None:
            packed = b""
        elif bundle.is_large:
            packed = await in_thread(self.loop, bundle.packed)
        else:
            packed = bundle.packed()
        await asyncio.wait_for(write(len(packed).to_bytes(4, "big") + packed), _transfer_timeout_s(len(packed)))


def _transfer_timeout_s(size: int) -> float:
    return _TIMEOUT_S + size / _MIN_BYTES_PER_S


async def fetch_bundle(addresses: list[tuple[str, int]], key: bytes, digest: str) -> Bundle:
    """Fetch the bundle with this digest from the first address that has it. Raises FetchFailed."""
    reason = msg("the node has no address on a shared heartbeat link")
    for address, port in addresses:
        try:
            packed = await _fetch_from(address, port, key, bytes.fromhex(digest))
            return unpack_bundle(packed, digest)
        except (TimeoutError, OSError, asyncio.IncompleteReadError) as error:
            reason = msg("{address}: {error}", address=address, error=error if str(error) else msg("no answer"))
        except FetchFailed as error:
            reason = msg("{address}: {error}", address=address, error=error)
    raise FetchFailed(msg("configuration {digest} could not be fetched", digest=digest[:12]), said=reason)


async def _fetch_from(address: str, port: int, key: bytes, digest: bytes) -> bytes:
    reader, writer = await asyncio.wait_for(asyncio.open_connection(address, port), _TIMEOUT_S)
    try:
        stream, size = await asyncio.wait_for(_request_bundle(reader, writer, key, digest), _TIMEOUT_S)
        return await asyncio.wait_for(stream.readexactly(size), _transfer_timeout_s(size))
    finally:
        writer.close()


async def _request_bundle(
    reader: asyncio.StreamReader, writer: asyncio.StreamWriter, key: bytes, digest: bytes
) -> tuple[node_tls.TlsStream, int]:
    """Request a bundle. Return the stream to read it from, and its size in bytes."""
    challenge = await reader.readexactly(node_tls.SIZE)
    if not node_tls.is_tls_offered(key, challenge):
        raise FetchFailed(msg("the server has a different cluster key, or no openssl"))
    stream = await node_tls.request_tls(reader, writer, key, challenge, digest)
    if stream is None:
        raise FetchFailed(msg("the server has a different cluster key"))
    size = int.from_bytes(await stream.readexactly(4), "big")
    if not 0 < size <= _MAX_BUNDLE_BYTES:
        raise FetchFailed(msg("the node does not have this configuration"))
    return stream, size
