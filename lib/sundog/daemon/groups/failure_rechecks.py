"""Rechecks this host for each group that has failed here, so that the leader learns the cause and when it is fixed.

The first check runs as soon as the group has stopped. More follow while their result can change anything
(core/lead/failure_clearing.py).
"""

import asyncio
import contextlib
from collections.abc import Callable, Mapping, Sequence
from functools import partial

from sundog.config.model import Cluster, Resource
from sundog.core.group import failure_rechecks, pool_device_records
from sundog.core.ledger.failure_causes import Recheck
from sundog.core.ledger.ledger import Failure, Ledger
from sundog.core.messages.events import Event, Rechecked
from sundog.daemon.tasks import Alarm, in_thread, next_aligned
from sundog.errors import SundogError
from sundog.system import host_speed

CHECK_INTERVAL_S = 10.0
#: Changes within this interval share one check.
_BATCH_S = 0.25
#: A check that reads all disks may be slow, so the pause after a check is at least this multiple of its duration.
_PAUSE_FACTOR = 3.0

Failing = Callable[[Cluster, Mapping[str, Sequence[Resource]], Mapping[str, Mapping[str, str]]], set[str]]


class FailureRechecker:
    """Runs the rechecks.

    `failing` blocks, and returns the groups whose preflight fails. `passes` is called with the groups that have begun
    to pass.
    """

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        node: str,
        cluster: Callable[[], Cluster],
        ledger: Callable[[], Ledger],
        failing: Failing,
        bad_monitors: Callable[[], tuple[str, ...]],
        submit: Callable[[Event], None],
        passes: Callable[[set[str]], None],
    ) -> None:
        self._loop = loop
        self._node = node
        self._cluster = cluster
        self._ledger = ledger
        self._failing = failing
        self._bad_monitors = bad_monitors
        self._submit = submit
        self._passes = passes
        self._results: dict[str, Recheck] = {}
        self._next_at = 0.0
        self._alarm = Alarm(loop)

    def wake(self) -> None:
        """Look for failures that need a check. Call this when the ledger changes."""
        self._alarm.set(next_aligned(self._loop.time(), host_speed.scale(_BATCH_S)))

    def check_soon(self) -> None:
        """Check at the next opportunity, because something has changed on this host."""
        self._next_at = 0.0
        self.wake()

    async def run(self) -> None:
        seen: Ledger | None = None
        due: dict[str, Failure] = {}
        while True:
            if self._ledger() is not seen:
                seen = self._ledger()
                before = due
                due = failure_rechecks.failures_to_recheck(seen, self._node)
                if any(name not in before or before[name].epoch != failure.epoch for name, failure in due.items()):
                    self._next_at = 0.0
            if due and self._loop.time() >= self._next_at:
                began_at = self._loop.time()
                self._next_at = float("inf")
                with contextlib.suppress(SundogError):  # a missing result is not evidence
                    await self._check(due)
                now = self._loop.time()
                self._next_at = min(self._next_at, now + max(CHECK_INTERVAL_S, _PAUSE_FACTOR * (now - began_at)))
            if due:
                self._alarm.set(next_aligned(max(self._next_at, self._loop.time()), host_speed.scale(_BATCH_S)))
            await self._alarm.wait()

    async def _check(self, due: Mapping[str, Failure]) -> None:
        cluster = self._cluster()
        entries = self._ledger().groups
        bad_monitors = self._bad_monitors()
        resources = {
            name: failure_rechecks.resources_to_recheck(cluster.groups[name], failure.resource)
            for name, failure in due.items()
            if name in cluster.groups
        }
        identities = {name: pool_device_records.identities_with_devices(entries[name]) for name in resources}
        failing = await in_thread(self._loop, partial(self._failing, cluster, resources, identities))
        before = self._results
        self._results = {name: Recheck(due[name].epoch, name not in failing, bad_monitors) for name in resources}
        self._submit(Rechecked(self._results))
        self._passes({name for name, result in self._results.items() if result.passed and result != before.get(name)})
