"""Repeats a check until it succeeds or the time is up, on the clock of sundog.runtime.

The first attempt is made at once, even without any time left. A pause is always followed by another attempt, so a
process that was stalled during the pause does not give up on old evidence. The last attempt can therefore begin up to
one interval after the timeout.

SMF methods import this module, so asyncio is imported at its first use.
"""

from __future__ import annotations

from sundog import runtime

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Callable, Iterator


def attempts(timeout_s: float, interval_s: float) -> Iterator[None]:
    """Yield once for each attempt, and pause in between. The loop ends when an attempt ends after the timeout."""
    clock = runtime.current()
    deadline = clock.monotonic() + timeout_s
    yield
    while clock.monotonic() < deadline:
        clock.sleep(interval_s)
        yield


def wait_until(condition: Callable[[], object], timeout_s: float, interval_s: float) -> bool:
    """Return True as soon as the condition holds, or False after the timeout."""
    return any(condition() for _ in attempts(timeout_s, interval_s))


def attempts_async(timeout_s: float, interval_s: float) -> AsyncIterator[None]:
    """Like `attempts`, for `async for`."""
    return _AsyncAttempts(timeout_s, interval_s)


async def wait_until_async(condition: Callable[[], object], timeout_s: float, interval_s: float) -> bool:
    """Like `wait_until`, in an event loop. The condition is a plain function."""
    async for _ in attempts_async(timeout_s, interval_s):
        if condition():
            return True
    return False


def time_left(deadline: float) -> float:
    """Return the seconds until a time of the monotonic clock. The result is negative if that has passed."""
    return deadline - runtime.current().monotonic()


class _AsyncAttempts:
    """Not an asynchronous generator, because the event loop would start a task to close each one that is left early."""

    def __init__(self, timeout_s: float, interval_s: float) -> None:
        self._timeout_s = timeout_s
        self._interval_s = interval_s
        self._deadline: float | None = None

    def __aiter__(self) -> _AsyncAttempts:
        return self

    async def __anext__(self) -> None:
        import asyncio

        now = asyncio.get_running_loop().time()
        if self._deadline is None:
            self._deadline = now + self._timeout_s
        elif now < self._deadline:
            await asyncio.sleep(self._interval_s)
        else:
            raise StopAsyncIteration
