"""Follows the status of one cluster.

One subscription serves all browsers, and moves to another node if its node fails.
"""

import asyncio
import json
import time
from typing import Any, Callable, Mapping, Optional

from sundog.console.earlier import complete
from sundog.console.endpoints import Endpoint, NotSent, Unreachable, drop
from sundog.control.rights import Rights, visible_status
from sundog.json_types import Answer

PROBE_EACH_S = 0.4
PROBE_WITHIN_S = 5.0
ALIVE_WITHIN_S = 10.0
#: Ages in the status grow without any change that the subscription would report.
REFRESH_EACH_S = 5.0
RIGHTS_KEPT_S = 5.0
RIGHTS_WITHIN_S = 10.0
#: The coordinator accepts 32 connections for each uid. The subscription, probes and other consoles need some.
MOST_REQUESTS = 16
_AGAIN_S = 0.5
#: The health of a cluster that is unreachable, or whose coordinator is too old to report it.
UNKNOWN = "unknown"


class Feed:
    """The console's view of one cluster. `changed` is called whenever the result of `told` may have changed."""

    def __init__(self, name: str, endpoints: list[Endpoint], changed: Callable[[], None]) -> None:
        self.name = name
        self.endpoints = endpoints
        self._changed = changed
        self.status: Optional[Answer] = None  # the last status, kept while the cluster is unreachable
        self.error: Optional[str] = "the console has just started, and has no reply from the cluster yet"
        self.serial = 0  # grows with each change
        self._current = endpoints[0]
        self._whole: Optional[bytes] = None
        self._rights: dict[str, Rights] = {}
        self._asked: dict[str, tuple[float, "asyncio.Future[None]"]] = {}
        self._room = asyncio.Semaphore(MOST_REQUESTS)

    def told(self, rights: Optional[Rights]) -> bytes:
        """Return the cluster's state as JSON, filtered for these rights. `rights` is None if they are unknown."""
        if rights is None:
            return self._json(None, self.error or "the cluster has not reported your rights yet")
        if not rights.some:
            return self._json(None, "you have no rights in this cluster")
        if not rights.read:
            return self._json(visible_status(rights, self.status) if self.status else None, self.error)
        self._whole = self._whole or self._json(self.status, self.error)
        return self._whole

    def _json(self, status: Optional[Answer], error: Optional[str]) -> bytes:
        health = status.get("health", UNKNOWN) if status and error is None else UNKNOWN
        cluster = {"name": self.name, "reachable": error is None, "error": error, "health": health, "status": status}
        return json.dumps(cluster, separators=(",", ":")).encode()

    async def ask(self, request: Mapping[str, Any], within_s: float) -> Answer:
        """Send a request at most once, trying the current endpoint first. Raise `Unreachable` if no reply arrives."""
        *others, last = sorted(self.endpoints, key=lambda candidate: candidate is not self._current)
        async with self._room:
            for endpoint in others:
                try:
                    return await self._ask_while_alive(endpoint, request, within_s)
                except NotSent:
                    continue
            return await self._ask_while_alive(last, request, within_s)

    async def _ask_while_alive(self, endpoint: Endpoint, request: Mapping[str, Any], within_s: float) -> Answer:
        """Send a request, and give up early if the node stops responding.

        An operation may take minutes, which is too long to wait for a host that has lost power.
        """
        answer = asyncio.ensure_future(endpoint.ask(request, within_s))
        try:
            while not (await asyncio.wait({answer}, timeout=PROBE_EACH_S))[0]:
                if self.error is not None or endpoint is not self._current:
                    try:
                        await endpoint.ask({"op": "rights"}, ALIVE_WITHIN_S)
                    except Unreachable as error:
                        if not answer.done():
                            # Never raise `NotSent` here: the request itself may have arrived.
                            raise Unreachable(error.what, error.remedy) from None
            return complete(answer.result())
        finally:
            drop([answer])

    def known_rights(self, user: str) -> Optional[Rights]:
        """Return the user's rights as the cluster last reported them, or None if it never has.

        Expired rights are refreshed in the background.
        """
        requested_at, pending = self._asked.get(user, (float("-inf"), None))
        if (
            self.error is None
            and time.monotonic() >= requested_at + RIGHTS_KEPT_S
            and (pending is None or pending.done())
        ):
            self._asked[user] = time.monotonic(), asyncio.ensure_future(self._learn(user))
        return self._rights.get(user)

    async def rights(self, user: str) -> Optional[Rights]:
        """Return the user's rights like `known_rights`, but wait for a refresh that is under way."""
        self.known_rights(user)
        if user in self._asked and self.error is None:
            await asyncio.shield(self._asked[user][1])
        return self._rights.get(user)

    async def _learn(self, user: str) -> None:
        try:
            answer = await self._current.ask({"op": "rights", "as_user": user}, RIGHTS_WITHIN_S)
        except Unreachable:
            return
        if answer["ok"] and (rights := Rights.from_plain(answer["rights"])) != self._rights.get(user):
            self._rights[user] = rights
            self._changed()

    def _publish(self, status: Optional[Answer], error: Optional[str]) -> None:
        self.status = status
        self.error = error
        self._whole = None
        self.serial += 1
        self._changed()

    async def follow(self) -> None:
        """Follow the cluster's status until cancelled."""
        while True:
            began = time.monotonic()
            try:
                self._current, _ = await self._best()
                await self._stay()
            except Unreachable as error:
                if str(error) != self.error:
                    self._publish(self.status, str(error))
            await asyncio.sleep(began + _AGAIN_S - time.monotonic())

    async def _stay(self) -> None:
        """Follow the current node until it fails or another is better. Raise `Unreachable` if it never replied."""
        serial = self.serial
        tasks = [asyncio.ensure_future(work(self._current)) for work in (self._watch, self._probe)]
        try:
            await next(iter(asyncio.as_completed(tasks)))
        except Unreachable:
            if serial == self.serial or len(self.endpoints) == 1:
                raise
        finally:
            drop(tasks)

    async def _best(self) -> tuple[Endpoint, bool]:
        """Return the first endpoint that replies and has a leader, or else any that replies, and whether it has a
        leader.

        Raise `Unreachable` if none replies.
        """

        async def probe(endpoint: Endpoint, after_s: float) -> tuple[Endpoint, bool]:
            await asyncio.sleep(after_s)
            return endpoint, bool(status_of(await endpoint.ask({"op": "status"}, PROBE_WITHIN_S))["leader"])

        # Earlier endpoints get a head start, so that the same one is chosen while all are healthy.
        tasks = [asyncio.ensure_future(probe(item, min(0.1 * index, 1))) for index, item in enumerate(self.endpoints)]
        best = None
        errors = []
        try:
            for task in asyncio.as_completed(tasks):
                try:
                    best = await task
                except Unreachable as error:
                    errors.append(error)
                if best and (best[1] or best[0] is not self._current and self._leads()):
                    break
        finally:
            drop(tasks)
        if best is None:
            raise Unreachable("; ".join(sorted({item.what for item in errors})[:3]), errors[0].remedy)
        return best

    def _leads(self) -> bool:
        """Return whether the last status names a leader.

        If so, the current status of any node is better than waiting for a dead node.
        """
        return bool(self.status and self.status["leader"])

    async def _watch(self, endpoint: Endpoint) -> None:
        async with endpoint.open({"op": "watch"}) as reader:
            while True:
                self._publish(status_of(await endpoint.next(reader)), None)

    async def _probe(self, endpoint: Endpoint) -> None:
        """Probe the node, and return when another is better.

        A host without power closes no connection, and a partitioned node reports a stale status.
        """
        refreshed_at = time.monotonic()
        while True:
            await asyncio.sleep(PROBE_EACH_S if len(self.endpoints) > 1 else 5 * PROBE_EACH_S)
            if len(self.endpoints) == 1:
                await endpoint.ask({"op": "rights"}, PROBE_WITHIN_S)
            elif await self._has_better(endpoint):
                return
            if time.monotonic() > refreshed_at + REFRESH_EACH_S:
                serial = self.serial
                refreshed_at = time.monotonic()
                status = status_of(await endpoint.ask({"op": "status"}, PROBE_WITHIN_S))
                if serial == self.serial:
                    self._refresh(status)

    def _refresh(self, status: Answer) -> None:
        """Store a polled status. Browsers receive it only if its health or its problems have changed."""
        if _verdict(status) == _verdict(self.status or {}):
            self.status = status
            self._whole = None
        else:
            self._publish(status, None)

    async def _has_better(self, endpoint: Endpoint) -> bool:
        try:
            await endpoint.ask({"op": "rights"}, PROBE_EACH_S)
        except Unreachable:
            return (await self._best())[0] is not endpoint
        if self._leads():
            return False
        best, leads = await self._best()
        return leads and best is not endpoint


def _verdict(status: Answer) -> Any:
    problems = [
        (problem["code"], problem["severity"], problem["subject"], problem["node"])
        for problem in status.get("problems", ())
    ]
    return status.get("health"), problems


def status_of(answer: Answer) -> Answer:
    """Return the status in a coordinator's reply. Raise `Unreachable` if the reply is an error."""
    if not answer.get("ok"):
        raise Unreachable(str(answer.get("error")), str(answer.get("remedy", "")))
    return dict(complete(answer)["status"])
