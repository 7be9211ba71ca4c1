"""Sends control requests to the coordinators of other nodes, over the TLS connection that also carries configurations.

Both ends prove that they have the cluster key, so a request runs with root's rights on the other node. The sending host
must check the user's rights. A request is sent at most once. The server side is daemon/rpc/peer_relay.py.

The server greets before each request. Requests come in bursts, so a connection stays open for a few seconds after a
reply. The client asks for a new greeting before it uses the connection again, so no request is lost in a dead one.

While the frames for a node travel through a forwarder (net/_forwarding.py), its requests go to that forwarder too.
"""

import asyncio
import contextlib
import hashlib
import json
import os
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any

from sundog.config.model import Cluster
from sundog.config.sections import heartbeat_links
from sundog.config.size_limits import MAX_MESSAGE_BYTES
from sundog.control.client import CLUSTER_FILE, Refused, error_texts
from sundog.control.connection import ask_for_ids
from sundog.control.message_transport import encode_document, encode_with_ids, restore_ids
from sundog.control.operation_table import OPERATIONS, READ
from sundog.errors import SundogError
from sundog.json_types import Answer
from sundog.messages import msg, strerror
from sundog.net._abortive_close import discard_if_abandoned
from sundog.net.key_files import load_key
from sundog.net.tcp import _path_health, node_tls

#: Sent in place of a configuration's digest.
REQUEST = hashlib.sha256(b"sundog: a control request follows").digest()
MAX_BYTES = MAX_MESSAGE_BYTES
DEFAULT_TIMEOUT_S = 5.0
MAX_TIMEOUT_S = 25 * 3600.0
#: If a link has not connected after this time, the next link is tried in parallel.
_NEXT_LINK_S = 0.25
#: Keeps a dead host from using up the whole timeout of a long operation.
_CONNECT_TIMEOUT_S = 10.0
#: The same for a query to a node without heartbeats. It is still tried, because only its heartbeats may be blocked.
_DOWN_CONNECT_TIMEOUT_S = 1.0
#: The same for each hop of a forwarded request. Frames have just passed there, so a longer wait would not help.
_HOP_CONNECT_TIMEOUT_S = 2.0
#: In a request, the key of the final receiver and the timeout. In a reply, that of the forwarder's own error.
FORWARD_KEY = "forward"
#: Changes, and the search for survivors before a forced quorum, must give even a silent node the full time.
_QUERIES = {name for name, operation in OPERATIONS.items() if operation.right == READ}
_QUERIES |= {"history-records", "replica-exchange", "secret-offer"}
#: How long a client keeps an unused connection, and how many it keeps for each node. Health reports are sent every
#: 10 s, and need no new TLS handshake.
IDLE_S = 12.0
_MAX_IDLE = 2
_ECHO_TIMEOUT_S = 10.0

Opened = tuple[node_tls.TlsStream, asyncio.StreamWriter]
#: The errors of a connection that breaks or does not deliver a JSON object.
CONNECTION_ERRORS = (OSError, asyncio.TimeoutError, asyncio.IncompleteReadError, ValueError, RecursionError)


class Unreachable(SundogError):
    """The node did not answer. It may still have carried out the request."""

    code = "unreachable"


class EncryptionUnavailable(Unreachable):
    """The node's coordinator runs, but offers no encrypted connection with this node's key."""


class IdleConnections:
    """The authenticated connections to one node that carry no request at present."""

    def __init__(self) -> None:
        self._by_timer: dict[asyncio.Future[None], Opened] = {}

    def keep(self, connection: Opened) -> None:
        if len(self._by_timer) >= _MAX_IDLE:
            connection[1].close()
            return
        # The end of the event loop cancels a task, unlike a timer handle, and that closes the connection too.
        timer = asyncio.ensure_future(asyncio.sleep(IDLE_S))
        timer.add_done_callback(self._expire)
        self._by_timer[timer] = connection

    def _expire(self, timer: "asyncio.Future[None]") -> None:
        if timer in self._by_timer:
            self._by_timer.pop(timer)[1].close()

    async def take(self) -> Opened | None:
        """Return a connection on which the node has just greeted again, or None."""
        if not self._by_timer:
            return None
        timer, (stream, writer) = self._by_timer.popitem()
        timer.cancel()
        is_greeted = False
        try:
            with contextlib.suppress(*CONNECTION_ERRORS):
                is_greeted = await asyncio.wait_for(_ask_for_greeting(stream), _NEXT_LINK_S)
        finally:
            if not is_greeted:
                writer.close()
        return (stream, writer) if is_greeted else None


class PeerClient:
    """Sends requests to the nodes other than `name`. `members` returns the nodes that the ledger lists as joined.

    `message_ids` is as for `Control`. `is_down` returns whether the heartbeats show a node as down.
    """

    def __init__(
        self,
        cluster: Callable[[], Cluster],
        name: str,
        key: bytes,
        members: Callable[[], Iterable[str]] | None,
        *,
        message_ids: bool,
        is_down: Callable[[str], bool],
        list_relayed_nodes: Callable[[], list[str]],
        list_forwarders: Callable[[str], Sequence[str]],
    ) -> None:
        self.cluster = cluster
        self.name = name
        self._key = key
        self._members = members
        self._is_down = is_down
        self.list_relayed_nodes = list_relayed_nodes
        self.list_forwarders = list_forwarders
        self._message_ids = message_ids
        self._idle: dict[tuple[object, ...], IdleConnections] = {}  # by event loop and addresses of the node
        self.paths = _path_health.PathHealth()
        self._tests: dict[str, asyncio.Future[None]] = {}  # by address; the event loop keeps only weak references

    @classmethod
    def without_heartbeats(
        cls, cluster: Callable[[], Cluster], name: str, key: bytes, *, message_ids: bool
    ) -> "PeerClient":
        """Return a client for a command. It asks every configured node directly, because it knows no node's state."""
        return cls(
            cluster,
            name,
            key,
            members=None,
            message_ids=message_ids,
            is_down=lambda node: False,
            list_relayed_nodes=list,
            list_forwarders=lambda node: (),
        )

    def others(self) -> list[str]:
        return [node for node in self.cluster().nodes if node != self.name]

    def up(self) -> list[str]:
        """Return the other nodes that have joined the cluster."""
        joined = set(self._members() if self._members else self.others())
        return [node for node in self.others() if node in joined]

    async def ask(self, node: str, request: Mapping[str, Any], within_s: float = DEFAULT_TIMEOUT_S) -> Answer:
        """Send a request to one node and return its reply.

        Raises `Unreachable`, or `Refused` with the node's reason.
        """
        answer = await self._exchange(node, request, within_s)
        if answer.get("ok") is False:
            raise Refused.from_answer(answer, f"{node}: ")
        return answer

    async def ask_all(
        self, request: Mapping[str, Any], nodes: Iterable[str] | None = None, within_s: float = DEFAULT_TIMEOUT_S
    ) -> dict[str, Answer]:
        """Send a request to several nodes, by default all others, and return each node's reply.

        A failure has `"ok": false`. It also has `"unreachable": true` if the node gave no sign that it runs.
        """
        names = self.others() if nodes is None else [node for node in nodes if node != self.name]
        return dict(await asyncio.gather(*(self._outcome(node, request, within_s) for node in names)))

    async def ask_any(
        self, request: Mapping[str, Any], good: Callable[[Answer], bool] = bool, within_s: float = DEFAULT_TIMEOUT_S
    ) -> tuple[str, Answer]:
        """Return the first acceptable reply and its node. Raises `Unreachable`.

        The request goes to all other nodes, so it must not change anything.
        """
        tasks = [asyncio.ensure_future(self._outcome(node, request, within_s)) for node in self.others()]
        last_error = None
        try:
            for finished in asyncio.as_completed(tasks):
                node, answer = await finished
                if answer.get("ok") and good(answer):
                    return node, answer
                last_error = answer.get("error", last_error)
        finally:
            for task in tasks:
                task.cancel()
        with error_texts(self._message_ids):
            raise Unreachable(msg("no other node returned a usable reply"), said=last_error)

    async def _outcome(self, node: str, request: Mapping[str, Any], within_s: float) -> tuple[str, Answer]:
        try:
            return node, await self._exchange(node, request, within_s)
        except Unreachable as error:
            return node, {**error.answer(), "unreachable": not isinstance(error, EncryptionUnavailable)}

    async def _exchange(self, node: str, request: Mapping[str, Any], within_s: float) -> Answer:
        with error_texts(self._message_ids):
            request = ask_for_ids(request) if self._message_ids else request
            if forwarders := self.list_forwarders(node):
                # A path that carries frames in one direction may carry no connection.
                forwarder = min(forwarders, key=lambda name: bool(self.list_forwarders(name)))
                return await self._send_through(forwarder, node, request, within_s)
            try:
                return await self._send(node, request, within_s)
            except Unreachable as error:
                if isinstance(error, EncryptionUnavailable) or node not in self.list_relayed_nodes():
                    raise
            raise Unreachable(
                msg("{observer} reaches {node} only through a quorum device", observer=self.name, node=node),
                msg("repair a heartbeat link, or run the command on {node}", node=node),
            )

    async def _send_through(self, forwarder: str, node: str, request: Mapping[str, Any], within_s: float) -> Answer:
        try:
            reply = await self._send(forwarder, {**request, FORWARD_KEY: f"{node} {within_s}"}, within_s, is_hop=True)
            if FORWARD_KEY not in reply:
                return reply
            reason = reply[FORWARD_KEY]
        except Unreachable as error:
            reason = error.what
        raise Unreachable(
            msg(
                "{observer} reaches {node} only through {other}, and that has failed: {error}",
                observer=self.name,
                node=node,
                other=forwarder,
                error=reason,
            ),
            msg("repair a heartbeat link, or run the command on {node}", node=node),
        )

    async def forward(self, request: Answer) -> Answer:
        """Send another node's request on to its receiver, but through no further node. Return the reply for that node.

        Raises ValueError if the request is malformed.
        """
        request = await restore_ids(request)
        node, within_s = str(request.pop(FORWARD_KEY)).split()
        try:
            return await self._send(node, ask_for_ids(request), float(within_s), is_hop=True)
        except Unreachable as error:
            return {"ok": False, FORWARD_KEY: error.what}

    async def _send(self, node: str, request: Mapping[str, Any], within_s: float, is_hop: bool = False) -> Answer:
        cluster = self.cluster()
        if node not in cluster.nodes:
            raise Unreachable(msg("there is no node {node}", node=node), msg("sundog status lists the nodes"))
        ports = self._list_ports(node)
        addresses = [(address, ports[address]) for address in self.paths.sort(ports)]
        idle = self._idle.setdefault((asyncio.get_running_loop(), *addresses), IdleConnections())
        is_brief = request.get("op") in _QUERIES and self._is_down(node) or node in self.list_relayed_nodes()
        connect_timeout_s = _HOP_CONNECT_TIMEOUT_S if is_hop else _CONNECT_TIMEOUT_S
        if is_brief:
            connect_timeout_s = _DOWN_CONNECT_TIMEOUT_S
        try:
            return await exchange(node, addresses, self._key, request, within_s, idle, connect_timeout_s)
        except Unreachable as error:
            if not _is_timeout(error) or not addresses or self._is_down(node) or node in self.list_relayed_nodes():
                raise  # a test of a dead path would find it lossy if it returned meanwhile
        first = addresses[0][0]
        self.paths.note_failure(first)
        for address in self.paths.begin_tests(ports):
            self._tests[address] = asyncio.ensure_future(self._test_while_lossy(node, address))
        raise _no_answer(node, self.paths.explain_timeout(first))

    def _list_ports(self, node: str) -> dict[str, int]:
        """Return the node's port by address, for each link that it shares with this host."""
        cluster = self.cluster()
        own = heartbeat_links.lan_endpoints(cluster, self.name) if self.name in cluster.nodes else cluster.links
        theirs = heartbeat_links.lan_endpoints(cluster, node) if node in cluster.nodes else {}
        return dict(endpoint for link, endpoint in theirs.items() if link in own)

    async def answers_on(self, node: str, link: str, within_s: float) -> bool:
        """Return whether a request to the node gets its reply over this link."""
        cluster = self.cluster()
        if node in cluster.nodes and (endpoint := heartbeat_links.lan_endpoints(cluster, node).get(link)):
            with contextlib.suppress(Unreachable):
                await exchange(node, [endpoint], self._key, _path_health.ECHO, within_s)
                return True
        return False

    async def _test_while_lossy(self, node: str, address: str) -> None:
        try:
            while port := self._list_ports(node).get(address):
                if not self.paths.record_test(address, await self._is_lossy(node, address, port)):
                    return
                await asyncio.sleep(_path_health.RETEST_INTERVAL_S)
        finally:
            self.paths.end_tests(address)

    async def _is_lossy(self, node: str, address: str, port: int) -> bool | None:
        try:
            await exchange(node, [(address, port)], self._key, _path_health.ECHO, _ECHO_TIMEOUT_S)
            return False
        except Unreachable as error:
            if not _is_timeout(error):
                return None
        with contextlib.suppress(*CONNECTION_ERRORS):
            reader, writer = await asyncio.wait_for(asyncio.open_connection(address, port), _DOWN_CONNECT_TIMEOUT_S)
            with contextlib.closing(writer):
                await asyncio.wait_for(reader.readexactly(node_tls.SIZE), _DOWN_CONNECT_TIMEOUT_S)
                return True
        return None


def load_peer_client(path: str = CLUSTER_FILE, *, message_ids: bool = False) -> PeerClient:
    """Build a client from the local configuration, for root's commands when no coordinator answers.

    Raises ConfigProblem.
    """
    from sundog.config.load import load
    from sundog.resource import parameters

    cluster = load(path, parameters())
    host = os.uname().nodename
    return PeerClient.without_heartbeats(
        lambda: cluster,
        host if host in cluster.nodes else host.split(".")[0],
        load_key(cluster.key_file),
        message_ids=message_ids,
    )


async def exchange(
    peer_name: str,
    addresses: list[tuple[str, int]],
    key: bytes,
    request: Mapping[str, Any],
    within_s: float,
    idle: IdleConnections | None = None,
    connect_timeout_s: float = _CONNECT_TIMEOUT_S,
) -> Answer:
    """Send one request over a connection of `idle`, or else to the first of `addresses` that proves the key.

    Raises `Unreachable`.
    """

    async def send_and_receive() -> Answer:
        connection = await idle.take() if idle else None
        if connection is None:
            connection = await asyncio.wait_for(_connect_first(peer_name, addresses, key), connect_timeout_s)
        stream, writer = connection
        try:
            with discard_if_abandoned(writer.get_extra_info("socket")):
                await write_with_ids(stream, request)
                reply = await read(stream)
        except BaseException:
            writer.transport.abort()
            raise
        if idle:
            idle.keep(connection)
        else:
            writer.close()
        return await restore_ids(reply)

    timeout_s = min(within_s, MAX_TIMEOUT_S) if within_s > 0 else 0  # NaN would disorder the event loop's timers
    try:
        return await asyncio.wait_for(send_and_receive(), timeout_s)
    except CONNECTION_ERRORS as error:
        raise _no_answer(peer_name, _describe_error(error)) from error


def _no_answer(node: str, reason: str) -> Unreachable:
    return Unreachable(
        msg("{node} does not answer: {error}", node=node, error=reason), msg("check its coordinator and the network")
    )


def _is_timeout(error: Unreachable) -> bool:
    return isinstance(error.__cause__, asyncio.TimeoutError)


async def _connect_first(peer_name: str, addresses: list[tuple[str, int]], key: bytes) -> Opened:
    waiting = list(addresses)
    tried = []
    chosen = None
    error: BaseException = Unreachable(msg("{node} has no address on a network of this host", node=peer_name))
    try:
        running: set[asyncio.Future[Opened]] = set()
        while waiting or running:
            if waiting:
                tried.append(asyncio.ensure_future(_open(peer_name, *waiting.pop(0), key)))
                running.add(tried[-1])
            done, running = await asyncio.wait(
                running, timeout=_NEXT_LINK_S if waiting else None, return_when=asyncio.FIRST_COMPLETED
            )
            for attempt in done:
                if attempt.exception() is None:
                    chosen = attempt
                    return attempt.result()
                error = attempt.exception() or error
        raise error
    finally:
        for task in tried:
            if task is not chosen:
                task.cancel()
                task.add_done_callback(_discard)


def _discard(task: "asyncio.Future[Opened]") -> None:
    if not task.cancelled() and task.exception() is None:
        task.result()[1].close()


async def _open(peer_name: str, address: str, port: int, key: bytes) -> Opened:
    reader, writer = await asyncio.open_connection(address, port)
    try:
        challenge = await reader.readexactly(node_tls.SIZE)
        if not node_tls.is_tls_offered(key, challenge):
            raise EncryptionUnavailable(
                msg("{node} offers no encrypted connection: it has another key, or no openssl", node=peer_name)
            )
        stream = await node_tls.request_tls(reader, writer, key, challenge, REQUEST)
        if stream is None:
            raise Unreachable(msg("{node} has another key", node=peer_name))
        await read(stream)  # the greeting
        return stream, writer
    except BaseException:
        writer.close()
        raise


async def _ask_for_greeting(stream: node_tls.TlsStream) -> bool:
    await write(stream, {})
    return bool(await read(stream))


async def await_next_request(stream: node_tls.TlsStream) -> bool:
    """Wait on the server side after a reply. Return whether the client has asked for a new greeting."""
    try:
        return await asyncio.wait_for(read(stream), 2 * IDLE_S) == {}
    except CONNECTION_ERRORS:
        return False


async def write(stream: node_tls.TlsStream, message: Mapping[str, Any]) -> None:
    """Send one length-prefixed JSON message. Raises one of `CONNECTION_ERRORS`."""
    await _write_encoded(stream, encode_document(message))


async def write_with_ids(stream: node_tls.TlsStream, message: Mapping[str, Any]) -> None:
    """Like `write`, but with the IDs of the texts. Other tasks run while they are encoded."""
    await _write_encoded(stream, await encode_with_ids(message))


async def _write_encoded(stream: node_tls.TlsStream, text: bytes) -> None:
    if len(text) > MAX_BYTES:
        raise ValueError(msg("a message is longer than {max_bytes} bytes", max_bytes=MAX_BYTES))
    await stream.write(len(text).to_bytes(4, "big") + text)


async def read(stream: node_tls.TlsStream, largest: int = MAX_BYTES) -> Answer:
    """Read one length-prefixed JSON message. Raises one of `CONNECTION_ERRORS`."""
    size = int.from_bytes(await stream.readexactly(4), "big")
    if size > largest:
        raise ValueError(msg("a message is longer than {largest} bytes", largest=largest))
    message = json.loads(await stream.readexactly(size)) if size else {}
    if not isinstance(message, dict):
        raise ValueError(msg("a message is not a JSON object"))
    return message


def _describe_error(error: BaseException) -> str:
    if isinstance(error, asyncio.TimeoutError):
        return msg("timed out")
    if isinstance(error, asyncio.IncompleteReadError):
        return msg("it closed the connection")
    return (
        strerror(OSError(error.errno, os.strerror(error.errno)))
        if isinstance(error, ConnectionError) and error.errno
        else str(error)
    )
