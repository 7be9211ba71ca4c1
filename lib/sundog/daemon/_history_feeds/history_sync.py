"""Synchronises the cluster history, so that every node reports the same incidents with the same IDs and times.

A node compares its history with the leader's when the ledger has changed, when it has written a local entry, and once a
minute. It fetches the buckets that differ. If it then has records that the leader lacks, it asks the leader to fetch
those, and the leader passes them on. If there is no leader, a node compares with every node that it can reach.

Each comparison costs both nodes a TLS handshake. During an election that would delay the new leases, and owners would
be reset. A node that has lost its leader therefore waits for one timeout, and the nodes take turns with a new leader.
"""

import asyncio
import contextlib
from collections.abc import Awaitable, Callable, Mapping, Sequence
from functools import partial
from typing import Any

from sundog.core.ledger.ledger import Ledger
from sundog.daemon._history.cluster_history import HistoryRecorder
from sundog.daemon._history.history_store import TOTALS_BUCKET, HistoryStore, bucket_of, total_digest
from sundog.daemon.health_reports.exception_guard import HISTORY, InternalErrors
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.incident.timestamps import ClusterClockReading
from sundog.journal.writer import Entry
from sundog.json_types import Answer
from sundog.messages import msg
from sundog.peer_requests import PeerClient

#: The versions of one failover follow each other quickly, and are fetched together.
_BATCH_DELAY_S = 0.3
_STAGGER_S = 0.025
_FIRST_RETRY_S = 1.0
_IDLE_INTERVAL_S = 60.0
_REPLY_TIMEOUT_S = 10.0
#: How long a command, and the coordinator's shutdown, wait for the other nodes.
_COMMAND_TIMEOUT_S = 4.0
_SHUTDOWN_TIMEOUT_S = 2.0
_MAX_PAGES = 200


async def _run_with_timeout(work: Awaitable[bool], limit_s: float) -> None:
    with contextlib.suppress(asyncio.TimeoutError):
        await asyncio.wait_for(work, limit_s)


class HistorySync:
    """Exchanges history records with the other nodes. The callables return this node's current view."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        store: HistoryStore,
        recorder: HistoryRecorder,
        peers: PeerClient,
        ledger: Callable[[], Ledger],
        leader: Callable[[], str | None],
        defects: InternalErrors,
        timeout_s: Callable[[], float],
    ) -> None:
        self._loop = loop
        self._store = store
        self._recorder = recorder
        self._peers = peers
        self._ledger = ledger
        self._leader = leader
        self._internal_errors = defects
        self._followed_ledger = ledger()
        self._followed_leader = leader()
        self._timeout_s = timeout_s
        self._leader_changed_at = loop.time()
        self._new_ledger_at: tuple[int, int] | None = None  # the first version, if this node had no ledger
        self._unstored: list[Entry] = []
        self._storing = asyncio.Lock()
        self._loading: asyncio.Future[list[Mapping[str, Any]]] | None = None
        self._is_loaded = False
        self._changed = asyncio.Event()
        self._running: asyncio.Future[bool] | None = None
        self._updates = self._forwarded_updates = 0  # counts the updates that other nodes cannot derive from the ledger
        self._recent_buckets: set[str] = set()  # most likely to differ, so they are requested first
        recorder.on_written.append(self._queue_entry)

    def _queue_entry(self, entry: Entry) -> None:
        self._unstored.append(entry)
        if entry.get("own"):
            self._updates += 1
        else:
            self._recent_buckets.add(bucket_of(entry))
        self._changed.set()

    def check_for_changes(self) -> None:
        """Schedule a synchronisation if the ledger or the leader has changed. Called after each step of the core."""
        ledger = self._ledger()
        leader = self._leader()
        if ledger is self._followed_ledger and leader == self._followed_leader:
            return
        if ledger.version and not self._followed_ledger.version:
            self._new_ledger_at = ledger.generation, ledger.version
        if self._running is not None and (
            leader != self._followed_leader or ledger.members != self._followed_ledger.members
        ):
            self._running.cancel()  # The round may be waiting for a node that is gone.
        if leader != self._followed_leader:
            self._leader_changed_at = self._loop.time()
        self._followed_ledger = ledger
        self._followed_leader = leader
        self._changed.set()

    async def run(self) -> None:
        """Synchronise after each change, and retry with backoff, until the daemon ends."""
        failures = 0
        while True:
            pause_s = min(_FIRST_RETRY_S * 2 ** (failures - 1), _IDLE_INTERVAL_S) if failures else _IDLE_INTERVAL_S
            timer = self._loop.call_later(pause_s, self._changed.set)
            try:
                await self._changed.wait()
                if not self._is_loaded:  # at once, because new entries continue the `order` of the stored ones
                    with self._internal_errors.suppress(HISTORY):
                        await self._store_local_entries()
                await asyncio.sleep(_BATCH_DELAY_S)
                self._changed.clear()
                self._running = asyncio.ensure_future(self._sync_after_election())
                await asyncio.wait({self._running})
                is_done = self._running.cancelled() or self._running.result()
                await self._renew_checkpoint()
            finally:
                timer.cancel()
                if self._running is not None:
                    self._running.cancel()
            failures = 0 if is_done else min(failures + 1, 10)

    async def _renew_checkpoint(self) -> None:
        if self._is_loaded and self._store.is_checkpoint_due:
            with self._internal_errors.suppress(HISTORY), contextlib.suppress(SundogError):
                await self._in_thread(self._store.renew_checkpoint)

    async def _sync_after_election(self) -> bool:
        """Like `_sync`, but only store the local entries while an election may be in progress."""
        if self._has_leader_just_changed():
            with self._internal_errors.suppress(HISTORY):
                await self._store_local_entries()
            if self._leader() is None:
                return False
            await asyncio.sleep(_STAGGER_S * sum(name < self._peers.name for name in self._peers.others()))
        return await self._sync()

    def _has_leader_just_changed(self) -> bool:
        return self._loop.time() < self._leader_changed_at + self._timeout_s()

    async def catch_up(self) -> None:
        """Bring the files up to date for a command.

        They get only the local entries during an election, or if the other nodes do not respond.
        """
        is_electing = self._leader() is None and self._has_leader_just_changed()
        await _run_with_timeout(self._sync_after_election() if is_electing else self._sync(), _COMMAND_TIMEOUT_S)

    async def hand_over(self) -> None:
        """Send this node's last entries to the other nodes before its coordinator ends."""
        if self._leader() is not None:
            await _run_with_timeout(self._sync(), _SHUTDOWN_TIMEOUT_S)

    async def _sync(self) -> bool:
        """Compare with the nodes that need it. Return False if the comparison must be retried."""
        with self._internal_errors.suppress(HISTORY):
            return await self._store_and_compare()
        return False

    async def _store_and_compare(self) -> bool:
        leader = self._leader()
        updates = self._updates
        if not await self._store_local_entries():
            return False
        if leader is None:
            return await self._compare_all(self._peers.others())
        if leader != self._peers.name:
            return await self._compare(leader)
        if updates != self._forwarded_updates and not await self._compare_all(self._peers.up()):
            return False
        self._forwarded_updates = updates
        return True

    async def _compare_all(self, nodes: Sequence[str]) -> bool:
        return all(await asyncio.gather(*map(self._compare, nodes)))

    async def _compare(self, node: str) -> bool:
        """Return whether both histories were merged."""
        try:
            if await self.fetch(node):
                await self._peers.ask(node, {"op": "history-fetch", "node": self._peers.name}, 3 * _REPLY_TIMEOUT_S)
        except SundogError:
            return False
        return True

    async def fetch(self, node: str) -> bool:
        """Get the records that this node lacks. Return whether `node` lacks any. Raises SundogError."""
        with self._internal_errors.convert(HISTORY):
            return await self._fetch(node)

    async def _fetch(self, node: str) -> bool:
        await self._require_store()
        recent = sorted(self._recent_buckets)
        self._recent_buckets = set()
        reply = await self._request_page(node, recent, 0, total_digest(await self._in_thread(self._store.digests)))
        lacks_totals = "totals" in reply and await self._fetch_totals(node, reply["totals"])
        theirs = reply.get("digests")
        if not isinstance(theirs, dict):
            return lacks_totals
        own = await self._in_thread(self._store.digests)
        differing = [bucket for bucket, digest in theirs.items() if own.get(bucket) != digest]
        start = 0
        for _ in range(_MAX_PAGES) if differing else ():
            reply = await self._request_page(node, differing, start, "")
            start += len(reply["records"])
            if not reply.get("more"):
                break
        own = await self._in_thread(self._store.digests)
        return lacks_totals or any(theirs.get(bucket) != digest for bucket, digest in own.items())

    async def _fetch_totals(self, node: str, digest: str) -> bool:
        """Get the totals of the records that have left the history. Return whether `node` lacks any."""
        if digest and digest != self._store.totals_digest:
            lines: list[str] = []
            for _ in range(_MAX_PAGES):
                request = {"op": "history-records", "buckets": [TOTALS_BUCKET], "start": len(lines)}
                reply = await self._peers.ask(node, request, _REPLY_TIMEOUT_S)
                if reply["totals"] != digest:  # they have changed, so the pages would not fit together
                    digest = reply["totals"]
                    lines = []
                    continue
                lines += reply["records"]
                if not reply.get("more"):
                    break
            await self._in_thread(partial(self._store.merge_totals, lines))
            if self._store.is_checkpoint_due:
                self._changed.set()
        return digest != self._store.totals_digest

    async def _request_page(self, node: str, buckets: Sequence[str], start: int, digest: str) -> Answer:
        request = {"op": "history-records", "buckets": buckets, "start": start, "digest": digest}
        reply = await self._peers.ask(node, request, _REPLY_TIMEOUT_S)
        if node == self._leader():
            self._recorder.clock.follow(ClusterClockReading(*reply["clock"]), reply["time_of_day"])
        added = await self._in_thread(partial(self._store.merge, reply["records"])) if reply["records"] else []
        for record in added:
            self._recorder.track_record(record)
        if added and self._leader() == self._peers.name:
            self._updates += 1
            self._changed.set()
        elif added and self._store.is_checkpoint_due:
            self._changed.set()
        return reply

    async def serve_records(self, buckets: Sequence[str], start: int, digest: str) -> Answer:
        """Return one page of records for another node. Raises SundogError.

        `digest` is the digest of that node's whole history if it wants to compare, and empty otherwise.
        """
        with self._internal_errors.convert(HISTORY):
            await self._require_store()
            reply = await self._in_thread(partial(self._build_page, buckets, start, digest))
            reply["totals"] = self._store.totals_digest
            clock = self._recorder.clock
            return {**reply, "clock": list(clock.reading()), "time_of_day": clock.time_of_day()}

    def _build_page(self, buckets: Sequence[str], start: int, digest: str) -> Answer:
        digests = self._store.digests()
        if digest == total_digest(digests):
            return {"records": [], "more": False}
        lines, more = self._store.page(buckets, start)
        return {"records": lines, "more": more, **({"digests": digests} if digest else {})}

    async def _require_store(self) -> None:
        if not await self._store_local_entries():
            raise SundogError(msg("this node has no history yet"), msg("wait until it has joined the cluster"))

    async def _store_local_entries(self) -> bool:
        """Add the entries that this node has written to the store. Return False if the store cannot be used yet."""
        if not self._followed_ledger.version:
            return False  # Whether the stored history belongs to this ledger is not known yet.
        try:
            async with self._storing:
                if not self._is_loaded:
                    for record in await self._load():
                        self._recorder.track_record(record)
                    for record in self._store.newest_entries.values():
                        self._recorder.track_order(record)
                    self._is_loaded = True
                    self._loading = None
                count = len(self._unstored)
                if count or self._store.is_write_due:
                    await self._in_thread(partial(self._store.add, self._unstored[:count]))
                    del self._unstored[:count]
        except SundogError:  # No thread can be started, or the files may not be read.
            return False
        return True

    async def _load(self) -> list[Mapping[str, Any]]:
        """Load the store. It returns its records only once, so the result must survive a cancelled round."""
        if self._loading is None:
            self._loading = in_thread(self._loop, partial(self._store.load, self._new_ledger_at))
        try:
            return await asyncio.shield(self._loading)
        except Exception:
            self._loading = None
            raise

    async def _in_thread(self, call: Callable[[], Any]) -> Any:
        return await in_thread(self._loop, call)
