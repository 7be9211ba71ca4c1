"""Records which monitors have had a good result, on disk and on every node (monitord/check_fingerprints.py).

The node that sees a good result sends the monitor's key to the other nodes, until each has confirmed it. A coordinator
that starts with unverified monitors also asks each other node once. The record is not in the ledger, whose size is
limited. A node that lacks a key reports a missing share as unknown, so it never recovers a group without cause.

A new monitor that fails before its first good result is recorded in the same way, with DOUBTED before its key. It then
stays unverified after a start, on any node.
"""

import asyncio
import contextlib
from collections.abc import Callable, Coroutine, Iterable
from functools import partial
from typing import Any

from sundog.atomic_files import write_atomically
from sundog.config.model import Cluster
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.monitord.check_fingerprints import is_per_host, monitor_key, read_verified
from sundog.monitord.health_state import DOUBTED
from sundog.peer_requests import PeerClient

#: The pause between attempts to save and to reach other nodes doubles from the first value up to the second.
_FIRST_PAUSE_S = 0.5
_LONGEST_PAUSE_S = 60.0


class VerifiedMonitors:
    """The keys of the verified monitors. `begin` starts a task, and `changed` is called when a key is added."""

    def __init__(
        self,
        path: str,
        peers: PeerClient,
        begin: Callable[[Coroutine[Any, Any, None]], object],
        changed: Callable[[], None],
    ) -> None:
        self._path = path
        self._peers = peers
        self._begin = begin
        self._changed = changed
        self.keys = read_verified(path)
        self._saved = set(self.keys)
        self._configured: set[str] = set()
        self._shared: set[str] = set()  # configured, and valid on every node
        self._seen_here: set[str] = set()  # good on this node since the coordinator started
        self._confirmed: dict[str, set[str]] = {}  # by node: the keys in its last reply
        self._wakeup = asyncio.Event()
        self._is_syncing = False

    def configure(self, cluster: Cluster) -> None:
        """Forget the keys of monitors that are no longer configured."""
        monitors = [(name, monitor) for name, group in cluster.groups.items() for monitor in group.monitors]
        monitors += [("", monitor) for monitor in cluster.monitors]
        per_host = {
            monitor_key(group, monitor): is_per_host(group, monitor)
            for group, monitor in monitors
            if not monitor.members
        }
        per_host.update({DOUBTED + key: value for key, value in per_host.items()})
        self._configured = set(per_host)
        self._shared = {key for key in per_host if not per_host[key]}
        self.keys &= self._configured
        self._seen_here &= self._configured
        for keys in self._confirmed.values():
            keys &= self._configured
        self._sync_soon()

    def record_good(self, key: str) -> None:
        """Record a good result on this node. The result may belong to a definition that has since been replaced."""
        if key in self._configured and key not in self._seen_here:
            self._seen_here.add(key)
            self._add({key})
            self._sync_soon()

    def record_doubt(self, key: str) -> None:
        """Record that a new monitor has failed on this node."""
        if key not in self.keys:
            self.record_good(DOUBTED + key)

    def exchange(self, keys: Iterable[str]) -> list[str]:
        """Merge another node's keys, and return the keys of this node."""
        self._add(self._shared.intersection(keys))
        return sorted(self.keys & self._shared)

    def _add(self, keys: set[str]) -> None:
        if not keys <= self.keys:
            self.keys |= keys
            self._changed()
            self._sync_soon()

    def _due_nodes(self) -> list[str]:
        to_send = (self._seen_here & self._shared) - {DOUBTED + key for key in self.keys}
        has_unverified = any(not key.startswith(DOUBTED) for key in self._shared - self.keys)
        return [
            node
            for node in self._peers.others()
            if to_send - self._confirmed.get(node, set()) or (has_unverified and node not in self._confirmed)
        ]

    def _has_work(self) -> bool:
        return self.keys != self._saved or bool(self._due_nodes())

    def _sync_soon(self) -> None:
        self._wakeup.set()
        if not self._is_syncing and self._has_work():
            self._is_syncing = True
            self._begin(self._sync())

    async def _sync(self) -> None:
        pause_s = _FIRST_PAUSE_S
        while self._has_work():
            pause_s = _FIRST_PAUSE_S if self._wakeup.is_set() else min(2 * pause_s, _LONGEST_PAUSE_S)
            self._wakeup.clear()
            await asyncio.gather(self._save(), self._send())
            # The fixed pause batches the results of groups that start together.
            await asyncio.sleep(_FIRST_PAUSE_S)
            with contextlib.suppress(asyncio.TimeoutError):
                await asyncio.wait_for(self._wakeup.wait(), pause_s)
        self._is_syncing = False

    async def _save(self) -> None:
        keys = set(self.keys)
        if keys != self._saved:
            text = "".join(f"{key}\n" for key in sorted(keys)).encode()
            with contextlib.suppress(OSError, SundogError):  # a full disk: the next round tries again
                await in_thread(asyncio.get_running_loop(), partial(write_atomically, self._path, text))
                self._saved = keys

    async def _send(self) -> None:
        up = self._peers.up()
        request = {"op": "verified-monitors", "keys": sorted(self.keys & self._shared)}
        replies = await self._peers.ask_all(request, [node for node in self._due_nodes() if node in up])
        for node, reply in replies.items():
            if reply.get("ok"):
                self._confirmed[node] = set(reply["keys"])
                self.exchange(reply["keys"])
