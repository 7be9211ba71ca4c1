"""Runs read-only commands side by side, before the code that needs their output asks for it.

That code stays sequential and unaware. A result is used once, and only until the first command that was not prefetched:
that command may change the host, so every query after it is run anew. So is a query whose timeout has passed before it
is needed: its result would be old, or cut off where its output filled the pipe.
"""

import contextlib
import time
from collections.abc import Callable, Sequence
from typing import Any

from sundog.system import process
from sundog.system.run import CommandNotRun, CommandResult, Run, run, spawn, start_command

#: A function of an adapter, whose first command only reads. It is called up to that command, to learn what it is.
Query = Callable[[Run], Any]
#: A killed command that has not exited by then hangs on a device, and is left behind.
_EXIT_WAIT_S = 0.5


class _CommandStarted(Exception):
    """Ends a query at its first command."""


class Prefetcher:
    """A `Run` that knows the commands that are running ahead. `discard` must be called at the end."""

    def __init__(self) -> None:
        self._waits: dict[tuple[str, ...], Callable[[], CommandResult]] = {}
        self._pids: dict[tuple[str, ...], int] = {}
        self._deadlines: dict[tuple[str, ...], float] = {}
        self._abandon_at = float("inf")

    def __call__(self, argv: Sequence[str], *, timeout_s: float, **options: Any) -> CommandResult:
        if tuple(argv) in self._waits and not options and time.monotonic() < self._deadlines[tuple(argv)]:
            return self._waits.pop(tuple(argv))()
        self.discard()
        return run(argv, timeout_s=timeout_s, **options)

    def prefetch(self, query: Query) -> None:
        """Start the first command of the query. If it cannot be started, the real call reports that."""
        with contextlib.suppress(_CommandStarted, CommandNotRun):
            query(self._start)

    def _start(self, argv: Sequence[str], *, timeout_s: float) -> CommandResult:
        if tuple(argv) not in self._waits:
            self._deadlines[tuple(argv)] = time.monotonic() + timeout_s
            self._waits[tuple(argv)] = start_command(argv, timeout_s=timeout_s, over=self._is_over, start=self._spawn)
        raise _CommandStarted

    def _is_over(self) -> bool:
        return time.monotonic() >= self._abandon_at

    def _spawn(self, argv: Sequence[str], stdin: int | None, out: int, err: int) -> int:
        self._pids[tuple(argv)] = spawn(argv, stdin, out, err)
        return self._pids[tuple(argv)]

    def discard(self) -> None:
        """Kill and reap the commands whose results nobody has asked for."""
        for argv in self._waits:
            process.kill_group(self._pids[argv])
        self._abandon_at = time.monotonic() + _EXIT_WAIT_S
        while self._waits:
            _, wait = self._waits.popitem()
            wait()
        self._abandon_at = float("inf")
