"""Checks before and during the stop of a group: are there blocking processes, and can the stop finish at all?

Each check runs in its own thread, because a hung device may block that thread for ever. The checks change nothing.
"""

import asyncio
from collections.abc import Callable, Collection
from functools import partial
from typing import Any, NamedTuple

from sundog.config.model import Group
from sundog.daemon.tasks import SharedCheck, in_thread, sleep_aligned
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.system import host_speed

#: The group keeps running meanwhile. Together with the check of a target, this must fit into a client's timeout.
CHECK_TIMEOUT_S = 15.0
#: A stop that finishes within this time is not checked.
FIRST_CHECK_DELAY_S = 1.0
CHECK_INTERVAL_S = 3.0


class StopQueries:
    """The host queries that the stop checks need. Each call blocks, possibly for long, and may raise SundogError."""

    def holders(self, group: Group, name: str) -> list[str]:
        """Return the processes that would block the stop of a resource."""
        return []

    def bind_holders(self, stopping: Collection[str]) -> Callable[[Group, str], list[str]]:
        """Return `holders` for the case that these other groups stop too. This call does not block."""
        return self.holders

    def lost(self, group: Group) -> str:
        """Return the reason why the group can no longer stop on this host, or "" if it can stop."""
        return ""

    def share_lost(self) -> Callable[[Group], str]:
        """Return `lost` for one round of checks, whose groups may share their answers. This call does not block."""
        return self.lost

    def lingering(self, group: Group) -> dict[str, str]:
        """Return, by resource, the processes that its stop is waiting for."""
        return {}


class StopObstacles(NamedTuple):
    """The result of the checks before a stop: why the group cannot stop at all, and its blocking processes.

    A check without a result is listed among the blocking processes.
    """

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
        self._rounds = SharedCheck(self._begin_round)

    async def check_before_stop(self, group: Group, stopping: Collection[str] = ()) -> StopObstacles:
        """Return the obstacles to a stop, which the groups in `stopping` share.

        A check that fails or times out has not passed.
        """
        find_holders = self.queries.bind_holders(stopping)
        timeout_s = host_speed.scale(CHECK_TIMEOUT_S)
        deadline = self.loop.time() + timeout_s
        lost = self._begin_check(partial(_try_twice, self.queries.lost, group))
        checks = [
            self._begin_check(partial(_try_twice, find_holders, group, resource.name)) for resource in group.resources
        ]
        await asyncio.wait([lost], timeout=timeout_s)
        reason = _result_or_default(lost, "")
        if checks and not reason:  # a search for processes may hang on a lost pool
            await asyncio.wait(checks, timeout=max(deadline - self.loop.time(), 0.0))
        holders = [process for check in checks for process in _result_or_default(check, [])]
        unchecked = next((check for check in (lost, *checks) if check.cancelled() or check.exception()), None)
        if unchecked is not None and not reason:
            error = None if unchecked.cancelled() else unchecked.exception()
            holders.append(describe_unchecked(group.name, timeout_s, error))
        return StopObstacles(reason, list(dict.fromkeys(holders)))

    async def watch_stop(
        self, group: Group, is_stopping: Callable[[], bool], on_hopeless: Callable[[str], None]
    ) -> None:
        """Check a stop periodically until it is over. If it cannot finish, call `on_hopeless` with the reason."""
        await asyncio.sleep(FIRST_CHECK_DELAY_S)
        try:
            while is_stopping():
                find_lost = await self._rounds.join()
                checks = [
                    self._begin_check(partial(find_lost, group)),
                    self._begin_check(partial(self.queries.lingering, group)),
                ]
                while is_stopping() and not all(check.done() for check in checks):
                    await asyncio.wait(checks, timeout=CHECK_INTERVAL_S)
                self.lingering[group.name] = _result_or_default(checks[1], {})
                lost = _result_or_default(checks[0], "")
                if lost and is_stopping():
                    on_hopeless(lost)
                await sleep_aligned(host_speed.scale(CHECK_INTERVAL_S))  # all groups then share their queries
        finally:
            self.lingering.pop(group.name, None)

    async def _begin_round(self, _: list[None]) -> Callable[[Group], str]:
        """Begin a round for the groups that have just woken. No group can join it after its first command."""
        return self.queries.share_lost()

    def _begin_check(self, check: Callable[[], Any]) -> "asyncio.Future[Any]":
        return in_thread(self.loop, check)


def _try_twice(query: Callable[..., Any], *arguments: object) -> Any:
    """Repeat a query that fails. A listing may fail because another group's pool or zone has just gone."""
    try:
        return query(*arguments)
    except SundogError:
        return query(*arguments)


def describe_unchecked(group: str, timeout_s: float, error: BaseException | None = None) -> str:
    what = error.what if isinstance(error, SundogError) else msg("no result within {seconds:g} s", seconds=timeout_s)
    return msg("group {group} could not be checked for blocking processes: {what}", group=group, what=what)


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
