"""The clock of the daemon's event loop, which is also the clock of failfast's deadlines (rule 12)."""

import asyncio
from typing import Any, Coroutine

from sundog.failfast.server import now


class DeadlineClockLoop(asyncio.SelectorEventLoop):
    """An event loop whose time keeps running while the host is suspended, if the host has such a clock."""

    time = staticmethod(now)  # called several times for each datagram


def run_on_deadline_clock(work: Coroutine[Any, Any, int]) -> int:
    """Work like `asyncio.run`, which accepts a class of loop only from Python 3.12 on."""
    loop = DeadlineClockLoop()
    asyncio.set_event_loop(loop)
    try:
        return loop.run_until_complete(work)
    finally:
        remaining = asyncio.all_tasks(loop)
        for task in remaining:
            task.cancel()
        loop.run_until_complete(asyncio.gather(*remaining, return_exceptions=True))
        loop.close()
