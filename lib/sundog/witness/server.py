"""The witness server: stores one block per node for each cluster, and replies to a node with all blocks of its cluster.

The witness decides nothing and has no list of nodes: a node needs only a name and the cluster key. A write is durable
before the reply is sent. Each node has one connection. A newer connection closes the older one, so that a delayed write
on the older one has no effect.
"""

import asyncio
import os
import socket
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from sundog.config.witness_config import WitnessConfig
from sundog.errors import ConfigProblem, SundogError
from sundog.net.frame import cluster_id
from sundog.net.key_files import load_key
from sundog.net.tcp import witness_handshake
from sundog.net.tcp.connection_limits import HandshakeLimiter, peer_address
from sundog.net.tcp.witness_handshake import LENGTH, AuthenticationFailed, MessageSigner
from sundog.quorum import witness_messages, witness_refusals
from sundog.system.lock import SingleInstanceLock
from sundog.witness.store import MAX_WRITERS, StoreFailed, WitnessStore

_IDLE_TIMEOUT_S = 300.0
#: The interval between attempts to open a cluster's directory after a failure.
_REOPEN_INTERVAL_S = 30.0
_MAX_REQUEST_BYTES = 80 * 1024  # a block and its envelope

LogFunction = Callable[[str], None]


class ServedCluster:
    """One cluster that this witness serves."""

    def __init__(self, name: str, key: bytes, store: WitnessStore) -> None:
        self.name = name
        self.key = key
        self.store = store
        self.lock = asyncio.Lock()
        self.connections: dict[str, WitnessConnection] = {}  # by node


class WitnessServer:
    """Serves the clusters in `settings` until `close`.

    Raises ConfigProblem if no key is usable or another witness uses the directory, and StoreFailed, OSError.
    """

    def __init__(self, settings: WitnessConfig, say: LogFunction) -> None:
        self.settings = settings
        self.log = say
        self.admission = HandshakeLimiter()
        self.pool = ThreadPoolExecutor(4, thread_name_prefix="store")
        self.clusters: dict[bytes, ServedCluster] = {}
        self.unusable: set[bytes] = set()  # clusters whose files are unusable; the others are still served
        self._connections: set[WitnessConnection] = set()
        self._server: asyncio.AbstractServer | None = None
        self._refusal_logged_at: dict[tuple[str, str], float] = {}
        self._reopen_tasks: list[asyncio.Task[None]] = []
        self._unopened: dict[str, bytes] = {}  # the key of each cluster whose directory could not be opened
        keys = self._load_keys()
        self._lock = self._lock_directory()
        for name, key in keys.items():
            try:
                self._add_cluster(name, key, self._open_store(name))
            except StoreFailed as error:
                self._unopened[name] = key
                self._mark_unusable(name, f"{error}; it is tried again every {_REOPEN_INTERVAL_S:g} s")
            except ConfigProblem as error:
                self._mark_unusable(name, str(error))

    def _load_keys(self) -> dict[str, bytes]:
        """Return the keys of the clusters whose key file is usable."""
        keys: dict[str, bytes] = {}
        for name, file in self.settings.key_files.items():
            try:
                keys[name] = load_key(file)
            except ConfigProblem as error:
                self._mark_unusable(name, f"{error}; then start the witness again")
        if not keys:
            raise ConfigProblem("no cluster has a key that can be used", "'sundogd --witness --check' shows the reason")
        return keys

    def _lock_directory(self) -> SingleInstanceLock:
        """Lock the directory, because two witnesses would write the same blocks with independent write numbers.

        No cluster can have the name of the lock file.
        """
        directory = self.settings.directory
        try:
            os.makedirs(directory, 0o700, exist_ok=True)
            status = os.stat(directory)
            if status.st_uid not in (0, os.geteuid()) or status.st_mode & 0o022:
                self.log(
                    f"warning: other users can replace the votes in {directory}; to prevent that, run "
                    f"'chown root {directory}; chmod 700 {directory}'"
                )
            return SingleInstanceLock(
                os.path.join(directory, ".witness.lock"),
                f"another witness serves {directory}",
                "stop it, or give each witness.yaml its own directory",
            )
        except OSError as error:
            raise StoreFailed(
                f"{directory}: {error.strerror}", f"check its type and owner with 'ls -ld {directory}'"
            ) from None

    def _open_store(self, name: str) -> WitnessStore:
        return WitnessStore(os.path.join(self.settings.directory, name))

    def _add_cluster(self, name: str, key: bytes, store: WitnessStore) -> None:
        self.clusters[cluster_id(name)] = ServedCluster(name, key, store)
        self.unusable.discard(cluster_id(name))

    def _mark_unusable(self, name: str, reason: str) -> None:
        self.unusable.add(cluster_id(name))
        self.log(f"cluster {name} is not served: {reason}")

    async def open(self) -> None:
        self._server = await asyncio.start_server(
            self._handle_client, self.settings.address, self.settings.port, limit=_MAX_REQUEST_BYTES
        )
        self._reopen_tasks = [asyncio.create_task(self._retry_open(name, key)) for name, key in self._unopened.items()]

    async def _retry_open(self, name: str, key: bytes) -> None:
        """Keep trying to open a cluster's store. A disk that was full or not mounted may become usable later."""
        last_error = ""
        while True:
            await asyncio.sleep(_REOPEN_INTERVAL_S)
            try:
                store = await asyncio.get_running_loop().run_in_executor(self.pool, self._open_store, name)
            except StoreFailed as error:
                if str(error) != last_error:
                    last_error = str(error)
                    self._mark_unusable(name, last_error)
            except ConfigProblem as error:
                self._mark_unusable(name, str(error))
                return
            else:
                self._add_cluster(name, key, store)
                self.log(f"cluster {name} is served: store ID {store.life}")
                return

    async def close(self) -> None:
        for task in self._reopen_tasks:
            task.cancel()
        if self._server is not None:
            self._server.close()
        for connection in list(self._connections):
            connection.abort()
        self.pool.shutdown()
        for served in self.clusters.values():
            served.store.close()
        self._lock.close()

    async def _handle_client(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        if self.admission.is_full(peer_address(writer)):
            writer.transport.abort()
            return
        connection = WitnessConnection(self, reader, writer)
        self._connections.add(connection)
        try:
            await connection.serve()
        except (AuthenticationFailed, SundogError) as error:
            self.log_refusal(connection.peer, str(error))
        except (TimeoutError, OSError, asyncio.IncompleteReadError):
            # The client disconnected or sent nothing. It may reconnect.
            pass
        finally:
            self._connections.discard(connection)
            connection.abort()

    def log_refusal(self, peer: str, reason: str) -> None:
        """Log a refusal at most once a minute for each peer and reason, because a node keeps retrying."""
        now = asyncio.get_running_loop().time()
        if now - self._refusal_logged_at.get((peer, reason), float("-inf")) < 60.0:
            return
        if len(self._refusal_logged_at) >= 1000:
            self._refusal_logged_at.clear()
        self._refusal_logged_at[peer, reason] = now
        self.log(f"refused {peer}: {reason}")


class WitnessConnection:
    """The connection of one node: authenticates the node, then serves its requests."""

    def __init__(self, server: WitnessServer, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.server = server
        self.reader = reader
        self.writer = writer
        self.peer = peer_address(writer)
        self.served: ServedCluster | None = None
        self.name = ""
        self._receive_seal: MessageSigner
        self._send_seal: MessageSigner

    async def serve(self) -> None:
        sock = self.writer.get_extra_info("socket")
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        served = await self.server.admission.authenticate(self.peer, self._authenticate())
        older = served.connections.get(self.name)
        if older is not None:
            older.abort()
        self.served = served
        served.connections[self.name] = self
        while True:
            await self._handle_request(served)

    def abort(self) -> None:
        if self.served is not None and self.served.connections.get(self.name) is self:
            del self.served.connections[self.name]
        self.writer.transport.abort()

    async def _authenticate(self) -> ServedCluster:
        hello = await self.reader.readexactly(witness_handshake.HELLO.size)
        version, cluster = witness_handshake.parse_hello(hello)
        served = self.server.clusters.get(cluster)
        if version != witness_handshake.VERSION:
            await self._refuse(
                witness_refusals.OTHER_VERSION.format(version=witness_handshake.VERSION, node_version=version)
            )
        if cluster in self.server.unusable:
            await self._refuse(witness_refusals.UNUSABLE_FILES)
        if served is None:
            await self._refuse(witness_refusals.UNKNOWN_CLUSTER)
        assert served is not None
        challenge = witness_handshake.build_challenge(served.key, hello)
        self.writer.write(witness_handshake.prefix_length(challenge))
        response = await self._read_message(witness_handshake.MAX_UNAUTHENTICATED_BYTES)
        if response[:1] == witness_handshake.REFUSAL:
            raise AuthenticationFailed(
                f"cluster {served.name}: the node reports: {witness_handshake.printable(response[1:])}"
            )
        try:
            self.name = witness_handshake.verify_response(served.key, hello, challenge, response)
        except AuthenticationFailed as error:
            await self._refuse(witness_refusals.WRONG_PROOF.format(cluster=served.name, output=error))
        if self.name not in served.connections and len(served.connections) >= MAX_WRITERS:
            await self._refuse(witness_refusals.TOO_MANY_NODES.format(cluster=served.name, count=MAX_WRITERS))
        self._receive_seal, self._send_seal = witness_handshake.create_signers(served.key, hello, challenge, self.name)
        return served

    async def _refuse(self, reason: str) -> None:
        self.writer.write(witness_handshake.build_refusal(reason))
        await self.writer.drain()
        # Read what the peer still sends. Unread data would cause a TCP reset, and the peer would lose the refusal.
        self.writer.write_eof()
        await self.reader.read(witness_handshake.MAX_UNAUTHENTICATED_BYTES)
        raise AuthenticationFailed(reason)

    async def _read_message(self, max_bytes: int) -> bytes:
        size = LENGTH.unpack(await self.reader.readexactly(LENGTH.size))[0]
        if not 0 < size <= max_bytes:
            raise AuthenticationFailed(f"a message of {size} bytes")
        return await self.reader.readexactly(size)

    async def _handle_request(self, served: ServedCluster) -> None:
        message = await asyncio.wait_for(self._read_message(_MAX_REQUEST_BYTES), _IDLE_TIMEOUT_S)
        if message[:1] == witness_handshake.REFUSAL:
            raise AuthenticationFailed(f"node {self.name} reports: {witness_handshake.printable(message[1:])}")
        seen_number, block = witness_messages.decode_request(self._receive_seal.open(message))
        async with served.lock:
            if served.connections.get(self.name) is not self:
                raise AuthenticationFailed(f"node {self.name} has a newer connection")
            if block is not None:
                await asyncio.get_running_loop().run_in_executor(self.server.pool, self._write, served, block)
            elif seen_number == witness_messages.CLEAR | served.store.contents().number:
                await asyncio.get_running_loop().run_in_executor(self.server.pool, self._clear, served)
                self.server.log(
                    f"cluster {served.name}: a restore on {self.peer} has cleared its votes; "
                    f"new store ID {served.store.life}"
                )
            contents = served.store.contents()
        if contents.number < seen_number < witness_messages.CLEAR:
            self.server.log_refusal(
                self.peer,
                f"cluster {served.name}: node {self.name} has seen write {seen_number}, but the witness's files end at "
                f"write {contents.number}: they were lost or restored from a backup",
            )
        self.writer.write(
            witness_handshake.prefix_length(self._send_seal.seal(witness_messages.encode_reply(contents)))
        )
        await self.writer.drain()

    def _clear(self, served: ServedCluster) -> None:
        served.store = served.store.replace_with_empty()

    def _write(self, served: ServedCluster, block: bytes) -> None:
        served.store.write(self.name, block)
