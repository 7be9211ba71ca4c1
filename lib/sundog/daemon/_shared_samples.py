"""Lets any number of clients share one measurement of the host.

There is no timer: only a request starts a measurement, so a node that nobody watches pays nothing.
"""

import asyncio
from collections.abc import Callable
from typing import Any, NamedTuple, TypeVar, cast

from sundog.daemon.tasks import in_thread

#: A command that has failed may have left a process behind that waits for a suspended pool.
RETRY_S = 60.0

Result = TypeVar("Result")


class _Sample(NamedTuple):
    began: float
    valid_s: float
    result: "asyncio.Future[Any]"

    def is_current(self, now: float) -> bool:
        if not self.result.done():
            return True
        return now < self.began + (RETRY_S if self.result.exception() else self.valid_s)


class SharedSamples:
    """Keeps only the latest measurement of each kind."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = loop
        self._samples: dict[str, _Sample] = {}

    async def read(self, key: str, valid_s: float, wait_s: float, measure: Callable[[], Result]) -> Result:
        """Return the result of `measure`, which runs in a thread, and at most once in `valid_s` for this key.

        Raises what `measure` has raised, or asyncio.TimeoutError once it has run for `wait_s`.
        """
        now = self._loop.time()
        self._samples = {other: sample for other, sample in self._samples.items() if sample.is_current(now)}
        if key not in self._samples:
            result = in_thread(self._loop, measure)
            result.add_done_callback(asyncio.Future.exception)  # an error that nobody has read would end the daemon
            self._samples[key] = _Sample(now, valid_s, result)
        sample = self._samples[key]
        if not sample.result.done():
            await asyncio.wait({sample.result}, timeout=max(sample.began + wait_s - now, 0))
        if not sample.result.done():
            raise TimeoutError
        if error := sample.result.exception():
            raise error.with_traceback(None)
        return cast(Result, sample.result.result())
