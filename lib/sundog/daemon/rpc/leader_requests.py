"""Sends this node's requests to the leader, and matches the replies to them."""

import asyncio
from collections.abc import Callable

from sundog.core.cause import codes
from sundog.core.messages import effects, events, request_codec
from sundog.core.messages.requests import LeaderRequest
from sundog.errors import NotPermitted
from sundog.messages import msg

_REPLY_TIMEOUT_S = 18.0


class LeaderClient:
    def __init__(
        self, loop: asyncio.AbstractEventLoop, name: str, boot: events.Boot, submit: Callable[[events.Event], None]
    ) -> None:
        self.loop = loop
        self.name = name
        self.boot = boot
        self.submit = submit
        self._request_count = 0
        self._pending: dict[str, asyncio.Future[effects.AnswerRequest]] = {}

    async def request(self, request: LeaderRequest) -> effects.AnswerRequest:
        """Send a request to the leader and return the reply.

        Raises NotPermitted if the leader refuses or does not reply.
        """
        self._request_count += 1
        # Request IDs stay in the ledger for ever. An incarnation can repeat after a restore from backup, but a boot ID
        # cannot.
        request_id = f"{self.name}:{self.boot.incarnation}.{self.boot.boot_id}.{self._request_count}"
        future: asyncio.Future[effects.AnswerRequest] = self.loop.create_future()
        self._pending[request_id] = future
        self.submit(events.Requested(request_id, request))
        try:
            reply = await asyncio.wait_for(future, _REPLY_TIMEOUT_S)
        except TimeoutError:
            raise NotPermitted(
                msg(
                    "no leader replied within {reply_timeout_s:g} s; the request may still be carried out",
                    reply_timeout_s=_REPLY_TIMEOUT_S,
                ),
                msg("run 'sundog status' to see whether the cluster has quorum"),
                code=codes.NO_LEADER,
            ) from None
        finally:
            self._pending.pop(request_id, None)
        if not reply.ok:
            raise NotPermitted(
                reply.text,
                reply.remedy,
                code=reply.code,
                fields=request_codec.subject_of(request),
            )
        return reply

    def handle_reply(self, effect: effects.AnswerRequest) -> None:
        future = self._pending.pop(effect.request_id, None)
        if future is not None and not future.done():
            future.set_result(effect)
