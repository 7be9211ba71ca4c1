"""One cluster as the console knows it: one watch serves all browsers, and moves to another host when its own fails."""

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
#: Ages in the status grow without a change that a watcher would hear of.
REFRESH_EACH_S = 5.0
RIGHTS_KEPT_S = 5.0
RIGHTS_WITHIN_S = 10.0
#: The coordinator takes 32 connections of one uid; the watch, probes and other consoles need some.
MOST_REQUESTS = 16
_AGAIN_S = 0.5
#: The health of a cluster that does not answer, or whose coordinator is too old to report one.
UNKNOWN = "unknown"


class Feed:
    """`changed` is called when `told` may give something else."""

    def __init__(self, name: str, endpoints: list[Endpoint], changed: Callable[[], None]) -> None:
        self.name = name
        self.endpoints = endpoints
        self._changed = changed
        self.status: Optional[Answer] = None  # the last one, also when the cluster is unreachable
        self.error: Optional[str] = "the console has just started, and has no answer yet"
        self.serial = 0  # grows with each change
        self._current = endpoints[0]
        self._whole: Optional[bytes] = None
        self._rights: dict[str, Rights] = {}
        self._asked: dict[str, tuple[float, "asyncio.Future[None]"]] = {}
        self._room = asyncio.Semaphore(MOST_REQUESTS)

    def told(self, rights: Optional[Rights]) -> bytes:
        """As JSON, for a user with these rights; None: they are not known."""
        if rights is None:
            return self._json(None, self.error or "the cluster has not told your rights")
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
        """A request is sent at most once. Raises Unreachable."""
        *others, last = sorted(self.endpoints, key=lambda one: one is not self._current)
        async with self._room:
            for endpoint in others:
                try:
                    return await self._ask_while_alive(endpoint, request, within_s)
                except NotSent:
                    continue
            return await self._ask_while_alive(last, request, within_s)

    async def _ask_while_alive(self, endpoint: Endpoint, request: Mapping[str, Any], within_s: float) -> Answer:
        """An operation may take minutes; nobody should wait that long for a host that has lost power."""
        answer = asyncio.ensure_future(endpoint.ask(request, within_s))
        try:
            while not (await asyncio.wait({answer}, timeout=PROBE_EACH_S))[0]:
                if self.error is not None or endpoint is not self._current:
                    try:
                        await endpoint.ask({"op": "rights"}, ALIVE_WITHIN_S)
                    except Unreachable as error:
                        if not answer.done():
                            # Never NotSent: the request itself may have arrived.
                            raise Unreachable(error.what, error.remedy) from None
            return complete(answer.result())
        finally:
            drop([answer])

    def known_rights(self, user: str) -> Optional[Rights]:
        """As the cluster has told them last; None: it never has. Old ones are asked for again, without waiting."""
        at, asking = self._asked.get(user, (float("-inf"), None))
        if self.error is None and time.monotonic() >= at + RIGHTS_KEPT_S and (asking is None or asking.done()):
            self._asked[user] = time.monotonic(), asyncio.ensure_future(self._learn(user))
        return self._rights.get(user)

    async def rights(self, user: str) -> Optional[Rights]:
        """The same, but waits for the answer."""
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
        """Until it is cancelled."""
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
        """Follow the current host until it fails or another is better. Raises Unreachable if it never answered."""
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
        """The first host that answers and has a leader (True), else any that answers. Raises Unreachable."""

        async def probe(endpoint: Endpoint, after_s: float) -> tuple[Endpoint, bool]:
            await asyncio.sleep(after_s)
            return endpoint, bool(status_of(await endpoint.ask({"op": "status"}, PROBE_WITHIN_S))["leader"])

        # Earlier hosts get a head start, so that the same one is taken while all are well.
        tasks = [asyncio.ensure_future(probe(one, min(0.1 * index, 1))) for index, one in enumerate(self.endpoints)]
        found = None
        errors = []
        try:
            for task in asyncio.as_completed(tasks):
                try:
                    found = await task
                except Unreachable as error:
                    errors.append(error)
                if found and (found[1] or found[0] is not self._current and self._leads()):
                    break
        finally:
            drop(tasks)
        if found is None:
            raise Unreachable("; ".join(sorted({one.what for one in errors})[:3]), errors[0].remedy)
        return found

    def _leads(self) -> bool:
        """The last status names a leader: any host's present word is then better than waiting for a dead one."""
        return bool(self.status and self.status["leader"])

    async def _watch(self, endpoint: Endpoint) -> None:
        async with endpoint.open({"op": "watch"}) as reader:
            while True:
                self._publish(status_of(await endpoint.next(reader)), None)

    async def _probe(self, endpoint: Endpoint) -> None:
        """A host without power closes no connection, and one that is cut off shows an old picture."""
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
        """Take a status that the watch has not sent. Browsers get it only if more than its ages differ."""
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
    problems = [(one["code"], one["severity"], one["subject"], one["node"]) for one in status.get("problems", ())]
    return status.get("health"), problems


def status_of(answer: Answer) -> Answer:
    """The status in a coordinator's answer. Raises Unreachable if the answer is a refusal."""
    if not answer.get("ok"):
        raise Unreachable(str(answer.get("error")), str(answer.get("remedy", "")))
    return dict(complete(answer)["status"])
