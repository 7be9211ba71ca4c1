"""Checks before and during the stop of a group: are there blocking processes, and can the stop finish at all?

Each check runs in its own thread, because a hung device may block that thread for ever. The checks change nothing.
"""

import asyncio
from functools import partial
from typing import Any, Callable, NamedTuple

from sundog.config.model import Group
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.system import host_speed

CHECK_TIMEOUT_S = 5.0
#: A stop that finishes within this time is not checked.
FIRST_CHECK_DELAY_S = 1.0
CHECK_INTERVAL_S = 3.0


class StopQueries:
    """The host queries that the stop checks need. Each call blocks, possibly for long, and may raise SundogError."""

    def holders(self, group: Group, name: str) -> list[str]:
        """Return the processes that would block the stop of a resource."""
        return []

    def lost(self, group: Group) -> str:
        """Return the reason why the group can no longer stop on this host, or "" if it can stop."""
        return ""

    def lingering(self, group: Group) -> dict[str, str]:
        """Return, by resource, the processes that its stop is waiting for."""
        return {}


class StopObstacles(NamedTuple):
    """The result of the checks before a stop: why the group cannot stop at all, and its blocking processes."""

    lost: str
    holders: list[str]


class StopChecker:
    """Runs the stop checks. `lingering` holds, by group, the last result of `StopQueries.lingering` for the stop in
    progress.
    """

    def __init__(self, loop: asyncio.AbstractEventLoop, queries: StopQueries) -> None:
        self.loop = loop
        self.queries = queries
        self.lingering: dict[str, dict[str, str]] = {}

    async def check_before_stop(self, group: Group) -> StopObstacles:
        """Return the obstacles to a stop.

        A check that times out blocks nothing: the stop itself will reveal any problem.
        """
        lost = self._begin_check(partial(self.queries.lost, group))
        checks = [self._begin_check(partial(self.queries.holders, group, one.name)) for one in group.resources]
        await asyncio.wait([lost, *checks], timeout=host_speed.scale(CHECK_TIMEOUT_S))
        processes = [process for one in checks for process in _result_or_default(one, [])]
        return StopObstacles(_result_or_default(lost, ""), list(dict.fromkeys(processes)))

    async def watch_stop(
        self, group: Group, is_stopping: Callable[[], bool], on_hopeless: Callable[[str], None]
    ) -> None:
        """Check a stop periodically until it is over. If it cannot finish, call `on_hopeless` with the reason."""
        await asyncio.sleep(FIRST_CHECK_DELAY_S)
        try:
            while is_stopping():
                checks = [
                    self._begin_check(partial(self.queries.lost, group)),
                    self._begin_check(partial(self.queries.lingering, group)),
                ]
                while is_stopping() and not all(one.done() for one in checks):
                    await asyncio.wait(checks, timeout=CHECK_INTERVAL_S)
                self.lingering[group.name] = _result_or_default(checks[1], {})
                lost = _result_or_default(checks[0], "")
                if lost and is_stopping():
                    on_hopeless(lost)
                await asyncio.sleep(host_speed.scale(CHECK_INTERVAL_S))
        finally:
            self.lingering.pop(group.name, None)

    def _begin_check(self, check: Callable[[], Any]) -> "asyncio.Future[Any]":
        return in_thread(self.loop, check)


def _result_or_default(check: "asyncio.Future[Any]", default: Any) -> Any:
    """Return the result of a check, or `default` if the check has not finished or has raised SundogError."""
    if not check.done():
        check.cancel()
        return default
    error = check.exception()
    if error is None:
        return check.result()
    if not isinstance(error, SundogError):
        raise error
    return default
