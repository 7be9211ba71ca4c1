"""Calls a function in a child process, with JSON in and out. Work on large files would delay the heartbeats."""

import asyncio
import json
import os
import sys
from functools import partial
from typing import Any

from sundog import version
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.solaris.run import Done, run

MOST_AT_ONCE = 3
MOST_WAITING = 32
_LARGEST = 15 << 20
_CHILD = (
    sys.executable,
    "-I",
    os.path.join(os.path.dirname(version.__file__), "launch.py"),
    "-m",
    "sundog.daemon.answers.child_main",
)


class Children:
    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = loop
        self._slots = asyncio.Semaphore(MOST_AT_ONCE)
        self._calls = 0

    async def call(self, function: str, limit_s: float = 25.0, **words: Any) -> dict[str, Any]:
        """What "module:function" returns for `words`. Raises SundogError, also the function's own."""
        if self._calls >= MOST_WAITING:
            raise SundogError(f"the coordinator works on {MOST_WAITING} such requests already", "try again")
        self._calls += 1
        try:
            async with self._slots:
                done: Done = await in_thread(
                    self._loop, partial(run, [*_CHILD, function], timeout_s=limit_s, input=json.dumps(words))
                )
        finally:
            self._calls -= 1
        if done.timed_out or len(done.out) > _LARGEST:
            raise SundogError(f"the answer takes more than {limit_s:g} s or {_LARGEST >> 20} MiB", "ask for less")
        try:
            answer: dict[str, Any] = json.loads(done.out)
        except ValueError:
            raise SundogError(f"{function} ended with status {done.rc}", said=done.last_line) from None
        if not done.ok:
            raise SundogError(
                answer.get("error", "it failed"),
                answer.get("remedy", ""),
                code=answer.get("code", ""),
                fields=answer.get("fields"),
            )
        return answer
