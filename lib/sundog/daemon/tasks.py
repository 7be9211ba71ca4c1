"""Background work of the event loop: tasks whose failures are reported, their timers, and calls that run in threads."""

import asyncio
from collections.abc import Awaitable, Callable, Coroutine, Iterable, Mapping
from typing import Any

from sundog import runtime
from sundog.errors import NoThread, SundogError

#: Errors that a peer, a client or a host command can cause at any time.
_EXPECTED_ERRORS = (OSError, asyncio.TimeoutError, asyncio.IncompleteReadError, SundogError)


class TaskSet:
    """Holds tasks until they end.

    A failure goes to the loop's exception handler, with a description, and ends the daemon.
    """

    def __init__(self, loop: asyncio.AbstractEventLoop, description: str) -> None:
        self._loop = loop
        self._description = description
        self._running: set[asyncio.Task[None]] = set()

    def start_task(self, work: Coroutine[Any, Any, None]) -> "asyncio.Task[None]":
        task = self._loop.create_task(work)
        # The loop itself keeps only weak references.
        self._running.add(task)
        task.add_done_callback(self._on_done)
        return task

    def _on_done(self, task: "asyncio.Task[None]") -> None:
        self._running.discard(task)
        if not task.cancelled() and task.exception() is not None:
            self._loop.call_exception_handler({"message": self._description, "exception": task.exception()})

    def cancel(self) -> None:
        for task in self._running:
            task.cancel()

    async def wait_all(self) -> None:
        """Wait until the tasks that are running now have ended."""
        await asyncio.gather(*self._running, return_exceptions=True)


class SharedCheck[Subject, Result]:
    """The rule of system/shared_queries.py for coroutines: callers share the next run of a check, never a running one.

    `check` takes the subjects of all its callers.
    """

    def __init__(self, check: Callable[[list[Subject]], Awaitable[Result]]) -> None:
        self._check = check
        self._subjects: list[Subject] = []
        self._latest: asyncio.Task[Result] | None = None
        self._has_begun = False

    def join(self, subjects: Iterable[Subject] = ()) -> "asyncio.Future[Result]":
        """Return the result of the next run. The run continues if a caller cancels this future."""
        self._subjects += subjects
        if self._latest is None or self._has_begun:
            self._has_begun = False
            self._latest = asyncio.create_task(self._run_after(self._latest))
        return asyncio.shield(self._latest)

    async def _run_after(self, previous: "asyncio.Task[Result] | None") -> Result:
        if previous is not None:
            await asyncio.wait([previous])
        del previous  # the traceback of a failure would keep all earlier runs
        subjects = list(dict.fromkeys(self._subjects))
        self._subjects = []
        self._has_begun = True
        return await self._check(subjects)


class Alarm:
    """Wakes one task at the earliest time that was set. Later times are dropped, so the task sets its own anew."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = loop
        self._timer: asyncio.TimerHandle | None = None
        self._is_due = asyncio.Event()

    def set(self, at: float) -> None:
        if self._timer is not None:
            if self._timer.when() <= at:
                return
            self._timer.cancel()
        self._timer = self._loop.call_at(at, self._is_due.set)

    async def wait(self) -> None:
        """Wait for the time that was set, which may have passed while the task was busy."""
        await self._is_due.wait()
        self._is_due.clear()
        self._timer = None


def next_aligned(now: float, interval_s: float) -> float:
    """Return the next multiple of the interval.

    Waking the process costs more than most periodic work, so tasks whose intervals divide each other wake together.
    """
    after = now + 1e-6  # a rounded multiple may be just below the exact one
    return after - after % interval_s + interval_s


async def sleep_aligned(interval_s: float) -> None:
    """Sleep until the loop's clock is the next multiple of the interval."""
    now = asyncio.get_running_loop().time()
    await asyncio.sleep(next_aligned(now, interval_s) - now)


def is_abandoned_error(context: Mapping[str, Any]) -> bool:
    """Return whether the event loop only reports an expected error of work that no caller waits for any more.

    A caller that is cancelled or times out in `wait`, `wait_for` or `shield` leaves its work behind. If that work then
    fails, asyncio reports its future: at garbage collection, or at once for `shield` in recent versions. Work that the
    daemon needs runs in `TaskSet`, whose reports name no future.
    """
    return "future" in context and isinstance(context.get("exception"), _EXPECTED_ERRORS)


def in_thread(loop: asyncio.AbstractEventLoop, call: Callable[[], Any]) -> "asyncio.Future[Any]":
    """Run `call` in a new thread that does not keep the process from exiting.

    Return a future of its result or exception. The future fails with NoThread if no thread can be started.
    """
    future: asyncio.Future[Any] = loop.create_future()

    def resolve(error: Any, result: Any) -> None:
        if future.done():
            return  # the caller no longer waits
        if error is None:
            future.set_result(result)
        else:
            future.set_exception(error)

    def run() -> None:
        error = None
        result = None
        try:
            result = call()
        except Exception as raised:  # noqa: BLE001 (passed on to the caller)
            error = raised
        try:
            loop.call_soon_threadsafe(resolve, error, result)
        except RuntimeError:
            # The loop is closed: the daemon has ended meanwhile.
            return

    try:
        runtime.current().start_thread(run, "task")
    except RuntimeError as error:
        future.set_exception(NoThread(error))
    return future
