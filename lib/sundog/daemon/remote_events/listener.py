"""Accepts the events of remote clusters on every node, and checks their signatures."""

import asyncio
import errno
from collections.abc import Awaitable, Callable

from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.remote_events import protocol
from sundog.errors import SundogError
from sundog.messages import msg, strerror
from sundog.net.key_files import load_key
from sundog.net.tcp.connection_limits import HandshakeLimiter, peer_address

BIND_RETRY_S = 2.0
MAX_CONNECTIONS = 64
_MAX_WARNINGS = 16

#: An address and a port. The address None stands for all addresses of the host.
ListenAddress = tuple[str | None, int]


class EventListener:
    def __init__(
        self, daemon: Coordinator, take: Callable[[protocol.RemoteEvent], Awaitable[protocol.EventResult]]
    ) -> None:
        self._daemon = daemon
        self._on_event = take
        self._limiter = HandshakeLimiter(
            lambda: [address for link in daemon.cluster.cluster_links.values() for address in link.addresses]
        )
        self._servers: dict[ListenAddress, asyncio.AbstractServer] = {}
        self._logged: set[str] = set()
        self._connections = 0  # those whose event is being handled
        self._is_running = False

    def start_if_configured(self) -> None:
        """Start listening if the configuration has events to receive."""
        if not self._is_running and self._listen_addresses():
            self._is_running = True
            self._daemon.start_task(self._listen())

    def _listen_addresses(self) -> set[ListenAddress]:
        cluster = self._daemon.cluster
        own = cluster.nodes[self._daemon.name].addresses or (None,)
        return {
            (address, link.port)
            for link in cluster.cluster_links.values()
            if link.receive
            for address in link.listen or own
        }

    async def _listen(self) -> None:
        try:
            while endpoints := self._listen_addresses():
                for endpoint in sorted(self._servers.keys() - endpoints):
                    self._servers.pop(endpoint).close()
                for endpoint in sorted(endpoints - self._servers.keys()):
                    await self._bind(endpoint)
                await asyncio.sleep(BIND_RETRY_S)
        finally:
            self._is_running = False
            while self._servers:
                self._servers.popitem()[1].close()

    async def _bind(self, endpoint: ListenAddress) -> None:
        try:
            self._servers[endpoint] = await asyncio.start_server(
                lambda *line: self._daemon.start_task(self._serve_client(*line)),
                *endpoint,
                limit=protocol.MAX_LINE_BYTES,
            )
        except OSError as error:
            # An address that is missing here belongs to another node, or is configured later.
            if error.errno in (errno.EADDRINUSE, errno.EACCES):
                self._warn_once(
                    msg("cannot listen for events on port {port}: {error}", port=endpoint[1], error=strerror(error))
                )

    async def _serve_client(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        address = peer_address(writer)
        greeting = protocol.make_greeting()
        try:
            if self._connections >= MAX_CONNECTIONS or self._limiter.is_full(address):
                return
            writer.write(greeting)
            line, event, key = await self._limiter.authenticate(address, self._read_event(reader, greeting))
            self._connections += 1
            try:
                result = await self._on_event(event)
            finally:
                self._connections -= 1
            writer.write(protocol.sign_message(key, line, result._asdict()))
        except SundogError as error:
            self._warn_once(msg("an event from {address} is refused: {error}", address=address, error=error))
        except (TimeoutError, OSError, ValueError):
            pass  # A port scan or a broken connection; a sender tries again.
        finally:
            writer.close()

    async def _read_event(
        self, reader: asyncio.StreamReader, greeting: bytes
    ) -> tuple[bytes, protocol.RemoteEvent, bytes]:
        """Read a signed event. Return its line, the event and the sender's key. Raises SundogError."""
        line = await reader.readline()
        event = protocol.parse_event(line)
        return line, event, self._verify_signature(event, greeting, line)

    def _verify_signature(self, event: protocol.RemoteEvent, greeting: bytes, line: bytes) -> bytes:
        """Check the event's signature, and return the key of its sender. Raises SundogError."""
        link = self._daemon.cluster.cluster_links.get(event.sender)
        if link is None or event.to != self._daemon.cluster.name:
            raise SundogError(
                msg("there is no link from cluster {sender} to {to} here", sender=event.sender, to=event.to)
            )
        key = load_key(link.key_file)
        if not protocol.is_signed(key, greeting, line):
            raise SundogError(msg("it is not signed with the key in {key_file}", key_file=link.key_file))
        return key

    def _warn_once(self, text: str) -> None:
        if text not in self._logged and len(self._logged) < _MAX_WARNINGS:
            self._logged.add(text)
            self._daemon.log("EVENT-REFUSED", "warning", text)
