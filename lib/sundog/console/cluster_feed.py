"""Follows the status of one cluster.

One subscription serves all browsers, and moves to another node if its node fails.
"""

import asyncio
import json
import re
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from typing import Any

from sundog.console.coordinator_connections import (
    Endpoint,
    EndpointUnreachable,
    RequestNotSent,
    cancel_tasks,
)
from sundog.console.translations import add_translations
from sundog.control.operation_table import UNSUPPORTED
from sundog.control.rights import Rights, filter_status
from sundog.json_types import Answer
from sundog.language import ENGLISH
from sundog.messages import join, msg

PROBE_INTERVAL_S = 0.4
PROBE_TIMEOUT_S = 5.0
LIVENESS_TIMEOUT_S = 10.0
#: Ages in the status grow without any change that the subscription would report.
REFRESH_INTERVAL_S = 5.0
RIGHTS_CACHE_S = 5.0
RIGHTS_TIMEOUT_S = 10.0
_RECENT_RIGHTS_S = 60.0
#: The coordinator accepts 32 connections for each uid. The subscription, probes and other consoles need some.
MAX_CONCURRENT_REQUESTS = 16
_RETRY_INTERVAL_S = 0.5
#: Silent nodes are followed for this long after a browser's stream was last active, and one request waits as long.
_VIEWER_S = 20
#: The pause after a refusal to list silent nodes, as from the agent of another manager.
_SILENCE_RETRY_S = 10.0
#: The health of a cluster that is unreachable.
UNKNOWN = "unknown"
_OLDEST_RELEASE = (0, 7)


class ClusterFeed:
    """The console's view of one cluster. `changed` is called whenever the result of `told` may have changed."""

    def __init__(self, name: str, endpoints: list[Endpoint], changed: Callable[[], None]) -> None:
        self.name = name
        self.endpoints = endpoints
        self._changed = changed
        self.status: Answer | None = None  # the last status, kept while the cluster is unreachable
        self.error: str | None = msg("the console has just started, and has no reply from the cluster yet")
        self._status_time: float | None = None  # when it arrived, in seconds since 1970
        self.serial = 0  # grows with each change
        self._current = endpoints[0]
        self._full_json: dict[str, bytes] = {}  # by language
        self._rights: dict[str, Rights] = {}
        self._rights_requests: dict[str, tuple[float, asyncio.Future[None]]] = {}
        self._request_slots = asyncio.Semaphore(MAX_CONCURRENT_REQUESTS)
        self._silent: list[Answer] = []
        self._silent_at = 0.0
        self._viewed_at = float("-inf")

    def note_viewer(self) -> None:
        """Record that a browser follows this cluster."""
        self._viewed_at = time.monotonic()

    def to_json(self, rights: Rights | None, language: str = ENGLISH) -> bytes:
        """Return the cluster's state as JSON, filtered for these rights. `rights` is None if they are unknown."""
        if rights is None:
            return self._json(language, None, self.error or msg("the cluster has not reported your rights yet"))
        if not rights.has_any:
            return self._json(language, None, msg("you have no rights in this cluster"))
        if not rights.read:
            status = filter_status(rights, self.status) if self.status else None
            return self._json(language, status, self.error, self._silent_nodes(rights))
        if self._silent:
            return self._json(language, self.status, self.error, self._silent_nodes(rights))
        if language not in self._full_json:
            self._full_json[language] = self._json(language, self.status, self.error)
        return self._full_json[language]

    def _silent_nodes(self, rights: Rights) -> list[Answer]:
        """Return the silent nodes with their times as of now, and with only the groups that these rights may see."""
        age_s = time.monotonic() - self._silent_at
        rows = []
        for row in self._silent:
            groups = {name: outlook for name, outlook in row["groups"].items() if rights.read or name in rights.groups}
            silent_s = None if row["silent_s"] is None else round(row["silent_s"] + age_s, 2)
            expires_in_s = None if row["expires_in_s"] is None else round(max(row["expires_in_s"] - age_s, 0), 2)
            rows.append({"node": row["node"], "silent_s": silent_s, "expires_in_s": expires_in_s, "groups": groups})
        return rows

    def _json(self, language: str, status: Answer | None, error: str | None, silent: Sequence[Answer] = ()) -> bytes:
        health = status.get("health", UNKNOWN) if status and error is None else UNKNOWN
        cluster = {"name": self.name, "reachable": error is None, "error": error, "health": health, "status": status}
        extras = {"silent": silent, "status_time": self._status_time if status and error is not None else None}
        return json.dumps(add_translations({**cluster, **extras}, language), separators=(",", ":")).encode()

    async def ask(self, request: Mapping[str, Any], within_s: float) -> Answer:
        """Send a request at most once, trying the current endpoint first. Raise `EndpointUnreachable` if no reply
        arrives.
        """
        *others, last = sorted(self.endpoints, key=lambda candidate: candidate is not self._current)
        async with self._request_slots:
            for endpoint in others:
                try:
                    return await self._ask_while_alive(endpoint, request, within_s)
                except RequestNotSent:
                    continue
            return await self._ask_while_alive(last, request, within_s)

    async def _ask_while_alive(self, endpoint: Endpoint, request: Mapping[str, Any], within_s: float) -> Answer:
        """Send a request, and give up early if the node stops responding.

        An operation may take minutes, which is too long to wait for a host that has lost power.
        """
        answer = asyncio.ensure_future(endpoint.ask(request, within_s))
        try:
            while not (await asyncio.wait({answer}, timeout=PROBE_INTERVAL_S))[0]:
                if self.error is not None or endpoint is not self._current:
                    try:
                        await endpoint.ask({"op": "rights"}, LIVENESS_TIMEOUT_S)
                    except EndpointUnreachable as error:
                        if not answer.done():
                            # Never raise `RequestNotSent` here: the request itself may have arrived.
                            raise EndpointUnreachable(error.what, error.remedy) from None
            return answer.result()
        finally:
            cancel_tasks([answer])

    def cached_rights(self, user: str) -> Rights | None:
        """Return the user's rights as the cluster last reported them, or None if it never has.

        Expired rights are refreshed in the background.
        """
        requested_at, pending = self._rights_requests.get(user, (float("-inf"), None))
        if (
            self.error is None
            and time.monotonic() >= requested_at + RIGHTS_CACHE_S
            and (pending is None or pending.done())
        ):
            self._rights_requests[user] = time.monotonic(), asyncio.ensure_future(self._fetch_rights(user))
        return self._rights.get(user)

    async def rights(self, user: str) -> Rights | None:
        """Return the user's rights like `cached_rights`, but wait for a refresh that is under way."""
        self.cached_rights(user)
        if user in self._rights_requests and self.error is None:
            await asyncio.shield(self._rights_requests[user][1])
        return self._rights.get(user)

    async def confirmed_rights(self, user: str) -> Rights | None:
        """Return the user's rights as the cluster reports them now, or None if it does not reply."""
        try:
            answer = await asyncio.wait_for(
                self.ask({"op": "rights", "as_user": user}, RIGHTS_TIMEOUT_S), RIGHTS_TIMEOUT_S
            )
        except (TimeoutError, EndpointUnreachable):
            return None
        return self._store_rights(user, answer)

    async def _fetch_rights(self, user: str) -> None:
        with suppress(EndpointUnreachable):
            self._store_rights(user, await self._current.ask({"op": "rights", "as_user": user}, RIGHTS_TIMEOUT_S))

    def _store_rights(self, user: str, answer: Answer) -> Rights | None:
        if not answer["ok"]:
            return None
        rights = Rights.from_plain(answer["rights"])
        if rights != self._rights.get(user):
            self._rights[user] = rights
            self._changed()
        return rights

    def _forget_old_rights(self) -> None:
        """Forget the rights of users who have not used the console lately. They may have been revoked since."""
        limit = time.monotonic() - _RECENT_RIGHTS_S
        recent = {user for user, (requested_at, _) in self._rights_requests.items() if requested_at > limit}
        self._rights = {user: rights for user, rights in self._rights.items() if user in recent}

    def _publish(self, status: Answer | None, error: str | None) -> None:
        if error is not None and self.error is None:
            self._forget_old_rights()
        if status is not self.status:
            self._status_time = time.time()
        self.status = status
        self.error = error
        self._full_json.clear()
        self.serial += 1
        self._changed()

    async def follow(self) -> None:
        """Follow the cluster's status until cancelled."""
        while True:
            began = time.monotonic()
            try:
                self._current, _ = await self._choose_endpoint()
                await self._follow_current()
            except EndpointUnreachable as error:
                if str(error) != self.error:
                    self._publish(self.status, str(error))
            await asyncio.sleep(began + _RETRY_INTERVAL_S - time.monotonic())

    async def _follow_current(self) -> None:
        """Follow the current node until it fails or another is better. Raise `EndpointUnreachable` if it never
        replied.
        """
        serial = self.serial
        works = (self._watch, self._probe, self._follow_silent_nodes)
        tasks = [asyncio.ensure_future(work(self._current)) for work in works]
        try:
            await next(iter(asyncio.as_completed(tasks)))
        except EndpointUnreachable:
            if serial == self.serial or len(self.endpoints) == 1:
                raise
        finally:
            cancel_tasks(tasks)
            self._silent = []

    async def _choose_endpoint(self) -> tuple[Endpoint, bool]:
        """Return the first endpoint that replies and has a leader, or else any that replies, and whether it has a
        leader.

        Raise `EndpointUnreachable` if none replies.
        """

        async def probe(endpoint: Endpoint, after_s: float) -> tuple[Endpoint, bool]:
            await asyncio.sleep(after_s)
            return endpoint, bool(extract_status(await endpoint.ask({"op": "status"}, PROBE_TIMEOUT_S))["leader"])

        # Earlier endpoints get a head start, so that the same one is chosen while all are healthy.
        tasks = [asyncio.ensure_future(probe(item, min(0.1 * index, 1))) for index, item in enumerate(self.endpoints)]
        best = None
        errors = []
        try:
            for task in asyncio.as_completed(tasks):
                try:
                    best = await task
                except EndpointUnreachable as error:
                    errors.append(error)
                if best and (best[1] or best[0] is not self._current and self._has_leader()):
                    break
        finally:
            cancel_tasks(tasks)
        if best is None:
            raise EndpointUnreachable(join("; ", sorted({item.what for item in errors})[:3]), errors[0].remedy)
        return best

    def _has_leader(self) -> bool:
        """Return whether the last status names a leader.

        If so, the current status of any node is better than waiting for a dead node.
        """
        return bool(self.status and self.status["leader"])

    async def _watch(self, endpoint: Endpoint) -> None:
        async with endpoint.open({"op": "watch"}) as reader:
            while True:
                self._publish(extract_status(await endpoint.next(reader)), None)

    async def _follow_silent_nodes(self, endpoint: Endpoint) -> None:
        """Follow the leader's list of silent nodes while a browser is open. The status shows a node only as down."""
        digest = ""
        while True:
            reply: Answer = {}
            pause_s = _RETRY_INTERVAL_S
            if time.monotonic() < self._viewed_at + _VIEWER_S:
                with suppress(EndpointUnreachable):
                    request = {"op": "silent-nodes", "digest": digest, "wait_s": _VIEWER_S}
                    reply = await endpoint.ask(request, 2 * _VIEWER_S)
                if reply.get("ok"):
                    pause_s = 0.1
                elif reply.get("code") in (None, UNSUPPORTED):
                    pause_s = _SILENCE_RETRY_S
            if reply.get("digest", "") != digest and (self._silent or reply.get("silent")):
                self._silent = reply.get("silent", [])
                self._silent_at = time.monotonic()
                self._publish(self.status, self.error)
            digest = reply.get("digest", "")
            await asyncio.sleep(pause_s)

    async def _probe(self, endpoint: Endpoint) -> None:
        """Probe the node, and return when another is better.

        A host without power closes no connection, and a partitioned node reports a stale status.
        """
        refreshed_at = time.monotonic()
        while True:
            await asyncio.sleep(PROBE_INTERVAL_S if len(self.endpoints) > 1 else 5 * PROBE_INTERVAL_S)
            if len(self.endpoints) == 1:
                await endpoint.ask({"op": "rights"}, PROBE_TIMEOUT_S)
            elif await self._has_better_endpoint(endpoint):
                return
            if time.monotonic() > refreshed_at + REFRESH_INTERVAL_S:
                serial = self.serial
                refreshed_at = time.monotonic()
                status = extract_status(await endpoint.ask({"op": "status"}, PROBE_TIMEOUT_S))
                if serial == self.serial:
                    self._refresh(status)

    def _refresh(self, status: Answer) -> None:
        """Store a polled status. Browsers receive it only if its health or its problems have changed."""
        if _health_summary(status) == _health_summary(self.status or {}):
            self.status = status
            self._status_time = time.time()
            self._full_json.clear()
        else:
            self._publish(status, None)

    async def _has_better_endpoint(self, endpoint: Endpoint) -> bool:
        try:
            await endpoint.ask({"op": "rights"}, PROBE_INTERVAL_S)
        except EndpointUnreachable:
            return (await self._choose_endpoint())[0] is not endpoint
        if self._has_leader():
            return False
        best, leads = await self._choose_endpoint()
        return leads and best is not endpoint


def _health_summary(status: Answer) -> Any:
    problems = [
        (problem["code"], problem["severity"], problem["subject"], problem["node"])
        for problem in status.get("problems", ())
    ]
    return status.get("health"), problems


def extract_status(answer: Answer) -> Answer:
    """Return the status in a coordinator's reply.

    Raise `EndpointUnreachable` if the reply is an error, or comes from a release that the console cannot read.
    """
    if not answer.get("ok"):
        raise EndpointUnreachable(str(answer.get("error")), str(answer.get("remedy", "")))
    status = dict(answer["status"])
    if _is_from_obsolete_release(status):
        raise EndpointUnreachable(
            msg("{node} runs Sundog 0.6.0 or older, and this console needs 0.7.0 or later", node=status["node"]),
            msg("upgrade the cluster to 0.7.0, or use the console on one of its nodes"),
        )
    return status


def _is_from_obsolete_release(status: Answer) -> bool:
    """Release 0.1.0 reports no health. The agent of another cluster manager reports no release."""
    release = status["nodes"].get(status["node"], {}).get("version") or ""
    numbers = re.match(r"(\d+)\.(\d+)", release)
    return "health" not in status or (numbers is not None and tuple(map(int, numbers.groups())) < _OLDEST_RELEASE)
