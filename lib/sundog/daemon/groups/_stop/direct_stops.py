"""Stops resources without the service manager, because it runs no stop method after a failed start."""

import asyncio
from collections.abc import Callable
from functools import partial
from typing import NamedTuple

from sundog import polling
from sundog.config.model import Group
from sundog.daemon.groups._stop.layered_stop import RETRY_PERIOD_S
from sundog.daemon.groups.state_machine_types import DirectStop, with_dependents
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.platforms.processes import ProcessStuck
from sundog.system.run import CommandMissing, CommandNotRun

RETRY_INTERVAL_S = 1.0


class DirectStopResult(NamedTuple):
    """The first failure, if any. `final` means that the leftovers prevent any further start on this host."""

    reason: str
    resource: str
    final: bool
    detail: str = ""  # `reason` without the name of the resource
    is_unproven: bool = False  # nothing of the resource is seen, and only the success of its own stop is missing


class DirectStopper:
    """`sweep` takes the names of a group and a resource, stops that resource, and blocks."""

    def __init__(self, loop: asyncio.AbstractEventLoop, sweep: Callable[[str, str], None]) -> None:
        self.loop = loop
        self.sweep = sweep
        self.locks: dict[str, asyncio.Lock] = {}  # a stop that supersedes another waits for that one's direct stops

    async def stop_resources(self, group: Group, order: DirectStop) -> DirectStopResult:
        detail = ""
        culprit = ""
        final = False
        failed: set[str] = set()
        async with self.locks.setdefault(order.group, asyncio.Lock()):
            for resource in order.resources:
                if failed & with_dependents(group, resource):
                    continue  # a dependent has not stopped
                try:
                    await self._stop_leftovers(group, resource)
                except SundogError as error:
                    failed.add(resource)
                    culprit = culprit or resource
                    detail = detail or str(error)
                    final = final or isinstance(error, ProcessStuck)
        reason = msg("{resource}: {error}", resource=culprit, error=detail) if failed else ""
        return DirectStopResult(reason, culprit, final, detail)

    async def _stop_leftovers(self, group: Group, name: str) -> None:
        await self.stop_resource(group.name, name)

    async def stop_resource(self, group: str, resource: str) -> None:
        """Stop one resource. Raises SundogError.

        The stop is retried while the host cannot create a process, because that failure says nothing about the
        resource.
        """
        async for _ in polling.attempts_async(RETRY_PERIOD_S, RETRY_INTERVAL_S):
            try:
                await in_thread(self.loop, partial(self.sweep, group, resource))
                return
            except CommandMissing:
                raise
            except CommandNotRun as error:
                last_error = error
        raise last_error
