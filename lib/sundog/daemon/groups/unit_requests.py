"""Passes the requests to start and stop units to the service manager, one at a time for each group."""

import asyncio
from collections.abc import Callable
from concurrent.futures import Executor

from sundog.daemon.tasks import TaskSet
from sundog.errors import SundogError
from sundog.platforms.service_manager import ServiceManager
from sundog.units import Unit


class RequestQueue:
    """The requests of all groups.

    `on_failure` takes the group, the error, and whether the request was a start. `on_end` takes the group, and is
    called after every request.
    """

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        pool: Executor,
        manager: ServiceManager,
        tasks: TaskSet,
        on_failure: Callable[[str, SundogError, bool], None],
        on_end: Callable[[str], None],
        on_stop_accepted: Callable[[str, float], None],
    ) -> None:
        self._loop = loop
        self._pool = pool
        self._manager = manager
        self._tasks = tasks
        self._on_failure = on_failure
        self._on_end = on_end
        self._pending: dict[str, int] = {}  # number of unfinished requests
        self._ended_at: dict[str, float] = {}
        self._locks: dict[str, asyncio.Lock] = {}
        self._stop_requested_at: dict[str, float] = {}  # requests that are not known to have taken effect
        self.stopped: set[Unit] = set()  # the last request for these was a stop
        #: Called when a request to stop has taken effect, with the group and the seconds since the request.
        self.on_stop_accepted = on_stop_accepted

    def start(self, group: str, units: tuple[Unit, ...]) -> None:
        self.stopped.difference_update(units)
        self._queue(group, lambda: self._manager.start(units), is_start=True)

    def stop(self, group: str, units: tuple[Unit, ...], is_permanent: bool = False) -> None:
        self.stopped.update(units)
        self._stop_requested_at[group] = self._loop.time()
        self._queue(group, lambda: self._manager.stop(units, is_permanent), is_start=False)

    def is_stop_accepted(self, group: str) -> bool:
        return group not in self._stop_requested_at

    def record_accepted_stop(self, group: str) -> None:
        """Record that the latest request to stop has taken effect, which even a failed command may have."""
        if group in self._stop_requested_at:
            self.on_stop_accepted(group, self._loop.time() - self._stop_requested_at.pop(group))

    def have_ended(self, group: str, at: float) -> bool:
        """Return whether all requests of the group had ended by this time. A poll that began earlier is stale."""
        return not self._pending.get(group) and at >= self._ended_at.get(group, 0.0)

    def _queue(self, group: str, request: Callable[[], None], is_start: bool) -> None:
        self._pending[group] = self._pending.get(group, 0) + 1
        self._tasks.start_task(self._run(group, request, is_start))

    async def _run(self, group: str, request: Callable[[], None], is_start: bool) -> None:
        async with self._locks.setdefault(group, asyncio.Lock()):
            try:
                await self._loop.run_in_executor(self._pool, request)
            except SundogError as error:
                self._on_failure(group, error, is_start)
            else:
                if not is_start:
                    self.record_accepted_stop(group)
            self._pending[group] -= 1
            self._ended_at[group] = self._loop.time()
        self._on_end(group)
