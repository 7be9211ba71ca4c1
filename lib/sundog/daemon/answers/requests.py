"""Sends this node's requests to the leader, and matches the replies to them."""

import asyncio
from typing import Callable

from sundog.core.cause import codes, legacy
from sundog.core.ledger import effects, events, request_codec
from sundog.core.ledger.requests import LeaderRequest
from sundog.errors import NotPermitted

_ANSWER_WITHIN_S = 18.0


class Requests:
    def __init__(
        self, loop: asyncio.AbstractEventLoop, name: str, boot: events.Boot, submit: Callable[[events.Event], None]
    ) -> None:
        self.loop = loop
        self.name = name
        self.boot = boot
        self.happen = submit
        self._asks = 0
        self._answers: dict[str, "asyncio.Future[effects.AnswerRequest]"] = {}

    async def request(self, request: LeaderRequest) -> effects.AnswerRequest:
        """Send a request to the leader and return the reply.

        Raises NotPermitted if the leader refuses or does not reply.
        """
        self._asks += 1
        # Request IDs stay in the ledger for ever. An incarnation can repeat after a restore from backup, but a boot ID
        # cannot.
        request_id = f"{self.name}:{self.boot.incarnation}.{self.boot.boot_id}.{self._asks}"
        future: "asyncio.Future[effects.AnswerRequest]" = self.loop.create_future()
        self._answers[request_id] = future
        self.happen(events.Requested(request_id, request))
        try:
            reply = await asyncio.wait_for(future, _ANSWER_WITHIN_S)
        except asyncio.TimeoutError:
            raise NotPermitted(
                f"no leader replied within {_ANSWER_WITHIN_S:g} s; the request may still be carried out",
                "run 'sundog status' to see whether the cluster has quorum",
                code=codes.NO_LEADER,
            ) from None
        finally:
            self._answers.pop(request_id, None)
        if not reply.ok:
            raise NotPermitted(
                reply.text,
                reply.remedy,
                code=legacy.refusal_code(reply.code, reply.text),
                fields=request_codec.subject_of(request),
            )
        return reply

    def answered(self, effect: effects.AnswerRequest) -> None:
        future = self._answers.pop(effect.request_id, None)
        if future is not None and not future.done():
            future.set_result(effect)
