"""Restarts of single resources that an operator, or an event of another cluster, asks for.

They go past the core, so they count as no failure. Each start method still needs the core's permit.
"""

import asyncio
from typing import Callable

from sundog.core.ledger import effects, events
from sundog.daemon.groups.execute import Execution


class AskedRestarts:
    """`happen` takes events for the core."""

    def __init__(self, execution: Execution, happen: Callable[[events.Event], None]) -> None:
        self._execution = execution
        self._happen = happen
        self._running: "dict[str, tuple[str, asyncio.Future[str]]]" = {}  # by group: resource, what went wrong

    def begin(self, group: str, epoch: int, resource: str, why: str) -> "asyncio.Future[str]":
        """The result is what went wrong, or empty."""
        ended: "asyncio.Future[str]" = self._execution.loop.create_future()
        self._running[group] = resource, ended
        self._execution.restart(effects.Restart(group, epoch, resource, why))
        return ended

    def is_restarting(self, group: str) -> bool:
        return group in self._running

    def follow(self, event: events.Event) -> None:
        """Called after each step of the core."""
        if not isinstance(event, (events.Restarted, events.Deactivated)) or event.group not in self._running:
            return
        resource, ended = self._running[event.group]
        if isinstance(event, events.Deactivated):
            ended.set_result("the group was stopped meanwhile")
        elif event.resource != resource:
            return
        else:
            ended.set_result("" if event.ok else event.reason or "it did not come up")
            track = self._execution.tracks.get(event.group)
            if not event.ok and not (track is not None and track.is_being_added(resource)):
                # The core knows nothing of this restart, and has to recover the group.
                self._happen(events.GroupFailed(event.group, resource, ended.result()))
        del self._running[event.group]
