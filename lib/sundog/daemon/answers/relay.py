"""Requests of other nodes (sundog/peers.py), put to this node's control socket as any client's are."""

import asyncio
import contextlib
import json

from sundog import peers
from sundog.control.operations import METHOD, MONITOR, OPERATIONS
from sundog.errors import SundogError
from sundog.json_types import Answer
from sundog.link.tcp.sealed import Ciphered

MOST_AT_ONCE = 32
_TRANSFER_S = 30.0


class Relay:
    """`path` is the control socket."""

    def __init__(self, path: str) -> None:
        self._path = path
        self._busy = 0

    async def serve(self, line: Ciphered) -> None:
        """Answer one request of a node that has proven the key."""
        self._busy += 1
        try:
            with contextlib.suppress(*peers.BROKEN):  # The asker reports a broken connection.
                await peers.write(line, {"ok": True})
                request = await asyncio.wait_for(peers.read(line), _TRANSFER_S)
                objection = self._objection(request)
                answer = (
                    SundogError(objection).answer()
                    if objection
                    else await asyncio.wait_for(self._ask(request), peers.LONGEST_S)
                )
                await asyncio.wait_for(peers.write(line, answer), _TRANSFER_S)
        finally:
            self._busy -= 1

    def _objection(self, request: Answer) -> str:
        if self._busy > MOST_AT_ONCE:
            return f"it works on {MOST_AT_ONCE} requests of other hosts already"
        name = str(request.get("op"))
        operation = OPERATIONS.get(name)
        if operation is not None and (operation.who in (METHOD, MONITOR) or operation.follows or name == "log"):
            return f"op {name!r} is for clients on the host itself"
        return ""

    async def _ask(self, request: Answer) -> Answer:
        reader, writer = await asyncio.open_unix_connection(self._path, limit=peers.LARGEST)
        try:
            writer.write(json.dumps(request).encode() + b"\n")
            while True:
                answer: Answer = json.loads(await reader.readline())
                if "ok" in answer:  # Lines before it report progress.
                    return answer
        finally:
            writer.close()
