"""Connects a procedure, which blocks in its own thread, with the console's event loop."""

import asyncio
import concurrent.futures
import time
from collections.abc import Callable, Coroutine
from typing import Any

from sundog.control.client import Control, Refused, ReplyStream
from sundog.json_types import Answer
from sundog.procedures.session import ProcedureSession

#: Sends a request to the cluster with the user's identity, and records it in the console's journal.
Forwarder = Callable[[Answer], Coroutine[Any, Any, Answer]]
_WATCH_INTERVAL_S = 0.25


class TaskSession(ProcedureSession):
    """Create it inside the event loop. `add_step` is called there, with the kind and the text of each step."""

    def __init__(self, forward: Forwarder, add_step: Callable[[str, str], None]) -> None:
        self.facts = {}
        self._loop = asyncio.get_running_loop()
        self._forward = forward
        self._add_step = add_step

    @property
    def control(self) -> Control:
        return _ForwardingControl(self)

    def send(self, request: Answer) -> "concurrent.futures.Future[Answer]":
        # `by` would name the console's own account. The coordinator fills in the user.
        fields = {key: value for key, value in request.items() if key != "by"}
        return asyncio.run_coroutine_threadsafe(self._forward(fields), self._loop)

    def step(self, text: str) -> None:
        self._loop.call_soon_threadsafe(self._add_step, "step", text)

    def report(self, text: str) -> None:
        self._loop.call_soon_threadsafe(self._add_step, "result", text)

    def warn(self, text: str) -> None:
        self._loop.call_soon_threadsafe(self._add_step, "warning", text)

    def close(self) -> None:
        """A step stays in the log after its end."""


class _ForwardingControl(Control):
    def __init__(self, session: TaskSession) -> None:
        super().__init__("", message_ids=True)
        self._session = session

    def open(self, **request: Any) -> ReplyStream:
        return _PolledStatus(self) if request["op"] == "watch" else _ForwardedReply(self._session.send(request))


class _ForwardedReply(ReplyStream):
    def __init__(self, reply: "concurrent.futures.Future[Answer]") -> None:
        self._reply = reply

    def next(self, within_s: float | None) -> Answer | None:
        try:
            answer = self._reply.result(within_s)
        except concurrent.futures.TimeoutError:
            return None
        if not answer["ok"]:
            raise Refused.from_answer(answer)
        return answer

    def close(self) -> None:
        self._reply.cancel()


class _PolledStatus(ReplyStream):
    """Takes the place of `watch`, which would stay with one node when the console turns to another."""

    def __init__(self, control: Control) -> None:
        self._control = control

    def next(self, within_s: float | None) -> Answer | None:
        time.sleep(min(_WATCH_INTERVAL_S, within_s or _WATCH_INTERVAL_S))
        return {"status": self._control.status()}

    def close(self) -> None:
        """No connection is open between two polls."""
