"""Checks this host again for each group that has failed here, so that the leader learns the cause and when it is gone.

The first check follows the group's stop at once. More follow while they can change anything (core/lead/repairs.py).
"""

import asyncio
import contextlib
from functools import partial
from typing import Callable, Mapping, Optional, Sequence

from sundog.config.model import Cluster, Resource
from sundog.core.group import mirrors, rechecks
from sundog.core.ledger.causes import Recheck
from sundog.core.ledger.events import Event, Rechecked
from sundog.core.ledger.ledger import Failure, Ledger
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError

EACH_S = 10.0
_LOOK_S = 0.25
#: A check that reads all disks may take long: the pause after it is at least this many times as long.
_REST = 3.0

Failing = Callable[[Cluster, Mapping[str, Sequence[Resource]], Mapping[str, Mapping[str, str]]], set[str]]


class Rechecks:
    """`failing` blocks, and gives the groups whose preflight fails. `passes` hears of those that begin to pass."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        node: str,
        cluster: Callable[[], Cluster],
        ledger: Callable[[], Ledger],
        failing: Failing,
        bad_monitors: Callable[[], tuple[str, ...]],
        happen: Callable[[Event], None],
        passes: Callable[[set[str]], None],
    ) -> None:
        self._loop = loop
        self._node = node
        self._cluster = cluster
        self._ledger = ledger
        self._failing = failing
        self._bad_monitors = bad_monitors
        self._happen = happen
        self._passes = passes
        self._results: dict[str, Recheck] = {}
        self._next_at = 0.0

    def check_soon(self) -> None:
        """Something has changed on this host."""
        self._next_at = 0.0

    async def run(self) -> None:
        seen: Optional[Ledger] = None
        due: dict[str, Failure] = {}
        while True:
            if self._ledger() is not seen:
                seen = self._ledger()
                before = due
                due = rechecks.due(seen, self._node)
                if any(name not in before or before[name].epoch != one.epoch for name, one in due.items()):
                    self.check_soon()
            if due and self._loop.time() >= self._next_at:
                began_at = self._loop.time()
                self._next_at = float("inf")
                with contextlib.suppress(SundogError):  # no result is no evidence
                    await self._check(due)
                now = self._loop.time()
                self._next_at = min(self._next_at, now + max(EACH_S, _REST * (now - began_at)))
            await asyncio.sleep(_LOOK_S)

    async def _check(self, due: Mapping[str, Failure]) -> None:
        cluster = self._cluster()
        entries = self._ledger().groups
        bad_monitors = self._bad_monitors()
        asked = {
            name: rechecks.covered(cluster.groups[name], failure.resource)
            for name, failure in due.items()
            if name in cluster.groups
        }
        known = {name: mirrors.known(entries[name]) for name in asked}
        failing = await in_thread(self._loop, partial(self._failing, cluster, asked, known))
        before = self._results
        self._results = {name: Recheck(due[name].epoch, name not in failing, bad_monitors) for name in asked}
        self._happen(Rechecked(self._results))
        self._passes({name for name, one in self._results.items() if one.passed and one != before.get(name)})
