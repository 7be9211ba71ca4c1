"""What runs beside the event loop's callbacks: coroutines, held until they end, their failures made known; threads."""

import asyncio
import threading
from typing import Any, Callable, Coroutine, Mapping

from sundog.errors import NoThread, SundogError

#: Errors that a peer, a client or a host command can cause at any time.
_EXPECTED = (OSError, asyncio.TimeoutError, asyncio.IncompleteReadError, SundogError)


class Tasks:
    """`what` names them when one fails; a failure goes to the loop's exception handler, which ends the daemon."""

    def __init__(self, loop: asyncio.AbstractEventLoop, what: str) -> None:
        self._loop = loop
        self._what = what
        self._running: "set[asyncio.Task[None]]" = set()

    def begin(self, work: Coroutine[Any, Any, None]) -> "asyncio.Task[None]":
        task = self._loop.create_task(work)
        # The loop itself keeps only weak references.
        self._running.add(task)
        task.add_done_callback(self._ended)
        return task

    def _ended(self, task: "asyncio.Task[None]") -> None:
        self._running.discard(task)
        if not task.cancelled() and task.exception() is not None:
            self._loop.call_exception_handler({"message": self._what, "exception": task.exception()})

    def cancel(self) -> None:
        for task in self._running:
            task.cancel()

    async def over(self) -> None:
        """Until those that run now have ended."""
        await asyncio.gather(*self._running, return_exceptions=True)


def is_abandoned_error(context: Mapping[str, Any]) -> bool:
    """Does the event loop only report an expected error of work that nobody waits for any more?

    A caller that is cancelled or times out in `wait`, `wait_for` or `shield` leaves its work behind. If that work then
    fails, asyncio reports its future: when it collects garbage, or at once for `shield` in recent versions. Work that
    the daemon needs runs in `Tasks`, whose reports name no future.
    """
    return "future" in context and isinstance(context.get("exception"), _EXPECTED)


def in_thread(loop: asyncio.AbstractEventLoop, call: Callable[[], Any]) -> "asyncio.Future[Any]":
    """What `call` gives or raises, from a thread of its own that keeps no daemon from ending; or NoThread."""
    answer: "asyncio.Future[Any]" = loop.create_future()

    def settle(error: Any, result: Any) -> None:
        if answer.done():
            return  # nobody waits any more
        if error is None:
            answer.set_result(result)
        else:
            answer.set_exception(error)

    def run() -> None:
        error = None
        result = None
        try:
            result = call()
        except Exception as raised:  # noqa: BLE001 (handed on to who waits)
            error = raised
        try:
            loop.call_soon_threadsafe(settle, error, result)
        except RuntimeError:
            # The loop is closed: the daemon has ended meanwhile.
            return

    try:
        threading.Thread(target=run, daemon=True, name="task").start()
    except RuntimeError as error:
        answer.set_exception(NoThread(error))
    return answer
