"""Connections to a coordinator: through the local control socket, or through the console on its host.

Both carry JSON lines.
"""

import asyncio
import os
import socket
import ssl
from collections.abc import AsyncIterator, Iterable, Mapping
from contextlib import asynccontextmanager
from typing import Any
from urllib.parse import urlsplit

from sundog import platforms
from sundog.config.size_limits import MAX_MESSAGE_BYTES
from sundog.console.service_remedies import explain_command
from sundog.control.connection import ask_for_ids
from sundog.control.message_transport import restore_ids
from sundog.errors import SundogError
from sundog.json_lines import decode_line, encode_line
from sundog.json_types import Answer
from sundog.messages import msg, strerror

PORT = 3123
MAX_LINE_BYTES = MAX_MESSAGE_BYTES
CONNECT_TIMEOUT_S = 3.0

Streams = tuple[asyncio.StreamReader, asyncio.StreamWriter]


class EndpointUnreachable(SundogError):
    """No reply arrived."""


class RequestNotSent(EndpointUnreachable):
    """The request did not reach a coordinator, so it is safe to send it to another one."""


def cancel_tasks(tasks: "Iterable[asyncio.Future[Any]]") -> None:
    """Cancel the tasks, and ignore their results and exceptions."""
    for task in tasks:
        task.add_done_callback(lambda ended: ended.cancelled() or ended.exception())
        task.cancel()


class Endpoint:
    """One way to reach a coordinator. `name` and `remedy` appear in error messages."""

    name: str
    remedy: str

    async def connect(self) -> Streams:
        raise NotImplementedError

    async def send(self, line: bytes, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.write(line)

    @asynccontextmanager
    async def open(self, request: Mapping[str, Any]) -> AsyncIterator[asyncio.StreamReader]:
        """Send the request, and yield the stream from which `next` reads the replies.

        Raise `EndpointUnreachable` on failure.
        """
        try:
            reader, writer = await asyncio.wait_for(self.connect(), CONNECT_TIMEOUT_S)
        except (TimeoutError, OSError) as error:
            raise RequestNotSent(
                msg("{name} does not respond: {error}", name=self.name, error=describe_error(error)), self.remedy
            ) from None
        try:
            await self.send(encode_line(ask_for_ids(request)), reader, writer)
            yield reader
        finally:
            writer.transport.abort()

    async def next(self, reader: asyncio.StreamReader) -> Answer:
        """Read the next reply line. Raise `EndpointUnreachable` if the connection has closed."""
        try:
            return await restore_ids(decode_line(await reader.readline()))
        except (OSError, ValueError, RecursionError):
            raise EndpointUnreachable(msg("{name} has closed the connection", name=self.name), self.remedy) from None

    async def ask(self, request: Mapping[str, Any], within_s: float) -> Answer:
        """Send a request, and return the last line of the reply, with earlier lines under `entries` or `lines`.

        Raise `EndpointUnreachable` on failure or timeout.
        """
        try:
            return await asyncio.wait_for(self._collect_reply(request), within_s)
        except TimeoutError:
            raise EndpointUnreachable(
                msg("{name} did not reply within {within_s:g} s", name=self.name, within_s=within_s), self.remedy
            ) from None

    async def _collect_reply(self, request: Mapping[str, Any]) -> Answer:
        before: Answer = {"entries": []} if request["op"] == "log" else {}
        async with self.open(request) as reader:
            while "ok" not in (line := await self.next(reader)):
                before.setdefault("entries" if "entry" in line else "lines", []).append(line.get("entry", line))
        return {**before, **line}


class LocalEndpoint(Endpoint):
    name = msg("the coordinator")

    def __init__(self, path: str) -> None:
        self.path = path
        self.remedy = msg(
            "see '{command}' on its host",
            command=explain_command(platforms.current().commands.control_daemon()),
        )

    async def connect(self) -> Streams:
        return await asyncio.open_unix_connection(self.path, limit=MAX_LINE_BYTES)


class RemoteEndpoint(Endpoint):
    remedy = msg("check the console's service on that host, and console.yaml on both hosts")

    def __init__(self, url: str, cluster: str, token: str, trust: ssl.SSLContext) -> None:
        self.name = str(url)
        self._url = urlsplit(url)
        self._cluster = cluster
        self._token = token
        self.trust = trust

    async def connect(self) -> Streams:
        return await asyncio.open_connection(
            self._url.hostname, self._url.port or PORT, ssl=self.trust, limit=MAX_LINE_BYTES
        )

    async def send(self, line: bytes, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        # With HTTP/1.0 the body is not chunked, so it reads like the lines of the control socket.
        writer.write(
            f"POST /api/v1/relay/{self._cluster} HTTP/1.0\r\nHost: {self._url.netloc}\r\n"
            f"Authorization: Bearer {self._token}\r\nContent-Type: application/json\r\n"
            f"Content-Length: {len(line)}\r\n\r\n".encode()
            + line
        )
        try:
            head = await asyncio.wait_for(reader.readuntil(b"\r\n\r\n"), 10 * CONNECT_TIMEOUT_S)
            if head.split()[1:2] != [b"200"]:
                refusal = await asyncio.wait_for(self.next(reader), CONNECT_TIMEOUT_S)
                raise RequestNotSent(
                    msg("{name}: {error}", name=self.name, error=refusal.get("error")), str(refusal.get("remedy", ""))
                )
        except (TimeoutError, OSError, EOFError, asyncio.LimitOverrunError) as error:
            raise EndpointUnreachable(
                msg("{name} does not respond: {error}", name=self.name, error=describe_error(error)), self.remedy
            ) from None


def describe_error(error: Exception) -> str:
    if isinstance(error, ssl.SSLCertVerificationError):
        return msg("its certificate is not trusted ({output})", output=error.verify_message)
    if isinstance(error, socket.gaierror):
        return msg("its name cannot be resolved")
    if isinstance(error, (FileNotFoundError, ConnectionRefusedError)):
        return msg("it is not running, or listens on another address")
    if isinstance(error, OSError) and not isinstance(error, ssl.SSLError) and (error.errno or 0) > 0:
        return strerror(OSError(error.errno, os.strerror(error.errno or 0)))
    return str(error) or msg("timed out")
