"""An event loop clock that stands still while a loaded machine pauses the test's process.

A real coordinator has its own process in the real-time class. Daemons in a test share one ordinary process, so a
pause of a second would end all their leases at once.
"""

import asyncio
import time
from contextlib import contextmanager
from types import SimpleNamespace
from typing import Any, Awaitable, Iterator
from unittest.mock import patch

TICK_S = 0.05
#: The part of a pause that the loop's clock counts.
SHOWN_S = 0.15
#: A longer pause counts in full: the code under test blocks the loop, and a test must see that.
LONGEST_PAUSE_S = 5.0


class PauselessClock:
    """A loop clock that skips pauses. `time` may be called from any thread."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = loop
        self._real = loop.time
        now = self._real()
        self._last_tick = now, now  # by the real clock and by this one

    def time(self) -> float:
        return self._read()[1]

    def wall(self) -> float:
        """The wall clock without the same pauses, so that a daemon does not take a pause for a clock step."""
        real, shown = self._read()
        return time.time() - (real - shown)

    def tick(self) -> None:
        self._last_tick = self._read()
        self.timer = self._loop.call_later(TICK_S, self.tick)

    def _read(self) -> "tuple[float, float]":
        real_then, shown_then = self._last_tick
        real = self._real()
        passed_s = real - real_then
        return real, shown_then + (passed_s if passed_s > LONGEST_PAUSE_S else min(passed_s, SHOWN_S))


@contextmanager
def without_pauses() -> Iterator[None]:
    """Give the running loop, and the daemons in it, a `PauselessClock`."""
    loop = asyncio.get_running_loop()
    clock = PauselessClock(loop)
    with (
        patch.object(loop, "time", clock.time),
        patch("sundog.daemon.event_loop.runtime", SimpleNamespace(current=lambda: SimpleNamespace(time=clock.wall))),
    ):
        clock.tick()
        try:
            yield
        finally:
            clock.timer.cancel()


def run_without_pauses(scene: Awaitable[Any], within_s: float) -> Any:
    """Run a coroutine like `asyncio.run`, with a `PauselessClock` and a timeout."""

    async def run() -> Any:
        with without_pauses():
            return await asyncio.wait_for(scene, within_s)

    return asyncio.run(run())
