"""Accepts the events of remote clusters on every node, and checks their signatures."""

import asyncio
import errno
from typing import Awaitable, Callable, Optional

from sundog.daemon.coordinator import Coordinator
from sundog.daemon.linked import wire
from sundog.errors import SundogError
from sundog.link.key import load_key
from sundog.link.tcp.connections import Door, caller

BIND_AGAIN_S = 2.0
MOST_AT_ONCE = 64
_MOST_TOLD = 16

#: An address and a port. The address None stands for all addresses of the host.
Seat = tuple[Optional[str], int]


class Listener:
    def __init__(self, daemon: Coordinator, take: Callable[[wire.Event], Awaitable[wire.Result]]) -> None:
        self._daemon = daemon
        self._take = take
        self._door = Door()
        self._servers: dict[Seat, asyncio.AbstractServer] = {}
        self._told: set[str] = set()
        self._busy = 0
        self._runs = False

    def follow(self) -> None:
        """Start listening if the configuration has events to receive."""
        if not self._runs and self._seats():
            self._runs = True
            self._daemon.begin(self._listen())

    def _seats(self) -> set[Seat]:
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
            while endpoints := self._seats():
                for endpoint in self._servers.keys() - endpoints:
                    self._servers.pop(endpoint).close()
                for endpoint in endpoints - self._servers.keys():
                    await self._bind(endpoint)
                await asyncio.sleep(BIND_AGAIN_S)
        finally:
            self._runs = False
            while self._servers:
                self._servers.popitem()[1].close()

    async def _bind(self, endpoint: Seat) -> None:
        try:
            self._servers[endpoint] = await asyncio.start_server(
                lambda *line: self._daemon.begin(self._client(*line)), *endpoint, limit=wire.LONGEST_LINE
            )
        except OSError as error:
            # An address that is missing here belongs to another node, or is configured later.
            if error.errno in (errno.EADDRINUSE, errno.EACCES):
                self._once(f"cannot listen for events on port {endpoint[1]}: {error.strerror}")

    async def _client(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        address = caller(writer)
        greeting = wire.greeting()
        self._busy += 1
        try:
            if self._busy > MOST_AT_ONCE or self._door.full(address):
                return
            writer.write(greeting)
            line = await self._door.proven(address, reader.readline())
            event = wire.event_of(line)
            key = self._key(event, greeting, line)
            writer.write(wire.signed(key, line, (await self._take(event))._asdict()))
        except SundogError as error:
            self._once(f"an event from {address} is refused: {error}")
        except (OSError, ValueError, asyncio.TimeoutError):
            pass  # A port scan or a broken connection; a sender tries again.
        finally:
            self._busy -= 1
            writer.close()

    def _key(self, event: wire.Event, greeting: bytes, line: bytes) -> bytes:
        """Check the event's signature, and return the key of its sender. Raises SundogError."""
        link = self._daemon.cluster.cluster_links.get(event.sender)
        if link is None or event.to != self._daemon.cluster.name:
            raise SundogError(f"there is no link from cluster {event.sender} to {event.to} here")
        key = load_key(link.key_file)
        if not wire.is_signed(key, greeting, line):
            raise SundogError(f"it is not signed with the key in {link.key_file}")
        return key

    def _once(self, text: str) -> None:
        if text not in self._told and len(self._told) < _MOST_TOLD:
            self._told.add(text)
            self._daemon.tell("EVENT-REFUSED", "warning", text)
