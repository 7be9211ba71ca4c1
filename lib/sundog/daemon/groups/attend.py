"""What is found out about a group that is to stop: who would hold it up, and meanwhile whether it can end at all.

Each question is asked in a thread of its own, which may be lost to a device that hangs. None changes anything.
"""

import asyncio
from functools import partial
from typing import Any, Callable, NamedTuple

from sundog.config.model import Group
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError

ANSWER_WITHIN_S = 5.0
#: A stop that takes no longer than this is not asked about.
FIRST_S = 1.0
EACH_S = 3.0


class Questions:
    """Each call blocks, perhaps for long, and may raise SundogError."""

    def holders(self, group: Group, name: str) -> list[str]:
        """Who would hold up the stop of a resource."""
        return []

    def lost(self, group: Group) -> str:
        """Why nothing of the group can stop on this host any more; empty: it can."""
        return ""

    def lingering(self, group: Group) -> dict[str, str]:
        """Resource -> its processes, which its stop waits for."""
        return {}


class Obstacles(NamedTuple):
    lost: str
    holders: list[str]


class Attendant:
    """`lingering`: by group, what `Questions.lingering` has told of the stop that is under way."""

    def __init__(self, loop: asyncio.AbstractEventLoop, questions: Questions) -> None:
        self.loop = loop
        self.questions = questions
        self.lingering: dict[str, dict[str, str]] = {}

    async def before(self, group: Group) -> Obstacles:
        """What stands in the way of a stop. Who does not answer in time holds nothing up: the stop itself will tell."""
        lost = self._ask(partial(self.questions.lost, group))
        asked = [self._ask(partial(self.questions.holders, group, one.name)) for one in group.resources]
        await asyncio.wait([lost, *asked], timeout=ANSWER_WITHIN_S)
        found = [who for one in asked for who in _answer(one, [])]
        return Obstacles(_answer(lost, ""), list(dict.fromkeys(found)))

    async def meanwhile(self, group: Group, stops: Callable[[], bool], hopeless: Callable[[str], None]) -> None:
        """Look after a stop until it is over; `hopeless` is told why it has no end."""
        await asyncio.sleep(FIRST_S)
        try:
            while stops():
                asked = [
                    self._ask(partial(self.questions.lost, group)),
                    self._ask(partial(self.questions.lingering, group)),
                ]
                while stops() and not all(one.done() for one in asked):
                    await asyncio.wait(asked, timeout=EACH_S)
                self.lingering[group.name] = _answer(asked[1], {})
                lost = _answer(asked[0], "")
                if lost and stops():
                    hopeless(lost)
                await asyncio.sleep(EACH_S)
        finally:
            self.lingering.pop(group.name, None)

    def _ask(self, question: Callable[[], Any]) -> "asyncio.Future[Any]":
        return in_thread(self.loop, question)


def _answer(asked: "asyncio.Future[Any]", otherwise: Any) -> Any:
    """What was answered in time; a question that failed says nothing."""
    if not asked.done():
        asked.cancel()
        return otherwise
    error = asked.exception()
    if error is None:
        return asked.result()
    if not isinstance(error, SundogError):
        raise error
    return otherwise
