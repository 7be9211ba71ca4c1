"""Runs each command only once in a round of readiness checks."""

import threading
from collections.abc import Callable, Sequence

from sundog.solaris.host import Host
from sundog.system.run import CommandResult, Run


class CommandCache:
    """A `Run` that keeps its results. See `preflight.cache_commands`."""

    def __init__(self, run: Run, is_cancelled: Callable[[], bool]) -> None:
        self.uncached_run = run
        self._is_cancelled = is_cancelled
        self._results: dict[tuple[str, ...], CommandResult] = {}
        self._locks: dict[tuple[str, ...], threading.Lock] = {}

    def __call__(self, argv: Sequence[str], *, timeout_s: float, input: str | None = None) -> CommandResult:
        key = (*argv, input or "")
        with self._locks.setdefault(key, threading.Lock()):
            if self._is_cancelled() or key not in self._results:
                self._results[key] = self.uncached_run(argv, timeout_s=timeout_s, input=input)
            return self._results[key]


def bypass_cache(host: Host) -> Host:
    """Return a host for commands that read what earlier ones have written."""
    return Host(host.run.uncached_run) if isinstance(host.run, CommandCache) else host
