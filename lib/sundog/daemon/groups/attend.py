"""Checks before and during the stop of a group: are there blocking processes, and can the stop finish at all?

Each check runs in its own thread, because a hung device may block that thread for ever. The checks change nothing.
"""

import asyncio
from functools import partial
from typing import Any, Callable, NamedTuple

from sundog.config.model import Group
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError

ANSWER_WITHIN_S = 5.0
#: A stop that finishes within this time is not checked.
FIRST_S = 1.0
EACH_S = 3.0


class Questions:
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


class Obstacles(NamedTuple):
    """The result of the checks before a stop: why the group cannot stop at all, and its blocking processes."""

    lost: str
    holders: list[str]


class Attendant:
    """Runs the stop checks. `lingering` holds, by group, the last result of `Questions.lingering` for the stop in
    progress.
    """

    def __init__(self, loop: asyncio.AbstractEventLoop, queries: Questions) -> None:
        self.loop = loop
        self.questions = queries
        self.lingering: dict[str, dict[str, str]] = {}

    async def before(self, group: Group) -> Obstacles:
        """Return the obstacles to a stop.

        A check that times out blocks nothing: the stop itself will reveal any problem.
        """
        lost = self._ask(partial(self.questions.lost, group))
        checks = [self._ask(partial(self.questions.holders, group, one.name)) for one in group.resources]
        await asyncio.wait([lost, *checks], timeout=ANSWER_WITHIN_S)
        processes = [process for one in checks for process in _answer(one, [])]
        return Obstacles(_answer(lost, ""), list(dict.fromkeys(processes)))

    async def meanwhile(
        self, group: Group, is_stopping: Callable[[], bool], on_hopeless: Callable[[str], None]
    ) -> None:
        """Check a stop periodically until it is over. If it cannot finish, call `on_hopeless` with the reason."""
        await asyncio.sleep(FIRST_S)
        try:
            while is_stopping():
                checks = [
                    self._ask(partial(self.questions.lost, group)),
                    self._ask(partial(self.questions.lingering, group)),
                ]
                while is_stopping() and not all(one.done() for one in checks):
                    await asyncio.wait(checks, timeout=EACH_S)
                self.lingering[group.name] = _answer(checks[1], {})
                lost = _answer(checks[0], "")
                if lost and is_stopping():
                    on_hopeless(lost)
                await asyncio.sleep(EACH_S)
        finally:
            self.lingering.pop(group.name, None)

    def _ask(self, check: Callable[[], Any]) -> "asyncio.Future[Any]":
        return in_thread(self.loop, check)


def _answer(check: "asyncio.Future[Any]", default: Any) -> Any:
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
