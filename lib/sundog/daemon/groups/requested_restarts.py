"""Restarts of single resources that an operator or an event from a remote cluster requests.

These restarts bypass the core, so they do not count as failures. Each start method still needs a permit from the core.
"""

import asyncio
from collections.abc import Callable

from sundog.core.cause import codes
from sundog.core.messages import effects, events
from sundog.daemon.groups.execution import GroupRunner
from sundog.messages import msg


class RequestedRestarts:
    """The requested restarts in progress. `submit` passes an event to the core."""

    def __init__(self, execution: GroupRunner, submit: Callable[[events.Event], None]) -> None:
        self._group_runner = execution
        self._submit = submit
        # by group: the resource, and the future for its error
        self._running: dict[str, tuple[str, asyncio.Future[str]]] = {}

    def begin(self, group: str, epoch: int, resource: str, reason: str) -> "asyncio.Future[str]":
        """Begin a restart. Return a future whose result is the error text, or "" on success."""
        ended = self._expect(group, resource)
        self._group_runner.restart(effects.Restart(group, epoch, resource, reason), codes.RESTART_REQUESTED)
        return ended

    def begin_start(self, group: str, epoch: int, resource: str) -> "asyncio.Future[str]":
        """Begin the start of a suspended resource. Return a future as `begin` does."""
        ended = self._expect(group, resource)
        self._group_runner.start_suspended(group, epoch, resource)
        return ended

    def _expect(self, group: str, resource: str) -> "asyncio.Future[str]":
        ended: asyncio.Future[str] = self._group_runner.loop.create_future()
        self._running[group] = resource, ended
        return ended

    def is_restarting(self, group: str) -> bool:
        return group in self._running

    def handle_event(self, event: events.Event) -> None:
        """Complete the restart that this event ends, if any. Called after each step of the core."""
        if not isinstance(event, (events.Restarted, events.Deactivated)) or event.group not in self._running:
            return
        resource, ended = self._running[event.group]
        if isinstance(event, events.Deactivated):
            ended.set_result(msg("the group was stopped during the restart"))
        elif event.resource != resource:
            return
        else:
            ended.set_result(event.reason or ("" if event.ok else msg("the resource did not start")))
            snapshot = self._group_runner.snapshots.latest.get(event.group)
            if not event.ok and not (snapshot is not None and resource in snapshot.absent):
                # The core knows nothing of this restart, and has to recover the group.
                self._submit(events.GroupFailed(event.group, resource, ended.result()))
        del self._running[event.group]
