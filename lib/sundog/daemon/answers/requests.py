"""Requests of this node to the leader, each waiting for its answer."""

import asyncio
from typing import Callable

from sundog.core.cause import codes, legacy
from sundog.core.ledger import effects, events, request_codec
from sundog.core.ledger.requests import LeaderRequest
from sundog.errors import NotPermitted

_ANSWER_WITHIN_S = 18.0


class Requests:
    def __init__(
        self, loop: asyncio.AbstractEventLoop, name: str, boot: events.Boot, happen: Callable[[events.Event], None]
    ) -> None:
        self.loop = loop
        self.name = name
        self.boot = boot
        self.happen = happen
        self._asks = 0
        self._answers: dict[str, "asyncio.Future[effects.AnswerRequest]"] = {}

    async def request(self, request: LeaderRequest) -> effects.AnswerRequest:
        """Ask the leader; raises NotPermitted with its refusal."""
        self._asks += 1
        # The ledger names requests for ever: the count of starts comes again after a backup, a boot id does not.
        ask = f"{self.name}:{self.boot.incarnation}.{self.boot.boot_id}.{self._asks}"
        answer: "asyncio.Future[effects.AnswerRequest]" = self.loop.create_future()
        self._answers[ask] = answer
        self.happen(events.Requested(ask, request))
        try:
            said = await asyncio.wait_for(answer, _ANSWER_WITHIN_S)
        except asyncio.TimeoutError:
            raise NotPermitted(
                f"no leader has answered within {_ANSWER_WITHIN_S:g} s; the request may still be carried out",
                "sundog status tells whether a majority of votes is there",
                code=codes.NO_LEADER,
            ) from None
        finally:
            self._answers.pop(ask, None)
        if not said.ok:
            raise NotPermitted(
                said.text,
                said.remedy,
                code=legacy.refusal_code(said.code, said.text),
                fields=request_codec.subject_of(request),
            )
        return said

    def answered(self, effect: effects.AnswerRequest) -> None:
        waiting = self._answers.pop(effect.ask, None)
        if waiting is not None and not waiting.done():
            waiting.set_result(effect)
