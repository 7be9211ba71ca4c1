"""Relays the requests of other nodes (sundog/peer_requests.py) to this node's control socket, as an ordinary client."""

import asyncio
import contextlib

from sundog import message_codec, peer_requests
from sundog.control.operation_table import METHOD, MONITOR, OPERATIONS
from sundog.errors import SundogError
from sundog.json_lines import decode_line, encode_line
from sundog.json_types import Answer
from sundog.messages import msg
from sundog.net.tcp._path_health import ECHO_KEY
from sundog.net.tcp.node_tls import TlsStream

MAX_CONCURRENT = 32
_TRANSFER_TIMEOUT_S = 30.0


def _make_refusal(request: Answer, reason: str) -> Answer:
    reply = SundogError(reason).answer()
    return message_codec.attach(reply) if message_codec.KEY in request else reply


async def _forward_while_connected(peers: peer_requests.PeerClient, request: Answer, sender: TlsStream) -> Answer:
    """Return a third node's reply. Give the request up, and raise ConnectionError, if its sender does so."""
    forwarding = asyncio.ensure_future(peers.forward(request))
    closing = asyncio.ensure_future(sender.readexactly(1))  # a sender writes nothing before it has its reply
    try:
        await asyncio.wait([forwarding, closing], return_when=asyncio.FIRST_COMPLETED)
        if not forwarding.done():
            raise ConnectionAbortedError
        return forwarding.result()
    finally:
        forwarding.cancel()
        closing.cancel()
        await asyncio.gather(forwarding, closing, return_exceptions=True)


class PeerRelay:
    """Serves requests from other nodes. `path` is the control socket, and `peers` forwards those for a third node."""

    def __init__(self, path: str, peers: peer_requests.PeerClient | None = None) -> None:
        self._path = path
        self._peers = peers
        self._active_requests = 0

    async def serve(self, connection: TlsStream) -> bool:
        """Serve one request of a node that has proved that it has the cluster key. Return whether it got its reply."""
        self._active_requests += 1
        try:
            with contextlib.suppress(
                *peer_requests.CONNECTION_ERRORS
            ):  # The requesting node reports a broken connection.
                await peer_requests.write(connection, {"ok": True})
                request = await asyncio.wait_for(peer_requests.read(connection), _TRANSFER_TIMEOUT_S)
                write = peer_requests.write
                if ECHO_KEY in request:
                    reply = request
                elif refusal := self._refusal_reason(request):
                    reply = _make_refusal(request, refusal)
                elif peer_requests.FORWARD_KEY in request and self._peers is not None:
                    reply = await _forward_while_connected(self._peers, request, connection)
                    write = peer_requests.write_with_ids
                else:
                    reply = await asyncio.wait_for(self._forward(request), peer_requests.MAX_TIMEOUT_S)
                await asyncio.wait_for(write(connection, reply), _TRANSFER_TIMEOUT_S)
                return True
            return False
        finally:
            self._active_requests -= 1

    def _refusal_reason(self, request: Answer) -> str:
        if self._active_requests > MAX_CONCURRENT:
            return msg(
                "the node is already handling {max_concurrent} requests from other nodes", max_concurrent=MAX_CONCURRENT
            )
        name = str(request.get("op"))
        operation = OPERATIONS.get(name)
        if operation is not None and (operation.who in (METHOD, MONITOR) or operation.follows or name == "log"):
            return msg("op {name!r} is only for local clients", name=name)
        return ""

    async def _forward(self, request: Answer) -> Answer:
        reader, writer = await asyncio.open_unix_connection(self._path, limit=peer_requests.MAX_BYTES)
        try:
            writer.write(encode_line(request))
            while True:
                reply = decode_line(await reader.readline())
                if "ok" in reply:  # Earlier lines report progress.
                    return reply
        finally:
            writer.close()
