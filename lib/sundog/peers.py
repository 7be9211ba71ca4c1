"""Control requests to the coordinators of other nodes, over the sealed connection that also carries configurations.

Both ends prove the cluster's key, so a request has root's rights there: the asking host checks the user's. A request is
sent at most once. The other end is daemon/answers/relay.py.
"""

import asyncio
import hashlib
import json
import os
from typing import Any, Callable, Coroutine, Iterable, Mapping, Optional, TypeVar

from sundog.config.limits import MAX_MESSAGE_BYTES
from sundog.config.model import Cluster
from sundog.config.sections import paths
from sundog.control.client import CLUSTER, Refused
from sundog.errors import SundogError
from sundog.json_types import Answer
from sundog.link.key import load_key
from sundog.link.tcp import sealed

#: Sent in place of a configuration's digest. An earlier version answers that it has no such configuration.
REQUEST = hashlib.sha256(b"sundog: a control request follows").digest()
LARGEST = MAX_MESSAGE_BYTES
WITHIN_S = 5.0
LONGEST_S = 25 * 3600.0
#: The next link is tried beside the first when that has not connected by then.
_NEXT_LINK_S = 0.25
#: A dead host does not cost the whole limit of a long operation.
_CONNECTS_WITHIN_S = 10.0

T = TypeVar("T")
Opened = tuple[sealed.Ciphered, asyncio.StreamWriter]
#: What a connection raises when it breaks or brings no JSON object.
BROKEN = (OSError, asyncio.TimeoutError, asyncio.IncompleteReadError, ValueError, RecursionError)


class Unreachable(SundogError):
    """No answer came from the node. The request may have been carried out."""

    code = "unreachable"


class Older(Unreachable):
    """The node runs a version that takes no requests from other nodes."""

    code = "older-version"


class Peers:
    """The nodes other than `name`. `members` gives those that the ledger has as joined."""

    def __init__(
        self,
        cluster: Callable[[], Cluster],
        name: str,
        key: bytes,
        members: Optional[Callable[[], Iterable[str]]] = None,
    ) -> None:
        self.cluster = cluster
        self.name = name
        self._key = key
        self._members = members

    def others(self) -> list[str]:
        return [node for node in self.cluster().nodes if node != self.name]

    def up(self) -> list[str]:
        joined = set(self._members() if self._members else self.others())
        return [node for node in self.others() if node in joined]

    async def ask(self, node: str, request: Mapping[str, Any], within_s: float = WITHIN_S) -> Answer:
        """Raises Unreachable, or Refused with the node's reason."""
        answer = await self._exchange(node, request, within_s)
        if answer.get("ok") is False:
            raise Refused.from_answer(answer, f"{node}: ")
        return answer

    async def ask_all(
        self, request: Mapping[str, Any], nodes: Optional[Iterable[str]] = None, within_s: float = WITHIN_S
    ) -> dict[str, Answer]:
        """Each node's answer. A failure has `"ok": false`, and `unreachable` and `older` where they apply."""
        names = self.others() if nodes is None else [node for node in nodes if node != self.name]
        return dict(await asyncio.gather(*(self._outcome(node, request, within_s) for node in names)))

    async def ask_any(
        self, request: Mapping[str, Any], good: Callable[[Answer], bool] = bool, within_s: float = WITHIN_S
    ) -> tuple[str, Answer]:
        """The first good answer and its node. All are asked, so the request must change nothing. Raises Unreachable."""
        tasks = [asyncio.ensure_future(self._outcome(node, request, within_s)) for node in self.others()]
        said = None
        try:
            for done in asyncio.as_completed(tasks):
                node, answer = await done
                if answer.get("ok") and good(answer):
                    return node, answer
                said = answer.get("error", said)
        finally:
            for task in tasks:
                task.cancel()
        raise Unreachable("no other host has an answer", said=said)

    async def _outcome(self, node: str, request: Mapping[str, Any], within_s: float) -> tuple[str, Answer]:
        try:
            return node, await self._exchange(node, request, within_s)
        except Unreachable as error:
            return node, {**error.answer(), "unreachable": True, "older": isinstance(error, Older)}

    async def _exchange(self, node: str, request: Mapping[str, Any], within_s: float) -> Answer:
        cluster = self.cluster()
        if node not in cluster.nodes:
            raise Unreachable(f"there is no node {node}", "sundog status lists the nodes")
        own = paths.seats(cluster, self.name) if self.name in cluster.nodes else cluster.links
        addresses = [seat for link, seat in paths.seats(cluster, node).items() if link in own]
        return await exchange(node, addresses, self._key, request, within_s)


def of_this_host(path: str = CLUSTER) -> Peers:
    """For root's command where no coordinator answers. Raises ConfigProblem."""
    from sundog.config.load import load
    from sundog.resource import parameters

    cluster = load(path, parameters())
    host = os.uname().nodename
    return Peers(lambda: cluster, host if host in cluster.nodes else host.split(".")[0], load_key(cluster.key_file))


async def exchange(
    who: str, addresses: list[tuple[str, int]], key: bytes, request: Mapping[str, Any], within_s: float
) -> Answer:
    """One request to the first of `addresses` that proves the key. Raises Unreachable."""

    async def talk() -> Answer:
        line, writer = await asyncio.wait_for(_as_task(_first(who, addresses, key)), _CONNECTS_WITHIN_S)
        try:
            await write(line, request)
            return await read(line)
        finally:
            writer.close()

    try:
        return await asyncio.wait_for(_as_task(talk()), min(within_s, LONGEST_S))
    except BROKEN as error:
        raise Unreachable(
            f"{who} does not answer: {_reason(error)}", "look at its coordinator and the network"
        ) from None


def _as_task(work: Coroutine[Any, Any, T]) -> "asyncio.Task[T]":
    """Start a task whose error counts as handled even if its caller has been cancelled.

    Before Python 3.12, wait_for does not fetch that error then, and the loop's handler would be told of it.
    """
    task = asyncio.ensure_future(work)
    task.add_done_callback(lambda done: done.cancelled() or done.exception())
    return task


async def _first(who: str, addresses: list[tuple[str, int]], key: bytes) -> Opened:
    waiting = list(addresses)
    tried = []
    chosen = None
    error: BaseException = Unreachable(f"{who} has no address on a network of this host")
    try:
        running: "set[asyncio.Future[Opened]]" = set()
        while waiting or running:
            if waiting:
                tried.append(asyncio.ensure_future(_open(who, *waiting.pop(0), key)))
                running.add(tried[-1])
            done, running = await asyncio.wait(
                running, timeout=_NEXT_LINK_S if waiting else None, return_when=asyncio.FIRST_COMPLETED
            )
            for one in done:
                if one.exception() is None:
                    chosen = one
                    return one.result()
                error = one.exception() or error
        raise error
    finally:
        for task in tried:
            if task is not chosen:
                task.cancel()
                task.add_done_callback(_discard)


def _discard(task: "asyncio.Future[Opened]") -> None:
    if not task.cancelled() and task.exception() is None:
        task.result()[1].close()


async def _open(who: str, address: str, port: int, key: bytes) -> Opened:
    reader, writer = await asyncio.open_connection(address, port)
    try:
        challenge = await reader.readexactly(sealed.SIZE)
        if not sealed.offered(key, challenge):
            raise Older(f"{who} offers no sealed connection: it has an earlier version, another key, or no openssl")
        line = await sealed.asked(reader, writer, key, challenge, REQUEST)
        if line is None:
            raise Unreachable(f"{who} has another key")
        if not await read(line):
            raise Older(f"{who} runs an earlier version of Sundog, which cannot be asked", "upgrade it")
        return line, writer
    except BaseException:
        writer.close()
        raise


async def write(line: sealed.Ciphered, message: Mapping[str, Any]) -> None:
    """Raises one of BROKEN."""
    text = json.dumps(message, separators=(",", ":")).encode()
    if len(text) > LARGEST:
        raise ValueError(f"a message is longer than {LARGEST} bytes")
    await line.write(len(text).to_bytes(4, "big") + text)


async def read(line: sealed.Ciphered, largest: int = LARGEST) -> Answer:
    """Raises one of BROKEN."""
    size = int.from_bytes(await line.readexactly(4), "big")
    if size > largest:
        raise ValueError(f"a message is longer than {largest} bytes")
    message = json.loads(await line.readexactly(size)) if size else {}
    if not isinstance(message, dict):
        raise ValueError("a message is no JSON object")
    return message


def _reason(error: BaseException) -> str:
    if isinstance(error, asyncio.TimeoutError):
        return "timed out"
    if isinstance(error, asyncio.IncompleteReadError):
        return "it closed the connection"
    return os.strerror(error.errno) if isinstance(error, ConnectionError) and error.errno else str(error)
